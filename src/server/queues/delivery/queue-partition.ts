/**
 * One share group's view of a queue partition, which lives for as long as the ledger holds the group's job table. It
 * plays the role of `SharePartition`, but keeps delivery state in the queue's own log instead of the share coordinator.
 */
import type { Offset } from '../../../common/base/units.ts';
import { QueueLimit } from '../../../common/protocol/apis/queue-tags.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { SharePartitionKey } from '../../coordinator/share/share-state-store.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';
import {
  type AcknowledgementBatch,
  AcknowledgeType,
  NOT_DELIVERED,
  NOT_LEADER,
  type ShareError,
  shareError,
} from '../group-partition/acknowledgement-batches.ts';
import { Alarm } from '../group-partition/alarm.ts';
import type { AcquiredRecords, Demand, Member } from '../group-partition/group-partition.ts';
import {
  type AcknowledgeOutcome,
  type GroupPartition,
  type LostJobs,
  type QueueCalls,
  type SessionEnd,
  WaitingFetches,
} from '../group-partition/group-partition.ts';
import { AT_LIMIT, DEAD_LETTERS, NO_PERMITS, NO_RECORDS, NO_STATE, problemOf } from '../group-partition/problems.ts';
import type { QueueCounts } from '../group-partition/queue-counts.ts';
import { sizeOf } from '../group-partition/record-ranges.ts';
import { STATE_RETRY_MS } from '../group-partition/share-state-errors.ts';
import type { Ledger, Ledgers } from '../jobs/ledger-types.ts';
import { countJobs, countWithoutTable } from './count-jobs.ts';
import { type DeliveryDependencies, JobDeliveries } from './job-deliveries.ts';

export interface QueuePartitionDependencies extends DeliveryDependencies {
  readonly ledgers: Ledgers;
}

/** Equal to the highest lock limit that a group can configure. */
const MAX_OFFSETS_PER_REQUEST = 10_000;
const TOO_MANY_OFFSETS = shareError(
  ErrorCode.INVALID_REQUEST,
  `A request can claim or acknowledge at most ${MAX_OFFSETS_PER_REQUEST} jobs of a partition.`,
);
/** Kept short because the response also carries jobs from the member's other partitions. */
const MAX_LOAD_WAIT_MS = 1000;
/** Prefetching workers hit the lock limit briefly in normal operation, which should not be reported. */
const MIN_STARVING_MS = 5000;
const PASSING_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

export class QueuePartition implements GroupPartition, QueueCalls {
  readonly source: Partition;
  readonly waiting: WaitingFetches;
  readonly queue: QueueCalls = this;
  wasUsed = true;
  isClosed = false;
  error: ShareError | undefined;
  readonly #key: SharePartitionKey;
  readonly #dependencies: QueuePartitionDependencies;
  readonly #stopListening: (() => void)[];
  readonly #retryAlarm: Alarm;
  /** Calls that run in order when loading completes, before any fetch. */
  readonly #deferred = new Set<() => void>();
  #deliveries: JobDeliveries | undefined;
  #loading: Promise<Ledger | ErrorCode> | undefined;
  #mayLoad = true;
  #stateFailure: string | undefined;
  #starvingSinceMs: number | undefined;

  constructor(key: SharePartitionKey, source: Partition, dependencies: QueuePartitionDependencies) {
    this.#key = key;
    this.source = source;
    this.#dependencies = dependencies;
    this.waiting = new WaitingFetches(dependencies.clock, () => this.#deliveries?.mayDeliver() ?? true);
    this.#retryAlarm = new Alarm(dependencies.clock, () => this.verify());
    this.#stopListening = [
      source.reader.onReadable(this.waiting.wake),
      source.onLeadershipChange((isLeader) => (isLeader ? undefined : this.close())),
    ];
  }

  get isIdle(): boolean {
    const begun = (this.#deliveries?.locks.size ?? 0) + (this.#deliveries?.table.count(JobState.archiving) ?? 0);
    return this.waiting.size === 0 && this.#loading === undefined && begun === 0;
  }

  get limit(): QueueLimit {
    return this.#deliveries?.limit ?? QueueLimit.none;
  }

  get maxAttempts(): number {
    return this.#deliveries?.maxAttempts ?? 0;
  }

  verify(): void {
    if (this.isClosed || this.#mayLoad) return;
    this.#mayLoad = true;
    this.error = undefined;
    this.waiting.wake();
  }

  acquire(demand: Demand): AcquiredRecords | undefined {
    this.wasUsed = true;
    const deliveries = this.#ready();
    const acquired = deliveries && charged(demand.member, deliveries, () => deliveries.acquire(demand));
    if (this.limit !== QueueLimit.locks) this.#starvingSinceMs = undefined;
    else this.#starvingSinceMs ??= this.#dependencies.clock.monotonicMs();
    return acquired;
  }

  /** The table does not know the sizes of its jobs, so any job satisfies a fetch's minimum. */
  readableBytes(maxBytes: number): number {
    return this.#ready()?.mayDeliver() === true ? maxBytes : 0;
  }

  holdsSuspect(member: Member): boolean {
    return this.#deliveries?.locks.holdsSuspect(member) ?? false;
  }

  claimLocks(member: Member, offsets: readonly Offset[], lost: LostJobs): AcknowledgeOutcome {
    if (offsets.length > MAX_OFFSETS_PER_REQUEST) return TOO_MANY_OFFSETS;
    return this.#whenLoaded(member, ({ locks, ledger }) => {
      locks.claimLocks(member, offsets, lost);
      return offsets.length === 0 ? undefined : committed(ledger);
    });
  }

  acknowledge(member: Member, batches: readonly AcknowledgementBatch[], lost: LostJobs): AcknowledgeOutcome {
    if (batches.reduce((sum, batch) => sum + sizeOf(batch), 0) > MAX_OFFSETS_PER_REQUEST) return TOO_MANY_OFFSETS;
    if (!member.keepsLocks && this.#deliveries === undefined) return NOT_DELIVERED;
    return this.#whenLoaded(member, ({ locks, ledger }) => {
      const error = locks.acknowledge(member, batches, lost);
      const onlyRenews = batches.every((each) => each.acknowledgeTypes.every((type) => type === AcknowledgeType.renew));
      return error ?? (onlyRenews && lost.length === 0 ? undefined : committed(ledger));
    });
  }

  releaseAll(member: Member, cause: SessionEnd): void {
    const release = ({ locks }: JobDeliveries) => void locks.releaseAll(member, cause);
    if (this.#deferred.size > 0) void this.#whenLoaded(member, release);
    else if (this.#deliveries !== undefined) charged(member, this.#deliveries, release);
  }

  async describe(): Promise<QueueCounts | ErrorCode> {
    this.wasUsed = true;
    if (this.#deliveries === undefined && this.#waitsForSpace) return this.#describeWithoutDelivery();
    const ledger = this.#deliveries?.ledger ?? (await this.#load({ begins: false }));
    if (typeof ledger === 'number') return ledger;
    if (this.isClosed) return NOT_LEADER.errorCode;
    const deliveries = this.#deliveries;
    return deliveries === undefined
      ? countWithoutTable(ledger, this.#key.groupId, this.#dependencies.clock)
      : countJobs(deliveries);
  }

  async #describeWithoutDelivery(): Promise<QueueCounts | ErrorCode> {
    const key = this.#key;
    const ledger = await this.#dependencies.ledgers.of(this.source);
    if (typeof ledger === 'number') return ledger;
    if (this.isClosed) return NOT_LEADER.errorCode;
    if (this.#deliveries !== undefined) return countJobs(this.#deliveries);
    const table = new Map(ledger.tables()).get(key.groupId);
    if (table === undefined) return countWithoutTable(ledger, key.groupId, this.#dependencies.clock);
    const ignore = () => undefined;
    const deliveries = new JobDeliveries({ key, ledger, table, wake: ignore, onClosed: ignore }, this.#dependencies);
    const counts = countJobs(deliveries);
    deliveries.close();
    return counts;
  }

  /**
   * Without disk space, every change would fail and close the ledger. Jobs and dead letters would then be duplicated
   * every second, and neither retention nor DeleteRecords could free space. If there is a spare in-sync replica, the
   * write is allowed to fail, which moves leadership to that replica.
   */
  get #waitsForSpace(): boolean {
    const { log, state, commits } = this.source;
    return !log.space.allowsClaimedWrites && state.inSyncReplicas.length <= commits.effectiveMinIsr;
  }

  get problem(): Problem | undefined {
    if (this.isClosed) return undefined;
    const deliveries = this.#deliveries;
    const of = (kind: ProblemKind, message: string | undefined) =>
      message === undefined ? undefined : problemOf(kind, this.#key.groupId, this.source, message);
    return (
      of(NO_STATE, this.#stateFailure) ??
      of(NO_RECORDS, deliveries?.picker.failure) ??
      of(DEAD_LETTERS, deliveries?.archiving.problem?.message) ??
      of(NO_PERMITS, this.limit === QueueLimit.rate ? deliveries?.permits.failure : undefined) ??
      of(AT_LIMIT, this.#isStarving ? 'all record locks are in use' : undefined)
    );
  }

  get #isStarving(): boolean {
    if (this.#starvingSinceMs === undefined || this.waiting.size === 0 || this.limit !== QueueLimit.locks) return false;
    return this.#dependencies.clock.monotonicMs() - this.#starvingSinceMs >= MIN_STARVING_MS;
  }

  async copyProgress(): Promise<void> {
    await this.#deliveries?.copy.write();
  }

  /** Persisted locks remain in effect. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.error = NOT_LEADER;
    this.#mayLoad = false;
    this.#retryAlarm.close();
    for (const stop of this.#stopListening) stop();
    this.#deliveries?.close();
    this.#deliveries = undefined;
    this.#runDeferred();
  }

  #ready(): JobDeliveries | undefined {
    if (this.#deliveries === undefined && this.#mayLoad) void this.#load({ begins: true });
    return this.#deliveries;
  }

  /** If the table does not load in time, `call` never runs and the member retries. */
  #whenLoaded(member: Member, call: (deliveries: JobDeliveries) => AcknowledgeOutcome): AcknowledgeOutcome {
    this.wasUsed = true;
    const attempt = () =>
      this.#deliveries === undefined ? (this.error ?? NOT_LEADER) : charged(member, this.#deliveries, call);
    if (this.#ready() !== undefined || this.error !== undefined) return attempt();
    return new Promise((resolve) => {
      const run = (): void => {
        timer.cancel();
        this.#deferred.delete(run);
        resolve(attempt());
      };
      const timer = this.#dependencies.clock.after(MAX_LOAD_WAIT_MS, run);
      this.#deferred.add(run);
    });
  }

  #runDeferred(): void {
    for (const run of this.#deferred) run();
    this.waiting.wake();
  }

  #load(options: { readonly begins: boolean }): Promise<Ledger | ErrorCode> {
    this.#loading ??= this.#open(options).then((outcome) => {
      this.#loading = undefined;
      if (typeof outcome === 'number') {
        this.#mayLoad = false;
        this.#retryAlarm.ringIn(STATE_RETRY_MS);
      } else if (this.#deferred.size > 0) this.#ready();
      this.waiting.wake();
      return outcome;
    });
    return this.#loading;
  }

  /** As in `SharePartition`, fetches keep waiting on transient errors. The ledger reports its own problems. */
  async #open(options: { readonly begins: boolean }): Promise<Ledger | ErrorCode> {
    const key = this.#key;
    const ledger = await this.#dependencies.ledgers.of(this.source);
    if (typeof ledger === 'number') return ledger;
    if (this.#waitsForSpace) return ErrorCode.KAFKA_STORAGE_ERROR;
    const table = await ledger.table(key.groupId, options);
    if (this.isClosed) return NOT_LEADER.errorCode;
    this.#stateFailure = undefined;
    if (typeof table === 'number') return this.#noteFailure(table);
    if (table === undefined) return options.begins ? this.#noteFailure(ErrorCode.GROUP_ID_NOT_FOUND) : ledger;
    if (new Map(ledger.tables()).get(key.groupId) !== table) return NOT_LEADER.errorCode;
    const owner = { key, ledger, table, wake: this.waiting.wake, onClosed: () => this.close() };
    this.#deliveries = new JobDeliveries(owner, this.#dependencies);
    this.error = undefined;
    this.#runDeferred();
    return ledger;
  }

  #noteFailure(errorCode: ErrorCode): ErrorCode {
    if (errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) this.#stateFailure = errorName(errorCode);
    if (PASSING_ERRORS.has(errorCode)) return errorCode;
    this.error = shareError(errorCode);
    this.#runDeferred();
    return errorCode;
  }
}

/** Charges the member for the job state records that `call` writes synchronously. */
function charged<Result>(
  { quota }: Member,
  deliveries: JobDeliveries,
  call: (deliveries: JobDeliveries) => Result,
): Result {
  const { ledger } = deliveries;
  const before = ledger.stateRecordBytes;
  const result = call(deliveries);
  if (ledger.stateRecordBytes > before) quota?.charge(ledger.stateRecordBytes - before);
  return result;
}

/** After an error, the ledger is reloaded on this broker or another one. */
async function committed(ledger: Ledger): Promise<ShareError | undefined> {
  return (await ledger.committed()) === ErrorCode.NONE ? undefined : NOT_LEADER;
}
