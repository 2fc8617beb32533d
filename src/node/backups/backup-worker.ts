/** Entry point of the thread that makes an automatic backup. It is a client of the cluster, with the broker's login. */
import { type AutomaticOptions, backUpAutomatically } from '../../backup/automatic.ts';
import { disk } from '../../base/files/disk.ts';
import { serveJobs } from '../../base/workers/serve-jobs.ts';
import { outgoingSecurity } from '../../broker/authentication/outgoing-security.ts';
import { Cluster } from '../../client/cluster.ts';
import { type ClientDependencies, systemDependencies } from '../../client/dependencies.ts';
import { type BrokerConfig, createBrokerConfig } from '../../config/broker-config.ts';
import type { JaasFile } from '../../config/jaas-file.ts';
import { interBrokerListener } from '../../config/listeners.ts';
import { tierLocation } from '../../config/tiered-storage.ts';
import { openObjectStore } from '../../object-store/open-object-store.ts';

export interface BackupOrder extends AutomaticOptions, Pick<BrokerConfig, 'given' | 'dynamic'> {
  readonly jaasFile: (Omit<JaasFile, 'text'> & { readonly content: string }) | undefined;
  /** Of the broker's inter-broker listener. */
  readonly address: string;
  readonly hasObjects: boolean;
}

// It keeps the normal priority, because commits wait for it during the cut.
serveJobs(async (order: BackupOrder, { signal, ask }) => {
  const { given, dynamic, jaasFile } = order;
  const jaas = jaasFile && { ...jaasFile, text: () => jaasFile.content };
  const config = createBrokerConfig(given, { variables: [], options: new Map() }, jaas, dynamic);
  const security = outgoingSecurity(config, interBrokerListener(config), {
    ...systemDependencies,
    fileSystem: disk,
    tokenSources: new Map(),
  });
  const connect: ClientDependencies['connect'] = (options) => systemDependencies.connect({ ...options, ...security });
  await using cluster = new Cluster(
    { clientId: 'sluice-backup', bootstrapServers: order.address },
    { ...systemDependencies, connect },
  );
  const location = tierLocation(config)!;
  const tier = openObjectStore(location.url, { ...location, hasObjects: () => order.hasObjects, mayBlock: true });
  const job = { cluster, signal, note: () => undefined, onProgress: () => undefined };
  await backUpAutomatically(job, tier, order, ask).finally(() => tier.close());
});
