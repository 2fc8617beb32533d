/** The data that releases stored opens whole in every layout, and the cluster continues with it. */

import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Client, string } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { releasesSince } from '../harness/sluice/releases.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { isFree, unusedConsecutivePorts } from '../harness/system/ports.ts';
import { CAPTURE_PORT, CAPTURES, describeAll, TIMESTAMPS, votersAt } from './capture-layouts.ts';
import { restoreTree } from './file-tree.ts';
import { LAYOUT_PORTS, NODE_IDS, startLayout, waitUntilHealthy } from './layouts.ts';

const TIMEOUT_MS = 240_000;
const CASES = releasesSince('78167f8').flatMap((commit) =>
  Object.entries(CAPTURES).map(([name, capture]) => ({ commit, name, ...capture })),
);

/** An upgrade keeps the addresses that the voters have stored. Another run of this test may use them for a moment. */
async function capturedPort(): Promise<number> {
  const ports = Array.from({ length: LAYOUT_PORTS }, (_, index) => CAPTURE_PORT + index);
  await until(async () => (await Promise.all(ports.map(isFree))).every(Boolean));
  return CAPTURE_PORT;
}

async function checkSearchByTime(client: Client): Promise<void> {
  const search = async (at: number | 'max-timestamp'): Promise<unknown[]> => {
    const [found] = await client.admin().listOffsets([{ topic: 'sarama', partition: 0, at }]);
    return [found!.offset, found!.timestamp];
  };
  assert.deepEqual(await search(TIMESTAMPS[0]! + 1), [1n, TIMESTAMPS[1]]);
  assert.deepEqual(await search('max-timestamp'), [2n, TIMESTAMPS[2]]);
}

/** A new producer aborts the open transaction of its predecessor. */
async function checkTransactions(client: Client): Promise<void> {
  const topic = 'payments';
  await client.producer({ transactionalId: 'payer' }).transaction(({ send }) => send({ topic, value: 'new' }));
  await using consumer = client.consumer({ isolation: 'read_committed', offsetReset: 'earliest', value: string });
  consumer.assign([{ topic, partition: 0 }]);
  const values: unknown[] = [];
  for await (const { value } of consumer) if (values.push(value) === 2) break;
  assert.deepEqual(values, ['committed', 'new']);
}

for (const { commit, name, layout, signal, isGrown } of CASES) {
  const folder = join(projectRoot, 'test/released', commit);
  const contents: Readonly<Record<string, unknown>> = JSON.parse(readFileSync(join(folder, 'layouts.json'), 'utf8'));
  test(`the data of ${commit} opens without loss: ${name}, after ${signal}`, {
    timeout: TIMEOUT_MS,
  }, async (context) => {
    const root = makeTemporaryDirectory('sluice-released');
    restoreTree(join(folder, `${name}.json.gz`), root);
    const port = isGrown ? await capturedPort() : await unusedConsecutivePorts(LAYOUT_PORTS);
    const nodes = await startLayout(layout, { main: MAIN, root, port });
    context.after(async () => {
      // The first process of `--brokers` stops the others.
      await nodes.stop(layout === 'local' ? 'SIGTERM' : 'SIGKILL');
      rmSync(root, { recursive: true, force: true });
    });
    await using client = new Client({ brokers: nodes.brokers });
    await waitUntilHealthy(client, nodes.count);
    assert.deepEqual(await describeAll(nodes.brokers), contents[name]);
    await checkSearchByTime(client);
    await checkTransactions(client);
    assert.equal((await client.producer().send({ topic: 'orders', partition: 0, value: 'new' })).offset, 35n);
    await client.admin().createTopic({ name: 'new', replicationFactor: nodes.count });
    if (layout === 'raft') assert.deepEqual(await votersAt(port), NODE_IDS);
  });
}
