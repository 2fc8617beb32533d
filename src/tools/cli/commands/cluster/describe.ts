/** `sluice cluster describe` */

import { isUnavailable } from '../../../../client/admin/availability.ts';
import { readNodeVersions } from '../../../../client/admin/node-versions.ts';
import { describeQuorum, quorumProblem } from '../../../../client/admin/quorum.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { silentBroker, silentBrokers } from '../../../../client/cluster/silent-brokers.ts';
import { Admin } from '../../../../client/public/admin/admin.ts';
import {
  availableBrokers,
  type ClusterPartition,
  type ClusterState,
  readClusterState,
} from '../../../../client/public/admin/cluster-state.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { partitionHealth } from '../../../../server/inspect/partition-health.ts';
import { readMinIsr } from '../../../inspect/cluster/min-isr.ts';
import { readAddingReplicas } from '../../../inspect/cluster/replica-status.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { controllerProblem } from '../../connection/controller-problem.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { colours } from '../../output/colours.ts';
import { noteUnknownMinIsr } from '../../output/outcomes.ts';
import { formatTable, printJson, printLine, type Row } from '../../output/output.ts';
import { cordonMessage, findCordoned } from './cordons.ts';
import { formatQuorum, formatQuorumTables, type Quorum, summarizeQuorum } from './quorum-summary.ts';

const BROKER_COLUMNS = ['broker', 'host', 'port', 'rack', 'state', 'replicas', 'leaders', 'preferred', 'version'];

export async function describeCluster(options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-cluster');
  const admin = new Admin(cluster);
  const state = await readClusterState(admin, { sizes: false });
  const { clusterId, controllerId } = state;
  const listed = availableBrokers(state);
  const [report, silent] = await Promise.all([describeQuorum(cluster, listed), silentBrokers(cluster, listed)]);
  const responding = {
    controllerId: silent.has(controllerId) ? -1 : controllerId,
    brokers: state.brokers.filter(({ id }) => !silent.has(id)),
  };
  const asked = listed.filter((id) => !silent.has(id));
  const versions = await readNodeVersions(cluster, asked, { withControllers: 'voters' in report });
  const quorum = await summarizeQuorum(admin, { ...state, ...responding }, report, versions);
  const unavailable = state.partitions.filter((partition) => isUnavailable(partition, silent)).length;
  const partitions = {
    total: state.partitions.length,
    ...(await countUnhealthy(cluster, state, silent)),
    leaderless: state.partitions.filter(({ leader }) => leader < 0).length,
    ...(unavailable > 0 && { unavailable }),
  };
  const obstacle = quorumProblem(report) ?? (controllerId < 0 ? await controllerProblem(admin) : undefined);
  const cordoned = await findCordoned(admin, asked);
  const brokers = brokerRows(state, versions).map((row): Row => {
    const id = Number(row['broker']);
    if (silent.has(id)) return { ...row, responds: false };
    return cordoned.includes(id) ? { ...row, cordoned: true } : row;
  });
  if (options.json) {
    printJson({
      clusterId,
      controllerId,
      ...(obstacle === undefined ? {} : { controllerProblem: obstacle }),
      quorum,
      partitions,
      brokers,
    });
    return;
  }
  const controller = formatController(state, quorum);
  printLine(`cluster ${clusterId}, controller: ${controller}, quorum: ${formatQuorum(quorum)}`);
  for (const id of silent) printLine(colours.red(silentBroker(id).message));
  if (obstacle !== undefined) printLine(colours.red(obstacle));
  if (obstacle !== undefined && silent.size > 0)
    printLine('leaders and in-sync replicas are shown as last recorded by a controller');
  const { total, underReplicated, underMinInSync, leaderless } = partitions;
  const isHealthy = underReplicated + underMinInSync + unavailable === 0;
  const problems = `${underReplicated} under-replicated, ${underMinInSync} under min.insync.replicas`;
  const stale = unavailable > leaderless ? `, ${unavailable - leaderless} with a leader that does not respond` : '';
  const summary = `${total} partitions, ${problems}, ${leaderless} without a leader${stale}`;
  printLine(isHealthy ? summary : colours.red(summary));
  for (const id of cordoned) printLine(cordonMessage(id, state.partitions));
  printLine('');
  printLine(
    formatTable(
      brokers.map((row) => (row['responds'] === false ? { ...row, state: 'no response' } : row)),
      BROKER_COLUMNS,
    ),
  );
  for (const table of formatQuorumTables(quorum)) printLine(table);
}

/** Without ZooKeeper, `controllerId` can be any broker that forwards requests to the controller. */
function formatController({ controllerId, brokers }: ClusterState, { kind, leaderId }: Quorum): string {
  const id = kind === 'zookeeper' ? controllerId : (leaderId ?? controllerId);
  if (id < 0) return colours.red('none');
  return `${brokers.some((broker) => broker.id === id) ? 'broker' : 'node'} ${id}`;
}

/** Includes brokers that have replicas but are not registered. */
function brokerRows({ brokers, partitions }: ClusterState, versions: ReadonlyMap<BrokerId, string>): Row[] {
  const known = new Set(brokers.map(({ id }) => id));
  const rows = brokers.map(({ id, host, port, rack, fenced }) => {
    return { ...replicaCounts(id, partitions), host, port, rack, state: fenced ? 'fenced' : 'up' };
  });
  const unregistered = new Set(partitions.flatMap(({ replicas }) => replicas.filter((id) => !known.has(id))));
  const missing = [...unregistered].map((id) => {
    return { ...replicaCounts(id, partitions), host: null, port: null, rack: null, state: 'unknown' };
  });
  return [...rows, ...missing]
    .map((row) => ({ ...row, version: versions.get(row.broker) ?? null }))
    .sort((left, right) => left.broker - right.broker);
}

function replicaCounts(id: BrokerId, partitions: readonly ClusterPartition[]) {
  return {
    broker: id,
    replicas: partitions.filter(({ replicas }) => replicas.includes(id)).length,
    leaders: partitions.filter(({ leader }) => leader === id).length,
    preferred: partitions.filter(({ replicas }) => replicas[0] === id).length,
  };
}

async function countUnhealthy(
  cluster: Cluster,
  { partitions }: ClusterState,
  silent: ReadonlySet<BrokerId>,
): Promise<{ underReplicated: number; underMinInSync: number }> {
  // Only a partition that lacks a replica can be below the minimum, so most clusters need no request.
  const candidates = partitions.filter((each) => partitionHealth(each, { silent }).isUnderReplicated);
  if (candidates.length === 0) return { underReplicated: 0, underMinInSync: 0 };
  const topics = [...new Set(candidates.map(({ topic }) => topic))];
  const [minIsr, withAdding] = await Promise.all([
    readMinIsr(new Admin(cluster), topics),
    readAddingReplicas(cluster, candidates),
  ]);
  noteUnknownMinIsr(topics, minIsr);
  const healths = candidates.map((each) =>
    partitionHealth(withAdding(each.topic, each), { minIsr: minIsr.get(each.topic), silent }),
  );
  return {
    underReplicated: healths.filter((each) => each.isUnderReplicated).length,
    underMinInSync: healths.filter((each) => each.isUnderMinIsr).length,
  };
}
