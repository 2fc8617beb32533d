/**
 * Options for the HTTP listener and the web console. All but the address and metrics also apply to `sluice console`.
 */

import { isIP } from 'node:net';
import { splitList } from '../../../common/base/text/split-list.ts';
import { parseUrl } from '../../../common/base/text/url-credentials.ts';
import { bool, list, password, string } from '../option.ts';

function isAddressOrSubnet(text: string): boolean {
  const [, address = '', bits] = /^([^/%]+)(?:\/(\d{1,3}))?$/.exec(text) ?? [];
  const version = isIP(address);
  return version !== 0 && Number(bits ?? 0) <= (version === 6 ? 128 : 32);
}

function isIssuer(text: string): boolean {
  const url = parseUrl(text);
  if (url === undefined) return false;
  const { protocol, hostname, search, hash, username, password, pathname } = url;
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
    "HTTP address (host:port) for the web console, metrics and health checks, or none to disable them. Use [::] to bind to all IPv4 and IPv6 interfaces. Defaults to localhost, on the first listener's port minus 1000.",
  ),
  'sluice.http.ssl.keystore.location': string(
    { default: null, check: NOT_EMPTY },
    'Keystore file containing the HTTPS certificate and private key, in PEM, PKCS12 or JKS format. If set, the HTTP listener and the schema registry accept only HTTPS.',
  ),
  'sluice.http.ssl.keystore.password': password(
    {},
    'Password for the keystore file in sluice.http.ssl.keystore.location.',
  ),
  'sluice.http.ssl.key.password': password({}, 'Password for the private key in sluice.http.ssl.keystore.location.'),
  'sluice.http.trusted.proxies': list(
    {
      default: '',
      mayBeEmpty: true,
      check: {
        accepts: (text) => splitList(text).every(isAddressOrSubnet),
        allowed: 'a list of IP addresses or subnets',
      },
    },
    'Proxies trusted to report the client address in the X-Forwarded-For header. The client address is used for ACLs and to rate-limit failed logins.',
  ),
  'sluice.http.metrics.token': password(
    {
      check: {
        accepts: (text) => /^[\w.~+/=-]{16,1024}$/.test(text),
        allowed: '16 to 1024 letters, digits or any of -._~+/=',
      },
    },
    'If set, requests to /metrics require this bearer token. Without it, a node that authenticates all clients from other machines serves metrics only to its own machine. Health checks never require a token.',
  ),
  'sluice.console.path': string(
    {
      default: '/',
      check: {
        accepts: (text) => /^(?=\/)(?!\/(metrics|health)(\/|$))(\/[\w-][\w.-]*)*\/?$/.test(text),
        allowed: 'a path such as /sluice, but not below /metrics or /health',
      },
    },
    'Base URL path of the web console. The metrics and health check paths are not affected.',
  ),
  'sluice.console.read.only': bool({ default: false }, 'Makes the web console read-only, regardless of ACLs.'),
  'sluice.console.remote.enable': bool(
    { default: false },
    "Allows remote connections, such as from a container's host, to a console that does not require a login. Anyone who can reach the console port then has access to the cluster.",
  ),
  'sluice.console.password.login.enable': bool(
    { default: true },
    'Whether users can log in to the console with a password. If false, users must log in through OpenID Connect.',
  ),
  'sluice.console.oidc.issuer.url': string(
    { default: null, check: { accepts: isIssuer, allowed: 'an https URL, or an http URL on the local machine' } },
    'Issuer URL of the OpenID Connect (OIDC) provider for console logins. The console uses the access token to authenticate to an OAUTHBEARER listener.',
  ),
  'sluice.console.oidc.client.id': string(
    { default: null, check: NOT_EMPTY },
    'Client ID registered for the console with the identity provider.',
  ),
  'sluice.console.oidc.client.secret': password(
    { check: NOT_EMPTY },
    'OIDC client secret for the console. Leave unset for a public client.',
  ),
  'sluice.console.oidc.client.auth.method': string(
    { default: 'auto', allowed: ['auto', 'client_secret_basic', 'client_secret_post'] },
    'How the console sends its client secret: in a Basic header, or in the request body (client_secret_post). auto uses the header unless the provider does not advertise it.',
  ),
  'sluice.console.oidc.consent.prompt': string(
    { default: 'auto', allowed: ['auto', 'always', 'never'] },
    'Whether logins send prompt=consent, which some providers require for a refresh token. auto sends it with the offline_access scope, except to Microsoft Entra ID.',
  ),
  'sluice.console.oidc.scope': string(
    {
      default: 'openid',
      check: {
        accepts: (text) => text.split(' ').includes('openid'),
        allowed: 'space-separated scopes, including openid',
      },
    },
    'OAuth scopes to request. Some providers issue a refresh token only if offline_access is requested.',
  ),
  'sluice.console.oidc.resource': string(
    { default: null, check: { accepts: (text) => URL.canParse(text), allowed: 'a URI' } },
    "Resource indicator (RFC 8707), for providers that require one to set the access token's audience.",
  ),
  'sluice.console.oidc.ssl.truststore.location': string(
    { default: null, check: NOT_EMPTY },
    'Truststore file for verifying the identity provider, in PEM, PKCS12 or JKS format. Defaults to the Node.js CA certificates.',
  ),
  'sluice.console.oidc.ssl.truststore.password': password(
    {},
    'Password for the truststore file in sluice.console.oidc.ssl.truststore.location.',
  ),
} as const;
