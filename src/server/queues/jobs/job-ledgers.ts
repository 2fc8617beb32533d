/** The ledgers of the queue partitions that this broker leads. They load eagerly, for schedules and retention. */
import type { Timer } from '../../../common/base/clock.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { partitionName } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { GroupStartDependencies } from './group-start.ts';
import { JobLedger } from './job-ledger.ts';
import type { Ledgers } from './ledger-types.ts';
import type { Hindrance } from './schedules.ts';
import { ROW_BYTES } from './tables.ts';

interface Entry {
  readonly ledger: JobLedger;
  readonly loading: Promise<void>;
  /** Moving a replica to another log directory replaces the log, and the new log has no retention hold. */
  readonly log: Partition['log'];
  /** The previous ledger's failure, which is reported until this ledger has loaded. */
  readonly failure: string | undefined;
}

const MAINTENANCE_MS = 1000;
const MAX_LOAD_WAIT_MS = 5000;

const NO_JOBS: ProblemKind = {
  check: 'queue-jobs',
  severity: 'error',
  summary: 'Job state cannot be read or written',
  remedy:
    'Check for free disk space, verify the disk with "sluice log verify", and check the object store with "sluice tier status". The broker retries automatically.',
};
const FULL: ProblemKind = {
  check: 'queue-full',
  severity: 'warning',
  summary: 'Queues are full: jobs with custom IDs are rejected, and other new jobs are held back',
  remedy:
    'Run more workers or delete unused groups. Alternatively, increase sluice.queue.max.jobs and --max-old-space-size in NODE_OPTIONS.',
};
const LATE: ProblemKind = {
  check: 'queue-schedules',
  severity: 'warning',
  summary: 'Scheduled jobs cannot be added to their queues',
  remedy: 'Resolve the other problems on these partitions first. The leader retries automatically.',
};
const BLOCKED: Readonly<Record<Hindrance['cause'], ProblemKind>> = {
  rights: {
    check: 'schedule-rights',
    severity: 'warning',
    summary: 'Schedules are suspended because their owners are not authorized to write to the queue',
    remedy:
      'Grant the owner Write permission on the topic, redeclare the schedule as a user who has that permission, or remove the schedule.',
  },
  quota: {
    check: 'schedule-quota',
    severity: 'warning',
    summary: 'Schedules are skipping runs because their owners exceed the producer_byte_rate quota',
    remedy: 'Increase the quota with "sluice quotas set", or schedule smaller or fewer jobs.',
  },
};

export class JobLedgers implements Ledgers {
  onLoaded: ((ledger: JobLedger) => void) | undefined;
  readonly #dependencies: GroupStartDependencies;
  readonly #entries = new Map<Partition, Entry>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(dependencies: GroupStartDependencies) {
    this.#dependencies = dependencies;
    dependencies.memory?.recountWith(() => this.#sizes());
  }

  *#sizes(): Generator<number> {
    for (const { ledger } of this.#entries.values())
      for (const { size } of ledger.state.all.values()) yield size * ROW_BYTES;
  }

  of(source: Partition): JobLedger | Promise<JobLedger | ErrorCode> {
    const entry = this.#update(source, { retries: false });
    if (entry === undefined) return Promise.resolve(this.#rejection(source)!);
    const { ledger, loading } = entry;
    if (isServing(ledger)) return ledger;
    return withTimeout(this.#dependencies.clock, MAX_LOAD_WAIT_MS, loading).then(() =>
      isServing(ledger) ? ledger : (this.#rejection(source) ?? ErrorCode.LEADER_NOT_AVAILABLE),
    );
  }

  *loaded(): Iterable<JobLedger> {
    for (const { ledger } of this.#entries.values()) if (isServing(ledger)) yield ledger;
  }

  onPartitionChanged(source: Partition): void {
    this.#update(source, { retries: false });
  }

  onPartitionRemoved(source: Partition): void {
    this.#entries.get(source)?.ledger.close();
    this.#entries.delete(source);
  }

  #rejection(source: Partition): ErrorCode | undefined {
    if (this.#isClosed || !source.isLeader) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    if (source.log.config.queue === undefined) return ErrorCode.INVALID_TOPIC_EXCEPTION;
    const { writeRejection } = source.policy;
    return writeRejection?.isTemporary ? ErrorCode.LEADER_NOT_AVAILABLE : writeRejection?.errorCode;
  }

  /** A failed ledger is reloaded only if `retries` is set. */
  #update(source: Partition, { retries }: { readonly retries: boolean }): Entry | undefined {
    if (this.#rejection(source) !== undefined) {
      this.onPartitionRemoved(source);
      return undefined;
    }
    const known = this.#entries.get(source);
    if (known?.log !== source.log) known?.ledger.close();
    const failure = known?.ledger.failure;
    if (known?.ledger.isClosed === false || (failure !== undefined && !retries)) return known;
    const ledger = new JobLedger(source, this.#dependencies);
    const entry = { ledger, loading: ledger.load(), log: source.log, failure };
    this.#entries.set(source, entry);
    void entry.loading.then(() => isServing(ledger) && this.onLoaded?.(ledger));
    this.#timer ??= this.#dependencies.clock.every(MAINTENANCE_MS, this.#maintain, { keepsProcessAlive: false });
    return entry;
  }

  readonly #maintain = (): void => {
    void TurnBudget.of(this.#dependencies.clock).map('maintaining job ledgers', [...this.#entries.keys()], (source) => {
      if (this.#entries.has(source)) this.#update(source, { retries: true })?.ledger.maintain();
    });
  };

  *problems(): Iterable<Problem> {
    for (const [{ topic, partition }, { ledger, failure }] of this.#entries) {
      const subject = partitionName(topic, partition);
      const message = ledger.failure ?? (ledger.isLoaded ? undefined : failure);
      if (message !== undefined) yield { kind: NO_JOBS, subject, failure: { message } };
      if (!isServing(ledger)) continue;
      if (!ledger.source.log.space.allowsClaimedWrites)
        yield { kind: NO_JOBS, subject, failure: { message: 'the disk is full' } };
      const { problem } = ledger.schedules;
      if (problem !== undefined) yield { kind: LATE, subject, failure: { message: problem } };
      for (const [name, { cause, message }] of ledger.schedules.hindrances())
        yield { kind: BLOCKED[cause], subject: `schedule ${name} of ${topic}`, failure: { message } };
      for (const [group, { isFull }] of ledger.tables()) {
        if (!isFull) continue;
        const message = group === null ? 'no group is consuming its jobs' : `group ${group} has too many jobs`;
        yield { kind: FULL, subject, failure: { message } };
      }
    }
  }

  stopServing(): void {
    for (const ledger of this.loaded()) ledger.writer.writePending();
    this.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const source of this.#entries.keys()) this.onPartitionRemoved(source);
  }
}

function isServing({ isLoaded, isClosed }: JobLedger): boolean {
  return isLoaded && !isClosed;
}
