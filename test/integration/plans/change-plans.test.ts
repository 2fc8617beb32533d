/** The console and the command line say the same about a change. A new route fails here until it has a plan and a case. */

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { NO_PERMISSIONS } from '../../../src/common/security/user-permissions.ts';
import { findRoute } from '../../../src/server/http/router.ts';
import { ROUTES } from '../../../src/tools/console/web-console.ts';
import type { Plan } from '../../../src/tools/inspect/plans/plan.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';
import { deadJob, openTransaction } from '../cli/command-rules/changes.ts';
import { Site } from '../cli/command-rules/site.ts';

const WITHOUT_PLAN = [
  'POST /api/topics/:name/records',
  'POST /api/topics/:name/import',
  'POST /api/topics/:name/import/preview',
  'DELETE /api/topics/:name/import',
  'POST /api/subjects/:name/check',
  'POST /api/queues/:id/jobs',
];

const ACL = {
  principal: 'User:ann',
  permission: 'allow',
  operation: 'read',
  host: '*',
  resourceType: 'topic',
  patternType: 'literal',
  resourceName: 'orders',
};
const QUOTA = { user: 'ann', quota: 'producer_byte_rate' };
const SCHEMA = { type: 'AVRO', schema: '{"type":"record","name":"Order","fields":[]}' };
const resetOf = (topic: string, to: string) => ({ to, topics: [{ topic }], dryRun: false });

const CASES: readonly (readonly [request: string, body: object, command: string, says: RegExp])[] = [
  ['PATCH /subjects/order', { compatibility: 'NONE' }, 'schemas config order --compatibility none', /Every valid/],
  ['POST /topics', { name: 'new' }, 'topics create new', /create the topic new/],
  [
    'POST /topics',
    { name: 'new', configs: { 'cleanup.policy': 'compact', 'retention.ms': '1000' } },
    'topics create new --config cleanup.policy=compact --config retention.ms=1000',
    /Topic new ignores retention.ms/,
  ],
  [
    'PATCH /configs/topic/paying',
    { set: { 'cleanup.policy': 'compact' } },
    'topics alter paying --config cleanup.policy=compact',
    /Topic paying ignores retention.ms/,
  ],
  ['DELETE /topics/orders', {}, 'topics delete orders', /read by 1 group \(billing\)/],
  ['DELETE /topics/failing', {}, 'topics delete failing', /jobs of 1 queue \(failing\)/],
  ['POST /topics/orders/partitions', { count: 2 }, 'topics alter orders -p 2', /before its older ones/],
  [
    'POST /topics/orders/empty',
    {},
    'topics delete-records orders --before end',
    /all records.*up to 3 records.*unread records of 1 group \(billing\)/,
  ],
  ['POST /topics/failing/empty', {}, 'topics delete-records failing --before end', /jobs of 1 queue.*never run\.$/],
  [
    'PATCH /configs/topic/orders',
    { reset: ['retention.ms'] },
    'topics alter orders --reset retention.ms',
    /older than 7 days will be deleted/,
  ],
  [
    'PATCH /configs/broker/1',
    { set: { 'log.retention.ms': '3600000' } },
    'config alter broker 1 --set log.retention.ms=1h',
    /topics that use the default/,
  ],
  [
    'PATCH /configs/topic/orders',
    { set: { 'segment.ms': '3600000' } },
    'config alter topic orders --set segment.ms=1h',
    /^change segment.ms of topic orders$/,
  ],

  ['DELETE /groups/billing', {}, 'groups delete billing', /New consumers start/],
  ['DELETE /groups/failing', {}, 'groups delete --regex fail.ng', /is a queue.*runs finished jobs again/],
  [
    'POST /groups/billing/offsets',
    resetOf('orders', 'offset:9'),
    'groups reset-offsets billing --topic orders --to-offset 9',
    /skip 3 records.*outside the log/,
  ],
  [
    'POST /groups/failing/offsets',
    resetOf('failing', 'earliest'),
    'groups reset-offsets failing --topic failing --to-earliest',
    /including finished ones/,
  ],
  [
    'POST /groups/billing/skip',
    { topic: 'orders', partition: 0, offset: '0' },
    'groups skip billing --topic orders:0',
    /will not process this record/,
  ],

  ['POST /queues', { name: 'orders' }, 'queues create orders', /a queue permanently/],
  ['POST /queues', { name: 'mails' }, 'queues create mails', /existing queue mails.*already exists/],
  ['POST /queues/mails/pause', {}, 'queues pause mails', /keeps accepting jobs/],
  ['POST /queues/mails/resume', {}, 'queues resume mails', /receive jobs again/],
  ['POST /queues/mails/limit', { rateLimit: { max: 5, perMs: 1000 } }, 'queues limit mails 5', /5 per 1 s/],
  ['POST /queues/mails/retry', { ids: ['late'] }, 'queues retry mails late', /skips the rest of its delay/],
  ['POST /queues/failing/retry', { ids: ['0-0'] }, 'queues retry failing 0-0', /its attempts reset/],
  ['POST /queues/mails/cancel', { ids: ['late'] }, 'queues cancel mails late', /cannot be retried/],
  ['DELETE /queues/mails/jobs/late', {}, 'queues cancel mails late', /cannot be retried/],
  ['POST /queues/failing/redrive', {}, 'queues redrive failing', /1 dead letter.*Every group/],
  [
    'POST /queues/mails/schedules',
    { name: 'rare', value: '{}', everyMs: 60_000 },
    'queues schedule mails rare {} --every 1m',
    /replace the schedule/,
  ],
  ['DELETE /queues/mails/schedules', { name: 'rare' }, 'queues unschedule mails rare', /will recreate it/],

  ['POST /users', { name: 'bob', password: 'secret' }, 'users create bob', /bob/],
  ['DELETE /users', { name: 'ann', mechanism: 'SCRAM-SHA-256' }, 'users delete ann', /1 ACL/],
  [
    'POST /users/rights',
    { name: 'ann', grant: { ...NO_PERMISSIONS, produceTo: ['orders'] }, revoke: NO_PERMISSIONS },
    'acls create --user ann --produce-to orders',
    /create 1 ACL/,
  ],
  ['POST /acls', { ...ACL, operation: 'write' }, 'acls create --user ann --produce-to orders', /create 1 ACL/],
  [
    'POST /acls',
    { ...ACL, permission: 'deny', resourceType: 'group', resourceName: 'hr-*' },
    'acls create --user ann --group hr-* --operation read --deny',
    /matches only a literal \*/,
  ],
  ['DELETE /acls', ACL, 'acls delete --user ann --topic orders --operation read', /delete 1 ACL/],
  ['POST /quotas', { ...QUOTA, value: 1024 }, 'quotas set --user ann producer_byte_rate=1024', /1 quota/],
  ['DELETE /quotas', QUOTA, 'quotas remove --user ann', /remove 1 quota/],

  ['POST /subjects/new/versions', SCHEMA, 'schemas register new order.avsc', /register/],
  ['PATCH /subjects/order', { compatibility: 'NONE' }, 'schemas config order --compatibility none', /NONE/],
  ['DELETE /subjects/order', {}, 'schemas delete order', /all versions/],
  ['DELETE /subjects/order/versions/1', {}, 'schemas delete order 1', /version 1/],

  ['POST /transactions/paying/abort', {}, 'transactions terminate paying', /abort/],
  [
    'POST /hanging-transactions/abort',
    { topic: 'paying', partition: 0, startOffset: '0' },
    'transactions abort paying 0 --start-offset 0',
    /abort/,
  ],
  [
    'POST /reassignments',
    { moves: [{ topic: 'orders', partition: 0, replicas: [1] }] },
    'cluster reassign --topic orders:0 --replicas 1',
    /remove 1 replica/,
  ],
  ['POST /brokers/2/drain', {}, 'cluster drain 2', /reassign \d+ partition/],
];

/** The route rejects each of these, so its plan must. So must a dry run of the command, if there is one. */
const REJECTED: readonly (readonly [request: string, body: object, says: RegExp, command?: string])[] = [
  ['PATCH /subjects/frozen', { compatibility: 'NONE' }, /read-only/, 'schemas config frozen --compatibility none'],
  ['POST /topics', { name: 'orders' }, /exists/, 'topics create orders'],
  ['POST /topics', { name: 'wide', replicationFactor: 9 }, /replica/i, 'topics create wide -r 9'],
  ['POST /topics/orders/partitions', { count: 1 }, /partition/, 'topics alter orders -p 1'],
  ['POST /topics/missing/partitions', { count: 2 }, /missing/, 'topics alter missing -p 2'],
  ['DELETE /topics/__consumer_offsets', {}, /may need the groups/, 'topics delete __consumer_offsets'],
  ['POST /topics/__share_group_state/empty', {}, /internal/, 'topics delete-records __share_group_state --before end'],
  [
    'PATCH /configs/topic/orders',
    { set: { 'segment.ms': '0' } },
    /segment.ms/,
    'topics alter orders --config segment.ms=0',
  ],
  [
    'PATCH /configs/topic/mails',
    { set: { 'cleanup.policy': 'compact' } },
    /compact/,
    'topics alter mails --config cleanup.policy=compact',
  ],
  ['PATCH /configs/broker/1', { set: { 'node.id': '7' } }, /node.id/, 'config alter broker 1 --set node.id=7'],
  ['POST /queues', { name: 'dlq.mails' }, /dead letters/, 'queues create dlq.mails'],
  ['POST /queues', { name: 'a/b' }, /a\/b/, 'queues create a/b'],
  ['POST /queues', { name: 'billing' }, /is a consumer group/, 'queues create billing'],
  ['POST /users', { name: '*', password: 'secret', isNew: true }, /all users/],
  ['POST /queues/mails/schedules', { name: 'never', value: '{}', cron: '0 0 30 2 *' }, /any future time/],
  [
    'POST /queues/mails/schedules',
    { name: 'fast', value: '{}', everyMs: 5 },
    /everyMs/,
    'queues schedule mails fast {} --every 5ms',
  ],
  ['POST /brokers/9/drain', {}, /no broker 9/, 'cluster drain 9'],
  ['POST /queues/orders/pause', {}, /requires a queue/, 'queues pause orders'],
  ['POST /users', { name: 'ann', password: 'secret', isNew: true }, /already exists/],
  [
    'POST /acls',
    { ...ACL, host: '127.0.0.0/99' },
    /subnet/,
    'acls create --user ann --consume-from orders --host 127.0.0.0/99',
  ],
  ['DELETE /acls', { ...ACL, operation: 'write' }, /no such ACL/, 'acls delete --user ann --produce-to orders'],
  ['POST /quotas', { ...QUOTA, quota: 'speed', value: 1 }, /speed/, 'quotas set --user ann speed=1'],
  ['POST /subjects/order/versions', { type: 'AVRO', schema: '"int"' }, /not compatible/],
  ['PATCH /subjects/order', { mode: 'IMPORT' }, /already has schemas/, 'schemas mode order --set import'],
  ['DELETE /subjects/order', { permanent: true }, /must be soft-deleted before/],
  ['DELETE /subjects/part', {}, /whole references/, 'schemas delete part'],
  [
    'POST /reassignments',
    { moves: [{ topic: 'orders', partition: 0, replicas: [9] }] },
    /no broker 9/,
    'cluster reassign --topic orders:0 --replicas 9',
  ],
];

const partsOf = (request: string) => request.split(' ') as [method: string, path: string];

it('every mutating route has a plan and a test case', () => {
  const walked = CASES.map(([request]) => partsOf(request)).map(
    ([method, path]) => findRoute(ROUTES, method, `/api${path}`).route,
  );
  for (const route of ROUTES) {
    const name = `${route.method} ${route.path}`;
    if (route.method === 'GET' || WITHOUT_PLAN.includes(name)) continue;
    assert.equal(typeof route.plan, 'function', `${name} has no plan`);
    assert.ok(walked.includes(route), `${name} has no case`);
  }
});

describe("a console route's change plan", () => {
  let site: Site;
  let page: ConsoleClient;
  let state: unknown;

  before(async () => {
    site = await Site.start();
    const whole = { type: 'record', name: 'Whole', fields: [{ name: 'part', type: 'Order' }] };
    writeFileSync(join(site.home, 'whole.avsc'), JSON.stringify(whole));
    for (const line of [
      'topics create orders --replica-assignment 1:2 --config retention.ms=-1',
      'produce orders',
      'groups reset-offsets billing --topic orders --to-earliest --execute',
      'queues create mails',
      'queues add mails {} --id late --delay 1d',
      'queues schedule mails rare {} --every 300d',
      'users create ann',
      'acls create --user ann --consume-from orders',
      'quotas set --user ann producer_byte_rate=1MiB',
      'schemas register order order.avsc',
      'schemas register part order.avsc',
      'schemas register whole whole.avsc --reference Order=part',
      'schemas mode frozen --set readonly',
    ]) {
      await site.output(line, { input: 'a\nb\nc\n' });
    }
    await deadJob(site);
    await openTransaction('paying')(site);
    page = await openConsole({ bootstrapServers: site.cluster.bootstrapServers });
    await page.call('POST', '/api/session', { user: 'admin', password: 'secret' });
    state = await site.state();
  });
  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await site.close();
  });

  for (const [request, body, command, says] of CASES) {
    it(`the plan for ${request} has the same text as ${command} --dry-run`, async () => {
      const [method, path] = partsOf(request);
      const { action, consequences = [], warnings = [] } = await page.call<Plan>(method, `/api/plans${path}`, body);
      assert.match([action, ...consequences, ...warnings].join(' '), says);
      const { code, stderr } = await site.run(`${command} --dry-run`);
      assert.equal(code, 0, stderr);
      const lines = [`Would ${action}.`, ...consequences, ...warnings.map((warning) => `warning: ${warning}`)];
      assert.deepEqual(/^(Would |warning: ).*(?=\nNothing was changed)/ms.exec(stderr)?.[0].split('\n'), lines);
    });
  }

  for (const [request, body, says, command] of REJECTED) {
    it(`${request} ${JSON.stringify(body)} is rejected`, async () => {
      const [method, path] = partsOf(request);
      assert.match((await page.call<Plan>(method, `/api/plans${path}`, body)).refusal ?? 'accepted', says);
      await assert.rejects(page.call(method, `/api${path}`, body));
      if (command === undefined) return;
      for (const flags of ['--dry-run', '--dry-run --json']) {
        const { code, stderr } = await site.run(`${command} ${flags}`);
        assert.notEqual(code, 0, stderr);
        assert.doesNotMatch(stderr, /to apply the/);
      }
    });
  }

  it('does not modify the cluster', async () => {
    assert.deepEqual(await site.state(), state);
  });

  it('reports record deletions that the brokers would reject', async () => {
    await site.output('topics create stock --config cleanup.policy=compact');
    const said = async (words: string) => (await site.run(`topics delete-records ${words} --dry-run`)).stderr;
    assert.match(await said('stock --before end'), /would refuse .*cleanup.policy of stock does not include delete/);
    assert.match(await said('orders --before 4'), /would refuse .*beyond the end of 1 partition \(orders-0\)/);
    assert.match(await said('orders stock --before end'), /Would .*up to 3 records.*reject part.* stock /s);
    assert.equal((await site.run('topics delete-records orders stock --before end --dry-run')).code, 1);
    assert.doesNotMatch(await said('orders --before 0'), /warning|refuse/);
  });

  it('is rejected for a group with members', async () => {
    await using consumer = site.client.consumer({ groupId: 'busy', topics: ['orders'], offsetReset: 'earliest' });
    await consumer[Symbol.asyncIterator]().next();
    for (const plan of [
      await page.call<Plan>('DELETE', '/api/plans/groups/busy', {}),
      await page.call<Plan>('POST', '/api/plans/groups/busy/offsets', resetOf('orders', 'latest')),
    ]) {
      assert.match(plan.refusal!, /has 1 .*member.*Stop its consumers first/);
    }
  });

  it('warns a script with only the Delete permission that a group is a queue, but still deletes the group', async () => {
    await site.output('users create cleaner --password-file -', { input: 'secret' });
    await site.output('acls create --user cleaner --group failing --operation delete');
    const environment = {
      SLUICE_BROKERS: site.cluster.bootstrapServers,
      SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
      SLUICE_SASL_MECHANISM: 'SCRAM-SHA-256',
      SLUICE_SASL_USERNAME: 'cleaner',
      SLUICE_SASL_PASSWORD: 'secret',
    };
    const { code, stdout, stderr } = await site.run('groups delete failing --json', { environment });
    assert.match(stderr, /^warning: Group failing is a queue/);
    assert.deepEqual([code, JSON.parse(stdout)], [0, [{ group: 'failing', deleted: true }]]);
  });
});
