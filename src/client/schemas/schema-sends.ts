/**
 * Buffers a producer's records while a schema ID is being fetched. To preserve ordering, later sends queue up behind
 * them, even for other topics. Once a topic's schema ID is known, its records are sent without waiting.
 */
import { SluiceError } from '../../common/base/errors.ts';
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import { checked, text } from '../base/arguments.ts';
import { asSluiceError, clientClosed } from '../base/errors.ts';
import type { ContentPlace, Serializer } from '../base/serializers.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { bufferFull } from '../producer/send-buffer.ts';
import { notAcknowledged } from '../producer/sender.ts';
import { copyValue } from './copy-value.ts';
import { LazySchemas } from './lazy-schemas.ts';
import type { PartEncoder } from './record-encoder.ts';
import type { SerdeSchemas } from './serde-schemas.ts';
import { settingsOf } from './serdes.ts';
import { snapshotOf } from './snapshots.ts';

interface Contents {
  readonly topic: string;
  readonly key?: unknown;
  readonly value: unknown;
  readonly partition?: unknown;
  readonly headers?: unknown;
  readonly timestamp?: unknown;
  readonly exactTimestamp?: unknown;
}

type Part = ContentPlace['part'];

/** A safety limit for applications that ignore backpressure (`write` returning false). */
const MAX_WAITING_RECORDS = 500_000;
/**
 * How long a failure is cached, so that an application that retries a rejected record does not send a request each
 * time.
 */
const REJECTION_MS = 1000;

export class SchemaSends {
  readonly key: TopicEncoders | undefined;
  readonly value: TopicEncoders | undefined;
  /** Resolves when all deferred sends so far have been processed. Undefined if there are none. */
  waiting: Promise<void> | undefined;
  readonly #cluster: Cluster;
  readonly #serializers: Record<Part, Serializer<unknown>>;
  readonly #stop = new AbortController();
  #waitingRecords = 0;
  #isClosing = false;

  /** Undefined if neither serializer uses schemas. */
  static for(cluster: Cluster, key: Serializer<unknown>, value: Serializer<unknown>): SchemaSends | undefined {
    return (settingsOf(key) ?? settingsOf(value)) && new SchemaSends(cluster, { key, value });
  }

  private constructor(cluster: Cluster, serializers: Record<Part, Serializer<unknown>>) {
    this.#cluster = cluster;
    this.#serializers = serializers;
    [this.key, this.value] = (['key', 'value'] as const).map((part) => {
      const settings = settingsOf(serializers[part]);
      return (
        settings && new TopicEncoders(cluster, new LazySchemas(settings, { cluster, part, signal: this.#stop.signal }))
      );
    });
  }

  get usesBuiltInRegistry(): boolean {
    return this.key?.usesBuiltInRegistry === true || this.value?.usesBuiltInRegistry === true;
  }

  /** Whether the record can be serialized now without overtaking another. */
  mayPass({ topic, key, value }: Contents): boolean {
    return this.waiting === undefined && !this.key?.lacks(topic, key) && !this.value?.lacks(topic, value);
  }

  /**
   * Calls `send` in order, with copies of the records because the application may modify them in the meantime. Calls
   * `fail` if a schema is unavailable or `send` throws. Throws CLIENT_CLOSED or BUFFER_FULL.
   */
  defer<R extends Contents>(
    records: readonly R[],
    send: (records: R[]) => void,
    fail: (error: SluiceError) => void,
  ): void {
    if (this.#isClosing) throw clientClosed();
    if (this.#waitingRecords >= MAX_WAITING_RECORDS)
      throw bufferFull(`${this.#waitingRecords} records are waiting for a schema`);
    const loads = new Set<Promise<SluiceError | undefined>>();
    for (const { topic, key, value } of records) {
      checked('topic', topic, text);
      if (this.key?.lacks(topic, key)) loads.add(this.key.load(topic));
      if (this.value?.lacks(topic, value)) loads.add(this.value.load(topic));
    }
    const copies = records.map((record) => this.snapshot(record));
    this.#waitingRecords += copies.length;
    const turn = Promise.all([this.waiting, ...loads]).then((failures) => {
      this.#waitingRecords -= copies.length;
      if (this.waiting === turn) this.waiting = undefined;
      try {
        const failure = this.#stop.signal.reason ?? failures.find((each) => each !== undefined);
        if (failure !== undefined) throw failure;
        send(copies);
      } catch (error) {
        fail(asSluiceError(error));
      }
    });
    this.waiting = turn;
  }

  /** A copy that later changes to the record do not affect. */
  snapshot<R extends Contents>({ topic, partition, key, value, headers, timestamp, exactTimestamp }: R): R {
    return {
      ...copyValue({ topic, partition, headers, timestamp, exactTimestamp }),
      key: snapshotOf(this.#serializers.key, key, { topic, part: 'key' }),
      value: snapshotOf(this.#serializers.value, value, { topic, part: 'value' }),
    } as R;
  }

  /** Rejects further records, and fails any that are still waiting after `leftMs`, the remainder of `timeoutMs`. */
  async close(leftMs: number, timeoutMs = leftMs): Promise<void> {
    this.#isClosing = true;
    const { clock } = this.#cluster.dependencies;
    if (this.waiting !== undefined) await withTimeout(clock, leftMs, this.waiting);
    this.#stop.abort(
      notAcknowledged(
        `records were still waiting for their schema ${timeoutMs} ms after the producer was closed`,
        undefined,
      ),
    );
    await this.waiting;
  }
}

/** The serializer for the keys or the values of one producer. */
class TopicEncoders implements Serializer<unknown> {
  readonly #cluster: Cluster;
  readonly #schemas: LazySchemas;
  readonly #encoders = new Map<string, PartEncoder>();
  /** Where the encoders come from. */
  #source: SerdeSchemas | undefined;
  readonly #loading = new Map<string, Promise<SluiceError | undefined>>();

  constructor(cluster: Cluster, schemas: LazySchemas) {
    this.#cluster = cluster;
    this.#schemas = schemas;
  }

  /** Whether a schema must be loaded first. Null content needs none. */
  lacks(topic: string, content: unknown): boolean {
    if (content === null || content === undefined) return false;
    return this.#source !== this.#schemas.opened || !this.#encoders.has(topic);
  }

  get usesBuiltInRegistry(): boolean {
    return this.#schemas.usesBuiltInRegistry;
  }

  /** Never rejects: resolves to the error, if any. */
  load(topic: string): Promise<SluiceError | undefined> {
    const loading = this.#loading.get(topic) ?? this.#load(topic);
    this.#loading.set(topic, loading);
    return loading;
  }

  async #load(topic: string): Promise<SluiceError | undefined> {
    const forget = (): void => void this.#loading.delete(topic);
    try {
      const source = await this.#schemas.open();
      const encoder = await source.encoderFor(topic);
      if (source !== this.#source) this.#encoders.clear();
      this.#source = source;
      this.#encoders.set(topic, encoder);
      forget();
      return undefined;
    } catch (thrown) {
      const { code, message, retriable, remedy } = asSluiceError(thrown);
      if (retriable) forget();
      else this.#cluster.dependencies.clock.after(REJECTION_MS, forget, { keepsProcessAlive: false });
      return new SluiceError(code, `cannot resolve the schema for topic ${topic}: ${message}`, {
        retriable,
        remedy,
        cause: thrown,
      });
    }
  }

  serialize(content: unknown, { topic }: ContentPlace): Uint8Array {
    return this.#encoders.get(topic)!.encode(content);
  }

  /** The headers of a record with this content. */
  headers<Header extends { readonly key: string }>(
    topic: string,
    content: unknown,
    given: readonly Header[] | undefined,
  ) {
    return content === null || content === undefined ? given : this.#encoders.get(topic)!.headers(given);
  }
}
