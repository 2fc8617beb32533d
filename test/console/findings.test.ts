/** The console says what is wrong, once for each cause, and why a group lags. */

import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { startCluster, type TestCluster } from '../../src/testing/index.ts';
import type { GroupDetails } from '../../src/tools/console/api/api-types.ts';
import { type AnyConsole, ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { CountedTask, DEVICES } from './counted-task.ts';

describe('findings in a browser', { skip: skipReason }, () => {
  let cluster: TestCluster;
  let served: AnyConsole;
  let page: ConsolePage;
  let stopped = 3;

  before(async () => {
    const opening = ConsolePage.open();
    const topics = { orders: { partitions: 3, replicationFactor: 3, configs: { 'min.insync.replicas': '3' } } };
    cluster = await startCluster({ brokers: 3, config: { 'min.insync.replicas': 2 }, topics });
    const timestamp = Date.now() - 600_000;
    const partitions = [0, 1, 2].map((partition) => ({ topic: 'orders', partition }));
    const records = partitions.flatMap((each) => ['lamp', 'desk'].map((value) => ({ ...each, value, timestamp })));
    const client = cluster.client();
    await client.producer().sendAll(records);
    for (const group of ['billing', 'shipping'])
      await client.admin().commitGroupOffsets(
        group,
        partitions.map((each) => ({ ...each, offset: 0n })),
      );
    for await (const _ of client.consumer({ groupId: 'shipping', topics: ['orders'], autoCommit: false })) break;
    served = await serveConsoleOf(cluster.bootstrapServers);
    page = await opening;
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await cluster?.close();
  });

  afterEach(() => page.checkFaults());

  const reasons = {
    billing: 'This group has no running consumers.',
    shipping: /are up to .* behind on orders-0, orders-1/,
  };
  for (const device of DEVICES) {
    it(`shows why a group is lagging within two ${device} actions`, async () => {
      for (const [group, reason] of Object.entries(reasons)) {
        const task = await CountedTask.start(page, served, device);
        await task.activate(page.page.getByRole('link', { name: '2 groups' }));
        await task.activate(page.page.getByRole('link', { name: group }));
        await page.page.getByText(reason).waitFor();
        assert.equal(task.count, 2);
      }
      await page.photograph('slow-group');
    });
  }

  it('shows a single alert for a member that is stuck on several partitions', async () => {
    // A group counts as stuck only after minutes, so the test adds that to the response.
    const common = { topic: 'orders', offset: '0', seconds: 600, cause: 'record', member: 'm-1', isOnlySuspect: false };
    const stuckList = [0, 1, 2].map((partition) => ({ ...common, partition, record: 'key null, value "lamp"' }));
    await page.page.route('**/api/groups/shipping', async (route) => {
      await route.fulfill({
        json: {
          ...(await (await route.fetch()).json()),
          isStuck: true,
          stuckList,
          waitingList: [{ ...common, partition: 3 }],
        },
      });
    });
    await page.open(served, '/groups/shipping');
    await page.page.getByRole('alert').getByText('A single record can block').waitFor();
    assert.equal(await page.page.getByRole('alert').getByRole('link', { name: 'Offset' }).count(), 3);
    await page.page.getByRole('link', { name: 'Offset 0 of orders-3' }).waitFor();
    await page.photograph('stuck-member');
    await page.page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  it('hides the healthy status as soon as a health metric degrades, and reports a stopped broker as one finding', async () => {
    await page.open(served, '/');
    const allClear = page.page.getByText('No problems found.');
    await allClear.waitFor();
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await page.page.route('**/api/problems', (route) => released.then(() => route.continue()));
    await cluster.broker(3).stop();
    await page.page.getByText('Under-replicated partitions', { exact: true }).waitFor();
    assert.equal(await allClear.count(), 0);
    release();
    await page.page.getByRole('list', { name: 'Effects' }).getByText('than min.insync.replicas').waitFor();
    await page.page.getByRole('heading', { name: '1 finding', exact: true }).waitFor();
    await page.photograph('outage');
    await cluster.broker(3).start();
    await allClear.waitFor();
  });

  const run = async (...words: string[]): Promise<string> => {
    const { stdout, stderr } = await new SluiceCommand({ brokers: cluster.bootstrapServers }).run(words);
    return stdout + stderr;
  };

  it('explains the redrive group, and warns before it is reset or deleted', async () => {
    const id = 'emails.redrive';
    await cluster
      .client()
      .admin()
      .commitGroupOffsets(id, [{ topic: 'orders', partition: 0, offset: 1n }]);
    await page.open(served, '/groups');
    await page.row(id).getByText('Managed by Sluice').waitFor();
    assert.deepEqual((await page.row(id).locator('td').allTextContents()).slice(-2), ['–', '–']);
    await page.open(served, `/groups/${id}`);
    await page.page.getByText('Sluice manages this group.').waitFor();
    assert.equal(await page.page.getByText('This group has no running consumers').count(), 0);
    await page.photograph('redrive-group');
    for (const action of ['Reset offsets', 'Delete group']) {
      await page.button(action).click();
      await page.page.locator('dialog').getByText('runs finished jobs again').waitFor();
      await page.button('Cancel').click();
    }
    assert.match(await run('groups', 'reset-offsets', id, '--all-topics', '--to-earliest'), /runs finished jobs again/);
    assert.match(await run('groups', 'delete', id), /runs finished jobs again/);
  });

  it('suggests a filter expression when a field=value text search finds nothing', async () => {
    await cluster.client().producer().send({ topic: 'orders', value: '{"orderId":5}' });
    await page.open(served, '/topics/orders/records?text=orderId%3D5');
    await page.button('Use orderId == 5').click();
    await page.page.getByText('1 record', { exact: true }).waitFor();
  });

  it('shows the time zone of job timestamps', async () => {
    const { id } = await cluster.client().queue('mails').add({}, { delayMs: 3_600_000 });
    await page.open(served, `/queues/mails/job?id=${encodeURIComponent(id)}`);
    await page.page.getByText('Last queued').waitFor();
    assert.equal(await page.page.getByText(/:\d\d UTC/).count(), 2);
  });

  it('does not suggest skipping records while offset commits may be failing', async () => {
    const client = cluster.client();
    await client.admin().commitGroupOffsets('audit', [{ topic: 'orders', partition: 0, offset: 0n }]);
    const consumer = client.consumer({ groupId: 'audit', topics: ['orders'], autoCommit: false });
    await consumer[Symbol.asyncIterator]().next();
    const describeAudit = () => run('groups', 'describe', 'audit', '--stuck-after', '1ms');
    assert.match(await describeAudit(), /has been stuck/);
    await run('config', 'alter', 'topic', '__consumer_offsets', '--set', 'min.insync.replicas=3');
    const { coordinator } = (await (
      await page.page.request.get(`${served.url}/api/groups/audit`)
    ).json()) as GroupDetails;
    stopped = coordinator === 3 ? 2 : 3;
    await cluster.broker(stopped).stop();
    await page.open(served, '/groups/audit');
    await page.page.getByText('Commits can fail').waitFor();
    const output = await describeAudit();
    assert.match(output, /commits may fail/);
    assert.doesNotMatch(output, /has been stuck/);
  });

  it('warns before a reassignment drops replicas, and suggests a command that restores them', async () => {
    await page.open(served, '/brokers');
    await page.button('Move replicas').click();
    await page.field('Topic').fill('orders');
    await page.button('Continue').click();
    await page.page.getByText(`Broker ${stopped} is fenced`).waitFor();
    await page.page.getByText('To keep all replicas, start the fenced brokers first.').waitFor();
    await page.field('Replication factor').fill('1');
    await page.page.getByText('3 partitions will have only 1 replica').waitFor();
    await page.page.getByText('fewer than min.insync.replicas=3').waitFor();
    await page.photograph('move-drops-replicas');
    await cluster.broker(stopped).start();
    await cluster.client().admin().createTopic({ name: 'single', partitions: 1, replicationFactor: 1 });
    const repair = 'cluster rebalance --topic single --replication-factor 3 --execute';
    assert.match(await run('doctor'), new RegExp(repair));
    await run(...repair.split(' '), '--watch');
    assert.doesNotMatch(await run('doctor'), /only one replica/);
  });
});
