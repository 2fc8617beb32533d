/** The console says what is wrong, once for each cause, and why a group lags. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { startCluster, type TestCluster } from '../../src/testing/index.ts';
import { type AnyConsole, ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { CountedTask, DEVICES } from './counted-task.ts';

describe('findings in a browser', { skip: skipReason }, () => {
  let cluster: TestCluster;
  let served: AnyConsole;
  let page: ConsolePage;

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

  const reasons = { billing: 'No consumer of this group runs.', shipping: /are up to .* behind in orders-0, orders-1/ };
  for (const device of DEVICES) {
    it(`shows why a group lags after two actions with the ${device}`, async () => {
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

  it('shows a member that is stuck in several partitions once', async () => {
    // A group counts as stuck only after minutes, so the test adds that to the response.
    const common = { topic: 'orders', offset: '0', seconds: 600, cause: 'record', member: 'm-1', isOnlySuspect: false };
    const stuckList = [0, 1, 2].map((partition) => ({ ...common, partition, record: 'key null, value "lamp"' }));
    await page.page.route('**/api/groups/shipping', async (route) => {
      await route.fulfill({ json: { ...(await (await route.fetch()).json()), isStuck: true, stuckList } });
    });
    await page.open(served, '/groups/shipping');
    await page.page.getByRole('alert').getByText('Skip only a record that the log').waitFor();
    assert.equal(await page.page.getByRole('alert').getByRole('link').count(), 3);
    await page.photograph('stuck-member');
    await page.page.unrouteAll({ behavior: 'ignoreErrors' });
  });

  it('takes back the all-clear with the first bad figure, and shows a stopped broker as one finding', async () => {
    await page.open(served, '/');
    const allClear = page.page.getByText('No problems found.');
    await allClear.waitFor();
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => (release = resolve));
    await page.page.route('**/api/problems', (route) => released.then(() => route.continue()));
    await cluster.broker(3).stop();
    await page.page.getByText('Partitions with missing replicas').waitFor();
    assert.equal(await allClear.count(), 0);
    release();
    await page.page.getByRole('list', { name: 'Effects' }).getByText('than min.insync.replicas').waitFor();
    await page.page.getByRole('heading', { name: '1 finding', exact: true }).waitFor();
    await page.photograph('outage');
    await cluster.broker(3).start();
    await allClear.waitFor();
  });
});
