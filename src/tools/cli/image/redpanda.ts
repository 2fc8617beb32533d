/** `redpanda start` for a single node. Its flags are converted to container environment variables. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { type Address, formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { splitList } from '../../../common/base/text/split-list.ts';
import { disk } from '../../../server/system/files/disk.ts';
import { isVolumeRoot } from '../../../server/system/files/volume-root.ts';
import { startBrokers } from '../commands/start/start-brokers.ts';
import { reachable } from '../commands/wait/check-local-node.ts';
import { invalidArgument, portNumber } from '../input/arguments.ts';
import { printLine, printMessage } from '../output/output.ts';
import { choice, Flags } from './flags.ts';
import { CONTAINER_START } from './launchers.ts';
import { containerPath, saveVariables } from './saved-variables.ts';

/** These flags tune Redpanda's runtime or configure its HTTP proxy and inter-node port. */
const WITHOUT_EFFECT = `smp= memory= reserve-memory= overprovisioned check lock-memory unsafe-bypass-fsync rpc-addr=
  advertise-rpc-addr= pandaproxy-addr= advertise-pandaproxy-addr=`;
const FLAGS = `kafka-addr= advertise-kafka-addr= schema-registry-addr= node-id= set= mode= default-log-level= ${WITHOUT_EFFECT}`;
const PROPERTIES: Readonly<Record<string, string>> = {
  auto_create_topics_enabled: 'KAFKA_AUTO_CREATE_TOPICS_ENABLE',
  default_topic_partitions: 'KAFKA_NUM_PARTITIONS',
  default_topic_replications: 'KAFKA_DEFAULT_REPLICATION_FACTOR',
  kafka_batch_max_bytes: 'KAFKA_MESSAGE_MAX_BYTES',
  log_retention_ms: 'KAFKA_LOG_RETENTION_MS',
  log_segment_size: 'KAFKA_LOG_SEGMENT_BYTES',
};
const ALWAYS_ON = ['enable_idempotence', 'enable_transactions', 'developer_mode'];
const DATA = '/var/lib/redpanda/data';
/**
 * Ignoring these files could start the broker without authentication, or make it look like a cluster that lost its
 * topics.
 */
const FOREIGN_FILES = ['/etc/redpanda/redpanda.yaml', '/etc/redpanda/.bootstrap.yaml', `${DATA}/redpanda`];

export async function redpanda(args: readonly string[]): Promise<void> {
  // The entry point of Redpanda's image splits its arguments again, so compose files write `- --smp 1`.
  const [command = '', ...rest] = args.flatMap((arg) => arg.split(/\s+/)).filter(Boolean);
  choice('redpanda', command, ['start']);
  const flags = new Flags(rest, FLAGS);
  choice('--mode', flags.get('mode') ?? 'dev-container', ['dev-container']);
  const level = (flags.get('default-log-level') ?? 'info').replace('trace', 'debug');
  const logLevel = choice('--default-log-level', level, ['debug', 'info', 'warn', 'error']);
  const foreign = FOREIGN_FILES.find((path) => disk.exists(containerPath(path)));
  if (foreign !== undefined) {
    throw new SluiceError('INVALID_CONFIG', `${foreign}: Sluice cannot read Redpanda's files`, {
      remedy: 'Use a new volume, and set options with variables (docs/guides/containers.md).',
    });
  }
  const [registry, ...moreRegistries] = addresses(flags, 'schema-registry-addr', 8081);
  const hasVolume = ['/var/lib/redpanda', DATA]
    .map(containerPath)
    .some((path) => disk.exists(path) && isVolumeRoot(path));
  saveVariables('redpanda', {
    ...listenerVariables(flags),
    ...propertyVariables(flags),
    KAFKA_NODE_ID: flags.get('node-id') ?? process.env['KAFKA_NODE_ID'] ?? '0',
    KAFKA_LOG_DIRS: hasVolume ? containerPath(DATA) : undefined,
    KAFKA_SLUICE_SCHEMA_REGISTRY_ENABLE: 'true',
    KAFKA_SLUICE_SCHEMA_REGISTRY_LISTENER: formatEndpoint(registry!),
  });
  const ignored = WITHOUT_EFFECT.split(/[=\s]+/).filter((name) => flags.has(name));
  if (ignored.length > 0) printMessage(`warning: these flags have no effect on Sluice: --${ignored.join(', --')}`);
  for (const address of moreRegistries) await forward(address, reachable(registry!));
  await startBrokers({ ...CONTAINER_START, logLevel });
  printLine("For tools that wait for a line of Redpanda's log: Successfully started Redpanda!");
}

type NamedAddress = Address & { readonly name: string };

function addresses(flags: Flags, flag: string, defaultPort: number): NamedAddress[] {
  const texts = flags.all(flag).flatMap((text) => splitList(text));
  return (texts.length > 0 ? texts : ['0.0.0.0']).map((text) => {
    const [, name = 'PLAINTEXT', host, port] = /^(?:([\w-]+):\/\/)?([\w.-]+|\[.+\])(?::(\d+))?$/.exec(text) ?? [];
    if (host === undefined) throw invalidArgument(`--${flag}`, text, 'specify NAME://HOST:PORT');
    return { name: name.toUpperCase(), host: host.replace(/[[\]]/g, ''), port: port ? portNumber(port) : defaultPort };
  });
}

function listenerVariables(flags: Flags): Record<string, string> {
  const listeners = addresses(flags, 'kafka-addr', 9092);
  const advertised = flags.has('advertise-kafka-addr') ? addresses(flags, 'advertise-kafka-addr', 9092) : listeners;
  return {
    KAFKA_LISTENERS: listeners.map((each) => `${each.name}://${formatEndpoint(each)}`).join(),
    KAFKA_ADVERTISED_LISTENERS: advertised.map((each) => `${each.name}://${formatEndpoint(reachable(each))}`).join(),
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP:
      process.env['KAFKA_LISTENER_SECURITY_PROTOCOL_MAP'] || listeners.map(({ name }) => `${name}:PLAINTEXT`).join(),
    KAFKA_INTER_BROKER_LISTENER_NAME: process.env['KAFKA_INTER_BROKER_LISTENER_NAME'] || listeners[0]!.name,
  };
}

function propertyVariables(flags: Flags): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [key, value] of flags.pairs('set')) {
    const name = key.replace(/^redpanda\./, '');
    if (ALWAYS_ON.includes(name) && value === 'true') continue;
    variables[PROPERTIES[choice('--set', name, Object.keys(PROPERTIES))]!] = value;
  }
  return variables;
}

/** The registry has a single listener, but most compose files specify a second one for the host. */
async function forward({ host, port }: Address, target: Address): Promise<void> {
  const server = createServer((socket) => pipeline(socket, connect(target), socket, () => undefined));
  await once(server.listen(port, host), 'listening');
  server.on('error', (error) => printMessage(`warning: port ${port}: ${error.message}`)).unref();
}
