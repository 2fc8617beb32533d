/** Settings for verifying OAUTHBEARER tokens on a listener, and for obtaining this broker's own tokens. */
import { SluiceError } from '../../../common/base/errors.ts';
import { httpOrFileUrl, type TokenOption, type TokenSettings } from '../../../common/network/oauth/token-settings.ts';
import type { TokenRules } from '../../../common/security/oauth/signed-tokens.ts';
import { OAUTHBEARER } from '../../../common/security/sasl/oauthbearer.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { TOKEN_VALIDATORS } from '../../config/options/sasl.ts';
import { jaasOptionName, listenerJaas } from './listener-jaas.ts';
import type { ProviderKeysOptions } from './provider-keys.ts';

type JaasOptions = ReadonlyMap<string, string>;

export type VerificationSettings =
  | {
      readonly kind: 'signed';
      readonly rules: TokenRules;
      readonly keys: ProviderKeysOptions;
      readonly jaas: JaasOptions;
    }
  | { readonly kind: 'unsecured'; readonly jaas: JaasOptions };

const MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule';

/** Throws SluiceError INVALID_CONFIG. */
export function verificationSettings(config: BrokerConfig, listener: string): VerificationSettings {
  const jaas = jaasOptions(config, listener);
  const url = config.getForListener(listener, 'sasl.oauthbearer.jwks.endpoint.url', OAUTHBEARER);
  if (url)
    return {
      kind: 'signed',
      rules: tokenRules(config, listener),
      keys: keysOptions(config, listener, url),
      jaas: jaas ?? new Map(),
    };
  const handler = config.getForListener(listener, 'sasl.server.callback.handler.class', OAUTHBEARER);
  // Kafka needs only a JAAS entry. That entry is also usual with signed tokens, so a forgotten URL would admit anyone.
  const asksForUnsecured = jaas !== undefined && [...jaas.keys()].some((name) => name.startsWith('unsecured'));
  if (asksForUnsecured && !(TOKEN_VALIDATORS as readonly (string | null)[]).includes(handler))
    return { kind: 'unsecured', jaas };
  throw new SluiceError(
    'INVALID_CONFIG',
    `listener ${listener} accepts ${OAUTHBEARER}, but has no keys to verify tokens`,
    {
      remedy: `Set sasl.oauthbearer.jwks.endpoint.url. To accept unsigned tokens in tests, which lets anyone act as any user, leave sasl.server.callback.handler.class unset and set ${jaasOptionName(listener, OAUTHBEARER)} to: ${MODULE} required unsecuredLoginStringClaim_sub="admin";`,
    },
  );
}

function tokenRules(config: BrokerConfig, listener: string): TokenRules {
  const audiences = config.getForListener(listener, 'sasl.oauthbearer.expected.audience', OAUTHBEARER);
  const issuer = config.getForListener(listener, 'sasl.oauthbearer.expected.issuer', OAUTHBEARER) || null;
  const acceptsAny = (what: 'audience' | 'issuer'): boolean =>
    config.getForListener(listener, `sasl.oauthbearer.allow.unverified.${what}`, OAUTHBEARER);
  if (!acceptsAny('audience') && audiences.length === 0)
    throw missingExpectedClaimError(listener, 'audience', 'meant for other services');
  if (!acceptsAny('issuer') && issuer === null) throw missingExpectedClaimError(listener, 'issuer', 'of any issuer');
  return {
    audiences,
    issuer,
    clockSkewSeconds: config.getForListener(listener, 'sasl.oauthbearer.clock.skew.seconds', OAUTHBEARER),
    userClaim: config.getForListener(listener, 'sasl.oauthbearer.sub.claim.name', OAUTHBEARER),
    scopeClaim: config.getForListener(listener, 'sasl.oauthbearer.scope.claim.name', OAUTHBEARER),
  };
}

function missingExpectedClaimError(listener: string, what: 'audience' | 'issuer', accepted: string): SluiceError {
  const message = `listener ${listener} would accept tokens ${accepted}: sasl.oauthbearer.expected.${what} is missing`;
  const remedy = `Set it, or sasl.oauthbearer.allow.unverified.${what}=true.`;
  return new SluiceError('INVALID_CONFIG', message, { remedy });
}

function keysOptions(config: BrokerConfig, listener: string, url: string): ProviderKeysOptions {
  const ms = (name: 'refresh' | 'retry.backoff' | 'retry.backoff.max'): number =>
    config.getForListener(listener, `sasl.oauthbearer.jwks.endpoint.${name}.ms`, OAUTHBEARER);
  return {
    url: httpOrFileUrl('sasl.oauthbearer.jwks.endpoint.url', url),
    refreshMs: ms('refresh'),
    retryBackoffMs: ms('retry.backoff'),
    retryBackoffMaxMs: ms('retry.backoff.max'),
  };
}

/** Undefined if the listener has no entry for OAUTHBEARER. The general `sasl.jaas.config` can be for another mechanism. */
export function jaasOptions(config: BrokerConfig, listener: string): JaasOptions | undefined {
  const entry = listenerJaas(config, listener, OAUTHBEARER);
  return typeof entry === 'string' || entry.module !== MODULE ? undefined : entry.options;
}

/** For connections of this broker to `listener` on another broker. */
export function loginSettings(config: BrokerConfig, listener: string): TokenSettings {
  const option = (name: TokenOption): string | undefined => {
    const value = config.getForListener(listener, name, OAUTHBEARER);
    return value === null || value === '' ? undefined : String(value);
  };
  return { option, jaas: jaasOptions(config, listener) ?? new Map() };
}
