import { isTransient } from '../base/storage-errors.ts';
import type { LogParts } from './log-parts.ts';

type Parts = Pick<LogParts, 'commits' | 'durability' | 'health' | 'segments'> &
  Pick<LogParts, 'epochs' | 'offsets' | 'partitionDirectory' | 'producers' | 'snapshots'>;

/** What the background flush and the sync of a whole volume may do to a log. */
export class LogFlushes {
  readonly #log: Parts;

  constructor(log: Parts) {
    this.#log = log;
  }

  /** Time of the last flush on the monotonic clock. */
  get lastMs(): number {
    return this.#log.durability.lastFlushMs;
  }

  get unflushedBytes(): number {
    return this.#log.durability.unflushedBytes;
  }

  /** What a snapshot would save crash recovery from reading. Undefined if that is below one of the limits. */
  snapshotSavings(minBytes: number, minBytesPerProducer = 0): number | undefined {
    const { durability, producers } = this.#log;
    const bytes = durability.resumeSnapshots.bytesToRescan;
    return bytes >= Math.max(minBytes, minBytesPerProducer * producers.entries.size) ? bytes : undefined;
  }

  /** Flushes what is written. Undefined if the log is unusable. Never rejects, because the log reports a failure itself. */
  start({ withSnapshot }: { readonly withSnapshot: boolean }): Promise<void> | undefined {
    const { durability, health } = this.#log;
    if (!health.isUsable) return undefined;
    return durability.flush({ withSnapshot }).catch(() => undefined);
  }

  /** Resolves when all flushes and commits requested so far have ended. Undefined if none is pending. */
  pending(): Promise<unknown> | undefined {
    const { commits, durability } = this.#log;
    return (commits.pending ?? durability.pending) && Promise.all([commits.pending, durability.pending]);
  }

  /** Whether a flush of the log has work to do. */
  get isUnsynced(): boolean {
    const { health, partitionDirectory, snapshots, epochs, segments } = this.#log;
    if (!health.isUsable) return false;
    if (partitionDirectory.isUnsynced || snapshots.hasUnsynced || epochs.hasTemporary) return true;
    return segments.all.some((segment) => segment.isUnsynced);
  }

  /** Writes what is only in memory. If the disk is full, the flush that follows reports that. */
  writeFiles(closing: boolean): void {
    const { health, durability, epochs, offsets } = this.#log;
    if (!health.isUsable) return;
    try {
      if (closing) durability.beginClose();
      epochs.writeTemporary(offsets.end);
    } catch (error) {
      if (!isTransient(error)) health.fail(error, 'write what a log has in memory');
    }
  }

  /** The new epoch file is durable under its temporary name. Returns true if it was renamed. */
  renameEpochs(): boolean {
    const { health, epochs } = this.#log;
    if (!health.isUsable || !epochs.hasTemporary) return false;
    try {
      epochs.renameTemporary();
      return true;
    } catch (error) {
      health.fail(error, 'rename the leader epochs');
      return false;
    }
  }

  noteSynced(): void {
    const { segments, snapshots, partitionDirectory } = this.#log;
    for (const segment of segments.all) segment.noteSynced();
    snapshots.noteSynced();
    partitionDirectory.noteSynced();
  }
}
