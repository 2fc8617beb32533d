/** Says why a group has a lag. Stuck and unavailable partitions have messages of their own. */
import type { GroupDetails, GroupPartition } from '../../api/api-types.ts';
import { formatDuration, plural } from './format.ts';

export interface LagReason {
  readonly tone: 'warning' | 'quiet';
  readonly cause: string;
  readonly advice: string;
}

type Group = Pick<GroupDetails, 'type' | 'state' | 'memberList' | 'partitionList' | 'stuckList' | 'waitingList'>;

/** Consumers commit every five seconds by default, so a younger lag says nothing. */
const MIN_BEHIND_SECONDS = 30;
const MAX_NAMES = 3;

export function lagReasons(group: Group): LagReason[] {
  const { type, state, memberList, partitionList, stuckList = [] } = group;
  const stuck = new Set(stuckList.map(nameOf));
  const lagging = partitionList.filter((each) => (each.lag ?? 0) > 0 && !stuck.has(nameOf(each)));
  if (lagging.length === 0 || type === 'share') return [];
  if (memberList.length === 0) {
    return [warning('No consumer of this group runs.', 'Start one, or delete the group if nobody needs it.')];
  }
  if (state !== 'Stable') {
    const advice = 'If this lasts, see the reason of the last rebalance below, and the logs of the consumers.';
    return [warning('The group is rebalancing, so some partitions have no reader.', advice)];
  }
  const unassigned = lagging.filter(({ member }) => member === null);
  const behind = lagging.filter(({ member, lagSeconds }) => member !== null && (lagSeconds ?? 0) >= MIN_BEHIND_SECONDS);
  const reasons: LagReason[] = [];
  if (unassigned.length > 0) {
    const advice = 'Subscribe to the topic again, or delete its offsets if the group no longer needs it.';
    reasons.push(warning(`No member reads ${listOf(unassigned)}.`, advice));
  }
  if (behind.length > 0) reasons.push(slowReason(group, behind));
  if (reasons.length > 0 || stuck.size > 0 || lagging.some(({ lagSeconds }) => lagSeconds === null)) return reasons;
  const advice = 'The lag consists of records of the last seconds, transaction markers or aborted records.';
  return [{ tone: 'quiet', cause: 'The group keeps up.', advice }];
}

function slowReason({ memberList, waitingList = [] }: Group, behind: readonly GroupPartition[]): LagReason {
  const oldestSeconds = behind.reduce((most, { lagSeconds }) => Math.max(most, lagSeconds ?? 0), 0);
  const slow = new Set(behind.map(({ member }) => member));
  const canSpread = memberList.some(({ id, partitions }) => slow.has(id) && partitions.length > 1);
  const turns =
    waitingList.length === 0
      ? ''
      : ` They commit in other partitions, while ${listOf(waitingList)} had no turn for minutes.`;
  const remedy = canSpread
    ? 'add consumers or make them faster.'
    : 'make the consumers faster. More of them do not help, because a partition has only one reader.';
  return warning(
    `The consumers are up to ${formatDuration(oldestSeconds)} behind in ${listOf(behind)}.${turns}`,
    `If the lag does not fall, ${remedy}`,
  );
}

function warning(cause: string, advice: string): LagReason {
  return { tone: 'warning', cause, advice };
}

type Named = Pick<GroupPartition, 'topic' | 'partition'>;

function nameOf({ topic, partition }: Named): string {
  return `${topic}-${partition}`;
}

function listOf(partitions: readonly Named[]): string {
  const names = partitions.slice(0, MAX_NAMES).map(nameOf).join(', ');
  return partitions.length > MAX_NAMES ? `${plural(partitions.length, 'partition')} (${names}, …)` : names;
}
