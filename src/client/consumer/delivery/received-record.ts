/**
 * The public record type. Key, value and offset are own properties, because comparison, spreading and cloning ignore
 * inherited ones. A custom deserializer runs lazily, on first access.
 */

import { isBytes } from '../../../common/base/bytes/is-bytes.ts';
import { exactTimestampOf, timestampFields } from '../../../common/base/exact-values.ts';
import type { LeaderEpoch, Timestamp } from '../../../common/base/units.ts';
import { type RecordHeader, viewHeaders } from '../../../common/records/reader.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import { decodeUtf8 } from '../../base/decode-utf8.ts';
import { parseJsonBytes } from '../../base/json-text.ts';
import { buffer, type Deserializer, deserialized, lenientString, parseJson, string } from '../../base/serializers.ts';
import { withoutBigints } from '../../base/with-json.ts';
import type { FetchedBatch } from '../fetching/fetched-batch.ts';

/** The deserializers of one consumer. */
export interface Deserializers<K, V> {
  readonly key: Deserializer<K>;
  readonly value: Deserializer<V>;
}

/** Kept outside the class, whose members are public API. */
export let deserializersOf: <K, V>(record: ReceivedRecord<K, V>) => Deserializers<K, V>;

/**
 * Defining a getter takes about 250 ns, which is significant for short strings and JSON, so those are deserialized
 * eagerly.
 */
const MAX_EAGER_BYTES = 512;

/**
 * A record that a consumer read. If its key or value cannot be deserialized, access to `key` or `value` throws
 * DESERIALIZATION_FAILED. The bytes are in `rawKey` and `rawValue`, and the consumer can continue with the next record.
 * A copy such as `{ ...record }` has no `header`, `rawKey` or `rawValue`.
 */
export class ReceivedRecord<K, V> {
  readonly topic: string;
  readonly partition: number;
  /** Milliseconds since the epoch; -1 if the record has no timestamp. */
  readonly timestamp: Timestamp;
  /** Set only if the timestamp exceeds 2^53, as nanosecond timestamps do. In that case, `timestamp` is rounded. */
  declare readonly exactTimestamp?: bigint;
  readonly leaderEpoch: LeaderEpoch;
  readonly headers: readonly RecordHeader[];
  readonly offset: bigint;
  declare readonly key: K | null;
  /** Null is a tombstone in compacted topics. */
  declare readonly value: V | null;
  readonly #deserializers: Deserializers<K, V>;
  readonly #bytes: Buffer;
  readonly #keyAt: number;
  readonly #keyLength: number;
  readonly #valueAt: number;
  readonly #valueLength: number;
  #key: K | null | undefined;
  #value: V | null | undefined;

  /** All records share these getters, so that they have the same V8 object shape. */
  static readonly #LAZY_KEY: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: ReceivedRecord<unknown, unknown>) {
      if (this.#key === undefined) this.#key = this.#deserialize('key', 'rawKey');
      return this.#key;
    },
  };

  static readonly #LAZY_VALUE: PropertyDescriptor = {
    enumerable: true,
    configurable: true,
    get(this: ReceivedRecord<unknown, unknown>) {
      if (this.#value === undefined) this.#value = this.#deserialize('value', 'rawValue');
      return this.#value;
    },
  };

  /** The record at the cursor. */
  constructor(batch: FetchedBatch, cursor: RecordCursor, deserializers: Deserializers<K, V>) {
    this.topic = batch.topic;
    this.partition = batch.partition;
    this.timestamp = cursor.timestamp;
    const { exactTimestamp } = cursor;
    if (typeof exactTimestamp === 'bigint') this.exactTimestamp = exactTimestamp;
    this.leaderEpoch = batch.leaderEpoch;
    this.headers = viewHeaders(cursor);
    this.offset = BigInt(cursor.offset);
    this.#deserializers = deserializers;
    this.#bytes = cursor.bytes;
    this.#keyAt = cursor.keyAt;
    this.#keyLength = cursor.keyLength;
    this.#valueAt = cursor.valueAt;
    this.#valueLength = cursor.valueLength;
    const key = cheapContent(deserializers.key, cursor, cursor.keyAt, cursor.keyLength);
    if (key === undefined) Object.defineProperty(this, 'key', ReceivedRecord.#LAZY_KEY);
    else this.key = key as K;
    const value = cheapContent(deserializers.value, cursor, cursor.valueAt, cursor.valueLength);
    if (value === undefined) Object.defineProperty(this, 'value', ReceivedRecord.#LAZY_VALUE);
    else this.value = value as V;
  }

  static {
    deserializersOf = (record) => record.#deserializers;
  }

  /** After a failure, copies and comparisons see the bytes instead, so that a `catch` block can pass the record on. */
  #deserialize(part: 'key' | 'value', raw: 'rawKey' | 'rawValue'): unknown {
    const bytes = this[raw];
    try {
      return deserialized<unknown>(this.#deserializers[part], bytes, this, part);
    } catch (error) {
      Object.defineProperty(this, part, { enumerable: false });
      Object.defineProperty(this, raw, { value: bytes, enumerable: true, configurable: true });
      throw error;
    }
  }

  /** Value of the last header with this name; undefined if there is none. */
  header(name: string): Buffer | null | undefined {
    return this.headers.findLast(({ key }) => key === name)?.value;
  }

  /** The bytes of the key, without the deserializer. */
  get rawKey(): Buffer | null {
    return view(this.#bytes, this.#keyAt, this.#keyLength);
  }

  /** The bytes of the value, without the deserializer. */
  get rawValue(): Buffer | null {
    return view(this.#bytes, this.#valueAt, this.#valueLength);
  }

  /** For `JSON.stringify`: the offset as a string, bytes as base64. */
  toJSON(): Record<string, unknown> {
    const { topic, partition, timestamp, exactTimestamp, headers } = this;
    const exact = exactTimestamp === undefined ? {} : { exactTimestamp: String(exactTimestamp) };
    const shown = headers.map(({ key, value }) => ({ key, value: forJson(value) }));
    const contents = { key: forJson(this.#shown('key')), value: forJson(this.#shown('value')) };
    return { topic, partition, offset: String(this.offset), timestamp, ...exact, ...contents, headers: shown };
  }

  /** For `console.log`. */
  [Symbol.for('nodejs.util.inspect.custom')](): object {
    const { topic, partition, offset, headers } = this;
    const time = timestampFields(exactTimestampOf(this));
    return { topic, partition, offset, ...time, key: this.#shown('key'), value: this.#shown('value'), headers };
  }

  /** The raw bytes if they cannot be deserialized, because logging a record must not fail. */
  #shown(part: 'key' | 'value'): unknown {
    try {
      return this[part];
    } catch {
      return part === 'key' ? this.rawKey : this.rawValue;
    }
  }
}

/** The key or value if it is cheap to get, and valid; otherwise undefined. */
function cheapContent(by: Deserializer<unknown>, cursor: RecordCursor, at: number, length: number): unknown {
  if (length < 0 || by === buffer) return cursor.view(at, length);
  if (length > MAX_EAGER_BYTES) return undefined;
  if (by === string || by === lenientString) return decodeUtf8(cursor.bytes, at, at + length);
  if (by.deserialize !== parseJson) return undefined;
  try {
    return parseJsonBytes(cursor.bytes, at, at + length);
  } catch {
    // The getter reports the error if the application reads this part.
    return undefined;
  }
}

function view(bytes: Buffer, at: number, length: number): Buffer | null {
  return length < 0 ? null : bytes.subarray(at, at + length);
}

function forJson(content: unknown): unknown {
  if (isBytes(content)) return Buffer.from(content).toString('base64');
  return withoutBigints(content);
}
