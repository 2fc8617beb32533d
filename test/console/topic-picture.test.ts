/** The picture of a topic, on three brokers with logins, ACLs and a bucket, while clients write and read. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, afterEach, before, describe, it } from 'node:test';
import { Cluster } from '../../src/client/cluster/cluster.ts';
import type { Client } from '../../src/client/public/client.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { SLUICE_VERSION } from '../../src/common/base/version.ts';
import { sluiceQuery } from '../../src/common/protocol/apis/sluice-query.ts';
import { ErrorCode } from '../../src/common/protocol/error-codes.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { startCluster, type TestCluster } from '../../src/testing/index.ts';
import type { TopicPicture } from '../../src/tools/console/api/picture/picture-types.ts';
import { outlinesFromOffsets, readOutlines } from '../../src/tools/inspect/cluster/read-outlines.ts';
import { ConsolePage, skipReason } from '../harness/console/browser.ts';
import { type ConsoleClient, openConsole } from '../harness/console/console-client.ts';
import { projectRoot } from '../harness/system/paths.ts';

const PAGES = join(projectRoot, 'dist', 'bundle', 'console');
const LAPTOP = { width: 1366, height: 657 };
const PHONE = { width: 390, height: 844 };
const PASSWORD = 'secret';
/** About 345 fit into a segment. */
const VALUE = JSON.stringify({ note: 'x'.repeat(3000) });
const ORDERS = { 'remote.storage.enable': 'true', 'segment.bytes': '1048576', 'local.retention.bytes': '1800000' };
const VIEWER = [
  { resourceType: 'topic', resourceName: 'orders', operation: 'describe' },
  { resourceType: 'group', resourceName: 'billing', operation: 'describe' },
] as const;

describe('the partition diagram of a topic', { skip: skipReason }, () => {
  const store = makeTemporaryDirectory('sluice-picture');
  let cluster: TestCluster;
  let client: Client;
  let served: ConsoleClient;
  let page: ConsolePage;

  const optionsOf = (username: string) => ({
    bootstrapServers: cluster.bootstrapServers,
    sasl: { mechanism: 'PLAIN', username, password: PASSWORD } as const,
  });
  const partition = (number: number) => page.page.getByRole('listitem', { name: `Partition ${number}`, exact: true });
  const lane = (number: number, name: string) => partition(number).locator('.lane', { hasText: name });
  const commit = (group: string, topic: string, offsets: Record<number, number>) =>
    client.admin().commitGroupOffsets(
      group,
      Object.entries(offsets).map(([at, offset]) => ({ topic, partition: Number(at), offset: BigInt(offset) })),
    );

  async function send(topic: string, partition: number, batches: number): Promise<void> {
    await using producer = client.producer({ compression: 'none' });
    for (let batch = 0; batch < batches; batch++) {
      await producer.sendAll(Array.from({ length: 100 }, () => ({ topic, partition, value: VALUE })));
    }
  }

  /** Also checks that the view fits on a phone. */
  async function photograph(name: string): Promise<void> {
    await page.photograph(name);
    await page.page.setViewportSize(PHONE);
    assert.equal(await page.page.evaluate('document.documentElement.scrollWidth'), PHONE.width);
    await page.screenshot(`${name}-phone`);
    await page.page.setViewportSize(LAPTOP);
  }

  before(async () => {
    cluster = await startCluster({
      brokers: 3,
      users: { admin: PASSWORD, viewer: { password: PASSWORD, acls: VIEWER } },
      topics: { orders: { partitions: 3, replicationFactor: 3, configs: ORDERS }, audit: { assignments: [[3], [1]] } },
      config: {
        'sluice.remote.storage.url': `file://${store}`,
        'remote.log.manager.task.interval.ms': '100',
        'log.retention.check.interval.ms': '100',
        'log.initial.task.delay.ms': '0',
        'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
      },
    });
    client = cluster.client({ user: 'admin' });
    await Promise.all([send('orders', 0, 14), send('orders', 1, 8), send('orders', 2, 2), send('audit', 1, 1)]);
    await commit('billing', 'orders', { 0: 1000, 1: 800, 2: 50 });
    await commit('shipping', 'orders', { 0: 250, 1: 600, 2: 200 });
    served = await openConsole(optionsOf('admin'), PAGES, { version: SLUICE_VERSION });
    page = await ConsolePage.open();
    await page.page.setViewportSize(LAPTOP);
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await cluster?.close();
    rmSync(store, { recursive: true, force: true });
  });

  afterEach(() => page.checkFaults());

  it('draws segments, tiered storage, replicas and groups, and updates them live', async () => {
    await page.open(served, '/topics/orders/partitions');
    await lane(0, 'leader').getByText('Offsets 0–1,399').waitFor();
    await lane(0, 'leader').locator('.bucket').waitFor();
    await partition(1).getByText('3 segments').waitFor();
    const { partitions } = await served.call<TopicPicture>('GET', '/api/topics/orders/picture');
    const [, second = 0, active = 0] = partitions[1]!.log!.segments!.starts;
    const cuts = [second, active].map((offset) => `M${(offset / 8).toFixed(2)} 0v1`);
    assert.equal(await lane(1, 'leader').locator('path').getAttribute('d'), cuts.join(''));
    await lane(1, 'Bucket')
      .getByText(`Offsets 0–${active - 1}`)
      .waitFor();
    assert.equal(await partition(0).getByText('In sync', { exact: true }).count(), 2);
    await lane(0, 'billing').getByText('At 1,000, lag 400').waitFor();
    await lane(1, 'billing').getByText('Caught up').waitFor();
    await photograph('picture');
    await send('orders', 2, 1);
    await commit('billing', 'orders', { 2: 120 });
    await lane(2, 'billing').getByText('At 120, lag 180').waitFor();
    await page.page.getByText('How to read this').click();
    await page.page.getByText('Consumers read only up to it').waitFor();
    await page.screenshot('picture-explained');
  });

  it('opens the records at a clicked offset, at a group position, and with the keyboard', async () => {
    const bar = lane(1, 'leader').getByRole('link');
    await page.open(served, '/topics/orders/partitions');
    await bar.click();
    const offset = Number(/^\/topics\/orders\/records\?partition=1&from=offset(?::|%3A)(\d+)$/.exec(page.view)?.[1]);
    assert.ok(Math.abs(offset - 400) < 5, page.view);
    await page.row(String(offset)).first().waitFor();
    await page.page.goBack();
    await lane(0, 'shipping').locator('.waiting').click();
    assert.match(page.view, /partition=0&from=offset(:|%3A)250$/);
    await page.page.goBack();
    for (const key of ['Home', 'ArrowRight', 'ArrowRight', 'Enter']) await bar.press(key);
    assert.match(page.view, /partition=1&from=offset(:|%3A)80$/);
  });

  it('gets the same offsets, without segments, using only standard Kafka requests', async () => {
    await using connection = new Cluster(optionsOf('viewer'));
    const { partitions } = await connection.topic('orders');
    await eventually(async () => {
      const outlines = await readOutlines(connection, 'orders', partitions);
      assert.deepEqual(
        await outlinesFromOffsets(connection, 'orders', partitions),
        partitions.map((each) => ({
          ...outlines.get(each.partition),
          segmentCount: 0,
          segmentStarts: [],
          segmentBytes: [],
        })),
      );
    });
  });

  it('shows a user only the topics and groups that they may describe', async () => {
    await using viewer = await openConsole(optionsOf('viewer'), PAGES);
    await eventually(async () => {
      const { groups, partitions } = await viewer.call<TopicPicture>('GET', '/api/topics/orders/picture');
      assert.deepEqual(groups, ['billing']);
      assert.deepEqual(partitions[0]!.places, [{ group: 'billing', isQueue: false, offset: 1000, lag: 400 }]);
      assert.equal(partitions[1]!.log?.segments?.count, 3);
    });
    const hidden = await viewer.call<TopicPicture>('GET', '/api/topics/orders/picture?group=shipping');
    assert.deepEqual(hidden.partitions[0]!.places, []);
    assert.equal(await viewer.failure('GET', '/api/topics/audit/picture'), 'TOPIC_AUTHORIZATION_FAILED');
    await using connections = new Cluster(optionsOf('viewer'));
    const connection = await connections.connection('any');
    const errorOf = async (outlineTopic: string, count: number) =>
      (await connection.request(sluiceQuery, { outlineTopic, outlinePartitions: Array(count).fill(1) })).errorCode;
    assert.equal(await errorOf('audit', 1), ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    assert.equal(await errorOf('orders', 101), ErrorCode.INVALID_REQUEST);
  });

  it('moves a partition', async () => {
    await page.open(served, '/topics/audit/partitions');
    await page.button('Move partition 1').click();
    await page.page.getByRole('checkbox', { name: /^3 / }).uncheck();
    await page.page.getByText('This will reassign 1 partition').waitFor();
    await page.screenshot('picture-move');
    assert.match(await page.apply('Move replicas'), /sluice /);
    await lane(1, 'Broker 2, leader').getByText('Offsets 0–99').waitFor();
  });

  it('labels a queue topic, and draws its unfinished jobs', async () => {
    await using queue = client.queue('mails');
    await queue.add({ to: 'first' });
    await using worker = client.queue('mails');
    const working = worker.process(() => undefined);
    await cluster.waitForQueue('mails');
    await worker.close();
    await working;
    for (const to of ['a', 'b', 'c']) await queue.add({ to });
    await page.open(served, '/topics/mails/partitions');
    await page.page.getByText(/This topic is a queue.* See the jobs of mails/).waitFor();
    await lane(0, 'mails').getByText('3 unfinished').waitFor();
    await photograph('picture-queue');
  });

  it('labels a mirrored topic', async () => {
    await using source = await startCluster({ topics: ['copied'] });
    await client.admin().createMirror({ name: 'move', from: source.bootstrapServers, topics: ['copied'] });
    await eventually(() => served.call('GET', '/api/topics/copied'));
    await page.open(served, '/topics/copied');
    await page.page.getByText('The mirror move copies this topic').waitFor();
  });

  it('shows a replica that falls behind, and a partition without a leader', async () => {
    await cluster.broker(3).stop();
    await send('orders', 0, 2);
    await page.open(served, '/topics/orders/partitions');
    await lane(0, 'Broker 3').getByText('Not in sync').waitFor();
    await lane(0, 'billing').getByText('lag 600').waitFor();
    await photograph('picture-outage');
    await page.open(served, '/topics/audit/partitions?order=problems');
    await partition(0).getByText('No leader').waitFor();
    await photograph('picture-no-leader');
    await cluster.broker(3).start();
    await lane(0, 'Broker 3, leader').getByText('Empty').waitFor();
  });

  it('paginates a thousand partitions, and finds the lagging one', async () => {
    await client.admin().createTopic({ name: 'clicks', partitions: 1000, replicationFactor: 1 });
    await send('clicks', 777, 1);
    for (const group of 'abcdefgh') await commit(`team-${group}`, 'clicks', { 0: 0, 777: 40 });
    await page.open(served, '/topics/clicks/partitions');
    await page.page.getByText('Showing 6 of 8 groups').waitFor();
    assert.equal(await page.page.locator('.partitions > li').count(), 25);
    await page.field('Shown').selectOption('40');
    await partition(999).waitFor();
    await page.field('Order').selectOption('lag');
    await page.field('Group').selectOption('team-h');
    await page.page
      .locator('.partitions > li')
      .first()
      .locator('.lane', { hasText: 'team-h' })
      .getByText('At 40, lag 60')
      .waitFor();
    await photograph('picture-large');
    const { text } = await served.send('GET', '/api/topics/clicks/picture');
    assert.ok(text.length < 10_000, `${text.length} bytes`);
    assert.equal(await served.failure('GET', '/api/topics/clicks/picture?page=0'), 'INVALID_REQUEST');
  });
});
