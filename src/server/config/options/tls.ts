/** Options of TLS. */
import { ignored, refused } from '../effect.ts';
import { bool, className, list, password, string } from '../option.ts';

const TLS = { mode: 'per-broker', perListener: true } as const;
const JAVA_TLS = ignored('Node.js has its own implementation of TLS');
export const BY_CONTENT = ignored('the content of the file shows its format');

export const tlsOptions = {
  'ssl.client.auth': string(
    { ...TLS, default: 'none', allowed: ['required', 'requested', 'none'] },
    'Whether clients need a certificate. For a SASL_SSL listener, only its own value counts. A live change applies to new connections. The subject is the user name, even if it is empty.',
  ),
  'ssl.keystore.type': string({ ...TLS, default: 'JKS', effect: BY_CONTENT }, 'Format of the key store.'),
  'ssl.keystore.location': string(
    { ...TLS, default: null },
    'File with the certificate and private key of this broker, in PEM, PKCS12 or JKS.',
  ),
  'ssl.keystore.password': password(TLS, 'Password of ssl.keystore.location.'),
  'ssl.keystore.key': password(TLS, 'Private key in PEM format.'),
  'ssl.keystore.certificate.chain': password(TLS, 'Certificate chain in PEM format.'),
  'ssl.key.password': password(TLS, 'Password of the private key.'),
  'ssl.truststore.type': string({ ...TLS, default: 'JKS', effect: BY_CONTENT }, 'Format of the trust store.'),
  'ssl.truststore.location': string(
    { ...TLS, default: null },
    'File with the trusted certificates, in PEM, PKCS12 or JKS. If unset, those of Node.js.',
  ),
  'ssl.truststore.password': password(TLS, 'Password of ssl.truststore.location.'),
  'ssl.truststore.certificates': password(TLS, 'Trusted certificates in PEM format.'),
  'ssl.protocol': string(
    { ...TLS, default: 'TLSv1.3', effect: ignored('clients and brokers choose the highest common version') },
    'Preferred TLS version.',
  ),
  'ssl.enabled.protocols': list(
    { ...TLS, default: 'TLSv1.2,TLSv1.3', mayBeEmpty: true },
    'TLS versions that clients can use.',
  ),
  'ssl.cipher.suites': list(
    { ...TLS, default: '', mayBeEmpty: true },
    'Cipher suites that clients can use. A TLS version without one is off. If empty, the defaults of Node.js.',
  ),
  'ssl.endpoint.identification.algorithm': string(
    { ...TLS, default: 'https' },
    'How brokers check the host name in a certificate. If empty, not at all.',
  ),
  'ssl.principal.mapping.rules': string(
    { default: 'DEFAULT', perListener: true },
    'Rules that turn the distinguished name of a certificate into a principal. Names and patterns have the form of Java: attributes other than CN, OU, O, L, ST, C, STREET, DC and UID are numeric, so an e-mail address begins with 1.2.840.113549.1.9.1=#16. ACLs, quotas and super.users also take the spelling of OpenSSL, such as emailAddress=bob@example.com,CN=bob.',
  ),
  'ssl.allow.dn.changes': bool(
    { default: false },
    'Whether a live change can give a listener between nodes a certificate with another subject, if that is the user name of the node.',
  ),
  'ssl.allow.san.changes': bool(
    { default: false },
    'Whether a live change can give a listener between nodes a certificate that lacks some of the former alternative names.',
  ),
  'ssl.provider': string({ default: null, mode: 'per-broker', effect: JAVA_TLS }, 'Java provider of TLS.'),
  'ssl.keymanager.algorithm': string({ default: 'SunX509', mode: 'per-broker', effect: JAVA_TLS }, 'Java key manager.'),
  'ssl.trustmanager.algorithm': string(
    { default: 'PKIX', mode: 'per-broker', effect: JAVA_TLS },
    'Java trust manager.',
  ),
  'ssl.secure.random.implementation': string(
    { default: null, mode: 'per-broker', effect: JAVA_TLS },
    'Java source of random numbers.',
  ),
  'ssl.engine.factory.class': className(
    {
      default: null,
      mode: 'per-broker',
      effect: refused({ why: 'Sluice cannot run Java classes', remedy: 'Remove it, and use the other TLS options.' }),
    },
    'Java class that creates TLS engines.',
  ),
} as const;
