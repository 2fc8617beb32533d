/** Mirrored records arrive unchanged, whatever their sizes, and whatever the logs on both sides do meanwhile. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { type MirrorNode, MirrorSite, startPair } from '../../harness/mirror/mirror-site.ts';

const topic = 'orders';
const PARTITIONS = 6;
const randomText = (bytes: number): string => randomBytes(bytes / 2).toString('hex');

async function hashesOf(node: MirrorNode): Promise<string[]> {
  return (await node.read(topic)).map((value) => createHash('sha256').update(value).digest('hex')).sort();
}

async function untilEqual(site: MirrorSite, source: MirrorNode, target: MirrorNode): Promise<void> {
  const expected = await hashesOf(source);
  await site.eventually(async () => assert.deepEqual(await hashesOf(target), expected));
}

for (const mode of ['always', 'never']) {
  test(`batches of all sizes arrive after a pause and in a fetch session (writer thread: ${mode})`, async (context) => {
    const { site, source, target } = await startPair(context, { config: { 'sluice.log.writer.thread': mode } });
    await source.admin.createTopic({ name: topic, partitions: PARTITIONS });
    await target.sluice(`mirrors create m --from ${source.address} --config max.message.bytes=1000`);
    await using producer = source.client.producer({ lingerMs: 0, compression: 'none' });
    const send = async (count: number): Promise<void> => {
      for (let at = 0; at < count; at++) {
        const value = randomText([20, 5000, 20_000, 100, 600_000][at % 5]!);
        await producer.send({ topic, partition: at % PARTITIONS, value });
      }
    };
    await send(1);
    await untilEqual(site, source, target);
    await target.sluice('mirrors pause m');
    await target.untilState('m', 'paused');
    await send(100);
    await site.eventually(async () => assert.equal((await target.admin.describeMirror('m')).lagRecords, 100));
    await target.sluice('mirrors resume m');
    await send(60);
    await untilEqual(site, source, target);
    await target.sluice('mirrors verify m --full');
  });
}

test('a throttle lets an oversized batch through, delays the following batches, and can be removed', async (context) => {
  const { site, source, target } = await startPair(context);
  const values = Array.from({ length: 3 }, () => randomText(600_000));
  await source.create(topic, values);
  await target.sluice(`mirrors create m --from ${source.address} --throttle 1KiB`);
  await site.eventually(async () => assert.equal((await target.admin.describeMirror('m')).lagRecords, 2));
  await target.sluice('mirrors pause m');
  await target.sluice('mirrors resume m');
  assert.equal((await target.read(topic)).length, 1);
  await target.sluice('mirrors alter m --throttle none');
  await untilEqual(site, source, target);
});

test('both clusters compact, and a tombstone removes a mirrored value', async (context) => {
  const { source, target } = await startPair(context, { config: { 'log.cleaner.backoff.ms': '50' } });
  await source.create(topic, [], { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' });
  await using producer = source.client.producer({ lingerMs: 0 });
  let timestamp = Date.now() - 60_000;
  const send = async (...entries: string[]): Promise<void> => {
    for (const entry of entries) {
      timestamp += 10;
      await producer.send({ topic, key: entry[0]!, value: entry.length > 1 ? entry : null, timestamp });
    }
  };
  await send('a1', 'b1', 'a2', 'c1');
  await source.untilValues(topic, ['b1', 'a2', 'c1']);
  await target.sluice(`mirrors create m --from ${source.address}`);
  await target.untilValues(topic, ['b1', 'a2', 'c1']);
  await target.stop();
  await send('b', 'c2', 'd1');
  await source.untilValues(topic, ['a2', 'c2', 'd1']);
  await target.start();
  await target.untilState('m', 'mirroring');
  await send('e1');
  await target.untilValues(topic, ['a2', 'c2', 'd1', 'e1']);
  await target.sluice('mirrors verify m --full');
});

test('mirroring continues when the last records are only in tiered storage on both clusters', async (context) => {
  const site = new MirrorSite(context);
  const start = (name: string): Promise<MirrorNode> => {
    const bucket = join(site.home, `bucket-${name}`);
    mkdirSync(bucket);
    const config = {
      'sluice.remote.storage.url': `file://${bucket}`,
      'remote.log.manager.task.interval.ms': '100',
      'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
    };
    return site.start(name, { config });
  };
  const untilTiered = (node: MirrorNode): Promise<void> =>
    site.eventually(async () =>
      assert.equal((await node.admin.describeTieredStorage()).partitions[0]?.localStartOffset, 3n),
    );
  const [source, target] = [await start('source'), await start('target')];
  await source.create(topic, ['deleted', 'a', 'b'], { 'remote.storage.enable': 'true', 'local.retention.ms': '1' });
  await source.admin.deleteRecords([{ topic, partition: 0, before: 1n }]);
  await untilTiered(source);
  const tiering = '--config remote.storage.enable=true --config local.retention.ms=1';
  await target.sluice(`mirrors create m --from ${source.address} ${tiering}`);
  await untilTiered(target);
  for (const node of [source, target]) {
    await node.stop();
    await node.start();
  }
  await source.write(topic, ['c']);
  await target.untilValues(topic, ['a', 'b', 'c']);
  await target.sluice('mirrors verify m --full');
});
