/**
 * Manages the fetches from one broker. The long poll has its own connection and fetch session, and covers all
 * partitions that are ready when it is sent. Ending it early would mean closing the connection and authenticating
 * again, so a partition that becomes ready later is served by short fetches until the next long poll includes it. Short
 * fetches never wait on the broker, so they can use the client's shared connection.
 */
import type { Timer } from '../../../common/base/clock.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { brokerError } from '../../base/errors.ts';
import { hasNewLeader, refreshLeaders, STALL_MS } from '../../cluster/stalled-leader.ts';
import {
  type FetchLimits,
  type FetchResponse,
  type FetchTarget,
  fetchBody,
  maxFetchVersion,
  type PendingFetch,
} from './fetch-request.ts';
import type { FetchResponses } from './fetch-responses.ts';
import { FetchSession, withoutSession } from './fetch-session.ts';
import type { FetchContext } from './position-recovery.ts';

/**
 * How long other partitions wait for a fetch that should return immediately. One combined request is cheaper than two.
 */
const PROMPT_RESPONSE_MS = 50;
/** The backoff between short fetches grows while they return no records. */
const MIN_BACKOFF_MS = 4;
const MAX_BACKOFF_MS = 100;
const BACKOFF_GROWTH = 1.25;
/** A long poll may take this much longer than `maxWaitMs`, even if the request timeout is shorter. */
const LONG_POLL_MARGIN_MS = 5000;

export class BrokerFetches {
  readonly #broker: BrokerId;
  readonly #context: FetchContext;
  readonly #responses: FetchResponses;
  readonly #afterResponse: () => void;
  readonly #session = new FetchSession();
  #longPoll: PendingFetch | undefined;
  #shortFetch: PendingFetch | undefined;
  /** A short fetch before this time would make the broker mute the shared connection (KIP-219). */
  #throttledUntilMs = 0;
  /** Whether a long poll has succeeded since the last failure. */
  #isHealthy = false;

  constructor(broker: BrokerId, context: FetchContext, responses: FetchResponses, afterResponse: () => void) {
    this.#broker = broker;
    this.#context = context;
    this.#responses = responses;
    this.#afterResponse = afterResponse;
  }

  /** Maximum total size of the responses in flight. */
  get expectedBytes(): number {
    return (this.#longPoll?.limits.maxBytes ?? 0) + (this.#shortFetch?.limits.maxBytes ?? 0);
  }

  /** Fetches these partitions if a request is due. Returns when to call again, or Infinity to wait for a response. */
  send(ready: readonly FetchTarget[], limits: FetchLimits, nowMs: number): number {
    const isLongPoll = this.#longPoll === undefined;
    if (!isLongPoll && this.#shortFetch !== undefined) return Infinity;
    const awaitedUntilMs = (this.#longPoll ?? this.#shortFetch)?.awaitedUntilMs ?? nowMs;
    if (awaitedUntilMs > nowMs) return awaitedUntilMs;
    const targets = isLongPoll ? ready : ready.filter((each) => !this.#isWatched(each));
    const dueAtMs = isLongPoll ? nowMs : Math.max(shortFetchDueAtMs(targets), this.#throttledUntilMs);
    if (dueAtMs > nowMs) return dueAtMs;
    const waitMs = targets.some(expectsRecords) ? PROMPT_RESPONSE_MS : 0;
    this.#start({ broker: this.#broker, isLongPoll, targets, limits, awaitedUntilMs: nowMs + waitMs }, nowMs);
    return Infinity;
  }

  async closeSession(): Promise<void> {
    const { cluster, options } = this.#context;
    const last = this.#session.close();
    if (last === undefined || cluster.closing.aborted) return;
    const connection = await cluster.connection(this.#broker);
    await connection.request(fetch, fetchBody(last, { ...options, maxWaitMs: 0, minBytes: 0 }));
  }

  /**
   * After a seek or a rebalance, the long poll may already be waiting at this offset, in which case the next record
   * completes it.
   */
  #isWatched(target: FetchTarget): boolean {
    return target.position.endOffset >= 0 && this.#session.has(target);
  }

  #start(pending: PendingFetch, nowMs: number): void {
    if (pending.isLongPoll) this.#longPoll = pending;
    else this.#shortFetch = pending;
    for (const { position, topic } of pending.targets) {
      position.request = pending;
      position.topicId = topic.id;
      position.shortFetches = pending.isLongPoll ? 0 : position.shortFetches + 1;
      position.requestedAtMs = nowMs;
    }
    const stallChecks = this.#watch(pending);
    this.#request(pending).then(
      (response) => {
        stallChecks.cancel();
        if (pending.isLongPoll) this.#isHealthy = true;
        const targets = this.#finish(pending);
        if (this.#context.isStopped()) return;
        this.#responses.onResponse(pending, targets, response);
        this.#afterResponse();
      },
      (error: unknown) => {
        stallChecks.cancel();
        if (pending.isLongPoll) this.#session.onFailure();
        this.#responses.onFailure(this.#finish(pending), error, this.#isHealthy);
        this.#isHealthy = false;
        this.#context.wakeUp();
      },
    );
  }

  #watch(pending: PendingFetch): Timer {
    const { cluster, options } = this.#context;
    const { clock } = cluster.dependencies;
    const onStall = (): void => {
      if (this.#context.isStopped()) return;
      timer = clock.after(STALL_MS, onStall);
      void this.#releaseMovedPartitions(pending);
    };
    let timer = clock.after((pending.isLongPoll ? options.maxWaitMs : 0) + STALL_MS, onStall);
    return { cancel: () => timer.cancel() };
  }

  /** Partitions with a new leader stop waiting for a stalled fetch. If its response does arrive, they ignore it. */
  async #releaseMovedPartitions(pending: PendingFetch): Promise<void> {
    const { cluster } = this.#context;
    await refreshLeaders(cluster, this.#broker, this.#context.positions());
    for (const { position, topic } of pending.targets) {
      if (position.request !== pending || !hasNewLeader(cluster, topic, position.partition)) continue;
      position.request = undefined;
      position.preferredReplica = -1;
    }
    this.#context.wakeUp();
  }

  /** Returns the targets that no later request has taken over. */
  #finish(pending: PendingFetch): readonly FetchTarget[] {
    if (pending.isLongPoll) this.#longPoll = undefined;
    else this.#shortFetch = undefined;
    const targets = pending.targets.filter(({ position }) => position.request === pending);
    for (const { position } of targets) position.request = undefined;
    return targets;
  }

  async #request({ broker, isLongPoll, targets, limits }: PendingFetch): Promise<FetchResponse | undefined> {
    const { cluster, options, counters } = this.#context;
    const { clock } = cluster.dependencies;
    const { maxBytes, partitionMaxBytes } = limits;
    const body = isLongPoll
      ? fetchBody(this.#session.request(targets, partitionMaxBytes), { ...options, maxBytes })
      : fetchBody(withoutSession(targets, partitionMaxBytes), { ...options, maxBytes, maxWaitMs: 0 });
    const connection = await cluster.connection(broker, isLongPoll ? options.connectionName : undefined);
    const sentMs = clock.monotonicMs();
    const { requestTimeoutMs } = cluster.options.connection;
    const longPollMs = options.maxWaitMs + Math.min(requestTimeoutMs, LONG_POLL_MARGIN_MS);
    const timeoutMs = Math.max(requestTimeoutMs, isLongPoll ? longPollMs : 0);
    const response = await connection.request(fetch, body, { timeoutMs, atMostVersion: maxFetchVersion(targets) });
    counters.fetches++;
    counters.fetchMs += clock.monotonicMs() - sentMs;
    counters.throttleMs += response.throttleTimeMs;
    if (response.throttleTimeMs > 0) this.#throttledUntilMs = clock.monotonicMs() + response.throttleTimeMs;
    if (isLongPoll && this.#session.onResponse(response)) return undefined;
    if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, `fetching from broker ${broker}`);
    return response;
  }
}

function expectsRecords({ position }: FetchTarget): boolean {
  return position.next < position.endOffset && position.emptyResponses === 0;
}

function shortFetchDueAtMs(targets: readonly FetchTarget[]): number {
  let dueAtMs = Infinity;
  for (const { position } of targets) {
    const { shortFetches, requestedAtMs } = position;
    const backoffMs =
      shortFetches === 0 ? 0 : Math.min(MAX_BACKOFF_MS, MIN_BACKOFF_MS * BACKOFF_GROWTH ** (shortFetches - 1));
    dueAtMs = Math.min(dueAtMs, requestedAtMs + backoffMs);
  }
  return dueAtMs;
}
