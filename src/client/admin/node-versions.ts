/** The version of Sluice that each node runs. */
import { withTimeout } from '../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { sluiceQuery } from '../../common/protocol/apis/sluice-query.ts';
import { isSluice } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';

/** Longer than a broker's own timeout for querying a controller. */
const TIMEOUT_MS = 4000;

/**
 * Queries these brokers, and asks one of them about the dedicated controllers. Omits unresponsive nodes and Kafka
 * nodes. Never rejects.
 */
export async function readNodeVersions(
  cluster: Cluster,
  brokers: readonly BrokerId[],
  { withControllers }: { readonly withControllers: boolean },
): Promise<ReadonlyMap<BrokerId, string>> {
  const versions = new Map<BrokerId, string>();
  let controllersFrom: BrokerId | undefined;
  const ask = async (broker: BrokerId): Promise<void> => {
    const connection = await cluster.connection(broker);
    if (!isSluice(connection)) return;
    if (withControllers) controllersFrom ??= broker;
    const question = { wantsVersion: true, wantsControllerVersions: broker === controllersFrom };
    const { nodeVersions } = await connection.request(sluiceQuery, question);
    for (const { nodeId, version } of nodeVersions ?? []) versions.set(nodeId, version);
  };
  await withTimeout(cluster.dependencies.clock, TIMEOUT_MS, Promise.allSettled(brokers.map(ask)));
  return versions;
}
