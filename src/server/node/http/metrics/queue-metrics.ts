/**
 * Metrics for the queues whose group this broker coordinates. After a restart without workers, only the coordinator
 * knows the queues, so it asks the leaders for their counts.
 */
import type { BrokerId } from '../../../../common/base/units.ts';
import {
  type LeaderCounts,
  MAX_QUEUE_PARTITIONS,
  type NamedSharePartition,
  sluiceDescribeQueues,
} from '../../../../common/protocol/apis/sluice-describe-queues.ts';
import { ageSeconds } from '../../../../common/records/max-timestamp.ts';
import { readLeaderCounts } from '../../../broker/requests/leader-counts.ts';
import type { BrokerServices } from '../../../broker/services.ts';
import { type Family, family, type Metric } from '../../../http/metrics/exposition.ts';
import { NO_LEADER } from '../../../metadata/image.ts';
import { METRICS } from './catalogue.ts';
import { Lookups } from './lookups.ts';

/** Limits the number of time series per broker. */
export const MAX_MEASURED_SHARE_PARTITIONS = 10_000;
const STATE_TIMEOUT_MS = 1000;
const RESPONSE_TIMEOUT_MS = 2000;

export class QueueMetrics {
  readonly #services: BrokerServices;
  readonly #lookups: Lookups<BrokerId>;
  /** The last response of each leader, by `keyOf`. */
  readonly #known = new Map<BrokerId, ReadonlyMap<string, LeaderCounts>>();

  constructor(services: BrokerServices) {
    this.#services = services;
    this.#lookups = new Lookups(services.clock);
  }

  async read(): Promise<Family[]> {
    const groups = this.#services.groups.shareGroups();
    const { topics } = this.#services.quorum.image();
    const all = groups.flatMap(({ groupId, statePartitions }) =>
      [...statePartitions.initialized].flatMap(([topicId, partitions]) => {
        const topic = topics.byId.get(topicId);
        if (topic === undefined) return [];
        return Array.from(partitions, (partition) => {
          return { groupId, topic: topic.name, partition, leader: topic.partitions[partition]?.leader ?? NO_LEADER };
        });
      }),
    );
    const measured = all.slice(0, MAX_MEASURED_SHARE_PARTITIONS).filter(({ leader }) => leader !== NO_LEADER);
    const leaders = new Set(measured.map(({ leader }) => leader));
    for (const id of this.#known.keys()) if (!leaders.has(id)) this.#known.delete(id);
    const ledBy = (id: BrokerId) => measured.filter(({ leader }) => leader === id);
    await Promise.all(Array.from(leaders, (id) => this.#lookups.run(id, () => this.#lookUp(id, ledBy(id)))));
    const missing = new Map(groups.map(({ groupId }) => [groupId, 0]));
    const counted = all.flatMap((each) => {
      const counts = this.#known.get(each.leader)?.get(keyOf(each));
      if (counts === undefined) missing.set(each.groupId, missing.get(each.groupId)! + 1);
      return counts === undefined ? [] : [{ ...each, counts }];
    });
    return [
      family(METRICS.queueWorkers, groups, ({ groupId, members }) => [[groupId], members.size]),
      family(METRICS.queueUnmeasured, missing, ([groupId, count]) => [[groupId], count]),
      ...partitionFamilies(counted, this.#services.clock.wallMs()),
    ];
  }

  async #lookUp(leader: BrokerId, partitions: readonly NamedSharePartition[]): Promise<void> {
    const found = new Map<string, LeaderCounts>();
    try {
      for (let from = 0; from < partitions.length; from += MAX_QUEUE_PARTITIONS) {
        const some = partitions.slice(from, from + MAX_QUEUE_PARTITIONS);
        for (const [index, counts] of (await this.#ask(leader, some)).entries()) {
          if (counts !== null && typeof counts === 'object') found.set(keyOf(some[index]!), counts);
        }
      }
    } finally {
      this.#known.set(leader, found);
    }
  }

  /** Rejects if the leader is a node of Apache Kafka. */
  async #ask(leader: BrokerId, partitions: readonly NamedSharePartition[]) {
    const services = this.#services;
    if (leader === services.brokerId) {
      return Promise.all(partitions.map((each) => readLeaderCounts(services, each, STATE_TIMEOUT_MS)));
    }
    const request = { partitions, timeoutMs: STATE_TIMEOUT_MS, isFromBroker: true };
    const options = { connectionClass: 'monitoring', timeoutMs: RESPONSE_TIMEOUT_MS } as const;
    const response = await services.nodes.brokers.request(leader, sluiceDescribeQueues, request, options);
    return response.partitions.map(({ counts }) => counts);
  }
}

function keyOf({ groupId, topic, partition }: NamedSharePartition): string {
  return `${topic} ${partition} ${groupId}`;
}

function partitionFamilies(
  partitions: readonly (NamedSharePartition & { readonly counts: LeaderCounts })[],
  nowMs: number,
): Family[] {
  const of = (metric: Metric, read: (counts: LeaderCounts) => number): Family =>
    family(metric, partitions, ({ groupId, topic, partition, counts }) => [[groupId, topic, partition], read(counts)]);
  const age = (timestamp: number): number => (timestamp < 0 ? 0 : (ageSeconds(timestamp, nowMs) ?? 0));
  return [
    of(METRICS.queueWaiting, ({ waiting, blocked }) => waiting + blocked),
    of(METRICS.queueInProgress, ({ inProgress }) => inProgress),
    of(METRICS.queueRetrying, ({ paused }) => paused),
    of(METRICS.queueDelayed, ({ delayed }) => delayed),
    of(METRICS.queueOldest, ({ oldestTimestamp }) => age(oldestTimestamp)),
    of(METRICS.queueOldestWaiting, ({ oldestWaitingTimestamp }) => age(oldestWaitingTimestamp)),
    of(METRICS.queueFailedAttempts, ({ failedAttempts }) => failedAttempts),
    of(METRICS.queueGivenUp, ({ dead }) => dead),
    of(METRICS.queueUnwritable, ({ archiving, deadLetterProblem }) => (deadLetterProblem === null ? 0 : archiving)),
  ];
}
