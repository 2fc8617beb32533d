/**
 * Timestamps and committed offsets are numbers, which are rounded beyond 2^53. An object with such a value has a second field
 * with the exact one. Code that calculates uses the number, and code that writes or prints the value uses these functions.
 */
import type { Int64 } from './bytes/int64.ts';
import type { Offset, Timestamp } from './units.ts';

export interface Timestamped {
  readonly timestamp: Timestamp;
  readonly exactTimestamp?: bigint;
}

export function timestampFields(timestamp: Int64): Timestamped {
  return typeof timestamp === 'number' ? { timestamp } : { timestamp: Number(timestamp), exactTimestamp: timestamp };
}

/** A copy of a record that was given another `timestamp` has that one. */
export function exactTimestampOf({ timestamp, exactTimestamp }: Timestamped): Int64 {
  return typeof exactTimestamp === 'bigint' && Number(exactTimestamp) === timestamp ? exactTimestamp : timestamp;
}

export interface Committed {
  readonly offset: Offset;
  /**
   * Digits, because backups store it as JSON. No log has such an offset, so it is a value of the program, and it stays as it is
   * where `offset` is limited to the end of a log.
   */
  readonly exactOffset?: string;
}

export function offsetFields(offset: Int64): Committed {
  const number = Number(offset);
  return Number.isSafeInteger(number) ? { offset: number } : { offset: number, exactOffset: String(offset) };
}

export function exactOffsetOf({ offset, exactOffset }: Committed): Int64 {
  return exactOffset === undefined ? offset : BigInt(exactOffset);
}
