/**
 * Converts `--from-config` into credentials that brokers can store, inlining file contents. Unsupported settings are
 * rejected.
 */
import type { MirrorLogin } from '../../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { prefixed } from '../../../../common/security/oauth/unsecured-tokens.ts';
import { brokersIn, readClientProperties } from '../../connection/client-file.ts';
import { clientSecurity, jaasEntry, tokenOptionsOf } from '../../connection/client-properties.ts';
import { type ClientProperties, checkedSettings, invalidSetting } from '../../connection/client-settings.ts';
import { tlsOptionsOf } from '../../connection/client-tls.ts';
import { AWS_MSK_IAM, iamSettings, withIamMechanism } from '../../connection/iam-authentication.ts';
import { REGISTRY_SETTINGS, registryOf } from './source-registry.ts';

export interface SourceFlags {
  readonly from?: string;
  readonly fromConfig?: string;
  readonly fromRegistry?: string;
}

type Sasl = NonNullable<MirrorLogin['sasl']>;

const UNSUPPORTED = 'is not supported for mirrors; remove it';
const NOT_CARRIED = [
  /^(?:ssl\.(?:crl\.location|cipher\.suites|curves\.list|sigalgs\.list)|https\.ca\.\w+)=./,
  /^sasl\.oauthbearer\.(?:assertion\.[\w.]+=.|header\.urlencode=true)/,
  /^enable\.ssl\.certificate\.verification=false$/i,
];
/** Stored credentials are limited to 32 KiB, which must also hold a client certificate and its key. */
const MAX_AUTHORITY_BYTES = 24 * 1024;
const TRUST_SETTINGS = ['ssl.truststore.location', 'ssl.ca.location', 'ssl.ca.pem', 'ssl.truststore.certificates'];

/**
 * `present` is the address to use if neither a flag nor the file provides one. The file's registry is used only if
 * `usesRegistry` is set.
 */
export async function readSource(
  flags: SourceFlags,
  { present, usesRegistry = true }: { readonly present?: string; readonly usesRegistry?: boolean } = {},
): Promise<{ from: string; login: MirrorLogin }> {
  const { fromConfig, fromRegistry } = flags;
  const path = fromConfig ?? '';
  const hasRegistry = usesRegistry || fromRegistry !== undefined;
  const properties: ClientProperties =
    fromConfig === undefined
      ? new Map()
      : readClientProperties(path, process.env, hasRegistry ? REGISTRY_SETTINGS : []);
  const from = flags.from ?? brokersIn(properties, path, '--from') ?? present;
  if (from === undefined) throw new SluiceError('INVALID_ARGUMENT', 'specify the source with --from HOST:PORT');
  if (from.includes('@'))
    throw new SluiceError(
      'INVALID_ARGUMENT',
      'the source must be HOST:PORT; pass its credentials with --from-config FILE',
    );
  const login = credentialsOf(properties, path, from);
  const registry = hasRegistry && (await registryOf(fromRegistry, properties, path, login.sasl));
  return { from, login: { ...login, ...(registry && { registry }) } };
}

/** Ignores the JAAS file in KAFKA_OPTS, which holds the credentials for the destination cluster. */
export function credentialsOf(written: ClientProperties, origin: string, from: string): MirrorLogin {
  for (const [name, value] of written)
    if (NOT_CARRIED.some((pattern) => pattern.test(`${name}=${value}`)))
      throw invalidSetting(origin, name, UNSUPPORTED);
  const properties = checkedSettings(withIamMechanism(written), origin);
  const mechanism = properties.get('sasl.mechanism')?.toUpperCase() ?? '';
  const jaas = jaasEntry(origin, properties, mechanism, {})?.options ?? new Map<string, string>();
  if (mechanism === AWS_MSK_IAM) {
    const unsupported = `${UNSUPPORTED}, and give the brokers that role or AWS_PROFILE`;
    const settings = iamSettings(properties, { origin, brokers: from, jaas }, { unsupported });
    return { tls: tlsOf(properties, origin), sasl: { mechanism, ...settings } };
  }
  const { tls, sasl } = clientSecurity(properties, origin, {});
  const login = tls === undefined ? {} : { tls: tlsOf(properties, origin) };
  if (sasl === undefined) return login;
  if (!('username' in sasl))
    return { ...login, sasl: endpointOf(properties, tokenOptionsOf(origin, properties, jaas), origin) };
  if (sasl.delegationToken) throw invalidSetting(origin, 'tokenauth', 'mirrors cannot use delegation tokens');
  return { ...login, sasl: { mechanism, username: sasl.username, password: sasl.password } as Sasl };
}

function tlsOf(properties: ClientProperties, origin: string): NonNullable<MirrorLogin['tls']> {
  const { ca, cert, key, passphrase, checkServerIdentity, minVersion } = tlsOptionsOf(properties, origin);
  if (minVersion === 'TLSv1.3') throw invalidSetting(origin, 'ssl.enabled.protocols', UNSUPPORTED);
  const authorities = [ca ?? []].flat().join('\n');
  if (authorities.length > MAX_AUTHORITY_BYTES) {
    throw invalidSetting(
      origin,
      TRUST_SETTINGS.find((name) => properties.get(name))!,
      "has too many certificates for a mirror. Remove it if the source has a public certificate, as Confluent Cloud and MSK do. Otherwise, include only the source's CA certificate",
    );
  }
  return {
    ...(authorities && { ca: authorities }),
    ...(cert && { cert: String(cert), key: String(key) }),
    ...(passphrase && { passphrase }),
    ...(checkServerIdentity && { checksHostName: false }),
  };
}

function endpointOf(properties: ClientProperties, jaas: ClientProperties, origin: string): Sasl {
  const option = (name: string): string | undefined => properties.get(`sasl.oauthbearer.${name}`) || undefined;
  const tokenEndpoint = option('token.endpoint.url') ?? '';
  if (!/^https?:/i.test(tokenEndpoint))
    throw invalidSetting(origin, 'sasl.oauthbearer.token.endpoint.url', 'must be an https or http URL');
  for (const name of jaas.keys())
    if (name.startsWith('ssl.')) throw invalidSetting(origin, `${name} in sasl.jaas.config`, UNSUPPORTED);
  const scope = option('scope') ?? jaas.get('scope');
  return {
    mechanism: 'OAUTHBEARER',
    tokenEndpoint,
    // `clientSecurity` has already rejected a file that lacks these two settings.
    clientId: option('client.credentials.client.id') ?? jaas.get('clientId')!,
    clientSecret: option('client.credentials.client.secret') ?? jaas.get('clientSecret')!,
    ...(scope && { scope }),
    extensions: prefixed(jaas, 'extension_', (value) => value),
  };
}
