/** `sluice groups describe` */

import { type GroupDescription, hasPartitions } from '../../../../client/admin/describe-groups.ts';
import { listAvailableGroups } from '../../../../client/admin/groups.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { forGroups } from '../../../../client/queue/admin/queues.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import { sleep } from '../../../../common/base/scheduling/waiting.ts';
import { parseDuration } from '../../../../common/base/text/parse-units.ts';
import { reportPendingDeadLetters } from '../../../inspect/checks/dead-letter-checks.ts';
import type { Findings } from '../../../inspect/checks/findings.ts';
import { reportStandstills } from '../../../inspect/checks/group-checks.ts';
import { incidentsOf } from '../../../inspect/checks/incidents.ts';
import { reportDeletedOffsets } from '../../../inspect/checks/retention-checks.ts';
import type { StuckPartition } from '../../../inspect/lag/stuck-groups.ts';
import { redriveWarnings } from '../../../inspect/plans/groups.ts';
import {
  listRedriveOwners,
  type PendingDeadLetters,
  readPendingDeadLetters,
} from '../../../inspect/views/dead-letters.ts';
import { readGroup, readGroupProgress } from '../../../inspect/views/group.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { duration } from '../../input/times.ts';
import { createFindings, formatIncident } from '../../output/findings.ts';
import { reportMissing, reportUnavailable } from '../../output/outcomes.ts';
import {
  formatTable,
  outputDrained,
  printJson,
  printJsonLine,
  printLine,
  printMessage,
  printWarning,
  type Row,
  reportError,
} from '../../output/output.ts';

interface DescribeGroupsOptions extends ClientOptions {
  readonly all: boolean;
  readonly members: boolean;
  readonly state: boolean;
  readonly seconds: boolean;
  readonly stuckAfter: string;
  /** The interval in seconds; true if the option has no value. */
  readonly watch?: string | true;
}

const DEFAULT_WATCH_SECONDS = 2;
const CLEAR_SCREEN = '\u001b[2J\u001b[H';

const OFFSET_COLUMNS = [
  'group',
  'topic',
  'partition',
  'currentOffset',
  'logEndOffset',
  'lag',
  'consumerId',
  'host',
  'clientId',
];
/** Shown only if a row has them. */
const MARK_COLUMNS = ['lagSeconds', 'unavailable', 'deleted', 'stuckSeconds'];
const MEMBER_COLUMNS = ['group', 'consumerId', 'instanceId', 'host', 'clientId', 'partitions', 'assignment'];
const STATE_COLUMNS = ['group', 'type', 'state', 'coordinator', 'assignor', 'members', 'protocolType'];

export async function describeGroups(names: readonly string[], options: DescribeGroupsOptions): Promise<void> {
  if (names.length === 0 && !options.all) {
    throw new SluiceError('INVALID_ARGUMENT', 'no group given: specify one, or use --all');
  }
  duration('--stuck-after', options.stuckAfter);
  await using cluster = await openCluster(options, 'sluice-groups');
  if (options.watch === undefined) {
    await printGroups(cluster, names, options);
    return;
  }
  const intervalMs = watchIntervalMs(options.watch);
  for (;;) {
    if (process.stdout.isTTY && !options.json) process.stdout.write(CLEAR_SCREEN);
    await printGroups(cluster, names, options);
    await outputDrained();
    await sleep(systemClock, intervalMs);
  }
}

function watchIntervalMs(watch: string | true): number {
  if (watch === true) return DEFAULT_WATCH_SECONDS * 1000;
  return parseDuration(watch) || wholeNumber('--watch', watch, 1) * 1000;
}

async function printGroups(cluster: Cluster, names: readonly string[], options: DescribeGroupsOptions): Promise<void> {
  const ids = options.all ? reportMissing(await listAvailableGroups(cluster)).map(({ id }) => id) : names;
  const rows: Row[] = [];
  const deadLetters = new Map<unknown, PendingDeadLetters[]>();
  const findings = createFindings(options);
  const columns = options.members ? MEMBER_COLUMNS : options.state ? STATE_COLUMNS : OFFSET_COLUMNS;
  const redriveOwners = columns === OFFSET_COLUMNS ? listRedriveOwners(cluster) : undefined;
  const describe = async (id: string): Promise<Row[]> => {
    const group = await readGroup(cluster, id);
    if (!options.json && group.members.length === 0 && columns !== STATE_COLUMNS) {
      printMessage(`group ${id} has no members (${group.state})`);
    }
    if (!options.json && !hasPartitions(group.protocolType) && columns !== STATE_COLUMNS) {
      printMessage(`group ${id} is not a consumer group (${group.protocolType}), so its members have no partitions`);
    }
    if (!options.json) for (const warning of redriveWarnings(group)) printWarning(warning);
    const [own, pending] = await Promise.all([
      groupRows(cluster, group, options, findings),
      redriveOwners?.then((owners) => readPendingDeadLetters(cluster, group, owners)) ?? [],
    ]);
    reportPendingDeadLetters(id, pending, findings);
    if (pending.length > 0) deadLetters.set(id, pending);
    return own;
  };
  const errors: SluiceError[] = [];
  for (const each of await forGroups(ids, errors, describe)) rows.push(...each);
  for (const error of errors) reportError(error);
  if (options.json) {
    const groups = rows.map((row) => ({ ...row, deadLetters: deadLetters.get(row['group']) }));
    if (options.watch === undefined) printJson(groups);
    else printJsonLine({ time: systemClock.wallMs(), groups });
  } else if (rows.length > 0) {
    const marks = MARK_COLUMNS.filter((column) => rows.some((row) => column in row));
    printLine(formatTable(rows, [...columns, ...marks]).trimEnd());
  }
  if (!options.json) for (const incident of incidentsOf(findings.all)) printMessage(formatIncident(incident));
}

async function groupRows(
  cluster: Cluster,
  group: GroupDescription,
  options: DescribeGroupsOptions,
  findings: Findings,
): Promise<Row[]> {
  if (options.members) return memberRows(group);
  if (options.state) {
    const { id, type, state, coordinator, assignor, members, protocolType } = group;
    return [{ group: id, type, state, coordinator, assignor: assignor || null, members: members.length, protocolType }];
  }
  const { partitions, ...standstills } = await readGroupProgress(cluster, group, {
    maxTimes: options.seconds ? Number.POSITIVE_INFINITY : 0,
    stuckAfterMs: duration('--stuck-after', options.stuckAfter),
  });
  reportUnavailable(partitions.flatMap(({ topic, partition, error }) => (error ? [{ topic, partition, error }] : [])));
  reportStandstills(standstills, findings);
  reportDeletedOffsets(group, partitions, findings);
  const rows = partitions.map(({ topic, partition, current, end, lag, lagSeconds, deleted, member, error }) => ({
    group: group.id,
    topic,
    partition,
    currentOffset: current ?? null,
    logEndOffset: end ?? null,
    lag: lag ?? null,
    consumerId: member?.id ?? null,
    host: member?.host ?? null,
    clientId: member?.clientId ?? null,
    ...(options.seconds && { lagSeconds: lagSeconds === undefined ? null : Math.round(lagSeconds) }),
    ...(error && { unavailable: error.message }),
    ...(deleted > 0 && { deleted }),
    ...stuckFields(standstills.stuck.find((each) => each.topic === topic && each.partition === partition)),
  }));
  // Like Kafka's tool, the table also has a row for each member without partitions. In JSON, every row has a partition.
  const idle = options.json ? [] : group.members.filter(({ assignment }) => assignment.length === 0);
  const none = { topic: null, partition: null, currentOffset: null, logEndOffset: null, lag: null };
  return [
    ...rows,
    ...idle.map(({ id: consumerId, host, clientId }) => ({ group: group.id, ...none, consumerId, host, clientId })),
  ];
}

function stuckFields(stuck: StuckPartition | undefined): Row {
  if (stuck === undefined) return {};
  const { seconds, at } = stuck;
  const record: Row = at.cause === 'record' ? { stuckKey: at.record.key, stuckValue: at.record.value } : {};
  return { stuckSeconds: seconds, stuckCause: at.cause, stuckOffset: at.offset, ...record };
}

function memberRows({ id: group, members }: GroupDescription): Row[] {
  return members.map(({ id: consumerId, instanceId, host, clientId, assignment }) => ({
    group,
    consumerId,
    instanceId,
    host,
    clientId,
    partitions: assignment.length,
    assignment: formatAssignment(assignment) || null,
  }));
}

/** `orders(0,1) payments(3)` */
function formatAssignment(assignment: GroupDescription['members'][number]['assignment']): string {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of assignment) topics.set(topic, [...(topics.get(topic) ?? []), partition]);
  return [...topics].map(([topic, partitions]) => `${topic}(${partitions.join(',')})`).join(' ');
}
