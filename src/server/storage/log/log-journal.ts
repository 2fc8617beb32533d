/**
 * A log's side of its directory's journal: which batches may go into an entry, and the token that ties the entries to this log.
 *
 * The token is an empty file, `sluice-journal-RANDOM`. Replay applies an entry only to a directory that has its token, so deleting,
 * recreating and moving a log need nothing more. Before anything changes the bytes of a segment, the log cancels its entries:
 *
 *     none ──▶ unused ──first entry──▶ used ──cancel──▶ cancelled ──fsync the segments, remove the file, sync the directory──▶ none
 *
 * A token that an earlier process has left is unused, because replay has deleted its entries.
 */
import { assert } from '../../../common/base/assert.ts';
import { systemErrorCode } from '../../../common/base/errors.ts';
import { JOURNAL_TOKEN_PREFIX } from '../base/log-files.ts';
import type { Journal } from '../journal/journal.ts';
import type { JournalEntry, JournaledLog } from '../journal/journaled-log.ts';
import type { Uses } from './log-context.ts';
import { currentEnd, type LogEnd } from './log-end.ts';
import type { LogHealth } from './log-health.ts';
import type { LogSegments } from './log-segments.ts';

interface JournalParts
  extends Uses<
    'name' | 'fileSystem' | 'random' | 'diskSpace' | 'partitionDirectory' | 'offsets' | 'checkpoints' | 'recentWrites'
  > {
  readonly segments: LogSegments;
  readonly health: LogHealth;
  /** A function, because the log's flush is created later and depends on this part. */
  readonly flush: () => Promise<void>;
}

export interface JournalToken {
  readonly fileName: string;
  readonly logId: string;
  state: 'unused' | 'used' | 'cancelled';
  /** How many truncations the log had at the token's first entry. */
  truncations: number | undefined;
}

const TOKEN_BYTES = 8;

export class LogJournal implements JournaledLog {
  readonly #log: JournalParts;
  /** Set while the log is its partition's log in a log directory. */
  #journal: Journal | undefined;
  #token: JournalToken | undefined;
  /** Where the log's durable end lies in the segments. An entry begins there. */
  #durableEnd: LogEnd | undefined;

  constructor(log: JournalParts, fileNames: readonly string[]) {
    this.#log = log;
    const fileName = fileNames.find((name) => name.startsWith(JOURNAL_TOKEN_PREFIX));
    this.#token = fileName === undefined ? undefined : this.#unusedToken(fileName);
  }

  #unusedToken(fileName: string): JournalToken {
    return { fileName, logId: `${this.name}/${fileName}`, state: 'unused', truncations: undefined };
  }

  get name(): string {
    return this.#log.name;
  }

  get isOffline(): boolean {
    return this.#log.health.failure !== undefined;
  }

  attach(journal: Journal): void {
    const { offsets } = this.#log;
    this.#journal = journal;
    if (offsets.durableEnd === offsets.end) this.noteDurable(currentEnd(this.#log));
  }

  /** Call in the turn in which the log's directory gets a name that replay ignores. */
  detach(): void {
    this.#journal = undefined;
  }

  /**
   * Commits the written batches to the journal, and calls `onBegin` when it reads them. Resolves with whether they are durable.
   * Undefined if the log must fsync them itself.
   */
  commit(onBegin: () => void): Promise<boolean> | undefined {
    if (this.#journal?.accepts(this) !== true) return undefined;
    let end: LogEnd;
    const committed = this.#journal.commit(this, () => {
      end = currentEnd(this.#log);
      this.#noteEntry(end);
      onBegin();
    });
    return committed.then((isDurable) => {
      // A log that has failed or was deleted meanwhile acknowledges nothing.
      if (!isDurable || !this.#log.health.isOnline) return false;
      this.noteDurable(end);
      return true;
    });
  }

  #noteEntry({ truncations }: LogEnd): void {
    const token = this.#token;
    assert(token !== undefined && token.state !== 'cancelled', 'an entry has a valid token');
    token.truncations ??= truncations;
    assert(token.truncations === truncations, 'a truncation cancels the entries before it');
    assert(this.#durableEnd!.offset <= this.#log.offsets.durableEnd, 'there is no gap before an entry');
    token.state = 'used';
  }

  /** Everything before `end` is in the journal or in an fsynced segment. */
  noteDurable(end: LogEnd): void {
    const { offsets } = this.#log;
    if (end.truncations !== offsets.truncations || end.offset < offsets.durableEnd) return;
    assert(end.offset <= offsets.end, 'only written records are durable');
    offsets.durableTo(end.offset);
    this.#durableEnd = end;
  }

  nextEntry(): JournalEntry | undefined {
    const { segments, offsets, partitionDirectory, checkpoints, recentWrites, health } = this.#log;
    const [token, from] = [this.#token, this.#durableEnd];
    if (this.#journal === undefined || token === undefined || token.state === 'cancelled') return undefined;
    // The names of the segments, the token and the log's marks must be durable before an acknowledgment.
    if (!health.isUsable || partitionDirectory.isUnsynced || checkpoints.isStartTooHigh) return undefined;
    if (from?.segment !== segments.active || from.truncations !== offsets.truncations) return undefined;
    const { segment, position } = from;
    // Older batches may have left the page cache.
    if (position === segment.size || !recentWrites.isRecent(segment, position)) return undefined;
    const { logId } = token;
    return { logId, baseOffset: segment.baseOffset, position, length: segment.size - position, endOffset: offsets.end };
  }

  read({ position }: JournalEntry, target: Buffer): boolean {
    try {
      return this.#log.segments.active.file.use().readSync(target, position) === target.length;
    } catch {
      // If the disk has failed, the log's own fsync reports that.
      return false;
    }
  }

  /** An offline log may have failed to cancel its entries. */
  needs({ logId, endOffset }: JournalEntry): boolean {
    if (this.#journal === undefined || endOffset <= this.#log.offsets.recoveryPoint) return false;
    return logId === this.#token?.logId || this.isOffline;
  }

  flush(): Promise<void> {
    return this.#log.flush().catch(() => undefined);
  }

  /** Call before the log fsyncs itself, which makes the token durable. Without one, the log just keeps doing that. */
  createTokenIfMissing(): void {
    const { fileSystem, partitionDirectory, random, health, diskSpace } = this.#log;
    if (this.#journal === undefined || this.#token !== undefined || !health.isUsable || diskSpace?.isFull === true)
      return;
    const fileName = JOURNAL_TOKEN_PREFIX + random.bytes(TOKEN_BYTES).toString('hex');
    try {
      fileSystem.open(`${partitionDirectory.path}/${fileName}`).close();
    } catch (error) {
      if (systemErrorCode(error) === undefined) throw error;
      return;
    }
    partitionDirectory.noteChange();
    this.#token = this.#unusedToken(fileName);
  }

  /** Stops journaling if the log has entries. The next fsync of its batches completes the cancellation. */
  cancel(): void {
    if (this.#token?.state === 'used') this.#token.state = 'cancelled';
  }

  /** The token to remove after an fsync of all unflushed segments that begins now. */
  get cancelledToken(): JournalToken | undefined {
    return this.#token?.state === 'cancelled' ? this.#token : undefined;
  }

  /** Whether only the running flush can tell if the cancelled entries have reached their segments. An emptied segment needs none. */
  get cancellationMustWait(): boolean {
    const { segments, offsets } = this.#log;
    if (this.cancelledToken === undefined) return false;
    return segments.from(offsets.recoveryPoint).some(({ hasUnconfirmedSync, size }) => hasUnconfirmedSync && size > 0);
  }

  /** Throws the I/O error. */
  removeToken({ fileName, state }: JournalToken): void {
    const { fileSystem, partitionDirectory, health } = this.#log;
    assert(state === 'cancelled', 'a token that still gets entries is not removed');
    if (!health.isOnline) throw health.unusableError();
    fileSystem.remove(`${partitionDirectory.path}/${fileName}`);
    partitionDirectory.noteChange();
  }

  /** The removal of the token is durable. */
  noteRemoved(token: JournalToken): void {
    if (this.#token === token) this.#token = undefined;
  }
}
