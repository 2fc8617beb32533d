/**
 * Runs every read-only command as users with few permissions. A command needs only the permissions for its main result, and
 * must show that result even if an optional part, or another of its targets, is denied.
 */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import type { Acl } from '../../../src/client/admin/acls.ts';
import { allOrThrow } from '../../../src/client/admin/outcome.ts';
import { deadJob, OTHERS, openTransaction } from '../cli/command-rules/changes.ts';
import { Site } from '../cli/command-rules/site.ts';

const PERMISSIONS = {
  topic: ['topic', 'describe'],
  topicRead: ['topic', 'read'],
  topicConfigs: ['topic', 'describeConfigs'],
  group: ['group', 'describe'],
  groupRead: ['group', 'read'],
  groupConfigs: ['group', 'describeConfigs'],
  cluster: ['cluster', 'describe'],
  clusterConfigs: ['cluster', 'describeConfigs'],
  transaction: ['transactionalId', 'describe'],
} as const;
type Permission = keyof typeof PERMISSIONS;
const ALL = Object.keys(PERMISSIONS) as Permission[];

/** A command line, the permissions for its main result, and that result. Some users are denied all that is named `secret`. */
const READS: readonly (readonly [line: string, needs: readonly Permission[], shows: RegExp])[] = [
  ['consume orders --offset :end', ['topicRead'], /^a$/m],
  ['consume orders --offset :end --decode --search a', ['topicRead'], /^a$/m],
  ['consume secret orders --offset :end', ['topicRead'], /^a$/m],
  ['consume orders|secret --regex --offset :end', ['topicRead'], /^a$/m],
  ['perf consume orders', ['topicRead'], /3/],
  ['topics list', ['topic'], /^orders/m],
  ['topics describe orders', ['topic'], /^ +0 +\d.* 3$/m],
  ['topics describe tiered --all-configs', ['topic'], /^tiered/m],
  ['topics describe secret orders', ['topic'], /^orders/m],
  ['topics describe secret orders --under-replicated', ['topic'], /^orders/m],
  ['topics describe --under-replicated --under-min-isr', ['topic'], /^orders/m],
  ['topics offsets', ['topic'], /^orders +0 +3/m],
  ['topics offsets secret orders', ['topic'], /^orders +0 +3/m],
  ['topics offsets orders --at @-1h', ['topic'], /^orders +0 +0/m],
  ['topics producers secret orders', ['topicRead'], /^orders/m],
  ['groups list', ['group'], /^billing/m],
  ['groups describe secret billing', ['group', 'topic'], /^billing +orders +0 +0 +3/m],
  ['groups describe --all --seconds', ['group', 'topic'], /^billing +orders +0 +0 +3/m],
  ['groups describe live --seconds --stuck-after 1ms', ['group', 'topic'], /^live +orders/m],
  ['groups describe live --state', ['group'], /^live/m],
  ['groups describe live --members', ['group'], /^live/m],
  ['groups describe failing', ['group', 'topic'], /^failing +failing/m],
  ['queues list', ['group', 'topic'], /^failing/m],
  ['queues describe failing', ['group', 'topic'], /^failing/m],
  ['queues jobs failing', ['topicRead'], /pending/],
  ['queues jobs failing --state delayed', ['topicRead'], /later/],
  ['queues job failing later', ['topicRead'], /later/],
  ['queues job failing finished', ['topicRead'], /finished/],
  ['queues result failing finished --wait 5s', ['topicRead'], /42/],
  ['queues schedules failing', ['topicRead'], /daily/],
  ['queues dead-letters failing', ['topicRead'], /broken/],
  ['groups dead-letters failing', ['topicRead'], /broken/],
  ['queues jobs failing --state dead', ['topicRead'], /broken/],
  ['queues job failing 0-0', ['topicRead'], /broken/],
  ['queues dead-letters failing --topic dlq.failing', ['topicRead'], /broken/],
  ['schemas list', ['topic'], /^orders-value/m],
  ['schemas versions orders-value', ['topic'], /AVRO/],
  ['schemas get orders-value', ['topic'], /Order/],
  ['schemas get --id 1', ['topic'], /Order/],
  ['schemas check orders-value order.avsc --json', ['topic'], /true/],
  ['schemas diff orders-value 1 1 --json', ['topic'], /./],
  ['schemas types orders-value', ['topic'], /Order/],
  ['schemas config orders-value', ['topic'], /BACKWARD/],
  ['schemas mode orders-value', ['topic'], /READWRITE/],
  ['transactions list', ['transaction'], /^paying/m],
  ['transactions describe secret paying', ['transaction'], /^paying/m],
  ['transactions find-hanging --min-age 1ms --json', ['topicRead', 'transaction'], /\[]/],
  ['transactions find-hanging --topic secret --topic orders --json', ['topicRead'], /\[]/],
  ['cluster describe', [], /^ +1 +\S+ +\d+/m],
  ['cluster api-versions', [], /Produce/],
  ['cluster features', [], /metadata.version/],
  ['cluster balancer', ['cluster'], /./],
  ['cluster reassignments --json', ['cluster'], /\[]/],
  ['cluster log-dirs --broker 1', ['cluster'], /^ +1 /m],
  ['config describe topic orders', ['topicConfigs'], /retention.ms/],
  ['config describe topic', ['topic', 'topicConfigs'], /retention.ms/],
  ['config describe group failing', ['groupConfigs'], /share/],
  ['config describe broker 1 --all', ['clusterConfigs'], /num.partitions/],
  ['config list', ['clusterConfigs'], /orders/],
  ['tier status', ['cluster', 'topic'], /tiered/],
  ['tier status secret tiered', ['cluster', 'topic'], /tiered/],
  ['tier verify tiered --json', ['cluster', 'topic', 'topicConfigs'], /./],
  ['tier verify', ['cluster', 'topic', 'topicConfigs'], /tiered/],
  ['mirrors list', ['cluster'], /moved/],
  ['mirrors describe moved', ['cluster'], /moved/],
  ['users list', ['cluster'], /admin/],
  ['tokens list --json', [], /\[/],
  ['acls list', ['cluster'], /User:/],
  ['acls explain --user admin --topic orders --operation read', ['cluster'], /./],
  ['quotas list --json', ['clusterConfigs'], /\[]/],
  ['doctor', [], /broker/],
  ['doctor --topic orders --group billing', [], /broker/],
  ['doctor --migration', [], /broker/],
  ['wait --topic orders --json', ['topic'], /./],
];

/** These write, use no cluster, or need the permission to alter it. */
const NOT_READS =
  /^(produce|start|stop|demo|test-cluster|console|version|(backup|certificates|completion|log|profile) \w+|cluster init|config explain|perf (produce|latency)|queues add|tier list|mirrors verify)$/;

interface User {
  readonly has: readonly Permission[];
  /** What is denied on the resources named `secret`. */
  readonly denied?: readonly Permission[];
}

function nameOf({ has, denied }: User): string {
  return ['user', ...has, ...(denied === undefined ? [] : ['not', ...denied])].join('-');
}

/** The user with just enough permissions, those who lack a single other one, and those who are kept from one target. */
function usersFor(needs: readonly Permission[]): User[] {
  return [
    { has: needs },
    ...ALL.filter((each) => !needs.includes(each)).map((lacks) => ({ has: ALL.filter((each) => each !== lacks) })),
    { has: ALL, denied: ['topic', 'topicRead', 'topicConfigs', 'group', 'groupRead', 'groupConfigs', 'transaction'] },
    { has: ALL, denied: ['topicRead', 'topicConfigs', 'groupRead', 'groupConfigs'] },
  ];
}

function aclsOf(user: User): Acl[] {
  const acl = (each: Permission, permission: Acl['permission'], name: string): Acl => {
    const [resourceType, operation] = PERMISSIONS[each];
    const resourceName = resourceType === 'cluster' ? 'kafka-cluster' : name;
    const principal = `User:${nameOf(user)}`;
    return { resourceType, resourceName, patternType: 'literal', principal, host: '*', operation, permission };
  };
  return [
    ...user.has.map((each) => acl(each, 'allow', '*')),
    ...(user.denied ?? []).map((each) => acl(each, 'deny', 'secret')),
  ];
}

const USERS = new Map(READS.flatMap(([, needs]) => usersFor(needs)).map((user) => [nameOf(user), user]));

it('every read-only CLI command has a permissions test case', () => {
  const missing = OTHERS.filter((name) => !NOT_READS.test(name) && !READS.some(([line]) => line.startsWith(name)));
  assert.deepEqual(missing, []);
});

describe('a read-only command run with limited permissions', () => {
  let site: Site;
  // A dozen commands start at once. By default, one that is starved of CPU for 2.5 s reports the brokers as unresponsive.
  const run = (line: string, user?: string) => site.run(`${line} --timeout 30s`, { user });
  const runAs = (user: User, line: string) => run(line, nameOf(user));

  before(async () => {
    site = await Site.start([...USERS.keys()]);
    await stock(site);
    allOrThrow(await site.client.admin().createAcls([...USERS.values()].flatMap(aclsOf)));
    await site.settle();
  });
  after(() => site.close());

  for (const [line, needs, shows] of READS) {
    it(line, async () => {
      const users = usersFor(needs);
      const [full, ...results] = await Promise.all([run(line), ...users.map((user) => runAs(user, line))]);
      assert.match(full.stdout, shows, full.stderr);
      const problems = results.flatMap(({ code, stdout, stderr }, index) => {
        const user = users[index]!;
        const reportsTarget = user.denied !== undefined && code === 1 && stderr.includes('secret');
        const mustReportTarget = user.denied?.includes('topic') === true && / secret\b/.test(line);
        // `doctor` exits with 1 for the problems that the user can see.
        const isCodeRight = reportsTarget || (!mustReportTarget && (code === 0 || line.startsWith('doctor')));
        return shows.test(stdout) && isCodeRight ? [] : `${nameOf(user)}: exit code ${code}: ${stderr}${stdout}`;
      });
      assert.deepEqual(problems, []);
    });
  }

  it('reports which information is omitted because of missing permissions', async () => {
    for (const [line, has, note] of [
      ['topics describe orders', ['topic'], /configs of orders are not shown.*DescribeConfigs/],
      ['topics describe orders --json', ['topic'], /"configsUnavailable"/],
      ['topics describe --under-min-isr', ['topic'], /min.insync.replicas is not checked/],
      ['cluster describe', ['topic'], /min.insync.replicas is not checked/],
      [
        'queues dead-letters failing --json',
        ['topicRead'],
        /lacks Describe on group failing.redrive.*"handledUnavailable"/s,
      ],
      ['transactions find-hanging --min-age 1ms', ['topicRead'], /healthy transactions are listed too/],
      ['topics offsets secret orders', [], /topic secret: .*lacks Describe.*topic orders: .*lacks Describe/s],
    ] as const) {
      const { stdout, stderr } = await runAs({ has }, line);
      assert.match(stderr + stdout, note, line);
    }
  });
});

/** Creates some of everything. One broker is stopped, because commands ask for more about unhealthy partitions. */
async function stock(site: Site): Promise<void> {
  const run = async (...lines: string[]): Promise<void> => {
    for (const line of lines) await site.output(line, { input: 'a\nb\nc\n' });
  };
  for (const [topic, group] of [
    ['orders', 'billing'],
    ['secret', 'secret'],
  ]) {
    await run(
      `topics create ${topic} --replica-assignment 1:2:4 --config retention.ms=1d`,
      `schemas register ${topic}-value order.avsc`,
      `produce ${topic}${topic === 'secret' ? ' --transactional-id secret' : ''}`,
      `groups reset-offsets ${group} --topic ${topic} --to-earliest --execute`,
    );
  }
  await run(
    'groups reset-offsets billing --topic secret --to-earliest --execute',
    'topics create tiered --replica-assignment 1 --config remote.storage.enable=true --config segment.ms=1',
    'produce tiered',
    'produce tiered',
    'topics create moved -b OTHER',
    'produce moved -b OTHER',
  );
  await site.cluster.broker(4).stop();
  await run('mirrors create moved --from OTHER --topic moved --no-schemas');
  await openTransaction('paying')(site);
  await deadJob(site);
  await run('queues add failing {} --id finished');
  const worker = site.cluster.client();
  const working = worker.queue('failing').process(() => 42);
  await run('queues result failing finished');
  await worker.close();
  await working;
  await run(
    'queues add failing {} --id pending',
    'queues add failing {} --id later --delay 1d',
    'queues schedule failing daily {} --every 1d',
    'groups reset-offsets live --topic orders --to-earliest --execute',
  );
  // A member that holds on to its first record.
  const consumer = site.client.consumer({ groupId: 'live', topics: ['orders'] });
  await consumer[Symbol.asyncIterator]().next();
}
