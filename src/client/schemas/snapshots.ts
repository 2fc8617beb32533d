/** Snapshots a key or value that is waiting for a schema or a queue, because the application may reuse its objects. */

import { isBytes } from '../../common/base/bytes/is-bytes.ts';
import type { ContentPlace, Serializer } from '../base/serializers.ts';
import { copyValue } from './copy-value.ts';
import { settingsOf } from './serdes.ts';

/** Only `snapshotSerializer` can serialize the result. */
export function snapshotOf<T>(by: Serializer<NonNullable<T>>, content: T, place: ContentPlace): T {
  if (content === undefined || content === null || content instanceof SerializedValue) return content;
  const settings = settingsOf(by);
  return settings === undefined ? (new SerializedValue(by, content, place) as T) : copyValue(content, settings);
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

  constructor(by: Serializer<V>, value: V, place: ContentPlace) {
    try {
      const content = by.serialize(value, place);
      this.#content = isBytes(content) ? Buffer.from(content) : content;
    } catch (error) {
      this.#failure = { error };
    }
  }

  content(): Uint8Array | string {
    if (this.#failure !== undefined) throw this.#failure.error;
    return this.#content;
  }
}
