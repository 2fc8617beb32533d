/**
 * The batches with which a leader delivers delayed records. The header `sluice-delayed-progress` of the first record has the
 * time of this round, then the earlier rounds: `DUE,END:DUE,END:DUE`. This round ends after the original of the last record.
 * So copies and progress are committed together, and a new leader neither repeats nor skips a record.
 */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { BatchWriter, type NewHeader } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import {
  COPIES_SEQUENCE,
  DELAYED_OFFSET_HEADER,
  DELAYED_UNTIL_HEADER,
  DELIVER_AT_HEADER,
} from '../../../common/records/delivery-time.ts';
import { openRecords, viewHeaders } from '../../../common/records/reader.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import type { DeliveryProgress, Round } from './delivery-progress.ts';

const PROGRESS_HEADER = 'sluice-delayed-progress';
const PROGRESS = /^\d{1,15}(?:,\d{1,16}:\d{1,15})*$/;
/** A worker may send a job again with all the headers that it got. */
const REPLACED_HEADERS = new Set([DELIVER_AT_HEADER, DELAYED_UNTIL_HEADER, DELAYED_OFFSET_HEADER, PROGRESS_HEADER]);
/** More than the two headers of each copy need. */
const ADDED_BYTES = 96;
/** A share consumer gets whole batches, even for one record. */
const MAX_BATCH_BYTES = 32 * 1024;

/** Collects the copies of one round, in the order of their originals. */
export class CopyWriter {
  /** Of all batches since the last `take`. */
  bytes = 0;
  readonly #nowMs: Timestamp;
  readonly #progressHeader: NewHeader;
  readonly #maxMessageBytes: number;
  #batches: Buffer[] = [];
  #writer: BatchWriter | undefined;

  constructor(progress: DeliveryProgress, nowMs: Timestamp, maxMessageBytes: number) {
    const text = [nowMs, ...progress.map(({ endOffset, dueMs }) => `${endOffset}:${dueMs}`)].join(',');
    this.#progressHeader = { key: PROGRESS_HEADER, value: Buffer.from(text) };
    this.#nowMs = nowMs;
    this.#maxMessageBytes = maxMessageBytes;
  }

  /** The copy has the time of the round, so that retention counts from the delivery. */
  add(original: RecordCursor, dueMs: Timestamp): void {
    const bytes = original.bodyLength + ADDED_BYTES;
    if ((this.#writer?.bytes ?? 0) + bytes > Math.min(MAX_BATCH_BYTES, this.#maxMessageBytes)) this.#finishBatch();
    const headers: NewHeader[] = viewHeaders(original).filter(({ key }) => !REPLACED_HEADERS.has(key));
    headers.push(
      { key: DELAYED_UNTIL_HEADER, value: Buffer.from(String(dueMs)) },
      { key: DELAYED_OFFSET_HEADER, value: Buffer.from(String(original.offset)) },
    );
    if (this.#writer === undefined) headers.push(this.#progressHeader);
    this.#writer ??= new BatchWriter();
    const key = original.view(original.keyAt, original.keyLength);
    this.#writer.append(this.#nowMs, key, original.view(original.valueAt, original.valueLength), headers);
    this.bytes += bytes;
  }

  take(): Buffer {
    this.#finishBatch();
    this.bytes = 0;
    return Buffer.concat(this.#batches.splice(0));
  }

  #finishBatch(): void {
    if (this.#writer === undefined) return;
    // Such an original was compressed, or nearly as large as the topic allows.
    const codec = this.#writer.bytes > this.#maxMessageBytes ? CODECS.gzip : CODECS.none;
    this.#batches.push(this.#writer.finish({ baseSequence: COPIES_SEQUENCE, codec, level: 1 }));
    this.#writer = undefined;
  }
}

/** The rounds that a batch of copies reports. None if a client wrote it before the topic had the option, and it is invalid. */
export function roundsIn(bytes: Buffer, at: number): Round[] {
  const { progress, lastOriginal } = readHeaders(bytes, at);
  if (!PROGRESS.test(progress) || !/^\d{1,16}$/.test(lastOriginal)) return [];
  const [dueMs, ...earlier] = progress.split(',');
  const rounds = earlier.map((text) => text.split(':')).map(([end, due]) => roundOf(Number(end), due));
  rounds.push(roundOf(Number(lastOriginal) + 1, dueMs));
  return rounds.filter(({ endOffset }) => endOffset <= batch.baseOffset(bytes, at));
}

function roundOf(endOffset: Offset, dueMs: string | undefined): Round {
  return { endOffset, dueMs: Number(dueMs) };
}

function readHeaders(bytes: Buffer, at: number): { progress: string; lastOriginal: string } {
  const found = { progress: '', lastOriginal: '' };
  try {
    const cursor = openRecords(bytes, at);
    const header = (name: string) => String(viewHeaders(cursor).findLast(({ key }) => key === name)?.value);
    while (cursor.next()) {
      if (cursor.offsetDelta === 0) found.progress = header(PROGRESS_HEADER);
      if (cursor.offsetDelta === batch.lastOffsetDelta(bytes, at)) found.lastOriginal = header(DELAYED_OFFSET_HEADER);
    }
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
  }
  return found;
}
