/**
 * Tracks groups that start at the latest offset. Until its first commit, such a group loses records on every restart.
 */

import { SluiceError } from '../../../common/base/errors.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { ListOffsetsRequest } from '../../../common/protocol/apis/list-offsets.ts';
import type { DecodedRequest } from '../../../server/broker/requests/dispatch.ts';
import { allGroups, findGroup } from '../../groups.ts';
import { leaderOf } from '../../partition-bounds.ts';
import type { RunningCluster } from '../../running-cluster.ts';

interface Start extends TopicPartition {
  readonly group: string;
  readonly clientId: string;
  /** The lowest offset that the client has fetched since its first lookup. */
  fetched?: Offset;
}

const LATEST_TIMESTAMP = -1;

export class LatestStarts {
  /** Explains the last start that skipped records. */
  explanation: string | undefined;
  readonly #cluster: RunningCluster;
  /** By partition and group. */
  readonly #starts = new Map<string, Start>();

  constructor(cluster: RunningCluster) {
    this.#cluster = cluster;
  }

  onListOffsets({ header, body }: DecodedRequest): void {
    const asked = (body as ListOffsetsRequest).topics.flatMap(({ name, partitions }) =>
      partitions
        .filter(({ timestamp }) => Number(timestamp) === LATEST_TIMESTAMP)
        .map(({ partitionIndex }) => partitionName(name, partitionIndex)),
    );
    for (const group of allGroups(this.#cluster)) {
      for (const { topic, partition, clientId } of this.#cluster.startPositions.unknownIn(group)) {
        const name = partitionName(topic, partition);
        if (clientId !== (header.clientId ?? '') || !asked.includes(name)) continue;
        const key = `${name} ${group.groupId}`;
        const start = this.#starts.get(key) ?? { topic, partition, group: group.groupId, clientId };
        this.#starts.set(key, start);
        const end = leaderOf(this.#cluster, topic, partition)?.log.endOffset ?? 0;
        if (end > (start.fetched ?? 0)) this.explanation = explain(start, end);
      }
    }
  }

  onFetch(clientId: string, name: string, offset: Offset): void {
    for (const start of this.#starts.values()) {
      if (start.clientId !== clientId || partitionName(start.topic, start.partition) !== name) continue;
      start.fetched = Math.min(start.fetched ?? offset, offset);
    }
  }

  /** Stores where each group has started, as if it had been running before the test. The groups must be empty. */
  async commit(): Promise<void> {
    for (const { group, topic, partition, fetched } of this.#starts.values()) {
      const committed = findGroup(this.#cluster, group)?.shard.context.offsets.get(group, topic, partition);
      if (fetched === undefined || committed !== undefined) continue;
      const offsets = [{ topic, partition, offset: BigInt(fetched) }];
      // A consumer of the test may have joined again.
      await this.#cluster.internalClient
        .admin()
        .commitGroupOffsets(group, offsets)
        .catch((error: unknown) => {
          if (!(error instanceof SluiceError)) throw error;
        });
    }
  }
}

function explain({ group, topic, partition }: Start, end: Offset): string {
  return (
    `Group ${group} had no committed offset for ${partitionName(topic, partition)}, so it started at the latest offset ` +
    `(${end}) and skipped the records before it. A new group can lose records this way in production too. Start it at ` +
    "the earliest offset: fromBeginning: true in KafkaJS, subscribe: { fromBeginning: true } in NestJS, offsetReset: 'earliest' " +
    "in Sluice's client, or auto.offset.reset=earliest in other clients."
  );
}
