/** How far the groups of this broker's coordinator are behind, in records and in seconds. */
import type { BrokerId, Offset, Timestamp } from '../../../base/units.ts';
import type { BrokerServices } from '../../../broker/services.ts';
import type { GroupProgress } from '../../../coordinator/group/group-admin.ts';
import { NO_LEADER } from '../../../metadata/image.ts';
import { listOffsets } from '../../../protocol/apis/list-offsets.ts';
import { ErrorCode } from '../../../protocol/error-codes.ts';
import { BATCH_HEADER_BYTES } from '../../../records/batch.ts';
import { ageSeconds, firstTimestamp } from '../../../records/max-timestamp.ts';
import { ListOffsetsTimestamp } from '../../../replication/offset-lookup.ts';
import { Partition } from '../../../replication/partition.ts';
import { EndOffsetHistory } from './end-offset-history.ts';
import { Lookups } from './lookups.ts';

export interface PartitionLag {
  readonly topic: string;
  readonly partition: number;
  readonly committed: Offset;
  /** Undefined if the leader of the partition has never responded. */
  readonly records: number | undefined;
  /** Undefined if it is not known yet how old the records are. */
  readonly seconds: number | undefined;
}

export interface GroupLag {
  readonly groupId: string;
  readonly members: number;
  readonly partitions: readonly PartitionLag[];
}

type Services = Pick<BrokerServices, 'groups' | 'replicas' | 'nodes' | 'quorum' | 'clock'>;

const MAX_RESPONSE_WAIT_MS = 2000;

type CommittedOffset = GroupProgress['partitions'][number];

export class GroupLags {
  readonly #services: Services;
  /** Gives the ends of partitions without a replica here, and the age of records whose timestamp is not known. */
  readonly #ends = new EndOffsetHistory();
  readonly #lookups: Lookups<BrokerId | 'timestamps'>;
  /** Of the records at which groups are, by `recordKey`. A group that does not move costs one read. */
  #timestamps = new Map<string, Timestamp | undefined>();

  constructor(services: Services) {
    this.#services = services;
    this.#lookups = new Lookups(services.clock);
  }

  async read(): Promise<GroupLag[]> {
    const groups = this.#services.groups.progress();
    const offsets = groups.flatMap(({ partitions }) => partitions);
    await Promise.all([this.#readEnds(offsets), this.#lookups.run('timestamps', () => this.#readTimestamps(offsets))]);
    return groups.map((group) => ({ ...group, partitions: group.partitions.map((each) => this.#lagOf(each)) }));
  }

  #lagOf({ topic, partition, offset }: CommittedOffset): PartitionLag {
    const { replicas, clock } = this.#services;
    const replica = replicas.find(topic, partition);
    const timestamp = replica instanceof Partition ? this.#timestamps.get(recordKey(replica, offset)) : undefined;
    const records = this.#ends.recordsAfter(topic, partition, offset);
    const seconds =
      timestamp === undefined || records === 0
        ? this.#ends.ageOf(topic, partition, offset, clock.wallMs())
        : ageSeconds(timestamp, clock.wallMs());
    return { topic, partition, committed: offset, records, seconds };
  }

  async #readTimestamps(offsets: readonly CommittedOffset[]): Promise<void> {
    const current = new Map<string, Timestamp | undefined>();
    for (const { topic, partition, offset } of offsets) {
      const replica = this.#services.replicas.find(topic, partition);
      if (!(replica instanceof Partition) || offset >= replica.highWatermark) continue;
      const key = recordKey(replica, offset);
      const timestamp = this.#timestamps.get(key) ?? (await timestampAt(replica, offset));
      this.#timestamps.set(key, timestamp);
      current.set(key, timestamp);
    }
    this.#timestamps = current;
  }

  /** Asks the leaders of partitions without a replica here. */
  async #readEnds(offsets: readonly CommittedOffset[]): Promise<void> {
    const { replicas, quorum, clock } = this.#services;
    const { topics } = quorum.image();
    this.#ends.forgetDeletedTopics((topic) => topics.byName.has(topic));
    const byLeader = new Map<BrokerId, Map<string, Set<number>>>();
    for (const { topic, partition } of offsets) {
      const replica = replicas.find(topic, partition);
      const leader = topics.byName.get(topic)?.partitions[partition]?.leader ?? NO_LEADER;
      if (replica instanceof Partition) this.#ends.record(topic, partition, replica.highWatermark, clock.wallMs());
      else if (leader !== NO_LEADER) {
        const ofLeader = byLeader.get(leader) ?? new Map<string, Set<number>>();
        byLeader.set(leader, ofLeader.set(topic, (ofLeader.get(topic) ?? new Set()).add(partition)));
      }
    }
    await Promise.all(
      Array.from(byLeader, ([id, partitions]) => this.#lookups.run(id, () => this.#readEndsFrom(id, partitions))),
    );
  }

  async #readEndsFrom(leader: BrokerId, partitions: ReadonlyMap<string, ReadonlySet<number>>): Promise<void> {
    const { nodes, clock } = this.#services;
    const topics = Array.from(partitions, ([name, indexes]) => ({
      name,
      partitions: Array.from(indexes, (partitionIndex) => ({
        partitionIndex,
        timestamp: ListOffsetsTimestamp.latest,
      })),
    }));
    const request = { replicaId: -1, isolationLevel: 0, topics, timeoutMs: MAX_RESPONSE_WAIT_MS };
    const options = { lane: 'monitoring', timeoutMs: MAX_RESPONSE_WAIT_MS } as const;
    const response = await nodes.brokers.request(leader, listOffsets, request, options).catch(() => undefined);
    for (const { name, partitions: ends } of response?.topics ?? []) {
      for (const { partitionIndex, errorCode, offset } of ends) {
        if (errorCode === ErrorCode.NONE) this.#ends.record(name, partitionIndex, offset, clock.wallMs());
      }
    }
  }
}

function recordKey({ log }: Partition, offset: Offset): string {
  return `${log.topicId}-${log.partition}-${Math.max(offset, log.startOffset)}`;
}

/** The time of the batch that contains `offset` or the next one after it. A later call finds what is in tiered storage. */
async function timestampAt(partition: Partition, offset: Offset): Promise<Timestamp | undefined> {
  const { log } = partition;
  if (log.isStalled) return undefined;
  const from = Math.max(offset, log.startOffset);
  // `read` searches on the event loop, which must not wait for the disk.
  await log.warm(from);
  const limits = { maxBytes: BATCH_HEADER_BYTES, minOneBatch: true, upTo: log.highWatermark };
  const outcome = partition.readRecords(from, limits, false);
  if (!outcome.ok || outcome.region === undefined) return undefined;
  const { region } = outcome;
  try {
    const header = Buffer.alloc(BATCH_HEADER_BYTES);
    if ((await region.file.read(header, region.position)) < header.length) return undefined;
    return firstTimestamp(header, 0);
  } catch {
    // The segment may have been deleted, or its disk has failed, which the broker reports by itself.
    return undefined;
  } finally {
    region.release();
  }
}
