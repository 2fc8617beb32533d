/** The interfaces that a coordinator implements for the runtime: its state and the format of its records. */

import type { Offset, ProducerId } from '../../base/units.ts';
import type { ErrorCode } from '../../protocol/error-codes.ts';

/** The outcome of a coordinator request. Lasting state changes only when the records are replayed. */
export interface CoordinatorResult<Reply, Rec> {
  readonly records: readonly Rec[];
  readonly reply: Reply;
  /**
   * For state that changes before its record is written, as in a classic group between two generations. If set, the
   * records are not replayed. Instead this is called with NONE when they are committed, or with the reason why not.
   */
  readonly onWriteCompleted?: (errorCode: ErrorCode) => void;
}

/** Offset of a replayed record and the transaction that it belongs to. */
export interface RecordPosition {
  readonly offset: Offset;
  /** NO_PRODUCER_ID if the record belongs to no transaction. */
  readonly producerId: ProducerId;
}

/** State of one shard. Every method runs synchronously. */
export interface ShardState<Rec> {
  /** Applies one record. Its buffers may be views of a large read buffer: copy what is kept. */
  replay(record: Rec, position: RecordPosition): void;
  /** Applies or drops the records of a producer's transaction when its marker is read. */
  endTransaction?(producerId: ProducerId, committed: boolean): void;
  /** Called when the whole log has been replayed, before the first request. */
  onLoaded?(): void;
  /** Called when this broker stops being the coordinator. Pending requests must be answered; no other call follows. */
  onUnloaded?(): void;
}

/** Converts a coordinator's records to and from the key and value of log records. */
export interface RecordFormat<Rec> {
  encode(record: Rec): { readonly key: Buffer; readonly value: Buffer | null };
  /** Returns undefined for an unknown record type. Throws CorruptRecords. */
  decode(key: Buffer | null, value: Buffer | null): Rec | undefined;
}

/** Timers of a shard. Their operations run as requests of the shard, and only while it is active. */
export interface ShardTimers<Rec> {
  /** Runs `operation` once after `delayMs` and replaces the timer with the same key. */
  schedule(key: string, delayMs: number, operation: () => CoordinatorResult<unknown, Rec>): void;
  cancel(key: string): void;
  has(key: string): boolean;
}
