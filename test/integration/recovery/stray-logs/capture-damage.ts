/**
 * Writes `damaged.json.gz`: the directories of a single node after release 78167f8 has started it without its metadata.
 *
 *     node test/integration/recovery/stray-logs/capture-damage.ts CHECKOUT_OF_78167f8/dist/bundle/cli/main.js
 *
 * Before the damage, `orders` has four partitions in `d1` and `d2` with the records `0a`, `0b`, `1a`, ... `3b`, and the group
 * `readers` has read them all.
 */
import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { Client } from '../../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../../src/server/system/files/temporary-directory.ts';
import { startBrokerProcess } from '../../../harness/sluice/sluice-process.ts';
import { projectRoot } from '../../../harness/system/paths.ts';
import { saveTree } from '../../../released/file-tree.ts';

const root = makeTemporaryDirectory('sluice-damage');
const at = (...names: string[]): string => join(root, ...names);

async function run(
  directories: string[],
  options: Record<string, string>,
  use?: (client: Client) => Promise<unknown>,
): Promise<void> {
  const config = {
    'offsets.topic.num.partitions': '2',
    'group.initial.rebalance.delay.ms': '0',
    'sluice.http.listener': 'none',
    ...options,
  };
  const broker = await startBrokerProcess(directories.join(','), { main: process.argv[2]!, settings: config });
  const client = new Client({ brokers: `127.0.0.1:${broker.port}` });
  await use?.(client);
  await client.close();
  await broker.stop();
}

function copy(name: string): [string, string] {
  cpSync(at('healthy'), at(name), { recursive: true });
  return [at(name, 'd1'), at(name, 'd2')];
}

await run([at('healthy', 'd1'), at('healthy', 'd2')], {}, async (client) => {
  await client.admin().createTopic({ name: 'orders', partitions: 4, configs: { 'max.message.bytes': '12345' } });
  const producer = client.producer();
  for (const value of ['0a', '0b', '1a', '1b', '2a', '2b', '3a', '3b']) {
    await producer.send({ topic: 'orders', partition: Number(value[0]), value });
  }
  await using consumer = client.consumer({ topics: ['orders'], groupId: 'readers', offsetReset: 'earliest' });
  let count = 0;
  for await (const _ of consumer) if (++count === 8) break;
  await consumer.commit();
});

// The first disk is not mounted once.
const unmounted = copy('unmounted');
renameSync(unmounted[0], at('disk'));
await run(unmounted, {});
rmSync(unmounted[0], { recursive: true });
renameSync(at('disk'), unmounted[0]);
await run(unmounted, {});

await run(copy('reordered').reverse(), {});

// The order is corrected, and partition 0 gets a new record.
const written = copy('written');
await run([...written].reverse(), {});
await run(written, {}, (client) => client.producer().send({ topic: 'orders', partition: 0, value: 'new' }));

// The node has an added metadata.log.dir, and a client creates the topic again.
await run(copy('metadata-dir'), { 'metadata.log.dir': at('metadata-dir', 'm') }, (client) => {
  return client.admin().createTopic({ name: 'orders', partitions: 1 });
});

for (const name of ['healthy', 'unmounted', 'reordered', 'written', 'metadata-dir']) {
  for (const directory of ['d1', 'd2']) rmSync(at(name, directory, '.sluice-reserve'), { force: true });
}
saveTree(join(projectRoot, 'test', 'integration', 'recovery', 'stray-logs', 'damaged.json.gz'), root);
rmSync(root, { recursive: true });
