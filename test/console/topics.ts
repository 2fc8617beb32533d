/** The list of topics, and all that changes a topic. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { Route } from 'playwright-core';
import type { Client } from '../../src/client/public/client.ts';
import type { Context } from '../harness/console/browser.ts';

async function configOf(client: Client, topic: string, config: string): Promise<string | null | undefined> {
  const [described] = await client.admin().describeConfigs([{ type: 'topic', name: topic, options: [config] }]);
  return described?.entries.find(({ name }) => name === config)?.value;
}

async function topicNames(client: Client): Promise<string[]> {
  return (await client.admin().listTopics()).map(({ name }) => name);
}

export function testTopicList(context: Context): void {
  it('lists topics, and filters them by name', async () => {
    const { served, page } = context();
    await page.open(served, '/topics');
    await page.row('payments').waitFor();
    const cells = await page.row('orders').locator('td').allTextContents();
    assert.deepEqual(cells.slice(0, 4), ['orders', '3', '1', '300']);
    await page.photograph('topics');
    await page.field('Filter by name').fill('ock');
    await page.row('payments').waitFor({ state: 'detached' });
    assert.equal(await page.page.locator('tbody tr').count(), 1);
    assert.equal(page.view, '/topics?filter=ock');
  });

  it('creates a topic', async () => {
    const { served, page } = context();
    await page.open(served, '/topics');
    await page.button('Create topic').click();
    await page.field('Name').fill('not valid');
    await page.page.getByText('Use at most 249 letters').waitFor();
    await page.field('Name').fill('invoices');
    await page.field('Partitions').fill('2');
    await page.field('Old records').selectOption('compact');
    await page.field('Other configs').fill('retention.ms=86400000');
    const command = await page.apply('Create topic');
    const configs = '--config cleanup.policy=compact --config retention.ms=86400000';
    const { bootstrapServers } = served.broker;
    assert.equal(command, `sluice topics create invoices --partitions 2 ${configs} --brokers ${bootstrapServers}`);
    await page.row('invoices').waitFor();
    const [created] = await served.client.admin().describeTopics(['invoices']);
    assert.equal(created?.partitions.length, 2);
    assert.equal(await configOf(served.client, 'invoices', 'cleanup.policy'), 'compact');
    assert.equal(await configOf(served.client, 'invoices', 'retention.ms'), '86400000');
  });
}

export function testTopicChanges(context: Context): void {
  it('changes a config and resets it', async () => {
    const { served, page } = context();
    await page.open(served, '/topics/payments/config');
    await page.button('segment.bytes').click();
    await page.field('Value').fill('33554432');
    await page.page.getByText('32 MiB').waitFor();
    const command = await page.apply('Save');
    assert.match(command, /^sluice config alter topic payments --set segment\.bytes=33554432 --brokers /);
    assert.equal(await configOf(served.client, 'payments', 'segment.bytes'), '33554432');
    await page.row('segment.bytes').getByText('topic').waitFor();
    await page.button('segment.bytes').click();
    await page.field('Use the default').check();
    await page.apply('Save');
    assert.equal(await configOf(served.client, 'payments', 'segment.bytes'), '1073741824');
  });

  it('warns that restoring the default retention deletes records, and disables saving until the preview has loaded', async () => {
    const { served, page } = context();
    await served.client.admin().createTopic({ name: 'chronicle', configs: { 'retention.ms': '-1' } });
    await served.client.producer().send({ topic: 'chronicle', value: 'x', timestamp: Date.now() - 30 * 86_400_000 });
    await page.open(served, '/topics/chronicle/config');
    await page.button('retention.ms').click();
    const { promise: held, resolve: onRequest } = Promise.withResolvers<Route>();
    await page.page.route('**/api/plans/**', (route) => onRequest(route));
    await page.field('Use the default').check();
    const request = await held;
    assert.ok(await page.button('Save').isDisabled());
    await request.abort();
    await page.page.unroute('**/api/plans/**');
    await page.page.getByText('The change could not be previewed.').waitFor();
    assert.ok(await page.button('Save').isEnabled());
    await page.button('Check again').click();
    await page.page.getByText('records older than 7 days will be deleted (before: no limit)').waitFor();
    await page.page.getByRole('cell', { name: 'up to 1 older than 7 days' }).waitFor();
    await page.photograph('config-plan');
    await page.apply('Save');
    assert.equal(await configOf(served.client, 'chronicle', 'retention.ms'), '604800000');
    await served.client.admin().deleteTopic('chronicle');
  });

  it('adds partitions', async () => {
    const { served, page } = context();
    await page.open(served, '/topics/clicks');
    await page.otherAction('Add partitions');
    await page.field('Partitions').fill('8');
    await page.apply('Add partitions');
    const [topic] = await served.client.admin().describeTopics(['clicks']);
    assert.equal(topic?.partitions.length, 8);
  });

  it('deletes a topic only after its name is typed', async () => {
    const { served, page } = context();
    await served.client.admin().createTopic({ name: 'obsolete' });
    await page.open(served, '/topics/obsolete');
    await page.otherAction('Delete topic');
    const confirm = page.page.locator('dialog').getByRole('button', { name: 'Delete topic' });
    assert.ok(await confirm.isDisabled());
    assert.ok((await topicNames(served.client)).includes('obsolete'));
    await page.field('Type "obsolete" to confirm').fill('obsolete');
    assert.match(await page.apply('Delete topic'), /^sluice topics delete obsolete --brokers /);
    await page.page.getByRole('heading', { name: 'Topics' }).waitFor();
    assert.equal(page.view, '/topics');
    assert.ok(!(await topicNames(served.client)).includes('obsolete'));
  });
}

export function testRecordDeletion(context: Context): void {
  it('deletes all records of a topic, and keeps the topic', async () => {
    const { served, page } = context();
    await served.client.admin().createTopic({ name: 'drafts', partitions: 2 });
    await served.client.producer().sendAll([0, 1].map((partition) => ({ topic: 'drafts', partition, value: 'x' })));
    await page.open(served, '/topics/drafts/records');
    await page.otherAction('Delete all records');
    await page.page.getByText('That is up to 2 records').waitFor();
    assert.ok(await page.button('Delete records').isDisabled());
    await page.field('Type "drafts" to confirm').fill('drafts');
    assert.match(await page.apply('Delete records'), /^sluice topics delete-records drafts --before end --brokers /);
    await page.page.getByRole('heading', { name: 'No records found' }).waitFor();
    assert.deepEqual(await served.broker.records('drafts'), []);
  });
}
