/** Clients that send their metrics, and how to ask for them. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import type { MeasuredClient } from '../../src/server/broker/client-metrics/client-metrics.ts';
import type { Context } from '../harness/console/browser.ts';

function measured(clientId: string, metrics: Readonly<Record<string, number>>): MeasuredClient {
  const named = Object.entries(metrics).map(([name, value]): [string, number] => [`org.apache.kafka.${name}`, value]);
  const software = { name: 'apache-kafka-java', version: '4.0.0' };
  const about = { instanceId: `id-${clientId}`, address: '127.0.0.1', port: 1, software, measuredAt: Date.now() };
  return { ...about, clientId, metrics: new Map(named) };
}

const CLIENTS: readonly MeasuredClient[] = [
  measured('checkout', {
    'producer.request.latency.avg': 4,
    'producer.record.queue.time.avg': 2,
    'producer.produce.throttle.time.avg': 0,
    'producer.batch.size.avg': 9200,
    'producer.record.retry.rate': 0,
  }),
  measured('<b class=foreign>import</b>', {
    'producer.request.latency.avg': 12,
    'producer.record.queue.time.avg': 840,
    'producer.batch.size.avg': 16_300,
  }),
  measured('nightly', { 'producer.record.send.rate': 0, 'producer.record.retry.rate': 0 }),
  measured('invoices', {
    'consumer.poll.idle.ratio.avg': 0.03,
    'consumer.fetch.manager.fetch.latency.avg': 8,
    'consumer.fetch.manager.records.lag.max': 12_400,
  }),
];

export function testClients(context: Context): void {
  it('explains how to subscribe to client metrics, and then lists client bottlenecks, slowest first', async () => {
    const { served, page } = context();
    await page.open(served, '/clients');
    const command = (await page.page.locator('.command pre').textContent()) ?? '';
    assert.match(command, /^sluice config alter client-metrics all --set metrics=org\.apache\.kafka\.producer\.,/);
    served.measured.push(...CLIENTS);
    await page.open(served, '/clients');
    const producers = page.page.getByRole('table', { name: 'Producers' }).locator('tbody tr');
    await producers.first().waitFor();
    await page.photograph('clients');
    const texts = await producers.allTextContents();
    assert.match(texts[0]!, /<b class=foreign>import<\/b>Records wait 840 ms before they are sent/);
    assert.match(texts[1]!, /checkoutNo bottleneck found/);
    assert.match(texts[2]!, /nightlyIdle: no records were sent/);
    assert.equal(await page.page.locator('.foreign').count(), 0);
    await page.row('invoices').getByText('Busy processing records 97 % of the time').waitFor();
  });
}
