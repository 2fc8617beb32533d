/** The configuration of each node of a test cluster. */

import { formatEndpoint } from '../common/base/endpoint.ts';
import type { BrokerId } from '../common/base/units.ts';
import { NO_FSYNC } from '../server/config/no-fsync.ts';
import type { AllOptions, EmbeddedBrokerConfig } from './cluster-options.ts';
import type { ClusterSecurity } from './cluster-security.ts';

type Properties = Readonly<Record<string, string>>;

/** A multi-broker cluster has a dedicated controller, so that a test can stop any broker. */
export const CONTROLLER_ID: BrokerId = 3000;
export const NODE_LISTENER = 'INTERNAL';
export const LOOPBACK = '127.0.0.1';

/** The most replicas that a topic gets by default. */
const MAX_REPLICATION_FACTOR = 3;

/** Disables the delays that protect a large cluster from many small changes. */
const WITHOUT_DELAYS = {
  'group.consumer.assignment.interval.ms': '0',
  'group.share.assignment.interval.ms': '0',
  'group.streams.assignment.interval.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
};

/** With fewer partitions, the first group, transaction and queue start sooner. */
const CLUSTER_DEFAULTS = {
  ...WITHOUT_DELAYS,
  'group.consumer.heartbeat.interval.ms': '50',
  'group.consumer.min.heartbeat.interval.ms': '1',
  'group.share.heartbeat.interval.ms': '50',
  'group.share.min.heartbeat.interval.ms': '1',
  'offsets.topic.num.partitions': '1',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};

/**
 * Heartbeat intervals and partition counts are visible to clients, so applications that use `startBroker` may rely on
 * them.
 */
const TEMPORARY_BROKER_DEFAULTS = { ...WITHOUT_DELAYS, 'offsets.topic.num.partitions': '4' };

export interface ClusterLayout {
  readonly options: AllOptions;
  readonly security: ClusterSecurity;
  /**
   * Preserved across resets, because clients reject a cluster whose ID has changed. Undefined with the `dataDir`
   * option.
   */
  readonly clusterId: string | undefined;
  /** Undefined if the only broker is the controller. */
  readonly controllerPort: number | undefined;
}

export interface NodePlace {
  readonly id: BrokerId;
  readonly directory: string;
  /** By listener name. A listener without one gets a free port. */
  readonly ports: ReadonlyMap<string, number>;
}

export function nodeConfig(layout: ClusterLayout, place: NodePlace): Properties {
  const { options, security, clusterId, controllerPort } = layout;
  const { host = 'localhost', port = 0 } = options;
  const { protocol } = security;
  const ownPort = port === 0 || controllerPort === undefined ? port : port + place.id - 1;
  const forClients = `${protocol}://${formatEndpoint({ host, port: place.ports.get(protocol) ?? ownPort })}`;
  return {
    listeners: forClients,
    ...(protocol !== 'PLAINTEXT' && controllerPort === undefined && { 'inter.broker.listener.name': protocol }),
    ...(controllerPort !== undefined && amongOthers(layout, place, forClients)),
    'log.dirs': place.directory,
    'group.initial.rebalance.delay.ms': '0',
    // Temporary data need not survive a power failure.
    ...(options.dataDir === undefined && NO_FSYNC),
    ...(clusterId !== undefined && {
      ...testDefaults(options),
      'sluice.cluster.id': clusterId,
    }),
    ...security.nodeConfig(),
    'sluice.http.listener': 'localhost:0',
    ...(options.schemaRegistry === true && place.id !== CONTROLLER_ID && { 'sluice.schema.registry.enable': 'true' }),
    'sluice.schema.registry.listener': 'localhost:0',
    ...textsOf(options.config ?? {}),
  };
}

/** An interval must lie between its minimum and maximum. If the test sets one of the three, the others have their usual values. */
function testDefaults({ brokers, config = {} }: AllOptions): Properties {
  const defaults = brokers === undefined ? TEMPORARY_BROKER_DEFAULTS : CLUSTER_DEFAULTS;
  const intervalOf = (name: string): string => name.replace(/\.(min|max)\./, '.');
  const given = new Set(Object.keys(textsOf(config)).map(intervalOf));
  return Object.fromEntries(Object.entries(defaults).filter(([name]) => !given.has(intervalOf(name))));
}

function amongOthers({ options, security, controllerPort }: ClusterLayout, place: NodePlace, forClients: string) {
  const { protocol, nodeProtocol } = security;
  const controller = `${LOOPBACK}:${controllerPort}`;
  const forNodes = `${NODE_LISTENER}://${LOOPBACK}:${place.ports.get(NODE_LISTENER) ?? 0}`;
  const isController = place.id === CONTROLLER_ID;
  const replicas = Math.min(options.brokers ?? 1, MAX_REPLICATION_FACTOR);
  return {
    'node.id': String(place.id),
    'process.roles': isController ? 'controller' : 'broker',
    listeners: isController ? `CONTROLLER://${controller}` : `${forClients},${forNodes}`,
    'listener.security.protocol.map': `${protocol}:${protocol},${NODE_LISTENER}:${nodeProtocol},CONTROLLER:${nodeProtocol}`,
    'inter.broker.listener.name': NODE_LISTENER,
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.voters': `${CONTROLLER_ID}@${controller}`,
    'default.replication.factor': String(replicas),
    // A stopping broker spends this long telling its clients about the new leaders.
    'broker.heartbeat.interval.ms': '100',
    // All nodes pause together, for example at a breakpoint, which must not count as a failure.
    'broker.session.timeout.ms': '3600000',
    'replica.fetch.backoff.ms': '10',
    // Leaders stay where a test has put them.
    'auto.leader.rebalance.enable': 'false',
  };
}

function textsOf(config: EmbeddedBrokerConfig): Properties {
  const entries = Object.entries(config).filter(([, value]) => value !== undefined);
  return Object.fromEntries(
    entries.map(([name, value]) => [name, Array.isArray(value) ? value.join(',') : String(value)]),
  );
}
