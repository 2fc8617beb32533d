/**
 * Measures the web console's response time with large data sets, in headless Chromium.
 *
 * usage: npm run bench -- console-lists [topics] [groups] [search] [--smoke]
 *   topics, groups  time to display a list of 10,000 entries. The first visit uses a cold console. Later visits reopen the URL
 *                   or follow a link from another page, so the browser never has the list cached. A list of one broker is
 *                   the baseline for the browser's own overhead.
 *   search          time to search 1 GB of 1 KB records without a match, compared with reading the segment files directly.
 *                   Both read from the page cache.
 *
 * Requires Chromium (Debian: apt install chromium). Each part starts its own broker, and also prints that broker's CPU time.
 */
import assert from 'node:assert/strict';
import { closeSync, openSync, readdirSync, readSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client } from '../../src/client/public/client.ts';
import { ConsolePage, skipReason } from '../../test/harness/console/browser.ts';
import { unusedPorts } from '../../test/harness/system/ports.ts';
import { cpuSeconds } from '../harness/process-usage.ts';
import { quantile } from '../harness/results.ts';
import { startWithoutFsync } from '../harness/start-sluice.ts';

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: { smoke: { type: 'boolean', default: false } },
});

const ROWS = flags.smoke ? 500 : 10_000;
const RECORDS = flags.smoke ? 10_000 : 1_000_000;
const VISITS = flags.smoke ? 1 : 5;
const SEARCHES = flags.smoke ? 1 : 3;
const RECORD_BYTES = 1000;
const CREATED_AT_ONCE = 500;
const READING_MS = 5000;
const IDLE_CHECK_MS = 500;
const MAX_IDLE_CHECKS = 60;
const TOPIC = 'orders';
const PARTITIONS = 4;
/** Its letters are frequent in the records. A text with a rare first letter would be found missing much sooner. */
const ABSENT_TEXT = 'customer-unknown';

/**
 * Runs in each page. `shown` resolves to the time from the navigation, or the last click, until the frame after a list or the result of
 * a search has appeared. Measuring in the page leaves out the delays of the program that drives it.
 */
const STOPWATCH = `{
  let startMs = 0;
  addEventListener('click', (event) => { startMs = event.timeStamp; }, true);
  window.shown = new Promise((resolve) => {
    const result = ':is([aria-label=Topics], [aria-label=Groups], [aria-label=Brokers]) tbody tr, .search-status ~ * .empty';
    new MutationObserver((_, observer) => {
      if (document.querySelector(result) === null) return;
      observer.disconnect();
      requestAnimationFrame(() => setTimeout(() => resolve(performance.now() - startMs)));
    }).observe(document, { childList: true, subtree: true });
  });
}`;

interface Setup {
  readonly url: string;
  readonly pid: number;
  readonly dataDirectory: string;
  readonly client: Client;
  readonly page: ConsolePage;
}

interface Timing {
  readonly ms: number;
  /** Of the broker, which includes the console. */
  readonly cpuMs: number;
}

async function measureTopics(setup: Setup): Promise<void> {
  for (const names of namesInBatches('topic')) {
    await setup.client.admin().createTopics(names.map((name) => ({ name, partitions: 1 })));
  }
  await measureList(setup, 'Topics');
}

/** Each group has committed an offset, and is behind. */
async function measureGroups(setup: Setup): Promise<void> {
  await fillTopic(setup.client, ROWS * PARTITIONS);
  const admin = setup.client.admin();
  let offset = 0n;
  for (const names of namesInBatches('group')) {
    await Promise.all(
      names.map((id) => admin.commitGroupOffsets(id, [{ topic: TOPIC, partition: 0, offset: offset++ }])),
    );
  }
  await measureList(setup, 'Groups');
}

async function measureList(setup: Setup, title: string): Promise<void> {
  const { page } = setup;
  const name = title.toLowerCase();
  const visit = (): Promise<Timing> => untilShown(setup, () => page.page.goto(`${setup.url}/${name}`));
  await untilIdle(setup);
  const first = await visit();
  assert.equal(await page.page.locator('table').getAttribute('aria-rowcount'), String(ROWS + 1));
  // Meanwhile, the console reads offsets and sizes for the first time.
  await sleep(READING_MS);
  const [visits, clicks, shortLists, shortClicks]: [Timing[], Timing[], Timing[], Timing[]] = [[], [], [], []];
  for (let round = 0; round < VISITS; round++) {
    shortLists.push(await untilShown(setup, () => page.page.goto(`${setup.url}/brokers`)));
    visits.push(await visit());
    clicks.push(await click(setup, title));
    shortClicks.push(await click(setup, 'Brokers'));
  }
  const format = (ms: number): string => `${ms.toFixed(0)} ms`;
  report(`${ROWS} ${name}, first visit`, [first], format);
  report(`${ROWS} ${name}, later by URL`, visits, format);
  report(`${ROWS} ${name}, later by click`, clicks, format);
  report('one broker, later by URL', shortLists, format);
  report('one broker, later by click', shortClicks, format);
}

/** Opens a list from another page. */
async function click(setup: Setup, title: string): Promise<Timing> {
  const { page } = setup;
  await page.open(setup, '/clients');
  return untilShown(setup, () => page.page.getByRole('link', { name: title }).click());
}

async function measureSearch(setup: Setup): Promise<void> {
  const { page, client, dataDirectory } = setup;
  await fillTopic(client, RECORDS);
  const bytes = readSegments(dataDirectory);
  const format = (ms: number): string => `${(bytes / ms / 1000).toFixed(0)} MB/s`;
  for (const from of ['newest', 'oldest']) {
    const searches: Timing[] = [];
    for (let round = 0; round < SEARCHES; round++) {
      await page.open(setup, `/topics/${TOPIC}/records?from=${from}`);
      await page.button('Show more').waitFor();
      await page.field('Search records').fill(ABSENT_TEXT);
      searches.push(await untilShown(setup, () => page.button('Search').click()));
      const all = RECORDS.toLocaleString('en-US');
      await page.page.getByText(`${all} of ${all} searched`).waitFor();
    }
    report(`search in ${(bytes / 1e6).toFixed(0)} MB from the ${from}`, searches, format);
  }
  const reads = Array.from({ length: SEARCHES }, (): Timing => {
    const [startedMs, before] = [performance.now(), cpuSeconds(process.pid)];
    readSegments(dataDirectory);
    return { ms: performance.now() - startedMs, cpuMs: (cpuSeconds(process.pid) - before) * 1000 };
  });
  report('plain read of the segment files', reads, format);
}

async function untilShown({ page, pid }: Setup, act: () => Promise<unknown>): Promise<Timing> {
  const before = cpuSeconds(pid);
  await act();
  const shown = await page.page.waitForFunction<number>(() => Reflect.get(globalThis, 'shown'));
  return { ms: await shown.jsonValue(), cpuMs: (cpuSeconds(pid) - before) * 1000 };
}

/** A broker creates the logs of new topics in the background. */
async function untilIdle({ pid }: Setup): Promise<void> {
  for (let check = 0; check < MAX_IDLE_CHECKS; check++) {
    const before = cpuSeconds(pid);
    await sleep(IDLE_CHECK_MS);
    if ((cpuSeconds(pid) - before) * 1000 < IDLE_CHECK_MS / 20) return;
  }
}

function* namesInBatches(prefix: string): Generator<string[], void, void> {
  for (let from = 0; from < ROWS; from += CREATED_AT_ONCE) {
    yield Array.from({ length: CREATED_AT_ONCE }, (_, index) => `${prefix}-${from + index}`);
  }
}

async function fillTopic(client: Client, records: number): Promise<void> {
  await client.admin().createTopic({ name: TOPIC, partitions: PARTITIONS });
  const values = Array.from({ length: 1009 }, (_, order) => {
    const line = { order, customer: `customer-${order * 7919}`, item: 'clock', note: 'Leave it at the front door.' };
    return Buffer.alloc(RECORD_BYTES, JSON.stringify(line));
  });
  const producer = client.producer({ compression: 'none' });
  for (let index = 0; index < records; index++) {
    const record = { topic: TOPIC, partition: index % PARTITIONS, value: values[index % values.length]! };
    if (!producer.write(record)) await producer.drained();
  }
  await producer.close();
}

/** Returns the number of bytes. */
function readSegments(dataDirectory: string): number {
  const buffer = Buffer.allocUnsafe(1024 * 1024);
  let bytes = 0;
  for (let partition = 0; partition < PARTITIONS; partition++) {
    const directory = join(dataDirectory, `${TOPIC}-${partition}`);
    for (const name of readdirSync(directory).filter((each) => each.endsWith('.log'))) {
      const file = openSync(join(directory, name), 'r');
      for (let read = readSync(file, buffer); read > 0; read = readSync(file, buffer)) bytes += read;
      closeSync(file);
    }
  }
  return bytes;
}

/** Prints medians. */
function report(what: string, timings: readonly Timing[], format: (ms: number) => string): void {
  const median = (field: keyof Timing): number =>
    quantile(
      timings.map((timing) => timing[field]),
      0.5,
    );
  console.log(`${what.padEnd(36)} ${format(median('ms')).padStart(10)}   ${median('cpuMs').toFixed(0)} ms of CPU time`);
}

async function withBroker(page: ConsolePage, measure: (setup: Setup) => Promise<unknown>): Promise<void> {
  const [port, httpPort] = (await unusedPorts(2)) as [number, number];
  const address = `127.0.0.1:${httpPort}`;
  const broker = await startWithoutFsync({ port, settings: { 'sluice.http.listener': address } });
  try {
    await using client = new Client({ brokers: broker.bootstrap });
    await measure({
      url: `http://${address}`,
      pid: broker.child.pid!,
      dataDirectory: broker.dataDirectory,
      client,
      page,
    });
  } finally {
    // A clean shutdown would first write the data to the disk.
    broker.child.kill('SIGKILL');
    await broker.remove();
  }
}

async function main(): Promise<void> {
  if (skipReason !== false) throw new Error(skipReason);
  const parts = new Map(Object.entries({ topics: measureTopics, groups: measureGroups, search: measureSearch }));
  const unknown = positionals.find((name) => !parts.has(name));
  if (unknown !== undefined) throw new Error(`${unknown} is not one of ${[...parts.keys()].join(', ')}`);
  await using page = await ConsolePage.open();
  await page.page.addInitScript(STOPWATCH);
  // The first page of a new browser also waits for its processes and fonts.
  await withBroker(page, (setup) => page.open(setup, '/'));
  for (const [name, measure] of parts) {
    if (positionals.length === 0 || positionals.includes(name)) await withBroker(page, measure);
  }
}

await main();
