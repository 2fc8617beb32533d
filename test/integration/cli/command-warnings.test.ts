/** What commands say before a change that harms more than it seems to, and about a command line that is nearly right. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { after, before, it } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startCluster, type TestCluster } from '../../../src/testing/test-cluster.ts';
import { type RunOptions, SluiceCommand } from '../../harness/sluice/sluice-command.ts';

let cluster: TestCluster;
let command: SluiceCommand;
const configHome = makeTemporaryDirectory('sluice-warnings');
const DECLINE = { terminal: ['stdin', 'stderr'], input: 'n\n' } as const;

function run(line: string, options: RunOptions = {}, user = 'admin') {
  const environment = {
    SLUICE_SECURITY_PROTOCOL: 'SASL_PLAINTEXT',
    SLUICE_SASL_MECHANISM: 'SCRAM-SHA-256',
    SLUICE_SASL_USERNAME: user,
    SLUICE_SASL_PASSWORD: 'secret',
  };
  return command.run(line.split(' '), { environment, ...options });
}

/** What a command that succeeds writes to standard error. */
async function said(line: string, options?: RunOptions, user?: string): Promise<string> {
  const { code, stderr } = await run(line, options, user);
  assert.equal(code, 0, stderr);
  return stderr;
}

async function asked(line: string): Promise<string> {
  const { stderr } = await run(line, DECLINE);
  assert.match(stderr, /\[y\/N].*cancelled/s);
  return stderr;
}

before(async () => {
  const acls = [{ resourceType: 'topic', resourceName: 'orders', operation: 'read' }] as const;
  cluster = await startCluster({
    topics: ['orders'],
    users: { admin: 'secret', reader: { password: 'secret', acls } },
  });
  command = new SluiceCommand({ brokers: cluster.bootstrapServers, configHome });
  await cluster.produce('orders', [{ value: 'old', timestamp: Date.now() - 2 * 86_400_000 }, { value: 'new' }]);
});
after(async () => {
  await cluster.close();
  rmSync(configHome, { recursive: true, force: true });
});

it('shortening retention shows the unit and what will be deleted, and asks for confirmation first', async () => {
  assert.match(await asked('topic alter orders -p 5 --config retention.ms=7'), /older than 7 ms .*\(before: 7 days\)/);
  assert.match(await asked('topic alter orders --config retention.ms=1d'), /orders +2 +up to 1 older than 1 day/);
  assert.match(await said('topic alter orders --config retention.ms=1d --dry-run'), /up to 1 older/);
  assert.equal(
    (await cluster.client().admin().listTopics()).find(({ name }) => name === 'orders')!.partitions.length,
    1,
  );
  assert.doesNotMatch((await run('config describe topic orders')).stdout, /retention/);
});

it('a non-interactive topic alter warns about a shorter retention.ms, but not about a longer or invalid one', async () => {
  await said('topic create logs');
  assert.match(await said('topic alter logs --config retention.ms=1h'), /^warning: In topic logs, .* older than 1 h/);
  assert.equal(await said('topic alter logs --config retention.ms=-1', DECLINE), '');
  assert.doesNotMatch(
    (await run('topic alter logs --config retention.ms=1 --config no=1', DECLINE)).stderr,
    /warning|y\/N/,
  );
});

it('a config reset and a cleanup.policy change ask for confirmation if they would delete records', async () => {
  await said('topic create forever --config retention.ms=-1');
  assert.match(await asked('topic alter forever --reset retention.ms'), /older than 7 days .*\(before: no limit\)/);
  assert.match(await asked('config alter topic forever --append cleanup.policy=compact'), /newest record of each key/);
  await said('acls create --user reader --topic forever --operation alter-configs --operation describe');
  const blind = await run('topic alter forever --reset retention.ms', DECLINE, 'reader');
  assert.match(blind.stderr, /default retention, which you lack permission to read, will be deleted.*cancelled/s);
  await said('topic create table --config cleanup.policy=compact');
  assert.match(await asked('topic alter table --config cleanup.policy=delete'), /older than 7 days/);
  const ignored = await said('topic alter table --config retention.ms=1h', DECLINE);
  assert.match(ignored, /^warning: Topic table ignores retention\.ms, .*\n$/);
});

it("shortening the brokers' default retention lists the topics that do not override it", async () => {
  await said('topic create own --config retention.ms=30d');
  for (const broker of ['broker', 'broker 1']) {
    const question = await asked(`config alter ${broker} --set log.retention.ms=1d`);
    assert.match(question, /\(before: 7 days\).*orders +2 +up to 1 older/s);
    assert.doesNotMatch(question, /^own /m);
  }
  assert.equal(await said('config alter broker --set log.retention.ms=30d', DECLINE), '');
  assert.match(await asked('config alter broker --reset log.retention.ms'), /older than 7 days .*\(before: 30 days\)/);
});

it('a user who may only read is told to ask for Write on the topic, not for access to the cluster', async () => {
  for (const line of ['produce orders', 'perf produce orders --records 1']) {
    const { code, stderr } = await run(line, { input: 'lamp\n' }, 'reader');
    assert.notEqual(code, 0);
    assert.match(stderr, /^try: Ask an administrator for Write permission on the topic\.$/m);
  }
});

it('overwriting a profile reports which credentials are dropped', async () => {
  const create = 'profile create rd --brokers localhost:1';
  await said(`${create} --user reader --password-file - --plaintext`, { input: 'secret' });
  assert.match(await said(create), /replaces the profile rd for localhost:1, and drops its credentials for reader/);
  await said('profile delete rd');
});

it('deleting a user lists the ACLs that remain, and warns of a lockout', async () => {
  await said('users create r2');
  await said('acls create --user r2 --consume-from orders');
  const deleted = await said('users delete r2');
  assert.match(deleted, /leaves 1 ACL for r2/);
  assert.doesNotMatch(deleted, /lock/);
  assert.match(await asked('users delete admin'), /authenticated as admin .*lock yourself out/);
});

it('creating an ACL prints a note if its principal resembles an existing user', async () => {
  assert.match(
    await said('acls create --user raeder --consume-from orders'),
    /no SCRAM user raeder\. Did you mean reader/,
  );
  assert.equal(await said('acls create --user CN=shop --consume-from orders'), '');
  assert.equal(await said('acls create --user reader --in-group billing'), '');
});

it('deleting an internal topic explains what the cluster will lose', async () => {
  await said('groups reset-offsets billing --topic orders --to-latest --execute');
  assert.match(
    await asked('topic rm __consumer_offsets'),
    /and lose the groups and committed offsets of the whole cluster\?/,
  );
});

it('a dry run reports that the user lacks permission', async () => {
  for (const line of [
    'topic rm orders',
    'topic delete-records orders --before 1',
    'acls create --user reader --produce-to orders',
    'users create eve',
    'users delete admin',
  ]) {
    const { code, stderr: plan } = await run(`${line} --dry-run`, {}, 'reader');
    assert.equal(code, 1, line);
    assert.match(
      plan,
      /would refuse to .*: you lack the (Delete permission on orders|Alter permission on the cluster)/,
    );
    assert.doesNotMatch(plan, /Would/);
    assert.match(await said(`${line} --dry-run`), /Would/);
  }
});

it('a dry run of a group change names the missing permission', async () => {
  await said('groups reset-offsets audit --topic orders --to-earliest --execute');
  await said('acls create --user reader --group audit --operation describe');
  for (const [line, permission] of [
    ['groups delete audit', 'Delete'],
    ['groups delete-offsets audit --topic orders', 'Delete'],
    ['groups reset-offsets audit --topic orders --to-latest', 'Read'],
    ['groups skip audit --topic orders:0', 'Read'],
  ]) {
    const { code, stderr } = await run(`${line} --dry-run`, {}, 'reader');
    assert.equal(code, 1, line);
    assert.match(stderr, new RegExp(`would refuse to .*: you lack the ${permission} permission on group audit`));
    assert.match(await said(`${line} --dry-run`), /Would/);
  }
  await said('topics create clicks');
  await said('acls create --user reader --in-group audit');
  await said('acls create --user reader --topic clicks --operation describe');
  const reset = 'groups reset-offsets audit --to-latest --topic orders';
  assert.match(await said(reset, {}, 'reader'), /Would/);
  const { code, stderr } = await run(`${reset} --topic clicks`, {}, 'reader');
  assert.equal(code, 1);
  assert.match(stderr, /reject part of this change: you lack the Read permission on clicks/);
});

it('a destructive plan warns if some groups may be hidden from the user', async () => {
  await said('acls create --user reader --topic orders --operation alterConfigs');
  const line = 'topics alter orders --config retention.ms=1h --dry-run';
  assert.match(await said(line, {}, 'reader'), /no permission to describe may also need the records/);
  assert.doesNotMatch(await said(line), /no permission/);
});

it('the error for an invalid unit shows an example, with the same exit code and JSON as other invalid values', async () => {
  const line = 'topic alter orders --config retention.ms=7days';
  const { code, stderr } = await run(line);
  assert.match(stderr, /a duration such as 3d/);
  assert.equal(code, 1);
  assert.doesNotMatch((await run(`${line} --json`)).stderr, /note/);
});

it('rpk-style commands suggest the equivalent sluice command', async () => {
  for (const [line, own] of [
    ['topic consume orders', 'consume'],
    ['--json topics produce orders', 'produce'],
    ['group seek billing --to start', 'groups reset-offsets'],
  ] as const) {
    const { code, stderr } = await run(line);
    assert.ok(stderr.includes(`try: sluice ${own} `), stderr);
    assert.equal(code, 2);
  }
});

it('a failed dry run does not suggest applying the change', async () => {
  const lines = [
    'topic alter orders --config retention.ms=-5',
    'topic alter missing --partitions 2',
    'topic create orders',
    'config alter topic orders --set retention.ms=-5',
  ];
  for (const line of lines) {
    const { code, stderr } = await run(`${line} --dry-run`);
    assert.notEqual(code, 0, line);
    assert.doesNotMatch(stderr, /without --dry-run/, line);
  }
  assert.match(await said('topic alter orders --partitions 2 --dry-run'), /without --dry-run/);
});

it('deleting a dead-letter topic or its records warns that they are dead letters', async () => {
  await said('queues create mails');
  const warning = /warning: dlq\.mails holds dead letters/;
  assert.match(await asked('topic delete dlq.mails'), warning);
  await cluster.produce('dlq.mails', [{ value: 'dead' }]);
  assert.match(await said('topic delete-records dlq.mails --before latest --dry-run'), warning);
  assert.doesNotMatch(await asked('topic delete mails'), /dead letters/);
});
