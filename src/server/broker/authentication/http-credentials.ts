/** Verifies an HTTP Authorization header against the users and identity provider of a SASL listener. */
import { type Clock, unmovedClock } from '../../../common/base/clock.ts';
import { tokenHmac } from '../../../common/security/delegation-token.ts';
import { type Principal, parsePrincipal, userPrincipal } from '../../../common/security/principal.ts';
import { isSameSecret, SaslFailure } from '../../../common/security/sasl/exchange.ts';
import { TokenRejected } from '../../../common/security/sasl/oauthbearer.ts';
import {
  isScramMechanism,
  MIN_ITERATIONS,
  type ScramMechanism,
  saltPassword,
  scramCode,
  scramKeys,
} from '../../../common/security/sasl/scram-keys.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { scramKey } from '../../metadata/security-image.ts';
import type { SaslAuthenticator } from './sasl-authenticator.ts';
import { type SaslSettings, saslSettings } from './sasl-settings.ts';

export interface HttpAuthentication {
  readonly principal: Principal;
  /** False once the password has changed, the user has been deleted or the token has expired. Cheap to call. */
  isCurrent(): boolean;
}

export interface HttpCredentialsDependencies {
  readonly clock: Clock;
  readonly config: () => BrokerConfig;
  readonly image: () => MetadataImage;
  readonly authenticator: Pick<SaslAuthenticator, 'tokenVerifier'>;
}

/** Tokens are verified again after this long, because the provider may have revoked its key. */
const MAX_TOKEN_TRUST_MS = 60_000;
const UNKNOWN_USER = { salt: Buffer.alloc(16), iterations: MIN_ITERATIONS };

export class HttpCredentials {
  readonly #listener: string;
  readonly #dependencies: HttpCredentialsDependencies;

  constructor(listener: string, dependencies: HttpCredentialsDependencies) {
    this.#listener = listener;
    this.#dependencies = dependencies;
  }

  /** The HTTP authentication schemes that the listener's mechanisms allow. */
  schemes(): ('Basic' | 'Bearer')[] {
    const { mechanisms, tokens } = saslSettings(this.#dependencies.config(), this.#listener);
    const hasPasswords = mechanisms.some((name) => name === 'PLAIN' || isScramMechanism(name));
    return [...(hasPasswords ? (['Basic'] as const) : []), ...(tokens === undefined ? [] : (['Bearer'] as const))];
  }

  /** Rejects with SaslFailure. Keys are derived in Node's thread pool. */
  async verify(authorization: string): Promise<HttpAuthentication> {
    const [, scheme = '', value = ''] = /^(\w+) +(\S+)$/.exec(authorization) ?? [];
    const settings = saslSettings(this.#dependencies.config(), this.#listener);
    if (scheme.toLowerCase() === 'bearer' && settings.tokens !== undefined) return this.#verifyToken(value, settings);
    const [, user, password] = /^([^:]+):(.+)$/s.exec(Buffer.from(value, 'base64').toString()) ?? [];
    if (scheme.toLowerCase() !== 'basic' || user === undefined || password === undefined)
      throw new SaslFailure(`The Authorization header must contain ${this.schemes().join(' or ')} credentials.`);
    const login = await this.#verifyPassword(user, password, settings);
    if (login === undefined) throw new SaslFailure('Invalid username or password.', user);
    return login;
  }

  async #verifyToken(token: string, { tokens }: SaslSettings): Promise<HttpAuthentication> {
    const { authenticator, clock } = this.#dependencies;
    try {
      const { user, expiresAtMs } = await authenticator.tokenVerifier(this.#listener, tokens!)(token);
      const untilMs = clock.monotonicMs() + Math.min(MAX_TOKEN_TRUST_MS, expiresAtMs - unmovedClock(clock).wallMs());
      return { principal: userPrincipal(user), isCurrent: () => clock.monotonicMs() < untilMs };
    } catch (error) {
      if (!(error instanceof TokenRejected)) throw error;
      throw new SaslFailure('The token is invalid or has expired.', error.details.user, error.message);
    }
  }

  async #verifyPassword(
    user: string,
    password: string,
    settings: SaslSettings,
  ): Promise<HttpAuthentication | undefined> {
    const { config } = this.#dependencies;
    const plain = settings.plainUsers.get(user);
    if (isSameSecret(password, plain ?? '') && plain !== undefined) {
      const used = config();
      return { principal: userPrincipal(user), isCurrent: () => config() === used };
    }
    const mechanisms = settings.mechanisms.filter(isScramMechanism);
    for (const mechanism of mechanisms) {
      const login = await this.#verifyScram(user, password, mechanism);
      if (login !== undefined) return login;
    }
    return mechanisms.length > 0 ? this.#verifyDelegationToken(user, password) : undefined;
  }

  /** Derives the key for an unknown user too, so that the response time does not show whether it exists. */
  async #verifyScram(
    name: string,
    password: string,
    mechanism: ScramMechanism,
  ): Promise<HttpAuthentication | undefined> {
    const key = scramKey({ name, mechanism: scramCode(mechanism) });
    const stored = () => this.#dependencies.image().security.scramCredentials.get(key);
    const { salt, iterations } = stored() ?? UNKNOWN_USER;
    const { storedKey } = scramKeys(mechanism, await saltPassword(mechanism, { password, salt, iterations }));
    if (!isSameSecret(storedKey.toString('hex'), stored()?.storedKey.toString('hex') ?? '')) return undefined;
    return { principal: userPrincipal(name), isCurrent: () => stored()?.storedKey.equals(storedKey) === true };
  }

  #verifyDelegationToken(id: string, password: string): HttpAuthentication | undefined {
    const { config, image, clock } = this.#dependencies;
    const secretKey = config().get('delegation.token.secret.key');
    if (!secretKey || !isSameSecret(password, tokenHmac(secretKey, id).toString('base64'))) return undefined;
    const token = () => image().security.delegationTokens.get(id);
    const isCurrent = (): boolean => (token()?.expirationTimestamp ?? 0) > clock.wallMs();
    if (!isCurrent()) return undefined;
    const { owner } = token()!;
    return {
      principal: { ...userPrincipal(parsePrincipal(owner)?.name ?? owner), tokenAuthenticated: true },
      isCurrent,
    };
  }
}
