/**
 * The life cycle of a journal's two files, which are used in turns:
 *
 *     absent ──create──▶ writable ──full, old or failed──▶ sealed ──no log needs an entry──▶ writable, or deleted if it is worn out
 *
 * The first writable file gets the commits, while the other is filled with zeros, so that a commit changes no file metadata. Both grow
 * with the load. One background task does everything but the commits.
 */
import { assert } from '../../../common/base/assert.ts';
import type { Clock, Timer } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { mark } from '../../../common/base/marks.ts';
import type { Random } from '../../../common/base/random.ts';
import { ownerRemedy } from '../../system/files/foreign-owner.ts';
import { JOURNAL_FILES } from '../base/log-files.ts';
import type { DirectoryNames } from '../files/directory-names.ts';
import { type DiskSpace, isFullDisk } from '../files/disk-space.ts';
import { type FlushSlots, MAX_FLUSHES } from '../files/flush-slots.ts';
import { SharedTask } from '../files/shared-task.ts';
import { JournalFile } from './journal-file.ts';
import { BLOCK_BYTES, newRound } from './journal-format.ts';
import type { JournaledLog } from './journaled-log.ts';

export interface JournalLimits {
  readonly maxFileBytes: number;
  /** A file is freed and deleted this long after its first entry, so that records which leave their log also leave the disk. */
  readonly maxAgeMs: number;
}

export const DEFAULT_JOURNAL_LIMITS: JournalLimits = { maxFileBytes: 64 * 2 ** 20, maxAgeMs: 300_000 };

export interface JournalFilesDependencies {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Random;
  readonly space: DiskSpace;
  readonly names: DirectoryNames;
  readonly slots: FlushSlots;
}

/** Both files together take at most a sixteenth of the free space. */
const FREE_SPACE_SHARE = 1 / 32;
/** With smaller files, the logs would flush nearly as often as without a journal. */
const MIN_FILE_BYTES = 256 * 1024;
const CHECK_MS = 1000;
const RETRY_MS = 10_000;
/** The journal's own writes take their turns like a topic. No topic has this name. */
const SLOT_QUEUE = '';

export class JournalFiles {
  readonly #directory: string;
  readonly #limits: JournalLimits;
  readonly #dependencies: JournalFilesDependencies;
  readonly #maintenance = new SharedTask((begin) => this.#maintain(begin));
  #writable: JournalFile[] = [];
  readonly #sealed = new Set<JournalFile>();
  #rounds = 0;
  /** How much of its file the last round has used. */
  #lastRoundBytes = 0;
  /** Set from the first use on. */
  #timer: Timer | undefined;
  /** Set from a failure until the next commit. No file is created before this time. */
  #retryMs: number | undefined;
  readonly #reportedLogs = new WeakSet<JournaledLog>();
  #isStopped = false;

  constructor(directory: string, limits: JournalLimits, dependencies: JournalFilesDependencies) {
    this.#directory = directory;
    this.#limits = limits;
    this.#dependencies = dependencies;
  }

  /** The file for the next commit, if there is one. The first call begins to create the files. */
  current(): JournalFile | undefined {
    if (this.#isStopped) return undefined;
    if (this.#timer === undefined) {
      this.#timer = this.#dependencies.clock.every(CHECK_MS, () => this.#wake(), { keepsProcessAlive: false });
      this.#wake();
    }
    return this.#dependencies.space.isFull ? undefined : this.#writable[0];
  }

  /** Resolves with whether the entries that end at `length` are durable. */
  async commit(file: JournalFile, commit: Buffer, length: number): Promise<boolean> {
    assert(file === this.#writable[0], 'a sealed or failed file gets no commits');
    file.firstEntryMs ??= this.#dependencies.clock.monotonicMs();
    try {
      await file.commit(commit, length);
    } catch (error) {
      this.#fail(error, file);
      return false;
    }
    if (this.#retryMs !== undefined && file === this.#writable[0] && !this.#isBackingOff()) {
      this.#retryMs = undefined;
      this.#dependencies.logger.info('The journal is writable again');
    }
    return true;
  }

  /** The file gets no more commits in this round. */
  seal(file: JournalFile): void {
    if (this.#sealed.has(file)) return;
    this.#writable = this.#writable.filter((each) => each !== file);
    this.#sealed.add(file);
    this.#lastRoundBytes = file.position;
    this.#wake();
  }

  #discard(file: JournalFile): void {
    file.isWornOut = true;
    this.seal(file);
  }

  #fail(error: unknown, file?: JournalFile): void {
    const { clock, logger, space } = this.#dependencies;
    if (file !== undefined) this.#discard(file);
    if (this.#isStopped) return;
    if (isFullDisk(error)) space.noteFull();
    else if (this.#retryMs === undefined)
      logger.warn('Cannot write the journal; each log fsyncs itself meanwhile, which is slower', {
        error: messageOf(error),
        remedy: ownerRemedy(error),
      });
    this.#retryMs = clock.monotonicMs() + RETRY_MS;
  }

  #isBackingOff(): boolean {
    return this.#dependencies.clock.monotonicMs() < (this.#retryMs ?? Number.NEGATIVE_INFINITY);
  }

  #wake(): void {
    if (!this.#isStopped) void this.#maintenance.run();
  }

  async #maintain(begin: () => void): Promise<void> {
    begin();
    // The spare comes first, because the flushes for the other file may need its space.
    if (this.#dependencies.space.isFull)
      for (const file of [...this.#writable.toReversed(), ...this.#sealed]) this.#discard(file);
    for (const file of [...this.#sealed]) await this.#attempt(() => this.#free(file), file);
    for (const name of JOURNAL_FILES) await this.#attempt(() => this.#createIfAbsent(`${this.#directory}/${name}`));
    await this.#fillSpare();
    // This comes last, so that the other file is ready to take over.
    const old = this.#writable.findLast((file) => this.#isOld(file));
    if (old !== undefined) this.seal(old);
  }

  async #attempt(work: () => Promise<void>, file?: JournalFile): Promise<void> {
    try {
      if (!this.#isStopped) await work();
    } catch (error) {
      this.#fail(error, file);
    }
  }

  #isOld({ firstEntryMs }: JournalFile): boolean {
    return firstEntryMs !== undefined && this.#dependencies.clock.monotonicMs() - firstEntryMs >= this.#limits.maxAgeMs;
  }

  /** A file that startup has kept for an offline log stays as it is. */
  async #createIfAbsent(path: string): Promise<void> {
    const { fileSystem, space, names } = this.#dependencies;
    const own = [...this.#writable, ...this.#sealed];
    if (space.isFull || this.#isBackingOff() || own.some((file) => file.path === path) || fileSystem.exists(path))
      return;
    const shareBytes =
      Math.floor((fileSystem.usableBytes(this.#directory) * FREE_SPACE_SHARE) / BLOCK_BYTES) * BLOCK_BYTES;
    if (shareBytes < MIN_FILE_BYTES) return;
    const file = new JournalFile(path, Math.min(shareBytes, this.#limits.maxFileBytes), this.#dependencies);
    this.#sealed.add(file);
    await this.#attempt(async () => {
      await names.sync();
      await this.#beginRound(file);
    }, file);
  }

  async #beginRound(file: JournalFile): Promise<void> {
    assert(this.#sealed.has(file) && !file.isWornOut, 'only a sealed file without failed writes begins a round');
    await file.beginRound(newRound(this.#rounds++, this.#dependencies.random));
    this.#sealed.delete(file);
    this.#writable.push(file);
  }

  async #fillSpare(): Promise<void> {
    const { slots, space } = this.#dependencies;
    const [current, spare] = this.#writable;
    if (current === undefined || spare === undefined) return;
    const isTooSmall = (): boolean =>
      spare.size < Math.min(spare.maxBytes, Math.max(current.position, this.#lastRoundBytes));
    while (this.#writable[1] === spare && isTooSmall() && !space.isFull && !this.#isStopped)
      await this.#attempt(() => slots.run(SLOT_QUEUE, () => spare.extend()), spare);
  }

  async #free(file: JournalFile): Promise<void> {
    if (!(await file.settle())) file.isWornOut = true;
    await this.#flushLogsOf(file);
    if (this.#isStopped || !(await this.#isUnneeded(file))) return;
    mark('journal file is freed');
    if (file.isWornOut || this.#isOld(file)) await this.#delete(file);
    else await this.#beginRound(file);
  }

  /** A few logs at a time share the file system's own commits, and leave most of the volume's IOPS to the journal. */
  async #flushLogsOf(file: JournalFile): Promise<void> {
    const logs = logsThatNeed(file).filter(({ isOffline }) => !isOffline);
    for (let done = 0; done < logs.length && !this.#isStopped;) {
      const count = this.#writable.length === 0 ? logs.length : MAX_FLUSHES;
      await Promise.all(logs.slice(done, done + count).map((log) => log.flush()));
      done += count;
    }
  }

  async #isUnneeded(file: JournalFile): Promise<boolean> {
    // A log that was deleted or has moved needs no entries, but only once the rename of its directory is durable.
    const wasNeeded = logsThatNeed(file).length > 0;
    if (!wasNeeded) await this.#dependencies.names.sync();
    const logs = logsThatNeed(file);
    for (const log of logs) if (log.isOffline) this.#reportOffline(log);
    return !wasNeeded && logs.length === 0;
  }

  #reportOffline(log: JournaledLog): void {
    if (this.#reportedLogs.has(log)) return;
    this.#reportedLogs.add(log);
    this.#dependencies.logger.warn('Keeping a journal file, because it has the latest records of an offline log', {
      name: log.name,
      remedy: 'Fix the cause of the failure and restart the broker, which restores those records.',
    });
  }

  async #delete(file: JournalFile): Promise<void> {
    assert(this.#sealed.has(file) || this.#isStopped, 'a file that still gets commits is not deleted');
    await file.close();
    await this.#dependencies.fileSystem.removeAsync(file.path);
    await this.#dependencies.names.sync();
    this.#sealed.delete(file);
  }

  /** Ends the commits and the background work. Resolves when neither is running. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    await this.#maintenance.pending;
    await Promise.all([...this.#writable, ...this.#sealed].map((file) => file.close()));
  }

  /** Call after `stop`, and after the logs are closed. Deletes the files that no log needs, and resolves with whether none is left. */
  async deleteUnneeded(): Promise<boolean> {
    const { fileSystem, logger } = this.#dependencies;
    try {
      for (const file of [...this.#writable, ...this.#sealed])
        if (await this.#isUnneeded(file)) await this.#delete(file);
      return !JOURNAL_FILES.some((name) => fileSystem.exists(`${this.#directory}/${name}`));
    } catch (error) {
      logger.warn('Cannot delete the journal', { error: messageOf(error), remedy: ownerRemedy(error) });
      return false;
    }
  }
}

function logsThatNeed({ lastEntries }: JournalFile): JournaledLog[] {
  return lastEntries
    .entries()
    .flatMap(([log, entry]) => (log.needs(entry) ? [log] : []))
    .toArray();
}
