/** Finds topics that have fewer replicas, or a lower minimum ISR, than the cluster could give them. */

import { formatPartitions } from '../../../client/admin/availability.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import {
  availableBrokers,
  type ClusterPartition,
  type ClusterState,
} from '../../../client/public/admin/cluster-state.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import type { MinIsrByTopic } from '../cluster/min-isr.ts';
import type { Advice, Findings } from './findings.ts';

const RECOMMENDED_REPLICAS = 3;
/** Limits the length of the suggested command. The next run lists the remaining topics. */
const MAX_NAMED_TOPICS = 5;
const FACTOR_OPTION = 'default.replication.factor';
const HOST_OPTION = 'sluice.one.replica.per.host.enable';

/** How the cluster places the replicas of a new topic. */
export interface ReplicaPlacement {
  /** Undefined if the default depends on the number of brokers. */
  readonly defaultFactor: number | undefined;
  readonly isOnePerHost: boolean;
}

/** Returns undefined if the broker does not reveal its configs. */
export async function readReplicaPlacement(admin: Admin, broker: BrokerId): Promise<ReplicaPlacement | undefined> {
  const options = [FACTOR_OPTION, HOST_OPTION];
  const [described] = await admin.describeConfigs([{ type: 'broker', name: String(broker), options }]);
  if (described?.ok !== true) return undefined;
  const [factor, perHost] = options.map((option) => described.entries.find(({ name }) => name === option));
  if (factor === undefined) return undefined;
  // Apache Kafka, whose default is always 1, does not have the second option.
  const isFixed = factor.source !== 'default' || perHost === undefined;
  return { defaultFactor: isFixed ? Number(factor.value) : undefined, isOnePerHost: perHost?.value === 'true' };
}

interface Circumstances {
  readonly minIsr: MinIsrByTopic;
  readonly placement: ReplicaPlacement | undefined;
  /** Whether there is an active controller, and every available broker responds. */
  readonly isResponding: boolean;
}

export function checkReplication(state: ClusterState, circumstances: Circumstances, findings: Findings): void {
  const { partitions, brokers } = state;
  const { minIsr, placement, isResponding } = circumstances;
  const places = new Set(brokers.map(({ id, host }) => (placement?.isOnePerHost ? host : id))).size;
  const possible = Math.min(places, RECOMMENDED_REPLICAS);
  const advice = (lacking: readonly ClusterPartition[], more: string): string | Advice => {
    // The suggested command contacts every unfenced broker, and new replicas need a leader to replicate from.
    const canAdd =
      isResponding && availableBrokers(state).length >= possible && lacking.every(({ leader }) => leader >= 0);
    if (!canAdd) return `Add replicas once all nodes respond and these partitions have leaders.${more}`;
    const topics = [...new Set(lacking.map(({ topic }) => topic))];
    const selection = topics.slice(0, MAX_NAMED_TOPICS).flatMap((topic) => ['--topic', topic]);
    const options = [...selection, '--replication-factor', String(possible), '--execute'];
    return { remedy: `Add replicas with this command.${more}`, commands: [{ verb: 'cluster rebalance', options }] };
  };
  const isAtRisk = ({ replicas }: ClusterPartition): boolean =>
    replicas.length === 1 && possible > 1 && brokers.length >= RECOMMENDED_REPLICAS;
  const single = partitions.filter(isAtRisk);
  if (single.length > 0) {
    const message = `${formatPartitions(single)} with only one replica: if its disk fails, the records are lost`;
    const more = placement?.defaultFactor === 1 ? ` For new topics, set ${FACTOR_OPTION}=3.` : '';
    findings.warning('safety', message, advice(single, more));
  }
  // This is only a note, because the creator of a topic may have chosen its factor. Internal topics grow by themselves.
  const early = partitions.filter((each) => each.replicas.length < possible && !each.internal && !isAtRisk(each));
  if (early.length > 0 && placement !== undefined && placement.defaultFactor === undefined) {
    const message = `${formatPartitions(early)} with fewer than the ${possible} replicas that a new topic gets, perhaps created before all brokers had joined`;
    findings.note('safety', message, advice(early, ''));
  }
  const weak = partitions.filter(
    ({ topic, replicas }) => replicas.length >= RECOMMENDED_REPLICAS && minIsr.get(topic) === 1,
  );
  if (weak.length > 0 && brokers.length >= RECOMMENDED_REPLICAS) {
    const remedy =
      'Set min.insync.replicas=2 on the topic or cluster-wide, so that an acknowledged record is on at least two brokers.';
    findings.note('safety', `${formatPartitions(weak)} with min.insync.replicas=1`, remedy);
  }
}
