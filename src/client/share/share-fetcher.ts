/**
 * Acquires records for a member of a share group: it follows the assignment and the leaders, and divides the number of records
 * that the program wants among the brokers. Like the consumer's fetcher it works in passes at the end of a turn, so that many
 * acknowledgements become one request.
 */
import type { Timer } from '../../base/clock.ts';
import { getOrCreate } from '../../base/collections/maps.ts';
import type { SluiceError } from '../../base/errors.ts';
import { backoffMs, withTimeout } from '../../base/scheduling/waiting.ts';
import { type BrokerId, partitionName } from '../../base/units.ts';
import { newUuid } from '../../base/uuid.ts';
import { ErrorCode, isRetriable } from '../../protocol/error-codes.ts';
import type { RecordCursor } from '../../records/record-cursor.ts';
import type { Cluster } from '../cluster.ts';
import { warn } from '../consumer/consumer-events.ts';
import type { FetchedBatch } from '../consumer/fetched-batch.ts';
import { asSluiceError, brokerError, clientClosed, mayRetry } from '../errors.ts';
import { readAcquired } from './acquired-records.ts';
import { LEADER_ERRORS, type SharedPartition } from './locked-partition.ts';
import type { RecordLock } from './record-lock.ts';
import { type Assignment, ShareMember } from './share-member.ts';
import { type SessionHost, type SessionSettings, ShareSession } from './share-session.ts';

export interface FetcherSettings extends Omit<SessionSettings, 'memberId' | 'connectionName'> {
  readonly topics: readonly string[];
  readonly renewsLocks: boolean;
}

export interface RecordReceiver {
  /** Whether records wait for something else than the program. Their locks are renewed meanwhile. */
  isHeldUp?(): boolean;
  /** How many more records the program can take now. */
  wanted(): number;
  onRecord(batch: FetchedBatch, cursor: RecordCursor, lock: RecordLock): void;
  /** Called after the records of a response. */
  onRecordsEnd(): void;
  /** Called once. The receiver then closes the fetcher. */
  onFailure(error: SluiceError): void;
}

const CHECK_LOCKS_MS = 100;
/** For each step of closing: the last acknowledgements, and the end of sessions and membership. */
const CLOSE_TIMEOUT_MS = 5000;
/** The search for leaders starts with the shortest backoff again after this time without a failure. */
const CALM_MS = 5000;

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
  /** Conditions that `close` and `stopFetching` wait for. Each pass checks them. */
  #waiters: { readonly isMet: () => boolean; readonly resolve: () => void }[] = [];
  #assignment: Assignment = [];
  #routings = 0;
  #routeTimer: Timer | undefined;
  #routeFailures = 0;
  #routeFailedMs = -Infinity;
  #firstSession = 0;
  #isPassDue = false;
  #isStopped = false;
  #hasFailed = false;
  #leaving: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** Joins the group at once. */
  constructor(cluster: Cluster, settings: FetcherSettings, receiver: RecordReceiver) {
    const { clock, random } = cluster.dependencies;
    this.memberId = newUuid(random);
    this.#cluster = cluster;
    this.#settings = { ...settings, memberId: this.memberId, connectionName: `share-${++fetchers}` };
    this.#receiver = receiver;
    this.#member = new ShareMember(cluster, this.#settings);
    this.#lockTimer = clock.every(CHECK_LOCKS_MS, () => this.#checkLocks());
    this.#member
      .run((assignment) => {
        this.#assignment = assignment;
        void this.#route(false);
      })
      .catch((error: unknown) => this.#fail(error));
  }

  readonly wakeUp = (): void => {
    if (this.#isPassDue) return;
    this.#isPassDue = true;
    this.#cluster.dependencies.clock.afterTurn(this.#pass);
  };

  /**
   * Brokers with a backlog respond at once, so they divide what is wanted. Every other broker gets a fetch that waits, because
   * the next record may arrive at any of them. If several do, the program gets more than it wanted.
   */
  readonly #pass = (): void => {
    this.#isPassDue = false;
    const sessions = [...this.#sessions.values()];
    const wanted = this.#isStopped ? 0 : this.#receiver.wanted();
    const active = sessions.filter((each) => each.wantsRecords);
    const backlogShare = Math.ceil(wanted / Math.max(1, active.filter((each) => each.hasBacklog).length));
    let left = sessions.reduce((rest, each) => rest - each.expectedRecords, wanted);
    // The first broker changes, so that all get their turn if little is wanted.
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
      if (!this.#hasFailed) session.send(Math.max(0, maxRecords));
    }
    if (this.#waiters.length > 0) this.#resolveWaiters();
  };

  #resolveWaiters(): void {
    const met = this.#waiters.filter(({ isMet }) => this.#hasFailed || isMet());
    this.#waiters = this.#waiters.filter((each) => !met.includes(each));
    for (const { resolve } of met) resolve();
  }

  #untilNoSession(test: (session: ShareSession) => boolean, timeoutMs: number): Promise<void> {
    const isMet = (): boolean => ![...this.#sessions.values()].some(test);
    const met = new Promise<void>((resolve) => this.#waiters.push({ isMet, resolve }));
    this.wakeUp();
    return withTimeout(this.#cluster.dependencies.clock, timeoutMs, met);
  }

  #checkLocks(): void {
    if (this.#cluster.closing.aborted) this.#fail(clientClosed());
    const nowMs = this.#cluster.dependencies.clock.monotonicMs();
    const renewsLocks = this.#settings.renewsLocks || this.#receiver.isHeldUp?.() === true;
    for (const session of this.#sessions.values()) session.checkLocks(nowMs, renewsLocks);
    if (this.#waiters.length > 0) this.#resolveWaiters();
  }

  /** Gives each assigned partition to the session at its leader. */
  async #route(refreshes: boolean): Promise<void> {
    const routing = ++this.#routings;
    const routes: [BrokerId, SharedPartition][] = [];
    let isComplete = true;
    try {
      for (const { topicId, partitions } of this.#assignment) {
        let topic = await this.#cluster.topicWithId(topicId);
        if (refreshes && topic !== undefined) {
          await this.#cluster.fetchMetadata([topic.name]);
          topic = await this.#cluster.topicWithId(topicId);
        }
        for (const partition of partitions) {
          const leader = topic?.partitions[partition]?.leader ?? -1;
          if (topic === undefined || leader < 0) isComplete = false;
          else routes.push([leader, { topic: topic.name, topicId, partition }]);
        }
      }
    } catch (error) {
      return mayRetry(error) ? this.#routeLater() : this.#fail(error);
    }
    if (routing !== this.#routings || this.#isStopped) return;
    for (const session of this.#sessions.values()) {
      for (const partition of session.partitions.values()) partition.isWanted = false;
    }
    for (const [leader, partition] of routes) this.#sessionAt(leader).want(partition);
    if (!isComplete) this.#routeLater();
    this.wakeUp();
  }

  #routeLater(): void {
    if (this.#routeTimer !== undefined || this.#isStopped) return;
    const { clock, random } = this.#cluster.dependencies;
    if (clock.monotonicMs() - this.#routeFailedMs > CALM_MS) this.#routeFailures = 0;
    this.#routeFailedMs = clock.monotonicMs();
    this.#routeTimer = clock.after(backoffMs(this.#cluster.options.backoff, ++this.#routeFailures, random), () => {
      this.#routeTimer = undefined;
      void this.#route(true);
    });
  }

  #sessionAt(broker: BrokerId): ShareSession {
    return getOrCreate(
      this.#sessions,
      broker,
      () => new ShareSession(this.#cluster, broker, this.#settings, this.#host),
    );
  }

  readonly #host: SessionHost = {
    wakeUp: this.wakeUp,
    onAcquired: (partition, acquisition) => {
      readAcquired(partition, acquisition, (batch, cursor, lock) => this.#receiver.onRecord(batch, cursor, lock));
      this.#receiver.onRecordsEnd();
    },
    onPartitionError: ({ topic, partition }, { errorCode, errorMessage, currentLeader }, { nodeEndpoints }) => {
      const error = brokerError(errorCode, partitionName(topic, partition), errorMessage);
      if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED) return this.#fail(error);
      const isExpected = isRetriable(errorCode as ErrorCode) || LEADER_ERRORS.has(errorCode);
      if (!isExpected && !this.#warnedCodes.has(errorCode)) {
        this.#warnedCodes.add(errorCode);
        warn(`group ${this.#settings.groupId} cannot fetch, and keeps trying: ${error.message}`);
      }
      const hint = { topic, partition, leader: currentLeader.leaderId, leaderEpoch: currentLeader.leaderEpoch };
      const endpoints = nodeEndpoints.map(({ nodeId: id, host, port, rack }) => ({ id, host, port, rack }));
      if (LEADER_ERRORS.has(errorCode) && this.#cluster.learnLeader(hint, endpoints)) void this.#route(false);
      else this.#routeLater();
    },
    onUnreachable: () => this.#routeLater(),
    fail: (error) => this.#fail(error),
  };

  #fail(error: unknown): void {
    if (this.#hasFailed) return;
    this.#hasFailed = true;
    this.#isStopped = true;
    this.wakeUp();
    if (this.#closing === undefined) this.#receiver.onFailure(asSluiceError(error));
  }

  /**
   * Resolves when no more records can arrive. A waiting fetch cannot be cancelled without ending the session, and with it
   * the locks of the records in hand. The member leaves at once, so that its partitions go to others while it finishes.
   */
  stopFetching(timeoutMs: number = Infinity): Promise<void> {
    this.#stop();
    const limitMs = Math.min(timeoutMs, this.#settings.maxWaitMs + CLOSE_TIMEOUT_MS);
    return this.#untilNoSession((session) => session.isFetching, limitMs);
  }

  #stop(): void {
    this.#isStopped = true;
    this.#routeTimer?.cancel();
    this.#leaving ??= this.#member.leave(CLOSE_TIMEOUT_MS);
  }

  /** Sends the last acknowledgements, releases all other records, and leaves the group. It never rejects. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    this.#stop();
    const sessions = [...this.#sessions.values()];
    // The end of a session would not release the records of partitions that have left it.
    for (const { locks } of sessions.flatMap((session) => [...session.partitions.values()])) {
      for (const lock of [...locks.values()]) {
        lock.release(undefined, undefined);
        lock.lose('the consumer is closed');
      }
    }
    await this.#untilNoSession((session) => session.isAcknowledging, CLOSE_TIMEOUT_MS);
    this.#lockTimer.cancel();
    await Promise.all([...sessions.map((each) => each.close(CLOSE_TIMEOUT_MS)), this.#leaving]);
    const { connectionName } = this.#settings;
    await Promise.all(
      ['fetch', 'acknowledge'].map((lane) => this.#cluster.closeConnections(`${connectionName}-${lane}`)),
    );
  }
}
