/**
 * Acquires records for a share group member. It tracks the assignment and partition leaders, and divides the number of
 * records that the application wants among the brokers. Like the regular consumer's fetcher, it runs in passes at the
 * end of an event loop turn, so that many acknowledgements are batched into one request.
 */

import type { Timer } from '../../common/base/clock.ts';
import type { SluiceError } from '../../common/base/errors.ts';
import { backoffMs, sleep, withTimeout } from '../../common/base/scheduling/waiting.ts';
import { type BrokerId, partitionName } from '../../common/base/units.ts';
import { newUuid } from '../../common/base/uuid.ts';
import { QueueLimit } from '../../common/protocol/apis/queue-tags.ts';
import { ErrorCode, isRetriable } from '../../common/protocol/error-codes.ts';
import type { RecordCursor } from '../../common/records/record-cursor.ts';
import { Contact, type Stall } from '../base/contact.ts';
import { debug } from '../base/debug.ts';
import { describeFailure } from '../base/describe-failure.ts';
import { asSluiceError, brokerError, clientClosed } from '../base/errors.ts';
import type { Finding } from '../base/health.ts';
import type { StallSource } from '../base/outage-log.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { isFinal } from '../cluster/retry-policy.ts';
import type { FetchedBatch } from '../consumer/fetching/fetched-batch.ts';
import { readAcquired } from './acquired-records.ts';
import { LEADER_ERRORS, type LockedPartition, type SharedPartition } from './locked-partition.ts';
import type { RecordLock } from './record-lock.ts';
import { type Assignment, ShareMember } from './share-member.ts';
import { type SessionHost, type SessionSettings, ShareSession } from './share-session.ts';

export interface FetcherSettings extends Omit<SessionSettings, 'memberId' | 'connectionName'> {
  readonly topics: readonly string[];
  readonly renewsLocks: boolean;
  /** Asks a Sluice coordinator to start new topics at the earliest offset, unless the group's config says otherwise. */
  readonly startsAtEarliest?: boolean;
  /** See `setDefaultStart`. A queue has set up its group already. */
  readonly setsDefaultStart?: boolean;
}

export interface RecordReceiver {
  /** Whether records are waiting for something other than the application. If so, their locks are renewed meanwhile. */
  isHeldUp?(): boolean;
  /** How many more records the application can accept now. */
  wanted(): number;
  onRecord(batch: FetchedBatch, cursor: RecordCursor, lock: RecordLock): void;
  /** Called after the last record of a response. */
  onRecordsEnd(): void;
  /** Called once. The receiver then closes the fetcher. */
  onFailure(error: SluiceError): void;
}

const CHECK_LOCKS_MS = 100;
/**
 * The timeout for each closing step: sending the last acknowledgements, then ending the sessions and the membership.
 */
const CLOSE_TIMEOUT_MS = 5000;
/** The backoff for leader discovery resets after this long without a failure. */
const CALM_MS = 5000;
/**
 * After the event loop was blocked: the time allowed for reading pending responses, and the timeout for the brokers.
 */
const READ_BACKLOG_MS = 10;
const CATCH_UP_TIMEOUT_MS = 2000;

/** Warnings for the limits that the user did not set deliberately, as opposed to pausing or a rate limit. */
const LIMIT_WARNINGS: ReadonlyMap<number, string> = new Map([
  [
    QueueLimit.locks,
    "its workers hold the maximum number of locks. Increase the group's share.partition.max.record.locks",
  ],
  [QueueLimit.tableFull, "the leader's job table is full. Cancel jobs, or increase the topic's sluice.queue.max.jobs"],
]);

let fetchers = 0;

export class ShareFetcher {
  readonly memberId: string;
  readonly #cluster: Cluster;
  readonly #settings: FetcherSettings & SessionSettings;
  readonly #receiver: RecordReceiver;
  readonly #member: ShareMember;
  readonly #sessions = new Map<BrokerId, ShareSession>();
  readonly #lockTimer: Timer;
  readonly #warnedCodes = new Set<number>();
  readonly #warnedLimits = new Set<number>();
  /** Conditions that `close` and `stopFetching` wait for. Each pass checks them. */
  #waiters: { readonly isMet: () => boolean; readonly resolve: () => void }[] = [];
  #assignment: Assignment = [];
  /** Tracks how long some partition has had no known leader. */
  readonly #leaders = new Contact();
  #routings = 0;
  #routeTimer: Timer | undefined;
  #routeFailures = 0;
  #routeFailedMs = -Infinity;
  #firstSession = 0;
  #isPassDue = false;
  #isStopped = false;
  /** Set after a failure, and in the last step of closing. */
  #hasEnded = false;
  #leaving: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** Joins the group immediately. */
  constructor(cluster: Cluster, settings: FetcherSettings, receiver: RecordReceiver) {
    const { clock, random } = cluster.dependencies;
    this.memberId = newUuid(random);
    this.#cluster = cluster;
    this.#settings = { ...settings, memberId: this.memberId, connectionName: `share-${++fetchers}` };
    this.#receiver = receiver;
    this.#member = new ShareMember(cluster, this.#settings);
    cluster.outages?.watch(this.#stalls);
    this.#lockTimer = clock.every(CHECK_LOCKS_MS, () => this.#checkLocks());
    this.#member
      .run((assignment) => {
        debug?.(
          `group ${settings.groupId}: assigned ${assignment.reduce((sum, { partitions }) => sum + partitions.length, 0)} partitions`,
        );
        this.#assignment = assignment;
        void this.#route(false);
      })
      .catch((error: unknown) => this.#fail(error));
  }

  /** Undefined until the member has joined. */
  get assignedPartitions(): number | undefined {
    if (!this.#member.hasJoined) return undefined;
    return this.#assignment.reduce((sum, { partitions }) => sum + partitions.length, 0);
  }

  outage(nowMs: number): Finding | undefined {
    const ofBrokers = [...this.#sessions.values()].map((session) => session.outage(nowMs));
    return (
      this.#member.outage(nowMs) ?? ofBrokers.find(Boolean) ?? this.#leaders.outage(nowMs, 'the leader of a partition')
    );
  }

  /** Errors in responses. A busy member may not fetch again for a long time. */
  fetchStalls(nowMs: number): (Stall | undefined)[] {
    return this.#partitions().map(({ fetches }) => fetches.stallOnDemand(nowMs, this.#fetchAction()));
  }

  #fetchAction(): string {
    return `fetch the records of group ${this.#settings.groupId}`;
  }

  acknowledgementStalls(nowMs: number): (Stall | undefined)[] {
    return [...this.#sessions.values()].flatMap((session) => session.acknowledgementStalls(nowMs));
  }

  /** A member that is stopping needs only its acknowledgements. */
  readonly #stalls: StallSource = (nowMs) => {
    if (this.#isStopped) return this.acknowledgementStalls(nowMs);
    const action = this.#fetchAction();
    return [
      ...[...this.#sessions.values()].map((session) => session.stall(nowMs, action)),
      ...this.fetchStalls(nowMs),
      this.#leaders.stall(nowMs, action),
      this.#member.stall(nowMs),
      ...this.acknowledgementStalls(nowMs),
    ];
  };

  /** Resolves when the application has acknowledged all the records that it holds. */
  whenAcknowledged(timeoutMs: number): Promise<void> {
    const holdsRecords = ({ locks }: LockedPartition): boolean => locks.values().some(({ isHeld }) => isHeld);
    return this.#until(() => !this.#partitions().some(holdsRecords), timeoutMs);
  }

  readonly wakeUp = (): void => {
    if (this.#isPassDue) return;
    this.#isPassDue = true;
    this.#cluster.dependencies.clock.afterTurn(this.#pass);
  };

  /**
   * Brokers with a backlog respond immediately, so the demand is divided among them. Every other broker gets a long
   * poll, because the next record may arrive on any of them. If several return records, the application gets more than
   * it wanted.
   */
  readonly #pass = (): void => {
    this.#isPassDue = false;
    const sessions = [...this.#sessions.values()];
    const wanted = this.#isStopped ? 0 : this.#receiver.wanted();
    const active = sessions.filter((each) => each.wantsRecords);
    const backlogShare = Math.ceil(wanted / Math.max(1, active.filter((each) => each.hasBacklog).length));
    let left = sessions.reduce((rest, each) => rest - each.expectedRecords, wanted);
    // Rotate the first broker, so that every broker gets a turn when demand is low.
    const first = this.#firstSession;
    for (let index = 0; index < sessions.length; index++) {
      const session = sessions[(first + index) % sessions.length]!;
      let maxRecords = 0;
      if (wanted > 0 && session.canFetch) {
        maxRecords = session.hasBacklog ? Math.min(left, backlogShare) : Math.ceil(wanted / active.length);
        if (session.hasBacklog && maxRecords > 0) {
          left -= maxRecords;
          this.#firstSession = (first + index + 1) % sessions.length;
        }
      }
      if (!this.#hasEnded) session.send(Math.max(0, maxRecords));
    }
    if (this.#waiters.length > 0) this.#resolveWaiters();
  };

  #resolveWaiters(): void {
    const met = this.#waiters.filter(({ isMet }) => this.#hasEnded || isMet());
    this.#waiters = this.#waiters.filter((each) => !met.includes(each));
    for (const { resolve } of met) resolve();
  }

  #untilNoSession(test: (session: ShareSession) => boolean, timeoutMs: number): Promise<void> {
    return this.#until(() => !this.#sessions.values().some(test), timeoutMs);
  }

  async #until(isMet: () => boolean, timeoutMs: number): Promise<void> {
    const met = new Promise<void>((resolve) => this.#waiters.push({ isMet, resolve }));
    this.wakeUp();
    await withTimeout(this.#cluster.dependencies.clock, timeoutMs, met);
    this.#waiters = this.#waiters.filter((each) => each.isMet !== isMet);
  }

  #partitions(): LockedPartition[] {
    return [...this.#sessions.values()].flatMap((session) => [...session.partitions.values()]);
  }

  /** Renews all locks, and resolves when the brokers have confirmed the renewals and all acknowledgements. */
  async catchUp(): Promise<void> {
    const { clock } = this.#cluster.dependencies;
    await sleep(clock, READ_BACKLOG_MS);
    for (const partition of this.#partitions()) partition.checkLocks(clock.monotonicMs(), Infinity);
    await this.#until(
      () => !this.#partitions().some((each) => each.hasUnconfirmed && !each.isSuspended),
      CATCH_UP_TIMEOUT_MS,
    );
  }

  /** Waits for up to one lock duration until the leaders have confirmed every completed job. */
  confirmSuccesses(): Promise<void> {
    const lockMs = Math.max(0, ...[...this.#sessions.values()].map((session) => session.lockMs));
    return this.#until(() => !this.#partitions().some((each) => each.hasUnconfirmedSuccess), lockMs);
  }

  /** A member that has stopped fetching still tracks the leaders of the jobs that it holds. */
  get #followsLeaders(): boolean {
    return !this.#isStopped || (!this.#hasEnded && this.#partitions().some((each) => each.holdsJobs));
  }

  #checkLocks(): void {
    if (this.#cluster.closing.aborted) this.#fail(clientClosed());
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const renewsLocks = this.#settings.renewsLocks || this.#receiver.isHeldUp?.() === true;
    for (const session of this.#sessions.values()) session.checkLocks(nowMs, renewsLocks);
    if (this.#waiters.length > 0) this.#resolveWaiters();
  }

  /** Assigns each partition to the session with its leader. */
  async #route(refreshes: boolean): Promise<void> {
    const routing = ++this.#routings;
    const routes: [BrokerId, SharedPartition][] = [];
    let missingLeader: SluiceError | undefined;
    // Include partitions with held jobs, because a rejoining member briefly has no assignment.
    const held = this.#partitions().filter((each) => each.holdsJobs && !this.#isAssigned(each));
    const wanted = [
      ...this.#assignment,
      ...held.map(({ topicId, partition }) => ({ topicId, partitions: [partition] })),
    ];
    try {
      for (const { topicId, partitions } of wanted) {
        let topic = await this.#cluster.topicWithId(topicId);
        if (refreshes && topic !== undefined) {
          await this.#cluster.fetchMetadata([topic.name]);
          topic = await this.#cluster.topicWithId(topicId);
        }
        for (const partition of partitions) {
          const leader = topic?.partitions[partition]?.leader ?? -1;
          if (topic === undefined) missingLeader = brokerError(ErrorCode.UNKNOWN_TOPIC_ID, `topic ${topicId}`);
          else if (leader < 0)
            missingLeader = brokerError(ErrorCode.LEADER_NOT_AVAILABLE, partitionName(topic.name, partition));
          else routes.push([leader, { topic: topic.name, topicId, partition }]);
        }
      }
    } catch (error) {
      if (isFinal(error)) return this.#fail(error);
      const fetched = this.#partitions().filter(({ isWanted }) => isWanted);
      return fetched.length < (this.assignedPartitions ?? 0) ? this.#onNoLeader(error) : this.#routeLater();
    }
    if (routing !== this.#routings || !this.#followsLeaders) return;
    for (const partition of this.#partitions()) {
      partition.isWanted = false;
      const id = this.#cluster.lastKnownTopic(partition.topic)?.id ?? partition.topicId;
      if (id !== partition.topicId && !this.#isAssigned(partition)) partition.loseAll('its topic was deleted');
    }
    for (const [leader, partition] of routes) {
      const next = this.#sessionAt(leader);
      for (const session of this.#sessions.values()) session.moveTo(next, partition);
      next.want(partition);
    }
    // These have another leader, are no longer assigned, or count as having no leader.
    for (const { isWanted, fetches } of this.#partitions()) if (!isWanted) fetches.onSuccess();
    if (missingLeader === undefined) this.#leaders.onSuccess();
    else this.#onNoLeader(missingLeader);
    this.wakeUp();
  }

  #onNoLeader(error: unknown): void {
    this.#leaders.onAttempt(this.#cluster.dependencies.clock.monotonicMs());
    this.#leaders.onFailure(error);
    this.#routeLater();
  }

  #isAssigned({ topicId, partition }: SharedPartition): boolean {
    return this.#assignment.some((each) => each.topicId === topicId && each.partitions.includes(partition));
  }

  #routeLater(): void {
    if (this.#routeTimer !== undefined || !this.#followsLeaders) return;
    const { clock, random } = this.#cluster.dependencies;
    if (clock.monotonicMs() - this.#routeFailedMs > CALM_MS) this.#routeFailures = 0;
    this.#routeFailedMs = clock.monotonicMs();
    this.#routeTimer = clock.after(backoffMs(this.#cluster.options.backoff, ++this.#routeFailures, random), () => {
      this.#routeTimer = undefined;
      void this.#route(true);
    });
  }

  #sessionAt(broker: BrokerId): ShareSession {
    return this.#sessions.getOrInsertComputed(
      broker,
      () => new ShareSession(this.#cluster, broker, this.#settings, this.#host),
    );
  }

  readonly #host: SessionHost = {
    wakeUp: this.wakeUp,
    onAcquired: (partition, acquisition) => {
      readAcquired(partition, acquisition, this.#cluster.log, (batch, cursor, lock) =>
        this.#receiver.onRecord(batch, cursor, lock),
      );
      this.#receiver.onRecordsEnd();
    },
    onPartitionError: ({ topic, partition }, { errorCode, errorMessage, currentLeader }, { nodeEndpoints }) => {
      const error = brokerError(errorCode, partitionName(topic, partition), errorMessage);
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return this.#fail(error);
      const isExpected = isRetriable(errorCode as ErrorCode) || LEADER_ERRORS.has(errorCode);
      debug?.(`group ${this.#settings.groupId}: a fetch failed: ${describeFailure(error)}`);
      if (!isExpected && this.#cluster.outages === undefined && !this.#warnedCodes.has(errorCode)) {
        this.#warnedCodes.add(errorCode);
        this.#cluster.log.warn(
          `group ${this.#settings.groupId} failed to fetch and will keep retrying: ${error.message}`,
        );
      }
      const hint = { topic, partition, leader: currentLeader.leaderId, leaderEpoch: currentLeader.leaderEpoch };
      const endpoints = nodeEndpoints.map(({ nodeId: id, host, port, rack }) => ({ id, host, port, rack }));
      if (LEADER_ERRORS.has(errorCode) && this.#cluster.learnLeader(hint, endpoints)) void this.#route(false);
      else this.#routeLater();
    },
    onStarved: ({ topic, partition }, limit) => {
      const why = LIMIT_WARNINGS.get(limit);
      if (why === undefined || this.#warnedLimits.has(limit)) return;
      this.#warnedLimits.add(limit);
      this.#cluster.log.warn(
        `group ${this.#settings.groupId} cannot receive more jobs from ${partitionName(topic, partition)} because ${why}.`,
      );
    },
    onUnreachable: () => this.#routeLater(),
    fail: (error) => this.#fail(error),
  };

  #fail(error: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#isStopped = true;
    this.wakeUp();
    if (this.#closing === undefined) this.#receiver.onFailure(asSluiceError(error));
  }

  /**
   * Resolves when no more records can arrive. A pending fetch cannot be canceled without ending the session, which
   * would release the locks on the records being processed. The member leaves the group immediately, so that its
   * partitions are reassigned while it finishes.
   */
  stopFetching(timeoutMs: number = Infinity): Promise<void> {
    this.#stop();
    const limitMs = Math.min(timeoutMs, this.#settings.maxWaitMs + CLOSE_TIMEOUT_MS);
    return this.#untilNoSession((session) => session.isFetching, limitMs);
  }

  #stop(): void {
    this.#isStopped = true;
    this.#leaving ??= this.#member.leave(CLOSE_TIMEOUT_MS);
  }

  /** Sends the last acknowledgements, releases all other records, and leaves the group. It never rejects. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#stop();
    // Release explicitly, because closing a session does not release the records of partitions that have left it.
    for (const { locks } of this.#partitions()) {
      for (const lock of [...locks.values()]) {
        if (this.#settings.keepsLocks) lock.handBack();
        else lock.release(undefined, undefined);
        lock.lose('the consumer is closed');
      }
    }
    await this.#untilNoSession((session) => session.isAcknowledging, CLOSE_TIMEOUT_MS);
    this.#hasEnded = true;
    this.#cluster.outages?.unwatch(this.#stalls);
    this.#lockTimer.cancel();
    this.#routeTimer?.cancel();
    this.#resolveWaiters();
    const sessions = [...this.#sessions.values()];
    await Promise.all([...sessions.map((each) => each.close(CLOSE_TIMEOUT_MS)), this.#leaving]);
    const { connectionName } = this.#settings;
    await Promise.all(
      ['fetch', 'acknowledge'].map((purpose) => this.#cluster.closeConnections(`${connectionName}-${purpose}`)),
    );
  }
}
