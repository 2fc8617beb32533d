/**
 * Unsigned tokens (`alg: none`), which clients create themselves. As in Kafka, a broker accepts them if it has no keys
 * for verifying signed tokens. For testing only.
 */
import { type Clock, unmovedClock } from '../../base/clock.ts';
import { type BearerToken, type RejectionDetails, TokenRejected, type TokenVerifier } from '../sasl/oauthbearer.ts';
import { parseToken, scopesOf, shownUser } from './json-web-token.ts';
import { outsideValidity } from './token-times.ts';

type JaasOptions = ReadonlyMap<string, string>;
type Dependencies = { readonly clock: Pick<Clock, 'wallMs'> };

/** Takes the `unsecuredValidator...` options of Kafka's OAuthBearerLoginModule. */
export function unsecuredTokenVerifier(options: JaasOptions, { clock }: Dependencies): TokenVerifier {
  const option = (name: string, fallback: string): string =>
    options.get(`unsecuredValidator${name}`)?.trim() || fallback;
  const userClaim = option('PrincipalClaimName', 'sub');
  const scopeClaim = option('ScopeClaimName', 'scope');
  const skewMs = Number(option('AllowableClockSkewMs', '0'));
  const requiredScopes = scopesOf(option('RequiredScope', ''))!;
  return async (text) => {
    const token = parseToken(text);
    if (token === undefined) throw new TokenRejected('it is not a JSON web token');
    const { header, claims, isSigned } = token;
    const shown = shownUser(claims, userClaim);
    const reject = (reason: string, details: RejectionDetails = {}): never => {
      throw new TokenRejected(reason, { ...shown, ...details });
    };
    if (isSigned || header['alg'] !== 'none') {
      reject('the token is signed, but the broker has no keys: sasl.oauthbearer.jwks.endpoint.url is not set');
    }
    const { [userClaim]: user, exp, iat } = claims;
    if (typeof user !== 'string' || user === '') return reject(`the token has no ${userClaim} claim`);
    if (typeof exp !== 'number') return reject('the token has no exp claim');
    const nowMs = unmovedClock(clock).wallMs();
    if (exp * 1000 <= nowMs - skewMs) reject(outsideValidity('exp', exp, nowMs), { isForClient: true });
    if (iat !== undefined) {
      if (typeof iat !== 'number' || iat >= exp) return reject('the iat claim is invalid');
      if (iat * 1000 > nowMs + skewMs) reject(outsideValidity('iat', iat, nowMs), { isForClient: true });
    }
    const scopes = scopesOf(claims[scopeClaim]) ?? [];
    const missing = requiredScopes.find((scope) => !scopes.includes(scope));
    if (missing !== undefined) reject(`the token lacks the scope ${missing}`, { missingScope: missing });
    return { user, expiresAtMs: Math.floor(exp * 1000) };
  };
}

const DEFAULT_LIFETIME_SECONDS = '3600';

/** Takes the `unsecuredLogin...` options of Kafka's OAuthBearerLoginModule. */
export function createUnsecuredToken(options: JaasOptions, { clock }: Dependencies): BearerToken {
  const seconds = unmovedClock(clock).wallMs() / 1000;
  const lifetime = Number(options.get('unsecuredLoginLifetimeSeconds') ?? DEFAULT_LIFETIME_SECONDS);
  const claims = {
    ...prefixed(options, 'unsecuredLoginStringClaim_', (text) => text),
    ...prefixed(options, 'unsecuredLoginNumberClaim_', Number),
    // The first character is the delimiter.
    ...prefixed(options, 'unsecuredLoginListClaim_', (text) => text.slice(1).split(text.slice(0, 1))),
    iat: seconds,
    exp: seconds + lifetime,
  };
  const encode = (part: object): string => Buffer.from(JSON.stringify(part)).toString('base64url');
  return {
    value: `${encode({ alg: 'none' })}.${encode(claims)}.`,
    extensions: prefixed(options, 'unsecuredLoginExtension_', (text) => text),
  };
}

/** Returns the options that have this prefix, keyed by the rest of their name. */
export function prefixed<T>(options: JaasOptions, prefix: string, parse: (text: string) => T): Record<string, T> {
  const found = [...options].filter(([name]) => name.startsWith(prefix));
  return Object.fromEntries(found.map(([name, text]) => [name.slice(prefix.length), parse(text)]));
}
