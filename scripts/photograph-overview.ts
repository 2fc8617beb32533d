/**
 * Takes the picture of the console in the README. A broker serves the load of an example shop for some minutes (the
 * argument; by default 60, the width of a chart), so the figures and the charts both show what it has measured.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from '../src/index.ts';
import { ConsolePage } from '../test/harness/console/browser.ts';
import { startSluice } from '../test/harness/sluice/sluice-process.ts';
import { projectRoot } from '../test/harness/system/paths.ts';
import { unusedPorts } from '../test/harness/system/ports.ts';

const RECORDS_PER_SECOND = { orders: 20, payments: 15, clicks: 120 };
const TICK_MS = 250;
/** The group `shipping` leaves time to cancel an order, so it always lags. */
const CANCELLATION_MS = 30_000;

const durationMs = Number(process.argv[2] ?? 60) * 60_000;
const startedAt = Date.now();
const progress = (): number => (Date.now() - startedAt) / durationMs;
let isDone = false;

/** One peak in the middle. The end is steady, because the figures cover the last seconds and the charts the last minute. */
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

const [httpPort] = await unusedPorts(1);
const url = `http://localhost:${httpPort}`;
const broker = await startSluice({ settings: { 'sluice.http.listener': `localhost:${httpPort}` } });
const client = new Client({ brokers: broker.bootstrap });
console.log(`The console is at ${url}.`);
await client.admin().createTopics(Object.keys(RECORDS_PER_SECOND).map((name) => ({ name, partitions: 3 })));
const producing = Object.entries(RECORDS_PER_SECOND).map(([topic, rate]) => produce(client, topic, rate));
const consuming = [consume(client, 'billing', 'payments'), consume(client, 'shipping', 'orders', CANCELLATION_MS)];
await sleep(durationMs);

const page = await ConsolePage.open();
// The console needs two measurements for a rate.
const rate = page.page.locator('.figures').getByText(/^[1-9]\d*\/s$/);
await page.open({ url }, '/');
await rate.waitFor();
await sleep(15_000);
await page.page.screenshot({ path: join(projectRoot, 'docs', 'images', 'console-overview.png') });
await page[Symbol.asyncDispose]();

isDone = true;
await Promise.all(producing);
await client.close();
await Promise.all(consuming);
await broker.remove();
