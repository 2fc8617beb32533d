/** Reads a client properties file in Java format or in the format of librdkafka and kcat. */

import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { ConfigProviders, type Environment } from '../../../server/config/config-providers.ts';
import { decodeProperties, type Property, parseProperties } from '../../../server/config/properties-file.ts';
import { hasReader } from '../../../server/system/files/byte-sink.ts';
import { disk } from '../../../server/system/files/disk.ts';
import { type ClientProperties, invalidSetting, isSecuritySetting } from './client-settings.ts';

const ADDRESS_SETTINGS = ['bootstrap.servers', 'metadata.broker.list'];
const ONLY_JAVA = /^(?:sasl\.jaas\.config|config\.providers|ssl\.truststore\..*)$/;
const ONLY_LIBRDKAFKA =
  /^(?:sasl\.mechanisms|sasl\.oauthbearer\.method|metadata\.broker\.list|ssl\.(?:ca|key|certificate)\.(?:location|pem))$/;
/** A backslash that Java's syntax drops or turns into a control character. */
const STRAY_BACKSLASH = /^(?:[^\\]|\\[\\=: #!u])*\\[^\\=: #!u]/;

/**
 * Resolves config provider references in security and address settings, and in those that `alsoUsed` selects. Throws
 * CONFIG_UNREADABLE or INVALID_CONFIG.
 */
export function readClientProperties(
  path: string,
  environment: Environment = process.env,
  alsoUsed: readonly string[] | ((name: string) => boolean) = [],
): ClientProperties {
  const written = parseClientFile(readFile(path), path);
  const properties = new Map(written.map(({ name, value }) => [name, value.trim()]));
  const providers = new ConfigProviders(new Map(properties), environment);
  const isUsed = typeof alsoUsed === 'function' ? alsoUsed : (name: string) => alsoUsed.includes(name);
  for (const { name, value, line, malformed } of new Map(written.map((each) => [each.name, each])).values()) {
    if (!isSecuritySetting(name) && !ADDRESS_SETTINGS.includes(name) && !isUsed(name)) continue;
    if (malformed !== undefined) throw invalidSetting(`${path}:${line}`, name, `needs ${malformed}`);
    // Treat every value as a secret, so that an unresolved reference is an error.
    const resolved = providers.resolve(value, { isSecret: true });
    if (!resolved.ok) throw invalidSetting(`${path}:${line}`, name, resolved.problem);
    properties.set(name, resolved.text.trim());
  }
  return properties;
}

/** A command reads the file for the registry and for the brokers, but a pipe, as in `<(...)`, can be read only once. */
const pipedTexts = new Map<string, string>();

function readFile(path: string): string {
  try {
    const text = pipedTexts.get(path) ?? decodeProperties(disk.readFile(path), path);
    if (hasReader(path)) pipedTexts.set(path, text);
    return text;
  } catch (error) {
    if (error instanceof SluiceError) throw error;
    throw new SluiceError('CONFIG_UNREADABLE', `${path} cannot be read: ${messageOf(error)}`, { cause: error });
  }
}

/**
 * A backslash is an escape in Java but a literal in librdkafka. The setting names determine which syntax applies to the
 * whole file.
 */
function parseClientFile(text: string, path: string): Property[] {
  const properties = parseProperties(text);
  const has = (pattern: RegExp): boolean => properties.some(({ name }) => pattern.test(name));
  const lines = text.split(/\r\n|\n|\r/);
  if (has(ONLY_LIBRDKAFKA) && !has(ONLY_JAVA)) {
    // PEM text needs escapes or continuation lines, and has no backslashes of its own.
    const isPem = (line: string): boolean => !line.includes('=') || /^\s*[\w.]+\.pem\s*=|^[\s\w+/]+=+\s*\\/.test(line);
    return parseProperties(lines.map((line) => (isPem(line) ? line : line.replaceAll('\\', '\\\\'))).join('\n'));
  }
  const password = properties.findLast(({ name }) => name === 'sasl.password');
  if (password !== undefined && STRAY_BACKSLASH.test(lines[password.line - 1]!)) {
    throw invalidSetting(`${path}:${password.line}`, password.name, 'has a single backslash; write it as \\\\');
  }
  return properties;
}

/**
 * Returns the file's bootstrap servers. Throws INVALID_CONFIG if they are specified in a way that commands cannot use.
 */
export function brokersIn(properties: ClientProperties, path: string, flag = '--brokers'): string | undefined {
  const [brokers, alias] = ADDRESS_SETTINGS.map((name) => properties.get(name) || undefined);
  if (brokers !== undefined && alias !== undefined && brokers !== alias) {
    throw invalidSetting(path, 'metadata.broker.list', 'differs from bootstrap.servers; remove one of them');
  }
  if (brokers !== undefined || alias !== undefined) return brokers ?? alias;
  // For example, spring.kafka.bootstrap-servers. Ignoring it would send the command to a different cluster.
  const similar = properties
    .keys()
    .find((name) => /^(?!controller\.quorum\.).*bootstrap(?:$|[._-]?(?:se|co))/i.test(name));
  if (similar === undefined) return undefined;
  throw invalidSetting(
    path,
    similar,
    `is not read by sluice commands; set bootstrap.servers=HOST:PORT, or use ${flag}`,
  );
}
