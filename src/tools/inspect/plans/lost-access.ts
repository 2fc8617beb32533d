/**
 * Finds the clients that can no longer read or write once brokers start rejecting certain records or topics are
 * deleted. lost-permissions.ts does the same for ACL changes.
 */
import { availableOffsets } from '../../../client/admin/availability.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatCount, formatCounted, formatExactDuration } from '../../../common/base/text/quantities.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import type { GroupSurvey } from '../cluster/all-groups.ts';
import { type RecentRecord, readRecentRecords } from '../cluster/recent-records.ts';
import { idsOf } from './data-loss.ts';
import { countedNames } from './name-list.ts';

export interface Rejection {
  /** Completes "3 of its 5 most recent records ...", for example `had no key`. */
  readonly reason: string;
  readonly rejects: (record: RecentRecord) => boolean;
}

export interface TopicRejections {
  readonly partitions: readonly TopicPartition[];
  readonly rejections: readonly Rejection[];
}

const MAX_NAMED_TOPICS = 20;
/** A topic that was written to within this period is assumed to have an active producer. */
const ACTIVE_MS = 3_600_000;

/**
 * Checks each topic's recent records against its new rules. A sample can miss violations, so plans also state the rule
 * itself.
 */
export async function whoseWritesFail(cluster: Cluster, topics: readonly TopicRejections[]): Promise<string[]> {
  const checked = topics.filter(({ rejections }) => rejections.length > 0);
  if (checked.length === 0) return [];
  const partitions = checked.flatMap((each) => each.partitions);
  const byTopic = Map.groupBy(await readRecentRecords(cluster, partitions), ({ topic }) => topic);
  const warnings = checked.flatMap(({ partitions: [first], rejections }) => {
    const records = byTopic.get(first?.topic ?? '') ?? [];
    return rejections.flatMap(({ reason, rejects }) => {
      const count = records.filter(rejects).length;
      if (count === 0) return [];
      return `Producers of ${first!.topic} will be rejected: ${formatCount(count)} of its ${formatCounted(records.length, 'most recent record')} ${reason}.`;
    });
  });
  if (warnings.length <= MAX_NAMED_TOPICS) return warnings;
  return [...warnings.slice(0, MAX_NAMED_TOPICS), 'Producers of more topics will be rejected too.'];
}

/**
 * Warns about active producers and consumers of partitions that will be deleted. `readers` holds the groups that read
 * those topics.
 */
export async function whoIsCutOff(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  readers: GroupSurvey,
): Promise<string[]> {
  const since = Math.floor(cluster.dependencies.clock.wallMs() - ACTIVE_MS);
  const found = await availableOffsets(cluster, partitions, since).catch(recoverWith({ results: [] }));
  const written = [...new Set(found.results.filter(({ offset }) => offset >= 0).map(({ topic }) => topic))];
  const running = readers.groups.filter(({ members = [] }) => members.length > 0);
  const warnings: string[] = [];
  if (running.length > 0)
    warnings.push(`The running consumers of ${countedNames(idsOf(running), 'group')} can no longer read the records.`);
  if (written.length > 0) {
    warnings.push(
      `Producers wrote to ${countedNames(written, 'topic')} in the last ${formatExactDuration(ACTIVE_MS)}. They can no longer write, unless they recreate the topic with the default configs.`,
    );
  }
  return warnings;
}
