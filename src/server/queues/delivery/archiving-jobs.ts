/** Writes dead letters for a table's archiving jobs, then marks the jobs as dead. */
import { queueMicrotask } from '../../../common/base/clock.ts';
import type { Offset } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import type { DeadLetterWriter, DeadRange } from '../dead-letters/dead-letters.ts';
import type { JobTable, Ledger } from '../jobs/ledger-types.ts';
import { maxAttemptsOf } from './endings.ts';
import { OffsetHeap } from './offset-heap.ts';

interface Dependencies {
  readonly ledger: Ledger;
  readonly table: JobTable;
  readonly writer: DeadLetterWriter;
  readonly settings: () => ShareGroupSettings;
  readonly onDead: () => void;
}

type Cause = Pick<DeadRange, 'cause' | 'reason' | 'stack' | 'quota'>;

/** For jobs beyond this limit, only the offsets are kept in memory. */
const MAX_DEAD_LETTERS_IN_ROUND = 1000;

export class ArchivingJobs {
  readonly #dependencies: Dependencies;
  readonly #waiting = new OffsetHeap();
  readonly #causes = new Map<Offset, Cause>();
  /** Charged for the dead letters whose causes did not fit in `#causes`. Cleared when none are pending. */
  #overflowQuota: Cause['quota'];
  #isRunning = false;
  #isClosed = false;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  get problem(): DeadLetterWriter['problem'] {
    return this.#dependencies.writer.problem;
  }

  add(offset: Offset, cause?: Cause): void {
    this.#waiting.push(offset);
    if (cause !== undefined && this.#causes.size < MAX_DEAD_LETTERS_IN_ROUND) this.#causes.set(offset, cause);
    else this.#overflowQuota = cause?.quota ?? this.#overflowQuota;
    if (this.#isRunning) return;
    this.#isRunning = true;
    queueMicrotask(() => void this.#run());
  }

  close(): void {
    this.#isClosed = true;
    this.#dependencies.writer.close();
  }

  async #run(): Promise<void> {
    while (this.#waiting.size > 0 && !this.#isClosed) {
      const length = Math.min(this.#waiting.size, MAX_DEAD_LETTERS_IN_ROUND);
      const offsets = Array.from({ length }, () => this.#waiting.pop());
      // Commit first, or the next leader could run a job that already has a dead letter. A commit error closes the
      // table.
      if ((await this.#dependencies.ledger.committed()) !== ErrorCode.NONE) break;
      const deadLetters: DeadRange[] = [];
      for (const offset of offsets) {
        const deadLetter = await this.#deadLetterOf(offset);
        if (deadLetter !== undefined) deadLetters.push(deadLetter);
      }
      await Promise.all(deadLetters.map((deadLetter) => this.#write(deadLetter)));
    }
    this.#overflowQuota = undefined;
    this.#isRunning = false;
  }

  async #deadLetterOf(offset: Offset): Promise<DeadRange | undefined> {
    const { table, settings } = this.#dependencies;
    const known = this.#causes.get(offset);
    this.#causes.delete(offset);
    const row = this.#isClosed ? undefined : table.row(offset);
    if (row?.state !== JobState.archiving) return undefined;
    const cause = known?.cause ?? (row.attempts >= maxAttemptsOf(row, settings()) ? 'delivery-limit' : 'rejected');
    // A dead letter without a reason is better than no dead letter.
    const failure = known ?? (await table.details(offset).catch(() => undefined));
    return {
      firstOffset: offset,
      lastOffset: offset,
      deliveryCount: row.attempts,
      cause,
      reason: failure?.reason,
      stack: failure?.stack,
      quota: known?.quota ?? this.#overflowQuota,
    };
  }

  async #write(deadLetter: DeadRange): Promise<void> {
    const { table, writer, onDead } = this.#dependencies;
    if (!(await writer.write(deadLetter)) || this.#isClosed) return;
    const row = table.row(deadLetter.firstOffset);
    if (row?.state !== JobState.archiving) return;
    table.change(row.offset, { state: JobState.dead, attempts: row.attempts, losses: row.losses, timeMs: row.timeMs });
    onDead();
  }
}
