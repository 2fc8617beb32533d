import type { Offset } from '../../../common/base/units.ts';
import type { LogListeners } from './log-checkpoints.ts';
import type { LogHealth } from './log-health.ts';
import type { LogJournal } from './log-journal.ts';
import type { LogParts } from './log-parts.ts';
import type { LogTrimmer } from './log-trimmer.ts';
import { syncNow } from './sync-now.ts';

type Parts = Pick<LogParts, 'health' | 'journal' | 'segments'> &
  Pick<LogParts, 'checkpoints' | 'config' | 'epochs' | 'fileSystem' | 'offsets' | 'partitionDirectory' | 'producers'>;

/** A log with more producers or segments would delay its first request if it had to be loaded again. */
const MAX_RELOADED = 1000;

/** What a log directory may do to one of its logs: checkpoint it, rename it and take it offline. */
export class LogHosting {
  readonly listeners: LogListeners;
  readonly health: Pick<LogHealth, 'fail' | 'isOnline'>;
  readonly journal: Pick<LogJournal, 'attach' | 'detach'>;
  readonly #log: Parts;
  readonly #trimmer: LogTrimmer;

  constructor(log: Parts, trimmer: LogTrimmer) {
    this.listeners = log.checkpoints.listeners;
    this.health = log.health;
    this.journal = log.journal;
    this.#log = log;
    this.#trimmer = trimmer;
  }

  /** Sets the one listener for changes of the offsets or the config. It must not use the log. */
  onChange(listener: (() => void) | undefined): void {
    this.#log.offsets.onChange = listener;
  }

  get cleanedTo(): Offset | undefined {
    return this.#log.offsets.cleanedTo;
  }

  /**
   * Like Kafka, only a start offset that the next startup cannot derive from the name of the first segment. The
   * offset is also written while the removal of segments is not durable yet, because they may reappear after a crash.
   */
  get startOffsetToWrite(): Offset | undefined {
    const { offsets, segments, partitionDirectory, health, config } = this.#log;
    if (config.tier !== undefined) return offsets.start;
    const areNamesDurable = health.failure === undefined && !partitionDirectory.hasUnsyncedNames;
    const isKnownByName = offsets.start === segments.firstOffset && areNamesDurable;
    return offsets.start === 0 || isKnownByName ? undefined : offsets.start;
  }

  /** The last flushed abort marker of each segment. */
  abortMarkers(): Offset[] {
    return this.#log.segments.all.flatMap(({ transactionIndex }) => transactionIndex.checkpointOffset ?? []);
  }

  /** Whether a log that was just loaded has something to write or to finish, or is costly to load. */
  get shouldStayOpen(): boolean {
    const { epochs, producers, segments, offsets } = this.#log;
    if (epochs.isDirty || Math.max(producers.entries.size, segments.all.length) > MAX_RELOADED) return true;
    return producers.firstOpenOffset !== undefined || (segments.all[1]?.baseOffset ?? Infinity) <= offsets.start;
  }

  /** Leaves all records in `.log` files, where an operator looks for them. Throws the I/O error. */
  prepareSetAside(): void {
    const { journal, health, segments, offsets } = this.#log;
    this.#trimmer.settleSwap?.();
    journal.cancel();
    if (journal.cancelledToken !== undefined && health.isUsable)
      syncNow(this.#log, segments.from(offsets.recoveryPoint), { doing: 'make the log durable', withNames: true });
  }

  /** For a new log: nothing is acknowledged until the start offset of an earlier log of this name has left the checkpoint. */
  replaceEarlierStart(): void {
    this.#log.checkpoints.startTooHigh();
  }

  noteRenamed(path: string): void {
    this.#log.partitionDirectory.path = path;
  }
}
