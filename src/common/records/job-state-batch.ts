/** The control batches in which a queue's leader stores job state changes. Consumers skip them. */
import type { Timestamp } from '../base/units.ts';
import { decodeWhole, encodeWith, joinParts, MalformedMessage, writeMessage } from '../protocol/codec.ts';
import type { Encodable } from '../protocol/schema.ts';
import { type JobStateRecord, jobStateRecord } from '../protocol/state/job-state-record.ts';
import * as batch from './batch.ts';
import { buildBatch } from './builder.ts';
import { ControlType, controlKey, controlTypeAt } from './control.ts';
import { CorruptRecords } from './corrupt-records.ts';
import { openRecords } from './reader.ts';

export type NewJobStateRecord = Encodable<typeof jobStateRecord>;

const VERSION = 0;
const KEY = controlKey(ControlType.JOB_FACTS);

export function buildJobStateBatch(stateRecord: NewJobStateRecord, timestamp: Timestamp): Buffer {
  const parts = encodeWith(false, (writer) => {
    writer.int16(VERSION);
    writeMessage(writer, jobStateRecord, VERSION, stateRecord);
  });
  return buildBatch({ control: true, records: [{ key: KEY, value: joinParts(parts), timestamp }] });
}

/**
 * Returns undefined for other batches. The result holds no reference to `bytes`. Throws if the job state cannot be
 * decoded.
 */
export function jobStateIn(bytes: Buffer, at: number): JobStateRecord | undefined {
  if (!batch.isControl(batch.attributes(bytes, at))) return undefined;
  const cursor = openRecords(bytes, at);
  if (!cursor.next()) return undefined;
  if (controlTypeAt(cursor.bytes, cursor.keyAt, cursor.keyLength) !== ControlType.JOB_FACTS) return undefined;
  return decodeJobState(Buffer.from(cursor.view(cursor.valueAt, cursor.valueLength) ?? []));
}

export function decodeJobState(value: Buffer): JobStateRecord {
  const version = value.length < 2 ? -1 : value.readInt16BE(0);
  if (version !== VERSION) throw new CorruptRecords(`a job state record has unknown version ${version}`);
  try {
    return decodeWhole(jobStateRecord, VERSION, value, 2);
  } catch (error) {
    throw error instanceof MalformedMessage ? new CorruptRecords(error.message, { cause: error }) : error;
  }
}
