/** Options of the HTTP listener and the web console. `sluice console` has them too, except for the address and the metrics. */
import { isIP } from 'node:net';
import { splitList } from '../../../common/base/text/split-list.ts';
import { bool, list, password, string } from '../option.ts';

function isAddressOrSubnet(text: string): boolean {
  const [, address = '', bits] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const version = isIP(address);
  return version !== 0 && Number(bits ?? 0) <= (version === 6 ? 128 : 32);
}

function isIssuer(text: string): boolean {
  if (!URL.canParse(text)) return false;
  const { protocol, hostname, search, hash, username, password, pathname } = new URL(text);
  const isLocal = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);
  const isPlain = search + hash + username + password === '' && !pathname.includes('/.well-known/');
  return isPlain && (protocol === 'https:' || (protocol === 'http:' && isLocal));
}

const NOT_EMPTY = { accepts: (text: string) => text !== '', allowed: 'text, not empty' };

export const httpOptions = {
  'sluice.http.listener': string(
    {
      default: null,
      check: {
        accepts: (text) => text === 'none' || /^(\[[^\]]+\]|[^:\s]+):\d{1,5}$/.test(text),
        allowed: 'host:port, or none',
      },
    },
    'Address for the web console, metrics and health checks over HTTP, as host:port, or none. [::] stands for all addresses of IPv4 and IPv6. If unset, localhost with a port 1000 below that of the first listener.',
  ),
  'sluice.http.ssl.keystore.location': string(
    { default: null, check: NOT_EMPTY },
    'File with a certificate and its private key, in PEM, PKCS12 or JKS. If set, the HTTP listener and the schema registry speak only HTTPS.',
  ),
  'sluice.http.ssl.keystore.password': password({}, 'Password of sluice.http.ssl.keystore.location.'),
  'sluice.http.ssl.key.password': password({}, 'Password of the private key in sluice.http.ssl.keystore.location.'),
  'sluice.http.trusted.proxies': list(
    {
      default: '',
      mayBeEmpty: true,
      check: {
        accepts: (text) => splitList(text).every(isAddressOrSubnet),
        allowed: 'a list of IP addresses or subnets',
      },
    },
    'Proxies whose header X-Forwarded-For names the address of the browser, for ACLs and the limit of failed logins.',
  ),
  'sluice.http.metrics.token': password(
    {
      check: {
        accepts: (text) => /^[\w.~+/=-]{16,1024}$/.test(text),
        allowed: '16 to 1024 letters, digits or characters of -._~+/=',
      },
    },
    'If set, requests for /metrics need this bearer token. Health checks need none.',
  ),
  'sluice.console.path': string(
    {
      default: '/',
      check: {
        accepts: (text) => /^(?=\/)(?!\/(metrics|health)(\/|$))(\/[\w-][\w.-]*)*\/?$/.test(text),
        allowed: 'a path such as /sluice, but not below /metrics or /health',
      },
    },
    'Path under which the console is served. Metrics and health checks keep their paths.',
  ),
  'sluice.console.read.only': bool({ default: false }, 'Whether the console refuses all changes, whatever ACLs allow.'),
  'sluice.console.remote.enable': bool(
    { default: false },
    'Whether a console without a login accepts connections from other machines, such as the host of a container. Everybody who reaches its port can then use the cluster.',
  ),
  'sluice.console.password.login.enable': bool(
    { default: true },
    'Whether users can log in to the console with a password. If false, they need OpenID Connect.',
  ),
  'sluice.console.oidc.issuer.url': string(
    { default: null, check: { accepts: isIssuer, allowed: 'the https URL of an issuer; http only on this machine' } },
    'Identity provider for a login with OpenID Connect. The console passes the access token to a listener with OAUTHBEARER.',
  ),
  'sluice.console.oidc.client.id': string(
    { default: null, check: NOT_EMPTY },
    'Name of the console at the identity provider.',
  ),
  'sluice.console.oidc.client.secret': password(
    { check: NOT_EMPTY },
    'Secret of the console at the identity provider. Unset for a public client.',
  ),
  'sluice.console.oidc.scope': string(
    {
      default: 'openid',
      check: { accepts: (text) => text.split(' ').includes('openid'), allowed: 'scopes with spaces, one is openid' },
    },
    'Scopes to ask for. Some providers issue a refresh token only with offline_access.',
  ),
  'sluice.console.oidc.resource': string(
    { default: null, check: { accepts: (text) => URL.canParse(text), allowed: 'a URI' } },
    'Resource that the access token is for (RFC 8707), if the provider needs that to set the audience.',
  ),
  'sluice.console.oidc.ssl.truststore.location': string(
    { default: null, check: NOT_EMPTY },
    'File with the certificates to trust for the identity provider, in PEM, PKCS12 or JKS. If unset, those of Node.js.',
  ),
  'sluice.console.oidc.ssl.truststore.password': password(
    {},
    'Password of sluice.console.oidc.ssl.truststore.location.',
  ),
} as const;
