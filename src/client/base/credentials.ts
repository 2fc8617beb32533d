/** SASL credentials for authenticating to brokers. */

import { systemClock } from '../../common/base/clock.ts';
import { systemRandom } from '../../common/base/random.ts';
import { parseUrl } from '../../common/base/text/url-credentials.ts';
import { bearerLogin, type TokenSource } from '../../common/network/oauth/bearer-login.ts';
import { sendHttpRequest } from '../../common/network/oauth/http-request.ts';
import { TokenEndpoint } from '../../common/network/oauth/token-endpoint.ts';
import type { SaslLogin } from '../../common/network/sasl-login.ts';
import { createClientExchange, type PasswordCredentials } from '../../common/security/sasl/client-exchange.ts';
import { OAUTHBEARER } from '../../common/security/sasl/oauthbearer.ts';
import { isScramMechanism, SCRAM_MECHANISMS } from '../../common/security/sasl/scram-keys.ts';
import { checkOptions, flag, mapOf, optional, text } from './arguments.ts';
import { checkTokenEndpointIsSafe } from './cleartext.ts';
import { invalidOption } from './errors.ts';
import { withPrivateErrors } from './private-errors.ts';

export interface TokenCredentials {
  readonly mechanism: 'OAUTHBEARER';
  /** Returns a token. Called for each new connection, and again before a token expires. */
  readonly token: TokenSource;
}

/** OAuth credentials for fetching tokens from an identity provider. Tokens are refreshed before they expire. */
export interface EndpointCredentials {
  readonly mechanism: 'OAUTHBEARER';
  /** An `https` URL, unless the host is a loopback address, `allowHttp` is set, or the client has `tls: false`. */
  readonly tokenEndpoint: string;
  /** Allows a remote `http` token endpoint, to which the client secret travels in cleartext. Default false. */
  readonly allowHttp?: boolean | undefined;
  readonly clientId: string;
  readonly clientSecret: string;
  readonly scope?: string | undefined;
  /**
   * URL-encodes the client ID and secret, like `sasl.oauthbearer.header.urlencode`. Providers that decode them, such as
   * Keycloak, need this for a secret with `+` or `%`. Default false.
   */
  readonly urlEncode?: boolean | undefined;
  /** Sent to the brokers with each token, such as `logicalCluster` for Confluent Cloud. */
  readonly extensions?: Readonly<Record<string, string>> | undefined;
}

export type SaslCredentials = PasswordCredentials | TokenCredentials | EndpointCredentials;

const MECHANISMS: readonly string[] = ['PLAIN', ...SCRAM_MECHANISMS, OAUTHBEARER];

/** Throws SluiceError INVALID_OPTION. The message contains no secret. */
export function loginWith(credentials: SaslCredentials, { protectsSecrets = false } = {}): SaslLogin {
  const mechanism = String(credentials.mechanism).toUpperCase();
  if (!MECHANISMS.includes(mechanism)) {
    throw invalidOption(`invalid sasl.mechanism ${credentials.mechanism}: expected one of ${MECHANISMS.join(', ')}`);
  }
  if (mechanism === OAUTHBEARER)
    return bearerLogin(tokenSource(credentials as TokenCredentials | EndpointCredentials, { protectsSecrets }));
  const { username, password, delegationToken } = credentials as PasswordCredentials;
  if (typeof username !== 'string' || typeof password !== 'string')
    throw invalidOption('sasl needs a username and a password');
  if (delegationToken === true && !isScramMechanism(mechanism)) {
    throw invalidOption(`sasl.delegationToken needs one of ${SCRAM_MECHANISMS.join(', ')}`);
  }
  const begin = () =>
    createClientExchange({ mechanism, username, password, delegationToken }, { random: systemRandom });
  return { mechanism, begin };
}

export function tokenSource(
  credentials: TokenCredentials | EndpointCredentials,
  { protectsSecrets = false } = {},
): TokenSource {
  if ('token' in credentials && typeof credentials.token === 'function') {
    const { token } = credentials;
    return () => withPrivateErrors('the token function', token);
  }
  const { tokenEndpoint, clientId, clientSecret, scope, extensions, urlEncode, allowHttp } =
    credentials as Partial<EndpointCredentials>;
  if (typeof tokenEndpoint !== 'string' || typeof clientId !== 'string' || typeof clientSecret !== 'string') {
    throw invalidOption('sasl requires either a token function, or tokenEndpoint, clientId and clientSecret');
  }
  const url = parseUrl(tokenEndpoint);
  if (url === undefined || !/^https?:$/.test(url.protocol))
    throw invalidOption('sasl.tokenEndpoint must be an http or https URL');
  checkOptions(
    { 'sasl.extensions': extensions, 'sasl.urlEncode': urlEncode, 'sasl.allowHttp': allowHttp },
    { 'sasl.extensions': optional(mapOf(text)), 'sasl.urlEncode': optional(flag), 'sasl.allowHttp': optional(flag) },
  );
  if (protectsSecrets && !allowHttp) checkTokenEndpointIsSafe(url);
  const options = { url, clientId, proof: { secret: clientSecret }, scope, encodesCredentials: urlEncode };
  const endpoint = new TokenEndpoint(options, { clock: systemClock, send: sendHttpRequest });
  return async () => ({ value: await endpoint.token(), extensions: extensions ?? {} });
}
