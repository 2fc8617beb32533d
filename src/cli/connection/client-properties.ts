/** TLS and SASL settings with the names of Kafka's `client.properties`, as its tools read them with `--command-config`. */

import { systemClock } from '../../base/clock.ts';
import { disk } from '../../base/disk.ts';
import { messageOf, SluiceError } from '../../base/errors.ts';
import type { ClusterOptions } from '../../client/options.ts';
import { ConfigProviders, type Environment } from '../../config/config-providers.ts';
import { HIDDEN, shownValue } from '../../config/hidden-values.ts';
import { jaasFileOf } from '../../config/jaas-file.ts';
import { decodeProperties, parseProperties } from '../../config/properties-file.ts';
import type { TokenSource } from '../../network/oauth/bearer-login.ts';
import { sendHttpRequest } from '../../network/oauth/http-request.ts';
import { tokenSourceOf } from '../../network/oauth/token-settings.ts';
import { type JaasEntry, parseJaas } from '../../security/sasl/jaas.ts';
import { entryInFile } from '../../security/sasl/jaas-sections.ts';
import { OAUTHBEARER } from '../../security/sasl/oauthbearer.ts';
import { clientTlsOptions } from '../../security/tls/tls-options.ts';

export type ClientProperties = ReadonlyMap<string, string>;

/** Resolves references of config providers. Throws SluiceError CONFIG_UNREADABLE or INVALID_CONFIG. */
export function readClientProperties(path: string, environment: Environment = process.env): ClientProperties {
  const written = readProperties(path);
  const providers = new ConfigProviders(written, environment);
  const properties = new Map(written);
  for (const [name, value] of written) {
    if (!/^(?:ssl|sasl|security)\./.test(name)) continue;
    const resolved = providers.resolve(value, { isSecret: shownValue(name, '') === HIDDEN });
    if (!resolved.ok) throw invalid(path, `${name}: ${resolved.problem}`);
    properties.set(name, resolved.text.trim());
  }
  return properties;
}

function readProperties(path: string): ClientProperties {
  try {
    const text = decodeProperties(disk.readFile(path), path);
    return new Map(parseProperties(text).map(({ name, value }) => [name, value.trim()]));
  } catch (error) {
    if (error instanceof SluiceError) throw error;
    throw new SluiceError('CONFIG_UNREADABLE', `${path} cannot be read: ${messageOf(error)}`, { cause: error });
  }
}

/**
 * Turns the settings into options of a client. `origin` names them in errors. Throws SluiceError INVALID_CONFIG or
 * KEY_STORE_UNREADABLE, without any secret.
 */
export function clientSecurity(
  properties: ClientProperties,
  origin: string,
  environment: Environment = process.env,
): Pick<ClusterOptions, 'tls' | 'sasl'> {
  const protocol = (properties.get('security.protocol') ?? 'PLAINTEXT').toUpperCase();
  if (!['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL'].includes(protocol)) {
    throw invalid(origin, `security.protocol=${protocol}: allowed: PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL`);
  }
  const settings = {
    get: (name: string) => properties.get(name),
    readFile: (path: string) => disk.readFile(path),
  };
  return {
    ...(protocol.endsWith('SSL') ? { tls: clientTlsOptions(settings) } : {}),
    ...(protocol.startsWith('SASL') ? { sasl: saslOptions(origin, properties, environment) } : {}),
  };
}

/** The user is in `sasl.username` and `sasl.password`, as in librdkafka, or in JAAS. */
function saslOptions(
  origin: string,
  properties: ClientProperties,
  environment: Environment,
): NonNullable<ClusterOptions['sasl']> {
  const mechanism = properties.get('sasl.mechanism') ?? 'GSSAPI';
  const jaas = (): JaasEntry | undefined => jaasEntry(origin, properties, mechanism, environment);
  if (mechanism === OAUTHBEARER) return { mechanism, token: tokenSource(properties, jaas()) };
  const [name, secret] = [properties.get('sasl.username'), properties.get('sasl.password')];
  if (name !== undefined && secret !== undefined) return { mechanism, username: name, password: secret };
  const options = jaas()?.options ?? new Map<string, string>();
  const [username, password] = [options.get('username'), options.get('password')];
  if (username === undefined || password === undefined) {
    throw invalid(origin, 'sasl.jaas.config: needs the form: MODULE required username="..." password="...";');
  }
  return { mechanism, username, password, delegationToken: options.get('tokenauth') === 'true' };
}

/** As in Kafka, the option comes before the section `KafkaClient` of the JAAS file. */
function jaasEntry(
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
  if (typeof entry === 'string') throw invalid(origin, `sasl.jaas.config: ${entry}`);
  return entry;
}

function tokenSource(properties: ClientProperties, entry: JaasEntry | undefined): TokenSource {
  return tokenSourceOf(
    { option: (name) => properties.get(name) || undefined, jaas: entry?.options ?? new Map() },
    { clock: systemClock, send: sendHttpRequest, fileSystem: disk },
  );
}

function invalid(origin: string, problem: string): SluiceError {
  return new SluiceError('INVALID_CONFIG', `${origin}: ${problem}`);
}
