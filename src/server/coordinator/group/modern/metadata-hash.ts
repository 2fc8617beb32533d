/**
 * The hash that shows whether the topics of a group have changed: created, deleted, extended, or moved to other racks.
 * It is the same as in Kafka 4.4 (Utils.computeTopicHash and computeGroupHash), so that a group does
 * not rebalance when its data moves between Kafka and this broker.
 */
import { xxh3 } from '../../../../common/base/bytes/xxh3.ts';
import { compareText } from '../../../../common/base/text/compare-text.ts';
import { uuidToBytes } from '../../../../common/base/uuid.ts';
import type { MetadataImage, TopicImage } from '../../../metadata/image.ts';

const MAGIC = 0;
const LONG_BYTES = 8;

/** Metadata images share unchanged topics and brokers, so a hash is valid while both are the same objects. */
const hashes = new WeakMap<TopicImage, { readonly brokers: MetadataImage['brokers']; readonly hash: bigint }>();

/** Returns zero if none of the topics exists. */
export function metadataHash(topics: Iterable<string>, image: MetadataImage): bigint {
  const names = [...topics].filter((name) => image.topics.byName.has(name)).sort(compareText);
  if (names.length === 0) return 0n;
  const bytes = Buffer.allocUnsafe(names.length * LONG_BYTES);
  for (const [index, name] of names.entries()) {
    bytes.writeBigInt64LE(topicHash(image.topics.byName.get(name)!, image), index * LONG_BYTES);
  }
  return BigInt.asIntN(64, xxh3(bytes));
}

export function topicHash(topic: TopicImage, image: MetadataImage): bigint {
  const known = hashes.get(topic);
  if (known !== undefined && known.brokers === image.brokers) return known.hash;
  const hash = BigInt.asIntN(64, xxh3(serializeTopic(topic, image)));
  hashes.set(topic, { brokers: image.brokers, hash });
  return hash;
}

/**
 * Serializes a topic as Kafka does: magic, id (two longs), name, partition count, then for each partition its number
 * and the sorted racks of its replicas, each preceded by its length. Numbers are little-endian, strings are UTF-16
 * followed by their length.
 */
function serializeTopic(topic: TopicImage, image: MetadataImage): Buffer {
  const id = Buffer.from(uuidToBytes(topic.id)!);
  id.subarray(0, LONG_BYTES).reverse();
  id.subarray(LONG_BYTES).reverse();
  const parts = [Buffer.from([MAGIC]), id, text(topic.name), int(topic.partitions.length)];
  for (const [partition, { replicas }] of topic.partitions.entries()) {
    parts.push(int(partition));
    const racks = replicas.map((broker) => image.brokers.get(broker)?.rack ?? null).filter((rack) => rack !== null);
    for (const rack of racks.sort(compareText)) parts.push(int(rack.length), text(rack));
  }
  return Buffer.concat(parts);
}

function int(value: number): Buffer {
  const bytes = Buffer.allocUnsafe(4);
  bytes.writeInt32LE(value);
  return bytes;
}

function text(value: string): Buffer {
  return Buffer.concat([Buffer.from(value, 'utf16le'), int(value.length)]);
}
