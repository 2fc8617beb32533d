/** On three brokers with ACLs, no page presents what a user may see as all there is. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import type { Acl } from '../../src/client/admin/acls.ts';
import { Client } from '../../src/client/public/client.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { ConsolePage, skipReason } from '../harness/console/browser.ts';
import { type ConsoleClient, openConsole } from '../harness/console/console-client.ts';
import { InProcessNodes } from '../harness/sluice/in-process-nodes.ts';
import { projectRoot } from '../harness/system/paths.ts';

const password = 'pw';
const USERS = ['admin', 'ann', 'auditor'].map((name) => `user_${name}="${password}"`).join(' ');
const COVERAGE = /^Lists and totals cover only/;

function allow(
  user: string,
  operation: Acl['operation'],
  resourceType: Acl['resourceType'],
  resourceName: string,
): Acl {
  const rule = { permission: 'allow', patternType: 'literal', host: '*' } as const;
  return { ...rule, principal: `User:${user}`, operation, resourceType, resourceName };
}

describe('the console of a restricted user', { skip: skipReason }, () => {
  let nodes: InProcessNodes;
  let client: Client;
  let served: ConsoleClient;
  let page: ConsolePage;

  const shows = (text: string | RegExp) => page.page.locator('main').getByText(text).first().waitFor();
  const figure = (label: string) =>
    page.page.locator('.figures > div', { has: page.page.getByText(label, { exact: true }) });

  async function logIn(username: string): Promise<void> {
    await page.page.context().clearCookies();
    await page.open(served, '/');
    await page.logIn({ username, password });
  }

  async function visit(path: string, ...texts: readonly (string | RegExp)[]): Promise<void> {
    await page.open(served, path);
    for (const text of texts) await shows(text);
  }

  before(async () => {
    const opening = ConsolePage.open();
    nodes = await InProcessNodes.start({
      count: 3,
      config: (id, layout) => ({
        listeners: `SASL_PLAINTEXT://${layout.address(id)}`,
        'inter.broker.listener.name': 'SASL_PLAINTEXT',
        'sasl.enabled.mechanisms': 'PLAIN',
        'sasl.mechanism.inter.broker.protocol': 'PLAIN',
        'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required username="admin" password="${password}" ${USERS};`,
        'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
        'super.users': 'User:admin',
        'offsets.topic.num.partitions': '3',
        'transaction.state.log.num.partitions': '3',
      }),
    });
    page = await opening;
    client = new Client({ brokers: nodes.address(1), sasl: { mechanism: 'PLAIN', username: 'admin', password } });
    const admin = client.admin();
    await eventually(() => admin.createTopic({ name: 'payroll', partitions: 3, replicationFactor: 3 }));
    await admin.createTopic({ name: 'orders', partitions: 1, replicationFactor: 1 });
    await admin.createAcls([
      allow('ann', 'read', 'topic', 'orders'),
      allow('auditor', 'describe', 'cluster', 'kafka-cluster'),
      ...(['topic', 'group', 'transactionalId'] as const).map((type) => allow('auditor', 'describe', type, '*')),
    ]);
    await client.producer().sendAll(['orders', 'payroll'].map((topic) => ({ topic, partition: 0, value: 'a' })));
    await admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0n }]);
    await admin.commitGroupOffsets('salaries', [{ topic: 'payroll', partition: 0, offset: 0n }]);
    served = await openConsole({ bootstrapServers: nodes.address(1) }, join(projectRoot, 'dist', 'bundle', 'console'));
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await client?.close();
    await nodes?.close();
  });

  afterEach(() => page.checkFaults());

  it('does not say that hidden groups, queues or transactions do not exist', async () => {
    await logIn('ann');
    await shows('Lists and totals cover only the topics and groups that you have permission to see.');
    await figure('Lag').getByText('0 groups visible to you').waitFor();
    assert.equal(await figure('Lag').locator('.value').textContent(), '–');
    await visit('/topics/orders/consumers', COVERAGE, 'No group that you can see reads this topic');
    await visit('/groups', COVERAGE, 'No groups are visible to you');
    await visit('/queues', COVERAGE, 'No queues are visible to you');
    await visit('/transactions', COVERAGE, 'No transactions are visible to you');
    await visit('/topics?filter=payroll', COVERAGE, 'No topic that you can see matches');
    await page.page
      .getByRole('button', { name: /^Search/ })
      .last()
      .click();
    await page.page.getByRole('combobox').fill('billing');
    await page.page.getByText('No matching topics or groups are visible to you.').waitFor();
  });

  it('names the permissions that are missing, and calls no broker empty', async () => {
    const [orders] = await client.admin().describeTopics(['orders']);
    const other = nodes.ids.find((id) => id !== orders!.partitions[0]!.leader);
    const needed = 'Requires Describe permission on the cluster';
    await visit(`/brokers/${other}/partitions`, COVERAGE, 'The broker has no replicas that you can see');
    await visit(`/brokers/${other}`, COVERAGE, 'Among the replicas visible to you');
    await page.page.getByRole('region', { name: 'Disks' }).getByText(needed).waitFor();
    await visit('/topics/orders', needed, 'Requires DescribeConfigs permission on the topic');
    await page.open(served, '/');
    await page.page.getByRole('region', { name: 'Controllers' }).getByText(needed).waitFor();
  });

  it('says which permission a denied page requires', async () => {
    await client.admin().createAcls([allow('ann', 'describe', 'topic', 'catalog')]);
    await client.admin().createTopic({ name: 'catalog', partitions: 1 });
    await client.producer().send({ topic: 'catalog', value: 'a' });
    const pages = {
      'Describe permission on the cluster': ['/users', '/acls', '/mirrors', '/brokers'],
      'DescribeConfigs permission on the cluster': ['/quotas', '/clients'],
      'Describe permission on the topic': ['/topics/payroll'],
      'DescribeConfigs permission on the topic': ['/topics/orders/config'],
      'Read permission on the topic': ['/topics/catalog/records'],
      'Describe permission on the group': ['/groups/billing'],
    };
    for (const [permission, paths] of Object.entries(pages))
      for (const path of paths) await visit(path, `Ask an administrator for ${permission}.`);
  });

  it('does not say that a group is idle if its topics are hidden', async () => {
    await client.admin().createAcls([allow('ann', 'describe', 'group', 'salaries')]);
    await visit('/groups/salaries', COVERAGE, 'The group reads no topic that you can see');
  });

  it('has no caveats for a user who sees everything, until an ACL hides something', async () => {
    for (const user of ['admin', 'auditor']) {
      await logIn(user);
      await visit('/transactions', 'There are no transactions yet');
      assert.equal(await page.page.getByText(COVERAGE).count(), 0);
      await visit('/', 'Every partition has a leader', /^2 groups$/);
    }
    await client.admin().createAcls([{ ...allow('auditor', 'describe', 'group', 'billing'), permission: 'deny' }]);
    await visit('/topics/orders/consumers', 'Lists and totals cover only the groups that');
  });

  it('lists the ACLs of User:* with each user', async () => {
    await client.admin().createUsers([{ name: 'newcomer', password }]);
    await client.admin().createAcls([allow('*', 'write', 'topic', 'orders')]);
    await logIn('admin');
    await page.open(served, '/users');
    await page.row('newcomer').getByText('produce to orders (through User:*)').waitFor();
    await page.button('newcomer').click();
    await page.page.getByText('ACLs of all users (User:*)').waitFor();
    await page.page.getByText('Allowed: write on topic orders').waitFor();
  });
});
