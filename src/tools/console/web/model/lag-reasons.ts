/** Explains why a group is lagging. Stuck and unavailable partitions are reported separately. */
import type { BlockedPartition, GroupDetails, GroupPartition } from '../../api/api-types.ts';
import { formatDuration, plural } from './format.ts';
import { buildUrl } from './url.ts';
import { visibleLine } from './visible-text.ts';

export interface LagReason {
  readonly tone: 'warning' | 'quiet';
  readonly cause: string;
  readonly advice: string;
  readonly link?: { readonly text: string; readonly href: string };
}

type Group = Pick<
  GroupDetails,
  | 'type'
  | 'state'
  | 'memberList'
  | 'partitionList'
  | 'stuckList'
  | 'blockedList'
  | 'waitingList'
  | 'lastRebalance'
  | 'mayCommitsFail'
>;

/** Consumers commit every five seconds by default, so a shorter time lag does not indicate a problem. */
const MIN_BEHIND_SECONDS = 30;
/** Consumers that left more recently than this may just be restarting. */
const MAX_RESTART_SECONDS = 300;
const MAX_NAMES = 3;

export function lagReasons(group: Group, nowMs: number): LagReason[] {
  return [...knownLagReasons(group, nowMs), ...unknownLagReasons(group)];
}

function unknownLagReasons({ type, partitionList }: Group): LagReason[] {
  const unknown = partitionList.filter(
    (each) => each.member !== null && each.committed === null && Number(each.endOffset) > 0,
  );
  if (type === 'share' || unknown.length === 0) return [];
  const cause = `The lag excludes ${listOf(unknown)}, where the group has not committed an offset.`;
  const advice =
    'If this persists while records arrive, check the consumer log: it may be failing on its first record.';
  return [{ tone: 'quiet', cause, advice }];
}

function knownLagReasons(group: Group, nowMs: number): LagReason[] {
  const { type, state, memberList, partitionList, stuckList = [], blockedList = [] } = group;
  const stuck = new Set(stuckList.map(nameOf));
  const lagging = partitionList.filter((each) => (each.lag ?? 0) > 0 && !stuck.has(nameOf(each)));
  if (lagging.length === 0 || type === 'share') return [];
  if (memberList.length === 0) return stuck.size > 0 ? [] : [emptyReason(group, nowMs)];
  if (group.mayCommitsFail) {
    const advice =
      'Consumers may be ahead of their committed offsets, so do not skip records. The Overview page shows the cause.';
    return [warning('Commits can fail, because __consumer_offsets lacks a leader or in-sync replicas.', advice)];
  }
  if (state !== 'Stable') {
    const advice = 'If this persists, check the last rebalance reason below and the consumer logs.';
    return [warning('The group is rebalancing, so some partitions are not being consumed.', advice)];
  }
  const unassigned = lagging.filter(({ member }) => member === null);
  const blocked = blockedList.filter((each) => !stuck.has(nameOf(each)));
  const blockedNames = new Set(blocked.map(nameOf));
  const old = lagging.filter(({ member, lagSeconds }) => member !== null && (lagSeconds ?? 0) >= MIN_BEHIND_SECONDS);
  const behind = old.filter((each) => !blockedNames.has(nameOf(each)));
  const reasons =
    blocked.length === 0 ? [] : [blockedReason(blocked, behind.length < old.length ? 'warning' : 'quiet')];
  if (unassigned.length > 0) {
    const advice = 'Subscribe to the topic again, or delete its offsets if the group no longer needs it.';
    reasons.push(warning(`No member is assigned to ${listOf(unassigned)}.`, advice));
  }
  if (behind.length > 0) reasons.push(slowReason(group, behind));
  if (reasons.length > 0 || stuck.size > 0 || lagging.some(({ lagSeconds }) => lagSeconds === null)) return reasons;
  return [smallLagReason(oldestOf(lagging))];
}

function blockedReason(blocked: readonly BlockedPartition[], tone: LagReason['tone']): LagReason {
  const ids = [...new Set(blocked.flatMap(({ transactionalId }) => transactionalId ?? []))];
  const names = visibleLine(ids.join(', '));
  const subject =
    ids.length > 1
      ? `The open transactions ${names} block`
      : ids.length === 1
        ? `The open transaction ${names} blocks`
        : 'An open transaction blocks';
  return {
    tone,
    cause: `${subject} ${listOf(blocked)}.`,
    advice: 'Consumers with read_committed wait until the producer commits or aborts, or the transaction times out.',
    link:
      ids.length === 1
        ? { text: 'Show the transaction', href: buildUrl(['transactions', ids[0]!]) }
        : { text: 'Show the transactions', href: '/transactions' },
  };
}

/** Never suggests deleting the group: it may belong to a nightly job, or to consumers that commit without joining. */
function emptyReason({ lastRebalance, partitionList, waitingList = [] }: Group, nowMs: number): LagReason {
  if (waitingList.length > 0) {
    const advice = 'Check the consumer log: it may be crashing or hanging on a record.';
    return warning(`Consumers have joined and left without advancing on ${listOf(waitingList)}.`, advice);
  }
  const cause = 'This group has no running consumers.';
  const outside = partitionList.filter(isOutsideLog);
  if (outside.length > 0)
    return warning(cause, `Before you start one, reset the offsets that are outside the log: ${listOf(outside)}.`);
  const advice = 'Start one: it continues at the committed offsets.';
  if (lastRebalance === null) return warning(cause, advice);
  // The last rebalance of an empty group is the departure of its last member.
  const seconds = (nowMs - lastRebalance.at) / 1000;
  const restart = 'This is normal during a restart. The next consumer continues at the committed offsets.';
  return warning(
    `${cause} The last one left ${formatDuration(seconds)} ago.`,
    seconds < MAX_RESTART_SECONDS ? restart : advice,
  );
}

function isOutsideLog({ deleted = 0, committed, endOffset }: GroupPartition): boolean {
  return deleted > 0 || (endOffset !== null && Number(committed) > Number(endOffset));
}

/** A single measurement cannot distinguish a steady lag of a few seconds from one that has started to grow. */
function smallLagReason(oldestSeconds: number): LagReason {
  if (oldestSeconds < 1) {
    return {
      tone: 'quiet',
      cause: 'The group is keeping up.',
      advice: 'No record has waited for as long as a second.',
    };
  }
  return {
    tone: 'quiet',
    cause: `The oldest unconsumed record has waited for ${formatDuration(oldestSeconds)}.`,
    advice:
      'A few seconds of lag is normal, because consumers commit periodically. If the charts keep rising, the consumers are too slow.',
  };
}

function oldestOf(partitions: readonly GroupPartition[]): number {
  return partitions.reduce((most, { lagSeconds }) => Math.max(most, lagSeconds ?? 0), 0);
}

function slowReason({ waitingList = [] }: Group, behind: readonly GroupPartition[]): LagReason {
  const slow = new Set(behind.map(({ member }) => member));
  const canSpread = behind.length > slow.size;
  const turns =
    waitingList.length === 0
      ? ''
      : ` They are committing on other partitions, but no offset has been committed for ${listOf(waitingList)} in several minutes.`;
  const remedy = canSpread
    ? 'add consumers or make them faster.'
    : 'make the consumers faster. Adding consumers will not help, because each partition is assigned to only one.';
  return warning(
    `The consumers are up to ${formatDuration(oldestOf(behind))} behind on ${listOf(behind)}.${turns}`,
    `If a committed offset does not advance, check the consumer log. If the offsets advance but the lag does not decrease, ${remedy}`,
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
