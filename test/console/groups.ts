/** Groups: their lag, and the reset of their offsets. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Client } from '../../src/client/public/client.ts';
import type { Context } from '../harness/console/browser.ts';

async function groupNames(client: Client): Promise<string[]> {
  return (await client.admin().listGroups()).map(({ id }) => id);
}

export function testGroups(context: Context): void {
  it('lists groups, and filters them by the topics that they read', async () => {
    const { served, page } = context();
    await page.open(served, '/groups');
    await page.row('billing').getByText('Empty').waitFor();
    await page.photograph('groups');
    await page.field('Filter by group or topic').fill('payments');
    await page.row('billing').waitFor({ state: 'detached' });
    assert.equal(await page.page.locator('tbody tr').count(), 1);
    assert.equal(page.view, '/groups?filter=payments');
    await page.page.getByRole('link', { name: 'stock' }).click();
    await page.page.getByRole('heading', { name: 'stock' }).waitFor();
    assert.equal(page.view, '/groups/stock');
  });

  it('previews an offset reset before applying it', async () => {
    const { served, page } = context();
    await page.open(served, '/groups/shipping');
    await page.row('orders').first().waitFor();
    await page.photograph('group');
    await page.button('Reset offsets').click();
    const dialog = page.page.locator('dialog');
    await dialog.getByLabel('Continue at').selectOption('offset');
    await dialog.getByLabel('Offset', { exact: true }).fill('8');
    await dialog.getByLabel('Topic', { exact: true }).selectOption('orders');
    await dialog.getByLabel('Partitions', { exact: true }).fill('0');
    await dialog.locator('.plan[aria-busy=false]').getByText('in 1 partition.').waitFor();
    await dialog.getByText('The consumers will read 12 records again.').waitFor();
    const before = await served.client.admin().groupOffsets('shipping');
    assert.deepEqual(
      before.map(({ offset }) => offset),
      [20n],
    );
    const command = await page.apply('Reset offsets');
    assert.match(command, /^sluice groups reset-offsets shipping --topic orders:0 --to-offset 8 --execute --brokers /);
    const after = await served.client.admin().groupOffsets('shipping');
    assert.deepEqual(
      after.map(({ offset }) => offset),
      [8n],
    );
  });

  it('deletes a group only after its name is typed', async () => {
    const { served, page } = context();
    await page.open(served, '/groups/stock');
    await page.button('Delete group').click();
    const confirm = page.page.locator('dialog').getByRole('button', { name: 'Delete group' });
    assert.ok(await confirm.isDisabled());
    await page.field('Type "stock" to confirm').fill('stock');
    assert.match(await page.apply('Delete group'), /^sluice groups delete stock --brokers /);
    await page.page.getByRole('heading', { name: 'Groups' }).waitFor();
    assert.ok(!(await groupNames(served.client)).includes('stock'));
  });
}

export function testRebalances(context: Context): void {
  it('shows why a group last rebalanced', async () => {
    const { served, page } = context();
    await using consumer = served.client.consumer({ groupId: 'restless', topics: ['orders'], offsetReset: 'earliest' });
    await consumer[Symbol.asyncIterator]().next();
    await page.open(served, '/groups/restless');
    await page.page.getByText(/: member \S+ joined/).waitFor();
  });
}

export function testGroupTabs(context: Context): void {
  it('shows the members of a group with their partitions', async () => {
    const { served, page } = context();
    await using consumer = served.client.consumer({ groupId: 'packing', topics: ['orders'], offsetReset: 'earliest' });
    for await (const _ of consumer) break;
    const [member] = (await served.client.admin().describeGroup('packing')).members;
    await page.open(served, '/groups/packing');
    await page.page.getByRole('link', { name: 'Members' }).click();
    const row = page.page.getByRole('table', { name: 'Members' }).locator('tbody tr');
    await row.getByText(member!.id).waitFor();
    const [, host, partitions] = await row.locator('td').allTextContents();
    assert.equal(host, member!.host.replace('/', ''));
    assert.match(partitions!, /^orders 0.2$/);
    await consumer.close();
    await page.page.reload();
    await page.page.getByRole('heading', { name: 'The group has no members' }).waitFor();
  });

  it('offers to skip the record at which a group is stuck', async () => {
    const { served, page } = context();
    const admin = served.client.admin();
    await admin.createTopic({ name: 'letters', partitions: 1 });
    await using producer = served.client.producer();
    await producer.send({ topic: 'letters', value: Buffer.from('torn') });
    await admin.commitGroupOffsets('sorting', [{ topic: 'letters', partition: 0, offset: 0n }]);
    // A group counts as stuck only after minutes, so the test adds that to the response.
    const stuck = {
      topic: 'letters',
      partition: 0,
      offset: '0',
      seconds: 600,
      cause: 'record',
      isOnlySuspect: true,
      message: 'value "torn"',
    };
    await page.page.route('**/api/groups/sorting', async (route) => {
      const details = await (await route.fetch()).json();
      await route.fulfill({ json: { ...details, isStuck: true, stuckList: [stuck] } });
    });
    await page.open(served, '/groups/sorting');
    await page.page.getByText('Stuck', { exact: true }).waitFor();
    assert.equal(await page.button('Skip record').count(), 0);
    await page.page.getByLabel('log shows a failure').check();
    await page.photograph('stuck-group');
    await page.button('Skip record').click();
    assert.match(
      await page.apply('Skip record'),
      /^sluice groups skip sorting --topic letters:0 --offset 0 --execute /,
    );
    assert.equal((await admin.groupOffsets('sorting'))[0]!.offset, 1n);
    await page.page.unrouteAll({ behavior: 'ignoreErrors' });
    await admin.deleteGroups(['sorting']);
    await admin.deleteTopic('letters');
  });

  it('changes a group config', async () => {
    const { served, page } = context();
    const config = 'consumer.session.timeout.ms';
    await page.open(served, '/groups/billing/config');
    await page.button(config).click();
    await page.field('Value').fill('50000');
    assert.match(await page.apply('Save'), /^sluice config alter group billing --set consumer\S+=50000 /);
    const [group] = await served.client
      .admin()
      .describeConfigs([{ type: 'group', name: 'billing', options: [config] }]);
    assert.equal(group?.entries[0]?.value, '50000');
    await page.field('Only changed').check();
    await page.button('consumer.heartbeat.interval.ms').waitFor({ state: 'detached' });
    await page.button(config).waitFor();
  });
}

export function testResetTargets(context: Context): void {
  it('resets offsets to the end, by a number of records, to a time and to the oldest record', async () => {
    const { served, page } = context();
    const [admin, topic] = [served.client.admin(), 'rewound'];
    await admin.createTopic({ name: topic, configs: { 'retention.ms': '-1' } });
    const times = [0, 1, 2, 3, 4].map((minute) => new Date(2024, 0, 15, 12, minute).getTime());
    await served.client.producer().sendAll(times.map((timestamp) => ({ topic, value: 'x', timestamp })));
    await admin.commitGroupOffsets('rewinding', [{ topic, partition: 0, offset: 2n }]);
    await page.open(served, '/groups/rewinding');
    const reset = async (target: string, preview: string, fields: Readonly<Record<string, string>> = {}) => {
      await page.button('Reset offsets').click();
      await page.field('Continue at').selectOption(target);
      for (const [label, text] of Object.entries(fields)) await page.field(label).fill(text);
      await page.page.getByText(`The consumers will ${preview}.`).waitFor();
      await page.apply('Reset offsets');
      return (await admin.groupOffsets('rewinding'))[0]?.offset;
    };
    assert.equal(await reset('latest', 'skip 3 records'), 5n);
    assert.equal(await reset('shift', 'read 2 records again', { Records: '-2' }), 3n);
    assert.equal(await reset('time', 'read 2 records again', { Time: '2024-01-15T12:01' }), 1n);
    assert.equal(await reset('earliest', 'read 1 record again'), 0n);
  });
}
