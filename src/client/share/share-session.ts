/**
 * A member's share session with one broker.
 *
 * A broker answers the requests on a connection in order, so an acknowledgement would be stuck behind a long-polling
 * fetch. Acknowledgements therefore use a second connection. Both request types advance the same session epoch. If one
 * overtakes the other, the broker rejects it without side effects, and it is retried.
 *
 * Apache Kafka rechecks the epoch when it completes a fetch, and if the epoch has advanced, it drops the records from
 * the response but leaves them locked. Kafka is therefore sent one request at a time, and fetches wait only briefly
 * while there are locks to acknowledge.
 */

import { SluiceError } from '../../common/base/errors.ts';
import { backoffMs } from '../../common/base/scheduling/waiting.ts';
import { type BrokerId, partitionName } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { START_WINDOW_MS } from '../../common/protocol/apis/job-limits.ts';
import type { QueueStatus } from '../../common/protocol/apis/queue-tags.ts';
import { shareAcknowledge } from '../../common/protocol/apis/share-acknowledge.ts';
import { shareFetch } from '../../common/protocol/apis/share-fetch.ts';
import { ErrorCode, isRetriable } from '../../common/protocol/error-codes.ts';
import type { ResponseBody } from '../base/api-types.ts';
import { Contact, type Stall } from '../base/contact.ts';
import { debug } from '../base/debug.ts';
import { describeFailure } from '../base/describe-failure.ts';
import { brokerError, mayRetry } from '../base/errors.ts';
import type { Finding } from '../base/health.ts';
import { type BrokerConnection, isSluice } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { isFinal } from '../cluster/retry-policy.ts';
import { AcknowledgeType, toBatches } from './acknowledgements.ts';
import type { Acquisition } from './acquired-records.ts';
import { requireShareGroups } from './broker-support.ts';
import { FetchPace, LINGER_MS } from './fetch-pace.ts';
import {
  type Acknowledgement,
  type Claim,
  LEADER_ERRORS,
  LockedPartition,
  RECORD_ERRORS,
  type SharedPartition,
} from './locked-partition.ts';

export interface SessionSettings {
  readonly groupId: string;
  readonly memberId: string;
  readonly connectionName: string;
  /** Whether the broker enforces `maxRecords` even in the middle of a batch (KIP-1206). */
  readonly limitsRecords: boolean;
  /** Whether queue leaders persist the member's locks, so that it can reclaim them after an outage. */
  readonly keepsLocks?: boolean;
  readonly maxWaitMs: number;
  readonly maxBytes: number;
}

type FetchResponse = ResponseBody<typeof shareFetch>;
export type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

export interface SessionHost {
  wakeUp(): void;
  onAcquired(partition: LockedPartition, acquisition: Acquisition): void;
  /** The session stops fetching the partition until it is assigned again. */
  onPartitionError(partition: SharedPartition, response: PartitionResponse, whole: FetchResponse): void;
  /** Called when a long poll returned no records because of `limit`, which is a `QueueLimit`. */
  onStarved(partition: SharedPartition, limit: number): void;
  /** Called when the broker is unreachable, since its partitions may have new leaders. */
  onUnreachable(): void;
  fail(error: unknown): void;
}

type ConnectionPurpose = 'fetch' | 'acknowledge';
type Sent = Map<LockedPartition, Acknowledgement[]>;
interface Request {
  readonly epoch: number;
  readonly sent: Sent;
  /** Whether another request was in flight when this one was sent. */
  readonly mayOvertake: boolean;
}

const READ_ERRORS: ReadonlySet<string> = new Set(['KAFKA_STORAGE_ERROR', 'CORRUPT_MESSAGE', 'UNKNOWN_SERVER_ERROR']);
const OPEN = 0;
const CLOSE = -1;
const MAX_EPOCH = 2 ** 31 - 1;
/** After this many consecutive epoch rejections, the session is reopened, which preserves its locks. */
const MAX_REJECTED_EPOCHS = 8;
/** How long an acknowledgement can wait behind a fetch on Apache Kafka. */
const BRIEF_WAIT_MS = 20;
/** A broker whose response is this late may be hung. */
const OVERDUE_MS = 1000;
/** Used until a response reports the group's lock duration. */
const DEFAULT_LOCK_MS = 30_000;
/** Jobs are renewed this often because renewals carry progress updates, and their responses report cancellations. */
const RENEW_JOBS_MS = 1000;

export class ShareSession {
  readonly partitions = new Map<string, LockedPartition>();
  /** Whether the last fetch returned as many records as requested. If so, the next fetch does not long-poll. */
  hasBacklog = true;
  /** The number of records that the in-flight fetch is expected to return. */
  expectedRecords = 0;
  lockMs = DEFAULT_LOCK_MS;
  readonly #cluster: Cluster;
  readonly #broker: BrokerId;
  readonly #settings: SessionSettings;
  readonly #host: SessionHost;
  readonly #connections: Record<ConnectionPurpose, BrokerConnection | undefined> = {
    fetch: undefined,
    acknowledge: undefined,
  };
  /** Whether each connection is connecting, waiting for a response, or backing off after a failure. */
  readonly #isBusy: Record<ConnectionPurpose, boolean> = { fetch: false, acknowledge: false };
  readonly #contact = new Contact();
  readonly #pace = new FetchPace();
  #isLingering = false;
  /** After a claim, the member fetches again only once the leader has confirmed the outcomes of its earlier jobs. */
  #isCatchingUp = false;
  #requestsInFlight = 0;
  #isOnSluice = false;
  #isFetching = false;
  #fetchOverdueAtMs = Infinity;
  #acknowledgeOverdueAtMs = Infinity;
  #isOpen = false;
  #isClosed = false;
  #nextEpoch = OPEN;
  #rejectedEpochs = 0;
  #failures = 0;

  constructor(cluster: Cluster, broker: BrokerId, settings: SessionSettings, host: SessionHost) {
    this.#cluster = cluster;
    this.#broker = broker;
    this.#settings = settings;
    this.#host = host;
  }

  want(partition: SharedPartition): void {
    const key = keyOf(partition.topicId, partition.partition);
    const known = this.partitions.getOrInsertComputed(
      key,
      () => new LockedPartition(partition, () => this.#host.wakeUp()),
    );
    known.isWanted = true;
  }

  /** Transfers the locks of a queue partition to the session with its new leader. */
  moveTo(next: ShareSession, { topicId, partition }: SharedPartition): void {
    const key = keyOf(topicId, partition);
    const moving = this.partitions.get(key);
    if (next === this || !moving?.isQueue) return;
    const rest = new LockedPartition(moving, () => this.#host.wakeUp());
    rest.hasMoved = true;
    rest.isInSession = moving.isInSession;
    this.partitions.set(key, rest);
    moving.interrupt('the partition leader changed');
    moving.fetches.onSuccess();
    next.partitions.get(key)?.loseAll('the partition has since had a different leader');
    next.partitions.set(key, moving);
    next.lockMs = this.lockMs;
  }

  outage(nowMs: number): Finding | undefined {
    return this.#contact.outage(nowMs, `broker ${this.#broker}`, this.#settings.maxWaitMs);
  }

  stall(nowMs: number, action: string): Stall | undefined {
    return this.#contact.stall(nowMs, action, this.#settings.maxWaitMs);
  }

  acknowledgementStalls(nowMs: number): (Stall | undefined)[] {
    return [...this.partitions.values()].map(({ topic, contact, hasUnconfirmed }) => {
      // Acknowledgements are dropped with their locks, as after a leader change.
      if (!hasUnconfirmed && (contact.failure === undefined || mayRetry(contact.failure))) contact.reset();
      return contact.stall(nowMs, `acknowledge the records of topic ${topic}`);
    });
  }

  get wantsRecords(): boolean {
    return this.#some((each) => each.isWanted);
  }

  get canFetch(): boolean {
    return !this.#isBusy.fetch && !this.#isLingering && !this.#mustCatchUp() && this.wantsRecords;
  }

  #mustCatchUp(): boolean {
    this.#isCatchingUp &&= this.#some((each) => each.hasUnconfirmed && !each.isSuspended);
    return this.#isCatchingUp;
  }

  /** Whether a fetch that may still return records is in flight. */
  get isFetching(): boolean {
    return this.#isFetching;
  }

  get isAcknowledging(): boolean {
    return this.#requestsInFlight > 0 || this.#some((each) => each.hasAcknowledgements);
  }

  /** Sends any requests that are due. If `maxRecords` is 0, no records are fetched. */
  send(maxRecords: number): void {
    if (this.#isClosed || this.#isLingering) return;
    this.#checkConnection();
    const hasAcknowledgements = this.#some((each) => each.canAcknowledge);
    const mustClaim = this.#some((each) => each.isWanted && each.holdsJobs && (each.needsClaim || !this.#isOpen));
    if (!this.#isOpen) {
      const isDue = maxRecords > 0 || hasAcknowledgements || mustClaim;
      if (isDue && this.#requestsInFlight === 0 && this.#isReady('fetch'))
        void this.#fetch(mustClaim ? 0 : maxRecords, false);
      return;
    }
    if (mustClaim && this.#isReady('fetch')) void this.#fetch(0, false);
    if (!this.#isOnSluice && this.#requestsInFlight > 0) return;
    const fetches = maxRecords > 0 && this.#isReady('fetch');
    const acknowledges = hasAcknowledgements && !this.#isBusy.acknowledge;
    const isAnsweredSoon = this.hasBacklog || this.#pace.lingers;
    const isCombined = fetches && acknowledges && isAnsweredSoon && !this.#some((each) => !each.fitsIntoFetch);
    if (acknowledges && !isCombined && this.#isReady('acknowledge')) void this.#acknowledge();
    if (fetches && (this.#isOnSluice || isCombined || !hasAcknowledgements)) void this.#fetch(maxRecords, isCombined);
  }

  /** Drops expired locks. With `renews`, also renews locks that are past a third of their duration. */
  checkLocks(nowMs: number, renews: boolean): void {
    this.#checkConnection();
    if (!this.wantsRecords) this.#contact.reset();
    if (this.#isFetching && nowMs > this.#fetchOverdueAtMs) {
      // Do not let this broker hold up the others, which may lead its partitions by now.
      this.expectedRecords = 0;
      this.#host.onUnreachable();
      this.#host.wakeUp();
    }
    if (nowMs > this.#acknowledgeOverdueAtMs) this.#host.onUnreachable();
    for (const partition of this.partitions.values()) {
      const ageMs = Math.min(this.lockMs / 3, partition.isQueue ? RENEW_JOBS_MS : Infinity);
      partition.checkLocks(nowMs, renews ? nowMs + this.lockMs - ageMs : -Infinity);
    }
  }

  /** Closes the session. If the request fails, the broker closes the session when the connection closes. */
  async close(timeoutMs: number): Promise<void> {
    const connection = this.#isOpen && !this.#isFetching ? this.#connections.fetch : undefined;
    this.#isClosed = true;
    this.#lose('the consumer is closed');
    const { groupId, memberId } = this.#settings;
    const body = { groupId, memberId, shareSessionEpoch: CLOSE, topics: [] };
    await connection?.request(shareAcknowledge, body, { timeoutMs }).catch(() => undefined);
  }

  #some(test: (partition: LockedPartition) => boolean): boolean {
    for (const partition of this.partitions.values()) if (test(partition)) return true;
    return false;
  }

  /**
   * When the connection that opened the session closes, the broker releases the member's records, and its jobs soon
   * after.
   */
  #checkConnection(): void {
    if (this.#connections.fetch?.usable !== false) return;
    this.#connections.fetch = undefined;
    this.#lose('the connection to the broker was closed');
    // A hung request on the other connection would delay the claim.
    if (this.#some((each) => each.holdsJobs)) void this.#connections.acknowledge?.close(0);
    this.#host.wakeUp();
  }

  #lose(why: string): void {
    this.#isOpen = false;
    for (const partition of this.partitions.values()) {
      if (this.#isClosed) partition.loseAll(why);
      else partition.interrupt(why);
    }
  }

  /** Whether a request can be sent immediately. If there is no connection for this purpose, starts connecting. */
  #isReady(purpose: ConnectionPurpose): boolean {
    if (this.#isBusy[purpose]) return false;
    if (this.#connections[purpose]?.usable === true) return true;
    void this.#occupy(purpose, async () => {
      const connection = await this.#cluster.connection(this.#broker, `${this.#settings.connectionName}-${purpose}`);
      requireShareGroups(connection);
      // Keep this connection authenticated, because the locks would be lost if it closed.
      if (purpose === 'fetch') connection.keepLoggedIn();
      this.#connections[purpose] = connection;
      this.#isOnSluice = isSluice(connection);
      return false;
    });
    return false;
  }

  /** Marks a connection as busy during `work`, and during a backoff afterwards if `work` fails or resolves to true. */
  async #occupy(purpose: ConnectionPurpose, work: () => Promise<boolean>): Promise<void> {
    this.#isBusy[purpose] = true;
    let pauses = true;
    this.#contact.onAttempt(this.#cluster.dependencies.clock.monotonicMs());
    try {
      pauses = await work();
      this.#contact.onSuccess();
    } catch (error) {
      // While the application wants no records, nothing retries a fetch.
      this.#contact.onFailure(error, this.#cluster.retryDeadlineMs());
      if (this.#isClosed) return;
      debug?.(
        `group ${this.#settings.groupId}: a ${purpose} request to broker ${this.#broker} failed: ${describeFailure(error)}`,
      );
      if (isFinal(error)) return this.#host.fail(error);
      this.#host.onUnreachable();
    }
    const free = (): void => {
      this.#isBusy[purpose] = false;
      this.#host.wakeUp();
    };
    if (!pauses) return free();
    const { options, dependencies } = this.#cluster;
    const delayMs = backoffMs(options.backoff, ++this.#failures, dependencies.random);
    debug?.(
      `group ${this.#settings.groupId}: next ${purpose} request to broker ${this.#broker} in ${Math.round(delayMs)} ms`,
    );
    dependencies.clock.after(delayMs, free, { keepsProcessAlive: false });
    this.#host.wakeUp();
  }

  #begin(withAcknowledgements: boolean): Request {
    const sent: Sent = new Map();
    for (const partition of withAcknowledgements ? this.partitions.values() : []) {
      if (!partition.canAcknowledge) continue;
      const nowMs = this.#cluster.dependencies.clock.monotonicMs();
      partition.contact.onAttempt(nowMs);
      sent.set(partition, partition.take(nowMs));
    }
    const epoch = this.#isOpen ? this.#nextEpoch : OPEN;
    this.#nextEpoch = after(epoch);
    return { epoch, sent, mayOvertake: this.#requestsInFlight++ > 0 };
  }

  /** If the connection fails, the acknowledgements are retried for as long as their locks are valid. */
  async #response<T>({ sent }: Request, response: Promise<T>): Promise<T> {
    try {
      return await response;
    } catch (error) {
      for (const { contact } of sent.keys()) contact.onFailure(error);
      this.#repeat(sent);
      throw error;
    } finally {
      this.#requestsInFlight--;
    }
  }

  #repeat(sent: Sent): void {
    for (const [partition, acknowledgements] of sent) partition.repeat(acknowledgements);
    if (this.#isClosed) this.#lose('the consumer is closed');
  }

  #fetch(maxRecords: number, withAcknowledgements: boolean): Promise<void> {
    return this.#occupy('fetch', async () => {
      const connection = this.#connections.fetch!;
      const request = this.#begin(withAcknowledgements);
      const claims = this.#beginClaims(request.epoch);
      const maxWaitMs = claims.size > 0 ? 0 : this.#maxWaitMs();
      const timeoutMs = this.#cluster.options.connection.requestTimeoutMs + maxWaitMs;
      const body = this.#fetchBody(request, claims, { maxRecords, maxWaitMs });
      this.#isFetching = true;
      const sentMs = this.#cluster.dependencies.clock.monotonicMs();
      this.#fetchOverdueAtMs = sentMs + maxWaitMs + OVERDUE_MS;
      this.expectedRecords = this.hasBacklog ? maxRecords : 0;
      let response: FetchResponse;
      try {
        response = await this.#response(request, connection.request(shareFetch, body, { timeoutMs }));
      } finally {
        this.#isFetching = false;
        this.expectedRecords = 0;
      }
      if (response.errorCode !== ErrorCode.NONE) {
        this.#noteFetch(response, false);
        return this.#onRejected(request, response);
      }
      if (request.epoch === OPEN) this.#isOpen = !this.#isClosed;
      const pauses = this.#onAccepted(request, response.acquisitionLockTimeoutMs, (partition) => {
        const found = findPartition(response.responses, partition);
        return (
          found && {
            errorCode: found.acknowledgeErrorCode,
            errorMessage: found.acknowledgeErrorMessage,
            queue: found.queue,
          }
        );
      });
      for (const { topicId, partitions } of body.topics) {
        for (const each of partitions) this.partitions.get(keyOf(topicId, each.partitionIndex))!.isInSession = true;
      }
      for (const { topicId, partitions } of body.forgottenTopicsData) {
        for (const each of partitions) this.partitions.get(keyOf(topicId, each))!.isInSession = false;
      }
      this.#noteFetch(response, maxRecords > 0);
      this.#confirmClaims(claims, response);
      const count = this.#isClosed ? 0 : this.#readRecords(response, sentMs + START_WINDOW_MS);
      if (maxRecords > 0) this.#onFetched(count, maxRecords);
      if (maxWaitMs > 0 && count === 0) this.#reportLimits(response);
      return pauses;
    });
  }

  /** A response omits the partitions with nothing to report. They work if they are in the session and were asked for records. */
  #noteFetch(response: FetchResponse, askedForRecords: boolean): void {
    if (response.errorCode === ErrorCode.INVALID_SHARE_SESSION_EPOCH) return;
    for (const each of this.partitions.values()) {
      if (!each.isWanted) continue;
      const result = response.errorCode === ErrorCode.NONE ? findPartition(response.responses, each) : response;
      if (result !== undefined && result.errorCode !== ErrorCode.NONE) {
        each.fetches.onAttempt(this.#cluster.dependencies.clock.monotonicMs());
        each.fetches.onFailure(
          brokerError(result.errorCode, partitionName(each.topic, each.partition), result.errorMessage),
        );
      } else if (each.isInSession && (askedForRecords || !isReadError(each.fetches.failure))) each.fetches.onSuccess();
    }
  }

  /** Even an empty claim is useful: it releases the jobs in a response that was lost. */
  #beginClaims(epoch: number): Map<LockedPartition, Claim> {
    const claims = new Map<LockedPartition, Claim>();
    if (!this.#settings.keepsLocks) return claims;
    for (const each of this.partitions.values()) {
      if (epoch === OPEN) each.requireClaim();
      if (each.isWanted && each.needsClaim && (this.#isOnSluice || each.isQueue)) claims.set(each, each.beginClaim());
    }
    return claims;
  }

  #confirmClaims(claims: ReadonlyMap<LockedPartition, Claim>, { responses }: FetchResponse): void {
    for (const [partition, claim] of claims) {
      const found = findPartition(responses, partition);
      if (found !== undefined && found.errorCode !== ErrorCode.NONE) continue;
      claim.confirm(found?.queue ?? null, this.#cluster.dependencies.clock.monotonicMs() + this.lockMs);
      this.#isCatchingUp ||= partition.holdsJobs;
    }
  }

  #onFetched(count: number, maxRecords: number): void {
    const { clock } = this.#cluster.dependencies;
    this.hasBacklog = count >= maxRecords;
    if (!this.#some((each) => each.isQueue)) return;
    this.#pace.onResponse(count, this.hasBacklog, clock.monotonicMs());
    if (!this.#pace.lingers) return;
    this.#isLingering = true;
    clock.after(LINGER_MS, () => {
      this.#isLingering = false;
      this.#host.wakeUp();
    });
  }

  #reportLimits({ responses }: FetchResponse): void {
    for (const partition of this.partitions.values()) {
      const limit = findPartition(responses, partition)?.queue?.limit;
      if (limit) this.#host.onStarved(partition, limit);
    }
  }

  #maxWaitMs(): number {
    // Acknowledgements cannot be sent before the session is open, so the request that opens it does not wait.
    if (this.hasBacklog || !this.#isOpen) return 0;
    const mayWait = this.#isOnSluice || !this.#some(({ locks }) => locks.size > 0);
    return Math.min(this.#settings.maxWaitMs, mayWait ? Infinity : BRIEF_WAIT_MS);
  }

  #fetchBody(
    { epoch, sent }: Request,
    claims: ReadonlyMap<LockedPartition, Claim>,
    { maxRecords, maxWaitMs }: { maxRecords: number; maxWaitMs: number },
  ) {
    const { groupId, memberId, maxBytes, limitsRecords, keepsLocks = false } = this.#settings;
    const all = [...this.partitions.values()];
    if (epoch === OPEN) for (const each of all) each.isInSession = false;
    const named = all.filter(
      (each) => sent.has(each) || claims.has(each) || (maxRecords > 0 && each.isWanted && !each.isInSession),
    );
    const forgotten = all.filter((each) => each.isInSession && !each.isWanted);
    return {
      groupId,
      memberId,
      shareSessionEpoch: epoch,
      maxWaitMs,
      minBytes: 1,
      maxBytes,
      maxRecords,
      batchSize: maxRecords,
      shareAcquireMode: limitsRecords ? 1 : 0,
      topics: byTopic(named, (each) => withBatches(each, sent, claims.get(each))),
      keepsLocks,
      forgottenTopicsData: byTopic(forgotten, ({ partition }) => partition),
    };
  }

  /** Returns the number of acquired offsets. */
  #readRecords(response: FetchResponse, startByMs: number): number {
    const expiresAtMs = this.#cluster.dependencies.clock.monotonicMs() + this.lockMs;
    let count = 0;
    for (const { topicId, partitions } of response.responses) {
      for (const each of partitions) {
        const partition = this.partitions.get(keyOf(topicId, each.partitionIndex));
        if (partition === undefined || partition.hasMoved) continue;
        partition.isQueue ||= each.queue !== null;
        partition.maxAttempts = each.queue?.maxAttempts || partition.maxAttempts;
        partition.isOnSluice = this.#isOnSluice;
        if (each.errorCode !== ErrorCode.NONE) {
          if (LEADER_ERRORS.has(each.errorCode)) partition.interrupt('the broker is no longer the partition leader');
          // The leader may have locked jobs that this response omits.
          else partition.requireClaim();
          partition.isWanted = false;
          this.#host.onPartitionError(partition, each, response);
        } else if (each.acquiredRecords.length > 0) {
          for (const { firstOffset, lastOffset } of each.acquiredRecords) count += lastOffset - firstOffset + 1;
          const bytes = each.records ?? Buffer.alloc(0);
          this.#host.onAcquired(partition, { bytes, ranges: each.acquiredRecords, expiresAtMs, startByMs });
        }
      }
    }
    return count;
  }

  #acknowledge(): Promise<void> {
    return this.#occupy('acknowledge', async () => {
      const request = this.#begin(true);
      const { epoch, sent } = request;
      const { groupId, memberId } = this.#settings;
      const body = {
        groupId,
        memberId,
        shareSessionEpoch: epoch,
        isRenewAck: sent.values().some(([first]) => first?.type === AcknowledgeType.RENEW),
        topics: byTopic([...sent.keys()], (each) => withBatches(each, sent)),
      };
      // Send renewals on the fetch connection if it is free. A worker that is busy with long jobs does not fetch, so
      // the broker would otherwise close that connection as idle and release its locks.
      const purpose = body.isRenewAck && !this.#isBusy.fetch ? 'fetch' : 'acknowledge';
      this.#acknowledgeOverdueAtMs = this.#cluster.dependencies.clock.monotonicMs() + OVERDUE_MS;
      const response = await this.#response(
        request,
        this.#connections[purpose]!.request(shareAcknowledge, body),
      ).finally(() => {
        this.#acknowledgeOverdueAtMs = Infinity;
      });
      if (response.errorCode !== ErrorCode.NONE) return this.#onRejected(request, response);
      return this.#onAccepted(request, response.acquisitionLockTimeoutMs, (partition) =>
        findPartition(response.responses, partition),
      );
    });
  }

  /** Returns whether to back off before the next request. */
  #onAccepted(request: Request, lockMs: number, resultOf: (partition: SharedPartition) => Result | undefined): boolean {
    this.#rejectedEpochs = 0;
    // The rejection of an earlier request may have rewound the epoch.
    if (this.#nextEpoch === request.epoch) this.#nextEpoch = after(request.epoch);
    if (lockMs > 0) this.lockMs = lockMs;
    const renewedUntilMs = this.#cluster.dependencies.clock.monotonicMs() + this.lockMs;
    let pauses = false;
    for (const [partition, acknowledgements] of request.sent) {
      const { errorCode, errorMessage, queue = null } = resultOf(partition) ?? MISSING_RESULT;
      if (errorCode === ErrorCode.NONE) partition.confirm(acknowledgements, renewedUntilMs, queue);
      else if (partition.reject(acknowledgements, errorCode, errorMessage)) pauses = true;
      this.#noteResult(partition, acknowledgements, { errorCode, errorMessage });
    }
    if (this.#isClosed) this.#lose('the consumer is closed');
    if (!pauses) this.#failures = 0;
    return pauses;
  }

  #noteResult(
    partition: LockedPartition,
    [first]: readonly Acknowledgement[],
    { errorCode, errorMessage }: Result,
  ): void {
    const { contact } = partition;
    if (errorCode === ErrorCode.NONE || RECORD_ERRORS.has(errorCode)) {
      if (first?.type !== AcknowledgeType.RENEW || !partition.hasUnconfirmedOutcome) contact.onSuccess();
      return;
    }
    const error = brokerError(errorCode, partitionName(partition.topic, partition.partition), errorMessage);
    debug?.(`group ${this.#settings.groupId}: an acknowledgment failed: ${describeFailure(error)}`);
    // After an error that is not retried, the records are held up until their locks expire.
    contact.onFailure(error, mayRetry(error) ? Infinity : this.#cluster.dependencies.clock.monotonicMs() + this.lockMs);
  }

  /** Returns whether to back off before the next request. */
  #onRejected({ epoch, sent, mayOvertake }: Request, { errorCode, errorMessage }: Result): boolean {
    this.#repeat(sent);
    if (errorCode === ErrorCode.INVALID_SHARE_SESSION_EPOCH) {
      if (mayOvertake && ++this.#rejectedEpochs <= MAX_REJECTED_EPOCHS) {
        this.#nextEpoch = Math.min(this.#nextEpoch, epoch);
        return false;
      }
      this.#isOpen = false;
      return epoch === OPEN;
    }
    for (const [partition, acknowledgements] of sent)
      this.#noteResult(partition, acknowledgements, { errorCode, errorMessage });
    if (errorCode === ErrorCode.SHARE_SESSION_NOT_FOUND) this.#lose('the broker closed the share session');
    this.#isOpen = false;
    if (!isRetriable(errorCode as ErrorCode))
      throw brokerError(errorCode, `group ${this.#settings.groupId}`, errorMessage);
    return true;
  }
}

interface Result {
  readonly errorCode: number;
  readonly errorMessage: string | null;
  readonly queue?: QueueStatus | null;
}

const MISSING_RESULT: Result = {
  errorCode: ErrorCode.UNKNOWN_SERVER_ERROR,
  errorMessage: 'the partition is missing from the response',
};

/** Only a fetch of records shows that such an error is over. A claim is enough for the errors of a leader change. */
function isReadError(error: unknown): boolean {
  return error instanceof SluiceError && READ_ERRORS.has(error.code);
}

function after(epoch: number): number {
  return epoch === MAX_EPOCH ? 1 : epoch + 1;
}

function keyOf(topicId: Uuid, partition: number): string {
  return `${topicId}:${partition}`;
}

function withBatches(partition: LockedPartition, sent: Sent, claim?: Claim) {
  return {
    partitionIndex: partition.partition,
    acknowledgementBatches: toBatches(sent.get(partition) ?? []),
    heldOffsets: claim?.offsets ?? null,
  };
}

function byTopic<T>(
  partitions: readonly LockedPartition[],
  toEntry: (partition: LockedPartition) => T,
): { topicId: Uuid; partitions: T[] }[] {
  const topics = new Map<Uuid, { topicId: Uuid; partitions: T[] }>();
  for (const each of partitions) {
    const topic = topics.getOrInsertComputed(each.topicId, () => ({ topicId: each.topicId, partitions: [] }));
    topic.partitions.push(toEntry(each));
  }
  return [...topics.values()];
}

function findPartition<P extends { readonly partitionIndex: number }>(
  topics: readonly { readonly topicId: Uuid; readonly partitions: readonly P[] }[],
  { topicId, partition }: SharedPartition,
): P | undefined {
  return topics.find((each) => each.topicId === topicId)?.partitions.find((each) => each.partitionIndex === partition);
}
