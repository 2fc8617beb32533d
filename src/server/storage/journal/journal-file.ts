import { assert } from '../../../common/base/assert.ts';
import type { FileHandle, FileSystem } from '../../../common/base/files/file-system.ts';
import type { DiskSpace } from '../files/disk-space.ts';
import { BLOCK_BYTES, COMMIT_HEADER_BYTES, finishCommit } from './journal-format.ts';
import type { JournalEntry, JournaledLog } from './journaled-log.ts';

/** A commit that extends the file also fsyncs its metadata, so it adds this many zeros for the next commits to overwrite. */
const EXTENSION_BYTES = 256 * 1024;
let zeros: Buffer | undefined;

/**
 * One of a journal's two files. Its writes run one at a time, because the kernel reports a failed write to only one fsync. After a
 * failure, it rejects all further writes.
 */
export class JournalFile {
  readonly path: string;
  readonly maxBytes: number;
  /** The last entry of each log in this round. The file must stay as it is while a log needs its entry. */
  readonly lastEntries = new Map<JournaledLog, JournalEntry>();
  /** When the file got its first entry, in any round. */
  firstEntryMs: number | undefined;
  /** The file may hold old or half-written entries, so it is deleted instead of getting another round. */
  isWornOut = false;
  readonly #handle: FileHandle;
  readonly #space: Pick<DiskSpace, 'take'>;
  #round: Buffer | undefined;
  #position = 0;
  #size = 0;
  #lastWrite: Promise<void> = Promise.resolve();
  #isClosed = false;

  /** Creates the file. Throws the I/O error. */
  constructor(
    path: string,
    maxBytes: number,
    dependencies: { fileSystem: FileSystem; space: Pick<DiskSpace, 'take'> },
  ) {
    this.path = path;
    this.maxBytes = maxBytes;
    this.#space = dependencies.space;
    this.#handle = dependencies.fileSystem.open(path);
  }

  /** Where the next commit begins. */
  get position(): number {
    return this.#position;
  }

  get size(): number {
    return this.#size;
  }

  /** Durably retires all commits in the file. Rejects with the I/O error. */
  beginRound(round: Buffer): Promise<void> {
    this.#round = round;
    this.#position = 0;
    this.lastEntries.clear();
    return this.commit(Buffer.alloc(BLOCK_BYTES), COMMIT_HEADER_BYTES);
  }

  /** Appends the entries that end at `length`, durably. Needs `commit` until it settles. Rejects with the I/O error. */
  commit(commit: Buffer, length: number): Promise<void> {
    assert(this.#round !== undefined, 'a commit belongs to a round');
    const blocks = finishCommit(commit, length, this.#round);
    const position = this.#position;
    assert(position + blocks.length <= this.maxBytes, 'a commit fits into its file');
    this.#position += blocks.length;
    return this.#write(blocks, position);
  }

  /** Adds zeros for later commits to overwrite. Rejects with the I/O error. */
  extend(): Promise<void> {
    return this.#write(Buffer.alloc(0), this.#size);
  }

  #write(bytes: Buffer, position: number): Promise<void> {
    const end = position + bytes.length;
    const buffers = [bytes];
    if (end >= this.#size) {
      zeros ??= Buffer.alloc(EXTENSION_BYTES);
      const size = Math.min(end + EXTENSION_BYTES, this.maxBytes);
      buffers.push(zeros.subarray(0, size - end));
      this.#space.take(size - this.#size);
      this.#size = size;
    }
    this.#lastWrite = this.#lastWrite.then(() => {
      if (this.#isClosed) throw new Error(`${this.path} is closed`);
      this.#handle.writeSync(buffers, position);
      return this.#handle.sync();
    });
    return this.#lastWrite;
  }

  /** Resolves when no write is running, and returns whether all have succeeded. */
  settle(): Promise<boolean> {
    return this.#lastWrite.then(
      () => true,
      () => false,
    );
  }

  /** Starts no more writes, and closes the descriptor after the running one. Never rejects. */
  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    await this.settle();
    try {
      this.#handle.close();
    } catch {
      // Every commit that was acknowledged has had its own fsync.
    }
  }
}
