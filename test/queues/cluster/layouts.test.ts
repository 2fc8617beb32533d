/** A queue through an operator's actions and mistakes, with ZooKeeper, with separate controllers, and after an upgrade. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '../../../src/index.ts';
import { deadLetters, numbers, QUEUE_BROKER_SETTINGS, sorted } from '../../harness/clients/queue-scenarios.ts';
import { formatLayout, type Layout, PLAIN_LAYOUT } from '../../harness/cluster/layouts.ts';
import { startProcessCluster } from '../../harness/cluster/start-cluster.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const TIMEOUT_MS = 40_000;
const REJECTED = -1;
const LAYOUTS: readonly Layout[] = [
  { ...PLAIN_LAYOUT, nodes: 'zookeeper', origin: 'previous-release' },
  { ...PLAIN_LAYOUT, nodes: 'single', origin: 'previous-release' },
  { ...PLAIN_LAYOUT, nodes: 'dedicated' },
];

for (const layout of LAYOUTS) {
  test(`a queue survives a crash, an offset reset and deletions: ${formatLayout(layout)}`, async (context) => {
    const cluster = await startProcessCluster({ layout, settings: QUEUE_BROKER_SETTINGS });
    context.after(() => cluster.close());
    const sluice = new SluiceCommand({ brokers: cluster.bootstrap });
    const run = (line: string) => sluice.output(line.split(' '));
    await using client = new Client({ brokers: cluster.bootstrap });
    const open = () => client.queue<number>('jobs', { partitions: 1, backoff: 20 });

    /** Runs a worker until it has done `count` jobs. Each job fails once. */
    const work = async (count: number): Promise<number[]> => {
      const queue = open();
      const done: number[] = [];
      await queue.process(
        (job) => {
          if (job.value === REJECTED) return job.reject('poison');
          if (job.attempt === 1) throw new Error('not yet');
          if (done.push(job.value) === count) void queue.close();
        },
        { concurrency: 4, signal: AbortSignal.timeout(TIMEOUT_MS) },
      );
      return sorted(done);
    };

    await open().addAll([REJECTED, ...numbers(10)].map((value) => ({ value })));
    assert.deepEqual(await work(10), numbers(10));
    assert.deepEqual([...(await deadLetters(client, 'dlq.jobs', 1)).values()], ['poison']);

    await open().add(10, { delayMs: 1500 });
    await Promise.all(cluster.nodes.map((node) => node.kill()));
    await cluster.startAll();
    assert.deepEqual(await work(1), [10]);

    await run('groups reset-offsets jobs --topic jobs --to-earliest --execute');
    assert.deepEqual(await work(11), numbers(11));

    assert.ok((await client.admin().deleteGroups(['jobs']))[0]?.ok);
    assert.deepEqual(await work(11), numbers(11));

    assert.ok((await client.admin().deleteTopics(['jobs']))[0]?.ok);
    await cluster.createTopic({ name: 'jobs', partitions: 2, replicationFactor: cluster.replicationFactor });
    await open().addAll(numbers(3).map((value) => ({ value })));
    assert.deepEqual(await work(3), numbers(3));
  });
}
