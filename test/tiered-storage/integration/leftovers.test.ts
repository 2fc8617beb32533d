/** What outages, crashes and changes of mind leave in the store goes, and takes no record with it. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { type Clock, systemClock } from '../../../src/common/base/clock.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { newUuid } from '../../../src/common/base/uuid.ts';
import { storeUnavailable } from '../../../src/server/object-store/object-store.ts';
import { encodeManifest, joinIndexes } from '../../../src/server/storage/remote/manifest.ts';
import { objectName } from '../../../src/server/storage/remote/object-names.ts';
import { type RemoteSegment, RemoteSegmentState } from '../../../src/server/storage/remote/remote-segment.ts';
import { ROUNDS_FOR_LATE_OBJECTS } from '../../../src/server/tier/removal/removal-context.ts';
import { TASK_INTERVAL_MS, type TieredNode, TieredSite } from '../../harness/object-store/tiered-node.ts';

const LATE_OBJECT = '00000000000000000007-b3RoZXItdG9waWMtaWQtMQ.log';
const OFF = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' };

/** Tiers the offsets 0 to 2 as one segment, and prepares an earlier leader's copy of a part of it. */
async function withEarlierCopy(node: TieredNode, endOffset: number) {
  await node.admin.createTopic({ name: 'events', partitions: 1, configs: { 'remote.storage.enable': 'true' } });
  await using producer = node.client.producer();
  for (const value of ['a', 'b', 'c']) await producer.send({ topic: 'events', value });
  await node.configure('events', { 'local.retention.ms': '1' });
  await until(() => node.logOf('events').localStartOffset === 3);
  const { catalog, context } = [...node.services.tier!.partitions()][0]!;
  const [own] = catalog.covering(2);
  const state = RemoteSegmentState.COPY_SEGMENT_STARTED;
  const earlier: RemoteSegment = { ...own!, segmentId: newUuid(context.random), endOffset, sizeBytes: 1, state };
  const upload = async (): Promise<void> => {
    context.runningCopies.add(earlier.segmentId);
    await catalog.add(earlier);
    const index = Buffer.alloc(1);
    const indexes = { offset: index, timestamp: index, producerSnapshot: index, leaderEpoch: index, transaction: null };
    await context.store.put(objectName(earlier, 'log'), Buffer.alloc(1));
    await context.store.put(objectName(earlier, 'indexes'), joinIndexes(indexes));
    await context.store.put(objectName(earlier, 'rsm-manifest'), encodeManifest(earlier, indexes));
    context.runningCopies.delete(earlier.segmentId);
  };
  return { catalog, own: own!, earlier, upload };
}

describe('orphaned objects in the store', { concurrency: true }, () => {
  it('are deleted with a deleted topic that has no segments, as are empty directories', async (context) => {
    const site = new TieredSite(context);
    const node = await site.start('data');
    await node.create('other', 'a');
    const folder = await node.create('events');
    await node.admin.deleteTopic('events');
    for (const partition of ['0', '1']) mkdirSync(join(site.bucket, folder, partition), { recursive: true });
    writeFileSync(join(site.bucket, folder, '0', LATE_OBJECT), 'late');
    await site.untilPaths(folder, []);
  });

  it('are deleted after a restart if a topic was recreated or untiered while the store was unavailable', async (context) => {
    const site = new TieredSite(context);
    const before = await site.start('data');
    const [deleted, turnedOff] = await Promise.all([before.create('events', 'a'), before.create('local', 'a')]);
    renameSync(site.bucket, `${site.bucket}-away`);
    await before.admin.deleteTopic('events');
    await before.create('events');
    await before.configure('local', OFF);
    await before.admin.alterConfigs([{ type: 'topic', name: 'local', remove: Object.keys(OFF) }]);
    await before.stop();
    renameSync(`${site.bucket}-away`, site.bucket);

    const after = await site.start('data');
    await after.send('events', 'new');
    await Promise.all([site.untilPaths(deleted, []), site.untilPaths(turnedOff, [])]);
    await after.outlastRemoval();
    assert.equal(site.paths(after.folderOf('events')).filter((path) => /\/0{20}-/.test(path)).length, 3);
  });

  it('include temporary files left by a crash', async (context) => {
    const site = new TieredSite(context);
    const node = await site.start('data');
    const folder = await node.create('events', 'a');
    await node.stop();
    const expected = site.paths(folder);
    for (const path of [...expected.slice(2), `${folder}/0/${LATE_OBJECT}`])
      writeFileSync(join(site.bucket, `${path}.sluice-upload-0123456789abcdef`), 'a part');
    await site.start('data');
    await site.untilPaths(folder, expected);
  });

  it('do not include a complete upload that its leader never marked as finished', async (context) => {
    const site = new TieredSite(context);
    const node = await site.start('data');
    const { store } = node.services.tier!.context;
    const { put } = store;
    let manifest = '';
    store.put = async (key, content, options) => {
      await put.call(store, key, content, options);
      if (manifest !== '' || !key.endsWith('.rsm-manifest')) return;
      manifest = key;
      throw storeUnavailable('the response is lost');
    };
    await node.create('events', 'a');
    const [tiered] = node.services.tier!.partitions();
    await until(() => tiered!.catalog.unfinished().length === 0);
    assert.deepEqual(site.paths(manifest), [manifest]);
  });

  it('include a complete upload that would hide the end of a later one from Kafka brokers', async (context) => {
    const site = new TieredSite(context);
    const { catalog, own, earlier, upload } = await withEarlierCopy(await site.start('data'), 0);
    await upload();
    await until(() => catalog.unfinished().length === 0);
    assert.deepEqual([...catalog.segments()], [own]);
    await site.untilPaths(objectName(earlier, 'log'), []);
  });

  it('include an incomplete upload only after its leader has had time to finish it', async (context) => {
    const { catalog, earlier } = await withEarlierCopy(await new TieredSite(context).start('data'), 2);
    const addedAtMs = performance.now();
    await catalog.add(earlier);
    await until(() => catalog.unfinished().length === 0);
    assert.ok(performance.now() - addedAtMs > (ROUNDS_FOR_LATE_OBJECTS * TASK_INTERVAL_MS) / 2);
  });

  it('include an unfinished upload in a cluster with a Kafka broker only if other uploads cover its records', async (context) => {
    const node = await new TieredSite(context).start('data');
    const { catalog, earlier } = await withEarlierCopy(node, 2);
    await node.configure('events', { 'local.retention.ms': '3600000' });
    await using producer = node.client.producer();
    await producer.send({ topic: 'events', value: 'd' });
    const [broker] = node.services.quorum.image().brokers.values();
    const { features } = broker!;
    Object.assign(broker!, { features: features.filter(({ name }) => !name.startsWith('sluice.')) });
    const segmentId = newUuid(node.services.tier!.context.random);
    const only = { ...earlier, segmentId, endOffset: 3 };
    await catalog.add(only);
    await catalog.add(earlier);
    await until(() => catalog.unfinished().every((each) => each.segmentId === segmentId));
    assert.deepEqual(catalog.unfinished(), [only]);
    Object.assign(broker!, { features });
    await until(() => catalog.unfinished().length === 0);
  });

  it('stay in the catalog while the broker has the wrong store', async (context) => {
    const site = new TieredSite(context);
    const node = await site.start('data');
    const folders = await Promise.all(['expired', 'deleted', 'local', 'kept'].map((name) => node.create(name, 'a')));
    for (const folder of folders) renameSync(join(site.bucket, folder), join(site.home, folder));
    writeFileSync(join(site.bucket, 'unrelated'), '');
    await node.configure('expired', { 'retention.ms': '1' });
    await node.configure('local', OFF);
    await node.admin.deleteTopic('deleted');
    await node.outlastRemoval();
    assert.equal(node.services.tier!.counters.activities.delete.bytes, 0);
    assert.match((await node.finding('tier-store'))!.message, /may be the wrong store/);
    await node.stop();
    for (const folder of folders) {
      rmSync(join(site.bucket, folder), { recursive: true, force: true });
      cpSync(join(site.home, folder), join(site.bucket, folder), { recursive: true });
    }
    await site.start('data');
    await Promise.all(folders.slice(0, 3).map((folder) => site.untilPaths(folder, [])));
  });

  it('are reported if the check before their deletion keeps failing', async (context) => {
    const site = new TieredSite(context);
    const node = await site.start('data');
    const folder = await node.create('events', 'a');
    const persist = context.mock.method(node.logOf('events').maintenance, 'persistStartOffset', async () => false);
    await node.configure('events', { 'retention.ms': '1' });
    await until(() => node.services.tier!.counters.activities.delete.errors > 0);
    assert.match(
      (await node.finding('tier-store'))!.message,
      /objects of events-0 because its log start offset cannot be written/,
    );
    persist.mock.restore();
    await site.untilPaths(folder, []);
  });
});

it('re-enabling tiered storage keeps a local segment whose remote copy is still being deleted', async (context) => {
  const heldTimers: (() => void)[] = [];
  let holdsTimers = false;
  const clock: Clock = {
    ...systemClock,
    after: (delayMs, callback, options) => {
      if (!holdsTimers || delayMs !== 4 * TASK_INTERVAL_MS) return systemClock.after(delayMs, callback, options);
      heldTimers.push(callback);
      return { cancel: () => undefined };
    },
  };
  const node = await new TieredSite(context).start('data', { clock });
  const tier = node.services.tier!;
  const configs = { 'remote.storage.enable': 'true', 'internal.segment.bytes': '1000' };
  await node.admin.createTopic({ name: 'events', partitions: 1, configs });
  await using producer = node.client.producer();
  for (const value of ['a', 'b']) await producer.send({ topic: 'events', value: value.repeat(600) });
  await until(() => tier.counters.activities.copy.bytes > 0);

  // The record that starts the removal is on its way while the config changes.
  const { catalog } = tier.context;
  const { follow } = catalog;
  let arrive: (() => Promise<void>) | undefined;
  catalog.follow = (partition) => {
    const followed = follow.call(catalog, partition);
    const { update } = followed;
    followed.update = (segment, state, signal) =>
      arrive !== undefined
        ? update.call(followed, segment, state, signal)
        : new Promise((resolve) => {
            arrive = () => update.call(followed, segment, state).then(resolve);
          });
    return followed;
  };
  await node.configure('events', OFF);
  await until(() => arrive !== undefined);
  holdsTimers = true;
  await node.configure('events', { 'remote.storage.enable': 'true', 'local.retention.bytes': '1' });
  await until(() => heldTimers.length > 0 || node.logOf('events').localStartOffset > 0);
  assert.equal(node.logOf('events').localStartOffset, 0);
  await arrive!();
  holdsTimers = false;
  for (const fire of heldTimers) fire();
  await until(() => node.logOf('events').localStartOffset === 1);
  assert.equal(node.logOf('events').startOffset, 0);
  assert.equal([...tier.partitions()][0]!.catalog.covering(0).length, 1);
});

it('a leader uploads records again if their remote segment was deleted during its next upload', async (context) => {
  const node = await new TieredSite(context).start('data');
  const tier = node.services.tier!;
  const configs = { 'remote.storage.enable': 'true', 'internal.segment.bytes': '1000' };
  await node.admin.createTopic({ name: 'events', partitions: 1, configs });
  const { store } = tier.context;
  const { put } = store;
  store.put = async (key, content, options) => {
    if (/\/0{19}1-.*\.log$/.test(key)) {
      const { catalog } = [...tier.partitions()][0]!;
      await catalog.update(catalog.covering(0)[0]!, RemoteSegmentState.DELETE_SEGMENT_STARTED);
    }
    return put.call(store, key, content, options);
  };
  await using producer = node.client.producer();
  for (const value of ['a', 'b', 'c']) await producer.send({ topic: 'events', value: value.repeat(600) });
  await until(() => tier.counters.activities.copy.requests >= 2);
  await node.configure('events', { 'local.retention.bytes': '1' });
  await until(() => node.logOf('events').localStartOffset === 2, 'the disk is freed');
});
