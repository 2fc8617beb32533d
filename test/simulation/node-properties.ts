/** The properties of the nodes of a simulated cluster, for each layout. */
import type { Layout, LayoutChoices } from '../harness/cluster/layouts.ts';

/** Other programs and several brokers on a machine need real processes. */
export const SIMULATED_LAYOUTS = {
  nodes: ['single', 'one-voter', 'combined', 'dedicated', 'zookeeper', 'migrating'],
  origin: ['founded', 'grown-lowest', 'grown-highest', 'dynamic-voters'],
  configs: ['same-configs', 'different-configs', 'configs-by-role'],
} as const satisfies LayoutChoices;

export type Properties = Readonly<Record<string, string>>;

/** What the operator has written into the files of all nodes. */
export interface ClusterPlan {
  readonly layout: Layout;
  /** The number of nodes that are brokers. */
  readonly brokers: number;
  readonly zooKeeperConnect: string | undefined;
  /** Whether the cluster is still the one node from which it grows. */
  readonly isAlone: boolean;
  /** Whether the files name only the addresses of the controllers, because the metadata log has the voters. */
  readonly hasBootstrapServers: boolean;
  /** Follows the name of each machine in its address. */
  readonly domain: string;
}

export const BROKER_PORT = 9092;
export const CONTROLLER_PORT = 9093;
export const CONTROLLER_LISTENER = 'CONTROLLER';
/** The paths of all directories begin with this one. */
export const DATA_DIRECTORY = '/data';
/** Nodes and the operator may do everything. Other clients have only the rights that ACLs give them. */
export const USERS = { node: 'node', operator: 'operator', client: 'client' } as const;
export const PASSWORD = 'secret';
const CONTROLLERS = [1, 2, 3];

/** As in production, but with small files, short timeouts and no worker threads. */
const COMMON: Properties = {
  'log.cleaner.enable': 'false',
  'queued.max.request.bytes': '134217728',
  'offsets.topic.num.partitions': '2',
  'transaction.state.log.num.partitions': '2',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '2000',
  'auto.create.topics.enable': 'false',
  'replica.lag.time.max.ms': '1500',
  'broker.session.timeout.ms': '3000',
  'broker.heartbeat.interval.ms': '500',
  'leader.imbalance.check.interval.seconds': '5',
  'log.roll.ms': '4000',
  'log.index.interval.bytes': '512',
  'log.index.size.max.bytes': '8192',
};

const REPLICATED: Properties = {
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
};

const DIRECTORIES: Readonly<Record<Layout['directories'], Properties>> = {
  one: { 'log.dirs': DATA_DIRECTORY },
  several: { 'log.dirs': `${DATA_DIRECTORY},${DATA_DIRECTORY}-2` },
  'separate-metadata': { 'log.dirs': DATA_DIRECTORY, 'metadata.log.dir': `${DATA_DIRECTORY}-metadata` },
};

export function nodeCount({ layout, brokers }: ClusterPlan): number {
  if (layout.nodes === 'single') return 1;
  return layout.nodes === 'dedicated' ? CONTROLLERS.length + brokers : brokers;
}

/** The node from which the cluster grows, and its only voter if it has just one. */
export function firstNodeId({ layout }: ClusterPlan): number {
  return layout.origin === 'grown-highest' ? CONTROLLERS.at(-1)! : 1;
}

/** The nodes that store the metadata, or will after the move from ZooKeeper. */
export function controllerIds(plan: ClusterPlan): readonly number[] {
  const { nodes } = plan.layout;
  if (nodes === 'zookeeper') return [];
  return nodes === 'single' || nodes === 'one-voter' ? [firstNodeId(plan)] : CONTROLLERS;
}

export function isBroker({ layout }: ClusterPlan, id: number): boolean {
  return layout.nodes !== 'dedicated' || !CONTROLLERS.includes(id);
}

export function addressOf({ domain }: ClusterPlan, id: number): string {
  return `b${id}${domain}`;
}

export function nodeProperties(plan: ClusterPlan, id: number): Properties {
  const { layout } = plan;
  const listener = `PLAINTEXT://${addressOf(plan, id)}:${BROKER_PORT}`;
  const properties = {
    'node.id': String(id),
    ...(isBroker(plan, id) ? { listeners: listener, 'advertised.listeners': listener } : {}),
    ...DIRECTORIES[layout.directories],
    ...COMMON,
    ...(layout.nodes === 'single' || plan.isAlone ? {} : REPLICATED),
    ...zooKeeperProperties(plan),
    ...(plan.isAlone ? {} : controllerProperties(plan, id, listener)),
  };
  return layout.security === 'secured' ? { ...properties, ...securityProperties(properties) } : properties;
}

/**
 * Of five seeds, one has no replication streams, one has them between some of its brokers, and one has windows of a few
 * batches.
 */
export function streamProperties(seed: number, id: number): Properties {
  const kind = seed % 5;
  if (kind === 3) return { 'replica.fetch.max.bytes': '600', 'replica.fetch.response.max.bytes': '1000' };
  return kind === 0 || (kind === 4 && (seed + id) % 3 === 0) ? { 'sluice.replica.stream.enable': 'false' } : {};
}

/** A third of the seeds write in threads, a third only with several directories, and a third on the event loop. */
export function writerProperties(seed: number): Properties {
  return { 'sluice.log.writer.thread': ['always', 'auto', 'never'][seed % 3]! };
}

/** Half of the seeds opt out of fsync, so that a power failure takes records from a replica. */
export function fsyncs(seed: number): boolean {
  return seed % 4 >= 2;
}

function zooKeeperProperties({ layout, zooKeeperConnect, isAlone }: ClusterPlan): Properties {
  if (zooKeeperConnect === undefined) return {};
  return {
    'zookeeper.connect': zooKeeperConnect,
    'zookeeper.session.timeout.ms': '3000',
    'zookeeper.connection.timeout.ms': '10000',
    ...(layout.nodes === 'migrating' && !isAlone ? { 'zookeeper.metadata.migration.enable': 'true' } : {}),
  };
}

function controllerProperties(plan: ClusterPlan, id: number, brokerListener: string): Properties {
  const ids = controllerIds(plan);
  if (ids.length === 0 || (ids.length === 1 && ids[0] === id)) return {};
  if (ids.length === 1) {
    const voter = `${ids[0]}@${addressOf(plan, ids[0]!)}:${BROKER_PORT}`;
    return { 'process.roles': 'broker', 'controller.quorum.voters': voter };
  }
  const endpointOf = (each: number): string => `${addressOf(plan, each)}:${CONTROLLER_PORT}`;
  const roles = [
    ...(isBroker(plan, id) ? [{ role: 'broker', listener: brokerListener }] : []),
    ...(ids.includes(id) ? [{ role: 'controller', listener: `${CONTROLLER_LISTENER}://${endpointOf(id)}` }] : []),
  ];
  const namesRoles = plan.hasBootstrapServers || plan.layout.nodes === 'dedicated';
  return {
    listeners: roles.map(({ listener }) => listener).join(','),
    'controller.listener.names': CONTROLLER_LISTENER,
    ...(namesRoles ? { 'process.roles': roles.map(({ role }) => role).join(',') } : {}),
    ...(plan.hasBootstrapServers
      ? {
          'controller.quorum.bootstrap.servers': ids.map(endpointOf).join(','),
          // A controller with a new disk becomes a voter again without an operator.
          'controller.quorum.auto.join.enable': String(ids.includes(id)),
        }
      : { 'controller.quorum.voters': ids.map((each) => `${each}@${endpointOf(each)}`).join(',') }),
    'controller.quorum.election.timeout.ms': '500',
    'controller.quorum.fetch.timeout.ms': '1000',
    'controller.quorum.request.timeout.ms': '1000',
    // Followers that were away load snapshots.
    'metadata.log.max.record.bytes.between.snapshots': '3000',
  };
}

/** TLS and SCRAM run in threads of Node, which the simulated clock does not control. So all listeners use SASL PLAIN. */
function securityProperties(others: Properties): Properties {
  const users = Object.values(USERS).map((name) => `user_${name}="${PASSWORD}"`);
  const login = `username="${USERS.node}" password="${PASSWORD}"`;
  const jaas = `org.apache.kafka.common.security.plain.PlainLoginModule required ${login} ${users.join(' ')};`;
  return {
    'listener.security.protocol.map': `PLAINTEXT:SASL_PLAINTEXT,${CONTROLLER_LISTENER}:SASL_PLAINTEXT`,
    'inter.broker.listener.name': 'PLAINTEXT',
    'sasl.enabled.mechanisms': 'PLAIN',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'sasl.mechanism.controller.protocol': 'PLAIN',
    ...('advertised.listeners' in others ? { 'listener.name.plaintext.plain.sasl.jaas.config': jaas } : {}),
    ...('controller.listener.names' in others ? { 'listener.name.controller.plain.sasl.jaas.config': jaas } : {}),
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'super.users': `User:${USERS.node};User:${USERS.operator}`,
  };
}
