/** Users with the usual rights, the console's commands and its charts, on brokers that need a login. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { Client } from '../../src/client/public/client.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { NO_PERMISSIONS } from '../../src/common/security/user-permissions.ts';
import type { History, Session } from '../../src/tools/console/api/api-types.ts';
import { EquivalentCommands } from '../../src/tools/console/api/equivalent-commands.ts';
import { type ConsoleClient, consoleAt } from '../harness/console/console-client.ts';
import { blocksOf } from '../harness/manual/blocks.ts';
import { NodeProcesses } from '../harness/sluice/node-processes.ts';
import { startSecuredNodes } from '../harness/sluice/secured-nodes.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';

const REJECTED = { code: /AUTHORIZATION_FAILED/ };

async function assertHasChart(page: ConsoleClient, topic: string): Promise<void> {
  await eventually(async () => {
    const { values } = await page.call<History>('GET', `/api/history?series=records&topic=${topic}`);
    assert.ok(values.some((value) => value !== null));
  });
}

test('user permissions can be managed and are enforced on three secured brokers', async (context) => {
  const { nodes, addresses, caFile } = await startSecuredNodes(context, {
    'listener.name.sasl_ssl.sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256',
    'share.coordinator.state.topic.num.partitions': '1',
  });
  const sluice = new SluiceCommand({ configHome: nodes.path(1, 'config') });
  const run = (line: string, input = '') => sluice.output(line.split(' '), { input });
  await run(
    `profile create secured --brokers ${addresses[0]} --ca ${caFile} --user admin --mechanism PLAIN --password-file - --use`,
    'secret',
  );
  const page = consoleAt(`http://${nodes.address(2, 'http')}`);
  const { cluster } = await page.call<Session>('POST', '/api/session', { user: 'admin', password: 'secret' });
  const connect = (username: string): Client => {
    const sasl = { mechanism: 'SCRAM-SHA-256', username, password: 'pw' } as const;
    return new Client({ brokers: addresses, tls: { ca: readFileSync(caFile) }, sasl });
  };
  for (const topic of ['orders', 'invoices']) await run(`topics create ${topic} --partitions 3 --replication-factor 3`);
  for (const queue of ['emails', 'reports']) await run(`queues create ${queue}`);

  await context.test(
    "a command shown by the console works with another broker's profile, but only in the same cluster",
    async () => {
      assert.ok(cluster.isSecured);
      const paste = (id: string, name: string) =>
        sluice.run(new EquivalentCommands({ ...cluster, id }).createTopic({ name }).split(' ').slice(1));
      assert.equal((await paste(cluster.id!, 'pasted')).code, 0);
      assert.match((await paste('-other', 'stray')).stderr, /but --cluster-id is -other/);
      assert.doesNotMatch(await run('topics list'), /stray/);
    },
  );

  await context.test('users can do what their permissions allow, and nothing more', async () => {
    const grants = {
      web: { ...NO_PERMISSIONS, produceTo: ['ord*', 'emails'] },
      mailer: { ...NO_PERMISSIONS, workOn: ['emails'] },
    };
    for (const [name, grant] of Object.entries(grants)) {
      await page.call('POST', '/api/users', { name, password: 'pw', isNew: true });
      await page.call('POST', '/api/users/rights', { name, grant, revoke: NO_PERMISSIONS });
    }
    await run('users create alice --password-file -', 'pw');
    const recipe = blocksOf('guides/security.md', 'Authorization and ACLs').find((block) =>
      block.startsWith('sluice'),
    )!;
    for (const line of recipe.split('\n').filter((each) => each.includes('create')))
      await run(line.slice('sluice '.length));
    for (const address of addresses) {
      await eventually(async () =>
        assert.match(await run(`acls list --profile secured --brokers ${address}`), /billing-1/),
      );
    }
    await using web = connect('web');
    await using alice = connect('alice');
    await using mailer = connect('mailer');
    const send = (client: Client, topic: string) => client.producer().send({ topic, value: 'lamp' });
    const read = async (client: Client, topic: string, groupId: string) => {
      for await (const { value } of client.consumer({ groupId, topics: [topic], offsetReset: 'earliest' }))
        return String(value);
    };
    const handled: unknown[] = [];
    const emails = mailer.queue('emails');
    const working = emails.process((job) => (job.value === 'bad' ? job.reject('no address') : handled.push(job.value)));
    const [value] = await Promise.all([
      read(alice, 'orders', 'billing'),
      send(web, 'orders'),
      send(alice, 'invoices'),
      web.queue('emails').add('good'),
      web.queue('emails').add('bad'),
    ]);
    assert.equal(value, 'lamp');
    await eventually(async () => assert.deepEqual(handled, ['good']));
    await eventually(async () => assert.match(await run('queues dead-letters emails'), /no address/));
    await Promise.all([emails.close(), working]);
    const refused = [
      send(web, 'invoices'),
      send(alice, 'orders'),
      read(web, 'orders', 'billing'),
      read(alice, 'orders', 'other'),
      read(alice, 'invoices', 'billing'),
      read(mailer, 'orders', 'mailer'),
      mailer.queue('emails').add('own'),
      mailer.queue('reports').process(() => undefined),
      web.queue('emails').process(() => undefined),
      web.admin().deleteTopic('orders'),
    ];
    await Promise.all(refused.map((each, index) => assert.rejects(each, REJECTED, `attempt ${index}`)));

    await run('acls delete --user web --produce-to ord*');
    await eventually(() => assert.rejects(send(web, 'orders'), REJECTED));
  });

  await context.test('permissions that could grant more than intended are rejected', async () => {
    const everybody = { name: '*', grant: { ...NO_PERMISSIONS, produceTo: ['orders'] }, revoke: NO_PERMISSIONS };
    assert.equal(await page.failure('POST', '/api/users/rights', everybody), 'INVALID_REQUEST');
    for (const options of ['--produce-to orders --deny', '--consume-from orders --group g', '--work-on a,b']) {
      assert.notEqual((await sluice.run(`acls create --user carol ${options}`.split(' '))).code, 0, options);
    }
    assert.doesNotMatch(await run('acls list'), /carol|User:\*/);
  });

  await context.test('creating an existing user reports that the password is replaced', async () => {
    assert.equal((await sluice.run(['users', 'create', 'twice'])).stderr, '');
    await eventually(async () => {
      const { code, stderr } = await sluice.run(['users', 'create', 'twice', '--yes']);
      assert.equal(code, 0);
      assert.match(stderr, /twice exists, so this replaces its password for SCRAM-SHA-256/);
    });
  });

  await context.test('the shell completes queues and users', async () => {
    assert.match(await run('__complete queues pause em'), /^emails\t/);
    assert.match(await run('__complete users delete mai'), /^mailer\t/);
  });

  await context.test('the console has charts', () => assertHasChart(page, 'orders'));
});

test('console charts work on a single SASL-only broker, even if a console request arrives during startup', async (context) => {
  const nodes = await NodeProcesses.create(context);
  nodes.configure(1);
  await nodes.start(1);
  await nodes.command(1).output(['users', 'create', 'ann', '--password-file', '-'], { input: 'pw' });
  await nodes.command(1).output(['topics', 'create', 'orders']);
  await nodes.stop(1);
  nodes.configure(1, { listeners: `SASL_PLAINTEXT://${nodes.address(1)}`, 'sasl.enabled.mechanisms': 'SCRAM-SHA-256' });
  await Promise.all([nodes.start(1), eventually(() => nodes.get(1, '/api/session'))]);
  const page = consoleAt(`http://${nodes.address(1, 'http')}`);
  const { features } = await page.call<Session>('POST', '/api/session', { user: 'ann', password: 'pw' });
  assert.ok(features.history);
  await assertHasChart(page, 'orders');
});
