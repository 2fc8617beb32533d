/** Reads the metrics that clients have pushed to the brokers (KIP-714). Only Sluice brokers expose them. */

import { sluiceQuery } from '../../common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { brokerError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { unlessSilent } from '../cluster/silent-brokers.ts';
import type { CallSettings } from './topics.ts';

export interface ClientMetrics {
  readonly clientId: string;
  /** Unique for each producer or consumer. */
  readonly instanceId: string;
  readonly address: string;
  /** For example `apache-kafka-java`; null if the client did not report it. */
  readonly software: string | null;
  readonly version: string | null;
  /** When the latest metrics arrived, in epoch milliseconds, or null if none have. */
  readonly measuredAt: number | null;
  /** The latest values, keyed by metric name. */
  readonly metrics: ReadonlyMap<string, number>;
}

/**
 * Lists the clients of all responsive brokers, with their values for the metrics in `names`. Returns undefined if no
 * broker supports the query. Rejects if no broker responds, or if the user lacks DescribeConfigs permission on the
 * cluster.
 */
export async function clientMetrics(
  cluster: Cluster,
  names: readonly string[],
  settings: CallSettings = {},
): Promise<ClientMetrics[] | undefined> {
  await cluster.retrying(settings.signal, () => cluster.fetchMetadata([]));
  const results = await Promise.allSettled(
    cluster.brokers.map(({ id }) => unlessSilent(cluster, id, () => askBroker(cluster, id, names))),
  );
  const answers = results.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
  if (answers.length === 0) throw (results[0] as PromiseRejectedResult).reason;
  const known = answers.filter((clients) => clients !== undefined);
  return known.length === 0 ? undefined : known.flat();
}

async function askBroker(
  cluster: Cluster,
  broker: number,
  names: readonly string[],
): Promise<ClientMetrics[] | undefined> {
  const connection = await cluster.connection(broker);
  if (!connection.versions.serves(sluiceQuery)) return undefined;
  const response = await connection.request(sluiceQuery, { clientMetrics: names });
  if (response.errorCode !== ErrorCode.NONE) throw brokerError(response.errorCode, `broker ${broker}`);
  return response.clients?.map(({ values, measuredAt, ...client }) => ({
    ...client,
    measuredAt: measuredAt < 0 ? null : measuredAt,
    metrics: new Map(names.flatMap((name, index) => (Number.isNaN(values[index]) ? [] : [[name, values[index]!]]))),
  }));
}
