/** Decides when this broker makes an automatic backup, and reports the age of the last one. */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import type { Feature } from '../../broker/features/feature.ts';
import { type Failure, failureOf, type Problem, type ProblemKind } from '../../system/problem.ts';

export interface ScheduleDependencies {
  readonly clock: Clock;
  /** 0 if there are no automatic backups. */
  intervalMs(): number;
  /** Whether this is the one broker that makes them. */
  isResponsible(): boolean;
  backUp(signal: AbortSignal, onSaved: (cutAt: Timestamp, missing?: readonly string[]) => void): Promise<void>;
}

const OLD_BACKUP: ProblemKind = {
  check: 'backup-age',
  severity: 'warning',
  summary: 'Automatic backups are late or incomplete',
  remedy:
    'Backups need a reachable object store, a leader for each partition, and brokers that authenticate to each other as super users. Use sluice.backup.exclude.topics to skip topics, or sluice.backup.interval.ms=0 to disable backups.',
};
const CHECK_MS = 500;
const MAX_RETRY_BACKOFF_MS = 30_000;
/** Ensures that a broker that restarts more often than the backup interval still takes backups. */
const MAX_FIRST_DELAY_MS = 300_000;
const LATE_INTERVALS = 3;
/** Time to release the lock, which the next broker would otherwise have to wait for. */
const MAX_CLOSE_MS = 1000;

export class BackupSchedule implements Feature {
  readonly #dependencies: ScheduleDependencies;
  #timer: Timer | undefined;
  #run: { readonly stop: AbortController; readonly ended: Promise<void> } | undefined;
  /** When the broker or its last backup started. */
  #beganMs = 0;
  #maxDelayMs = MAX_FIRST_DELAY_MS;
  /**
   * When the last backup was taken. Until the store has been checked, when this broker became responsible. Undefined
   * unless this broker is responsible.
   */
  #savedAt: Timestamp | undefined;
  /** What is missing from the latest backup. */
  #missing: readonly string[] = [];
  #failing: { readonly sinceMs: number; readonly failure: Failure } | undefined;

  constructor(dependencies: ScheduleDependencies) {
    this.#dependencies = dependencies;
  }

  /** Undefined unless this broker is responsible. */
  get age(): { readonly ms: number; readonly maxMs: number } | undefined {
    const { clock, intervalMs } = this.#dependencies;
    if (this.#savedAt === undefined) return undefined;
    return { ms: Math.max(0, clock.wallMs() - this.#savedAt), maxMs: LATE_INTERVALS * intervalMs() };
  }

  start(): void {
    const { clock } = this.#dependencies;
    this.#beganMs = clock.monotonicMs();
    this.#timer = clock.every(CHECK_MS, () => this.#check(), { keepsProcessAlive: false });
    this.#check();
  }

  *problems(): Iterable<Problem> {
    const [age, failing] = [this.age, this.#failing];
    if (age !== undefined && this.#missing.length > 0)
      yield { kind: OLD_BACKUP, subject: 'the newest backup', failure: { message: this.#missing.join(' ') } };
    const keepsFailing =
      failing !== undefined && this.#dependencies.clock.monotonicMs() - failing.sinceMs > (age?.maxMs ?? 0);
    if (age === undefined || (age.ms <= age.maxMs && !keepsFailing)) return;
    const reason = failing?.failure.message ?? 'the next backup is not complete yet';
    const message = `changes from at least the last ${Math.floor(age.ms / 60_000)} minutes are not backed up: ${reason}`;
    yield { kind: OLD_BACKUP, subject: 'the cluster', failure: { message } };
  }

  stopServing(): void {
    this.#timer?.cancel();
    this.#run?.stop.abort();
  }

  async close(): Promise<void> {
    this.stopServing();
    if (this.#run !== undefined) await withTimeout(this.#dependencies.clock, MAX_CLOSE_MS, this.#run.ended);
  }

  #check(): void {
    const { clock, intervalMs, isResponsible } = this.#dependencies;
    if (intervalMs() === 0 || !isResponsible()) {
      this.#run?.stop.abort();
      this.#savedAt = this.#failing = undefined;
      return;
    }
    this.#savedAt ??= clock.wallMs();
    const delayMs = Math.min(intervalMs(), this.#maxDelayMs);
    if (this.#run !== undefined || clock.monotonicMs() - this.#beganMs < delayMs) return;
    this.#beganMs = clock.monotonicMs();
    const stop = new AbortController();
    this.#run = { stop, ended: this.#backUp(stop.signal) };
  }

  async #backUp(signal: AbortSignal): Promise<void> {
    try {
      await this.#dependencies.backUp(signal, (cutAt, missing = []) => {
        this.#missing = missing;
        this.#savedAt = cutAt;
      });
      this.#failing = undefined;
      this.#maxDelayMs = Infinity;
    } catch (error) {
      this.#maxDelayMs = MAX_RETRY_BACKOFF_MS;
      this.#failing = { sinceMs: this.#failing?.sinceMs ?? this.#beganMs, failure: failureOf(error) };
    }
    this.#run = undefined;
  }
}
