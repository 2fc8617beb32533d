/**
 * Entry points called by startup scripts written for the Apache and Confluent images, such as those in Testcontainers.
 */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { systemClock } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import { systemRandom } from '../../../common/base/random.ts';
import { sleep } from '../../../common/base/scheduling/waiting.ts';
import { newUuid } from '../../../common/base/uuid.ts';
import { parseProperties } from '../../../server/config/properties-file.ts';
import { disk } from '../../../server/system/files/disk.ts';
import { loadConfiguration, readConfigFile } from '../commands/start/configuration.ts';
import { startBrokers } from '../commands/start/start-brokers.ts';
import { portNumber } from '../input/arguments.ts';
import { printLine, printMessage } from '../output/output.ts';
import { choice, Flags, usageError } from './flags.ts';
import { EMBEDDED_ZOOKEEPER_PORT, localZooKeeperPort, saveVariables } from './saved-variables.ts';

export const CONTAINER_START = { container: true, set: [], logLevel: 'info', json: false } as const;
const ZOOKEEPER_WAIT_MS = 30_000;
const POLL_MS = 50;

export async function launch(args: readonly string[]): Promise<void> {
  new Flags(args, '');
  const { KAFKA_LISTENERS, KAFKA_ADVERTISED_LISTENERS } = process.env;
  try {
    saveVariables('launch', { KAFKA_LISTENERS, KAFKA_ADVERTISED_LISTENERS });
  } catch (error) {
    // The root file system can be read-only.
    printMessage(`warning: the health check will not know about listeners that a script has set: ${messageOf(error)}`);
  }
  await waitForLocalZooKeeper();
  await startBrokers(CONTAINER_START);
  const id = Math.max(0, loadConfiguration(CONTAINER_START).get('node.id'));
  const lines = [`[KafkaServer id=${id}] started`, 'Transitioning from RECOVERY to RUNNING', 'Kafka Server started'];
  printLine(`For tools that wait for a line of Kafka's log: ${lines.join('; ')}`);
}

/** Sluice formats its own directories, so `format` only saves a new cluster's ID and users for startup. */
export function kafkaStorage([command = '', ...args]: readonly string[]): void {
  if (choice('kafka-storage', command, ['format', 'random-uuid']) === 'random-uuid') {
    printLine(newUuid(systemRandom));
    return;
  }
  const flags = new Flags(args, 'cluster-id|t= config|c= add-scram|S= ignore-formatted|g');
  // In Confluent's image, this file is generated from the environment variables.
  choice('--config', flags.required('config'), ['/etc/kafka/kafka.properties']);
  const id = flags.required('cluster-id').replace(/==$/, '');
  const directories = loadConfiguration(CONTAINER_START).get('log.dirs') ?? [];
  const formatted = directories.find((directory) => disk.exists(join(directory, 'meta.properties')));
  if (formatted !== undefined && !flags.has('ignore-formatted'))
    throw new SluiceError('INVALID_CONFIG', `${formatted} is already formatted`, { remedy: 'Add --ignore-formatted.' });
  const users = [process.env['KAFKA_SLUICE_INITIAL_SCRAM_CREDENTIALS'], ...flags.all('add-scram')].filter(Boolean);
  saveVariables('kafka-storage', {
    // Scripts generate a new ID every time the container starts.
    CLUSTER_ID: formatted === undefined ? process.env['CLUSTER_ID'] || id : undefined,
    KAFKA_SLUICE_INITIAL_SCRAM_CREDENTIALS: users.join(';') || undefined,
  });
}

/**
 * A broker that expects ZooKeeper in its own container acts as its own controller instead. The port is opened only
 * because Testcontainers waits for it.
 */
export async function zookeeperServerStart(args: readonly string[]): Promise<void> {
  const [path] = new Flags(args, '', 1).operands;
  if (path === undefined) throw usageError('specify the configuration file');
  const given = parseProperties(readConfigFile(path).text).findLast(({ name }) => name === 'clientPort');
  const port = portNumber(given?.value ?? '2181');
  const { KAFKA_ZOOKEEPER_CONNECT, KAFKA_LISTENERS } = process.env;
  // Testcontainers for Python sets KAFKA_ZOOKEEPER_CONNECT only after this command, so KAFKA_LISTENERS is the sign that
  // a broker will follow.
  const isForLocalBroker = KAFKA_ZOOKEEPER_CONNECT
    ? localZooKeeperPort(process.env) === port
    : Boolean(KAFKA_LISTENERS);
  if (!isForLocalBroker)
    throw usageError(
      'the image has no ZooKeeper; this command works only alongside a broker whose KAFKA_ZOOKEEPER_CONNECT is localhost with its clientPort',
    );
  saveVariables('zookeeper-server-start', { [EMBEDDED_ZOOKEEPER_PORT]: String(port) });
  await once(createServer((socket) => socket.destroy()).listen(port), 'listening');
  printMessage(`The image has no ZooKeeper: the broker stores its metadata itself, and port ${port} serves nothing.`);
}

/** Scripts run `zookeeper-server-start` in the background. Once its port is open, it has saved its variables. */
async function waitForLocalZooKeeper(): Promise<void> {
  const port = localZooKeeperPort(process.env);
  if (port === undefined) return;
  for (let waitedMs = 0; waitedMs < ZOOKEEPER_WAIT_MS; waitedMs += POLL_MS) {
    const socket = connect(port, 'localhost');
    const isOpen = await once(socket, 'connect').then(
      () => true,
      () => false,
    );
    socket.destroy();
    if (isOpen) return;
    await sleep(systemClock, POLL_MS);
  }
}
