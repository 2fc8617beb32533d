/**
 * Decodes and filters one topic's records for a single request. Records that need no decoding or filtering bypass the
 * workers.
 */
import { isDecodedInternalTopic } from '../../../../client/schemas/internal-topics/internal-topics.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { RecordCursor } from '../../../../common/records/record-cursor.ts';
import { SCHEMA_ID_HEADERS } from '../../../../common/schemas/framing.ts';
import { addFailures, type FilterFailures } from '../../../inspect/search/filter-failures.ts';
import { compileTextFilter, type TextFilter } from '../../../inspect/search/text-filter.ts';
import type { DecodedData } from '../api-types.ts';
import { type BufferedRecord, packRecords } from './packed-records.ts';
import type { UserSchemas } from './user-schemas.ts';
import type { DecodedParts, DecodeResult, DecodeSettings, Part } from './worker-messages.ts';

export type Decoded = Readonly<Partial<Record<Part, DecodedData>>>;

export interface TopicDecoderOptions extends DecodeSettings {
  readonly topic: string;
  readonly signal: AbortSignal;
}

/** Jobs are kept small so that they finish well before their deadline and do not starve other users. */
const MAX_JOB_RECORDS = 500;
const MAX_JOB_BYTES = 1024 * 1024;
/** The highest magic byte of a schema id or GUID prefix. */
const MAX_MAGIC = 1;
const NOT_DECODED: Decoded = {};
const HEADER_LENGTHS: readonly number[] = Object.values(SCHEMA_ID_HEADERS).map((name) => name.length);

export class TopicDecoder {
  failures: FilterFailures | undefined;
  readonly #schemas: UserSchemas;
  readonly #options: TopicDecoderOptions;
  readonly #hasTexts: TextFilter;
  readonly #hasRegistry: boolean;
  /** Whether to decode records even if they carry no schema id. */
  readonly #decodesAll: boolean;
  /** Set once a worker has been terminated, so that the remaining records do not each wait for the same deadline. */
  #givenUp: DecodedData | undefined;

  /** Rejects with INVALID_ARGUMENT if the filter is invalid. */
  static async open(schemas: UserSchemas, options: TopicDecoderOptions): Promise<TopicDecoder> {
    const decoder = new TopicDecoder(schemas, options, await schemas.hasRegistry());
    if (options.filter !== undefined) await decoder.#runJob([]);
    return decoder;
  }

  private constructor(schemas: UserSchemas, options: TopicDecoderOptions, hasRegistry: boolean) {
    this.#schemas = schemas;
    this.#options = options;
    this.#hasTexts = compileTextFilter(options.texts ?? {});
    this.#hasRegistry = hasRegistry;
    const isChosen = (options.chosen?.key ?? options.chosen?.value) !== undefined;
    this.#decodesAll =
      isChosen || isDecodedInternalTopic(options.topic) || Object.keys(schemas.filesOf(options.topic)).length > 0;
  }

  /** False if there is nothing to decode or filter in this topic. */
  get hasWork(): boolean {
    return this.#hasRegistry || this.#decodesAll || this.hasFilter;
  }

  get hasFilter(): boolean {
    return this.#options.filter !== undefined;
  }

  /** A cheap check that may return false positives, but never false negatives. */
  mayHaveSchema(record: RecordCursor): boolean {
    if (!this.#hasRegistry || this.#decodesAll) return this.#decodesAll;
    const { bytes, keyAt, keyLength, valueAt, valueLength } = record;
    if ((valueLength > 0 && bytes[valueAt]! <= MAX_MAGIC) || (keyLength > 0 && bytes[keyAt]! <= MAX_MAGIC)) return true;
    let isFound = false;
    if (record.headerCount === 0) return false;
    record.forEachHeader((_at, length, headerValueAt, headerValueLength) => {
      isFound ||= HEADER_LENGTHS.includes(length) && headerValueLength > 0 && bytes[headerValueAt]! <= MAX_MAGIC;
    });
    return isFound;
  }

  /** Returns null for each record that is filtered out. Stops after the job that contains the `max`th match. */
  async decode(records: readonly BufferedRecord[], max = Infinity): Promise<(Decoded | null)[]> {
    const results: (Decoded | null)[] = [];
    let matches = 0;
    while (results.length < records.length && matches < max) {
      for (const result of await this.#decodeSome(nextJob(records, results.length))) {
        if (typeof result === 'string') {
          const { partition, offset } = records[results.length]!;
          const first = `offset ${offset} of partition ${partition}: ${result}`;
          this.failures = addFailures(this.failures, { records: 1, first });
        }
        const parts = typeof result === 'string' ? null : result;
        results.push(parts && (await this.#withSubjects(parts)));
        if (parts !== null) matches++;
      }
    }
    return results;
  }

  async #decodeSome(records: readonly BufferedRecord[]): Promise<DecodeResult[]> {
    const { texts, needsRegistry } = this.#options;
    if (
      !this.hasFilter &&
      !records.some((record) => this.#isEncoded(record, 'key') || this.#isEncoded(record, 'value'))
    ) {
      return records.map((record) => (this.#hasTexts(record, {}) ? NOT_DECODED : null));
    }
    if (this.#givenUp === undefined) {
      try {
        return await this.#runJob(records);
      } catch (error) {
        const canShowBytes = !this.hasFilter && texts === undefined && !needsRegistry;
        if (!canShowBytes || !(error instanceof SluiceError) || error.code === 'ABORTED') throw error;
        const unknown = { type: null, id: null, subject: null, version: null, message: null };
        this.#givenUp = { ...unknown, json: null, isTruncated: false, reason: error.message };
      }
    }
    const partOf = (record: BufferedRecord, part: Part) => (this.#isEncoded(record, part) ? this.#givenUp : undefined);
    return records.map((record) => ({ key: partOf(record, 'key'), value: partOf(record, 'value') }));
  }

  #isEncoded(record: BufferedRecord, part: Part): boolean {
    const bytes = record[part];
    if (bytes === null || !this.#hasRegistry || this.#decodesAll) return bytes !== null && this.#decodesAll;
    return bytes[0]! <= MAX_MAGIC || record.headers.some(({ key }) => key === SCHEMA_ID_HEADERS[part]);
  }

  #runJob(records: readonly BufferedRecord[]): Promise<DecodeResult[]> {
    const { signal, ...settings } = this.#options;
    const { scope } = this.#schemas;
    const files = this.#schemas.filesOf(settings.topic);
    const job = { ...settings, scope, files, hasRegistry: this.#hasRegistry, records: packRecords(records) };
    return this.#schemas.run('decode', job, signal);
  }

  async #withSubjects({ key, value }: DecodedParts): Promise<Decoded> {
    if (key === undefined && value === undefined) return NOT_DECODED;
    const { topic } = this.#options;
    return {
      key: await this.#schemas.withSubject(topic, 'key', key),
      value: await this.#schemas.withSubject(topic, 'value', value),
    };
  }
}

function sizeOf({ key, value, headers }: BufferedRecord): number {
  return headers.reduce((sum, header) => sum + (header.value?.length ?? 0), (key?.length ?? 0) + (value?.length ?? 0));
}

function nextJob(records: readonly BufferedRecord[], from: number): readonly BufferedRecord[] {
  let end = from;
  for (let bytes = 0; end < Math.min(records.length, from + MAX_JOB_RECORDS) && bytes < MAX_JOB_BYTES; end++) {
    bytes += sizeOf(records[end]!);
  }
  return records.slice(from, end);
}
