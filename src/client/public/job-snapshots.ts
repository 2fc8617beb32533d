/**
 * A job waits for the code and the setup of its queue, and meanwhile the program may reuse its objects for the next job.
 * Invalid arguments pass unchanged, because the queue reports them.
 */
import { isObject } from '../../base/collections/values.ts';
import type { NewJob } from '../queue/queue.ts';
import { copyRecord } from '../schemas/copy-record.ts';
import { type SerdeSettings, settingsOf } from '../schemas/serdes.ts';
import type { Serializer } from './serializers.ts';

export class JobSnapshots<V> {
  readonly #topic: string;
  readonly #by: Serializer<V>;
  readonly #settings: SerdeSettings | undefined;

  constructor(topic: string, by: Serializer<V>) {
    this.#topic = topic;
    this.#by = by;
    this.#settings = settingsOf(by);
  }

  /** Only `snapshotSerializer` can serialize the result. */
  value(value: V): V {
    if (value === undefined || value === null) return value;
    if (this.#settings !== undefined) return copyRecord({ value }, { value: this.#settings }).value;
    return new SerializedValue(this.#by, value, this.#topic) as V;
  }

  options<T>(options: T): T {
    return isObject(options) ? copyRecord(options, {}) : options;
  }

  jobs(jobs: Iterable<NewJob<V>>): Iterable<NewJob<V>> {
    if (typeof jobs !== 'object' || typeof jobs?.[Symbol.iterator] !== 'function') return jobs;
    return Array.from(jobs, (job) => {
      if (!isObject(job as unknown)) return job;
      const { value, ...options } = job;
      return { ...this.options(options), value: this.value(value) };
    });
  }
}

export function snapshotSerializer<V>(by: Serializer<V>): Serializer<V> {
  if (settingsOf(by) !== undefined) return by;
  return {
    serialize: (value, place) => (value instanceof SerializedValue ? value.content() : by.serialize(value, place)),
  };
}

class SerializedValue<V> {
  readonly #content!: Uint8Array | string;
  readonly #failure: { readonly error: unknown } | undefined;

  constructor(by: Serializer<V>, value: V, topic: string) {
    try {
      const content = by.serialize(value, { topic, part: 'value' });
      this.#content = content instanceof Uint8Array ? Buffer.from(content) : content;
    } catch (error) {
      this.#failure = { error };
    }
  }

  content(): Uint8Array | string {
    if (this.#failure !== undefined) throw this.#failure.error;
    return this.#content;
  }
}
