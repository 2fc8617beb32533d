/**
 * A simulated broker that leads the only partition of `__transaction_state`, for tests of the transaction coordinator. The test
 * answers the markers. Time and disk are simulated.
 */

import assert from 'node:assert/strict';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../common/config-names/system-topics.ts';
import type { WriteTxnMarkersRequest } from '../../../common/protocol/apis/write-txn-markers.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../common/protocol/error-codes.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { emptyImage, type MetadataImage } from '../../metadata/image.ts';
import { applyRecords } from '../../metadata/image-builder.ts';
import { type MetadataRecord, newRecord, TRANSACTION_VERSION_FEATURE } from '../../metadata/records.ts';
import { Partition } from '../../replication/partition.ts';
import { SOLE_REPLICA } from '../../replication/sole-replica.test-support.ts';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import { createLog } from '../../storage/recovery/open-log.ts';
import { withSchedulers } from '../../storage/schedulers.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { partitionsByTopic } from './partitions-by-topic.ts';
import { TransactionCoordinator } from './transaction-coordinator.ts';

type Marker = WriteTxnMarkersRequest['markers'][number];

const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';
/** Has the partitions 0 to 2: the first two are led by the brokers 1 and 2, and the last one has no leader. */
export const TEST_TOPIC = 'orders';
const TEST_TOPIC_ID = 'qqqqqqqqqqqqqqqqqqqqqg';
const CONFIG = loadBrokerConfig({
  overrides: {
    'transactional.id.expiration.ms': '3600000',
    'transaction.remove.expired.transaction.cleanup.interval.ms': '600000',
    'transaction.state.log.load.buffer.size': '4096',
    'request.timeout.ms': '5000',
  },
});

export class SimulatedTransactionBroker {
  readonly clock = new SimulatedClock();
  image: MetadataImage;
  coordinator!: TransactionCoordinator;
  /** Every marker that was sent, by broker. */
  readonly requests: { readonly broker: BrokerId; readonly markers: readonly Marker[] }[] = [];
  /** The answer of a partition to a marker. A test may replace it; undefined means that the broker does not respond. */
  answer: (marker: Marker, topic: string, partition: number) => Code | undefined = () => ErrorCode.NONE;
  /** A test may replace it. */
  nextProducerId = async (): Promise<number> => this.#producerIds++;
  readonly partition: Partition;
  #epoch = 0;
  #producerIds = 1000;

  constructor() {
    const fileSystem = new SimulatedDisk({ random: seededRandom(1), delaysAsync: false }).boot();
    fileSystem.makeDirectory('/data');
    const log = createLog(
      {
        directory: '/data/__transaction_state-0',
        topic: TRANSACTION_STATE_TOPIC,
        partition: 0,
        topicId: TOPIC_ID,
        config: { ...testLogConfig, compactPolicy: true, deletePolicy: false },
      },
      withSchedulers({ fileSystem, clock: this.clock, logger: silentLogger, random: seededRandom(2) }),
    );
    const state = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1], inSyncReplicas: [1] };
    this.partition = new Partition({ topicId: TOPIC_ID, log, brokerId: 1, state, minInSyncReplicas: 1 }, SOLE_REPLICA);
    this.image = applyRecords(emptyImage('test'), clusterRecords(), 1, 0).image;
  }

  static async create(): Promise<SimulatedTransactionBroker> {
    const broker = new SimulatedTransactionBroker();
    await broker.elect();
    return broker;
  }

  change(records: readonly MetadataRecord[]): void {
    this.image = applyRecords(this.image, records, this.image.offset + 1, 0).image;
  }

  /** Another broker takes over: the coordinator loads its state from the log, in a new leader epoch. */
  async elect(): Promise<void> {
    this.coordinator?.close();
    const { partitionEpoch } = this.partition.state;
    const state = { leader: 1, leaderEpoch: ++this.#epoch, partitionEpoch: partitionEpoch + 1 };
    this.partition.update({ ...state, replicas: [1], inSyncReplicas: [1] });
    this.coordinator = new TransactionCoordinator({
      brokerId: 1,
      topic: TRANSACTION_STATE_TOPIC,
      config: () => CONFIG,
      random: seededRandom(3),
      clock: this.clock,
      logger: silentLogger,
      image: () => this.image,
      logs: { all: () => [], get: () => undefined },
      findPartition: () => this.partition,
      nextProducerId: () => this.nextProducerId(),
      writeMarkers: async (broker, markers) => {
        this.requests.push({ broker, markers });
        return { markers: markers.map((marker) => this.#respond(marker)) };
      },
    });
    this.coordinator.start();
    await this.settle();
  }

  /** No follower ever fetches, so nothing is committed while one is in sync. */
  setInSyncReplicas(inSyncReplicas: readonly BrokerId[]): void {
    const { state } = this.partition;
    this.partition.update({
      ...state,
      partitionEpoch: state.partitionEpoch + 1,
      replicas: inSyncReplicas,
      inSyncReplicas,
    });
  }

  #respond(marker: Marker) {
    const topics = marker.topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: partitionIndexes.map((partitionIndex) => {
        const errorCode = this.answer(marker, name, partitionIndex);
        if (errorCode === undefined) throw new Error('the broker does not respond');
        return { partitionIndex, errorCode };
      }),
    }));
    return { producerId: marker.producerId, topics };
  }

  async settle(): Promise<void> {
    for (let idle = 0; idle < 3;) {
      await new Promise((resolve) => setImmediate(resolve));
      idle = this.clock.endTurn() ? 0 : idle + 1;
    }
  }

  async advance(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 50) {
      this.clock.advance(Math.min(50, left));
      await this.settle();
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

  /** A producer with an open transaction in these partitions of the test topic. */
  async begin(transactionalId: string, ...partitions: readonly number[]) {
    const options = { timeoutMs: 60_000, expected: undefined };
    const producer = await this.immediately(this.coordinator.initProducer(transactionalId, options));
    const added = partitionsByTopic([{ topic: TEST_TOPIC, partitions }]);
    const errorCode = await this.immediately(this.coordinator.addPartitions(transactionalId, producer, added, 2));
    assert.equal(errorCode, ErrorCode.NONE);
    return producer;
  }

  async status(transactionalId: string): Promise<string | undefined> {
    const found = await this.immediately(this.coordinator.describe(transactionalId));
    return typeof found === 'object' ? found.status : undefined;
  }
}

function clusterRecords(): MetadataRecord[] {
  const empty = {
    isr: [1],
    removingReplicas: [],
    addingReplicas: [],
    directories: [],
    leaderEpoch: 0,
    partitionEpoch: 0,
  };
  const partition = (topicId: string, partitionId: number, leader: number): MetadataRecord =>
    newRecord('partition', { ...empty, topicId, partitionId, leader, replicas: [1] });
  const endPoints = [{ name: 'INTERNAL', host: 'broker', port: 1, securityProtocol: 0 }];
  const broker = (brokerId: number): MetadataRecord =>
    newRecord('registerBroker', {
      brokerId,
      incarnationId: TOPIC_ID,
      brokerEpoch: 1,
      endPoints,
      features: [],
      rack: null,
      logDirs: [],
    });
  return [
    broker(1),
    broker(2),
    newRecord('featureLevel', { name: TRANSACTION_VERSION_FEATURE, featureLevel: 2 }),
    newRecord('topic', { name: TRANSACTION_STATE_TOPIC, topicId: TOPIC_ID }),
    partition(TOPIC_ID, 0, 1),
    newRecord('topic', { name: TEST_TOPIC, topicId: TEST_TOPIC_ID }),
    partition(TEST_TOPIC_ID, 0, 1),
    partition(TEST_TOPIC_ID, 1, 2),
    partition(TEST_TOPIC_ID, 2, -1),
  ];
}

/** Gives a partition of the test topic another leader. */
export function newLeader(partitionId: number, leader: number): MetadataRecord {
  return newRecord('partitionChange', { partitionId, topicId: TEST_TOPIC_ID, leader });
}

export const DELETE_TEST_TOPIC: MetadataRecord = newRecord('removeTopic', { topicId: TEST_TOPIC_ID });
