/** Checks each record of a batch against what its topic demands. It is loaded by the first such batch. */
import { clipText } from '../../base/clip-text.ts';
import { SluiceError } from '../../base/errors.ts';
import type { FieldDemand } from '../../config/schema-demand.ts';
import type { RegistryState, SchemaVersion } from '../../coordinator/schemas/registry-state.ts';
import { DEFAULT_CONTEXT } from '../../coordinator/schemas/subjects.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import * as batch from '../../records/batch.ts';
import { matchesChecksum, wholeBatchBytes } from '../../records/bounds.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import { openRecords } from '../../records/reader.ts';
import type { RecordCursor } from '../../records/record-cursor.ts';
import type { RecordError } from '../../records/validate.ts';
import { type Frame, payloadOf, readFrame, SCHEMA_ID_HEADERS } from '../../schemas/framing.ts';
import { type AppendRefused, refuseAppend } from '../../storage/log/prepare-append.ts';
import { SchemaCodecs } from './schema-codecs.ts';

export interface TopicDemand {
  readonly topic: string;
  readonly fields: readonly FieldDemand[];
  readonly maxMessageBytes: number;
}

/** Undefined if the batch is accepted. With `hasUnknownSchema`, a newer state of the registry may accept it. */
export type BatchVerdict = (AppendRefused & { readonly hasUnknownSchema?: boolean }) | undefined;

interface Problem {
  readonly message: string;
  readonly isUnknownSchema?: boolean;
}

/** Or `max.message.bytes`, if that is more. */
export const MAX_CHECKED_BYTES = 16 * 1024 * 1024;
/** The check of a batch ends here. */
export const MAX_RECORD_ERRORS = 100;
const HEADER_KEYS = { key: Buffer.from(SCHEMA_ID_HEADERS.key), value: Buffer.from(SCHEMA_ID_HEADERS.value) };

export class BatchChecker {
  readonly #state: () => RegistryState;
  readonly #codecs: SchemaCodecs;
  /** The last version that was found. Most records have the schema of the one before. */
  readonly #last: Partial<Record<FieldDemand['field'], { id: string | number; found: SchemaVersion }>> = {};

  constructor(state: () => RegistryState) {
    this.#state = state;
    this.#codecs = new SchemaCodecs(state);
  }

  /** Yields between two records if `isLate`. */
  *check(records: Buffer, demand: TopicDemand, isLate: () => boolean): Generator<void, BatchVerdict, void> {
    // The log refuses these, with Kafka's error.
    if (!isIntact(records)) return undefined;
    if (records.length > demand.maxMessageBytes) {
      const message = `the batch has ${records.length} bytes, more than max.message.bytes (${demand.maxMessageBytes})`;
      return refuseAppend(ErrorCode.MESSAGE_TOO_LARGE, message);
    }
    const recordErrors: RecordError[] = [];
    let hasUnknownSchema = false;
    try {
      const cursor = openRecords(records, 0, {
        maxUncompressedBytes: Math.max(MAX_CHECKED_BYTES, demand.maxMessageBytes),
      });
      for (let index = 0; recordErrors.length < MAX_RECORD_ERRORS && cursor.next(); index++) {
        if (index > 0 && isLate()) yield;
        const problem = this.#checkRecord(cursor, demand);
        if (problem === undefined) continue;
        hasUnknownSchema ||= problem.isUnknownSchema === true;
        recordErrors.push({ index, message: problem.message });
      }
    } catch (error) {
      if (!(error instanceof CorruptRecords)) throw error;
      return refuseAppend(ErrorCode.INVALID_RECORD, `the records cannot be read: ${error.message}`);
    }
    if (recordErrors.length === 0) return undefined;
    const { message } = recordErrors[0]!;
    return { ok: false, errorCode: ErrorCode.INVALID_RECORD, message, recordErrors, hasUnknownSchema };
  }

  #checkRecord(cursor: RecordCursor, { topic, fields }: TopicDemand): Problem | undefined {
    for (const demand of fields) {
      const { field } = demand;
      const at = field === 'key' ? cursor.keyAt : cursor.valueAt;
      const length = field === 'key' ? cursor.keyLength : cursor.valueLength;
      if (length < 0) continue;
      const frame = readFrame(cursor.bytes.subarray(at, at + length), lastHeader(cursor, HEADER_KEYS[field]));
      if (frame === undefined) return { message: `the topic demands a schema, and the ${field} has no schema id` };
      try {
        const problem = this.#checkField(frame, topic, demand);
        if (problem !== undefined) return problem;
      } catch (error) {
        if (!(error instanceof SluiceError)) throw error;
        return { message: `the ${field} cannot be checked against ${nameOf(frame)}: ${clipText(error.message)}` };
      }
    }
    return undefined;
  }

  #checkField(frame: Frame, topic: string, demand: FieldDemand): Problem | undefined {
    const { field, strategy, checksPayload } = demand;
    const version =
      strategy === 'topic' ? this.#inSubject(frame, field, `${topic}-${field}`) : this.#byRecord(frame, topic, demand);
    if (version === undefined) {
      // The name of the record is left out, because the producer may not be allowed to see the schema.
      const subject = {
        topic: `${topic}-${field}`,
        record: 'that has the name of its record',
        'topic-record': `${topic}-NAME_OF_ITS_RECORD`,
      }[strategy];
      return {
        message: `the ${field} has ${nameOf(frame)}, which is not registered in the subject ${subject}`,
        isUnknownSchema: true,
      };
    }
    if (!checksPayload) return undefined;
    const { payload, messageIndexes } = payloadOf(frame, version.schemaType);
    const reason = this.#codecs.codecOf(version, messageIndexes).check(payload);
    return reason === undefined
      ? undefined
      : { message: `the ${field} does not match ${nameOf(frame)}: ${clipText(reason)}` };
  }

  #inSubject(frame: Frame, field: FieldDemand['field'], subject: string): SchemaVersion | undefined {
    const id = frame.schemaId.guid ?? frame.schemaId.id;
    const last = this.#last[field];
    if (last?.id === id && this.#state().version(subject, last.found.version) === last.found) return last.found;
    const found = this.#versionsOf(frame).find((each) => each.subject === subject && !each.deleted);
    if (found !== undefined) this.#last[field] = { id, found };
    return found;
  }

  #byRecord(frame: Frame, topic: string, { field, strategy }: FieldDemand): SchemaVersion | undefined {
    const prefix = strategy === 'record' ? '' : `${topic}-`;
    const candidate = this.#versionsOf(frame).find((each) => each.subject.startsWith(prefix) && !each.deleted);
    if (candidate === undefined) return undefined;
    const name = this.#codecs.recordName(candidate, payloadOf(frame, candidate.schemaType).messageIndexes);
    return name === undefined ? undefined : this.#inSubject(frame, field, prefix + name);
  }

  #versionsOf({ schemaId }: Frame): readonly SchemaVersion[] {
    const state = this.#state();
    return schemaId.guid === undefined
      ? state.versionsWithId(DEFAULT_CONTEXT, schemaId.id)
      : state.versionsWithGuid(schemaId.guid);
  }
}

function isIntact(records: Buffer): boolean {
  return (
    records.length >= batch.BATCH_HEADER_BYTES &&
    wholeBatchBytes(records, 0) === records.length &&
    batch.magic(records, 0) === batch.MAGIC_V2 &&
    matchesChecksum(records, 0)
  );
}

function lastHeader(cursor: RecordCursor, key: Buffer): Buffer | null {
  if (cursor.headerCount === 0) return null;
  const { bytes } = cursor;
  let value: Buffer | null = null;
  cursor.forEachHeader((keyAt, keyLength, valueAt, valueLength) => {
    if (keyLength !== key.length || key.compare(bytes, keyAt, keyAt + keyLength) !== 0) return;
    value = valueLength < 0 ? null : bytes.subarray(valueAt, valueAt + valueLength);
  });
  return value;
}

function nameOf({ schemaId }: Frame): string {
  return `schema ${schemaId.guid ?? schemaId.id}`;
}
