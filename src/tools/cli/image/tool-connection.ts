import type { Cluster } from '../../../client/cluster/cluster.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { endpointsOf } from '../../../server/broker/served-endpoints.ts';
import { brokerListeners, interBrokerListener } from '../../../server/config/listeners.ts';
import { loadConfiguration } from '../commands/start/configuration.ts';
import { reachable } from '../commands/wait/check-local-node.ts';
import { untilReady } from '../commands/wait/wait-until-ready.ts';
import type { ConnectionOptions } from '../connection/connection-options.ts';
import { openCluster } from '../connection/open-cluster.ts';
import { type Flags, usageError } from './flags.ts';

export const CONNECTION_FLAGS = 'bootstrap-server= command-config= zookeeper=';

export function connectionOf(flags: Flags): ConnectionOptions {
  const commandConfig = flags.get('command-config');
  if (!flags.has('zookeeper')) return { brokers: flags.required('bootstrap-server'), commandConfig };
  if (flags.has('bootstrap-server') || flags.get('zookeeper') !== process.env['KAFKA_ZOOKEEPER_CONNECT'])
    throw usageError(
      '--zookeeper works only in a broker with this KAFKA_ZOOKEEPER_CONNECT; use only --bootstrap-server',
    );
  return { brokers: localBroker(), commandConfig };
}

/** Kafka's tools wait up to a minute for a broker, and compose files rely on that to wait for startup. */
export async function connectWhenReady(options: ConnectionOptions): Promise<Cluster> {
  await untilReady({ ...options, topic: [] });
  return openCluster(options, 'sluice-tool');
}

/** Uses the inter-broker listener, whose advertised address works inside the container. */
export function localBroker(): string {
  const config = loadConfiguration({ container: true, set: [] });
  const endpoints = endpointsOf(brokerListeners(config));
  const name = interBrokerListener(config).toUpperCase();
  return formatEndpoint(reachable(endpoints.find((each) => each.listener === name) ?? endpoints[0]!));
}
