/**
 * The write-ahead journal of a log directory. It makes the latest batches of many logs durable with one fsync, as BookKeeper's journal
 * does. Segments stay as they are, and only `replayJournal` reads the journal, after a crash.
 *
 * A log's own fsync is always a correct alternative, so nothing waits for the journal: a log that it turns down fsyncs itself.
 * This class runs the commits, and `JournalFiles` provides the space for them.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { memoryLimits } from '../../system/process/memory-limits.ts';
import type { JournalFile } from './journal-file.ts';
import { JournalFiles, type JournalFilesDependencies, type JournalLimits } from './journal-files.ts';
import { BLOCK_BYTES, COMMIT_HEADER_BYTES, entryBytes, writeEntryHeader } from './journal-format.ts';
import type { JournalEntry, JournaledLog } from './journaled-log.ts';

/** From this size, writing the batches twice costs more than the log's own fsync. It is less than the smallest commit buffer. */
const MAX_ENTRY_BYTES = 256 * 1024;

interface Request {
  readonly log: JournaledLog;
  readonly onBegin: () => void;
  readonly resolve: (isDurable: boolean) => void;
}

export class Journal {
  readonly files: JournalFiles;
  readonly #clock: Clock;
  #waiting: Request[] = [];
  #isRunning = false;
  #buffer: Buffer | undefined;

  constructor(directory: string, limits: JournalLimits, dependencies: JournalFilesDependencies) {
    this.files = new JournalFiles(directory, limits, dependencies);
    this.#clock = dependencies.clock;
  }

  /**
   * Adds the batches of `log` that are not durable to the next commit, and calls `onBegin` when it reads them. Resolves with false if
   * the log must fsync them itself. Never rejects.
   */
  commit(log: JournaledLog, onBegin: () => void): Promise<boolean> {
    const { promise, resolve } = Promise.withResolvers<boolean>();
    this.#waiting.push({ log, onBegin, resolve });
    if (!this.#isRunning) void this.#runCommits();
    return promise;
  }

  /** Whether a commit that began now would take the batches of `log`. Creates the files at their first use. */
  accepts(log: JournaledLog): boolean {
    return this.files.current() !== undefined && (log.nextEntry()?.length ?? Infinity) <= MAX_ENTRY_BYTES;
  }

  async #runCommits(): Promise<void> {
    this.#isRunning = true;
    do {
      // The appends of this turn share the commit, and so do those of the logs that the last commit has just acknowledged.
      await new Promise<void>((resolve) => this.#clock.afterTurn(resolve));
      await this.#commitWaiting();
    } while (this.#waiting.length > 0);
    this.#isRunning = false;
  }

  async #commitWaiting(): Promise<void> {
    const file = this.files.current();
    if (file === undefined) {
      for (const { resolve } of this.#waiting.splice(0)) resolve(false);
      return;
    }
    this.#buffer ??= Buffer.allocUnsafeSlow(Math.floor(memoryLimits().journalCommitBytes / BLOCK_BYTES) * BLOCK_BYTES);
    const { taken, length } = this.#fill(this.#buffer.subarray(0, file.maxBytes - file.position), file);
    if (taken.length === 0) {
      if (this.#waiting.length > 0) this.files.seal(file);
      return;
    }
    const isDurable = await this.files.commit(file, this.#buffer, length);
    for (const { resolve } of taken) resolve(isDurable);
  }

  /** Copies the entries of the waiting logs, up to the first one that does not fit. */
  #fill(commit: Buffer, file: JournalFile): { readonly taken: readonly Request[]; readonly length: number } {
    const taken: Request[] = [];
    let length = COMMIT_HEADER_BYTES;
    let count = 0;
    for (const request of this.#waiting) {
      const entry = request.log.nextEntry();
      const isWanted = entry !== undefined && entry.length <= Math.min(MAX_ENTRY_BYTES, file.maxBytes / 4);
      if (isWanted && length + entryBytes(entry, entry.length) > commit.length) break;
      count++;
      if (isWanted && copyEntry(request.log, entry, commit, length)) {
        length += entryBytes(entry, entry.length);
        file.lastEntries.set(request.log, entry);
        request.onBegin();
        taken.push(request);
      } else request.resolve(false);
    }
    this.#waiting = this.#waiting.slice(count);
    return { taken, length };
  }
}

function copyEntry(log: JournaledLog, entry: JournalEntry, commit: Buffer, at: number): boolean {
  const from = writeEntryHeader(commit, at, entry, entry.length);
  return log.read(entry, commit.subarray(from, from + entry.length));
}
