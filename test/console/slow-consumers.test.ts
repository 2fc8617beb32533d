/** Pages do not make a healthy queue or a healthy broker look slow. */
import assert from 'node:assert/strict';
import { after, afterEach, before, describe, it } from 'node:test';
import { Client } from '../../src/client/public/client.ts';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { DELIVER_AT_HEADER } from '../../src/common/records/delivery-time.ts';
import type { GroupDetails, GroupSummary } from '../../src/tools/console/api/api-types.ts';
import { type AnyConsole, ConsolePage, serveConsoleOf, skipReason } from '../harness/console/browser.ts';
import { consoleAt } from '../harness/console/console-client.ts';
import { InProcessNodes } from '../harness/sluice/in-process-nodes.ts';

const HOUR_MS = 3_600_000;

describe('consumers that seem slow', { skip: skipReason }, () => {
  let nodes: InProcessNodes;
  let served: AnyConsole;
  let page: ConsolePage;

  before(async () => {
    [nodes, page] = await Promise.all([InProcessNodes.start(), ConsolePage.open()]);
    served = await serveConsoleOf(nodes.address(1));
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await nodes?.close();
  });

  afterEach(() => page.checkFaults());

  it("a group's oldest job is not one that is delayed", async () => {
    const { promise: released, resolve: release } = Promise.withResolvers<void>();
    await served.client.admin().createQueue('reports', { partitions: 1 });
    await using queue = served.client.queue<string>('reports');
    const producer = served.client.producer();
    const due = { [DELIVER_AT_HEADER]: String(Date.now() + 24 * HOUR_MS) };
    await producer.send({ topic: 'reports', value: '"later"', timestamp: Date.now() - 9 * HOUR_MS, headers: due });
    await producer.send({ topic: 'reports', value: '"now"', timestamp: Date.now() - 2.5 * HOUR_MS });
    void queue.process(() => released);
    try {
      await eventually(async () => {
        const api = consoleAt(served.url);
        const [listed] = await api.call<GroupSummary[]>('GET', '/api/groups');
        const described = await api.call<GroupDetails>('GET', '/api/groups/reports');
        assert.deepEqual(
          [listed!, described].map(({ lagSeconds }) => Math.floor(lagSeconds! / 3600)),
          [2, 2],
        );
      });
      await page.open(served, '/groups/reports');
      await page.page.locator('.figures > div', { hasText: 'Oldest job' }).getByText(/^2\sh/).waitFor();
    } finally {
      release();
    }
  });

  for (const order of ['partition', 'key'] as const) {
    it(`Clients suspects a hung handler that runs concurrently by ${order}`, async () => {
      const { promise: released, resolve: release } = Promise.withResolvers<void>();
      const admin = served.client.admin();
      const set = { metrics: 'org.apache.kafka.consumer.', 'interval.ms': '1000' };
      await admin.alterConfigs([{ type: 'client-metrics', name: 'all', set }]);
      await admin.createTopic({ name: order, partitions: 2 });
      await using client = new Client({ brokers: nodes.address(1), clientId: `by-${order}` });
      await client.producer().sendAll(Array.from({ length: 3000 }, () => ({ topic: order, key: 'k', value: 'v' })));
      const consumer = client.consumer({ groupId: order, topics: [order], offsetReset: 'earliest' });
      void consumer.run(() => released, { concurrency: 4, order });
      try {
        await page.open(served, '/clients');
        await page.row(`by-${order}`).getByText('Check for a hung handler').waitFor();
      } finally {
        release();
      }
    });
  }
});
