/** Converts the TLS and SASL settings in `client.properties` into client options. */

import type { ClusterOptions } from '../../../client/base/options.ts';
import { systemClock } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { TokenSource } from '../../../common/network/oauth/bearer-login.ts';
import { sendHttpRequest } from '../../../common/network/oauth/http-request.ts';
import { tokenSourceOf } from '../../../common/network/oauth/token-settings.ts';
import { type JaasEntry, parseJaas } from '../../../common/security/sasl/jaas.ts';
import { OAUTHBEARER } from '../../../common/security/sasl/oauthbearer.ts';
import { SCRAM_MECHANISMS } from '../../../common/security/sasl/scram-keys.ts';
import type { Environment } from '../../../server/config/config-providers.ts';
import { jaasFileOf } from '../../../server/config/jaas-file.ts';
import { entryInFile } from '../../../server/config/jaas-sections.ts';
import { disk } from '../../../server/system/files/disk.ts';
import { type ClientProperties, checkedSettings, conflict, invalidSetting } from './client-settings.ts';
import { readPem, tlsOptionsOf } from './client-tls.ts';
import { AWS_MSK_IAM, iamTokenSource, withIamMechanism } from './iam-authentication.ts';

export type Security = Pick<ClusterOptions, 'tls' | 'sasl'>;

const PROTOCOLS = ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'];
const MECHANISMS: readonly string[] = ['PLAIN', ...SCRAM_MECHANISMS, OAUTHBEARER, AWS_MSK_IAM];
/** `${env:PW}`, `${PW}` or `{{ PW }}`, which a provider, a shell or a template should have replaced. */
const PLACEHOLDER = /^(?:\$\{.*\}|\{\{.*\}\})$/;

/**
 * `origin` identifies the source of the settings in errors. IAM derives its region from `brokers`. Throws
 * INVALID_CONFIG or KEY_STORE_UNREADABLE, never including a secret.
 */
export function clientSecurity(
  written: ClientProperties,
  origin: string,
  environment: Environment = process.env,
  brokers?: string,
): Security {
  const properties = checkedSettings(withIamMechanism(written), origin);
  const protocol = (properties.get('security.protocol') ?? 'PLAINTEXT').toUpperCase();
  if (!PROTOCOLS.includes(protocol)) {
    throw new SluiceError(
      'INVALID_CONFIG',
      `${origin}: security.protocol=${protocol}: allowed: ${PROTOCOLS.join(', ')}`,
    );
  }
  return {
    ...(protocol.endsWith('SSL') ? { tls: tlsOptionsOf(properties, origin) } : {}),
    ...(protocol.startsWith('SASL') ? { sasl: saslOptions(origin, properties, environment, brokers) } : {}),
  };
}

/** Credentials come from `sasl.username` and `sasl.password`, as in librdkafka, or from JAAS. */
function saslOptions(
  origin: string,
  properties: ClientProperties,
  environment: Environment,
  brokers: string | undefined,
): NonNullable<ClusterOptions['sasl']> {
  const mechanism = (properties.get('sasl.mechanism') ?? '').toUpperCase();
  const hasOwnUser = mechanism !== OAUTHBEARER && (properties.has('sasl.username') || properties.has('sasl.password'));
  const jaas =
    jaasEntry(origin, properties, mechanism, hasOwnUser ? {} : environment)?.options ?? new Map<string, string>();
  if (!MECHANISMS.includes(mechanism))
    throw invalidSetting(origin, 'sasl.mechanism', `must be one of ${MECHANISMS.join(', ')}`);
  for (const [name, value] of [...properties, ...jaas]) {
    if (!/^(?:sasl\..*)?(?:password|secret)$|^clientSecret$/.test(name) || !PLACEHOLDER.test(value)) continue;
    throw invalidSetting(
      origin,
      name,
      'is a placeholder; replace it with the secret, or use config.providers in a file',
    );
  }
  if (mechanism === OAUTHBEARER) return { mechanism, token: tokenSource(origin, properties, jaas) };
  if (mechanism === AWS_MSK_IAM)
    return { mechanism: OAUTHBEARER, token: iamTokenSource(properties, { origin, brokers, jaas }, environment) };
  const [username, password] = ['username', 'password'].map((part) => {
    const [own, inJaas] = [properties.get(`sasl.${part}`), jaas.get(part)];
    if (own !== undefined && inJaas !== undefined && own !== inJaas)
      throw conflict(origin, `sasl.${part}`, 'sasl.jaas.config');
    const value = own ?? inJaas;
    if (value !== undefined) return value;
    if (hasOwnUser) throw invalidSetting(origin, `sasl.${part}`, 'is missing');
    throw invalidSetting(
      origin,
      'sasl.jaas.config',
      'must have the form: MODULE required username="..." password="...";',
    );
  }) as [string, string];
  return { mechanism, username, password, ...(jaas.size > 0 && { delegationToken: jaas.get('tokenauth') === 'true' }) };
}

/** As in Kafka, `sasl.jaas.config` takes precedence over the `KafkaClient` section of the JAAS file. */
export function jaasEntry(
  origin: string,
  properties: ClientProperties,
  mechanism: string,
  environment: Environment,
): JaasEntry | undefined {
  const text = properties.get('sasl.jaas.config');
  if (!text) {
    const file = jaasFileOf(environment);
    return file === undefined ? undefined : entryInFile(file, ['KafkaClient'], mechanism);
  }
  const entry = parseJaas(text);
  if (typeof entry === 'string') throw invalidSetting(origin, 'sasl.jaas.config', entry);
  return entry;
}

/** Merges librdkafka's dedicated settings into the JAAS options, where Java clients keep their equivalents. */
export function tokenOptionsOf(
  origin: string,
  properties: ClientProperties,
  written: ReadonlyMap<string, string>,
): ReadonlyMap<string, string> {
  const jaas = new Map(written);
  for (const extension of (properties.get('sasl.oauthbearer.extensions') || undefined)?.split(',') ?? []) {
    const [, name, value] = /^\s*(\w+)=(.*)$/.exec(extension) ?? [];
    if (value === undefined)
      throw invalidSetting(origin, 'sasl.oauthbearer.extensions', 'must have the form NAME=VALUE,...');
    jaas.set(`extension_${name}`, value.trim());
  }
  const location = properties.get('https.ca.location');
  const authorities = location && location !== 'probe' ? readPem(location) : properties.get('https.ca.pem');
  if (authorities) jaas.set('ssl.truststore.certificates', authorities);
  return jaas;
}

function tokenSource(origin: string, properties: ClientProperties, written: ReadonlyMap<string, string>): TokenSource {
  const jaas = tokenOptionsOf(origin, properties, written);
  return tokenSourceOf(
    { option: (name) => properties.get(name) || undefined, jaas },
    { clock: systemClock, send: sendHttpRequest, fileSystem: disk },
  );
}
