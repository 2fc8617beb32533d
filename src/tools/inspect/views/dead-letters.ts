/** Finds a consumer group's pending dead letters for the CLI and the console, without being told their topic. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { countDeadLetters } from '../../../client/queue/admin/count-dead-letters.ts';
import { registeredTopicsOf } from '../../../client/queue/admin/dead-letter-topic.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { redriveOwnerOf } from '../redrive-groups.ts';

export interface PendingDeadLetters {
  readonly topic: string;
  /** Null if a partition of the topic is unavailable. */
  readonly pending: number | null;
  /** False if `pending` may include other groups' dead letters. */
  readonly isExact: boolean;
}

/** Omits topics without pending dead letters. Empty if the group's redrive group is unavailable, or hidden from the user. */
export async function readPendingDeadLetters(
  cluster: Cluster,
  group: Parameters<typeof redriveOwnerOf>[0],
): Promise<PendingDeadLetters[]> {
  if (group.type === 'share' || redriveOwnerOf(group) !== undefined) return [];
  const found: PendingDeadLetters[] = [];
  for (const topic of await registeredTopicsOf(cluster, group.id).catch(recoverWith([]))) {
    const count = await countDeadLetters(cluster, group.id, topic)
      .catch(recoverWith(undefined, 'UNKNOWN_TOPIC_OR_PARTITION'))
      .catch(recoverWith({ topic, pending: null, isExact: false }));
    if (count !== undefined && count.pending !== 0) found.push(count);
  }
  return found;
}
