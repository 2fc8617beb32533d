/** The overview, the brokers and the controllers. */

import { isUnavailable } from '../../../../client/admin/availability.ts';
import type { ClusterDescription } from '../../../../client/admin/brokers.ts';
import { COORDINATOR_TOPICS } from '../../../../client/admin/coordinators.ts';
import { describeQuorum, quorumProblem } from '../../../../client/admin/quorum.ts';
import { availableBrokers, isCordoned } from '../../../../client/public/admin/cluster-state.ts';
import { RequestError } from '../../../../server/http/request-error.ts';
import { partitionHealth } from '../../../../server/inspect/partition-health.ts';
import type { Broker, BrokerDetails, BrokerDisk, BrokerReplica, Overview, Quorum } from '../api-types.ts';
import type { ApiRequest, Route } from '../route.ts';
import {
  type ClusterSnapshot,
  completeSum,
  healthKeyOf,
  isUnwritten,
  perSnapshot,
  sumOf,
  type TopicState,
} from '../snapshot/cluster-snapshot.ts';

export const brokerRoutes: readonly Route[] = [
  { method: 'GET', path: '/api/overview', handle: async ({ snapshots }) => overviewOf(await snapshots.read()) },
  { method: 'GET', path: '/api/brokers', handle: async ({ snapshots }) => brokerList(await snapshots.read()) },
  { method: 'GET', path: '/api/brokers/:id', handle: describeBroker },
  { method: 'GET', path: '/api/quorum', handle: readQuorum },
];

const overviewOf = perSnapshot((snapshot): Overview => {
  const topics = [...snapshot.topics.values()];
  const partitions = topics.flatMap(({ info }) => info.partitions);
  const { clusterId, controllerId } = snapshot.cluster;
  const brokers = brokersOf(snapshot);
  const incomplete = incompleteLists(snapshot);
  return {
    clusterId,
    bootstrap: snapshot.bootstrap,
    controller: controllerId < 0 ? null : controllerId,
    brokers,
    topics: topics.length,
    partitions: partitions.length,
    groups: snapshot.groups?.size ?? null,
    recordsPerSecond: totalRate(topics, 'recordsPerSecond'),
    bytesPerSecond: totalRate(topics, 'bytesPerSecond'),
    lag: incomplete.includes('groups') ? null : lagOf(snapshot),
    bytes: completeSum(brokers.map(({ bytes }) => bytes)),
    offlinePartitions: partitions.filter(({ leader }) => leader < 0).length,
    unavailablePartitions: partitions.filter((partition) => isUnavailable(partition, snapshot.silent)).length,
    incomplete,
    underReplicatedPartitions: partitions.filter((each) => partitionHealth(each, snapshot).isUnderReplicated).length,
    healthKey: healthKeyOf(snapshot),
  };
});
const brokerList = perSnapshot(brokersOf);

function incompleteLists({ topics, silent }: ClusterSnapshot): Overview['incomplete'] {
  const lacksCoordinator = (topic: string): boolean =>
    // If the user may not describe the topic, the only available signal is which brokers are unresponsive.
    topics.get(topic)?.info.partitions.some((partition) => isUnavailable(partition, silent)) ?? silent.size > 0;
  return [
    ...(lacksCoordinator(COORDINATOR_TOPICS.group) ? (['groups'] as const) : []),
    ...(lacksCoordinator(COORDINATOR_TOPICS['transactional id']) ? (['transactions'] as const) : []),
  ];
}

function totalRate(topics: readonly TopicState[], rate: 'recordsPerSecond' | 'bytesPerSecond'): number | null {
  if (topics.some((topic) => topic[rate] === undefined && !isUnwritten(topic))) return null;
  return sumOf(topics.map((topic) => topic[rate])) ?? null;
}

function lagOf({ groups, mayLackGroups }: ClusterSnapshot): number | null {
  if (groups === undefined || mayLackGroups) return null;
  const all = [...groups.values()].flatMap(({ partitions, offsets }) =>
    partitions.filter((_, at) => !offsets[at]?.isStale),
  );
  return all.some(({ isUnknown }) => isUnknown) ? null : (sumOf(all.map(({ lag }) => lag)) ?? 0);
}

function brokersOf({ cluster, topics, disks, silent }: ClusterSnapshot): Broker[] {
  const leaders = new Map<number, number>();
  const replicas = new Map<number, number>();
  const increment = (counts: Map<number, number>, id: number) => counts.set(id, (counts.get(id) ?? 0) + 1);
  for (const { info } of topics.values()) {
    for (const partition of info.partitions) {
      increment(leaders, partition.leader);
      for (const id of partition.replicas) increment(replicas, id);
    }
  }
  return [...cluster.brokers]
    .sort((left, right) => left.id - right.id)
    .map((broker) => brokerOf(broker, { cluster, disks, silent, leaders, replicas }));
}

function brokerOf(
  { id, host, port, rack, fenced }: ClusterDescription['brokers'][number],
  state: Pick<ClusterSnapshot, 'cluster' | 'disks' | 'silent'> & {
    readonly leaders: ReadonlyMap<number, number>;
    readonly replicas: ReadonlyMap<number, number>;
  },
): Broker {
  const directories = state.disks.get(id);
  const sizes = directories?.flatMap((directory) => directory.replicas.map(({ bytes }) => bytes));
  return {
    id,
    host,
    port,
    rack,
    isController: id === state.cluster.controllerId,
    isFenced: fenced,
    ...(state.silent.has(id) && { isSilent: true }),
    ...(isCordoned(directories ?? []) && { isCordoned: true }),
    leaders: state.leaders.get(id) ?? 0,
    replicas: state.replicas.get(id) ?? 0,
    // A broker leaves out the logs whose size it does not know.
    bytes: sizes === undefined || sizes.length < (state.replicas.get(id) ?? 0) ? null : completeSum(sizes),
    disks: (directories ?? []).map((directory): BrokerDisk => {
      const { path, totalBytes, usableBytes } = directory;
      const error = directory.ok ? null : directory.error.message;
      return { path, totalBytes: known(totalBytes), usableBytes: known(usableBytes), error };
    }),
  };
}

/** Old brokers return -1. */
function known(bytes: number): number | null {
  return bytes < 0 ? null : bytes;
}

async function describeBroker({ params, snapshots }: ApiRequest): Promise<BrokerDetails> {
  const snapshot = await snapshots.read();
  const broker = brokersOf(snapshot).find(({ id }) => String(id) === params['id']);
  if (broker === undefined) {
    throw new RequestError(404, 'BROKER_NOT_AVAILABLE', `There is no broker ${params['id']}.`);
  }
  const { id } = broker;
  const replicas = (snapshot.disks.get(id) ?? []).flatMap((directory) => directory.replicas);
  const bytes = new Map(
    replicas.filter(({ future }) => !future).map((each) => [`${each.partition} ${each.topic}`, each]),
  );
  const partitionList = [...snapshot.topics.values()].flatMap(({ info }) =>
    info.partitions
      .filter((partition) => partition.replicas.includes(id))
      .map(
        ({ partition, leader, inSync }): BrokerReplica => ({
          topic: info.name,
          partition,
          isLeader: leader === id,
          isInSync: inSync.includes(id) && !broker.isFenced && !broker.isSilent,
          bytes: bytes.get(`${partition} ${info.name}`)?.bytes ?? null,
        }),
      ),
  );
  return { ...broker, partitionList };
}

async function readQuorum({ cluster, admin }: ApiRequest): Promise<Quorum> {
  const report = await describeQuorum(cluster, availableBrokers(await admin.describeCluster()));
  return { problem: quorumProblem(report) ?? null, voters: 'voters' in report ? report.voters : [] };
}
