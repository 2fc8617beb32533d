/** The defaults of `explore` keep passing the tests of correct services. This file uses only the API of 0.3.0. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { explore } from '../../../src/testing/index.ts';

for (const [design, onFailure] of [
  ['makes a best-effort call', () => undefined],
  ['dead-letters a record after a failed call', (client) => client.producer().send({ topic: 'failed', value: 'lamp' })],
] as const) {
  test(`a service that ${design} passes with the default options`, async (context) => {
    const warn = context.mock.method(console, 'warn');
    const { tried, unreached } = await explore({ topics: ['orders', 'failed'] }, async (cluster, run) => {
      let calls = 0;
      const server = createServer((_, response) => response.end(String(++calls)));
      context.after(() => server.close());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { host, port } = await run.proxy({ host: '127.0.0.1', port: server.address().port });
      const call = async () => (await fetch(`http://${host}:${port}/audit`, { method: 'POST' })).text();
      await run.start(() => {
        const client = cluster.client();
        const consumer = client.consumer({ groupId: 'billing', topics: ['orders'] });
        void consumer.run(() => call().catch(() => onFailure(client)), { retries: 0, onError: () => undefined });
        return { stop: () => client.close() };
      });
      await cluster.produce('orders', [{ value: 'lamp' }]);
      await cluster.waitForGroup('billing');
      assert.ok(calls > 0);
    });
    assert.ok(tried.some(({ type }) => type === 'crash-before-request'));
    assert.deepEqual([unreached, warn.mock.callCount()], [[], 0]);
  });
}
