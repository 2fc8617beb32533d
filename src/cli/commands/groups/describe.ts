/** `sluice groups describe` */
import { systemClock } from '../../../base/clock.ts';
import { SluiceError } from '../../../base/errors.ts';
import { sleep } from '../../../base/waiting.ts';
import { Admin } from '../../../client/admin/admin.ts';
import { type GroupDescription, hasPartitions } from '../../../client/admin/describe-groups.ts';
import type { ClientOptions } from '../../connection/connection-options.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { wholeNumber } from '../../input/arguments.ts';
import {
  formatTable,
  printJson,
  printJsonLine,
  printLine,
  printMessage,
  type Row,
  reportError,
} from '../../output/output.ts';

export interface DescribeGroupsOptions extends ClientOptions {
  readonly all: boolean;
  readonly members: boolean;
  readonly state: boolean;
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
const MEMBER_COLUMNS = ['group', 'consumerId', 'instanceId', 'host', 'clientId', 'partitions', 'assignment'];
const STATE_COLUMNS = ['group', 'type', 'state', 'coordinator', 'assignor', 'members', 'protocolType'];

export async function describeGroups(names: readonly string[], options: DescribeGroupsOptions): Promise<void> {
  if (names.length === 0 && !options.all) {
    throw new SluiceError('INVALID_ARGUMENT', 'no group given: name one, or use --all');
  }
  await using cluster = await openCluster(options, 'sluice-groups');
  const admin = new Admin(cluster);
  if (options.watch === undefined) {
    await printGroups(admin, names, options);
    return;
  }
  const seconds = options.watch === true ? DEFAULT_WATCH_SECONDS : wholeNumber('--watch', options.watch, 1);
  for (;;) {
    if (process.stdout.isTTY && !options.json) process.stdout.write(CLEAR_SCREEN);
    await printGroups(admin, names, options);
    await sleep(systemClock, seconds * 1000);
  }
}

async function printGroups(admin: Admin, names: readonly string[], options: DescribeGroupsOptions): Promise<void> {
  const ids = options.all ? (await admin.listGroups()).map(({ id }) => id) : names;
  const rows: Row[] = [];
  const columns = options.members ? MEMBER_COLUMNS : options.state ? STATE_COLUMNS : OFFSET_COLUMNS;
  for (const id of ids) {
    try {
      const group = await admin.describeGroup(id);
      if (!options.json && group.members.length === 0 && columns !== STATE_COLUMNS) {
        printMessage(`group ${id} has no members (${group.state})`);
      }
      if (!options.json && !hasPartitions(group.protocolType) && columns !== STATE_COLUMNS) {
        printMessage(`group ${id} is not a consumer group (${group.protocolType}), so its members have no partitions`);
      }
      rows.push(...(await groupRows(admin, group, options)));
    } catch (error) {
      reportError(error);
    }
  }
  if (options.json && options.watch !== undefined) printJsonLine({ time: systemClock.wallMs(), groups: rows });
  else if (options.json) printJson(rows);
  else if (rows.length > 0) printLine(formatTable(rows, columns).trimEnd());
}

async function groupRows(admin: Admin, group: GroupDescription, options: DescribeGroupsOptions): Promise<Row[]> {
  if (options.members) return memberRows(group);
  if (options.state) {
    const { id, type, state, coordinator, assignor, members, protocolType } = group;
    return [{ group: id, type, state, coordinator, assignor: assignor || null, members: members.length, protocolType }];
  }
  const partitions = await admin.groupLag(group);
  const rows = partitions.map(({ topic, partition, current, end, lag, member }) => ({
    group: group.id,
    topic,
    partition,
    currentOffset: current ?? null,
    logEndOffset: end ?? null,
    lag: lag ?? null,
    consumerId: member?.id ?? null,
    host: member?.host ?? null,
    clientId: member?.clientId ?? null,
  }));
  // Like Kafka's tool, the table also has a row for each member without partitions. In JSON, every row has a partition.
  const idle = options.json ? [] : group.members.filter(({ assignment }) => assignment.length === 0);
  const none = { topic: null, partition: null, currentOffset: null, logEndOffset: null, lag: null };
  return [
    ...rows,
    ...idle.map(({ id: consumerId, host, clientId }) => ({ group: group.id, ...none, consumerId, host, clientId })),
  ];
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
