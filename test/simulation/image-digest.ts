/** Returns the metadata as text, which is the same for equal images. */
import type { MetadataImage } from '../../src/server/metadata/image.ts';

/** An image shares most of its parts with the previous one, so each part is encoded only once. */
const encodedParts = new WeakMap<object, string>();

function encoded(part: object, encode: () => unknown = () => part): string {
  let text = encodedParts.get(part);
  if (text === undefined) {
    text = JSON.stringify(encode());
    encodedParts.set(part, text);
  }
  return text;
}

export function imageDigest(image: MetadataImage): string {
  return encoded(image, () => {
    const { clusterId, topics, brokers, configs, producerIds, features } = image;
    return {
      clusterId,
      topics: byKey(topics.byName).map(([, topic]) => encoded(topic)),
      ids: byKey(topics.byId).map(([id, topic]) => [id, topic.name]),
      brokers: byKey(brokers).map(([, broker]) => encoded(broker)),
      configs: byKey(configs).map(([key, values]) => [key, encoded(values, () => byKey(values))]),
      next: producerIds.next,
      features: byKey(features),
    };
  });
}

function byKey<Key extends string | number, Value>(
  entries: Iterable<readonly [Key, Value]>,
): (readonly [Key, Value])[] {
  return [...entries].sort(([left], [right]) => (left < right ? -1 : left > right ? 1 : 0));
}
