/** Which topics and groups a series adds up. Brokers leave out those that the connection's user may not describe. */
import { listTopics } from '../../../client/admin/topics.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { offsetsOfGroup, surveyGroups, type TimedOffset } from '../../inspect/cluster/all-groups.ts';

/** A series that covers more than the resource it belongs to. */
export type Total =
  { readonly of: 'throughput' } | { readonly of: 'lag'; readonly topic?: string; readonly group?: string };

/** The names of the topics, or for lag `TOPIC GROUP` for each topic of each group. */
export async function sourcesOf(cluster: Cluster, total: Total): Promise<string[]> {
  if (total.of === 'throughput') return (await listTopics(cluster)).map(({ name }) => name);
  const namesOf = (group: string, offsets: readonly TimedOffset[]): string[] =>
    offsets.flatMap(({ topic, isStale }) => (isStale || topic !== (total.topic ?? topic) ? [] : `${topic} ${group}`));
  if (total.group !== undefined) return namesOf(total.group, await offsetsOfGroup(cluster, total.group));
  const { groups, isComplete } = await surveyGroups(cluster);
  if (isComplete) return groups.flatMap(({ id, offsets }) => namesOf(id, offsets));
  throw new SluiceError('COORDINATOR_NOT_AVAILABLE', 'the offsets of some groups are unavailable', { retriable: true });
}
