/**
 * The clients of tiered topics. They write to topics that lose records on purpose, and fetch old records of all topics, which
 * they compare with what was committed.
 */
import { SluiceError } from '../../src/base/errors.ts';
import type { Random } from '../../src/base/random.ts';
import type { Offset } from '../../src/base/units.ts';
import { sleep } from '../../src/base/waiting.ts';
import type { Cluster } from '../../src/client/cluster.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { fetch } from '../../src/protocol/apis/fetch.ts';
import { ErrorCode } from '../../src/protocol/error-codes.ts';
import * as batch from '../../src/records/batch.ts';
import { crc32c } from '../../src/records/crc32c.ts';
import type { Partition } from '../../src/replication/partition.ts';
import { InvariantViolation } from './cluster-invariants.ts';
import type { ClusterRun } from './cluster-run.ts';
import { describeBatch } from './committed-log.ts';
import { oneOf } from './random-choices.ts';
import type { TierInvariants } from './tier-invariants.ts';

const MAX_VALUE_BYTES = 600;
const MAX_FETCH_BYTES = 20_000;
const MAX_READ_PAUSE_MS = 400;
const MAX_ATTEMPTS = 100;

export class TierWorkload {
  /** The number of batches that were fetched from below the leader's local start. */
  remoteBatches = 0;
  readonly #run: ClusterRun;
  readonly #invariants: TierInvariants;
  readonly #random: Random;
  readonly #reader: Cluster;
  /** One for each topic, because a deleted topic or an unclean election can end a producer. */
  readonly #producers = new Map<string, Producer>();
  #isReading = false;

  constructor(run: ClusterRun, invariants: TierInvariants) {
    this.#run = run;
    this.#invariants = invariants;
    this.#random = run.world.randomFor('tier workload');
    this.#reader = run.world.client('old');
  }

  /** The leaders of all tiered partitions, with former ones that do not know it yet. */
  leaders(): Partition[] {
    const started = this.#run.world.brokers.filter(({ hasStarted }) => hasStarted);
    const replicas = started.flatMap(({ services }) => [...services!.replicas.partitions()]);
    return replicas.filter(({ isLeader, log }) => isLeader && log.config.tier !== undefined);
  }

  /** Resolves with whether the record was acknowledged. */
  async write(topic: string): Promise<boolean> {
    // An idempotent producer would continue its sequence in the new topic.
    const acks = topic === 'recreated' ? 1 : 'all';
    const options = { acks, deliveryTimeoutMs: 5000, ackTimeoutMs: 2000, createTopics: false } as const;
    const producer = this.#producers.get(topic) ?? new Producer(this.#run.world.client(`w-${topic}`), options);
    this.#producers.set(topic, producer);
    try {
      await producer.send({ topic, partition: 0, value: '.'.repeat(this.#random.below(MAX_VALUE_BYTES)) });
      return true;
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      return false;
    }
  }

  /** Fetches at random old offsets until `readAll`. */
  async readContinuously(): Promise<void> {
    for (this.#isReading = true; this.#isReading; ) {
      const tiered = this.leaders().filter(({ log }) => log.localStartOffset > log.startOffset);
      const leader = oneOf(tiered, this.#random);
      if (leader !== undefined) {
        const { startOffset, localStartOffset } = leader.log;
        await this.#fetch(leader, startOffset + this.#random.below(localStartOffset - startOffset));
      }
      await sleep(this.#run.world.clock, this.#random.below(MAX_READ_PAUSE_MS));
    }
  }

  /** Every partition must be readable from its start to its end. */
  async readAll(): Promise<void> {
    this.#isReading = false;
    for (const { topic, topicId, partition, highWatermark } of this.leaders()) {
      for (let offset = 0, attempts = 0; offset < highWatermark; attempts++) {
        if (attempts > MAX_ATTEMPTS) throw new InvariantViolation(`${topic}-${partition} cannot be read at ${offset}`);
        const leader = this.leaders().find((each) => each.topicId === topicId && each.partition === partition);
        offset = Math.max(offset, leader?.log.startOffset ?? 0);
        const next = leader === undefined ? offset : await this.#fetch(leader, offset);
        if (next > offset) [offset, attempts] = [next, 0];
        else await sleep(this.#run.world.clock, 100);
      }
    }
  }

  /** Returns the offset for the next fetch. */
  async #fetch(leader: Partition, fetchOffset: Offset): Promise<Offset> {
    const { topic, topicId, partition, log } = leader;
    const { leader: brokerId, leaderEpoch: currentLeaderEpoch } = leader.state;
    const { localStartOffset } = log;
    const partitionMaxBytes = 1 + this.#random.below(MAX_FETCH_BYTES);
    const topics = [
      { topic, topicId, partitions: [{ partition, currentLeaderEpoch, fetchOffset, partitionMaxBytes }] },
    ];
    const request = {
      maxWaitMs: 500,
      minBytes: 1,
      isolationLevel: this.#random.below(2),
      topics,
      forgottenTopicsData: [],
    };
    const response = await this.#reader.call(brokerId, fetch, request).catch((error: unknown) => {
      if (!(error instanceof SluiceError)) throw error;
    });
    const result = response?.responses[0]?.partitions[0];
    const fail = (what: string): never => {
      throw new InvariantViolation(`b${brokerId} serves ${what} for offset ${fetchOffset} of ${topic}-${partition}`);
    };
    if (result?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && fetchOffset >= this.#invariants.deletableBelow(leader))
      fail('OFFSET_OUT_OF_RANGE');
    const bytes = result?.records ?? Buffer.alloc(0);
    const isClean = !this.#run.invariants.uncleanTopics.has(topic);
    const committed = this.#run.invariants.committedBatchesOf(topicId, partition);
    let next = fetchOffset;
    for (let at = 0; at + batch.LOG_OVERHEAD <= bytes.length && at + batch.batchBytes(bytes, at) <= bytes.length; ) {
      const end = at + batch.batchBytes(bytes, at);
      const { base, last, epoch, crc } = describeBatch(bytes, at);
      if (crc32c(bytes, at + batch.CRC_START, end) >>> 0 !== crc || batch.magic(bytes, at) !== batch.MAGIC_V2)
        fail('a corrupt batch');
      if (last < next || base > next || (at > 0 && base !== next)) fail(`${base}-${last} where ${next} is due`);
      const expected = committed.find((each) => each.base === base);
      if (isClean && (expected?.crc !== crc || expected.epoch !== epoch)) fail(`an uncommitted batch at ${base}`);
      if (!isClean && leader.isLeader && epoch !== log.epochOf(last)) fail(`a batch of another lineage at ${base}`);
      if (last < localStartOffset) this.remoteBatches++;
      [next, at] = [last + 1, end];
    }
    return next;
  }
}
