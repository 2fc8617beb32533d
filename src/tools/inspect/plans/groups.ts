/** Plans for deleting groups and changing their offsets. */

import type { GroupMember } from '../../../client/admin/describe-groups.ts';
import { groupOffsets } from '../../../client/admin/groups.ts';
import type { OffsetTarget, PlannedOffset, ResettableOffsets } from '../../../client/admin/reset-offsets.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { forGroups } from '../../../client/queue/admin/queues.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { formatCount, formatCounted } from '../../../common/base/text/quantities.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { allowedGroupOperations, deniedTopics } from '../cluster/allowed-operations.ts';
import type { PlannedSkip } from '../cluster/next-record.ts';
import { redriveOwnerOf } from '../redrive-groups.ts';
import { readGroup } from '../views/group.ts';
import { type CommittedOffset, whoSkipsRecords } from './data-loss.ts';
import { nameList } from './name-list.ts';
import type { Identity, Plan } from './plan.ts';
import { topicIdentity } from './preview.ts';
import { missingRead, withRejectedParts } from './rejections.ts';

type Group = Parameters<typeof redriveOwnerOf>[0];
type GroupWithOffsets = Group & { readonly offsets: readonly CommittedOffset[] };

const CONCURRENT_REQUESTS = 10;
const SHARE_RESET =
  "A reset discards a share group's delivery attempts and unwritten dead letters. Every job from the new offset onward is delivered again, including finished ones.";
const FUTURE_TIME =
  'That time is in the future. The group skips all earlier records that exist now, but does not wait for that time.';
const SKIPPED = {
  record: 'The group will not process this record.',
  damage: 'The group will not process the records of this corrupt batch.',
  aborted:
    'That record belongs to an aborted transaction. Only aborted records are skipped, which read_committed consumers never receive.',
} as const;

export interface GroupDeletionPlan extends Plan {
  readonly targets: readonly { readonly group: string; readonly type: string; readonly state: string }[];
  /** Why the other groups cannot be deleted. */
  readonly errors: readonly SluiceError[];
}

export async function planGroupDeletion(cluster: Cluster, ids: readonly string[]): Promise<GroupDeletionPlan> {
  const errors: SluiceError[] = [];
  const groups = await forGroups([...new Set(ids)], errors, async (id) => {
    const group = await readGroup(cluster, id);
    if (group.members.length === 0) return group;
    throw new SluiceError('NON_EMPTY_GROUP', `group ${id} has ${formatCounted(group.members.length, 'member')}`, {
      remedy: 'Stop its consumers first.',
    });
  });
  const missing = await inParallel(groups, { limit: CONCURRENT_REQUESTS }, (group) => missingDelete(cluster, group));
  const reasons = missing.filter((reason) => reason !== undefined);
  const plan = {
    action: `delete ${formatCounted(groups.length, 'group')} with all committed offsets`,
    targets: groups.map(({ id, type, state }) => ({ group: id, type, state })),
    ...(await effectsOfLostOffsets(cluster, await withOffsets(cluster, groups))),
    identity: Object.assign({}, ...groups.map(({ id, type }) => groupIdentity(id, type === 'share'))),
    errors,
  };
  return withRejectedParts(plan, reasons, { isAll: reasons.length === groups.length });
}

/**
 * A group has no unique ID, and its offsets do not identify it, because a consumer can commit without being a member.
 * `isShare` is undefined if the group does not exist.
 */
function groupIdentity(id: string, isShare: boolean | undefined): Identity {
  return { [`group ${id}`]: isShare };
}

/** Brokers have no dry run for group changes, so plans check the permissions themselves. */
async function missingDelete(cluster: Cluster, { id, type }: Group): Promise<string | undefined> {
  const allowed = await allowedGroupOperations(cluster, id, type).catch(recoverWith(undefined));
  return allowed?.length && !allowed.includes('delete') ? `you lack the Delete permission on group ${id}` : undefined;
}

/** Changing a group's offset also requires Read on the topic. */
async function withUnreadableTopics<P extends Plan>(
  cluster: Cluster,
  partitions: readonly TopicPartition[],
  plan: P,
): Promise<P> {
  const topics = [...new Set(partitions.map(({ topic }) => topic))];
  const denied = await deniedTopics(cluster, topics, 'read').catch(recoverWith([]));
  const reasons = denied.length === 0 ? [] : [`you lack the Read permission on ${nameList(denied)}`];
  return withRejectedParts(plan, reasons, { isAll: denied.length === topics.length });
}

/** Without the Describe permission, a group counts as having no offsets. */
function withOffsets(cluster: Cluster, groups: readonly Group[]): Promise<GroupWithOffsets[]> {
  return inParallel(groups, { limit: CONCURRENT_REQUESTS }, async (group) => ({
    ...group,
    offsets: group.type === 'share' ? [] : await groupOffsets(cluster, group.id).catch(recoverWith([])),
  }));
}

export async function planOffsetDeletion(
  cluster: Cluster,
  group: Omit<Group, 'members'> & { readonly members?: readonly GroupMember[] | undefined },
  offsets: ResettableOffsets['committed'],
) {
  const { members = [] } = group;
  const assigned = new Set(members.flatMap(({ assignment }) => assignment.map(({ topic }) => topic)));
  const inUse = offsets.find(({ topic }) => assigned.has(topic) || (group.type === 'share' && members.length > 0));
  return withUnreadableTopics(cluster, offsets, {
    action: `delete ${formatCounted(offsets.length, 'committed offset')} of group ${group.id}`,
    targets: offsets.map(({ topic, partition, offset }) => ({
      group: group.id,
      topic,
      partition,
      currentOffset: offset,
    })),
    ...(await effectsOfLostOffsets(cluster, [{ ...group, offsets }])),
    refusal: inUse ? `group ${group.id} has members that consume ${inUse.topic}` : await missingDelete(cluster, group),
    identity: await topicIdentity(
      cluster,
      offsets.map(({ topic }) => topic),
    ),
  });
}

interface Reset extends Pick<ResettableOffsets, 'exists' | 'isShare'> {
  readonly group: string;
  readonly target: OffsetTarget;
}

export async function planReset(
  cluster: Cluster,
  { group, exists, isShare, target }: Reset,
  changes: readonly PlannedOffset[],
): Promise<Plan> {
  const topics = changes.map(({ topic }) => topic);
  const time = target.to === 'timestamp' ? target.timestamp : undefined;
  const isFuture = time !== undefined && time > cluster.dependencies.clock.wallMs();
  const skipping = changes.filter(({ current, next }) => current !== undefined && next > current);
  return withUnreadableTopics(cluster, changes, {
    action: `reset the offsets of group ${group} in ${formatCounted(changes.length, 'partition')}`,
    targets: changes.map((change) => {
      const { topic, partition, current = null, next } = change;
      const offsets = { topic, partition, currentOffset: current, newOffset: next };
      // A queue's offsets also cover job state records, so a record count would be misleading.
      return isShare ? offsets : { ...offsets, records: formatDistance(distanceOf(change)) };
    }),
    consequences: [
      ...(exists ? [] : [`There is no group ${group}, so this creates a consumer group.`]),
      ...(isShare ? [] : [summaryOf(changes)]),
      ...(time === undefined
        ? []
        : [`The time is ${new Date(time).toJSON()?.replace(/T(.*?)(\.000)?Z/, ' $1') ?? time} UTC.`]),
    ],
    warnings: [
      ...(isFuture ? [FUTURE_TIME] : []),
      ...(isShare ? [SHARE_RESET] : redriveWarnings({ id: group })),
      ...outsideLogWarnings(changes),
    ],
    refusal: await missingRead(cluster, group),
    identity: {
      ...(await topicIdentity(cluster, topics)),
      ...groupIdentity(group, exists ? isShare : undefined),
      // The group's offsets may move, and records may be deleted, but a rewind must not turn into a move forward.
      ...Object.fromEntries(
        skipping.map((each) => [`the offset of ${partitionName(each.topic, each.partition)}`, true]),
      ),
    },
    offsets: Object.fromEntries(changes.map(({ topic, partition, next }) => [partitionName(topic, partition), next])),
  });
}

export function outsideLogWarnings(changes: readonly PlannedOffset[]): string[] {
  return changes.flatMap(({ topic, partition, wanted, next, start, end }) =>
    next === wanted
      ? []
      : `${partitionName(topic, partition)}: offset ${wanted} is outside the log (${start} to ${end}), using ${next}.`,
  );
}

/**
 * How many existing records the reset skips (negative if it rewinds). Undefined if the group had no committed offset.
 */
function distanceOf({ current, next, start, end }: PlannedOffset): number | undefined {
  return current === undefined ? undefined : next - Math.min(end, Math.max(start, Number(current)));
}

function formatDistance(records: number | undefined): string {
  if (records === undefined) return 'new offset';
  if (records === 0) return 'the same';
  return records < 0 ? `${formatCount(-records)} again` : `${formatCount(records)} skipped`;
}

function summaryOf(changes: readonly PlannedOffset[]): string {
  const distances = changes.map((each) => distanceOf(each) ?? 0);
  const again = distances.reduce((sum, each) => sum + Math.max(0, -each), 0);
  const skipped = distances.reduce((sum, each) => sum + Math.max(0, each), 0);
  const effects = [
    again > 0 && `read ${formatCounted(again, 'record')} again`,
    skipped > 0 && `skip ${formatCounted(skipped, 'record')}`,
  ].filter((each) => each !== false);
  if (effects.length > 0) return `The consumers will ${effects.join(' and ')}.`;
  const isFirst = changes.some(({ current }) => current === undefined);
  return isFirst ? 'The group gets its first offsets.' : 'The consumers will neither reprocess nor skip any records.';
}

export async function planRecordSkip(
  cluster: Cluster,
  { group, topic, partition, skipped }: PlannedSkip,
): Promise<Plan> {
  return {
    action: `make group ${group} skip offset ${skipped.offset} of ${partitionName(topic, partition)}`,
    consequences: [SKIPPED[skipped.cause], 'The topic does not change.'],
    warnings: redriveWarnings({ id: group }),
    refusal: await missingRead(cluster, group),
    identity: await topicIdentity(cluster, [topic]),
  };
}

async function effectsOfLostOffsets(
  cluster: Cluster,
  groups: readonly GroupWithOffsets[],
): Promise<Pick<Plan, 'consequences' | 'warnings'>> {
  const warnings = groups.map((group) =>
    group.type === 'share'
      ? [
          `Group ${group.id} is a queue and tracks which of its jobs are finished. The next worker runs finished jobs again, or skips waiting jobs if share.auto.offset.reset is latest.`,
        ]
      : redriveWarnings(group),
  );
  const ofConsumers = groups.filter((_, index) => warnings[index]!.length === 0);
  return {
    consequences:
      ofConsumers.length > 0
        ? ['New consumers start at the position that their auto.offset.reset setting selects.']
        : [],
    warnings: [...warnings.flat(), ...(await whoSkipsRecords(cluster, ofConsumers))],
  };
}

export function redriveWarnings(group: Group): string[] {
  const owner = redriveOwnerOf(group);
  if (owner === undefined) return [];
  return [
    `Group ${group.id} tracks which dead letters of ${owner} have been redriven, and needs no consumer. If its offsets are deleted or moved back, the next redrive runs finished jobs again. If they move forward, it skips dead letters.`,
  ];
}
