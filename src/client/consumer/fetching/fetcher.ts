/**
 * Prefetches records for all partitions that have buffer space, like `Fetcher` in Kafka's Java client. Any change that
 * may allow another request calls `wakeUp`, and a single pass at the end of the event-loop turn hands each broker's
 * partitions to its `BrokerFetches`.
 */

import type { Timer } from '../../../common/base/clock.ts';
import type { SluiceError } from '../../../common/base/errors.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { type BrokerId, partitionName } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { asSluiceError, brokerError, clientClosed, isUnknownTopic } from '../../base/errors.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { TopicInfo } from '../../cluster/metadata-cache.ts';
import { isFinal } from '../../cluster/retry-policy.ts';
import type { FetchCounters } from '../consumer-counters.ts';
import { BrokerFetches } from './broker-fetches.ts';
import { claimTurn, FetchBuffer, type Fetched } from './fetch-buffer.ts';
import type { FetchLimits, FetchTarget } from './fetch-request.ts';
import { FetchResponses } from './fetch-responses.ts';
import type { FetchedBatch } from './fetched-batch.ts';
import type { FetchOptions } from './options.ts';
import { type FetchContext, PositionRecovery } from './position-recovery.ts';
import { isAwaitingResponse, isFinished, isOfDeletedTopic, type ReadPosition } from './read-position.ts';
import { needsValidation } from './truncation-check.ts';

/** Time limit for closing the fetch sessions on all brokers. */
const CLOSE_SESSIONS_TIMEOUT_MS = 1000;

export class Fetcher {
  /** Called when a topic was deleted and created again: its number of partitions may have changed. */
  onTopicRecreated: (() => void) | undefined;
  /** Set for the member of a group. */
  confirmMembership: (() => Promise<boolean>) | undefined;
  /** Called when a position moves because it is not in the log. The message names the partition and both offsets. */
  onReset: ((message: string) => void) | undefined;
  readonly counters: FetchCounters = { fetches: 0, fetchMs: 0, throttleMs: 0, records: 0, bytes: 0 };
  readonly #cluster: Cluster;
  readonly #options: FetchOptions;
  #positions: readonly ReadPosition[];
  readonly #buffer: FetchBuffer;
  readonly #context: FetchContext;
  readonly #recovery: PositionRecovery;
  readonly #responses: FetchResponses;
  readonly #brokers = new Map<BrokerId, BrokerFetches>();
  readonly #metadataRequests = new Set<string>();
  #turn = 0;
  /** Whether the next pass fetches for starved partitions even if the buffer is full. */
  #hasTurnEnded = false;
  #isWakingUp = false;
  #stopped = false;
  #failure: SluiceError | undefined;
  #retryTimer: Timer | undefined;
  #resolveReady: (() => void) | undefined;

  constructor(cluster: Cluster, options: FetchOptions, positions: readonly ReadPosition[]) {
    this.#cluster = cluster;
    this.#options = options;
    this.#positions = positions;
    this.#buffer = new FetchBuffer(options);
    this.#context = {
      cluster,
      options,
      buffer: this.#buffer,
      counters: this.counters,
      positions: () => this.#positions,
      isStopped: () => this.#stopped,
      wakeUp: () => this.wakeUp(),
      wakeReader: () => this.wakeReader(),
      fail: (error) => this.#fail(error),
      onReset: (message) => this.onReset?.(message),
      onTopicRecreated: () => this.onTopicRecreated?.(),
      confirmMembership: () => this.confirmMembership?.() ?? Promise.resolve(true),
    };
    this.#recovery = new PositionRecovery(this.#context);
    this.#responses = new FetchResponses(this.#context, this.#recovery);
  }

  /** Starts to fetch from these positions. */
  add(positions: readonly ReadPosition[]): void {
    this.#positions = [...this.#positions, ...positions];
    this.wakeUp();
  }

  /** Stops fetching from these positions and discards what was fetched. */
  drop(positions: readonly ReadPosition[]): void {
    if (positions.length === 0) return;
    for (const position of positions) position.isDropped = true;
    this.#positions = this.#positions.filter(({ isDropped }) => !isDropped);
    this.#buffer.removeDropped();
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
    const wasFull = this.#buffer.isFull;
    const entry = this.#buffer.take();
    if (entry === undefined) {
      if (wasFull) this.wakeUp();
      return undefined;
    }
    if (entry.kind === 'batch') {
      this.#countTaken(entry.batch);
    } else if (entry.kind === 'failure') {
      entry.position.hasPendingFailure = false;
    }
    const hasFreedCapacity = wasFull ? !this.#buffer.isFull : this.#buffer.hasRoom(entry.position);
    if (entry.kind === 'failure' || hasFreedCapacity) this.wakeUp();
    return entry;
  }

  /** Like `take`, but a partition whose turn is over lets the others go first. */
  takeInTurn(nowMs: number): Fetched | undefined {
    for (let next = this.#buffer.next; next !== undefined && !claimTurn(next, nowMs); next = this.#buffer.next)
      this.endTurn(next);
    return this.take();
  }

  endTurn(position: ReadPosition, partial?: FetchedBatch): void {
    this.#buffer.endTurn(position, partial);
    if (!this.#buffer.isFull) return;
    this.#hasTurnEnded = true;
    this.wakeUp();
  }

  /** Takes the buffered batches that follow `first`, while `accepts` agrees and all together fit the partition's byte limit. */
  takeFollowing(
    position: ReadPosition,
    first: FetchedBatch,
    accepts: (batch: FetchedBatch) => boolean,
  ): FetchedBatch[] {
    if (position.bufferedBytes === 0) return [];
    let leftBytes = Math.min(this.#options.partitionMaxBytes, this.#options.maxBytes) - first.byteLength;
    const batches = this.#buffer.takeWhile(position, (batch) => {
      leftBytes -= batch.byteLength;
      return leftBytes >= 0 && accepts(batch);
    });
    for (const batch of batches) this.#countTaken(batch);
    this.wakeUp();
    return batches;
  }

  /** Takes the next buffered batch of a partition if `accepts` agrees, even if the partition is held. */
  takeNextOf(position: ReadPosition, accepts: (batch: FetchedBatch) => boolean): FetchedBatch | undefined {
    if (position.bufferedBytes === 0) return undefined;
    let offered = 0;
    const [batch] = this.#buffer.takeWhile(position, (each) => offered++ === 0 && accepts(each));
    if (batch === undefined) return undefined;
    this.#countTaken(batch);
    this.wakeUp();
    return batch;
  }

  #countTaken({ recordCount, byteLength }: FetchedBatch): void {
    this.counters.records += recordCount;
    this.counters.bytes += byteLength;
  }

  /** Resolves the pending `whenReady` promise, so that its caller checks again. */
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
   * all partitions are read to their end or the fetcher is stopped. Rejects with non-retriable errors.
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
    if (failure === undefined) this.#buffer.close();
    this.#resolveReady?.();
  }

  #nowMs(): number {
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

  #sendRequests(): void {
    if (this.#cluster.closing.aborted) this.#fail(clientClosed());
    if (this.#stopped) return;
    const nowMs = this.#nowMs();
    const { isBlocked } = this.#buffer;
    const feedsStarved = this.#hasTurnEnded;
    this.#hasTurnEnded = false;
    let wakeAtMs = Infinity;
    const byBroker = new Map<BrokerId, FetchTarget[]>();
    const unvalidated: FetchTarget[] = [];
    // A response that reaches its size limit contains only the first partitions of the request, so every pass starts
    // with another one.
    this.#turn = (this.#turn + 1) % Math.max(1, this.#positions.length);
    for (let index = 0; index < this.#positions.length; index++) {
      const position = this.#positions[(index + this.#turn) % this.#positions.length]!;
      if (isAwaitingResponse(position)) continue;
      const hasRoom = isBlocked
        ? !position.isHeld
        : this.#buffer.hasRoom(position) || (feedsStarved && this.#buffer.isStarved(position));
      if (position.hasPendingFailure || position.paused || isFinished(position) || !hasRoom) {
        position.contact.reset();
        position.shortFetches = 0;
        continue;
      }
      position.contact.onAttempt(nowMs);
      if (position.retryAtMs > nowMs) {
        wakeAtMs = Math.min(wakeAtMs, position.retryAtMs);
        continue;
      }
      const topic = this.#topicOf(position);
      const source = topic === undefined ? -1 : replicaToFetchFrom(position, topic, nowMs);
      if (topic === undefined || source < 0) {
        if (!this.#metadataRequests.has(position.topic)) this.#cluster.forgetTopic(position.topic);
        this.#refreshMetadata(position);
      } else if (isOfDeletedTopic(position, topic)) {
        this.#recovery.onTopicRecreated(position, topic);
      } else if (needsValidation(position, topic)) {
        unvalidated.push({ position, topic });
      } else {
        byBroker.getOrInsert(source, []).push({ position, topic });
      }
    }
    if (unvalidated.length > 0) this.#recovery.validate(unvalidated);
    for (const [broker, targets] of byBroker)
      wakeAtMs = Math.min(wakeAtMs, this.#fetchesFrom(broker).send(targets, this.#limits(byBroker), nowMs));
    this.#wakeUpAt(wakeAtMs);
  }

  /**
   * Computes the size limits for one broker's response, so that all responses together fit in the buffer. When the
   * buffer is blocked, each partition gets an equal share of a second `prefetchBytes`, because any of them may be
   * paused or held next.
   */
  #limits(ready: ReadonlyMap<BrokerId, unknown>): FetchLimits {
    const { maxBytes, prefetchBytes, partitionMaxBytes } = this.#options;
    let brokers = ready.size;
    let left = this.#buffer.freeBytes;
    for (const [broker, { expectedBytes }] of this.#brokers) {
      left -= expectedBytes;
      if (expectedBytes > 0 && !ready.has(broker)) brokers++;
    }
    const shareBytes = Math.max(1, Math.floor(prefetchBytes / this.#positions.length));
    return {
      maxBytes: Math.min(maxBytes, Math.max(partitionMaxBytes, Math.min(left, Math.floor(prefetchBytes / brokers)))),
      partitionMaxBytes: this.#buffer.isFull ? Math.min(partitionMaxBytes, shareBytes) : partitionMaxBytes,
    };
  }

  #fetchesFrom(broker: BrokerId): BrokerFetches {
    const create = () => new BrokerFetches(broker, this.#context, this.#responses, () => this.#afterResponse());
    return this.#brokers.getOrInsertComputed(broker, create);
  }

  /**
   * Sends the next request before waking the consumer. Otherwise a fast consumer would drain the buffer without
   * yielding, and the broker would sit idle in the meantime.
   */
  #afterResponse(): void {
    this.#sendRequests();
    this.#cluster.dependencies.clock.afterTurn(() => this.#resolveReady?.());
  }

  /** Expired metadata stays in use while it is refreshed, so that its partitions do not miss a long poll. */
  #topicOf(position: ReadPosition): TopicInfo | undefined {
    const known = this.#cluster.knownTopic(position.topic);
    if (known !== undefined) return known;
    this.#refreshMetadata(position);
    return this.#cluster.lastKnownTopic(position.topic);
  }

  #refreshMetadata(position: ReadPosition): void {
    const { topic } = position;
    if (this.#metadataRequests.has(topic)) return;
    this.#metadataRequests.add(topic);
    const onFailure = (error: SluiceError): void => {
      for (const each of this.#positions) if (each.topic === topic) each.contact.onDelay(error);
      position.contact.onFailure(error);
    };
    this.#cluster.topic(topic, { backoff: this.#cluster.loopBackoff, onFailure }).then(
      (view) => {
        this.#metadataRequests.delete(topic);
        for (const each of this.#positions) {
          if (each.topic !== topic || (view.partitions[each.partition]?.leader ?? -1) >= 0) continue;
          each.contact.onDelay(brokerError(ErrorCode.LEADER_NOT_AVAILABLE, partitionName(topic, each.partition)));
          this.#recovery.retryLater(each, false);
        }
        this.wakeUp();
      },
      (error: unknown) => {
        this.#metadataRequests.delete(topic);
        const waiting = this.#positions.filter((each) => each.topic === topic);
        if (waiting.length === 0 || this.#stopped) return;
        if (this.#options.waitsForTopics && (!isFinal(error) || isUnknownTopic(error))) {
          for (const each of waiting) {
            each.contact.onFailure(error);
            this.#recovery.retryLater(each, false);
          }
          this.wakeUp();
        } else this.#fail(asSluiceError(error));
      },
    );
  }

  /** Closes the fetch sessions on the brokers, and waits at most a second for them. Call it after `stop`. */
  async closeSessions(): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    const open = [...this.#brokers.values()].map((each) => each.closeSession());
    await withTimeout(clock, CLOSE_SESSIONS_TIMEOUT_MS, Promise.allSettled(open));
  }

  #fail(error: SluiceError): void {
    if (!this.#stopped) this.stop(error);
  }

  #wakeUpAt(atMs: number): void {
    this.#retryTimer?.cancel();
    this.#retryTimer = undefined;
    if (atMs === Infinity) return;
    const delayMs = Math.max(1, Math.ceil(atMs - this.#nowMs()));
    this.#retryTimer = this.#cluster.dependencies.clock.after(delayMs, () => this.wakeUp());
  }
}

/** The replica to fetch from: the preferred one of KIP-392 or the leader; -1 if there is no leader. */
function replicaToFetchFrom(position: ReadPosition, topic: TopicInfo, nowMs: number): BrokerId {
  if (position.preferredReplica >= 0 && nowMs < position.preferredReplicaUntilMs) return position.preferredReplica;
  return topic.partitions[position.partition]?.leader ?? -1;
}
