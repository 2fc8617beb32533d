/** Finds a consumer group's pending dead letters for the CLI and the console, without being told their topic. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { countDeadLetters } from '../../../client/queue/admin/count-dead-letters.ts';
import { registeredTopicsOf } from '../../../client/queue/admin/dead-letter-topic.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { listedGroups } from '../cluster/all-groups.ts';
import { redriveOwnerOf } from '../redrive-groups.ts';

export interface PendingDeadLetters {
  readonly topic: string;
  /** Null if a partition of the topic is unavailable. */
  readonly pending: number | null;
  /** False if `pending` may include other groups' dead letters. */
  readonly isExact: boolean;
}

/**
 * The groups whose redrive group is available and listed for the user. Asking for another one could make the broker log a
 * denial. The name is enough, because only marked offsets count, and a consumer that joins a redrive group must not hide them.
 */
export function redriveOwnersIn(listed: readonly { readonly id: string }[]): Set<string> {
  return new Set(listed.flatMap(({ id }) => redriveOwnerOf({ id }) ?? []));
}

export async function listRedriveOwners(cluster: Cluster): Promise<Set<string>> {
  return redriveOwnersIn(await listedGroups(cluster).catch(recoverWith([])));
}

/** Omits topics without pending dead letters. Empty unless the group is one of the `owners` of a redrive group. */
export async function readPendingDeadLetters(
  cluster: Cluster,
  group: Parameters<typeof redriveOwnerOf>[0],
  owners: ReadonlySet<string>,
): Promise<PendingDeadLetters[]> {
  if (group.type === 'share' || !owners.has(group.id)) return [];
  const found: PendingDeadLetters[] = [];
  for (const topic of await registeredTopicsOf(cluster, group.id).catch(recoverWith([]))) {
    const count = await countDeadLetters(cluster, group.id, topic)
      .catch(recoverWith(undefined, 'UNKNOWN_TOPIC_OR_PARTITION'))
      .catch(recoverWith({ topic, pending: null, isExact: false }));
    if (count !== undefined && count.pending !== 0) found.push(count);
  }
  return found;
}
