/**
 * The waits that flush.messages causes. All appends that arrive before a commit begins share it. A commit goes through the directory's
 * journal if it can, and otherwise fsyncs the log's own batches. Neither waits for the files that recovery rebuilds.
 */
import type { Offset } from '../../../common/base/units.ts';
import { SharedTask } from '../files/shared-task.ts';
import type { Uses } from './log-context.ts';
import type { LogDurability } from './log-durability.ts';
import type { LogHealth } from './log-health.ts';
import type { LogJournal } from './log-journal.ts';
import type { StagedWrites } from './staged-writes.ts';

interface CommitParts extends Uses<'clock' | 'offsets' | 'fsyncWaits'> {
  readonly health: LogHealth;
  readonly staged: StagedWrites;
  readonly journal: LogJournal;
  readonly durability: LogDurability;
  /** A function, because the writes are created later. */
  readonly pendingWrites: () => { readonly listener: { onFlushed?(): void } | undefined; written(): Promise<void> };
}

const RETRY_MS = 1000;

export class GroupCommit {
  readonly #log: CommitParts;
  readonly #commits = new SharedTask((begin) => this.#commit(begin));
  /** The end of the log at the last commit that flush.messages required. */
  #requestedTo: Offset = 0;
  #hasFailed = false;
  #isRetryScheduled = false;
  /** After a move, the group commit of the log that has replaced this one and writes its staged batches. */
  #successor: GroupCommit | undefined;

  constructor(log: CommitParts) {
    this.#log = log;
  }

  /** The end of the log, without the records that wait for a commit. */
  get committableOffset(): Offset {
    const { durableEnd, end } = this.#log.offsets;
    return this.#requestedTo > durableEnd ? durableEnd : end;
  }

  /** Whether records that must be durable are waiting for the retry of a failed commit. */
  get isRetrying(): boolean {
    return this.#hasFailed && this.#requestedTo > this.#log.offsets.durableEnd;
  }

  /** Resolves when all commits requested so far have ended. Undefined if none is pending. */
  get pending(): Promise<void> | undefined {
    return this.#commits.pending;
  }

  /** Commits if `flushMessages` appended records are neither durable nor waiting for a commit. Rejects with SluiceError STORAGE_FAILED. */
  commitIfDue(flushMessages: number): Promise<void> | undefined {
    if (flushMessages < 1) return undefined;
    const { end } = this.#log.staged;
    if (end - Math.max(this.#log.offsets.durableEnd, this.#requestedTo) < flushMessages) return undefined;
    this.#requestedTo = end;
    return this.#request();
  }

  /** For a duplicate batch: it is acknowledged no earlier than the first append of the batch at `lastOffset`. */
  afterCommitOf(lastOffset: Offset): Promise<void> | undefined {
    const isPending = lastOffset < this.#requestedTo && lastOffset >= this.#log.offsets.durableEnd;
    return isPending ? this.#commitAfterWrites() : undefined;
  }

  /** Resolves when the staged records are written, and the commits that flush.messages has required are done. */
  afterWrites(): Promise<void> {
    if (this.#requestedTo > this.#log.offsets.durableEnd) return this.#commitAfterWrites();
    const written = this.#log.pendingWrites().written();
    written.catch(() => undefined);
    return written;
  }

  /** Call when records have left the end of the log. Those that reuse their offsets need their own commit. */
  forgetBeyond(end: Offset): void {
    this.#requestedTo = Math.min(this.#requestedTo, end);
  }

  /** Takes over the commits that the staged batches of `other` are waiting for. */
  takeOver(other: GroupCommit): void {
    other.#successor = this;
    this.#requestedTo = other.#requestedTo;
    if (this.#requestedTo > this.#log.offsets.durableEnd) void this.#request();
  }

  #request(): Promise<void> {
    const committed = this.#commitAfterWrites();
    void committed.then(this.#onCommitted, this.#onFailed);
    return committed;
  }

  #commitAfterWrites(): Promise<void> {
    if (this.#log.staged.isEmpty) return this.#commitWritten();
    const committed = this.#log.pendingWrites().written().then(this.#commitWritten);
    committed.catch(() => undefined);
    return committed;
  }

  readonly #commitWritten = (): Promise<void> =>
    this.#successor === undefined ? this.#commits.run() : this.#successor.#commitWritten();

  async #commit(begin: () => void): Promise<void> {
    const { journal, durability, clock, offsets, health, fsyncWaits } = this.#log;
    if (offsets.durableEnd >= offsets.end && health.isUsable) return begin();
    const startMs = clock.monotonicMs();
    const committed = journal.commit(begin);
    if (committed === undefined) await new Promise<void>((resolve) => clock.afterTurn(resolve));
    if (committed === undefined || !(await committed)) {
      journal.createTokenIfMissing();
      await durability.syncBatches(begin);
    }
    fsyncWaits?.record(startMs, clock.monotonicMs());
  }

  readonly #onCommitted = (): void => {
    this.#hasFailed = false;
    this.#log.pendingWrites().listener?.onFlushed?.();
  };

  /** Retries the commit, because consumers are waiting for it and there may be no further append to trigger it. */
  readonly #onFailed = (): void => {
    const { staged, health, clock, durability } = this.#log;
    this.#hasFailed = true;
    this.forgetBeyond(staged.end);
    if (this.#isRetryScheduled || !health.isOnline) return;
    this.#isRetryScheduled = true;
    const retry = (): void => {
      this.#isRetryScheduled = false;
      if (health.isOnline && !durability.isClosing) void this.#request();
    };
    clock.after(RETRY_MS, retry, { keepsProcessAlive: false });
  };
}
