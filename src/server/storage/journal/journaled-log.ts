import type { Offset } from '../../../common/base/units.ts';
import type { EntryPlace } from './journal-format.ts';

/** Batches that are in a segment's page cache, and directly follow the durable part of their log. */
export interface JournalEntry extends EntryPlace {
  readonly length: number;
  /** The offset after the last batch. */
  readonly endOffset: Offset;
}

/** What a journal needs from a log. */
export interface JournaledLog {
  /** `topic-partition` */
  readonly name: string;
  readonly isOffline: boolean;
  /** The size and place of the batches that are not durable. Undefined if the log must fsync them itself. */
  nextEntry(): JournalEntry | undefined;
  /** Copies the batches of the entry that `nextEntry` has just returned, and returns whether it could. */
  read(entry: JournalEntry, target: Buffer): boolean;
  /** Whether a power failure could still lose the batches of this entry, or of an earlier one, from their segment. */
  needs(entry: JournalEntry): boolean;
  /** Flushes the log. That usually ends the need for its entries, but only `needs` can tell. Never rejects. */
  flush(): Promise<void>;
}
