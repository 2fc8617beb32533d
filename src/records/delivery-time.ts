/** The header with which a producer asks for delivery at a given time. */
import { parseDate } from '../base/parse-date.ts';
import type { Timestamp } from '../base/units.ts';
import type { RecordCursor } from './record-cursor.ts';

export const DELIVER_AT_HEADER = 'sluice-deliver-at';
/** Headers of a delayed record when it is delivered: the time that was asked for, and the offset of the original. */
export const DELAYED_UNTIL_HEADER = 'sluice-delayed-until';
export const DELAYED_OFFSET_HEADER = 'sluice-delayed-offset';

const HEADER_KEY = Buffer.from(DELIVER_AT_HEADER);
const MAX_VALUE_BYTES = 40;
const MILLISECONDS = /^\d{1,15}$/;
const TIME_WITH_ZONE = /[T ]\d\d:\d\d.*(?:Z|[+-]\d\d(?::?\d\d)?)$/i;

/** Parses decimal milliseconds since the epoch, or ISO 8601 with a zone. NaN for anything else. */
export function parseDeliveryTime(text: string): Timestamp {
  if (MILLISECONDS.test(text)) return Number(text);
  return (TIME_WITH_ZONE.test(text) ? parseDate(text) : undefined) ?? Number.NaN;
}

/**
 * The delivery time of the cursor's record: undefined without the header, NaN if it is malformed. The last header counts.
 *
 * @throws CorruptRecords
 */
export function deliveryTimeOf(cursor: RecordCursor): Timestamp | undefined {
  if (cursor.headerCount === 0) return undefined;
  const { bytes } = cursor;
  let time: Timestamp | undefined;
  cursor.forEachHeader((keyAt, keyLength, valueAt, valueLength) => {
    if (keyLength !== HEADER_KEY.length || !isHeaderKeyAt(bytes, keyAt)) return;
    const fits = valueLength > 0 && valueLength <= MAX_VALUE_BYTES;
    time = fits ? parseDeliveryTime(bytes.toString('latin1', valueAt, valueAt + valueLength)) : Number.NaN;
  });
  return time;
}

/** For so few bytes, a loop is faster than a call of `Buffer.compare`. */
function isHeaderKeyAt(bytes: Buffer, at: number): boolean {
  for (let index = 0; index < HEADER_KEY.length; index++) if (bytes[at + index] !== HEADER_KEY[index]) return false;
  return true;
}
