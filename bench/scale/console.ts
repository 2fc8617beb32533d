/**
 * Measures the broker overhead of an open console page. Two brokers serve the same steady workload, while headless
 * Chromium shows the overview or a topic page for one of them. With --minutes, a page stays open on a single broker for
 * that long, and the broker's memory usage is printed every minute. Use a low --rate in that mode, because growing log
 * indexes also use memory.
 *
 * usage: npm run bench -- console [--rounds 3] [--seconds 30] [--minutes 60] [--rate RECORDS_PER_SECOND] [--smoke]
 *
 * Requires Chromium (Debian: apt install chromium). Both brokers are measured concurrently, so noise affects them equally.
 */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client } from '../../src/client/public/client.ts';
import { NO_FSYNC } from '../../src/server/config/no-fsync.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { ConsolePage, skipReason } from '../../test/harness/console/browser.ts';
import { SluiceProcess } from '../../test/harness/sluice/sluice-process.ts';
import { unusedPorts } from '../../test/harness/system/ports.ts';
import { endChild } from '../../test/harness/system/program.ts';
import { waitUntilServing } from '../../test/harness/system/running-broker.ts';
import { cpuSeconds, residentMebibytes } from '../harness/process-usage.ts';
import { quantile } from '../harness/results.ts';

const TOPICS = 100;
const PARTITIONS = 3;
const VALUE = Buffer.alloc(200, 'x');
const SEND_EVERY_MS = 50;
const MAX_LATE_MS = 200;
const START_TIMEOUT_MS = 60_000;
const STOP_GRACE_MS = 10_000;
const MINUTE_MS = 60_000;
/** The console continues to refresh what it knows for 30 seconds after the last request. */
const UNUSED_AFTER_MS = 35_000;
/** Everything costs more in a broker that has just started. */
const WARM_UP_MS = 40_000;
const VIEWS = { overview: '/', 'page of a topic': '/topics/bench-0' } as const;

/** Runs in the broker: answers every message with the heap that is in use after a garbage collection. */
const MEMORY_REPORTER = `
  process.on('message', () => { gc(); process.send(process.memoryUsage().heapUsed); });
  process.channel.unref();`;

interface Broker {
  readonly child: ChildProcess;
  readonly pid: number;
  readonly bootstrap: string;
  readonly url: string;
}

interface Intervals {
  readonly rounds: number;
  readonly intervalMs: number;
}

async function startBroker(dataDirectory: string): Promise<Broker> {
  const [port, httpPort] = (await unusedPorts(2)) as [number, number];
  const reporter = `data:text/javascript,${encodeURIComponent(MEMORY_REPORTER)}`;
  const { child } = new SluiceProcess(['--port', String(port), '--data-dir', dataDirectory, '--log-level', 'warn'], {
    settings: { ...NO_FSYNC, 'sluice.http.listener': `localhost:${httpPort}` },
    nodeFlags: ['--expose-gc', '--import', reporter],
    hasChannel: true,
  });
  // The first message says that the broker is ready.
  await Promise.all([once(child, 'message'), waitUntilServing({ child, port, timeoutMs: START_TIMEOUT_MS })]);
  return { child, pid: child.pid!, bootstrap: `localhost:${port}`, url: `http://localhost:${httpPort}` };
}

/** Sends and reads records at a constant rate until the returned function is called. */
async function startLoad({ bootstrap }: Broker, rate: number): Promise<() => Promise<void>> {
  const client = new Client({ brokers: bootstrap });
  const topics = Array.from({ length: TOPICS }, (_, index) => `bench-${index}`);
  await client.admin().createTopics(topics.map((name) => ({ name, partitions: PARTITIONS })));
  const stopping = new AbortController();
  const sending = send(client, topics, rate, stopping.signal);
  const consumer = client.consumer({ groupId: 'bench', topics });
  const consuming = consumer.run(() => undefined);
  return async () => {
    stopping.abort();
    await sending;
    await consumer.close();
    await consuming;
    await client.close();
  };
}

async function send(client: Client, topics: readonly string[], rate: number, signal: AbortSignal): Promise<void> {
  const producer = client.producer();
  let lastMs = performance.now();
  for (let sent = 0; !signal.aborted;) {
    await sleep(SEND_EVERY_MS);
    const nowMs = performance.now();
    // On a busy machine, some records are left out instead of sent later in a burst.
    const passedMs = Math.min(nowMs - lastMs, MAX_LATE_MS);
    lastMs = nowMs;
    for (const end = sent + (passedMs * rate) / 1000; sent < end; sent++) {
      if (!producer.write({ topic: topics[sent % topics.length]!, value: VALUE })) await producer.drained();
    }
  }
}

/** CPU time of the broker as a share of the time that passes, in percent. */
async function busyPercent({ pid }: Broker, ms: number): Promise<number> {
  const [startedMs, before] = [performance.now(), cpuSeconds(pid)];
  await sleep(ms);
  return ((cpuSeconds(pid) - before) / (performance.now() - startedMs)) * 100_000;
}

/** In each round, the page is open on one broker and then on the other, because no two brokers need exactly the same time. */
async function compare(brokers: readonly Broker[], { rounds, intervalMs }: Intervals): Promise<void> {
  const page = await ConsolePage.open();
  // Loads the code of the console.
  for (const broker of brokers) await page.open(broker, VIEWS.overview);
  const costs = new Map<string, number[]>();
  const unused: number[] = [];
  for (let round = 0; round < rounds; round++) {
    for (const [view, path] of Object.entries(VIEWS)) {
      let cost = 0;
      for (const pair of [brokers, brokers.toReversed()]) {
        await page.open(pair[0]!, path);
        await sleep(UNUSED_AFTER_MS);
        const [shown, other] = (await Promise.all(pair.map((each) => busyPercent(each, intervalMs)))) as [
          number,
          number,
        ];
        console.error(
          `round ${round + 1} of ${rounds}: ${shown.toFixed(1)} % with the ${view}, ${other.toFixed(1)} % without`,
        );
        unused.push(other);
        cost += (shown - other) / brokers.length;
      }
      costs.set(view, [...(costs.get(view) ?? []), cost]);
    }
  }
  await page[Symbol.asyncDispose]();
  report('broker without an open page', `${quantile(unused, 0.5).toFixed(1)} % of a core`);
  for (const [view, values] of costs)
    report(`more with the ${view}`, `${quantile(values, 0.5).toFixed(1)} % of a core`);
}

async function watchMemory(broker: Broker, minutes: number): Promise<void> {
  const page = await ConsolePage.open();
  await page.open(broker, VIEWS.overview);
  for (let minute = 0; minute <= minutes; minute++) {
    broker.child.send('report');
    const [heapBytes] = (await once(broker.child, 'message')) as [number];
    const heap = `${(heapBytes / 2 ** 20).toFixed(1)} MiB of heap after a collection`;
    report(`minute ${minute}`, `${heap}, ${residentMebibytes(broker.pid).now.toFixed(0)} MiB resident`);
    if (minute < minutes) await sleep(MINUTE_MS);
  }
  await page[Symbol.asyncDispose]();
}

function report(what: string, value: string): void {
  console.log(`${what.padEnd(36)} ${value}`);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      rounds: { type: 'string' },
      seconds: { type: 'string', default: '30' },
      minutes: { type: 'string', default: '0' },
      rate: { type: 'string', default: '10000' },
      smoke: { type: 'boolean', default: false },
    },
  });
  if (skipReason !== false) throw new Error(skipReason);
  const rounds = Number(values.rounds ?? (values.smoke ? 1 : 3));
  const minutes = Number(values.minutes);
  const home = makeTemporaryDirectory('sluice-bench-console');
  const brokers: Broker[] = [];
  try {
    for (const name of minutes > 0 ? ['a'] : ['a', 'b']) brokers.push(await startBroker(join(home, name)));
    const loads = await Promise.all(brokers.map((broker) => startLoad(broker, Number(values.rate))));
    if (!values.smoke) await sleep(WARM_UP_MS);
    if (minutes > 0) await watchMemory(brokers[0]!, minutes);
    else await compare(brokers, { rounds, intervalMs: values.smoke ? 2000 : 1000 * Number(values.seconds) });
    await Promise.all(loads.map((stop) => stop()));
  } finally {
    await Promise.all(brokers.map(({ child }) => endChild(child, STOP_GRACE_MS)));
    rmSync(home, { recursive: true, force: true });
  }
}

await main();
