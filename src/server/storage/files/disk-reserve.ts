/**
 * Reserves disk space in a log directory with a file that is deleted when the disk fills up. From then on the logs
 * reject records, and the released space is kept for operations that free more space: topic deletions in the metadata
 * log, segment uploads, checkpoints and broker startup. Once the disk has enough space again, the file is recreated and
 * the logs accept records.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { type PathCall, performCall } from '../../system/file-threads/file-call.ts';
import type { DirectoryFiles } from './directory-files.ts';
import type { DirectoryWriter } from './directory-writer.ts';
import { type DiskSpace, isFullDisk, type ReserveUse } from './disk-space.ts';

export const RESERVE_FILE = '.sluice-reserve';
/** Enough for startup, which writes several one-block files, and for deletions, which need a few hundred bytes. */
const RESERVE_BYTES = 2 ** 20;
/** Segment rolls and job state records leave room for upload records, which in turn leave room for the metadata log. */
const KEPT_BYTES: Readonly<Record<ReserveUse, number>> = {
  roll: 0.75 * RESERVE_BYTES,
  jobState: 0.5 * RESERVE_BYTES,
  append: 0.25 * RESERVE_BYTES,
};
/**
 * Must be free in addition to the reserve before records are accepted again. Otherwise the next appends would fill the
 * disk again.
 */
const MARGIN_BYTES = 2 ** 20;
/** Free space set aside for indexes, the file system itself and other processes until the next `check`. */
const UNCERTAIN_BYTES = 8 * 2 ** 20;
/** How often a rejected append tries to create the reserve if the system reports no free space. */
const RETRY_INTERVAL_MS = 100;

interface DiskReserveDependencies {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly writer?: Pick<DirectoryWriter, 'afterRound'>;
  readonly files?: DirectoryFiles | undefined;
  /** How many partitions in the directory are offline until the next startup. */
  readonly offlineCount?: () => number;
}

export class DiskReserve implements DiskSpace {
  readonly #directory: string;
  readonly #path: string;
  readonly #fileSystem: FileSystem;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #writer: DiskReserveDependencies['writer'];
  readonly #files: DirectoryFiles | undefined;
  readonly #offlineCount: DiskReserveDependencies['offlineCount'];
  /** Whether an attempt to create the reserve file is in progress. */
  #isReserving = false;
  #isFull = false;
  /** The reserve file exists with its full size. */
  #isReserved = false;
  /** Bytes that the logs have consumed, and the total they can reach before the disk may be full. */
  #takenBytes = 0;
  #certainBytes = 0;
  #usableWhenFull = 0;
  #takenWhenFull = 0;
  #triedMs = Number.NEGATIVE_INFINITY;

  constructor(directory: string, dependencies: DiskReserveDependencies) {
    this.#directory = directory;
    this.#path = `${directory}/${RESERVE_FILE}`;
    this.#fileSystem = dependencies.fileSystem;
    this.#clock = dependencies.clock;
    this.#logger = dependencies.logger;
    this.#writer = dependencies.writer;
    this.#files = dependencies.files;
    this.#offlineCount = dependencies.offlineCount;
  }

  /** Call at startup, before the first write. Does not create a missing reserve: `check` does that later. */
  begin(): void {
    if (this.#fileSystem.exists(this.#path)) this.#reserve(this.#noteIfFull);
    this.#certainBytes = this.#usableBytes() - UNCERTAIN_BYTES;
  }

  /** Call periodically, because other processes can fill the disk or free space. */
  async check(): Promise<void> {
    if (this.#isFull || !this.#isReserved) {
      this.isAvailable();
      if (!this.#isFull && !this.#isReserved) this.#reserve(() => undefined);
      return;
    }
    const takenBytes = this.#takenBytes;
    const { usableBytes } = await this.#fileSystem.volume(this.#directory);
    this.#certainBytes = takenBytes + usableBytes - UNCERTAIN_BYTES;
    // The reported number can be too low for this process. Only a write shows whether the disk is full.
    if (usableBytes < MARGIN_BYTES) this.#reserve(this.#noteIfFull);
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  isAvailable(): boolean {
    if (!this.#isFull) return true;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#triedMs < RETRY_INTERVAL_MS && this.#usableBytes() < RESERVE_BYTES + MARGIN_BYTES) return false;
    this.#triedMs = nowMs;
    const isFreed = this.#usableBytes() > this.#usableWhenFull + RESERVE_BYTES + MARGIN_BYTES;
    this.#reserve(this.#noteIfFree);
    // With that much new space, records need not wait for the thread that creates the reserve.
    if (isFreed && this.#isReserving) this.#noteIfFree(true);
    return !this.#isFull;
  }

  readonly #noteIfFree = (hasSpace: boolean): void => {
    if (!hasSpace || !this.#isFull) return;
    this.#isFull = false;
    const offline = this.#offlineCount?.() ?? 0;
    if (offline === 0) this.#logger.info('The disk has free space again; accepting records');
    else
      this.#logger.warn('The disk has free space again, but some partitions are still offline', {
        offline,
        remedy: 'Restart the broker.',
      });
  };

  readonly #noteIfFull = (hasSpace: boolean): void => {
    if (!hasSpace) this.noteFull();
  };

  take(bytes: number): boolean {
    this.#takenBytes += bytes;
    return this.#takenBytes <= this.#certainBytes;
  }

  hasReserveFor(use: ReserveUse): boolean {
    // The free space reported by the OS includes what was freed since, but can be too low for this process.
    const countedBytes = RESERVE_BYTES - (this.#takenBytes - this.#takenWhenFull);
    return countedBytes > KEPT_BYTES[use] || this.#usableBytes() > KEPT_BYTES[use];
  }

  noteFull(): void {
    this.#certainBytes = 0;
    if (this.#isFull) return;
    this.#isFull = true;
    this.#usableWhenFull = this.#usableBytes();
    this.#takenWhenFull = this.#takenBytes;
    this.#isReserved = false;
    this.#triedMs = this.#clock.monotonicMs();
    // Records already handed to the writer thread would consume the released space.
    if (this.#writer === undefined) this.#release();
    else this.#writer.afterRound(this.#release);
    this.#logger.warn('The disk is full; rejecting records until it has free space', {
      remedy: 'Free up space on this volume by deleting topics, records or unrelated files.',
    });
  }

  readonly #release = (): void => {
    if (this.#isFull) this.#remove();
  };

  /** Creates the reserve if there is space for it and the margin. Otherwise leaves the file as it was. */
  #reserve(done: (hasSpace: boolean) => void): void {
    if (this.#isReserving) return;
    this.#isReserving = true;
    const wasFull = this.#isFull;
    this.#call({ kind: 'fill', path: this.#path, keptBytes: RESERVE_BYTES, spareBytes: MARGIN_BYTES }, (error) => {
      this.#isReserving = false;
      if (error === undefined) this.#isReserved = wasFull || !this.#isFull;
      else if (!isFullDisk(error)) this.#logger.debug('Cannot create the disk reserve', { error: messageOf(error) });
      done(!isFullDisk(error));
    });
  }

  /** Bypasses the pending changes of the directory, because they may wait for the space of the reserve. */
  #call(call: PathCall, done: (error?: unknown) => void): void {
    if (this.#files?.usesThreads === true) {
      this.#files.background.run('space', undefined, () => call).then(() => done(), done);
      return;
    }
    let failure: unknown;
    try {
      performCall(call, this.#fileSystem);
    } catch (error) {
      failure = error;
    }
    done(failure);
  }

  #usableBytes(): number {
    try {
      return this.#fileSystem.usableBytes(this.#directory);
    } catch {
      // If the disk has an error, the next write reports it.
      return Number.POSITIVE_INFINITY;
    }
  }

  #remove(): void {
    this.#call({ kind: 'remove', path: this.#path }, (error) => {
      if (error !== undefined) this.#logger.debug('Cannot remove the disk reserve', { error: messageOf(error) });
    });
  }
}
