/** Which listener serves which API, as in the field `listeners` of Kafka's definitions. */

import type { BrokerConfig } from '../../config/broker-config.ts';
import { controllerChoice, usesZooKeeper } from '../../config/controller-quorum.ts';
import {
  advertisedListeners,
  brokerListeners,
  controllerListeners,
  interBrokerListener,
} from '../../config/listeners.ts';
import { endpointsOf } from '../served-endpoints.ts';
import type { Handler } from './handler.ts';

/** The roles whose APIs a listener serves. */
export interface ListenerRoles {
  readonly broker: boolean;
  readonly controller: boolean;
}

const ALL_ROLES: ListenerRoles = { broker: true, controller: true };
const BROKER: ListenerRoles = { broker: true, controller: false };
const CONTROLLER: ListenerRoles = { broker: false, controller: true };

/** Both roles serve these, and all requests that brokers forward. */
const OF_BOTH_ROLES: ReadonlySet<string> = new Set([
  'AlterConfigs',
  'ApiVersions',
  'DescribeAcls',
  'DescribeCluster',
  'DescribeConfigs',
  'DescribeDelegationToken',
  'DescribeQuorum',
  'DescribeUserScramCredentials',
  'Fetch',
  'IncrementalAlterConfigs',
  'ListPartitionReassignments',
  'SaslAuthenticate',
  'SaslHandshake',
]);

export function serves(roles: ListenerRoles, { api, traits }: Pick<Handler, 'api' | 'traits'>): boolean {
  if (traits.interBroker === true) return roles.controller;
  return roles.broker || traits.forController === true || OF_BOTH_ROLES.has(api.name);
}

/**
 * Returns the roles by listener name. Other brokers reach a controller at the inter-broker listener if it has no listener of
 * its own, or ZooKeeper has elected it. A single controller can also name a listener of its broker as its address.
 */
export function listenerRoles(config: BrokerConfig): (listener: string) => ListenerRoles {
  const own = endpointsOf(controllerListeners(config));
  const roles = new Map(own.map(({ listener }) => [listener, CONTROLLER]));
  // Nobody can know a port that the system chooses.
  const hasOwn = own.some(({ port }) => port !== 0);
  const isBoth = ['broker', 'controller'].every((role) => config.get('process.roles').includes(role));
  if (usesZooKeeper(config) || (!hasOwn && isBoth)) {
    const names = endpointsOf(advertisedListeners(config, '')).map(({ listener }) => listener);
    roles.set(names.find((name) => name === interBrokerListener(config)) ?? names[0]!, ALL_ROLES);
  }
  const choice = usesZooKeeper(config) ? undefined : controllerChoice(config);
  const named = choice?.ok === true && choice.choice.kind === 'self' ? choice.choice.named : undefined;
  for (const endpoints of [advertisedListeners(config, ''), brokerListeners(config)]) {
    const endpoint = endpointsOf(endpoints).find(({ port }) => port === named?.port);
    if (endpoint !== undefined) roles.set(endpoint.listener, ALL_ROLES);
  }
  return (listener) => roles.get(listener) ?? BROKER;
}
