/** Starts nodes of Sluice or Apache Kafka on the loopback interface, both from the same properties. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { JVM_FLAGS } from '../../test/harness/kafka/apache-kafka.ts';
import type { S3Server } from '../../test/harness/object-store/s3-server.ts';
import { TestAuthority } from '../../test/harness/security/certificates.ts';
import { unusedPort, unusedPorts } from '../../test/harness/system/ports.ts';
import { endChild, endWithThisProcess, runSuccessfully } from '../../test/harness/system/program.ts';
import { randomClusterId, waitUntilServing } from '../../test/harness/system/running-broker.ts';
import { compileProgram } from '../harness/native-program.ts';
import { createTopic, describeTopics, type Leaders } from '../harness/new-topic.ts';
import { bucketSettings, directorySettings, startMinio } from '../tiered/stores.ts';
import { MEBIBYTE } from '../tiered/topics.ts';
import { retry } from './retry.ts';
import { scramProperties, securedProperties, tlsProperties } from './security.ts';

export type Product =
  | {
      readonly kind: 'sluice';
      readonly checkout: string;
      readonly node: string;
      readonly flags: readonly string[];
      /** Otherwise it runs with Kafka's flush policy. */
      readonly keepsFsync?: boolean;
    }
  | { readonly kind: 'kafka'; readonly classPath: string };

/**
 * `two disks` is one node with a second log directory, `SLOW_DISK`, which is slow while the file `SLOW_DISK_SWITCH` exists.
 * `TLS` is one node with a second listener, whose certificate is signed by `ca.crt` in `home`. Secured nodes have one with SASL too.
 * Nodes with SCRAM have a further listener with only TLS, for each other.
 * `default node` is `one node` with the default address for HTTP. `three aged nodes` are `three nodes` whose logs a load replaces.
 * A `durable node` has its product's default flush policy, which its loads change at runtime.
 */
export type Topology =
  | 'one node'
  | 'default node'
  | 'durable node'
  | 'aged node'
  | 'compacting node'
  | 'many partitions'
  | 'three nodes'
  | 'three aged nodes'
  | 'three secured nodes'
  | 'three nodes with SCRAM'
  | 'two disks'
  | 'TLS'
  | 'tier in a directory'
  | 'tier in MinIO';
/** Names in `home`. */
export const SLOW_DISK = 'slow-disk';
export const SLOW_DISK_SWITCH = 'is-slow';
export const SLOW_DISK_MS = 50;
export const TIER_CACHE_MEBIBYTES = 256;

export interface Server {
  readonly port: number;
  /** One for each node. `port` is the first. */
  readonly ports: readonly number[];
  readonly pids: readonly number[];
  /** A directory for its data and for files of the generators. */
  readonly home: string;
  output?(): string;
  remove(): Promise<void>;
}

export interface Nodes extends Server {
  readonly product: Product;
  /** Sluice serves its metrics here in the topology `one node`. */
  readonly httpPort: number;
  /** Each node of Sluice serves its health checks here in the topology `three aged nodes`. */
  readonly healthPorts: readonly number[];
  /** For real clients: the listener with TLS if there is one. */
  readonly bootstrap: string;
  /** The first node's first log directory. */
  readonly dataDirectory: string;
  /** performance.now() just before the processes were started. */
  readonly startedAt: number;
  waitUntilServing(): Promise<void>;
  /** The end of what the nodes have logged. */
  output(): string;
  /** Sends SIGKILL to a node, and returns a function that starts it again. */
  kill(index: number): Promise<() => Promise<void>>;
  /** Like `kill`, with SIGTERM. */
  stop(index: number): Promise<() => Promise<void>>;
  /** Empties the log directory of a stopped node. */
  replaceDisk(index: number): Promise<void>;
  /** Creates the topic with a replica on each node, unless an earlier call has done so. */
  topic(name: string, partitions: number, configs?: Readonly<Record<string, string>>): Promise<Leaders>;
}

const START_TIMEOUT_MS = 300_000;
const STOP_TIMEOUT_MS = 120_000;
const MAX_OUTPUT_LENGTH = 2000;
const SECURE_PROTOCOLS = new Map<Topology, string>([
  ['TLS', 'SSL'],
  ['three secured nodes', 'SASL_SSL'],
  ['three nodes with SCRAM', 'SASL_SSL'],
]);
const POLL_MS = 100;
const LOG_LEVEL = '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn';

interface NodeOptions {
  /** Where the data is stored; default the temporary directory. */
  readonly parent?: string;
  /** These override the topology's properties. */
  readonly settings?: Readonly<Record<string, string>>;
}

/** Returns as soon as the processes run. */
export async function startNodes(
  product: Product,
  topology: Topology,
  { parent, settings }: NodeOptions = {},
): Promise<Nodes> {
  const home = parent === undefined ? makeDirectory() : mkdtempSync(join(parent, 'nodes-'));
  const count = topology.startsWith('three') ? 3 : 1;
  const isSecure = SECURE_PROTOCOLS.has(topology);
  const s3 = topology === 'tier in MinIO' ? await startMinio() : undefined;
  const layout = {
    product,
    topology,
    home,
    ports: await unusedPorts(count),
    controllerPorts: await unusedPorts(count),
    securePorts: await unusedPorts(count),
    replicationPorts: await unusedPorts(count),
    httpPort: await unusedPort(),
    healthPorts: await unusedPorts(count),
    s3,
    settings,
  };
  if (isSecure) new TestAuthority(home).certify('broker', { hasRsaKey: topology === 'three nodes with SCRAM' });
  const files = layout.ports.map((_, index) => writeProperties(layout, index));
  const clusterId = randomClusterId();
  if (product.kind === 'kafka') await format(product.classPath, clusterId, files);
  // Node would read these certificates before it runs a broker, and Java would not.
  const { NODE_EXTRA_CA_CERTS: _, ...inherited } = process.env;
  const env = { ...inherited, ...s3?.environment, ...(topology === 'two disks' && (await slowDiskVariables(home))) };
  const startedAt = performance.now();
  const children = files.map((file) => startNode(product, file, env));
  const port = layout.ports[0]!;
  const topics = new Map<string, Leaders>();
  const nodes: Nodes = {
    product,
    home,
    port,
    startedAt,
    ports: layout.ports,
    httpPort: layout.httpPort,
    healthPorts: layout.healthPorts,
    bootstrap: isSecure ? `127.0.0.1:${layout.securePorts[0]}` : `127.0.0.1:${port}`,
    dataDirectory: join(home, 'data-1'),
    get pids() {
      return children.map(({ pid }) => pid!);
    },
    async waitUntilServing() {
      for (const [index, child] of children.entries()) {
        await waitUntilServing({ child, port: layout.ports[index]!, timeoutMs: START_TIMEOUT_MS }).catch((cause) => {
          throw new Error(`${product.kind} did not start:\n${nodes.output()}`, { cause });
        });
      }
    },
    output: () => files.map((file) => readFileSync(`${file}.log`, 'utf8').slice(-MAX_OUTPUT_LENGTH)).join('\n'),
    async kill(index) {
      children[index]!.kill('SIGKILL');
      return nodes.stop(index);
    },
    async stop(index) {
      await endChild(children[index]!, STOP_TIMEOUT_MS);
      return () => {
        children[index] = startNode(product, files[index]!, env);
        // Other nodes may start in the same turn.
        return Promise.resolve().then(() => nodes.waitUntilServing());
      };
    },
    async replaceDisk(index) {
      rmSync(join(home, `data-${index + 1}`), { recursive: true });
      if (product.kind === 'kafka') await format(product.classPath, clusterId, [files[index]!]);
    },
    async topic(name, partitions, configs = {}) {
      if (!topics.has(name)) {
        await retry(POLL_MS, () => checkBrokerCount(port, count));
        topics.set(name, await createTopic(port, { name, partitions, replicas: count, configs }));
      }
      return topics.get(name)!;
    },
    async remove() {
      await Promise.all(children.map((child) => endChild(child, 0)));
      await s3?.[Symbol.asyncDispose]();
      rmSync(home, { recursive: true, force: true });
    },
  };
  return nodes;
}

/** A node may serve before the others have registered. */
async function checkBrokerCount(port: number, count: number): Promise<void> {
  const { brokers } = await describeTopics(port, []);
  if (brokers.length < count) throw new Error(`only ${brokers.length} of ${count} brokers have registered`);
}

/** A temporary directory that is also removed if the benchmark is interrupted. */
export function makeDirectory(): string {
  const home = makeTemporaryDirectory('sluice-bench');
  directories.push(home);
  return home;
}

const directories: string[] = [];
process.once('exit', () => {
  for (const home of directories) rmSync(home, { recursive: true, force: true, maxRetries: 3 });
});

interface Layout {
  readonly product: Product;
  readonly topology: Topology;
  readonly home: string;
  readonly ports: readonly number[];
  readonly controllerPorts: readonly number[];
  readonly securePorts: readonly number[];
  readonly replicationPorts: readonly number[];
  readonly httpPort: number;
  readonly healthPorts: readonly number[];
  readonly s3: S3Server | undefined;
  readonly settings: NodeOptions['settings'];
}

function writeProperties(layout: Layout, index: number): string {
  const { product, topology, home, ports, controllerPorts, securePorts } = layout;
  const id = index + 1;
  const directories = [`data-${id}`, ...(topology === 'two disks' ? [SLOW_DISK] : [])].map((name) => join(home, name));
  for (const directory of directories) mkdirSync(directory);
  const protocol = SECURE_PROTOCOLS.get(topology);
  const listener = [
    `PLAINTEXT://127.0.0.1:${ports[index]}`,
    ...(protocol === undefined ? [] : [`${protocol}://127.0.0.1:${securePorts[index]}`]),
    ...(topology === 'three nodes with SCRAM' ? [`SSL://127.0.0.1:${layout.replicationPorts[index]}`] : []),
  ].join(',');
  const quorum = {
    'process.roles': 'broker,controller',
    listeners: `${listener},CONTROLLER://127.0.0.1:${controllerPorts[index]}`,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': controllerPorts.map((port, at) => `${at + 1}@127.0.0.1:${port}`).join(','),
  };
  const properties = {
    'node.id': id,
    'log.dirs': directories.join(','),
    // A single node of Sluice needs no listener for its controller.
    ...(product.kind === 'sluice' && ports.length === 1 ? { listeners: listener } : quorum),
    'min.insync.replicas': Math.min(2, ports.length),
    'offsets.topic.replication.factor': ports.length,
    'transaction.state.log.replication.factor': ports.length,
    'transaction.state.log.min.isr': Math.min(2, ports.length),
    'share.coordinator.state.topic.replication.factor': ports.length,
    'share.coordinator.state.topic.min.isr': Math.min(2, ports.length),
    'group.initial.rebalance.delay.ms': 0,
    // This is Kafka's default. By its own default, Sluice would fsync each write.
    ...(topology !== 'durable node' && !(product.kind === 'sluice' && product.keepsFsync) && NO_FSYNC),
    // With the default, most of 1,000 connections wait for the kernel to repeat their first packet.
    'socket.listen.backlog.size': 1024,
    // The data of one window must be gone before the next one, or the kernel would write it meanwhile.
    'log.segment.delete.delay.ms': 10,
    ...(product.kind === 'kafka' && { 'log.initial.task.delay.ms': 10 }),
    ...topologyProperties(layout, index),
    ...layout.settings,
  };
  const file = join(home, `${id}.properties`);
  const lines = Object.entries(properties).map(([key, value]) => `${key}=${value}\n`);
  writeFileSync(file, lines.join(''));
  return file;
}

function topologyProperties(
  { product, topology, home, httpPort, healthPorts, s3 }: Layout,
  index: number,
): Record<string, string> {
  const tier = {
    'sluice.remote.storage.cache.bytes': String(TIER_CACHE_MEBIBYTES * MEBIBYTE),
    // The default is 30 s. Many rounds in a second would cause garbage collections that no user has.
    'remote.log.manager.task.interval.ms': '1000',
  };
  switch (topology) {
    case 'one node':
      return product.kind === 'sluice' ? { 'sluice.http.listener': `127.0.0.1:${httpPort}` } : {};
    case 'aged node':
      return { 'log.retention.check.interval.ms': '2000' };
    case 'compacting node':
      return { 'log.cleaner.backoff.ms': '500' };
    case 'three aged nodes':
      return product.kind === 'sluice' ? { 'sluice.http.listener': `127.0.0.1:${healthPorts[index]}` } : {};
    case 'many partitions':
      return { 'sluice.partitions.per.broker.max': '200000' };
    case 'TLS':
      return tlsProperties(home);
    case 'three secured nodes':
      return securedProperties(home);
    case 'three nodes with SCRAM':
      // Logins are measured with the default backlog.
      return { ...scramProperties(home), 'socket.listen.backlog.size': '50' };
    case 'tier in a directory':
      return { ...directorySettings(join(home, 'store')), ...tier };
    case 'tier in MinIO':
      return { ...bucketSettings(s3!), ...tier };
    default:
      return {};
  }
}

async function format(classPath: string, clusterId: string, files: readonly string[]): Promise<void> {
  const tool = [...JVM_FLAGS.tests, LOG_LEVEL, '-cp', classPath, 'kafka.tools.StorageTool'];
  await Promise.all(files.map((file) => runSuccessfully('java', [...tool, 'format', '-t', clusterId, '-c', file])));
}

async function slowDiskVariables(home: string): Promise<Record<string, string>> {
  return {
    LD_PRELOAD: await compileProgram('slow-disk', ['-shared', '-fPIC', '-ldl']),
    SLOW_DISK: join(home, SLOW_DISK),
    SLOW_DISK_SWITCH: join(home, SLOW_DISK_SWITCH),
    SLOW_DISK_MS: String(SLOW_DISK_MS),
  };
}

function startNode(product: Product, file: string, env: NodeJS.ProcessEnv): ChildProcess {
  const [command, ...parameters] =
    product.kind === 'kafka'
      ? ['java', ...JVM_FLAGS.benchmark, LOG_LEVEL, '-cp', product.classPath, 'kafka.Kafka', file]
      : [product.node, ...product.flags, commandLineOf(product.checkout), 'start', '--config', file];
  const log = openSync(`${file}.log`, 'a');
  const child = spawn(command!, parameters, { env, cwd: join(file, '..'), stdio: ['ignore', log, log] });
  endWithThisProcess(child);
  closeSync(log);
  return child;
}

function commandLineOf(checkout: string): string {
  const main = join(checkout, 'dist', 'bundle', 'cli', 'main.js');
  if (!existsSync(main)) throw new Error(`${main} does not exist: run npm run build`);
  return main;
}
