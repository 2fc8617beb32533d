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

export interface PartitionLag {
  readonly topic: string;
  readonly partition: number;
  readonly committed: Offset;
  /** Undefined if the leader of the partition does not respond. */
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

export class GroupLags {
  readonly #services: Services;
  /** For partitions without a replica here. */
  readonly #remote = new EndOffsetHistory();

  constructor(services: Services) {
    this.#services = services;
  }

  async read(): Promise<GroupLag[]> {
    const groups = await this.#services.groups.progress();
    await this.#readRemoteEnds(groups);
    const lags: GroupLag[] = [];
    for (const { groupId, members, partitions } of groups) {
      const measured: PartitionLag[] = [];
      for (const each of partitions) measured.push(await this.#lagOf(each));
      lags.push({ groupId, members, partitions: measured });
    }
    return lags;
  }

  async #lagOf({ topic, partition, offset }: GroupProgress['partitions'][number]): Promise<PartitionLag> {
    const { replicas, clock } = this.#services;
    const committed = { topic, partition, committed: offset };
    const replica = replicas.find(topic, partition);
    if (!(replica instanceof Partition)) {
      const records = this.#remote.recordsAfter(topic, partition, offset);
      return { ...committed, records, seconds: this.#remote.ageOf(topic, partition, offset, clock.wallMs()) };
    }
    const records = Math.max(0, replica.highWatermark - offset);
    if (records === 0) return { ...committed, records, seconds: 0 };
    return { ...committed, records, seconds: ageSeconds(await timestampAt(replica, offset), clock.wallMs()) };
  }

  /** Asks the leaders of partitions without a replica here. */
  async #readRemoteEnds(groups: readonly GroupProgress[]): Promise<void> {
    const { replicas, quorum } = this.#services;
    const { topics } = quorum.image();
    this.#remote.forgetDeletedTopics((topic) => topics.byName.has(topic));
    const byLeader = new Map<BrokerId, Map<string, Set<number>>>();
    for (const { topic, partition } of groups.flatMap(({ partitions }) => partitions)) {
      const leader = topics.byName.get(topic)?.partitions[partition]?.leader ?? NO_LEADER;
      if (leader === NO_LEADER || replicas.find(topic, partition) instanceof Partition) continue;
      const ofLeader = byLeader.get(leader) ?? new Map<string, Set<number>>();
      byLeader.set(leader, ofLeader.set(topic, (ofLeader.get(topic) ?? new Set()).add(partition)));
    }
    await Promise.all([...byLeader].map(([leader, partitions]) => this.#readEndsFrom(leader, partitions)));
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
        if (errorCode === ErrorCode.NONE) this.#remote.record(name, partitionIndex, offset, clock.wallMs());
      }
    }
  }
}

/** The time of the batch that contains `offset` or the next one after it. */
async function timestampAt({ log }: Partition, offset: Offset): Promise<Timestamp | undefined> {
  const from = Math.max(offset, log.localStartOffset);
  const limits = { maxBytes: BATCH_HEADER_BYTES, minOneBatch: true, upTo: log.highWatermark };
  const outcome = log.read(from, limits);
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
