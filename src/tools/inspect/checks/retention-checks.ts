/** Finds groups whose unread records were deleted by retention, and future timestamps that block retention. */

import { formatPartitions } from '../../../client/admin/availability.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { Admin } from '../../../client/public/admin/admin.ts';
import { formatCount, formatCounted } from '../../../common/base/text/quantities.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import { partitionName, type Timestamp, type TopicPartition } from '../../../common/base/units.ts';
import { allOffsets, type OffsetsByTopic, type PartitionOffset } from '../cluster/all-offsets.ts';
import { redriveOwnerOf } from '../redrive-groups.ts';
import type { Command } from './command-text.ts';
import type { Findings } from './findings.ts';

interface Group {
  readonly id: string;
  readonly type: string;
  readonly members: readonly unknown[] | undefined;
}

interface Place extends TopicPartition {
  readonly lag?: number | undefined;
  /** The part of the lag that lies before the log start offset. */
  readonly deleted: number;
}

/** With more empty groups than this, they were probably abandoned by a program that invents a group name at each start. */
const MAX_SEPARATE_GROUPS = 3;
const MAX_NAMED_GROUPS = 5;

/** Reports all groups of a cluster, with one finding for the empty ones if there are many. */
export function reportAllDeletedOffsets(
  groups: readonly { readonly group: Group; readonly places: readonly Place[] }[],
  findings: Findings,
): void {
  const behind = groups.flatMap(({ group, places }) => deletedOffsetsOf(group, places) ?? []);
  const empty = behind.filter(({ group }) => isEmpty(group));
  const isMerged = empty.length > MAX_SEPARATE_GROUPS;
  for (const each of behind) if (!isMerged || !isEmpty(each.group)) reportGroup(each, findings);
  if (isMerged) reportEmptyGroups(empty, findings);
}

export function reportDeletedOffsets(group: Group, places: readonly Place[], findings: Findings): void {
  reportAllDeletedOffsets([{ group, places }], findings);
}

interface DeletedOffsets {
  readonly group: Group;
  /** The partitions whose log starts after the committed offset. */
  readonly passed: readonly Place[];
  readonly deleted: number;
  /** The unread records that these partitions still have. */
  readonly remaining: number;
}

function deletedOffsetsOf(group: Group, places: readonly Place[]): DeletedOffsets | undefined {
  const passed = places.filter(({ deleted }) => deleted > 0);
  // Share groups and redrives resume from the log start offset.
  if (passed.length === 0 || group.type === 'share' || redriveOwnerOf(group) !== undefined) return undefined;
  const deleted = passed.reduce((sum, each) => sum + each.deleted, 0);
  const remaining = passed.reduce((sum, each) => sum + Math.max(0, (each.lag ?? 0) - each.deleted), 0);
  return { group, passed, deleted, remaining };
}

function isEmpty({ members }: Group): boolean {
  return members?.length === 0;
}

function reportGroup({ group, passed, deleted, remaining }: DeletedOffsets, findings: Findings): void {
  const message = visibleText(
    `group ${group.id} is behind the start of the log in ${formatPartitions(passed)}: its lag includes ${formatCounted(deleted, 'deleted offset')}`,
  );
  const skipped = remaining > 0 ? formatCounted(remaining, 'remaining record') : 'any records written before then';
  const risk = `With auto.offset.reset=latest, the default of most clients other than Sluice's, the next consumer starts at the end and skips ${skipped}.`;
  if (!isEmpty(group)) {
    const remedy = `Its members may be ahead of their committed offsets: check their logs. ${risk} To prevent that, stop them and reset these partitions to the earliest offset.`;
    findings.note('deleted-offsets', message, remedy);
    return;
  }
  findings[remaining > 0 ? 'warning' : 'note']('deleted-offsets', message, {
    remedy: `${risk} To continue at the oldest record instead, run this command first.`,
    commands: [resetCommand(group, passed)],
  });
}

function reportEmptyGroups(groups: readonly DeletedOffsets[], findings: Findings): void {
  // A group that would skip records, and that fell behind last, is the most likely to be still in use.
  const sorted = groups.toSorted(
    (left, right) => Math.sign(right.remaining) - Math.sign(left.remaining) || left.deleted - right.deleted,
  );
  const names = sorted.slice(0, MAX_NAMED_GROUPS).map(({ group }) => group.id);
  const more = groups.length > names.length ? ` and ${formatCount(groups.length - names.length)} more` : '';
  const message = `${formatCounted(groups.length, 'group')} without members are behind the start of the log: ${names.join(', ')}${more}`;
  findings[groups.some(({ remaining }) => remaining > 0) ? 'warning' : 'note'](
    'deleted-offsets',
    visibleText(message),
    {
      remedy:
        "With auto.offset.reset=latest, the default of most clients other than Sluice's, the next consumer of such a group starts at the end and skips the remaining records. " +
        'If a group is still needed, first reset it to the oldest record: sluice groups describe shows the command for one group, and sluice doctor --json for all of them. ' +
        'Groups that nobody needs, such as those of a program that invents a group name at each start, can be removed with sluice groups delete. Otherwise they are reported until they have been unused for the offset retention time.',
      commands: [],
      details: { jsonCommands: sorted.map(({ group, passed }) => findings.formatCommand(resetCommand(group, passed))) },
    },
  );
}

function resetCommand({ id }: Group, passed: readonly Place[]): Command {
  const selection = [...Map.groupBy(passed, ({ topic }) => topic)].flatMap(([topic, own]) => [
    '--topic',
    `${topic}:${own.map(({ partition }) => partition).join()}`,
  ]);
  return { verb: 'groups reset-offsets', names: [id], options: [...selection, '--to-earliest', '--execute'] };
}

/** By default, brokers accept timestamps this far in the future (message.timestamp.after.max.ms). */
const MAX_AHEAD_MS = 3_600_000;
/**
 * Finding the max timestamp requires disk reads, so with this many partitions the result is cached between console
 * refreshes.
 */
const MANY_PARTITIONS = 1000;
const MAX_REMEMBERED_MS = 600_000;
const remembered = new WeakMap<Cluster, { readonly untilMs: number; readonly newest: OffsetsByTopic }>();

export async function checkFutureTimestamps(
  cluster: Cluster,
  { admin, topics }: { readonly admin: Admin; readonly topics: readonly string[] },
  findings: Findings,
): Promise<void> {
  const { clock } = cluster.dependencies;
  const known = remembered.get(cluster);
  let newest = known !== undefined && clock.monotonicMs() < known.untilMs ? known.newest : undefined;
  if (newest === undefined) {
    const options = ['cleanup.policy', 'retention.ms'];
    const described = await admin.describeConfigs(topics.map((name) => ({ type: 'topic', name, options })));
    const expiring = described
      .filter((each) => each.ok && expiresByTime(new Map(each.entries.map(({ name, value }) => [name, value]))))
      .flatMap(({ name }) => cluster.lastKnownTopic(name) ?? []);
    newest = await allOffsets(cluster, expiring, 'newest');
    if (expiring.reduce((sum, { partitions }) => sum + partitions.length, 0) >= MANY_PARTITIONS)
      remembered.set(cluster, { untilMs: clock.monotonicMs() + MAX_REMEMBERED_MS, newest });
  }
  reportFutureTimestamps(newest, clock.wallMs(), findings);
}

export function expiresByTime(configs: ReadonlyMap<string, string | null>): boolean {
  return configs.get('cleanup.policy')?.includes('delete') === true && Number(configs.get('retention.ms') ?? -1) >= 0;
}

/** `newest` holds the record with the max timestamp in each partition of the topics with time-based retention. */
export function reportFutureTimestamps(newest: OffsetsByTopic, nowMs: Timestamp, findings: Findings): void {
  const blocked = [...newest].flatMap(([topic, records]) =>
    records.flatMap((record, partition): (TopicPartition & PartitionOffset)[] =>
      record !== undefined && record.timestamp > nowMs + MAX_AHEAD_MS ? [{ topic, partition, ...record }] : [],
    ),
  );
  const [furthest] = blocked.sort((left, right) => right.timestamp - left.timestamp);
  if (furthest === undefined) return;
  const { topic, partition, offset, timestamp } = furthest;
  // A timestamp in nanoseconds is outside the range of Date.
  const time = new Date(timestamp).toJSON() ?? timestamp;
  const message = `a timestamp in the future blocks retention in ${formatPartitions(blocked)}: offset ${offset} of ${partitionName(topic, partition)} has timestamp ${time}`;
  const options = ['--partition', `${partition}`, '--offset', `${offset}`, '--max', '1', '--exit', '--json'];
  findings.warning('future-timestamp', message, {
    remedy:
      'That segment and all later ones are kept until retention.ms after the timestamp. Fix the producer, and use message.timestamp.after.max.ms to reject such records. To limit disk usage in the meantime, set retention.bytes. This command shows the record.',
    commands: [{ verb: 'consume', names: [topic], options }],
  });
}
