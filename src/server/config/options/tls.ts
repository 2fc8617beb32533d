/** Options for TLS. */
import { ignored, refused } from '../effect.ts';
import { bool, className, list, password, string } from '../option.ts';

const TLS = { mode: 'per-broker', perListener: true } as const;
const JAVA_TLS = ignored('Node.js has its own implementation of TLS');
export const BY_CONTENT = ignored('the format is detected from the file contents');

export const tlsOptions = {
  'ssl.client.auth': string(
    { ...TLS, default: 'none', allowed: ['required', 'requested', 'none'] },
    'Whether clients must present a certificate for mutual TLS (mTLS). A SASL_SSL listener uses only the listener-prefixed form of this option. Dynamic updates apply to new connections. The certificate subject is used as the user name, even if the subject is empty.',
  ),
  'ssl.keystore.type': string({ ...TLS, default: 'JKS', effect: BY_CONTENT }, 'Format of the key store.'),
  'ssl.keystore.location': string(
    { ...TLS, default: null },
    "Keystore file containing the broker's certificate and private key, in PEM, PKCS12 or JKS format.",
  ),
  'ssl.keystore.password': password(TLS, 'Password for the keystore file in ssl.keystore.location.'),
  'ssl.keystore.key': password(TLS, 'Private key in PEM format.'),
  'ssl.keystore.certificate.chain': password(TLS, 'Certificate chain in PEM format.'),
  'ssl.key.password': password(TLS, 'Password for the private key.'),
  'ssl.truststore.type': string({ ...TLS, default: 'JKS', effect: BY_CONTENT }, 'Format of the trust store.'),
  'ssl.truststore.location': string(
    { ...TLS, default: null },
    'Truststore file in PEM, PKCS12 or JKS format. A listener that asks for client certificates needs this option or ssl.truststore.certificates. Outgoing connections default to the Node.js CA certificates.',
  ),
  'ssl.truststore.password': password(TLS, 'Password for the truststore file in ssl.truststore.location.'),
  'ssl.truststore.certificates': password(TLS, 'Trusted certificates in PEM format.'),
  'ssl.protocol': string(
    {
      ...TLS,
      default: 'TLSv1.3',
      effect: ignored('clients and brokers negotiate the highest TLS version that both support'),
    },
    'Preferred TLS version.',
  ),
  'ssl.enabled.protocols': list(
    { ...TLS, default: 'TLSv1.2,TLSv1.3', mayBeEmpty: true },
    'TLS versions that clients can use.',
  ),
  'ssl.cipher.suites': list(
    { ...TLS, default: '', mayBeEmpty: true },
    'Cipher suites that clients can use. A TLS version is disabled if none of its cipher suites are listed. If the list is empty, the Node.js defaults are used.',
  ),
  'ssl.endpoint.identification.algorithm': string(
    { ...TLS, default: 'https' },
    'Algorithm that brokers use to verify the host name in a certificate. An empty value disables host name verification.',
  ),
  'ssl.principal.mapping.rules': string(
    { default: 'DEFAULT', perListener: true },
    "Rules for mapping a certificate's distinguished name to a principal. Names and patterns use the Java format: attributes other than CN, OU, O, L, ST, C, STREET, DC and UID appear as numeric OIDs, so an email address begins with 1.2.840.113549.1.9.1=#16. ACLs, quotas and super.users also accept the OpenSSL format, such as emailAddress=bob@example.com,CN=bob.",
  ),
  'ssl.allow.dn.changes': bool(
    { default: false },
    "Whether a dynamic certificate update on an inter-node listener may change the distinguished name (DN) when the DN serves as the node's principal.",
  ),
  'ssl.allow.san.changes': bool(
    { default: false },
    'Whether a dynamic certificate update on an inter-node listener may remove subject alternative names (SANs).',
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
