/**
 * Finds groups whose offsets are ahead of the source. That is expected if their consumers were migrated first, but if
 * they were only tested against the mirror, they would skip records. Such a group is always reported. No evidence
 * tells the two cases apart once it has no members, so it then blocks a promotion that does not name it as migrated.
 */

import type { ListedGroup } from '../../../client/admin/groups.ts';
import { shellCommand } from '../../../common/base/text/shell-command.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { isQueue } from '../../../common/config-names/queues.ts';
import { nameOf, someOf } from '../../backup/job.ts';
import { topicConfigsOf } from '../../metadata/image.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { positionsOf } from './compare-groups.ts';
import { type GroupScope, groupsOf, isLocal, isShareGroup, mayHaveMembers, titleOf } from './group-scope.ts';
import { attemptEach, hasCode, isDenied, type Problems } from './problems.ts';

/** A rejection is stored with a limited length, which the reset command for many partitions would exceed. */
const MAX_QUOTED_RESET_LENGTH = 300;

type Position = TopicPartition & { readonly offset: Offset };

export interface Positions {
  readonly here: readonly Position[];
  readonly there: readonly Position[];
}

/** A partition in which the group is ahead of the source. */
interface Lead extends TopicPartition {
  readonly here: Offset;
  readonly there: Offset | undefined;
}

export async function readPositions(scope: GroupScope, group: ListedGroup): Promise<Positions> {
  const { local, source, image } = scope.job;
  // A queue keeps its state in its log.
  const counts = ({ topic, offset }: Position): boolean =>
    offset >= 0 && !(isShareGroup(group) && isQueue(topicConfigsOf(image(), topic)));
  const here = (await positionsOf(scope, local, group)).filter(counts);
  return { here, there: here.length === 0 ? [] : (await positionsOf(scope, source, group)).filter(counts) };
}

/**
 * The notes of `verify` and promotions. After a promotion, only local groups count: the others are ahead because their
 * consumers have started.
 */
export async function groupsAhead(job: MirrorJob, topics: readonly LocalTopic[]): Promise<Problems> {
  const byName = new Map(topics.map((topic) => [topic.name, topic]));
  const scope = { job, topics: byName, ends: new Map(), isLast: false };
  const { groups, problems } = await groupsOf(job, job.local);
  const isMirrored = topics.some(({ state }) => state !== undefined);
  const candidates = [...groups.values()].filter(({ id }) => isMirrored || isLocal(job, id));
  return [...problems, ...(await checkEach(scope, candidates, noteIfAhead))];
}

/**
 * The groups that block a promotion. Ignores share groups, whose offsets also advance without workers when records
 * expire.
 */
export async function rejectionsOfGroupsAhead(scope: GroupScope, migrated: readonly string[]): Promise<Problems> {
  const { job } = scope;
  const { groups, problems } = await groupsOf(job, job.local);
  const idle = [...groups.values()].filter(
    (group) => isLocal(job, group.id) && !mayHaveMembers(group) && !isShareGroup(group) && !migrated.includes(group.id),
  );
  return [...problems, ...(await checkEach(scope, idle, rejectionIfAhead))];
}

function checkEach(
  scope: GroupScope,
  groups: readonly ListedGroup[],
  check: (scope: GroupScope, group: ListedGroup, positions: Positions) => Problems,
): Promise<Problems> {
  return attemptEach(scope.job, groups, titleOf, async (group) => {
    try {
      return check(scope, group, await readPositions(scope, group));
    } catch (error) {
      // The source may reject a request for a group that exists only on this cluster.
      if (isDenied(error) || hasCode(error, 'UNSUPPORTED_VERSION')) return [];
      throw error;
    }
  });
}

export function noteIfAhead(scope: GroupScope, group: ListedGroup, positions: Positions): Problems {
  const leads = leadsOf(positions);
  if (leads.length === 0) return [];
  const undo = undoHere(scope, group, leads);
  const remedy = `If the group's consumers have moved to this cluster, no action is needed. If the group was only tested here, ${undo}`;
  return [{ subject: titleOf(group), message: `the group ${textOf(leads)}`, remedy }];
}

function rejectionIfAhead(scope: GroupScope, group: ListedGroup, positions: Positions): Problems {
  const leads = leadsOf(positions);
  if (leads.length === 0) return [];
  const keep = shellCommand(
    group.id.startsWith('-') ? [`--migrated-group=${group.id}`] : ['--migrated-group', group.id],
  );
  const reset = undoHere(scope, group, leads);
  const undo =
    reset.length <= MAX_QUOTED_RESET_LENGTH
      ? reset
      : `reset its offsets with the command shown by: sluice mirrors describe ${scope.job.mirror.name}`;
  const remedy = `If the group's consumers have moved to this cluster, promote with ${keep} ; if the group was only tested here, ${undo}`;
  return [{ subject: titleOf(group), message: `the group has no members, ${textOf(leads)}`, remedy }];
}

/** Skips topics with no offsets on the source, because the group never consumed them there. */
function leadsOf({ here, there }: Positions): Lead[] {
  const offsets = new Map(there.map((each) => [nameOf(each), each.offset]));
  const topics = new Set(there.map(({ topic }) => topic));
  return here
    .map(({ topic, partition, offset }) => ({
      topic,
      partition,
      here: offset,
      there: offsets.get(nameOf({ topic, partition })),
    }))
    .filter((each) => topics.has(each.topic) && each.here > (each.there ?? 0));
}

function textOf(leads: readonly Lead[]): string {
  const places = leads.map((each) => `${nameOf(each)} (${each.here} here, ${each.there ?? 'none'} on the source)`);
  return `is ahead on this cluster, and would skip the records between its two offsets for ${someOf(places)}`;
}

/**
 * Prefers a reset. Deleting the group would drop its other offsets too, and nothing would restore them if the source is
 * lost.
 */
function undoHere({ job }: GroupScope, group: ListedGroup, leads: readonly Lead[]): string {
  // A share group's position is a count of completed records, not an offset, and cannot be reset while the topic is
  // mirrored.
  if (isShareGroup(group)) {
    const flags = ['--topic', 'TOPIC:PARTITION', '--to-offset', 'OFFSET', '--execute'];
    return leads.some(({ topic }) => job.store.topic(topic)?.state)
      ? `and the source is still running, delete the group so that it is synchronized again: ${groupCommand('delete', group)}`
      : `reset it to its start offsets on the source: ${groupCommand('reset-offsets', group, ...flags)}`;
  }
  const rows = leads.map((each) => ({ ...each, offset: each.there ?? 0 }));
  return `reset its offsets: ${resetCommand(group, rows)}`;
}

function resetCommand(group: ListedGroup, rows: readonly Position[]): string {
  const { topic, partition, offset } = rows[0]!;
  const reset = (...how: string[]): string => groupCommand('reset-offsets', group, ...how, '--execute');
  if (rows.length === 1) return reset('--topic', `${topic}:${partition}`, '--to-offset', String(offset));
  const lines = rows.map((each) => `${each.topic},${each.partition},${each.offset}`);
  return `${shellCommand(['printf', String.raw`%s\n`, ...lines])} | ${reset('--from-file', '-')}`;
}

function groupCommand(verb: string, { id }: ListedGroup, ...flags: string[]): string {
  return shellCommand(['sluice', 'groups', verb, ...(id.startsWith('-') ? [...flags, '--', id] : [id, ...flags])]);
}
