import { sluiceQuery } from '../../protocol/apis/sluice-query.ts';
import type { BrokerConnection } from '../broker-connection.ts';
import type { Cluster } from '../cluster.ts';

/**
 * The URL of the cluster's own schema registry, on the broker that responds. Undefined if that broker is Apache Kafka, has no
 * registry, or serves it only to its own machine. It needs no right.
 */
export async function findSchemaRegistry(cluster: Cluster): Promise<string | undefined> {
  return registryOf(await cluster.connection('any'));
}

async function registryOf(connection: BrokerConnection): Promise<string | undefined> {
  const { versions } = connection;
  if (!versions.serves(sluiceQuery) || versions.choose(sluiceQuery) < 2) return undefined;
  return (await connection.request(sluiceQuery, { wantsSchemaRegistry: true })).schemaRegistryUrl ?? undefined;
}
