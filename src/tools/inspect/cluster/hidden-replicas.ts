/** Finds the replicas that topic ACLs hide from Metadata responses, so that no tool takes their broker for empty. */
import { availableLogDirectories } from '../../../client/admin/brokers.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { availableBrokers } from '../../../client/public/admin/cluster-state.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';

const FIRST_VERSION = 10;

/** How many of a broker's replicas belong to topics that the user may not describe. Undefined if that cannot be checked. */
export async function countHiddenReplicas(cluster: Cluster, id: BrokerId): Promise<number | undefined> {
  for (const source of [fromMetadata, fromLogDirectories, withoutAuthorizer]) {
    const count = await source(cluster, id).catch(recoverWith(undefined));
    if (count !== undefined) return count;
  }
  return undefined;
}

/** A clause for a result of `countHiddenReplicas` other than 0. */
export function describeHiddenReplicas(id: BrokerId, count: number | undefined): string {
  const topics = 'topics that you have no permission to describe';
  return count === undefined
    ? `it cannot be checked whether broker ${id} has replicas of ${topics}`
    : `broker ${id} still has ${formatCounted(count, 'replica')} of ${topics}`;
}

export const HIDDEN_REPLICAS_REMEDY =
  'Keep its disks until a user with Describe permission on the cluster and on all topics has drained it.';

/** For a plan. Empty if the broker is known to have no hidden replicas. */
export async function hiddenReplicaWarnings(cluster: Cluster, id: BrokerId): Promise<string[]> {
  const count = await countHiddenReplicas(cluster, id);
  if (count === 0) return [];
  const clause = describeHiddenReplicas(id, count);
  return [`${clause[0]!.toUpperCase()}${clause.slice(1)}. ${HIDDEN_REPLICAS_REMEDY}`];
}

async function fromMetadata(cluster: Cluster, id: BrokerId): Promise<number | undefined> {
  const connection = await cluster.connection('any');
  const { versions } = connection;
  if (!versions.serves(sluiceQuery) || versions.choose(sluiceQuery) < FIRST_VERSION) return undefined;
  const { errorCode, hiddenReplicas } = await connection.request(sluiceQuery, { hiddenReplicasOf: id });
  return errorCode === ErrorCode.NONE ? hiddenReplicas : undefined;
}

/** For Apache Kafka and earlier versions. A running broker lists the logs of all topics. */
async function fromLogDirectories(cluster: Cluster, id: BrokerId): Promise<number | undefined> {
  const admin = new Admin(cluster);
  if (!availableBrokers(await admin.describeCluster()).includes(id)) return undefined;
  const { results } = await availableLogDirectories(cluster, { brokers: [id] });
  if (results.length === 0 || results.some(({ ok }) => !ok)) return undefined;
  const visible = new Set((await admin.listTopics()).map(({ name }) => name));
  return results.flatMap(({ replicas }) => replicas).filter(({ topic, future }) => !future && !visible.has(topic))
    .length;
}

function withoutAuthorizer(cluster: Cluster): Promise<0 | undefined> {
  return new Admin(cluster)
    .describeAcls({ resourceType: 'cluster' })
    .then(() => undefined, recoverWith(0 as const, 'SECURITY_DISABLED'));
}
