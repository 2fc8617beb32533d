/** Writes the dead letters of a table's archiving jobs, and then makes them dead. */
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

type Cause = Pick<DeadRange, 'cause' | 'reason' | 'quota'>;

/** Of the others, only the offsets are in memory. */
const MAX_LETTERS_IN_ROUND = 1000;

export class ArchivingJobs {
  readonly #dependencies: Dependencies;
  readonly #waiting = new OffsetHeap();
  readonly #causes = new Map<Offset, Cause>();
  /** It pays for the letters whose causes have had no room, until none waits. */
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
    if (cause !== undefined && this.#causes.size < MAX_LETTERS_IN_ROUND) this.#causes.set(offset, cause);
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
      const length = Math.min(this.#waiting.size, MAX_LETTERS_IN_ROUND);
      const offsets = Array.from({ length }, () => this.#waiting.pop());
      // Otherwise the next leader could run a job that has a dead letter. An error closes the table.
      if ((await this.#dependencies.ledger.committed()) !== ErrorCode.NONE) break;
      const letters: DeadRange[] = [];
      for (const offset of offsets) {
        const letter = await this.#letterOf(offset);
        if (letter !== undefined) letters.push(letter);
      }
      await Promise.all(letters.map((letter) => this.#write(letter)));
    }
    this.#overflowQuota = undefined;
    this.#isRunning = false;
  }

  async #letterOf(offset: Offset): Promise<DeadRange | undefined> {
    const { table, settings } = this.#dependencies;
    const known = this.#causes.get(offset);
    this.#causes.delete(offset);
    const row = this.#isClosed ? undefined : table.row(offset);
    if (row?.state !== JobState.archiving) return undefined;
    const cause = known?.cause ?? (row.attempts >= maxAttemptsOf(row, settings()) ? 'delivery-limit' : 'rejected');
    // A letter without its reason is better than none.
    const reason = (known ?? (await table.details(offset).catch(() => undefined)))?.reason;
    return {
      firstOffset: offset,
      lastOffset: offset,
      deliveryCount: row.attempts,
      cause,
      reason,
      quota: known?.quota ?? this.#overflowQuota,
    };
  }

  async #write(letter: DeadRange): Promise<void> {
    const { table, writer, onDead } = this.#dependencies;
    if (!(await writer.write(letter)) || this.#isClosed) return;
    const row = table.row(letter.firstOffset);
    if (row?.state !== JobState.archiving) return;
    table.change(row.offset, { state: JobState.dead, attempts: row.attempts, losses: row.losses, timeMs: row.timeMs });
    onDead();
  }
}
