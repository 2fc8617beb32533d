/** Connects to the cluster's built-in schema registry. */
import { SluiceError } from '../../common/base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { withClusterCredentials } from './cluster-credentials.ts';
import { findSchemaRegistry } from './find-registry.ts';
import { RegistryClient } from './registry-client.ts';
import type { ConnectionSettings } from './registry-connection.ts';

/** Uses the client's credentials, and fails over to another broker if one fails. Undefined if there is no registry. */
export async function builtInRegistry(
  cluster: Cluster,
  settings: ConnectionSettings & { readonly operationTimeoutMs?: number } = {},
): Promise<RegistryClient | undefined> {
  const { connection, credentials, protectsSecrets } = cluster.options;
  const { signal, operationTimeoutMs = cluster.options.operationTimeoutMs } = settings;
  const find = async () => {
    const url = await cluster.retrying({ signal, timeoutMs: operationTimeoutMs }, () => findSchemaRegistry(cluster));
    if (url === undefined) return undefined;
    return {
      ...withClusterCredentials(url, { sasl: credentials(), tls: connection.tls, protectsSecrets }),
      operationTimeoutMs,
    };
  };
  const options = await find();
  return options && new RegistryClient(options, { ...settings, findAgain: find });
}

export function noRegistry(remedy: string): SluiceError {
  return new SluiceError('NO_REGISTRY', 'the cluster has no schema registry', {
    remedy: `Start the brokers with sluice.schema.registry.enable=true, or ${remedy}.`,
  });
}
