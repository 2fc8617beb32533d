/** The schema registry settings in a client properties file, as Confluent's serializers name them. */
import type { RegistryOptions } from '../../../client/schemas/registry-options.ts';
import { type ClientProperties, invalidSetting } from './client-settings.ts';
import { tlsOptionsOf } from './client-tls.ts';

/** Called only for SASL_INHERIT, because a command may need the registry but not the brokers. */
type Sasl = () => object | undefined;

export const REGISTRY_URL = 'schema.registry.url';
export const USER_INFO = 'basic.auth.user.info';
export const BEARER_SETTING = /^(?:schema\.registry\.)?bearer\.auth\./;
const PREFIX = 'schema.registry.';
const BEARER_TOKEN = 'bearer.auth.token';

export function isRegistrySetting(name: string): boolean {
  return /^(?:schema\.registry|basic\.auth|bearer\.auth)\./.test(name);
}

/** Throws INVALID_CONFIG for a placeholder. */
export function registryUrlIn(properties: ClientProperties, origin: string): string | undefined {
  const url = properties.get(REGISTRY_URL) || undefined;
  if (url === undefined || url.split(',').every((each) => /^\s*https?:/i.test(each) && URL.canParse(each))) return url;
  throw invalidSetting(origin, REGISTRY_URL, 'is not a URL that starts with http:// or https://; correct or remove it');
}

/** Throws INVALID_CONFIG for a kind of authentication that commands do not support. */
export function registryAuthIn(properties: ClientProperties, origin: string, sasl: Sasl): RegistryOptions['auth'] {
  for (const [name, value] of properties) {
    if (!BEARER_SETTING.test(name) || name.endsWith(BEARER_TOKEN) || ['', 'STATIC_TOKEN'].includes(value)) continue;
    throw invalidSetting(origin, name, `is not supported; use ${BEARER_TOKEN} alone, or set SLUICE_REGISTRY_TOKEN`);
  }
  const token = setting(properties, BEARER_TOKEN);
  return token ? { token } : registryUserIn(properties, origin, sasl);
}

export function registryUserIn(properties: ClientProperties, origin: string, saslOf: Sasl) {
  const sasl = setting(properties, 'basic.auth.credentials.source') === 'SASL_INHERIT' ? saslOf() : undefined;
  if (sasl !== undefined && 'username' in sasl && 'password' in sasl)
    return { username: String(sasl.username), password: String(sasl.password) };
  const info = setting(properties, USER_INFO);
  if (!info) return undefined;
  const colon = info.indexOf(':');
  if (colon < 1) throw invalidSetting(origin, USER_INFO, 'must have the form USER:PASSWORD');
  return { username: info.slice(0, colon), password: info.slice(colon + 1) };
}

/** Reads `schema.registry.ssl.*`. The brokers' TLS settings do not apply to the registry. */
export function registryTlsIn(properties: ClientProperties, origin: string): RegistryOptions['tls'] {
  const settings = [...properties]
    .filter(([name]) => name.startsWith(`${PREFIX}ssl.`))
    .map(([name, value]) => [name.slice(PREFIX.length), value] as const);
  return settings.length === 0 ? undefined : tlsOptionsOf(new Map(settings), `${origin} (${PREFIX}*)`);
}

function setting(properties: ClientProperties, name: string): string | undefined {
  return properties.get(PREFIX + name) || properties.get(name);
}
