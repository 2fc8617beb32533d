/** Checks that consumer groups are making progress, and explains how to unblock a stuck group. */

import { formatPartitions } from '../../../client/admin/availability.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { visibleText } from '../../../common/base/text/visible-text.ts';
import { type BrokerId, type Offset, partitionName } from '../../../common/base/units.ts';
import { allGroups, withoutStaleOffsets } from '../cluster/all-groups.ts';
import { allOffsets } from '../cluster/all-offsets.ts';
import { MAX_PREVIEW_BYTES, type RecordPreview } from '../cluster/next-record.ts';
import { compareWithEarlierChecks, type GroupProgress, sampleLag } from '../lag/falling-behind.ts';
import {
  DEFAULT_STUCK_AFTER_MS,
  findStandstills,
  memberKey,
  type Standstills,
  type StuckPartition,
  type WaitingPartition,
} from '../lag/stuck-groups.ts';
import { readableJson } from '../record-text/json-escapes.ts';
import { redriveOwnerOf } from '../redrive-groups.ts';
import type { Advice, Findings, RecordLocation } from './findings.ts';
import { reportAllDeletedOffsets } from './retention-checks.ts';
import { MEMBER_FAILURES, STOPPED_ADVICE, STUCK_ADVICE } from './stuck-advice.ts';

const FAILING_COMMITS = 'offset commits may fail because __consumer_offsets lacks a leader or in-sync replicas';
const MAX_NAMED_RECORDS = 5;

/** `brokers` lists the reachable brokers. Returns the groups that are not stuck, for `checkLagTrends`. */
export async function checkGroups(
  cluster: Cluster,
  { brokers, stuckAfterMs }: { readonly brokers: readonly BrokerId[]; readonly stuckAfterMs: number | undefined },
  findings: Findings,
): Promise<GroupProgress> {
  const groups = withoutStaleOffsets(await allGroups(cluster, brokers)).filter(
    (group) => redriveOwnerOf(group) === undefined,
  );
  const names = new Set(groups.flatMap(({ offsets }) => offsets.map(({ topic }) => topic)));
  const topics = [...names].flatMap((name) => cluster.lastKnownTopic(name) ?? []);
  const [starts, ends] = await Promise.all([
    allOffsets(cluster, topics, 'earliest'),
    allOffsets(cluster, topics, 'latest'),
  ]);
  const positions = groups.map((group) => {
    const places = group.offsets.flatMap(({ topic, partition, offset }) => {
      const [start, end] = [starts, ends].map((offsets) => offsets.get(topic)?.[partition]?.offset);
      if (start === undefined || end === undefined || offset < 0) return [];
      return { topic, partition, lag: end - offset, deleted: Math.max(0, start - offset) };
    });
    return { group, places };
  });
  reportAllDeletedOffsets(positions, findings);
  const endOf: GroupProgress['endOf'] = ({ topic, partition }) => ends.get(topic)?.[partition]?.offset;
  const standstills = await findStandstills(cluster, groups, { endOf, stuckAfterMs });
  reportStandstills(standstills, findings);
  const stuck = new Set(standstills.stuck.map(({ group }) => group));
  return { groups: standstills.mayCommitsFail ? [] : groups.filter(({ id }) => !stuck.has(id)), endOf };
}

/** Notes the groups that keep falling behind. Sampling takes seconds, so it must not delay the report of an error. */
export async function checkLagTrends(
  cluster: Cluster,
  progress: GroupProgress,
  {
    lagSamplingMs,
    stuckAfterMs = DEFAULT_STUCK_AFTER_MS,
  }: { readonly lagSamplingMs: number | undefined; readonly stuckAfterMs?: number },
  findings: Findings,
): Promise<void> {
  if (lagSamplingMs !== undefined && findings.count('error') > 0) return;
  const falling =
    lagSamplingMs === undefined
      ? compareWithEarlierChecks(cluster, progress, stuckAfterMs)
      : sampleLag(cluster, progress, stuckAfterMs, lagSamplingMs);
  for (const { group, behindSeconds, records, seconds } of await falling.catch(recoverWith([]))) {
    const message = `group ${group} keeps falling behind: it commits, but is ${formatSeconds(Math.floor(behindSeconds))} behind, and its lag grew by at least ${formatCounted(records, 'record')} in ${formatSeconds(seconds)}`;
    const remedy =
      'Unless the traffic is a temporary peak, make the consumers faster, or add consumers if the group has more partitions than members. Retention deletes records even if they are unread.';
    findings.note('growing-lag', visibleText(message), remedy);
  }
}

export function reportStandstills(
  { stuck, waiting, stopped = [], mayCommitsFail }: Standstills,
  findings: Findings,
): void {
  const isWarned = findings.all.some(({ check, severity }) => check === 'coordinators' && severity === 'warning');
  if (mayCommitsFail && !isWarned) {
    const remedy =
      'Get the replicas back in sync first. The consumers may be ahead of their committed offsets, so do not skip any records.';
    findings.warning('coordinators', FAILING_COMMITS, remedy);
  }
  const report = ({ message, advice }: Explanation) => findings.warning('stuck-group', visibleText(message), advice);
  for (const each of stuck.filter(({ isOnlySuspect }) => isOnlySuspect)) report(explainStuck(each));
  const unsure = stuck.filter(({ isOnlySuspect }) => !isOnlySuspect);
  for (const ofMember of Map.groupBy(unsure, memberKey).values()) report(explainSuspects(ofMember));
  for (const [group, partitions] of Map.groupBy(stopped, (each) => each.group)) {
    const message = `group ${group} has not advanced for ${formatSeconds(longestOf(partitions))}: its consumers stop without committing at ${formatPlaces(partitions)}`;
    findings.note('stopping-group', visibleText(message), adviceWithRecords(STOPPED_ADVICE, partitions));
  }
  for (const [group, partitions] of Map.groupBy(waiting, (each) => each.group)) {
    const named = partitions.slice(0, MAX_NAMED_RECORDS);
    const message = `group ${group} is slow: its members are committing other partitions, but no offset was committed for ${formatPartitions(partitions)} in up to ${formatSeconds(longestOf(partitions))}, at ${named.map(formatPosition).join(', ')}`;
    const remedy = `If the group stays at one of these offsets, check the consumer's log, and whether it has paused the partition. Otherwise, add consumers or make them faster.`;
    findings.note('slow-group', visibleText(message), { remedy, commands: [], records: recordsOf(named) });
  }
}

/** One finding for all stuck partitions of a member, because they usually have one cause. */
function explainSuspects(suspects: readonly StuckPartition[]): Explanation {
  const { group, member, failure, keepsUpElsewhere } = suspects[0]!;
  const state = keepsUpElsewhere
    ? 'keeps up with other partitions, but'
    : 'is not committing any of its partitions, and';
  const who = failure ? `its consumer ${MEMBER_FAILURES[failure]}, and` : `member ${member} ${state}`;
  return {
    message: `group ${group} has been stuck for ${formatSeconds(longestOf(suspects))}: ${who} is at ${formatPlaces(suspects)}`,
    advice: adviceWithRecords(`${STUCK_ADVICE} A single record can block several partitions.`, suspects),
  };
}

function formatPlaces(partitions: readonly StuckPartition[]): string {
  const places = partitions.slice(0, MAX_NAMED_RECORDS).map((each) => {
    const record = each.at.cause === 'record' ? ` (${formatRecord(each.at.record)})` : '';
    return `${formatPosition(each)}${record}`;
  });
  const more = partitions.length > places.length ? ` and ${partitions.length - places.length} more` : '';
  return `${places.join(', ')}${more}`;
}

function adviceWithRecords(remedy: string, partitions: readonly StuckPartition[]): Advice {
  const named = partitions.slice(0, MAX_NAMED_RECORDS);
  const commands = named.filter(({ at }) => at.cause === 'record').map(printCommand);
  return { remedy, commands, records: recordsOf(named) };
}

function formatPosition({ topic, partition, at }: WaitingPartition): string {
  return `offset ${at.offset} of ${partitionName(topic, partition)}`;
}

function recordsOf(partitions: readonly WaitingPartition[]): RecordLocation[] {
  return partitions.flatMap(({ topic, partition, at }) =>
    at.cause === 'record' ? { topic, partition, offset: at.offset } : [],
  );
}

function longestOf(partitions: readonly WaitingPartition[]): number {
  return partitions.reduce((longest, { seconds }) => Math.max(longest, seconds), 0);
}

function formatSeconds(seconds: number): string {
  return seconds < 120 ? `${seconds} s` : `${Math.floor(seconds / 60)} min`;
}

interface Explanation {
  readonly message: string;
  readonly advice: Advice;
}

export function explainStuck(stuck: StuckPartition): Explanation {
  const { message, advice } = explainNext(stuck);
  const { aborted } = stuck;
  if (aborted === undefined) return { message, advice };
  const before = `Consumers with read_uncommitted first receive aborted records, starting at offset ${aborted.offset}`;
  return { message: `${message}. ${before}: ${formatRecord(aborted.record)}`, advice };
}

function printCommand({ topic, partition, at }: StuckPartition): Advice['commands'][number] {
  const options = ['--partition', `${partition}`, '--offset', `${at.offset}:${at.offset + 1}`, '--json'];
  return { verb: 'consume', options, names: [topic] };
}

function skipCommand({ group, topic, partition }: StuckPartition, offset: Offset): Advice['commands'][number] {
  return {
    verb: 'groups skip',
    options: ['--topic', `${topic}:${partition}`, '--offset', `${offset}`, '--execute'],
    names: [group],
  };
}

function explainNext(stuck: StuckPartition): Explanation {
  const { group, topic, partition, seconds, at } = stuck;
  const elsewhere = stuck.keepsUpElsewhere ? ', although its consumer keeps up with other partitions' : '';
  const consumer = stuck.failure ? `, and its consumer ${MEMBER_FAILURES[stuck.failure]}` : elsewhere;
  const where = `group ${group} has been stuck for ${formatSeconds(seconds)} at ${formatPosition(stuck)}${consumer}`;
  switch (at.cause) {
    case 'record': {
      const advice = { remedy: `${STUCK_ADVICE} This command prints the record.`, commands: [printCommand(stuck)] };
      return { message: `${where}: ${formatRecord(at.record)}`, advice: { ...advice, records: recordsOf([stuck]) } };
    }
    case 'damage': {
      const remedy = `To skip the batch, including all records up to offset ${at.next - 1}, run this command and stop all consumers of the group until the command finishes.`;
      return {
        message: `${where}: the batch is corrupt`,
        advice: { remedy, commands: [skipCommand(stuck, at.offset)] },
      };
    }
    case 'unreadable': {
      const remedy =
        "Check the consumer's log. To see the record, run this check as a user with permission to read the topic.";
      return { message: where, advice: { remedy, commands: [] } };
    }
    case 'transaction': {
      const { transactionalId: name } = at;
      const waits = 'Consumers with read_committed wait until it ends, and skipping does not help.';
      const message = `${where}, where an open transaction${name === undefined ? '' : ` of ${name}`} begins`;
      if (name === undefined) {
        const find = {
          verb: 'transactions find-hanging',
          options: ['--topic', `${topic}:${partition}`],
        };
        return {
          message,
          advice: { remedy: `${waits} This command shows whether no coordinator will end it.`, commands: [find] },
        };
      }
      const remedy = `${waits} Repair its producer, or abort the transaction and fence the producer with this command.`;
      return { message, advice: { remedy, commands: [{ verb: 'transactions terminate', names: [name] }] } };
    }
  }
}

export function formatRecord({ key, value, valueBytes }: RecordPreview): string {
  const rest = valueBytes > MAX_PREVIEW_BYTES ? ` (the first ${MAX_PREVIEW_BYTES} of ${valueBytes} bytes)` : '';
  return `key ${JSON.stringify(key)}, value ${JSON.stringify(value && readableJson(value))}${rest}`;
}
