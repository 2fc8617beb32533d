/**
 * Takes the console screenshots in docs/images. A broker first serves a sample shop workload for the given number of
 * minutes (default 1), so that the metrics and charts show real measurements.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../../src/index.ts';
import { ConsolePage } from '../../test/harness/console/browser.ts';
import { startSluice } from '../../test/harness/sluice/sluice-process.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { unusedPorts } from '../../test/harness/system/ports.ts';

const RECORDS_PER_SECOND = { orders: 20, payments: 15, clicks: 120 };
const TICK_MS = 50;
/** The group `shipping` leaves time to cancel an order, so it always lags. */
const CANCELLATION_MS = 5000;

const durationMs = Number(process.argv[2] ?? 1) * 60_000;
const page = await ConsolePage.open();
const startedAt = Date.now();
const progress = (): number => (Date.now() - startedAt) / durationMs;
let isDone = false;

/** The load peaks in the middle and is steady at the end, because the displayed metrics lag the charts by a few seconds. */
function loadFactor(): number {
  return 1 + 1.5 * Math.exp(-(((progress() - 0.45) / 0.15) ** 2));
}

async function produce(client: Client, topic: string, perSecond: number): Promise<void> {
  const producer = client.producer();
  let [sent, due, last] = [0, 0, Date.now()];
  while (!isDone) {
    await sleep(TICK_MS);
    const now = Date.now();
    due += (perSecond * loadFactor() * (now - last)) / 1000;
    last = now;
    const records = Array.from({ length: Math.floor(due - sent) }, () => {
      const customer = `customer-${sent++ % 500}`;
      return { topic, key: customer, value: JSON.stringify({ customer, item: 'lamp', time: new Date(now) }) };
    });
    await producer.sendAll(records);
  }
}

async function consume(client: Client, groupId: string, topic: string, delayMs = 0): Promise<void> {
  const consumer = client.consumer({ groupId, topics: [topic], offsetReset: 'earliest', autoCommitIntervalMs: 250 });
  for await (const { timestamp } of consumer) {
    if (isDone) return;
    const waitMs = timestamp + delayMs - Date.now();
    if (waitMs > 0) await sleep(waitMs);
  }
}

/** The stack trace is made up, because a real one would show this machine's paths. */
async function addDeadJob(client: Client): Promise<void> {
  await using queue = client.queue<object>('invoices', { attempts: 3, backoff: 100 });
  void queue.process(() => {
    const error = new Error('the template "monthly" has no field "vatId"');
    const frames = ['fillTemplate (file:///app/templates.js:48:11)', 'render (file:///app/invoices.js:21:16)'];
    error.stack = [String(error), ...frames].join('\n    at ');
    throw error;
  });
  const invoice = { customer: 5, template: 'monthly', items: [{ sku: 'lamp', amount: 2 }], total: '118.00' };
  await queue.add(invoice, { id: 'invoice-4705', name: 'render' });
  while ((await queue.get('invoice-4705'))?.state !== 'dead') await sleep(TICK_MS);
}

const [httpPort] = await unusedPorts(1);
const url = `http://localhost:${httpPort}`;
const broker = await startSluice({ settings: { 'sluice.http.listener': `localhost:${httpPort}` } });
const client = new Client({ brokers: broker.bootstrap });
console.log(`The console is at ${url}.`);
await client.admin().createTopics(Object.keys(RECORDS_PER_SECOND).map((name) => ({ name, partitions: 3 })));
const producing = Object.entries(RECORDS_PER_SECOND).map(([topic, rate]) => produce(client, topic, rate));
const consuming = [consume(client, 'billing', 'payments'), consume(client, 'shipping', 'orders', CANCELLATION_MS)];
const save = (name: string) =>
  page.page.screenshot({ path: join(projectRoot, 'docs', 'images', `console-${name}.png`) });
// While the page is open, its charts get a data point every second.
await page.open({ url }, '/');
await sleep(startedAt + durationMs - Date.now());
await save('overview');
await page.open({ url }, '/topics/orders/records');
await page.row('lamp').nth(2).click();
await page.button('Copy record').waitFor();
await save('records');
await addDeadJob(client);
await page.open({ url }, '/queues/invoices/job?id=invoice-4705');
await page.button('Retry').waitFor();
await save('job');
await page[Symbol.asyncDispose]();

isDone = true;
await Promise.all(producing);
await client.close();
await Promise.all(consuming);
await broker.remove();
