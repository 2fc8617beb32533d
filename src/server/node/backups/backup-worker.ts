/** Entry point of the automatic backup thread. It acts as a client of the cluster, using the broker's credentials. */
import { Cluster } from '../../../client/cluster/cluster.ts';
import { type ClientDependencies, systemDependencies } from '../../../client/cluster/dependencies.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { connect as openChannel } from '../../../common/network/channel.ts';
import { type AutomaticOptions, backUpAutomatically } from '../../backup/automatic.ts';
import { outgoingSecurity } from '../../broker/authentication/outgoing-security.ts';
import { type BrokerConfig, createBrokerConfig } from '../../config/broker-config.ts';
import type { JaasFile } from '../../config/jaas-file.ts';
import { interBrokerListener } from '../../config/listeners.ts';
import { tierLocation } from '../../config/tiered-storage.ts';
import { openObjectStore } from '../../object-store/open-object-store.ts';
import { disk } from '../../system/files/disk.ts';
import { serveJobs } from '../../system/workers/serve-jobs.ts';
import { localTransport } from './local-transport.ts';

export interface BackupOrder extends AutomaticOptions, Pick<BrokerConfig, 'given' | 'dynamic'> {
  readonly jaasFile: (Omit<JaasFile, 'text'> & { readonly content: string }) | undefined;
  /** The address of the broker's inter-broker listener. */
  readonly address: string;
  readonly hasObjects: boolean;
  readonly isOnlyBroker: boolean;
}

/** A request for the broker, or a notification that the store has a backup. */
export type BackupQuestion =
  { readonly frame: Uint8Array } | { readonly cutAt: Timestamp; readonly missing: readonly string[] | undefined };

// The thread keeps normal priority, because commits wait for it while it takes the consistency point.
serveJobs(async (order: BackupOrder, { signal, ask }) => {
  const { given, dynamic, jaasFile } = order;
  const jaas = jaasFile && { ...jaasFile, text: () => jaasFile.content };
  const config = createBrokerConfig(given, { variables: [], options: new Map() }, jaas, dynamic);
  const transport = localTransport((frame) => ask({ frame }));
  const connect: ClientDependencies['connect'] = order.isOnlyBroker
    ? async (options) => {
        if (formatEndpoint(options) !== order.address)
          throw new SluiceError('BACKUP_FAILED', 'another broker has joined the cluster');
        return openChannel(options, { clock: systemDependencies.clock, transport });
      }
    : connectAsBroker(config);
  await using cluster = new Cluster(
    { clientId: 'sluice-backup', bootstrapServers: order.address },
    { ...systemDependencies, connect },
  );
  const location = tierLocation(config)!;
  const tier = openObjectStore(location.url, { ...location, hasObjects: () => order.hasObjects, mayBlock: true });
  const job = { cluster, signal, note: () => undefined, onProgress: () => undefined };
  await backUpAutomatically(job, tier, order, (cutAt, missing) => ask({ cutAt, missing })).finally(() => tier.close());
});

function connectAsBroker(config: BrokerConfig): ClientDependencies['connect'] {
  const dependencies = { ...systemDependencies, fileSystem: disk, tokenSources: new Map() };
  const security = outgoingSecurity(config, interBrokerListener(config), dependencies);
  return (options) => systemDependencies.connect({ ...options, ...security });
}
