/**
 * Fetches ahead of the program: at most one request per broker is in flight, in a fetch session, for all partitions
 * there that have space in the buffer. Every change that may allow another request calls `wakeUp`, and
 * one pass at the end of the event-loop turn sends all requests that are due.
 */
import type { Timer } from '../../common/base/clock.ts';
import { SluiceError } from '../../common/base/errors.ts';
import { backoffMs, withTimeout } from '../../common/base/scheduling/waiting.ts';
import {
  type BrokerId,
  type LeaderEpoch,
  type Offset,
  partitionName,
  type TopicPartition,
} from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { fetch } from '../../common/protocol/apis/fetch.ts';
import { ErrorCode, isRetriable } from '../../common/protocol/error-codes.ts';
import type { CorruptRecords } from '../../common/records/corrupt-records.ts';
import type { Cluster } from '../cluster.ts';
import { asSluiceError, brokerError, clientClosed, isUnknownTopic, mayRetry, PartitionError } from '../errors.ts';
import { listOffsets } from '../list-offsets.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import type { FetchCounters } from './consumer-counters.ts';
import { publish, publishTruncated } from './consumer-events.ts';
import {
  type FetchResponse,
  FetchResponseIndex,
  type FetchTarget,
  fetchBody,
  hasNoRecords,
  maxFetchVersion,
  type PartitionResponse,
} from './fetch-request.ts';
import { FetchSession } from './fetch-session.ts';
import { type FetchedBatch, splitFetch } from './fetched-batch.ts';
import { joinBatches } from './joined-batch.ts';
import type { FetchOptions } from './options.ts';
import { isFinished, isOfDeletedTopic, type ReadPosition } from './read-position.ts';
import { type OutOfRangePolicy, resolveReset } from './start-position.ts';
import { localStartOffsets, tierTimeoutError } from './tier-waits.ts';
import { checkPositions, type Divergence, distrustDenial, leaderEpochOf, needsValidation } from './truncation-check.ts';

/**
 * What a consumer takes from the buffer for one partition, in order: a batch, a reset of the position, or the reason
 * why there is no next batch.
 */
export type Fetched =
  | { readonly kind: 'batch'; readonly position: ReadPosition; readonly batch: FetchedBatch }
  | { readonly kind: 'reset'; readonly position: ReadPosition; readonly to: Reset }
  | { readonly kind: 'failure'; readonly position: ReadPosition; readonly failure: PartitionError };

/** Where fetching continues. */
export interface Reset {
  readonly offset: Offset;
  /** Epoch of the leader that wrote the record before the offset; -1 if it is unknown. */
  readonly epoch: LeaderEpoch;
  /** Whether the topic was deleted and created again, so that this is another log. */
  readonly isNewTopic: boolean;
}

/**
 * The entries of one partition from one response. The consumer takes them one by one. Removing each from the front of
 * a common list would take quadratic time, because a response may contain thousands of small batches.
 */
interface FetchedPartition {
  readonly position: ReadPosition;
  readonly entries: readonly Fetched[];
  taken: number;
}

/** Time limit for closing the fetch sessions on all brokers. */
const CLOSE_SESSIONS_TIMEOUT_MS = 1000;

/** After so many responses without records, the end of a partition is examined again. */
const EMPTY_RESPONSES_BEFORE_CHECK = 5;

/** A new leader or a repair may have the records, so CORRUPT_MESSAGE is retried. Only so often, because damage can last. */
const FAILURES_BEFORE_CORRUPT = 5;

export class Fetcher {
  /** Called when a topic was deleted and created again: its number of partitions may have changed. */
  onTopicRecreated: (() => void) | undefined;
  /** Called when a position moves because it is not in the log. The message names the partition and both offsets. */
  onReset: ((message: string) => void) | undefined;
  readonly counters: FetchCounters = { fetches: 0, fetchMs: 0, throttleMs: 0, records: 0, bytes: 0 };
  readonly #cluster: Cluster;
  readonly #options: FetchOptions;
  #positions: readonly ReadPosition[];
  #fetched: FetchedPartition[] = [];
  readonly #sessions = new Map<BrokerId, FetchSession>();
  readonly #busyBrokers = new Set<BrokerId>();
  readonly #metadataRequests = new Set<string>();
  #bufferedBytes = 0;
  /** Maximum total size of the responses in flight. */
  #expectedBytes = 0;
  #turn = 0;
  #isWakingUp = false;
  #stopped = false;
  #failure: SluiceError | undefined;
  #retryTimer: Timer | undefined;
  #resolveReady: (() => void) | undefined;

  constructor(cluster: Cluster, options: FetchOptions, positions: readonly ReadPosition[]) {
    this.#cluster = cluster;
    this.#options = options;
    this.#positions = positions;
  }

  /** Starts to fetch from these positions. */
  add(positions: readonly ReadPosition[]): void {
    this.#positions = [...this.#positions, ...positions];
    this.wakeUp();
  }

  /** Stops fetching from these positions and discards what was fetched. */
  drop(positions: readonly ReadPosition[]): void {
    if (positions.length === 0) return;
    for (const position of positions) {
      position.isDropped = true;
      this.#bufferedBytes -= position.bufferedBytes;
      position.bufferedBytes = 0;
    }
    this.#positions = this.#positions.filter(({ isDropped }) => !isDropped);
    this.#fetched = this.#fetched.filter(({ position }) => !position.isDropped);
    this.wakeUp();
  }

  /** The error that ended fetching. */
  get failure(): SluiceError | undefined {
    return this.#failure;
  }

  /**
   * Takes the next entry, in the order of arrival. Skips partitions that are paused, or held because a handler of the
   * program is still processing one of their records.
   */
  take(): Fetched | undefined {
    const at = this.#fetched.findIndex(({ position }) => !position.paused && !position.isHeld);
    if (at < 0) return undefined;
    const arrival = this.#fetched[at]!;
    const entry = arrival.entries[arrival.taken++]!;
    if (arrival.taken === arrival.entries.length) this.#fetched.splice(at, 1);
    const { position } = entry;
    if (entry.kind === 'batch') {
      this.counters.records += entry.batch.recordCount;
      this.counters.bytes += entry.batch.byteLength;
      this.#bufferedBytes -= entry.batch.byteLength;
      position.bufferedBytes -= entry.batch.byteLength;
    } else if (entry.kind === 'failure') {
      position.hasPendingFailure = false;
    }
    if (entry.kind === 'failure' || this.#fetched.length === 0 || this.#hasRoom(position)) this.wakeUp();
    return entry;
  }

  /** Resolves the promise of `whenReady`, so that its caller looks again. */
  wakeReader(): void {
    this.#resolveReady?.();
  }

  /** Resolves when there may be something to take, or when the fetcher has stopped. */
  whenReady(): Promise<void> {
    return new Promise((resolve) => {
      this.#resolveReady = resolve;
    });
  }

  /**
   * Resolves to the next batch. Batches of one partition come in the order of their offsets. Resolves to undefined when
   * all partitions are read to their end or the fetcher is stopped. Rejects with errors that a retry cannot solve.
   */
  async next(): Promise<FetchedBatch | undefined> {
    for (;;) {
      const entry = this.take();
      if (entry?.kind === 'failure') throw entry.failure;
      if (entry?.kind === 'batch') return entry.batch;
      if (entry !== undefined) continue;
      if (this.#failure !== undefined) throw this.#failure;
      if (this.#stopped || this.#positions.every(isFinished)) return undefined;
      this.wakeUp();
      await this.whenReady();
    }
  }

  /** Ends fetching. After the fetched batches, `next` returns undefined, or rejects with `failure`. */
  stop(failure?: SluiceError): void {
    this.#stopped = true;
    this.#failure ??= failure;
    this.#retryTimer?.cancel();
    if (failure === undefined) this.#fetched.length = 0;
    this.#resolveReady?.();
  }

  get #nowMs(): number {
    return this.#cluster.dependencies.clock.monotonicMs();
  }

  wakeUp(): void {
    if (this.#isWakingUp || this.#stopped) return;
    this.#isWakingUp = true;
    this.#cluster.dependencies.clock.afterTurn(() => {
      this.#isWakingUp = false;
      this.#sendRequests();
    });
  }

  #hasRoom(position: ReadPosition): boolean {
    return (
      position.bufferedBytes < this.#options.partitionMaxBytes && this.#bufferedBytes < this.#options.prefetchBytes
    );
  }

  /** Sends a request to every broker that has none in flight and has partitions to fetch. */
  #sendRequests(): void {
    if (this.#cluster.closing.aborted) this.#fail(clientClosed());
    if (this.#stopped) return;
    const nowMs = this.#nowMs;
    let wakeAtMs = Infinity;
    const byBroker = new Map<BrokerId, FetchTarget[]>();
    const unvalidated: FetchTarget[] = [];
    // A response that reaches its size limit contains only the first partitions of the request, so every pass starts
    // with another one.
    this.#turn = (this.#turn + 1) % Math.max(1, this.#positions.length);
    for (let index = 0; index < this.#positions.length; index++) {
      const position = this.#positions[(index + this.#turn) % this.#positions.length]!;
      if (position.isFetching) continue;
      if (position.hasPendingFailure || position.paused || isFinished(position) || !this.#hasRoom(position)) {
        position.contact.reset();
        continue;
      }
      position.contact.onAttempt(nowMs);
      if (position.retryAtMs > nowMs) {
        wakeAtMs = Math.min(wakeAtMs, position.retryAtMs);
        continue;
      }
      const topic = this.#cluster.knownTopic(position.topic);
      const source = topic === undefined ? -1 : replicaToFetchFrom(position, topic, nowMs);
      if (topic === undefined || source < 0) {
        this.#refreshMetadata(position);
      } else if (isOfDeletedTopic(position, topic)) {
        this.#onTopicRecreated(position, topic);
      } else if (needsValidation(position, topic)) {
        unvalidated.push({ position, topic });
      } else if (!this.#busyBrokers.has(source)) {
        byBroker.set(source, byBroker.get(source) ?? []);
        byBroker.get(source)!.push({ position, topic });
      }
    }
    if (unvalidated.length > 0) this.#validate(unvalidated);
    const brokers = byBroker.size + this.#busyBrokers.size;
    for (const [broker, targets] of byBroker) this.#sendRequest(broker, targets, this.#maxBytesPerBroker(brokers));
    this.#wakeUpAt(wakeAtMs);
  }

  /** Size limit for the response of one broker, so that all responses together fit the buffer. */
  #maxBytesPerBroker(brokers: number): number {
    const { maxBytes, prefetchBytes, partitionMaxBytes } = this.#options;
    const left = prefetchBytes - this.#bufferedBytes - this.#expectedBytes;
    return Math.min(maxBytes, Math.max(partitionMaxBytes, Math.min(left, Math.floor(prefetchBytes / brokers))));
  }

  #sendRequest(broker: BrokerId, targets: readonly FetchTarget[], maxBytes: number): void {
    this.#busyBrokers.add(broker);
    this.#expectedBytes += maxBytes;
    for (const { position, topic } of targets) {
      position.isFetching = true;
      position.topicId = topic.id;
    }
    const done = (): void => {
      this.#busyBrokers.delete(broker);
      this.#expectedBytes -= maxBytes;
      for (const { position } of targets) position.isFetching = false;
    };
    const session = this.#sessions.get(broker) ?? new FetchSession();
    this.#sessions.set(broker, session);
    this.#fetch({ broker, session, targets, maxBytes }).then(
      (response) => {
        done();
        if (this.#stopped) return;
        this.#onResponse(broker, targets, response);
        this.#sendRequests();
        this.#wakeReaderAfterTurn();
      },
      (error: unknown) => {
        done();
        session.onFailure();
        for (const { position } of targets) {
          position.preferredReplica = -1;
          position.contact.onFailure(error);
          if (mayRetry(error)) this.#retryLater(position, true);
        }
        if (!mayRetry(error)) this.#fail(asSluiceError(error));
        this.wakeUp();
      },
    );
  }

  async #fetch({ broker, session, targets, maxBytes }: FetchTask): Promise<FetchResponse | undefined> {
    const connection = await this.#cluster.connection(broker, this.#options.connectionName);
    const atMostVersion = maxFetchVersion(targets);
    const body = fetchBody(session.request(targets, this.#options.partitionMaxBytes), { ...this.#options, maxBytes });
    const sentMs = this.#nowMs;
    const response = await connection.request(fetch, body, { atMostVersion });
    this.counters.fetches++;
    this.counters.fetchMs += this.#nowMs - sentMs;
    this.counters.throttleMs += response.throttleTimeMs;
    if (session.onResponse(response)) return undefined;
    if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, `fetching from broker ${broker}`);
    return response;
  }

  /** An undefined response means that the broker closed the session and that the next request opens a new one. */
  #onResponse(broker: BrokerId, targets: readonly FetchTarget[], response: FetchResponse | undefined): void {
    if (response === undefined) {
      for (const { position } of targets) this.#retryLater(position, false);
      return;
    }
    const index = new FetchResponseIndex(response);
    for (const each of targets) {
      const fetched = index.get(each);
      const { contact, topic, partition } = each.position;
      if (fetched === undefined || fetched.errorCode === ErrorCode.NONE) contact.reset();
      else contact.onFailure(brokerError(fetched.errorCode, partitionName(topic, partition)));
      if (fetched === undefined || each.position.isDropped) continue;
      if (fetched.errorCode === ErrorCode.NONE) this.#onRecords(each, fetched);
      else this.#onPartitionError(broker, each, fetched, response);
    }
    if (hasNoRecords(response))
      this.#onNoRecords(
        broker,
        targets.map(({ position }) => position),
      );
  }

  /**
   * Finishes reading partitions that have no record left below `position.before`, the offset at which reading should
   * stop: compaction may have removed the last ones, and a truncated log is shorter than it was.
   */
  #onNoRecords(broker: BrokerId, positions: readonly ReadPosition[]): void {
    const withheld: ReadPosition[] = [];
    const shorter: ReadPosition[] = [];
    for (const position of positions) {
      const isBehind = position.next < position.endOffset;
      if ((position.before === Infinity && !isBehind) || isFinished(position) || position.isDropped) continue;
      if (++position.emptyResponses < EMPTY_RESPONSES_BEFORE_CHECK) continue;
      position.emptyResponses = 0;
      if (isBehind) withheld.push(position);
      if (position.before !== Infinity && position.endOffset < position.before) shorter.push(position);
    }
    if (withheld.length > 0) void this.#findWhereRecordsAre(broker, withheld);
    if (shorter.length > 0) void this.#findEndsAgain(shorter);
  }

  /** Responses without records prove that there are none only if the offset is on the broker's disk. */
  async #findWhereRecordsAre(broker: BrokerId, positions: readonly ReadPosition[]): Promise<void> {
    const seen = positions.map(({ next, endOffset }) => ({ next, endOffset }));
    // After an error, the next responses without records lead to another request.
    const starts = await localStartOffsets(this.#cluster, broker, positions).catch(() => []);
    for (const [index, localStart] of starts.entries()) {
      const [position, { next, endOffset }] = [positions[index]!, seen[index]!];
      if (localStart === undefined || position.next !== next || position.isDropped || this.#stopped) continue;
      if (next < localStart) this.#onWaitForTier(position);
      else if (endOffset >= position.before) position.before = next;
    }
    this.#resolveReady?.();
  }

  #onWaitForTier(position: ReadPosition): void {
    const { topic, partition, next, before } = position;
    if (position.tierWaitSinceMs === undefined)
      publish('waiting-for-tier', { topic, partition, position: BigInt(next) });
    position.tierWaitSinceMs ??= this.#nowMs;
    if (before !== Infinity && this.#nowMs - position.tierWaitSinceMs >= this.#options.tierTimeoutMs)
      this.#failPartition(position, tierTimeoutError(position));
  }

  async #findEndsAgain(positions: readonly ReadPosition[]): Promise<void> {
    const { isolation } = this.#options;
    const requests = positions.map(({ topic, partition }) => ({ topic, partition, at: 'latest' as const }));
    // After an error, the next responses without records lead to another request.
    const found = await listOffsets(this.#cluster, requests, { isolation }).catch(() => []);
    for (const [index, { offset }] of found.entries()) {
      const position = positions[index]!;
      position.before = Math.min(position.before, offset);
    }
    this.#resolveReady?.();
  }

  /**
   * Wakes the consumer after the next request was sent. A fast consumer processes everything that is buffered without
   * a pause, and meanwhile the broker would be idle.
   */
  #wakeReaderAfterTurn(): void {
    this.#cluster.dependencies.clock.afterTurn(() => this.#resolveReady?.());
  }

  #onRecords({ position, topic: view }: FetchTarget, response: PartitionResponse): void {
    position.staleDenials = 0;
    position.highWatermark = response.highWatermark;
    position.endOffset =
      this.#options.isolation === 'read_committed' ? response.lastStableOffset : response.highWatermark;
    if (response.preferredReadReplica >= 0) {
      position.preferredReplica = response.preferredReadReplica;
      position.preferredReplicaUntilMs = this.#nowMs + this.#cluster.options.metadataMaxAgeMs;
    }
    const bytes = response.records;
    if (bytes === null || bytes.length === 0) {
      position.failures = 0;
      return;
    }
    position.emptyResponses = 0;
    position.tierWaitSinceMs = undefined;
    const { topic, partition } = position;
    const { checkCrcs, maxUncompressedBytes, keepsAborted } = this.#options;
    const aborted = response.abortedTransactions ?? [];
    const source = {
      topic,
      partition,
      bytes,
      highWatermark: response.highWatermark,
      aborted,
      keepsAborted,
      checkCrcs,
      maxUncompressedBytes,
    };
    const split = splitFetch(source, { from: position.next, before: position.before });
    const isStuck = split.isIncomplete && split.next === position.next;
    const fault = isStuck ? { message: 'the response contains less than one batch', nextOffset: -1 } : split.fault;
    const batches = this.#options.joinsBatches ? joinBatches(source, split, position.next) : split.batches;
    position.next = split.next;
    position.epoch = split.epoch ?? position.epoch;
    position.validatedEpoch = Math.max(position.validatedEpoch, view.partitions[partition]?.leaderEpoch ?? -1);
    for (const { byteLength } of batches) {
      position.bufferedBytes += byteLength;
      this.#bufferedBytes += byteLength;
    }
    this.#deliver(
      position,
      batches.map((batch) => ({ kind: 'batch', position, batch })),
    );
    if (fault === undefined) position.failures = 0;
    else
      this.#failPartition(
        position,
        corruptRecordsError(position, { message: fault.message, nextOffset: fault.nextOffset }),
      );
  }

  /** Appends entries to the buffer. */
  #deliver(position: ReadPosition, entries: readonly Fetched[]): void {
    if (entries.length > 0) this.#fetched.push({ position, entries, taken: 0 });
  }

  /**
   * Continues at another offset. The consumer takes the reset from the buffer, because its own position may be higher
   * than the new one.
   */
  #reset(position: ReadPosition, to: Reset, why: string): void {
    if (position.isDropped) return;
    if (to.offset !== position.next) {
      const name = partitionName(position.topic, position.partition);
      this.onReset?.(`${name}: offset ${position.next} ${why}; reading continues at offset ${to.offset}`);
    }
    position.next = to.offset;
    position.epoch = to.epoch;
    this.#deliver(position, [{ kind: 'reset', position, to }]);
    this.wakeUp();
    this.#resolveReady?.();
  }

  /**
   * The consumer takes the failure after the batches that were fetched before. The partition is fetched again once it
   * has taken it.
   */
  #failPartition(position: ReadPosition, failure: PartitionError): void {
    if (position.isDropped) return;
    this.#retryLater(position, false);
    position.hasPendingFailure = true;
    this.#deliver(position, [{ kind: 'failure', position, failure }]);
    this.#resolveReady?.();
  }

  #onPartitionError(
    broker: BrokerId,
    { position, topic }: FetchTarget,
    { errorCode, currentLeader }: PartitionResponse,
    response: FetchResponse,
  ): void {
    const fromLeader = topic.partitions[position.partition]?.leader === broker;
    position.preferredReplica = -1;
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) {
      // A follower may not have the offset yet, or may have deleted it already. The response is reliable only if it
      // comes from the leader.
      if (!fromLeader) return;
      if (distrustDenial(position, leaderEpochOf({ position, topic }))) this.#retryLater(position, true);
      else this.#onOffsetOutOfRange(position);
      return;
    }
    const { leaderId: leader, leaderEpoch } = currentLeader;
    const endpoints = response.nodeEndpoints.map(({ nodeId: id, host, port, rack }) => ({ id, host, port, rack }));
    const hint = { topic: position.topic, partition: position.partition, leader, leaderEpoch };
    if (leader >= 0 && this.#cluster.learnLeader(hint, endpoints)) return;
    if (errorCode === ErrorCode.CORRUPT_MESSAGE && position.failures >= FAILURES_BEFORE_CORRUPT) {
      const message = `broker ${broker} finds the records at offset ${position.next} damaged or missing, and its log says why`;
      this.#failPartition(position, corruptRecordsError(position, { message, nextOffset: -1 }));
    } else if (isRetriable(errorCode)) this.#retryLater(position, true);
    else this.#failPartition(position, partitionError(position, errorCode));
  }

  /** Asks the leaders whether the records that were read are still in their logs (KIP-320). */
  #validate(unvalidated: readonly FetchTarget[]): void {
    for (const { position } of unvalidated) position.isFetching = true;
    checkPositions(this.#cluster, unvalidated).then(
      (found) => {
        for (const { position, leaderEpoch, divergence } of found) {
          position.isFetching = false;
          if (divergence === 'unknown') this.#retryLater(position, true);
          else if (divergence === undefined) position.validatedEpoch = leaderEpoch;
          else if (distrustDenial(position, leaderEpoch)) this.#retryLater(position, true);
          else this.#onTruncation(position, leaderEpoch, divergence);
        }
        this.wakeUp();
      },
      (error: unknown) => {
        for (const { position } of unvalidated) position.isFetching = false;
        this.#fail(asSluiceError(error));
      },
    );
  }

  /**
   * The last records that were read are not in the log any more. Continues where the log diverges, if the reset
   * policy allows it.
   */
  #onTruncation(position: ReadPosition, leaderEpoch: LeaderEpoch, { epoch, endOffset }: Divergence): void {
    publishTruncated(position, position.next, endOffset);
    position.validatedEpoch = leaderEpoch;
    if (this.#options.whenOutOfRange === 'fail') {
      this.#failPartition(position, truncationError(position, endOffset));
      position.epoch = -1;
    } else if (endOffset < 0) {
      position.epoch = -1;
      this.#onOffsetOutOfRange(position);
    } else {
      this.#reset(position, { offset: endOffset, epoch, isNewTopic: false }, 'follows records that were truncated');
    }
  }

  /** The fetch offset is not in the log. Continues at another offset, if the reset policy allows it. */
  #onOffsetOutOfRange(position: ReadPosition): void {
    const { whenOutOfRange: policy } = this.#options;
    if (policy === 'fail') {
      this.#failPartition(position, partitionError(position, ErrorCode.OFFSET_OUT_OF_RANGE));
      return;
    }
    this.#findResetOffset(policy, position);
  }

  /**
   * All records of the new topic were written after those that were read, so reading continues at its start, whatever
   * the reset policy.
   */
  #onTopicRecreated(position: ReadPosition, { id }: TopicInfo): void {
    publishTruncated(position, position.next, -1);
    if (this.#options.whenOutOfRange === 'fail') this.#failPartition(position, topicRecreatedError(position));
    else this.#findResetOffset('earliest', position, id);
  }

  /** With `newTopicId` the position moves to the topic that has the name now. */
  #findResetOffset(policy: Exclude<OutOfRangePolicy, 'fail'>, position: ReadPosition, newTopicId?: Uuid): void {
    position.isFetching = true;
    resolveReset(this.#cluster, [position], policy, { isolation: this.#options.isolation }).then(
      ([offset]) => {
        position.isFetching = false;
        position.topicId = newTopicId ?? position.topicId;
        position.validatedEpoch = -1;
        if (newTopicId === undefined) {
          const { topic, partition, next } = position;
          publish('out-of-range', { topic, partition, position: BigInt(next), newPosition: BigInt(offset!) });
        }
        const isNewTopic = newTopicId !== undefined;
        const why = isNewTopic ? 'belongs to a deleted topic with this name' : 'is not in the log any more';
        this.#reset(position, { offset: offset!, epoch: -1, isNewTopic }, why);
        if (isNewTopic) this.onTopicRecreated?.();
      },
      (error: unknown) => {
        position.isFetching = false;
        if (mayRetry(error)) this.#retryLater(position, true);
        else if (!position.isDropped) this.#fail(asSluiceError(error));
      },
    );
  }

  /**
   * Fetches the partition again after a backoff. `refreshLeader` discards the metadata, because the leader may have
   * changed.
   */
  #retryLater(position: ReadPosition, refreshLeader: boolean): void {
    if (refreshLeader) this.#cluster.forgetTopic(position.topic);
    position.failures++;
    const { options, dependencies } = this.#cluster;
    position.retryAtMs = this.#nowMs + backoffMs(options.backoff, position.failures, dependencies.random);
  }

  #refreshMetadata(position: ReadPosition): void {
    const { topic } = position;
    if (this.#metadataRequests.has(topic)) return;
    this.#metadataRequests.add(topic);
    this.#cluster.forgetTopic(topic);
    this.#cluster.topic(topic).then(
      (view) => {
        this.#metadataRequests.delete(topic);
        for (const each of this.#positions) {
          if (each.topic === topic && (view.partitions[each.partition]?.leader ?? -1) < 0)
            this.#retryLater(each, false);
        }
        this.wakeUp();
      },
      (error: unknown) => {
        this.#metadataRequests.delete(topic);
        const waiting = this.#positions.filter((each) => each.topic === topic);
        if (waiting.length === 0 || this.#stopped) return;
        if (this.#options.waitsForTopics && (mayRetry(error) || isUnknownTopic(error))) {
          for (const each of waiting) {
            each.contact.onFailure(error);
            this.#retryLater(each, false);
          }
          this.wakeUp();
        } else this.#fail(asSluiceError(error));
      },
    );
  }

  /** Closes the fetch sessions on the brokers, and waits at most a second for them. Call it after `stop`. */
  async closeSessions(): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    const open = [...this.#sessions].map(async ([broker, session]) => {
      const last = session.close();
      if (last === undefined || this.#cluster.closing.aborted) return;
      const connection = await this.#cluster.connection(broker);
      await connection.request(fetch, { ...fetchBody(last, this.#options), maxWaitMs: 0, minBytes: 0 });
    });
    this.#sessions.clear();
    await withTimeout(clock, CLOSE_SESSIONS_TIMEOUT_MS, Promise.allSettled(open));
  }

  #fail(error: SluiceError): void {
    if (!this.#stopped) this.stop(error);
  }

  #wakeUpAt(atMs: number): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    if (atMs === Infinity) return;
    const delayMs = Math.max(1, Math.ceil(atMs - this.#nowMs));
    this.#retryTimer = this.#cluster.dependencies.clock.after(delayMs, () => this.wakeUp());
  }
}

/** The replica to fetch from: the preferred one of KIP-392 or the leader; -1 if there is no leader. */
function replicaToFetchFrom(position: ReadPosition, topic: TopicInfo, nowMs: number): BrokerId {
  if (position.preferredReplica >= 0 && nowMs < position.preferredReplicaUntilMs) return position.preferredReplica;
  return topic.partitions[position.partition]?.leader ?? -1;
}

interface FetchTask {
  readonly broker: BrokerId;
  readonly session: FetchSession;
  readonly targets: readonly FetchTarget[];
  readonly maxBytes: number;
}

/** The error for records that cannot be read. */
export function corruptRecordsError(
  position: TopicPartition & { readonly next: Offset },
  { message, nextOffset, cause }: { readonly message: string; readonly nextOffset: Offset; readonly cause?: unknown },
): PartitionError {
  const name = partitionName(position.topic, position.partition);
  const error = new SluiceError('CORRUPT_RECORDS', `${name}: ${message}`, {
    remedy: 'Seek to the offset after the batch, and check the disks of the brokers.',
    cause,
  });
  return new PartitionError(error, position, { offset: position.next, nextOffset });
}

/** The error for a batch whose records cannot be decoded. */
export function corruptBatchError(batch: FetchedBatch, cause: CorruptRecords): PartitionError {
  const { topic, partition, baseOffset, lastOffset } = batch;
  const fault = { message: cause.message, nextOffset: lastOffset + 1, cause };
  return corruptRecordsError({ topic, partition, next: baseOffset }, fault);
}

function partitionError(position: ReadPosition, code: number): PartitionError {
  const about = `offset ${position.next} of ${partitionName(position.topic, position.partition)}`;
  return new PartitionError(brokerError(code, about), position, { offset: position.next });
}

function topicRecreatedError(position: ReadPosition): PartitionError {
  const message = `topic ${position.topic} was deleted and created again since offset ${position.next} was read`;
  const remedy = 'Seek to the beginning, or set offsetReset.';
  return new PartitionError(new SluiceError('LOG_TRUNCATED', message, { remedy }), position, { offset: position.next });
}

function truncationError(position: ReadPosition, endOffset: Offset): PartitionError {
  const message = `the records before offset ${position.next} of ${partitionName(position.topic, position.partition)} were truncated`;
  const remedy = 'Seek to nextPosition of this error, or set offsetReset.';
  const error = new SluiceError('LOG_TRUNCATED', message, { remedy });
  return new PartitionError(error, position, { offset: position.next, nextOffset: endOffset });
}
