/**
 * The clients of tiered topics. They write to topics that lose records on purpose, and fetch and search old records of all
 * topics, which they compare with what was committed.
 */
import type { Cluster } from '../../src/client/cluster/cluster.ts';
import { ProducerCore } from '../../src/client/producer/producer-core.ts';
import { SluiceError } from '../../src/common/base/errors.ts';
import type { Random } from '../../src/common/base/random.ts';
import { sleep } from '../../src/common/base/scheduling/waiting.ts';
import type { Offset } from '../../src/common/base/units.ts';
import { fetch } from '../../src/common/protocol/apis/fetch.ts';
import { listOffsets } from '../../src/common/protocol/apis/list-offsets.ts';
import { ErrorCode } from '../../src/common/protocol/error-codes.ts';
import * as batch from '../../src/common/records/batch.ts';
import { crc32c } from '../../src/common/records/crc32c.ts';
import type { Partition } from '../../src/server/replication/partition.ts';
import { InvariantViolation } from './cluster-invariants.ts';
import type { ClusterRun } from './cluster-run.ts';
import { describeBatch } from './committed-log.ts';
import { oneOf } from './random-choices.ts';
import type { TierCounts } from './tier-counts.ts';
import { type BatchSummary, summarize } from './tier-history.ts';
import type { TierInvariants } from './tier-invariants.ts';

const MAX_VALUE_BYTES = 600;
const MAX_FETCH_BYTES = 20_000;
const MAX_READ_PAUSE_MS = 400;
const MAX_ATTEMPTS = 100;
const MAX_REPEATS = 10;
const SEARCH_TIMEOUT_MS = 2500;
/** Timestamps do not rise with the offsets. */
const MAX_RECORD_AGE_MS = 1500;
const READ_COMMITTED = 1;

export class TierWorkload {
  /** Set it before the first write. */
  recreatedTopic: string | undefined;
  readonly #counts: TierCounts;
  readonly #run: ClusterRun;
  readonly #invariants: TierInvariants;
  readonly #random: Random;
  readonly #reader: Cluster;
  /** One for each topic, because a deleted topic or an unclean election can end a producer. */
  readonly #producers = new Map<string, ProducerCore>();
  #isReading = false;

  constructor(run: ClusterRun, invariants: TierInvariants, counts: TierCounts) {
    this.#counts = counts;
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

  partitionCount(topic: string): number {
    return this.#run.controller?.services?.quorum.image().topics.byName.get(topic)?.partitions.length ?? 1;
  }

  /** Resolves with whether the record was acknowledged. */
  async write(topic: string): Promise<boolean> {
    const { world } = this.#run;
    const random = this.#random;
    // An idempotent producer would continue its sequence in a new topic of the same name.
    const acks = topic === this.recreatedTopic ? 1 : 'all';
    const options = { acks, deliveryTimeoutMs: 5000, ackTimeoutMs: 2000, createTopics: false } as const;
    const producer = this.#producers.get(topic) ?? new ProducerCore(world.client(`w-${topic}`), options);
    this.#producers.set(topic, producer);
    const partition = random.below(this.partitionCount(topic));
    const timestamp = Math.floor(world.clock.wallMs()) - random.below(MAX_RECORD_AGE_MS);
    try {
      await producer.send({ topic, partition, timestamp, value: '.'.repeat(random.below(MAX_VALUE_BYTES)) });
      return true;
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      return false;
    }
  }

  /** Fetches and searches at random old offsets until `readAll`. */
  async readContinuously(): Promise<void> {
    for (this.#isReading = true; this.#isReading;) {
      const tiered = this.leaders().filter(({ log }) => log.localStartOffset > log.startOffset);
      const leader = oneOf(tiered, this.#random);
      if (leader !== undefined) {
        const { startOffset, localStartOffset } = leader.log;
        const offset = startOffset + this.#random.below(localStartOffset - startOffset);
        await (this.#random.below(3) === 0 ? this.#search(leader, offset) : this.#fetchUntilServed(leader, offset));
      }
      await sleep(this.#run.world.clock, this.#random.below(MAX_READ_PAUSE_MS));
    }
  }

  /** Like a consumer, it comes back for its download. The cache keeps that for a while, and others wait for the room. */
  async #fetchUntilServed(leader: Partition, offset: Offset): Promise<void> {
    for (let repeats = 0; repeats < MAX_REPEATS && leader.isLeader && offset >= leader.log.startOffset; repeats++) {
      if ((await this.#fetch(leader, offset)) > offset) return;
      await sleep(this.#run.world.clock, 100);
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
    const response = await this.#reader.call(brokerId, fetch, request).catch(ignoreClientError);
    const result = response?.responses[0]?.partitions[0];
    const fail = (what: string): never => {
      throw new InvariantViolation(`b${brokerId} serves ${what} for offset ${fetchOffset} of ${topic}-${partition}`);
    };
    if (result?.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && fetchOffset >= this.#invariants.deletableBelow(leader))
      fail('OFFSET_OUT_OF_RANGE');
    const bytes = result?.records ?? Buffer.alloc(0);
    const isClean = !this.#run.invariants.uncleanTopics.has(topic);
    const committed = this.#run.invariants.committedBatchesOf(topicId, partition);
    const served: BatchSummary[] = [];
    let next = fetchOffset;
    for (let at = 0; at + batch.LOG_OVERHEAD <= bytes.length && at + batch.batchBytes(bytes, at) <= bytes.length;) {
      const end = at + batch.batchBytes(bytes, at);
      const { base, last, epoch, crc } = describeBatch(bytes, at);
      if (crc32c(bytes, at + batch.CRC_START, end) >>> 0 !== crc || batch.magic(bytes, at) !== batch.MAGIC_V2)
        fail('a corrupt batch');
      if (last < next || base > next || (at > 0 && base !== next)) fail(`${base}-${last} where ${next} is due`);
      const expected = committed.find((each) => each.base === base);
      if (isClean && (expected?.crc !== crc || expected.epoch !== epoch)) fail(`an uncommitted batch at ${base}`);
      if (!isClean && leader.isLeader && epoch !== log.epochs.epochOf(last))
        fail(`a batch of another lineage at ${base}`);
      if (last < localStartOffset) this.#counts.remoteBatches++;
      served.push(summarize(bytes, at));
      [next, at] = [last + 1, end];
    }
    if (request.isolationLevel !== READ_COMMITTED) return next;
    for (const [each, isDropped] of droppedByConsumer(served, result?.abortedTransactions ?? [])) {
      const isAborted = this.#invariants.history.isAborted(leader, each);
      if (isAborted !== isDropped) fail(`the batch at ${each.base} as ${isDropped ? 'aborted' : 'committed'}`);
      if (isDropped && each.last < localStartOffset) this.#counts.remoteAbortedBatches++;
    }
    return next;
  }

  /** Searches for a time near that of the record at `near`. The result must be in the first batch that reaches the time. */
  async #search(leader: Partition, near: Offset): Promise<void> {
    const { topic, partition, highWatermark, state, log } = leader;
    const { localStartOffset } = log;
    const batches = this.#invariants.history.of(leader);
    const aim = batches.find(({ last }) => last >= near);
    if (aim === undefined) return;
    const timestamp = aim.maxTimestamp + this.#random.below(3) - 1;
    const partitions = [{ partitionIndex: partition, currentLeaderEpoch: state.leaderEpoch, timestamp }];
    const request = {
      replicaId: -1,
      isolationLevel: 0,
      timeoutMs: SEARCH_TIMEOUT_MS,
      topics: [{ name: topic, partitions }],
    };
    const response = await this.#reader.call(state.leader, listOffsets, request).catch(ignoreClientError);
    const result = response?.topics[0]?.partitions[0];
    const from = this.#invariants.deletableBelow(leader);
    if (result?.errorCode !== ErrorCode.NONE || from === Number.POSITIVE_INFINITY) return;
    const { offset } = result;
    const late = batches.filter(({ maxTimestamp }) => maxTimestamp >= timestamp);
    const skipped = late.find(({ base, last }) => base >= from && last < (offset < 0 ? highWatermark : offset));
    const isLate = offset < 0 || late.some(({ base, last }) => base <= offset && offset <= last);
    if (skipped !== undefined || !isLate) {
      const what = `offset ${offset} of ${topic}-${partition} for the time ${timestamp}`;
      throw new InvariantViolation(`b${state.leader} finds ${what}, and not ${skipped?.base ?? 'a later one'}`);
    }
    if (offset >= 0 && offset < localStartOffset) this.#counts.remoteSearches++;
  }
}

/** The transactional batches of a response, and whether a consumer with `read_committed` drops each. */
function* droppedByConsumer(
  served: readonly BatchSummary[],
  aborted: readonly { readonly producerId: number; readonly firstOffset: Offset }[],
): Generator<[BatchSummary, boolean]> {
  const pending = aborted.toSorted((left, right) => left.firstOffset - right.firstOffset);
  const aborting = new Set<number>();
  for (const each of served) {
    while (pending.length > 0 && pending[0]!.firstOffset <= each.last) aborting.add(pending.shift()!.producerId);
    if (each.kind === 'abort') aborting.delete(each.producerId);
    if (each.kind === 'transactional') yield [each, aborting.has(each.producerId)];
  }
}

function ignoreClientError(error: unknown): undefined {
  if (!(error instanceof SluiceError)) throw error;
}
