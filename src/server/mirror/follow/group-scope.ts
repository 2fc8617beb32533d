/** What one sync round knows about the groups and partitions on both clusters. */

import { type ListedGroup, listAvailableGroups } from '../../../client/admin/groups.ts';
import { unlessAborted } from '../../../client/base/abort.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Offset } from '../../../common/base/units.ts';
import { nameOf } from '../../backup/job.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { hashOf, problemOf } from './problems.ts';

export interface GroupScope {
  readonly job: MirrorJob;
  readonly topics: ReadonlyMap<string, LocalTopic>;
  /** The local high watermarks, keyed by `nameOf`. Omits failed and leaderless partitions. */
  readonly ends: ReadonlyMap<string, Offset>;
  /** True for the final round of a promotion. */
  readonly isLast: boolean;
}

/** Killed consumers, static members and Kafka Streams applications do not leave their group when they stop. */
export const SESSIONS_EXPIRE =
  'If they have already stopped, wait for their sessions to expire (session.timeout.ms, 45 seconds by default).';

/** `local` means that consumers on this cluster are using the group. */
export type SyncResult = 'copied' | 'local';

export async function groupScope(job: MirrorJob, followed: readonly LocalTopic[], isLast = false): Promise<GroupScope> {
  const topics = new Map(followed.map((topic) => [topic.name, topic]));
  const ends = new Map<string, Offset>();
  for (const report of await job.reports()) {
    if (report.state === 'failed' || report.endOffset === null) continue;
    if (report.phase !== 'mirroring' && report.phase !== 'stopping') continue;
    if (topics.get(report.topic)?.id === report.topicId) ends.set(nameOf(report), report.endOffset);
  }
  return { job, topics, ends, isLast };
}

/**
 * For the source, also includes the groups named in the mirror definition, because some services list only groups with
 * members.
 */
export async function groupsOf(job: MirrorJob, cluster: Cluster) {
  const { groups, problems } = await listedGroupsOf(job, cluster);
  for (const id of cluster === job.source ? (job.mirror.groups ?? []) : [])
    if (!groups.has(id)) groups.set(id, { id, type: 'classic', state: 'Empty', protocolType: '' });
  return { groups, problems };
}

/** The list may be incomplete if there are problems. */
export async function listedGroupsOf(job: MirrorJob, cluster: Cluster) {
  const subject = cluster === job.source ? 'groups on the source' : 'groups on this cluster';
  const { results, errors, uncoordinated } = await unlessAborted(listAvailableGroups(cluster), [job.signal]);
  const problems = errors.map((error) => problemOf(subject, error));
  if (uncoordinated !== undefined) problems.push({ subject, message: uncoordinated, remedy: null });
  return { groups: new Map(results.map((group) => [group.id, group])), problems };
}

export function isShareGroup({ type }: ListedGroup): boolean {
  return type.toLowerCase() === 'share';
}

/** Brokers older than Kafka 2.6 do not report a group's state, so their groups always count. */
export function mayHaveMembers(group: ListedGroup | undefined): boolean {
  return group !== undefined && !/^(empty|dead)$/i.test(group.state);
}

export function isLocal({ store, mirror }: MirrorJob, id: string): boolean {
  return store.list(mirror, 'local-groups').has(hashOf(id));
}

export function titleOf({ id }: { readonly id: string }): string {
  return `group ${id}`;
}
