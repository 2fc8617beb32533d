/** Creates the metrics history of a cluster, for `sluice console` or for a broker's embedded console. */

import type { ClusterOptions } from '../../../client/base/options.ts';
import { Cluster } from '../../../client/cluster/cluster.ts';
import { type ClientDependencies, connectorOf } from '../../../client/cluster/dependencies.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import { outgoingSecurity } from '../../../server/broker/authentication/outgoing-security.ts';
import { internalConnection } from '../../../server/broker/requests/internal-requests.ts';
import type { BrokerServices } from '../../../server/broker/services.ts';
import { type Endpoint, interBrokerListener } from '../../../server/config/listeners.ts';
import { localTransport } from '../../../server/node/backups/local-transport.ts';
import type { BrokerStatus } from '../../../server/node/http/broker-status.ts';
import { TurnBudget } from '../../../server/system/scheduling/turn-budget.ts';
import { ClusterSampler, type KnownTopics } from './cluster-sampler.ts';
import { History, type HistoryDependencies, type HistoryOptions } from './history.ts';
import { SAMPLING } from './leader-counts.ts';
import type { Sampler } from './live-samples.ts';
import { localBroker } from './local-broker.ts';
import { sourcesOf } from './series-sources.ts';
import { SharedSampler, type SharedSamplerOptions } from './shared-sampler.ts';

export interface ClusterHistoryDependencies extends ClientDependencies, Omit<HistoryDependencies, 'fileSystem'> {
  readonly fileSystem: HistoryDependencies['fileSystem'] & Parameters<typeof outgoingSecurity>[2]['fileSystem'];
}

/** Only one process may use the directory at a time. */
export function clusterHistory(
  options: ClusterOptions,
  directory: string,
  dependencies: ClusterHistoryDependencies,
): History {
  const cluster = new Cluster({ clientId: 'sluice-history', ...options }, dependencies);
  const own = new ClusterSampler(cluster, new Admin(cluster));
  return new History({ directory, ...sampling(cluster, own, own) }, dependencies);
}

/**
 * Samples the cluster with the broker's permissions, because sampling must continue when no user is logged in. Returns
 * undefined if the broker is not ready.
 */
export function brokerHistory(
  { broker, services }: Pick<BrokerStatus, 'broker' | 'services'>,
  publish: SharedSamplerOptions['publish'],
  dependencies: ClusterHistoryDependencies,
  topicsAtStart?: KnownTopics,
): History | undefined {
  if (broker === undefined || services === undefined) return undefined;
  const listener = interBrokerListener(services.config());
  const endpoint = broker.advertised.find((each) => each.listener === listener) ?? broker.advertised[0];
  const [directory] = broker.dataDirectories;
  if (endpoint === undefined || directory === undefined) return undefined;
  const connect = connectorOfBroker(services, endpoint, dependencies);
  // The history files go directly into the log directory, because Kafka treats each subdirectory as a partition.
  const options = { clientId: 'sluice-history', bootstrapServers: formatEndpoint(endpoint) };
  const cluster = new Cluster(options, { ...dependencies, connect });
  const own = new ClusterSampler(cluster, new Admin(cluster), localBroker(services), topicsAtStart);
  const sampler = sharedSampler(cluster, { brokerId: services.brokerId, own, publish });
  return new History({ directory, ...sampling(cluster, sampler, own) }, dependencies);
}

/**
 * Handles requests to the local broker in-process, because a standalone broker has no credentials to authenticate with.
 */
function connectorOfBroker(
  services: BrokerServices,
  own: Endpoint,
  dependencies: ClusterHistoryDependencies,
): ClientDependencies['connect'] {
  const connection = { ...internalConnection(), listenerName: own.listener };
  const budget = TurnBudget.of(services.clock);
  const transport = localTransport(async (frame) => {
    // Without a socket, a series of requests and responses would never return to the event loop.
    if (budget.isSpent()) await budget.next(SAMPLING);
    return services.servingGate.isOpen ? services.handleLocal(Buffer.from(frame), connection) : undefined;
  });
  const connectToItself = connectorOf({ clock: dependencies.clock, transport });
  const outgoing = { ...dependencies, tokenSources: new Map() };
  return async (options) =>
    formatEndpoint(options) === formatEndpoint(own)
      ? connectToItself(options)
      : dependencies.connect({ ...options, ...outgoingSecurity(services.config(), own.listener, outgoing) });
}

function sampling(cluster: Cluster, sampler: Sampler, own: ClusterSampler): Omit<HistoryOptions, 'directory'> {
  return {
    readSample: () => sampler.read(),
    createLiveSampler: () => own.fork(),
    readSources: (total) => sourcesOf(cluster, total),
    onClose: () => cluster.close(0),
  };
}

function sharedSampler(
  cluster: Cluster,
  options: Pick<SharedSamplerOptions, 'brokerId' | 'own' | 'publish'>,
): SharedSampler {
  return new SharedSampler({
    ...options,
    clock: cluster.dependencies.clock,
    brokers: async () => (await cluster.fetchMetadata([])).brokers.map(({ nodeId }) => nodeId),
    copyFrom: async (broker) => {
      const connection = await cluster.connection(broker);
      if (!connection.versions.serves(sluiceQuery)) return null;
      return (await connection.request(sluiceQuery, { wantsConsoleSample: true })).consoleSample;
    },
  });
}
