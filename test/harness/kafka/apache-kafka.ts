/**
 * Starts one node of Apache Kafka, in KRaft mode or with ZooKeeper, on free loopback ports and in a temporary directory.
 * Compatibility tests and benchmarks compare Sluice with it.
 */
import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { unusedPorts } from '../system/ports.ts';
import { endChild, endWithThisProcess, runSuccessfully } from '../system/program.ts';
import { type RunningBroker, randomClusterId, waitUntilServing } from '../system/running-broker.ts';
import { archiveFlags } from './class-archives.ts';

export interface ApacheKafkaOptions {
  readonly classPath: string;
  /** The ZooKeeper (host:port/path) that holds the metadata. Releases before 3.3 need one; 4.0 and later cannot use one. */
  readonly zooKeeper?: string;
  /** JVM flags: 'tests' starts fast with a small heap, 'benchmark' is what Kafka's own start script uses. */
  readonly flags?: 'tests' | 'benchmark';
  /** More JVM flags, as in KAFKA_OPTS. */
  readonly javaOptions?: readonly string[];
  /** The advertised listener as host:port. By default the address that the broker listens on. */
  readonly advertised?: string;
  readonly port?: number;
  readonly controllerPort?: number;
  readonly dataDirectory?: string;
  readonly settings?: Readonly<Record<string, string>>;
  /** For `kafka-storage format`. Default: `--standalone`. */
  readonly formatFlags?: readonly string[];
  /** If false, `startApacheKafka` returns as soon as the process has started. */
  readonly waitUntilReady?: boolean;
}

export const JVM_FLAGS = {
  tests: ['-Xmx512m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto'],
  benchmark: [
    '-Xmx1G',
    '-Xms1G',
    '-server',
    '-XX:+UseG1GC',
    '-XX:MaxGCPauseMillis=20',
    '-XX:InitiatingHeapOccupancyPercent=35',
    '-XX:+ExplicitGCInvokesConcurrent',
    '-Djava.awt.headless=true',
  ],
} as const;
const START_TIMEOUT_MS = 60_000;
const STOP_GRACE_MS = 20_000;
const LOG_LEVEL = '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn';

export async function startApacheKafka(options: ApacheKafkaOptions): Promise<RunningBroker> {
  const [freePort, freeControllerPort] = (await unusedPorts(2)) as [number, number];
  const { port = freePort, controllerPort = freeControllerPort } = options;
  const home = mkdtempSync(join(tmpdir(), 'apache-kafka-'));
  const dataDirectory = options.dataDirectory ?? join(home, 'data');
  mkdirSync(dataDirectory, { recursive: true });
  const configFile = join(home, 'server.properties');
  writeFileSync(configFile, serverProperties({ ...options, port, controllerPort, dataDirectory }));
  if (options.zooKeeper === undefined && !existsSync(join(dataDirectory, 'meta.properties'))) {
    const format = ['format', ...(options.formatFlags ?? ['--standalone']), '-t', randomClusterId(), '-c', configFile];
    const program = ['-cp', options.classPath, 'kafka.tools.StorageTool', ...format];
    await runSuccessfully('java', [...JVM_FLAGS.tests, ...archiveFlags(options.classPath), LOG_LEVEL, ...program]);
  }
  const output = join(home, 'output.log');
  // The process writes to the file itself, so that its last output is there when it has ended.
  const log = openSync(output, 'w');
  const jvmFlags =
    options.flags === 'benchmark' ? JVM_FLAGS.benchmark : [...JVM_FLAGS.tests, ...archiveFlags(options.classPath)];
  const startedAt = performance.now();
  const child = spawn(
    'java',
    [...jvmFlags, ...(options.javaOptions ?? []), LOG_LEVEL, '-cp', options.classPath, 'kafka.Kafka', configFile],
    {
      stdio: ['ignore', log, log],
    },
  );
  endWithThisProcess(child);
  closeSync(log);
  try {
    if (options.waitUntilReady !== false) await waitUntilServing({ child, port, timeoutMs: START_TIMEOUT_MS });
  } catch (error) {
    await endChild(child, 0);
    const lastOutput = readFileSync(output, 'utf8').slice(-4000);
    rmSync(home, { recursive: true, force: true });
    throw new Error(`Apache Kafka did not start:\n${lastOutput}`, { cause: error });
  }
  return {
    name: 'kafka',
    child,
    host: '127.0.0.1',
    port,
    bootstrap: `127.0.0.1:${port}`,
    dataDirectory,
    startedAt,
    output: () => readFileSync(output, 'utf8'),
    stop: async () => {
      await endChild(child, STOP_GRACE_MS);
    },
    remove: async () => {
      await endChild(child, STOP_GRACE_MS);
      rmSync(home, { recursive: true, force: true });
    },
  };
}

interface ServerSettings extends ApacheKafkaOptions {
  readonly port: number;
  readonly controllerPort: number;
  readonly dataDirectory: string;
}

/** The settings for ZooKeeper or the metadata quorum, and for the listeners. */
function clusterProperties(settings: ServerSettings): Record<string, string> {
  const advertised = settings.advertised ?? `127.0.0.1:${settings.port}`;
  if (settings.zooKeeper !== undefined) {
    return {
      'broker.id': '1',
      'zookeeper.connect': settings.zooKeeper,
      listeners: `PLAINTEXT://127.0.0.1:${settings.port}`,
      'advertised.listeners': `PLAINTEXT://${advertised}`,
    };
  }
  return {
    'process.roles': 'broker,controller',
    'node.id': '1',
    'controller.quorum.bootstrap.servers': `127.0.0.1:${settings.controllerPort}`,
    listeners: `PLAINTEXT://127.0.0.1:${settings.port},CONTROLLER://127.0.0.1:${settings.controllerPort}`,
    'advertised.listeners': `PLAINTEXT://${advertised},CONTROLLER://127.0.0.1:${settings.controllerPort}`,
    'controller.listener.names': 'CONTROLLER',
  };
}

function serverProperties(settings: ServerSettings): string {
  const properties: Record<string, string> = {
    ...clusterProperties(settings),
    'inter.broker.listener.name': 'PLAINTEXT',
    'log.dirs': settings.dataDirectory,
    'offsets.topic.replication.factor': '1',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    'share.coordinator.state.topic.replication.factor': '1',
    'share.coordinator.state.topic.min.isr': '1',
    'group.initial.rebalance.delay.ms': '0',
    ...settings.settings,
  };
  return Object.entries(properties)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('');
}
