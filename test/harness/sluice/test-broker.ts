/**
 * A single node in this process, on a free port. `InProcessNodes` starts each of its nodes this way. Unlike the public
 * `startBroker`, it is a bare node, without the settings, faults and movable time of a test cluster.
 */
import { rmSync } from 'node:fs';
import type { Clock } from '../../../src/common/base/clock.ts';
import type { FileSystem } from '../../../src/common/base/files/file-system.ts';
import type { LogFields, Logger } from '../../../src/common/base/logging/logger.ts';
import type { Transport } from '../../../src/common/network/transport.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { metadata } from '../../../src/common/protocol/apis/metadata.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { type NodeDependencies, startNode } from '../../../src/server/node/node.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { type Body, TestConnection } from '../protocol/test-connection.ts';
import { type OptionReadListener, recordReads } from './recorded-config.ts';

export interface LogLine {
  readonly level: 'debug' | 'info' | 'warn' | 'error';
  readonly message: string;
  readonly fields: LogFields;
}

export interface InProcessNodeOptions {
  readonly dataDirectory?: string;
  readonly config?: Readonly<Record<string, string>>;
  /** Serves a schema registry on a free port, at `schemaRegistryUrl`. */
  readonly schemaRegistry?: boolean;
  readonly environment?: Readonly<Record<string, string>>;
  readonly fileSystem?: FileSystem;
  /** The machine's directory for state that must survive the loss of a data disk. Default: none. */
  readonly stateDirectory?: string;
  readonly clock?: Clock;
  readonly transport?: Transport;
  readonly openObjectStore?: NodeDependencies['openObjectStore'];
  /** Called for each option that the running broker reads, with its value. */
  readonly onRead?: OptionReadListener;
  readonly onServices?: (services: BrokerServices) => void;
  /** Sees each request before its handler does. See `HeldRequests`. */
  readonly interceptor?: NodeDependencies['interceptor'];
  /** Cancels the startup. */
  readonly signal?: AbortSignal;
}

export interface InProcessNode extends AsyncDisposable {
  /** The `host:port` of the first listener. */
  readonly address: string;
  /** The `host:port` of the listener in `inter.broker.listener.name`, or else `address`. */
  readonly interBrokerAddress: string;
  readonly port: number;
  /** By listener name. */
  readonly ports: ReadonlyMap<string, number>;
  readonly dataDirectory: string;
  readonly schemaRegistryUrl: string | undefined;
  /** All log messages of level info and above, oldest first. */
  readonly lines: LogLine[];
  readonly services: BrokerServices;
  /** Returns a new connection. */
  connect(): TestConnection;
  /** Stops the broker and removes its data directory, unless the test has given one. */
  close(): Promise<void>;
}

/** Many tests write records with old timestamps. The first retention check, after 30 seconds, would delete them. */
const KEEP_OLD_RECORDS = { 'log.retention.ms': '-1' } as const;

/** Options for a registry on a free port. `findSchemaRegistry` tells its URL. */
export const SCHEMA_REGISTRY = {
  'sluice.schema.registry.enable': 'true',
  'sluice.schema.registry.listener': '127.0.0.1:0',
} as const;

export async function startTestBroker(options: InProcessNodeOptions = {}): Promise<InProcessNode> {
  const dataDirectory = options.dataDirectory ?? makeTemporaryDirectory('sluice-test');
  const removeData = (): void => {
    if (options.dataDirectory === undefined) rmSync(dataDirectory, { recursive: true, force: true });
  };
  const lines: LogLine[] = [];
  const config = loadBrokerConfig({
    environment: options.environment ?? {},
    overrides: {
      listeners: 'PLAINTEXT://127.0.0.1:0',
      'log.dirs': dataDirectory,
      'node.id': '1',
      ...(options.schemaRegistry === true ? SCHEMA_REGISTRY : {}),
      ...KEEP_OLD_RECORDS,
      ...options.config,
    },
  });
  try {
    const { fileSystem, clock, transport, interceptor, openObjectStore } = options;
    const replaced = {
      ...(fileSystem && { fileSystem }),
      ...(clock && { clock }),
      ...(transport && { transport }),
      ...(interceptor && { interceptor }),
    };
    let services!: BrokerServices;
    const onServices = (created: BrokerServices): void => {
      services = created;
      options.onServices?.(created);
    };
    const read = options.onRead === undefined ? config : recordReads(config, options.onRead);
    const broker = await startNode(
      { config: read, signal: options.signal },
      { logger: collect(lines), onServices, openObjectStore, stateDirectory: options.stateDirectory, ...replaced },
    );
    const { host, port } = broker.advertised[0]!;
    const interBrokerName = config.get('inter.broker.listener.name');
    const interBroker = broker.advertised.find(({ listener }) => listener === interBrokerName) ?? { host, port };
    const ports = new Map(broker.advertised.map(({ listener, port: each }) => [listener, each]));
    const close = (): Promise<void> => broker.close().finally(removeData);
    return {
      address: `${host}:${port}`,
      interBrokerAddress: `${interBroker.host}:${interBroker.port}`,
      port,
      ports,
      dataDirectory,
      schemaRegistryUrl: broker.schemaRegistryUrl,
      lines,
      services,
      connect: () => new TestConnection(port),
      close,
      [Symbol.asyncDispose]: close,
    };
  } catch (error) {
    removeData();
    throw error;
  }
}

/** Returns a logger that adds its messages to `lines`. */
export function collect(lines: LogLine[], inherited: LogFields = {}): Logger {
  const add = (level: LogLine['level']) => (message: string, fields?: LogFields) => {
    lines.push({ level, message, fields: { ...inherited, ...fields } });
  };
  return {
    debug: () => undefined,
    info: add('info'),
    warn: add('warn'),
    error: add('error'),
    with: (fields) => collect(lines, { ...inherited, ...fields }),
  };
}

/** Creates a topic and returns its id. */
export async function makeTopic(
  connection: TestConnection,
  name: string,
  options: { readonly partitions?: number; readonly configs?: Readonly<Record<string, string>> } = {},
): Promise<string> {
  const configs = Object.entries(options.configs ?? {}).map(([key, value]) => ({ name: key, value }));
  const topic = { name, numPartitions: options.partitions ?? 1, replicationFactor: 1, assignments: [], configs };
  const { topics } = await connection.request(createTopics, 7, { topics: [topic], timeoutMs: 30_000 });
  const [created] = topics as { errorCode: number; errorMessage: string | null; topicId: string }[];
  if (created!.errorCode !== 0) throw new Error(`topic ${name}: ${created!.errorCode} ${created!.errorMessage}`);
  return created!.topicId;
}

/** Returns whether the broker responds to a metadata request before the timeout. */
export async function isResponding(connection: TestConnection, timeoutMs = 30_000): Promise<boolean> {
  const body: Body = { topics: [], allowAutoTopicCreation: false };
  return (await connection.send(metadata, 12, body, timeoutMs)).kind === 'response';
}
