import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { backoffMs, Sleeper } from '../../../common/base/scheduling/waiting.ts';
import type { BrokerId, Offset } from '../../../common/base/units.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { type ErrorCode as Code, ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { DecodedFields } from '../../../common/protocol/schema.ts';
import type { NodeConnection } from '../../connections/nodes/node-connection.ts';
import { SharedFrames } from '../../system/file-threads/shared-frames.ts';
import { mayHaveTruncatedRecords } from '../imported-log.ts';
import type { Partition } from '../partition.ts';
import { ListOffsetsTimestamp } from '../reads/offset-lookup.ts';
import { StreamHandover } from '../stream/stream-handover.ts';
import { copyEpochStarts } from './compacted-epochs.ts';
import type { FetcherDependencies } from './fetcher-dependencies.ts';
import { FollowedPartition } from './followed-partition.ts';
import { appendFetched, divergingOffset, isCompacted, trimLog } from './follower-log.ts';
import { FollowerSession, type SessionChanges } from './follower-session.ts';
import { LeaderOffsets } from './leader-offsets.ts';
import { type LeaderReport, nextStep, type Step } from './next-step.ts';
import { RejoinQueue } from './rejoin-queue.ts';
import { type ResponseLease, ResponseMemory } from './response-memory.ts';
import { TierStarts } from './tier-starts.ts';
import { Truncations } from './truncations.ts';

type FetchResponse = DecodedFields<(typeof fetch)['response']['fields']>;
type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

interface RequestInFlight {
  readonly number: number;
  readonly response: Promise<FetchResponse>;
  readonly memory: ResponseLease;
}

const MIN_BACKOFF_MS = 50;
/** Shorter outages are normal: a starting broker can become a leader just before it opens its port. */
const MAX_UNLOGGED_OUTAGE_MS = 5000;
/** Normal errors while the leader has not received the latest metadata. */
const METADATA_DELAY_ERRORS: ReadonlySet<Code> = new Set([
  ErrorCode.UNKNOWN_LEADER_EPOCH,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.INCONSISTENT_TOPIC_ID,
]);
const THROTTLE_CHECK_MS = 100;
/** After this time, the next request is sent without the partitions that a writer thread is still writing. */
const MAX_WRITE_WAIT_MS = 10;

/**
 * Replicates from one leader broker over one connection, like Kafka's ReplicaFetcherThread. The leader treats all
 * records below a fetch offset as replicated, so the next request is sent only after the fetched records are in the
 * log, and flushed if the topic requires it. After errors, the fetcher retries until it is stopped. In-sync partitions
 * move to a replication stream if the leader supports it.
 */
export class ReplicaFetcher {
  readonly leaderId: BrokerId;
  readonly #dependencies: FetcherDependencies;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #partitions = new Map<Partition, FollowedPartition>();
  /**
   * The partitions that the next request must examine, so that its cost does not depend on the number of idle
   * partitions.
   */
  readonly #changed = new Set<FollowedPartition>();
  readonly #session: FollowerSession;
  readonly #memory: ResponseMemory;
  readonly #handover: StreamHandover;
  readonly #tierStarts: TierStarts;
  readonly #truncations: Truncations;
  readonly #rejoins: RejoinQueue;
  #streamedCount = 0;
  #channel: NodeConnection | undefined;
  /** The oldest request comes first. */
  #inFlight: RequestInFlight[] = [];
  /** Whether requests may wait at the leader. False until the first response, which opens the fetch session. */
  #mayWait = false;
  #isFlushing = false;
  #isUpdateScheduled = false;
  /** There may be partitions that the requests in flight do not contain. */
  #hasUpdate = false;
  /** When the first partition that has failed can be fetched again. */
  #retry: { readonly atMs: number; readonly timer: Timer } | undefined;
  #failureCount = 0;
  #firstFailureMs = 0;
  #isOutageLogged = false;
  #isStopped = false;
  readonly #sleeper = new Sleeper();

  /** The fetchers of a broker share `truncations`. */
  constructor(
    leaderId: BrokerId,
    dependencies: FetcherDependencies,
    truncations = new Truncations(dependencies.clock),
  ) {
    this.#truncations = truncations;
    this.leaderId = leaderId;
    this.#dependencies = dependencies;
    this.#clock = dependencies.clock;
    this.#logger = dependencies.logger.with({ leader: leaderId });
    this.#memory = new ResponseMemory(SharedFrames.of(dependencies.clock));
    this.#session = new FollowerSession(dependencies);
    this.#rejoins = new RejoinQueue(dependencies.brokerId);
    this.#handover = new StreamHandover(leaderId, dependencies, (followed) => this.#onMove(followed));
    this.#tierStarts = new TierStarts(leaderId, dependencies, (followed, error) =>
      this.#resume(followed, 'endReset', error),
    );
    void this.#run();
  }

  get isIdle(): boolean {
    return this.#partitions.size === 0;
  }

  /** Fetches the partition in its current leader epoch, from the end of its log. */
  add(partition: Partition): void {
    const known = this.#partitions.get(partition);
    if (known !== undefined && known.leaderEpoch === partition.state.leaderEpoch) return;
    if (known !== undefined) this.remove(partition);
    const followed = new FollowedPartition(partition, this.#dependencies.brokerId);
    this.#partitions.set(partition, followed);
    this.#rejoins.onAdded(followed);
    this.#changed.add(followed);
    this.#sleeper.wake();
    this.#scheduleUpdate();
  }

  remove(partition: Partition): void {
    const followed = this.#partitions.get(partition);
    if (followed === undefined) return;
    this.#partitions.delete(partition);
    if (followed.state === 'streaming') this.#streamedCount--;
    this.#handover.remove(followed);
    this.#tierStarts.remove(followed);
    this.#rejoins.remove(followed);
    // The leader must forget the partition only if its session contains it.
    if (followed.sentPosition === undefined) this.#changed.delete(followed);
    else this.#changed.add(followed);
  }

  stop(): void {
    this.#isStopped = true;
    this.#retry?.timer.cancel();
    this.#handover.stop();
    this.#tierStarts.stop();
    this.#disconnect();
    this.#sleeper.wake();
  }

  #onMove(followed: FollowedPartition): void {
    if (this.#partitions.get(followed.partition) !== followed) return;
    this.#changed.add(followed);
    this.#streamedCount += followed.state === 'streaming' ? 1 : -1;
    if (followed.state === 'streaming') return;
    this.#sleeper.wake();
    this.#scheduleUpdate();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        await this.#step();
      } catch (error) {
        if (this.#isStopped) return;
        this.#disconnect();
        if (this.#failureCount === 0) this.#firstFailureMs = this.#clock.monotonicMs();
        this.#logFailure(error);
        const backoff = { firstMs: MIN_BACKOFF_MS, maxMs: this.#dependencies.settings().backoffMs };
        await this.#sleeper.sleep(this.#clock, backoffMs(backoff, ++this.#failureCount));
      }
    }
  }

  #logFailure(error: unknown): void {
    if (!(error instanceof SluiceError)) {
      const stack = error instanceof Error ? error.stack : undefined;
      this.#logger.error('Replica fetcher failed', { reason: messageOf(error), stack });
    } else if (!this.#isOutageLogged && this.#clock.monotonicMs() - this.#firstFailureMs >= MAX_UNLOGGED_OUTAGE_MS) {
      this.#isOutageLogged = true;
      this.#logger.warn('Fetching from the leader failed', { leader: this.leaderId, reason: error.message });
    }
  }

  /** Sends a request if none is in flight, and applies the next response. */
  async #step(): Promise<void> {
    if (this.#partitions.size === 0) {
      this.#disconnect();
      await this.#sleeper.sleep(this.#clock, undefined);
      return;
    }
    if (this.#streamedCount === this.#partitions.size && this.#inFlight.length === 0) {
      await this.#rest();
      return;
    }
    const channel = this.#channel ?? (await this.#connect());
    if (this.#inFlight.length === 0 && (this.#isStopped || !this.#sendRequest(channel))) {
      await this.#sleeper.sleep(this.#clock, this.#nextRequestMs());
      return;
    }
    const request = this.#inFlight[0]!;
    const response = await request.response;
    if (this.#channel !== channel || this.#isStopped) return;
    this.#inFlight.shift();
    if (this.#isOutageLogged) {
      const forMs = Math.round(this.#clock.monotonicMs() - this.#firstFailureMs);
      this.#logger.info('Fetching from the leader has resumed', { leader: this.leaderId, forMs });
    }
    this.#failureCount = 0;
    this.#isOutageLogged = false;
    let pending: Promise<void>[];
    try {
      pending = this.#applyResponse(request, response, channel);
    } finally {
      request.memory.release();
    }
    if (pending.length > 0) {
      this.#isFlushing = true;
      await Promise.all(pending).finally(() => {
        this.#isFlushing = false;
      });
    }
    if (this.#inFlight.length === 0 && !this.#isStopped) this.#handover.moveCandidates(channel);
    this.#sendUpdate();
  }

  /** All partitions are on the stream. A failure of the idle fetch connection would go unnoticed, so it is closed. */
  async #rest(): Promise<void> {
    const channel = this.#channel;
    if (channel !== undefined && this.#session.isOpen) {
      // Otherwise the session would occupy a slot in the leader's cache until it is evicted.
      channel.request(fetch, this.#session.lastRequest()).catch(() => undefined);
    }
    this.#disconnect();
    await this.#sleeper.sleep(this.#clock, undefined);
  }

  async #connect(): Promise<NodeConnection> {
    const channel = await this.#dependencies.openChannel(this.leaderId);
    if (this.#isStopped) void channel.close();
    else this.#channel = channel;
    return channel;
  }

  #disconnect(): void {
    const abandoned = this.#inFlight;
    // The socket reads into the memory of a partial response until it has closed.
    void this.#channel?.close().then(() => {
      for (const { memory } of abandoned) memory.release();
    });
    this.#channel = undefined;
    this.#inFlight = [];
    this.#mayWait = false;
    this.#session.reset();
  }

  /** Returns false if no partition can be fetched now. */
  #sendRequest(channel: NodeConnection): boolean {
    this.#hasUpdate = false;
    if (!this.#rejoins.isEmpty) for (const followed of this.#rejoins.take()) this.#changed.add(followed);
    const changes = this.#findChanges();
    const settings = this.#dependencies.settings();
    const { requestTimeoutMs: timeoutMs, silenceMs } = settings;
    // The first response opens the session. Until then, partitions cannot be added to a waiting request.
    const mayWait = this.#mayWait && this.#rejoins.isEmpty;
    const request = this.#session.nextRequest(changes, mayWait ? settings : { ...settings, maxWaitMs: 0 });
    if (request === undefined) return false;
    this.#changed.clear();
    // Backoffs and throttles begin and end without a response.
    for (const followed of changes.wanted) if (!followed.isCaughtUp) this.#changed.add(followed);
    for (const followed of changes.unwanted) {
      // Thousands of partitions can wait for these, and each is added again when its wait ends.
      const isParked = followed.state === 'streaming' || followed.state === 'truncating' || this.#rejoins.has(followed);
      if (this.#isFollowed(followed) && !isParked) this.#changed.add(followed);
    }
    const memory = this.#memory.lease();
    const response = channel.request(fetch, request.body, { timeoutMs, silenceMs, memory });
    // `#step` handles the rejection. If an earlier request fails first, nothing awaits this one.
    response.catch(() => undefined);
    this.#inFlight.push({ number: request.number, response, memory });
    return true;
  }

  #findChanges(): SessionChanges {
    const nowMs = this.#clock.monotonicMs();
    const wanted: FollowedPartition[] = [];
    const unwanted: FollowedPartition[] = [];
    for (const followed of this.#session.isOpen ? this.#changed : this.#partitions.values()) {
      const isUsable = this.#isFollowed(followed) && followed.partition.log.failure === undefined;
      // The pending records may date from when this broker was the leader.
      const write =
        isUsable && !followed.isWriting && followed.state !== 'streaming'
          ? followed.partition.log.writes.pending()
          : undefined;
      if (write !== undefined) void this.#pauseFor(followed, write);
      if (isUsable && followed.state !== 'streaming' && this.#shouldPause(followed, nowMs)) {
        followed.backOff(nowMs, this.#dependencies.settings().backoffMs);
      }
      (isUsable && followed.isReady(nowMs) && !this.#rejoins.has(followed) ? wanted : unwanted).push(followed);
      if (isUsable && followed.retryAtMs > nowMs) this.#updateAt(followed.retryAtMs);
    }
    return { wanted, unwanted };
  }

  #shouldPause(followed: FollowedPartition, nowMs: number): boolean {
    if (followed.shouldPause(nowMs)) return true;
    if (followed.isCaughtUp || !followed.isReady(nowMs)) return false;
    const { partition } = followed;
    // On a disk that is nearly full, records that exist nowhere else come before those of a replica that no producer waits for.
    const yieldsSpace = followed.state === 'replicating' && !partition.isInSync && partition.log.tails.mustPause();
    return yieldsSpace || !this.#dependencies.rebuilds.mayFetch(partition);
  }

  #pauseFor(followed: FollowedPartition, write: Promise<void>): Promise<void> {
    return followed.pauseFor(write, () => this.#sendPosition(followed));
  }

  #sendPosition(followed: FollowedPartition): void {
    if (this.#isStopped || !this.#isFollowed(followed)) return;
    this.#changed.add(followed);
    this.#sleeper.wake();
    this.#scheduleUpdate();
  }

  /** False if the partition was removed from this fetcher, or has another leader epoch now. */
  #isFollowed(followed: FollowedPartition): boolean {
    return this.#partitions.get(followed.partition) === followed && followed.isCurrent;
  }

  /** Call when another partition becomes fetchable. */
  #scheduleUpdate(): void {
    this.#hasUpdate = true;
    if (this.#isUpdateScheduled || this.#inFlight.length !== 1) return;
    this.#isUpdateScheduled = true;
    this.#clock.afterTurn(() => {
      this.#isUpdateScheduled = false;
      this.#sendUpdate();
    });
  }

  /**
   * Sends a second request if more partitions can be fetched while the leader delays its response to the first one. The
   * leader then responds to the first request immediately.
   */
  #sendUpdate(): void {
    if (!this.#hasUpdate || this.#channel?.open !== true || this.#inFlight.length !== 1) return;
    if (this.#session.isOpen && !this.#isFlushing) this.#sendRequest(this.#channel);
  }

  /** The time until a partition can be fetched again; undefined if none can. */
  #nextRequestMs(): number | undefined {
    const nowMs = this.#clock.monotonicMs();
    let delayMs: number | undefined;
    for (const followed of this.#partitions.values()) {
      if (!followed.usesFetch || followed.isWriting || !followed.isCurrent) continue;
      if (followed.partition.log.failure !== undefined) continue;
      const waitMs = followed.isThrottled(nowMs) ? THROTTLE_CHECK_MS : Math.max(1, followed.retryAtMs - nowMs);
      delayMs = Math.min(delayMs ?? Number.POSITIVE_INFINITY, waitMs);
    }
    return delayMs;
  }

  /** Applies a response synchronously. The next request must wait for the returned promises. */
  #applyResponse({ number }: RequestInFlight, response: FetchResponse, channel: NodeConnection): Promise<void>[] {
    if (response.errorCode !== ErrorCode.NONE) {
      this.#logger.info('Fetch session was rejected; starting a new session', {
        error: errorName(response.errorCode as Code),
      });
      this.#session.reset();
      return [];
    }
    this.#session.open(response.sessionId);
    this.#mayWait = true;
    const pending: Promise<void>[] = [];
    for (const { topicId, partitions } of response.responses) {
      for (const partition of partitions) {
        const followed = this.#session.find(topicId, partition.partitionIndex);
        if (followed === undefined) continue;
        this.#changed.add(followed);
        if (!this.#isForCurrentPosition(followed, number)) {
          this.#applyOffsets(followed, partition);
          continue;
        }
        const result = this.#applyPartition(followed, partition, channel);
        if (result !== undefined) pending.push(result);
      }
    }
    // Without a session, the next request must contain all partitions.
    if (!this.#session.isOpen) this.#session.reset();
    return pending;
  }

  /** False if the log has changed since the request, or if a later request has sent another position. */
  #isForCurrentPosition(followed: FollowedPartition, requestNumber: number): boolean {
    if (!this.#isFollowed(followed)) return false;
    if (!followed.usesFetch || followed.sentInRequest > requestNumber) return false;
    const { nextOffset, epochs } = followed.partition.log;
    // A truncation may remove only an epoch without records. Two requests in flight then report the same divergence.
    return followed.sentPosition?.offset === nextOffset && followed.sentPosition.lastFetchedEpoch === epochs.latest;
  }

  /** Applies only the leader's offsets from a response for an old position, because the leader will not send them again. */
  #applyOffsets(followed: FollowedPartition, response: PartitionResponse): void {
    const { partition } = followed;
    if (!this.#isFollowed(followed) || followed.state !== 'replicating' || partition.log.failure !== undefined) return;
    if (response.errorCode !== ErrorCode.NONE || response.divergingEpoch.endOffset >= 0) return;
    this.#followOffsets(followed, response);
  }

  #followOffsets(followed: FollowedPartition, { highWatermark, logStartOffset }: PartitionResponse): void {
    const pruned = followed.partition.commits.followLeaderOffsets(highWatermark, logStartOffset);
    void pruned?.then(() => this.#sendPosition(followed));
  }

  #applyPartition(
    followed: FollowedPartition,
    response: PartitionResponse,
    channel: NodeConnection,
  ): Promise<void> | undefined {
    const errorCode = response.errorCode as Code;
    try {
      switch (errorCode) {
        case ErrorCode.NONE:
          if (response.divergingEpoch.endOffset < 0) return this.#applyMatch(followed, response, channel);
          this.#truncate(followed, response);
          return undefined;
        case ErrorCode.OFFSET_OUT_OF_RANGE:
          return this.#resetPosition(followed, channel);
        case ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE:
          this.#startFromTier(followed);
          return undefined;
        case ErrorCode.FENCED_LEADER_EPOCH:
          // The leader has a newer epoch. This broker will receive it with the metadata.
          followed.transition('stop');
          return undefined;
        default:
          this.#backOff(followed, errorName(errorCode), { isExpected: METADATA_DELAY_ERRORS.has(errorCode) });
          return undefined;
      }
    } catch (error) {
      this.#handleFailure(followed, error);
      return undefined;
    }
  }

  /**
   * The high watermark of this response does not apply to a log that diverges from the leader's. It is used only after a later
   * fetch has shown that they match.
   */
  #truncate(followed: FollowedPartition, { divergingEpoch, logStartOffset }: PartitionResponse): void {
    const { partition, leaderEpoch, position } = followed;
    followed.transition('probe');
    const offset = divergingOffset(partition.log, divergingEpoch);
    this.#trim(followed, { kind: 'diverged', offset, startOffset: logStartOffset }, () => {
      const { endOffset } = partition.log;
      // The leader may only have another epoch at the same end offset. Then no record is removed.
      const hasRemovedRecords = endOffset < position.offset;
      this.#logger[hasRemovedRecords ? 'info' : 'debug'](
        'Truncating to offset where the log diverges from the leader',
        {
          ...nameOf(partition),
          from: position.offset,
          to: endOffset,
          leaderEpoch,
          divergingEpoch,
        },
      );
      if (!hasRemovedRecords && partition.log.epochs.latest === position.lastFetchedEpoch) {
        this.#backOff(followed, 'the leader reports a diverging epoch, but there is nothing to truncate');
      }
    });
  }

  /**
   * Like `#reconcile`, for a response that may remove records. If that would block the event loop, it happens later, while the partition
   * is not fetched. Calls `onTrimmed` unless the replica is rebuilt or the decision no longer applies.
   */
  #trim(followed: FollowedPartition, leader: LeaderReport, onTrimmed: () => void): void {
    const { partition } = followed;
    const { log } = partition;
    const carryOut = (step: Step): void => {
      if (this.#carryOut(followed, step) !== 'rebuild') onTrimmed();
    };
    const step = this.#decide(followed, leader, { assumesSpace: true });
    if (!this.#truncations.defers(log, step)) {
      carryOut(step);
      return;
    }
    followed.transition('beginTruncation');
    const isWanted = (): boolean =>
      !this.#isStopped && this.#isFollowed(followed) && followed.state === 'truncating' && partition.log === log;
    const decide = (): Step => this.#decide(followed, leader);
    const resume = (error: unknown): void => this.#resume(followed, 'endTruncation', error);
    this.#truncations.run({ log, isWanted, decide, carryOut, onTruncated: onTrimmed }, step).then(resume, resume);
  }

  /** Decides what a response of the leader means for the log, and does that. Throws the I/O error. */
  #reconcile(followed: FollowedPartition, leader: LeaderReport): Step['action'] {
    return this.#carryOut(followed, this.#decide(followed, leader));
  }

  #decide(followed: FollowedPartition, leader: LeaderReport, { assumesSpace = false } = {}): Step {
    const { partition } = followed;
    const { log, commits } = partition;
    const precedesFailback = mayHaveTruncatedRecords(log, followed.position);
    const isBeingRebuilt = this.#dependencies.rebuilds.isIncomplete(partition);
    return nextStep({ log, precedesFailback, isBeingRebuilt, ledFrom: commits.ledFrom, assumesSpace }, leader);
  }

  #carryOut(followed: FollowedPartition, step: Step): Step['action'] {
    if (step.action === 'rebuild') {
      followed.transition('probe');
      followed.fallBehind();
      this.#backOff(followed, 'the replica must be rebuilt', { isExpected: true });
      this.#dependencies.rebuilds.request(followed.partition, step.offset);
    } else if (step.action !== 'continue') trimLog(followed.partition.log, step);
    return step.action;
  }

  #applyMatch(
    followed: FollowedPartition,
    response: PartitionResponse,
    channel: NodeConnection,
  ): Promise<void> | undefined {
    const { records, logStartOffset } = response;
    if (this.#reconcile(followed, { kind: 'matched', startOffset: logStartOffset }) === 'rebuild') return undefined;
    if (records !== null && isCompacted(followed.partition.log, records))
      return this.#appendCompacted(followed, response, channel);
    return this.#appendRecords(followed, response);
  }

  /** What the leader has compacted away is missing from this log too. */
  #appendCompacted(
    followed: FollowedPartition,
    response: PartitionResponse,
    channel: NodeConnection,
  ): Promise<void> | undefined {
    const { log } = followed.partition;
    const knownEpoch = log.epochs.latest;
    log.markCompactedTo(response.highWatermark);
    const appended = this.#appendRecords(followed, response);
    if (log.epochs.latest === knownEpoch) return appended;
    const leader = new LeaderOffsets(followed, channel, this.#dependencies);
    return copyEpochStarts(followed, knownEpoch, leader).then(() => appended);
  }

  #appendRecords(followed: FollowedPartition, response: PartitionResponse): Promise<void> | undefined {
    const { partition, leaderEpoch } = followed;
    const { records, highWatermark } = response;
    const isFirst = followed.state === 'probing';
    followed.transition('match');
    if (isFirst) partition.log.tails.release();
    let durable: Promise<void> | undefined;
    if (records !== null && records.length > 0) {
      const outcome = appendFetched(partition.log, records, leaderEpoch);
      partition.throttle.follower?.record(records.length);
      if (!outcome.ok) {
        followed.transition('probe');
        this.#backOff(followed, outcome.message);
        return undefined;
      }
      durable = outcome.durable;
      // Without a session, the leader reads in the order of the request, and the first partitions could fill every response.
      if (!this.#session.isOpen && this.#partitions.delete(partition)) this.#partitions.set(partition, followed);
    }
    this.#followOffsets(followed, response);
    const done = durable?.catch((error: unknown) => this.#handleFailure(followed, error));
    if (this.#reconcile(followed, { kind: 'appended', highWatermark }) === 'rebuild') return undefined;
    const { nextOffset, endOffset } = partition.log;
    const flushed = this.#noteProgress(followed, { highWatermark, isFirst });
    if (flushed !== undefined) return this.#awaitBriefly(followed, flushed);
    return done === undefined || nextOffset === endOffset ? done : this.#awaitBriefly(followed, done);
  }

  /** Returns a flush that must precede the next fetch. It never rejects: after a failure, the next response tries again. */
  #noteProgress(
    followed: FollowedPartition,
    { highWatermark, isFirst }: { readonly highWatermark: Offset; readonly isFirst: boolean },
  ): Promise<void> | undefined {
    const { partition } = followed;
    const wasCaughtUp = followed.isCaughtUp;
    const requiredOffset = wasCaughtUp ? 0 : this.#dependencies.rebuilds.requiredOffset(partition);
    if (partition.log.nextOffset >= Math.max(highWatermark, requiredOffset)) followed.catchUp();
    else if (wasCaughtUp) followed.fallBehind(this.#clock.monotonicMs() + this.#dependencies.settings().lagTimeMaxMs);
    if (followed.isCaughtUp) this.#handover.offer(followed);
    else if (isFirst) this.#rejoins.onBehind(followed);
    if (followed.recordSuccess()) this.#logger.info('Replication of the partition has resumed', nameOf(partition));
    if (wasCaughtUp || !followed.isCaughtUp) return undefined;
    return this.#dependencies.rebuilds.onCaughtUp(partition)?.catch((error: unknown) => {
      followed.fallBehind();
      this.#backOff(followed, messageOf(error));
    });
  }

  /** Pauses the partition until `done`. The other partitions wait only briefly. */
  #awaitBriefly(followed: FollowedPartition, done: Promise<void>): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.after(MAX_WRITE_WAIT_MS, resolve);
      void this.#pauseFor(followed, done).then(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  #backOff(followed: FollowedPartition, reason: string, { isExpected = false } = {}): void {
    const nowMs = this.#clock.monotonicMs();
    followed.backOff(nowMs, this.#dependencies.settings().backoffMs);
    this.#updateAt(followed.retryAtMs);
    const fields = { ...nameOf(followed.partition), reason };
    const level = !isExpected && followed.shouldLog(reason, nowMs) ? 'warn' : 'debug';
    this.#logger[level]('Fetching a partition failed; retrying', fields);
  }

  /**
   * Schedules the retry of a failed partition. Otherwise it would wait until the leader responds to a request for the
   * others.
   */
  #updateAt(atMs: number): void {
    if (this.#isStopped || (this.#retry !== undefined && this.#retry.atMs <= atMs)) return;
    this.#retry?.timer.cancel();
    const timer = this.#clock.after(atMs - this.#clock.monotonicMs(), () => {
      this.#retry = undefined;
      this.#scheduleUpdate();
    });
    this.#retry = { atMs, timer };
  }

  #handleFailure(followed: FollowedPartition, error: unknown): void {
    // Deleting a topic closes its log, which fails a pending commit. A log reports its own disk errors.
    if (!this.#isFollowed(followed)) return;
    const { log } = followed.partition;
    followed.transition('probe');
    if (log.failure === undefined && (!(error instanceof SluiceError) || error.retriable)) {
      // The problem may be temporary, for example a full disk.
      this.#backOff(followed, messageOf(error));
      return;
    }
    followed.transition('stop');
    this.#logger.error('Stopped replicating the partition after an error', {
      ...nameOf(followed.partition),
      reason: messageOf(error),
    });
  }

  /** Asks the leader for the start and end of its log, and moves the end of this log into that range. */
  async #resetPosition(followed: FollowedPartition, channel: NodeConnection): Promise<void> {
    followed.transition('beginReset');
    let skipsTiered = false;
    try {
      const leader = new LeaderOffsets(followed, channel, this.#dependencies);
      const end = await leader.at(ListOffsetsTimestamp.latest);
      const start = await leader.at(ListOffsetsTimestamp.earliest);
      if (!this.#isFollowed(followed)) return;
      const failed = [end, start].find(({ errorCode }) => errorCode !== ErrorCode.NONE);
      if (failed !== undefined) {
        this.#backOff(followed, errorName(failed.errorCode));
        return;
      }
      const { log } = followed.partition;
      const from = log.endOffset;
      this.#trim(followed, { kind: 'outOfRange', startOffset: start.offset, endOffset: end.offset }, () => {
        const fields = { ...nameOf(followed.partition), from, to: log.endOffset };
        this.#logger.warn("Fetch offset is out of range; resetting it to match the leader's log", fields);
        followed.fallBehind();
        // Without a backoff, the leader could reject the same offset in a tight loop.
        if (log.endOffset === from) this.#backOff(followed, 'the leader does not have the fetch offset');
        else if (from === 0) skipsTiered = this.#dependencies.settings().startsAtLastTieredOffset;
      });
    } catch (error) {
      if (error instanceof SluiceError && !channel.open) throw error;
      this.#handleFailure(followed, error);
    } finally {
      followed.transition('endReset');
    }
    // KIP-1023: a new follower also skips uploaded records that the leader still has.
    if (skipsTiered && followed.partition.tier !== undefined) this.#startFromTier(followed);
  }

  #startFromTier(followed: FollowedPartition): void {
    followed.transition('beginReset');
    followed.fallBehind();
    this.#tierStarts.add(followed);
  }

  /** Fetches the partition again after work that ran alongside the fetches. */
  #resume(followed: FollowedPartition, event: 'endReset' | 'endTruncation', error: unknown): void {
    followed.transition(event);
    if (this.#isStopped || !this.#isFollowed(followed)) return;
    if (followed.partition.log.failure !== undefined) this.#handleFailure(followed, error);
    else if (error !== undefined) this.#backOff(followed, messageOf(error));
    this.#changed.add(followed);
    this.#sleeper.wake();
    this.#scheduleUpdate();
  }
}

function nameOf({ topic, partition }: Partition): { readonly topic: string; readonly partition: number } {
  return { topic, partition };
}
