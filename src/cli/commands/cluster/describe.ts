/** `sluice cluster describe` */
import { systemClock } from '../../../base/clock.ts';
import { formatEndpoint } from '../../../base/endpoint.ts';
import { messageOf } from '../../../base/errors.ts';
import type { BrokerId } from '../../../base/units.ts';
import { Admin } from '../../../client/admin/admin.ts';
import {
  availableBrokers,
  type ClusterPartition,
  type ClusterState,
  isUnderReplicated,
  readClusterState,
} from '../../../client/admin/cluster-state.ts';
import type { ConfigEntry } from '../../../client/admin/configs.ts';
import { readMinIsr, requiredIsrSize } from '../../../client/admin/min-isr.ts';
import { probeEnsemble, type ServerHealth } from '../../../metadata/quorums/zookeeper/ensemble-health.ts';
import { nodeTransport } from '../../../network/transport.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { controllerProblem } from '../../connection/controller-problem.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { withTimeout } from '../../connection/with-timeout.ts';
import { colours } from '../../output/colours.ts';
import { formatTable, printJson, printLine, printMessage, type Row } from '../../output/output.ts';

const CONFIG_TIMEOUT_MS = 4000;
const BROKER_COLUMNS = ['broker', 'host', 'port', 'rack', 'state', 'replicas', 'leaders', 'preferred'];
const SERVER_COLUMNS = ['zookeeper', 'state', 'mode', 'version', 'latencyMs'];

interface Quorum {
  /**
   * `local`: the broker stores the metadata itself. `followed`: it reads the metadata of another node. `raft`: several
   * controllers store it.
   */
  readonly kind: 'local' | 'followed' | 'raft' | 'zookeeper' | 'unknown';
  readonly controllers?: readonly BrokerId[];
  readonly connect?: string;
  readonly ensemble?: readonly ServerHealth[];
}

export async function describeCluster(options: ClientOptions): Promise<void> {
  await using cluster = await openCluster(options, 'sluice-cluster');
  const admin = new Admin(cluster);
  const state = await readClusterState(admin, { sizes: false });
  const { clusterId, controllerId } = state;
  const quorum = await readQuorum(admin, state);
  const partitions = {
    total: state.partitions.length,
    underReplicated: state.partitions.filter(isUnderReplicated).length,
    underMinInSync: await countUnderMinIsr(admin, state),
    leaderless: state.partitions.filter(({ leader }) => leader < 0).length,
  };
  const obstacle = controllerId < 0 ? await controllerProblem(admin) : undefined;
  const brokers = brokerRows(state);
  if (options.json) {
    printJson({
      clusterId,
      controllerId,
      // `obstacle` repeats `controllerProblem` under the name that it had in the first release.
      ...(obstacle === undefined ? {} : { controllerProblem: obstacle, obstacle }),
      quorum,
      partitions,
      brokers,
    });
    return;
  }
  const controller = controllerId < 0 ? colours.red('none') : `broker ${controllerId}`;
  printLine(`cluster ${clusterId}, controller: ${controller}, quorum: ${formatQuorum(quorum)}`);
  if (obstacle !== undefined) printLine(colours.red(obstacle));
  const { total, underReplicated, underMinInSync, leaderless } = partitions;
  const isHealthy = underReplicated + underMinInSync + leaderless === 0;
  const problems = `${underReplicated} under-replicated, ${underMinInSync} under min.insync.replicas`;
  const summary = `${total} partitions, ${problems}, ${leaderless} without a leader`;
  printLine(isHealthy ? summary : colours.red(summary));
  printLine('');
  printLine(formatTable(brokers, BROKER_COLUMNS));
  if (quorum.ensemble !== undefined) printLine(formatTable(quorum.ensemble.map(serverRow), SERVER_COLUMNS));
}

/** Includes brokers that have replicas but are not registered. */
function brokerRows({ brokers, partitions }: ClusterState): Row[] {
  const known = new Set(brokers.map(({ id }) => id));
  const rows = brokers.map(({ id, host, port, rack, fenced }) => {
    return { ...replicaCounts(id, partitions), host, port, rack, state: fenced ? 'fenced' : 'up' };
  });
  const unregistered = new Set(partitions.flatMap(({ replicas }) => replicas.filter((id) => !known.has(id))));
  const missing = [...unregistered].map((id) => {
    return { ...replicaCounts(id, partitions), host: null, port: null, rack: null, state: 'unknown' };
  });
  return [...rows, ...missing].sort((left, right) => left.broker - right.broker);
}

function replicaCounts(id: BrokerId, partitions: readonly ClusterPartition[]) {
  return {
    broker: id,
    replicas: partitions.filter(({ replicas }) => replicas.includes(id)).length,
    leaders: partitions.filter(({ leader }) => leader === id).length,
    preferred: partitions.filter(({ replicas }) => replicas[0] === id).length,
  };
}

async function countUnderMinIsr(admin: Admin, { partitions }: ClusterState): Promise<number> {
  // Only a partition that lacks a replica can be below the minimum, so most clusters need no request.
  const candidates = partitions.filter((partition) => isUnderReplicated(partition) || partition.leader < 0);
  if (candidates.length === 0) return 0;
  const minIsr = await readMinIsr(admin, [...new Set(candidates.map(({ topic }) => topic))]);
  return candidates.filter((partition) => partition.inSync.length < requiredIsrSize(partition, minIsr)).length;
}

async function readQuorum(admin: Admin, state: ClusterState): Promise<Quorum> {
  const { controllerId } = state;
  const others = availableBrokers(state).filter((id) => id !== controllerId);
  const configs = await readQuorumConfigs(admin, controllerId < 0 ? others : [controllerId, ...others]);
  if (configs === undefined) return { kind: 'unknown' };
  const configValue = (name: string): string => configs.find((entry) => entry.name === name)?.value ?? '';
  const connect = configValue('zookeeper.connect');
  if (connect !== '') {
    // With TLS, skip the probe: only the brokers have a client certificate that ZooKeeper accepts.
    if (configValue('zookeeper.ssl.client.enable') === 'true') return { kind: 'zookeeper', connect };
    const ensemble = await probeEnsemble(connect, { transport: nodeTransport, clock: systemClock });
    return { kind: 'zookeeper', connect, ensemble };
  }
  const voters = configValue('controller.quorum.voters').split(',').filter(Boolean);
  if (voters.length > 1) return { kind: 'raft', controllers: voters.map((voter) => Number.parseInt(voter, 10)) };
  const servers = configValue('controller.quorum.bootstrap.servers');
  if (servers !== '') return { kind: 'raft', connect: servers };
  return { kind: voters.length === 0 ? 'local' : 'followed' };
}

const QUORUM_CONFIGS = [
  'zookeeper.connect',
  'zookeeper.ssl.client.enable',
  'controller.quorum.voters',
  'controller.quorum.bootstrap.servers',
];

/** Asks one broker after another until one responds, because a broker that hangs may be the reason for this command. */
async function readQuorumConfigs(
  admin: Admin,
  brokers: readonly BrokerId[],
): Promise<readonly ConfigEntry[] | undefined> {
  for (const id of brokers) {
    const resource = { type: 'broker', name: String(id), options: QUORUM_CONFIGS } as const;
    try {
      const [described] = await withTimeout(CONFIG_TIMEOUT_MS, (signal) =>
        admin.describeConfigs([resource], { signal }),
      );
      if (described?.ok === true) return described.entries;
    } catch (error) {
      printMessage(`cannot read the configuration of broker ${id}: ${messageOf(error)}`);
    }
  }
  return undefined;
}

function formatQuorum({ kind, connect, ensemble, controllers }: Quorum): string {
  if (kind === 'unknown') return 'unknown';
  if (controllers !== undefined) return `controllers ${controllers.join(', ')}`;
  if (kind === 'raft') return `controllers at ${connect}`;
  if (kind !== 'zookeeper') return 'a single node (no failover of the controller)';
  if (ensemble === undefined) return `ZooKeeper at ${connect}, with TLS`;
  const serving = ensemble.filter(({ state }) => state === 'serving').length;
  return `ZooKeeper at ${connect}, ${serving} of ${ensemble.length} servers available`;
}

function serverRow({ host, port, state, mode, version, latencyMs }: ServerHealth): Row {
  return {
    zookeeper: formatEndpoint({ host, port }),
    state,
    mode: mode ?? null,
    version: version ?? null,
    latencyMs: Math.round(latencyMs),
  };
}
