/**
 * A simulated broker that leads the only partition of `__consumer_offsets`, for tests of the group coordinator. Time
 * and disk are simulated. The broker can lose the partition, be killed or lose power, and then load its state again.
 */

import assert from 'node:assert/strict';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { OFFSETS_TOPIC } from '../../../common/config-names/system-topics.ts';
import type { JoinGroupRequest } from '../../../common/protocol/apis/join-group.ts';
import type { OffsetCommitRequest } from '../../../common/protocol/apis/offset-commit.ts';
import type { SyncGroupRequest } from '../../../common/protocol/apis/sync-group.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { emptyImage, type MetadataImage } from '../../metadata/image.ts';
import { applyRecords } from '../../metadata/image-builder.ts';
import { newRecord } from '../../metadata/records.ts';
import { Partition } from '../../replication/partition.ts';
import { SOLE_REPLICA } from '../../replication/sole-replica.test-support.ts';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import type { LogConfig } from '../../storage/base/log-config.ts';
import type { Log } from '../../storage/log/log.ts';
import { createLog, openLog } from '../../storage/recovery/open-log.ts';
import { withSchedulers } from '../../storage/schedulers.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { GroupCoordinator } from './group-coordinator.ts';
import type { GroupClient } from './group-type.ts';

const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';
/** A topic for test consumers. */
export const TEST_TOPIC = 'read';
export const TEST_TOPIC_ID = 'qqqqqqqqqqqqqqqqqqqqqg';
const DIRECTORY = '/data/__consumer_offsets-0';

/** What happens to the broker before it loads the partition again. */
export type Restart = 'unload' | 'kill' | 'losePower';

export interface SimulatedGroupBrokerOptions {
  readonly seed?: number;
  readonly config?: Readonly<Record<string, string>>;
  readonly log?: Partial<LogConfig>;
  /** Asynchronous disk operations complete only when the test calls `disk.completePending()`. */
  readonly holdsDisk?: boolean;
}

export class SimulatedGroupBroker {
  readonly clock = new SimulatedClock();
  readonly random: Random;
  readonly config: BrokerConfig;
  coordinator!: GroupCoordinator;
  log!: Log;
  partition!: Partition;
  image: MetadataImage;
  readonly disk: SimulatedDisk;
  readonly #config: LogConfig;

  /** Creates a broker and waits until its coordinator is active. */
  static async create(options: SimulatedGroupBrokerOptions = {}): Promise<SimulatedGroupBroker> {
    const broker = new SimulatedGroupBroker(options);
    await broker.settle();
    return broker;
  }

  constructor(options: SimulatedGroupBrokerOptions) {
    this.random = seededRandom(options.seed ?? 1);
    const overrides = {
      'group.initial.rebalance.delay.ms': '3000',
      'offsets.load.buffer.size': '4096',
      ...options.config,
    };
    this.config = loadBrokerConfig({ overrides });
    this.#config = { ...testLogConfig, compactPolicy: true, deletePolicy: false, ...options.log };
    this.disk = new SimulatedDisk({
      random: seededRandom((options.seed ?? 1) + 1),
      delaysAsync: options.holdsDisk ?? false,
    });
    this.image = applyRecords(emptyImage('test'), topicRecords(), 1, 0).image;
    this.#host(this.#create(this.disk.boot()));
  }

  #create(fileSystem: FileSystem): Log {
    fileSystem.makeDirectory('/data');
    const { clock, random } = this;
    return createLog(
      { directory: DIRECTORY, topic: OFFSETS_TOPIC, partition: 0, topicId: TOPIC_ID, config: this.#config },
      withSchedulers({ fileSystem, clock, logger: silentLogger, random }),
    );
  }

  #host(log: Log): void {
    this.log = log;
    const state = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };
    this.partition = new Partition({ topicId: TOPIC_ID, log, brokerId: 1, state, minInSyncReplicas: 1 }, SOLE_REPLICA);
    this.#lead();
  }

  #lead(): void {
    this.coordinator = new GroupCoordinator({
      brokerId: 1,
      topic: OFFSETS_TOPIC,
      config: () => this.config,
      clock: this.clock,
      random: this.random,
      logger: silentLogger,
      image: () => this.image,
      findPartition: () => this.partition,
    });
    this.coordinator.loadPartitions();
  }

  /** Restarts the broker; its coordinator is still loading when this resolves. */
  async restart(how: Restart): Promise<void> {
    this.coordinator.close();
    if (how === 'unload') {
      this.#lead();
      return;
    }
    if (how === 'kill') this.disk.kill();
    else this.disk.losePower();
    await this.settle();
    this.log.abandon();
    const fileSystem = this.disk.boot();
    if (!fileSystem.exists(DIRECTORY)) {
      // Power was lost before the log directory was durable.
      this.#host(this.#create(fileSystem));
      return;
    }
    const opening = openLog(
      { directory: DIRECTORY, topic: OFFSETS_TOPIC, partition: 0, config: this.#config },
      withSchedulers({ fileSystem, clock: this.clock, logger: silentLogger, random: this.random }),
    );
    await this.settle();
    this.#host(await opening);
  }

  /** Restarts the broker and waits until its coordinator is active. */
  async reload(how: Restart = 'unload'): Promise<void> {
    await this.restart(how);
    await this.settle();
  }

  /** Runs everything that can run without time passing. */
  async settle(): Promise<void> {
    for (let idle = 0; idle < 3;) {
      await new Promise((resolve) => setImmediate(resolve));
      idle = this.clock.endTurn() ? 0 : idle + 1;
    }
  }

  /** Advances the clock in small steps and completes everything that a timer starts before the next step. */
  async advance(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 500) {
      const stepMs = Math.min(500, left);
      const hasWork = left === ms || (this.clock.nextMs ?? Infinity) <= this.clock.monotonicMs() + stepMs;
      this.clock.advance(stepMs);
      if (hasWork) await this.settle();
    }
  }

  /** Returns the reply, which must arrive without time passing. */
  async immediately<T>(reply: Promise<T>): Promise<T> {
    const none = Symbol('none');
    let result: T | typeof none = none;
    void reply.then((value) => {
      result = value;
    });
    await this.settle();
    assert.notEqual(result, none, 'the reply arrives without time passing');
    return result as T;
  }
}

function topicRecords() {
  const partition = { replicas: [1], isr: [1], leader: 1, leaderEpoch: 0, partitionEpoch: 0 };
  const empty = { removingReplicas: [], addingReplicas: [], directories: [] };
  return [
    newRecord('topic', { name: OFFSETS_TOPIC, topicId: TOPIC_ID }),
    newRecord('partition', { partitionId: 0, topicId: TOPIC_ID, ...partition, ...empty }),
    newRecord('topic', { name: TEST_TOPIC, topicId: TEST_TOPIC_ID }),
    newRecord('partition', { partitionId: 0, topicId: TEST_TOPIC_ID, ...partition, ...empty }),
  ];
}

export const CLIENT: GroupClient = { clientId: 'client', clientHost: '/127.0.0.1', apiVersion: 9 };

/** A serialized consumer subscription of version 0 with topics and no user data. */
export function subscription(topics: readonly string[]): Buffer {
  const parts = [Buffer.from([0, 0, 0, 0, 0, topics.length])];
  for (const topic of topics) parts.push(Buffer.from([0, topic.length]), Buffer.from(topic));
  return Buffer.concat([...parts, Buffer.from([0xff, 0xff, 0xff, 0xff])]);
}

export function joinRequest(change: Partial<JoinGroupRequest> = {}): JoinGroupRequest {
  return {
    groupId: 'g',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 30_000,
    memberId: '',
    groupInstanceId: null,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: subscription([TEST_TOPIC]) }],
    reason: null,
    ...change,
  };
}

export function syncRequest(
  change: Partial<SyncGroupRequest> & Pick<SyncGroupRequest, 'memberId' | 'generationId'>,
): SyncGroupRequest {
  return {
    groupId: 'g',
    groupInstanceId: null,
    protocolType: 'consumer',
    protocolName: 'range',
    assignments: [],
    ...change,
  };
}

export function commitRequest(offset: number, change: Partial<OffsetCommitRequest> = {}): OffsetCommitRequest {
  const partition = { partitionIndex: 0, committedOffset: offset, committedLeaderEpoch: -1, committedMetadata: null };
  return {
    groupId: 'g',
    generationIdOrMemberEpoch: -1,
    memberId: '',
    groupInstanceId: null,
    retentionTimeMs: -1,
    topics: [{ name: TEST_TOPIC, topicId: TEST_TOPIC_ID, partitions: [partition] }],
    ...change,
  };
}

/** The committed offset of partition 0 of the test topic; -1 if there is none. */
export async function committedOffset(broker: SimulatedGroupBroker, groupId = 'g'): Promise<number> {
  const topics = [{ name: TEST_TOPIC, topicId: TEST_TOPIC_ID, partitionIndexes: [0] }];
  const fetched = await broker.immediately(
    broker.coordinator.fetchOffsets({ groupId, memberId: null, memberEpoch: -1, topics }, { requireStable: false }),
  );
  assert.equal(fetched.errorCode ?? 0, 0);
  return Number(fetched.topics[0]!.partitions[0]!.committedOffset);
}
