/** What a lag series adds up. Brokers leave out the topics and groups that the connection's user may not describe. */
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { allGroups, topicsOfGroup, withoutStaleOffsets } from '../../inspect/cluster/all-groups.ts';

export type LagTotal = { readonly group: string } | { readonly topic: string };

/** The topics of a group, or those groups of a topic whose coordinators are available. */
export async function sourcesOf(cluster: Cluster, total: LagTotal): Promise<string[]> {
  if ('group' in total) return topicsOfGroup(cluster, total.group).catch(recoverWith([], 'GROUP_AUTHORIZATION_FAILED'));
  return withoutStaleOffsets(await allGroups(cluster))
    .filter(({ offsets }) => offsets.some(({ topic }) => topic === total.topic))
    .map(({ id }) => id);
}
