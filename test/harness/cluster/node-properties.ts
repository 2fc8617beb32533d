/** The properties of the nodes of a cluster of real processes, for each layout. */
import { join } from 'node:path';
import type { BrokerEnvironment } from './broker.ts';
import { SECURED_PORT } from './cluster-security.ts';
import type { Layout } from './layouts.ts';
import { COMMON_SETTINGS, type PropertyChanges, type SystemOptions } from './system.ts';

export const CONTROLLER_PORT = 19_093;
export const REGISTRY_PORT = 18_081;
export const HEALTH_PORT = 18_092;
export const CONTROLLERS = 3;

/** The configuration of all nodes at one stage of the cluster's history. */
export interface Stage {
  readonly layout: Layout;
  /** Whether the cluster is still a single node that will be expanded later. */
  readonly isAlone: boolean;
  /** Whether the files name only the addresses of the controllers, because the metadata log has the voters. */
  readonly hasBootstrapServers: boolean;
  /** Options that the operator added after the cluster was created. */
  readonly addedSettings?: PropertyChanges;
}

type Plan = Stage & SystemOptions & { readonly zooKeeperConnect: string | undefined };

/** A single node leaves these at their defaults. */
const UNREPLICATED: PropertyChanges = {
  'default.replication.factor': undefined,
  'min.insync.replicas': undefined,
  'offsets.topic.replication.factor': undefined,
  'transaction.state.log.replication.factor': undefined,
  'transaction.state.log.min.isr': undefined,
};

/** The node from which the cluster grows, and its only voter if it has just one. */
export function firstNodeId({ origin }: Layout): number {
  return origin === 'grown-highest' ? CONTROLLERS : 1;
}

export function isBroker({ nodes }: Layout, id: number): boolean {
  return nodes !== 'dedicated' || id > CONTROLLERS;
}

export function nodeProperties(environment: BrokerEnvironment, plan: Plan): PropertyChanges {
  const { layout, isAlone } = plan;
  const { id, host, port } = environment;
  const hasListener = !isAlone && hasSeveralControllers(layout) && id <= CONTROLLERS;
  const plain = isBroker(layout, id) ? `PLAINTEXT://${host.address}:${port}` : undefined;
  const forControllers = hasListener ? `CONTROLLER://${host.address}:${CONTROLLER_PORT}` : undefined;
  const listeners = [plain, forControllers].filter((each) => each !== undefined).join(',');
  const quorum = isAlone ? {} : quorumProperties(environment, plan);
  const usesControllerListener = 'controller.listener.names' in quorum;
  return {
    ...COMMON_SETTINGS,
    ...(isAlone || layout.nodes === 'single' ? UNREPLICATED : {}),
    'node.id': String(id),
    listeners,
    'advertised.listeners': plain,
    ...directoryProperties(environment, layout),
    'zookeeper.connect': plan.zooKeeperConnect,
    ...quorum,
    ...plan.security?.nodeProperties(environment, listeners, { usesControllerListener }),
    ...(plan.schemaRegistry === true ? registryProperties(environment) : {}),
    ...(plan.healthChecks === true ? { 'sluice.http.listener': `${host.address}:${HEALTH_PORT}` } : {}),
    ...plan.settings,
    ...plan.addedSettings,
  };
}

function registryProperties({ host }: BrokerEnvironment): PropertyChanges {
  return {
    'sluice.schema.registry.enable': 'true',
    'sluice.schema.registry.listener': `${host.address}:${REGISTRY_PORT}`,
  };
}

function hasSeveralControllers({ nodes }: Layout): boolean {
  return nodes !== 'single' && nodes !== 'one-voter' && nodes !== 'zookeeper';
}

/** All directories are on the machine's only disk, so a disk fault affects all of them. */
function directoryProperties({ dataDirectory }: BrokerEnvironment, { nodes, directories }: Layout): PropertyChanges {
  const [first, second, metadata] = ['first', 'second', 'metadata'].map((name) => join(dataDirectory, name));
  if (directories === 'several') return { 'log.dirs': `${first},${second}` };
  if (directories === 'separate-metadata') return { 'log.dirs': first, 'metadata.log.dir': metadata };
  // The other brokers of the machine put their directories beside this one.
  return { 'log.dirs': nodes === 'all-cores' ? first : dataDirectory };
}

function quorumProperties({ id }: BrokerEnvironment, plan: Plan): PropertyChanges {
  const { layout, environments } = plan;
  if (layout.nodes === 'one-voter' && id !== firstNodeId(layout)) {
    const voter = environments[firstNodeId(layout) - 1]!;
    // Brokers connect to the controller the same way that they connect to each other.
    const port = plan.security === undefined ? voter.port : SECURED_PORT;
    return { 'process.roles': 'broker', 'controller.quorum.voters': `${voter.id}@${voter.host.address}:${port}` };
  }
  if (!hasSeveralControllers(layout)) return {};
  const addresses = environments.slice(0, CONTROLLERS).map(({ host }) => `${host.address}:${CONTROLLER_PORT}`);
  const roles = [...(isBroker(layout, id) ? ['broker'] : []), ...(id <= CONTROLLERS ? ['controller'] : [])];
  return {
    'process.roles': roles.join(','),
    'controller.listener.names': 'CONTROLLER',
    'zookeeper.metadata.migration.enable': layout.nodes === 'migrating' ? 'true' : undefined,
    ...(plan.hasBootstrapServers
      ? {
          'controller.quorum.bootstrap.servers': addresses.join(','),
          // A controller with a new disk becomes a voter again without an operator.
          'controller.quorum.auto.join.enable': id <= CONTROLLERS ? 'true' : undefined,
        }
      : { 'controller.quorum.voters': addresses.map((address, index) => `${index + 1}@${address}`).join(',') }),
  };
}
