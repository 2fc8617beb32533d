/** Partitioners choose the partition for records that do not specify one. */
// A named import of `crc32` would fail on an old Node before the version check can run.
import zlib from 'node:zlib';
import type { Random } from '../../common/base/random.ts';
import { partitionOfKey } from '../../common/records/murmur2.ts';
import type { TopicInfo } from '../cluster/metadata-cache.ts';

/** Returns a partition number. Called for each record without an explicit partition. */
export type Partitioner = (topic: TopicInfo, key: Uint8Array | null, value: Uint8Array | null) => number;

/** `consistent` and the names after it are librdkafka's. */
export const PARTITIONERS = ['default', 'round-robin', 'consistent', 'consistent-random', 'murmur2-random'] as const;
export type PartitionerChoice = (typeof PARTITIONERS)[number] | Partitioner;

/** How long records without a key stay with one partition. */
export interface Stickiness {
  readonly batchBytes: number;
  readonly lingerMs: number;
  /** Called for each record, so it must be cheap. It may jump in either direction. */
  readonly nowMs: () => number;
}

/** The default of librdkafka's `sticky.partitioning.linger.ms`, which is twice its `linger.ms`. */
const MIN_STICKY_MS = 10;

/**
 * Hashes keys like Kafka's Java client. Records without a key stick to one partition so that batches fill up: for about
 * `batchBytes` (KIP-794) or, as in librdkafka, for a limited time, so that a quiet producer spreads its records too. Partitions
 * without a leader are avoided.
 */
export function defaultPartitioner(random: Random, { batchBytes, lingerMs, nowMs }: Stickiness): Partitioner {
  const stickyMs = Math.max(MIN_STICKY_MS, 2 * lingerMs);
  const choices = new Map<string, { partition: number; bytes: number; sinceMs: number }>();
  return (topic, key, value) => {
    if (key !== null) return partitionOfKey(key, topic.partitions.length);
    let choice = choices.get(topic.name);
    if (
      choice === undefined ||
      choice.bytes >= batchBytes ||
      Math.abs(nowMs() - choice.sinceMs) >= stickyMs ||
      !hasLeader(topic, choice.partition)
    ) {
      choice = { partition: otherPartition(topic, choice?.partition, random), bytes: 0, sinceMs: nowMs() };
      choices.set(topic.name, choice);
    }
    choice.bytes += value?.length ?? 0;
    return choice.partition;
  };
}

/** Cycles through all partitions, even for keyed records. */
export function roundRobinPartitioner(): Partitioner {
  const next = new Map<string, number>();
  return (topic) => {
    const turn = next.get(topic.name) ?? 0;
    next.set(topic.name, turn + 1);
    return turn % topic.partitions.length;
  };
}

const NO_KEY = Buffer.alloc(0);

/** Uses CRC-32 of the key, like `consistent` of librdkafka. All records without a key go to one partition. */
export function consistentPartitioner(): Partitioner {
  return (topic, key) => zlib.crc32(key ?? NO_KEY) % topic.partitions.length;
}

/** Uses `byKey` for records with a key, and random partitions for others. `emptyIsNone` treats empty keys like missing ones. */
export function hashOrRandomPartitioner(byKey: Partitioner, random: Random, emptyIsNone: boolean): Partitioner {
  return (topic, key, value) => {
    const hasKey = key !== null && !(emptyIsNone && key.length === 0);
    return hasKey ? byKey(topic, key, value) : otherPartition(topic, undefined, random);
  };
}

export function choosePartitioner(choice: PartitionerChoice, random: Random, stickiness: Stickiness): Partitioner {
  if (typeof choice === 'function') return choice;
  switch (choice) {
    case 'default':
      return defaultPartitioner(random, stickiness);
    case 'round-robin':
      return roundRobinPartitioner();
    case 'consistent':
      return consistentPartitioner();
    case 'consistent-random':
      return hashOrRandomPartitioner(consistentPartitioner(), random, true);
    case 'murmur2-random':
      return hashOrRandomPartitioner((topic, key) => partitionOfKey(key!, topic.partitions.length), random, false);
  }
}

function hasLeader(topic: TopicInfo, partition: number): boolean {
  return (topic.partitions[partition]?.leader ?? -1) >= 0;
}

function otherPartition(topic: TopicInfo, previous: number | undefined, random: Random): number {
  const led = topic.partitions.filter(({ leader, partition }) => leader >= 0 && partition !== previous);
  if (led.length > 0) return led[random.below(led.length)]!.partition;
  return previous !== undefined && previous < topic.partitions.length
    ? previous
    : random.below(topic.partitions.length);
}
