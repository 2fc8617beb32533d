/** Queues and workers continue through a rolling upgrade, and queues that a6113bd7 stored as plain topics keep their progress. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import * as current from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { numbers, QUEUE_BROKER_SETTINGS, sorted, until } from '../../harness/clients/queue-scenarios.ts';
import { findReleasedSluice } from '../../harness/sluice/released-sluice.ts';
import { PREVIOUS_RELEASE } from '../../harness/sluice/releases.ts';

const HOUR_MS = 3_600_000;
const [RETRIED, DEAD, LATER] = [-1, -2, -3];

for (const order of [
  [1, 2],
  [2, 1],
]) {
  test(`a queue and a worker of the previous release keep working if the controller is upgraded ${order[0] === 1 ? 'first' : 'last'}`, async (context) => {
    const main = await findReleasedSluice(PREVIOUS_RELEASE);
    const released: typeof current = await import(pathToFileURL(join(main, '..', '..', '..', 'src', 'index.js')).href);
    const root = makeTemporaryDirectory('sluice-queue-upgrade');
    const nodes = new Map<number, current.EmbeddedBroker>();
    context.after(async () => {
      for (const node of [...nodes.values()].reverse()) await node.close();
      rmSync(root, { recursive: true, force: true });
    });
    const start = async ({ startBroker }: typeof current, id: number): Promise<void> => {
      const port = nodes.get(id)?.port;
      await nodes.get(id)?.close();
      const joining = id > 1 && {
        'process.roles': 'broker',
        'controller.quorum.voters': `1@${nodes.get(1)!.bootstrapServers}`,
      };
      nodes.set(
        id,
        await startBroker({
          port,
          dataDir: join(root, `${id}`),
          config: { ...QUEUE_BROKER_SETTINGS, 'node.id': id, ...joining },
        }),
      );
    };
    for (const id of [1, 2]) await start(released, id);
    const brokers = [...nodes.values()].map(({ bootstrapServers }) => bootstrapServers).join();
    await using oldClient = new released.Client({ brokers });
    await using client = new current.Client({ brokers });

    const done: number[] = [];
    const handler = (job: current.Job<number>): unknown => {
      if (job.value === RETRIED) return job.retry({ delayMs: HOUR_MS });
      return job.value === DEAD ? job.reject('declined') : done.push(job.value);
    };
    const oldQueue = oldClient.queue<number>('jobs', { partitions: 2, replicationFactor: 2 });
    const queue = client.queue<number>('jobs');
    let added = 0;
    const trade = async (): Promise<void> => {
      for (const each of [oldQueue, queue])
        await each.addAll([0, 0, 50].map((delayMs) => ({ value: added++, delayMs })));
      await until('the jobs have run', () => done.length >= added);
      await eventually(async () => {
        const { unfinished, retrying, delayed, dead } = await client.admin().describeQueue('jobs');
        assert.deepEqual({ unfinished, retrying, delayed, dead }, { unfinished: 1, retrying: 1, delayed: 1, dead: 1 });
      });
      assert.deepEqual(sorted(done), numbers(added));
    };
    await oldQueue.addAll([{ value: RETRIED }, { value: DEAD }, { value: LATER, delayMs: HOUR_MS }]);
    const oldWorker = oldQueue.process(handler);
    for (const id of order) {
      await trade();
      await start(current, id);
    }
    await trade();

    const stop = new AbortController();
    const worker = queue.process(handler, { signal: stop.signal });
    const viewer = client.queue<number>('jobs', { setup: false });
    await eventually(async () => assert.equal((await viewer.list({ state: 'retrying' })).jobs[0]?.value, RETRIED));
    await trade();
    stop.abort();
    await worker;
    await queue.add(added++, { id: 'for the old worker', priority: 1 });
    await trade();
    await Promise.all([oldQueue.close(), oldWorker]);
  });
}

for (const hasDelays of [false, true]) {
  test(`jobs that finished or failed on a6113bd7 keep their state after an upgrade, ${hasDelays ? 'with' : 'without'} delays`, async (context) => {
    const main = await findReleasedSluice('a6113bd7');
    const released: typeof current = await import(pathToFileURL(join(main, '..', '..', '..', 'src', 'index.js')).href);
    const dataDir = makeTemporaryDirectory('sluice-queue-upgrade');
    context.after(() => rmSync(dataDir, { recursive: true, force: true }));
    const ran: number[] = [];
    let added = 0;
    for (const { startBroker, Client } of [released, current, current]) {
      await using broker = await startBroker({ dataDir, config: QUEUE_BROKER_SETTINGS });
      await using client = new Client({ brokers: broker.bootstrapServers });
      const queue = client.queue<number>('jobs', { partitions: 1 });
      await queue.addAll(numbers(4).map(() => ({ value: added++ })));
      if (hasDelays && Client === released.Client) await queue.add(added++, { delayMs: 50 });
      const stop = new AbortController();
      const handler = (job: current.Job<number>): unknown => {
        ran.push(job.value);
        return job.value === 1 ? job.retry({ delayMs: HOUR_MS }) : undefined;
      };
      const worker = queue.process(handler, { signal: stop.signal });
      await until('the jobs have run', () => new Set(ran).size === added);
      stop.abort();
      await worker;
      assert.deepEqual(sorted(ran), numbers(added));
      assert.equal((await client.admin().describeQueue('jobs')).retrying, 1);
      await queue.add(added++);
    }
  });
}
