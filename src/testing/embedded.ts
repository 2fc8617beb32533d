/** A broker in the process of another program, for example in tests. By default it uses a free port and a temporary directory. */

import {
  anObject,
  checked,
  checkOptions,
  either,
  flag,
  listOf,
  oneOf,
  text,
  wholeNumber,
} from '../client/arguments.ts';
import { Cluster } from '../client/cluster.ts';
import { PartitionReader } from '../client/consumer/reader.ts';
import type { Isolation } from '../client/list-offsets.ts';
import { Client } from '../client/public/client.ts';
import { ReceivedRecord } from '../client/public/received-record.ts';
import { type Deserializer, deserializer, string } from '../client/public/serializers.ts';
import { systemClock } from '../common/base/clock.ts';
import { formatEndpoint } from '../common/base/endpoint.ts';
import { SluiceError } from '../common/base/errors.ts';
import { createLogger, type LogLevel } from '../common/base/logging/logger.ts';
import { sleep } from '../common/base/scheduling/waiting.ts';
import { createHandlers } from '../server/broker/requests/handlers.ts';
import type { BrokerServices } from '../server/broker/services.ts';
import type { BrokerOptionName, BrokerOptionValue, OtherOptionName } from '../server/config/broker-options.ts';
import { loadBrokerConfig } from '../server/config/load-broker-config.ts';
import { type RunningNode, startNode } from '../server/node/node.ts';
import { disk } from '../server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../server/system/files/temporary-directory.ts';
import { type RequestFault, RequestFaults } from './request-faults.ts';

/** The value of an option, or its text as in a configuration file. */
type OptionInput<Name extends BrokerOptionName> = NonNullable<BrokerOptionValue<Name>> | string;

/** Broker options with Kafka's names. */
export type EmbeddedBrokerConfig = { readonly [Name in BrokerOptionName]?: OptionInput<Name> | undefined } & {
  readonly [Name in OtherOptionName]?: string | number | boolean | readonly string[] | undefined;
};

export interface EmbeddedBrokerOptions {
  /** Default: a free port. */
  readonly port?: number;
  /** The address to listen on. Default: `localhost`, which only this machine can reach. */
  readonly host?: string;
  /** The data directory. Default: a temporary directory that `close` removes. */
  readonly dataDir?: string;
  /** Topics to create: names, or the number of partitions by name. */
  readonly topics?: readonly string[] | Readonly<Record<string, number>>;
  /**
   * Options with Kafka's names, for example `{ 'num.partitions': 3 }`. Unless you set `group.initial.rebalance.delay.ms`, new
   * consumer groups start at once.
   */
  readonly config?: EmbeddedBrokerConfig;
  /** Serves `/metrics` and `/health/…` at `httpUrl`: on a free port of localhost, or at `sluice.http.listener`. Default: false. */
  readonly http?: boolean;
  /** Serves a schema registry at `schemaRegistryUrl`: on a free port of localhost, or at `sluice.schema.registry.listener`. Default: false. */
  readonly schemaRegistry?: boolean;
  /** The minimum level of log messages on standard error. Default: no messages. */
  readonly logLevel?: LogLevel;
}

export interface WaitOptions<K, V> {
  /** Default: 1. */
  readonly count?: number;
  /** In real time, also under fake timers. Default: 4000, which is below the time that test runners give a test. */
  readonly timeoutMs?: number;
  /** Default: `read_committed`, so that a test does not pass on the records of an aborted transaction. */
  readonly isolation?: Isolation;
  readonly key?: Deserializer<K>;
  readonly value?: Deserializer<V>;
}

export interface EmbeddedBroker extends AsyncDisposable {
  readonly host: string;
  readonly port: number;
  /** `host:port`, for the configuration of clients. */
  readonly bootstrapServers: string;
  readonly dataDir: string;
  /** For example `http://localhost:41234`, if the option `http` is set. */
  readonly httpUrl?: string;
  /** For example `http://localhost:41235`, if the option `schemaRegistry` is set. */
  readonly schemaRegistryUrl?: string;
  /** Reads all records of a topic, sorted by partition and offset. Keys and values are strings unless you pass deserializers. */
  records(topic: string): Promise<ReceivedRecord<string, string>[]>;
  records<K = string, V = string>(
    topic: string,
    deserializers: { readonly key?: Deserializer<K>; readonly value?: Deserializer<V> },
  ): Promise<ReceivedRecord<K, V>[]>;
  /** Like `records`, but waits until the topic exists and has at least `count` records. Rejects with REQUEST_TIMED_OUT. */
  waitForRecords<K = string, V = string>(topic: string, options?: WaitOptions<K, V>): Promise<ReceivedRecord<K, V>[]>;
  /** Delays requests, or makes them fail. Returns a function that removes the fault. */
  addFault(fault: RequestFault): () => void;
  /** Stops the broker and keeps its data, like a restart or a failure. `start` continues at the same address. */
  stop(): Promise<void>;
  /** Starts the broker again after `stop`. */
  start(): Promise<void>;
  /** Finishes requests in flight, writes everything to disk and stops the broker. */
  close(): Promise<void>;
}

/**
 * Starts a broker in this process.
 *
 * ```ts
 * await using broker = await startBroker({ topics: ['orders'] });
 * const kafka = new Kafka({ brokers: [broker.bootstrapServers] });
 * ```
 */
export async function startBroker(options: EmbeddedBrokerOptions = {}): Promise<EmbeddedBroker> {
  checkOptions(checked('options', options, anObject), {
    port: wholeNumber(0),
    host: text,
    dataDir: text,
    topics: either('a list of names, or the number of partitions by name', listOf(text), anObject),
    config: anObject,
    http: flag,
    schemaRegistry: flag,
    logLevel: oneOf('debug', 'info', 'warn', 'error', 'silent'),
  });
  const process = new EmbeddedBrokerProcess(options);
  try {
    await process.start();
    await process.createTopics(options.topics ?? []);
    return process.handle();
  } catch (error) {
    await process.close();
    throw error;
  }
}

/** Options of a temporary broker. Creating fewer partitions makes the first consumer group start sooner. */
const TEMPORARY_CONFIG = { 'offsets.topic.num.partitions': '4' };

const DEFAULT_WAIT_MS = 4000;
const POLL_INTERVAL_MS = 20;

class EmbeddedBrokerProcess {
  readonly #dataDir: string;
  readonly #options: EmbeddedBrokerOptions;
  readonly #faults = new RequestFaults(requestNames(), (ms) => sleep(systemClock, ms));
  #broker: RunningNode | undefined;
  /** Aborted while the broker is stopped. */
  #running = new AbortController();
  #address: { readonly host: string; readonly port: number } | undefined;
  #httpUrl: string | undefined;
  /** With the port of the first start. */
  #registryListener: string | undefined;
  #closing: Promise<void> | undefined;

  constructor(options: EmbeddedBrokerOptions) {
    this.#options = options;
    this.#dataDir = options.dataDir ?? makeTemporaryDirectory('sluice');
  }

  /** A plain object, so that programs can destructure it. */
  handle(): EmbeddedBroker {
    const close = (): Promise<void> => this.close();
    const { schemaRegistryUrl } = this.#broker!;
    return {
      ...this.#address!,
      bootstrapServers: this.#bootstrapServers,
      dataDir: this.#dataDir,
      ...(this.#httpUrl === undefined ? {} : { httpUrl: this.#httpUrl }),
      ...(schemaRegistryUrl === undefined ? {} : { schemaRegistryUrl }),
      // An implementation cannot repeat the two signatures of the interface.
      records: ((topic, deserializers) => this.#records(topic, deserializers)) as EmbeddedBroker['records'],
      waitForRecords: (topic, options) => this.#waitForRecords(topic, options),
      addFault: (fault) => this.#faults.add(checked('fault', fault, anObject)),
      stop: () => this.#stop(),
      start: () => this.start(),
      close,
      [Symbol.asyncDispose]: close,
    };
  }

  get #bootstrapServers(): string {
    return formatEndpoint(this.#address!);
  }

  async start(): Promise<void> {
    if (this.#broker !== undefined || this.#closing !== undefined) return;
    const { host = 'localhost', port = 0, logLevel, config = {}, dataDir } = this.#options;
    const endpoint = { host, port: this.#address?.port ?? port };
    const loaded = loadBrokerConfig({
      overrides: {
        listeners: `PLAINTEXT://${formatEndpoint(endpoint)}`,
        'log.dirs': this.#dataDir,
        'group.initial.rebalance.delay.ms': '0',
        ...(dataDir === undefined ? TEMPORARY_CONFIG : {}),
        'sluice.http.listener': 'localhost:0',
        ...(this.#options.schemaRegistry ? { 'sluice.schema.registry.enable': 'true' } : {}),
        'sluice.schema.registry.listener': 'localhost:0',
        ...textsOf(config),
        ...(this.#registryListener === undefined ? {} : { 'sluice.schema.registry.listener': this.#registryListener }),
        ...(this.#httpUrl === undefined ? {} : { 'sluice.http.listener': this.#httpUrl.split('//')[1]! }),
      },
    });
    const logger = createLogger(logLevel ?? 'silent');
    // A change of log levels must not end the audit log.
    const auditLogger = createLogger(logLevel ?? 'silent');
    const http = this.#options.http
      ? new (await import('../server/node/http/node-http.ts')).NodeHttp(loaded, logger)
      : undefined;
    let services: BrokerServices | undefined;
    const onServices = (created: BrokerServices): void => {
      services = created;
    };
    this.#broker = await startNode(
      { config: loaded },
      { logger, auditLogger, interceptor: this.#faults, http, onServices },
    );
    const registry = services?.registry.endpoint.open;
    this.#registryListener = registry && formatEndpoint(registry);
    this.#httpUrl = http?.url;
    this.#running = new AbortController();
    const { host: advertisedHost, port: openPort } = this.#broker.advertised[0]!;
    this.#address ??= { host: advertisedHost, port: openPort };
  }

  async createTopics(topics: NonNullable<EmbeddedBrokerOptions['topics']>): Promise<void> {
    const list = Array.isArray(topics)
      ? topics.map((name: string) => ({ name }))
      : Object.entries(topics).map(([name, partitions]) => ({ name, partitions }));
    if (list.length === 0) return;
    await using client = new Client({ brokers: this.#bootstrapServers });
    for (const outcome of await client.admin().createTopics(list)) {
      // A data directory of an earlier run has the topic already.
      if (!outcome.ok && outcome.error.code !== 'TOPIC_ALREADY_EXISTS') throw outcome.error;
    }
  }

  async #records<K = string, V = string>(
    topic: string,
    deserializers: { readonly key?: Deserializer<K>; readonly value?: Deserializer<V> } = {},
    reading: { readonly isolation?: Isolation; readonly signal?: AbortSignal } = {},
  ): Promise<ReceivedRecord<K, V>[]> {
    // Without a deserializer, the type is `string`.
    const text = string as Deserializer<unknown>;
    const key = deserializers.key ?? (text as Deserializer<K>);
    const value = deserializers.value ?? (text as Deserializer<V>);
    const records: ReceivedRecord<K, V>[] = [];
    const cluster = new Cluster({ bootstrapServers: this.#bootstrapServers });
    try {
      const reader = await PartitionReader.open(cluster, { partitions: [topic], until: 'end', ...reading });
      for await (const batch of reader.batches()) {
        const cursor = batch.cursor();
        while (cursor.next()) {
          if (batch.includes(cursor.offset)) records.push(new ReceivedRecord(batch, cursor, { key, value }));
        }
      }
    } finally {
      await cluster.close();
    }
    return records.sort((left, right) => left.partition - right.partition || Number(left.offset - right.offset));
  }

  async #waitForRecords<K, V>(topic: string, options: WaitOptions<K, V> = {}): Promise<ReceivedRecord<K, V>[]> {
    checked('topic', topic, text);
    checkOptions(checked('options', options, anObject), {
      count: wholeNumber(0),
      timeoutMs: wholeNumber(0),
      isolation: oneOf('read_uncommitted', 'read_committed'),
      key: deserializer,
      value: deserializer,
    });
    const { count = 1, timeoutMs = DEFAULT_WAIT_MS } = options;
    const deadlineMs = systemClock.monotonicMs() + timeoutMs;
    await using client = new Client({ brokers: this.#bootstrapServers });
    for (;;) {
      if (this.#closing !== undefined) throw new SluiceError('CLIENT_CLOSED', 'the broker is closed');
      const found = await this.#readIfPresent(client, topic, options);
      const [exists, records] = [found !== undefined, found ?? []];
      if (records.length >= count) return records;
      if (systemClock.monotonicMs() >= deadlineMs) {
        const state = exists
          ? `has ${records.length} of ${count} records`
          : this.#broker === undefined
            ? 'is on a stopped broker'
            : 'does not exist';
        throw new SluiceError('REQUEST_TIMED_OUT', `topic ${topic} ${state} after ${timeoutMs} ms`, {
          remedy: 'Check that the program sends to this broker and topic, or raise timeoutMs.',
        });
      }
      await sleep(systemClock, POLL_INTERVAL_MS);
    }
  }

  /** Undefined if the topic does not exist, or if the broker is stopped, also meanwhile. */
  async #readIfPresent<K, V>(
    client: Client,
    topic: string,
    options: WaitOptions<K, V>,
  ): Promise<ReceivedRecord<K, V>[] | undefined> {
    const { signal } = this.#running;
    try {
      if (!(await client.admin().listTopics({ signal })).some(({ name }) => name === topic)) return undefined;
      return await this.#records(topic, options, { isolation: options.isolation ?? 'read_committed', signal });
    } catch (error) {
      if (signal.aborted) return undefined;
      throw error;
    }
  }

  async #stop(): Promise<void> {
    this.#running.abort();
    const broker = this.#broker;
    this.#broker = undefined;
    await broker?.close();
  }

  close(): Promise<void> {
    this.#closing ??= this.#stop().finally(async () => {
      if (this.#options.dataDir === undefined) await disk.removeTree(this.#dataDir);
    });
    return this.#closing;
  }
}

/** The requests that clients can send. Creating the handlers uses only the clock. */
function requestNames(): string[] {
  return createHandlers({ clock: systemClock } as BrokerServices).map(({ api }) => api.name);
}

function textsOf(config: EmbeddedBrokerConfig): Record<string, string> {
  const entries = Object.entries(config).filter(([, value]) => value !== undefined);
  return Object.fromEntries(
    entries.map(([name, value]) => [name, Array.isArray(value) ? value.join(',') : String(value)]),
  );
}
