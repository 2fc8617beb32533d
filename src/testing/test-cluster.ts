/** A real cluster that runs in the test process, with methods to control and inspect it. */

import { anObject, checked } from '../client/base/arguments.ts';
import type { Content } from '../client/base/serializers.ts';
import type { ReceivedRecord } from '../client/consumer/delivery/received-record.ts';
import type { Client, ClientOptions } from '../client/public/client.ts';
import type { QueueDescription } from '../client/queue/admin/queues.ts';
import type { Receipt } from '../client/typed/producer.ts';
import { formatEndpoint } from '../common/base/endpoint.ts';
import type { BrokerId } from '../common/base/units.ts';
import { advanceTime } from './advance-time.ts';
import { checkClusterOptions, type TestClusterOptions } from './cluster-options.ts';
import { clusterReport } from './cluster-report.ts';
import type { ClientSettings } from './cluster-security.ts';
import { type Disturbance, type DisturbOptions, disturb } from './faults/disturb.ts';
import type { AddedFault, RequestFault } from './faults/fault.ts';
import { moveLeader } from './move-leader.ts';
import { LOOPBACK } from './node-config.ts';
import { type ProduceOptions, produce, type TestRecord } from './produce.ts';
import { type ReadOptions, readRecords, type WaitOptions, waitForRecords } from './read-records.ts';
import { rebalance } from './rebalance.ts';
import { RunningCluster } from './running-cluster.ts';
import type { TestNode } from './test-node.ts';
import { type GroupWaitOptions, waitForGroup } from './wait-for-group.ts';
import { type QueueWaitOptions, waitForQueue } from './wait-for-queue.ts';

export interface TestCluster extends AsyncDisposable {
  /** `host:port` of all brokers, separated by commas. */
  readonly bootstrapServers: string;
  readonly brokers: readonly TestBroker[];
  /** For example `http://localhost:41235`, if the option `schemaRegistry` is set. It works while any broker runs. */
  readonly schemaRegistryUrl?: string;
  /**
   * Returns the addresses, certificate and credentials for each client library. Defaults to the first user in `users`.
   */
  clientSettings(user?: string): ClientSettings;
  /**
   * Creates a client for this cluster, with short linger, retry, heartbeat and commit intervals. Resetting or
   * closing the cluster closes the client.
   */
  client(options?: TestClientOptions): Client;
  /** The broker with this ID. The IDs start at 1. */
  broker(id: BrokerId): TestBroker;
  /**
   * Moves partition leadership to the given broker, or by default to the next broker. Resolves to the new leader's ID
   * once the cluster has settled.
   */
  moveLeader(topic: string, partition: number, id?: BrokerId): Promise<BrokerId>;
  /**
   * Triggers a consumer group rebalance, as if a member had joined and left. Resolves once all members have their
   * assignments.
   */
  rebalance(group: string): Promise<void>;

  /** Sends records, and creates the topic if it is missing. Keys and values are strings or bytes unless you pass serializers. */
  produce<K = Content, V = Content>(
    topic: string,
    records: Iterable<TestRecord<NoInfer<K>, NoInfer<V>>>,
    serializers?: ProduceOptions<K, V>,
  ): Promise<Receipt[]>;
  /** Reads the committed records of a topic, sorted by partition and offset. Keys and values are strings unless you pass deserializers. */
  records(topic: string): Promise<ReceivedRecord<string, string>[]>;
  records<K = string, V = string>(topic: string, options: ReadOptions<K, V>): Promise<ReceivedRecord<K, V>[]>;
  /** Like `records`, but waits until the topic exists and has at least `count` records. Rejects with REQUEST_TIMED_OUT. */
  waitForRecords<K = string, V = string>(topic: string, options?: WaitOptions<K, V>): Promise<ReceivedRecord<K, V>[]>;
  /** Waits until a group has members and has committed all records of its topics, or has the given lag or members. Rejects with REQUEST_TIMED_OUT. */
  waitForGroup(id: string, options?: GroupWaitOptions): Promise<void>;
  /** Waits until a queue has had jobs, and all are done, dead or cancelled. Rejects with REQUEST_TIMED_OUT. */
  waitForQueue(name: string, options?: QueueWaitOptions): Promise<QueueDescription>;

  /**
   * Injects a fault that delays requests, fails them or drops their responses. Returns a function that removes the
   * fault.
   */
  addFault(fault: RequestFault): AddedFault;
  /** Until stopped, injects faults that a correct client must tolerate in production. */
  disturb(options?: DisturbOptions): Disturbance;

  /**
   * Advances the brokers' clock. Resolves once delayed jobs, schedules, retention, compaction, offset expiration and
   * transaction timeouts have caught up. Client sessions and the locks on running jobs do not expire.
   */
  advanceTime(ms: number): Promise<void>;

  /** The last warnings and errors of the brokers, oldest first. */
  warnings(): string[];
  /** Topics, groups, unfinished waits, faults and warnings as text, to print after a failed test. It never rejects. */
  report(): Promise<string>;
  /** Restores the cluster to its initial state and closes all connections. Addresses do not change. */
  reset(): Promise<void>;
  /** Stops the brokers, and removes their data if it is temporary. */
  close(): Promise<void>;
}

export interface TestClientOptions extends Partial<ClientOptions> {
  /** The user to authenticate as. Default: the first user in `users`. */
  readonly user?: string;
}

/** Each method resolves when the cluster has settled: partitions have their new leaders, and running replicas are in sync. */
export interface TestBroker {
  readonly id: BrokerId;
  /** `host:port` */
  readonly address: string;
  readonly isRunning: boolean;
  /**
   * Performs a controlled shutdown, as during a deployment: the broker hands off its partitions and completes in-flight
   * requests.
   */
  stop(): Promise<void>;
  /** Simulates a crash: all connections drop immediately, and in-flight requests get no response. */
  kill(): Promise<void>;
  /** Restarts the broker with the same data and address. */
  start(): Promise<void>;
}

/**
 * Starts a cluster in this process, with free ports and temporary data.
 *
 * ```ts
 * await using cluster = await startCluster({ brokers: 3, topics: ['orders'] });
 * const kafka = new Kafka(cluster.clientSettings().kafkajs);
 * ```
 */
export async function startCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  checkClusterOptions(options);
  return testCluster(
    await RunningCluster.start({ ...options, brokers: options.brokers ?? 1, host: options.host ?? LOOPBACK }),
  );
}

/** A plain object, so that programs can destructure it. @internal */
export function testCluster(running: RunningCluster): TestCluster {
  const brokers = running.brokers.map((node) => testBroker(running, node));
  const { schemaRegistryUrl } = running;
  const close = (): Promise<void> => running.close();
  return {
    bootstrapServers: running.addresses.join(','),
    brokers,
    ...(schemaRegistryUrl !== undefined && { schemaRegistryUrl }),
    clientSettings: (user) => running.clientSettings(user),
    client: (options = {}) => {
      const { user, ...others } = checked('options', options, anObject);
      return running.openClient(others, user);
    },
    broker: (id) => brokers[running.brokers.indexOf(running.broker(id))]!,
    moveLeader: (topic, partition, id) => moveLeader(running, topic, partition, id),
    rebalance: (group) => rebalance(running, group),

    produce: (topic, records, serializers) => produce(running, topic, records, serializers),
    // An implementation cannot repeat the two signatures of the interface.
    records: ((topic, options) => readRecords(running, topic, options)) as TestCluster['records'],
    waitForRecords: (topic, options) => waitForRecords(running, topic, options),
    waitForGroup: (id, options) => waitForGroup(running, id, options),
    waitForQueue: (name, options) => waitForQueue(running, name, options),

    addFault: (fault) => running.faults.add(fault),
    disturb: (options) => disturb(running, options),

    advanceTime: (ms) => advanceTime(running, ms),

    warnings: () => running.warnings.list(),
    report: () => clusterReport(running),
    reset: () => running.reset(),
    close,
    [Symbol.asyncDispose]: close,
  };
}

function testBroker(running: RunningCluster, node: TestNode): TestBroker {
  return {
    id: node.id,
    address: formatEndpoint(node.address),
    get isRunning() {
      return node.services !== undefined;
    },
    stop: () => running.change(() => node.stop()),
    kill: () => running.change(() => node.kill()),
    start: () => running.change(() => node.start()),
  };
}
