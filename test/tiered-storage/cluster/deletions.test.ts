/** Objects go only because somebody has deleted their records, late enough to undo that, and not while others need them. */
import assert from 'node:assert/strict';
import { cpSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { SimulatedClock } from '../../../src/common/base/simulated-clock.test-support.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { announceRestore } from '../../../src/server/backup/restore/announce.ts';
import { needsOfBackups } from '../../../src/server/backup/series.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { TIERED, type TieredNode, TieredSite } from '../../harness/object-store/tiered-node.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const HOUR_MS = 3_600_000;
const GRACE = { 'sluice.remote.storage.delete.delay.ms': String(24 * HOUR_MS) };
const OFF = { 'remote.storage.enable': 'false', 'remote.log.delete.on.disable': 'true' };

const sluice = ({ address }: TieredNode, line: string) =>
  new SluiceCommand({ brokers: address }).output(line.split(' '));
const valuesOf = async (node: TieredNode, topic: string) =>
  (await sluice(node, `consume ${topic} --offset start:end`)).trim().split('\n');
const problemOf = ({ services }: TieredNode, check: string) =>
  [...services.tier!.problems()].find(({ kind }) => kind.check === check);

/** The commands in the remedy of a problem. */
async function remediesOf(node: TieredNode, check: string): Promise<string[]> {
  const find = () => [...(problemOf(node, check)?.failure.remedy ?? '').matchAll(/"sluice (.*?)"/g)];
  await until(() => find().length > 0, check);
  return find().map((match) => match[1]!);
}

function recipe({ url }: TieredSite, heading: string): string[] {
  const lines = blocksOf('guides/tiered-storage.md', heading).flatMap((block) => block.trim().split('\n'));
  return lines.map((line) => line.replace(/^sluice | +#.*/g, '').replaceAll('s3://bucket/prefix', url));
}

async function assertKept(site: TieredSite, node: TieredNode, folder: string, segments: number): Promise<void> {
  await node.outlastRemoval();
  assert.equal(site.paths(folder).filter((path) => /\/\d{20}-/.test(path)).length, 3 * segments);
}

/** Runs `later` on a node, and starts it again with the metadata from before. */
async function withOlderMetadata(site: TieredSite, first: TieredNode, later: (node: TieredNode) => Promise<unknown>) {
  const [metadata, older] = [join(first.dataDirectory, '__cluster_metadata-0'), join(site.home, 'older')];
  await first.stop();
  cpSync(metadata, older, { recursive: true });
  const second = await site.start('data');
  await later(second);
  await second.stop();
  rmSync(metadata, { recursive: true });
  cpSync(older, metadata, { recursive: true });
  return site.start('data', { config: { 'sluice.older.metadata.accept': 'true' } });
}

test('the grace period starts at the deletion, and survives a restart', async (context) => {
  const site = new TieredSite(context);
  const first = await site.start('data', { config: GRACE });
  const folder = await first.create('events', 'a');
  await first.admin.deleteTopic('events');
  await assertKept(site, first, folder, 1);
  await first.stop();
  let hours = 23;
  const clock = { ...systemClock, wallMs: () => Date.now() + hours * HOUR_MS };
  const second = await site.start('data', { config: GRACE, clock });
  await assertKept(site, second, folder, 1);
  assert.equal(problemOf(second, 'tier-unknown-topic'), undefined);
  hours = 24;
  await site.untilPaths(folder, []);
});

test('the grace period of an unrecorded deletion starts at the next broker startup', async (context) => {
  const site = new TieredSite(context);
  const first = await site.start('data', { config: GRACE });
  const folder = await first.create('events', 'a');
  // As if the broker were killed at that moment.
  await first.services.tier!.context.catalog.close();
  await first.admin.deleteTopic('events');
  await first.stop();
  let hours = 30;
  const clock = { ...systemClock, wallMs: () => Date.now() + hours * HOUR_MS };
  const second = await site.start('data', { config: GRACE, clock });
  await assertKept(site, second, folder, 1);
  assert.equal(problemOf(second, 'tier-unknown-topic'), undefined);
  await second.stop();
  hours = 54;
  await site.start('data', { config: GRACE, clock });
  await site.untilPaths(folder, []);
});

test('a deleted topic can be restored and its old objects purged, as documented', async (context) => {
  const site = new TieredSite(context);
  const node = await site.start('data', { config: GRACE });
  const folder = await node.create('events', 'a', 'b');
  const [restore, purge] = recipe(site, 'Remote data of deleted topics');
  await assert.rejects(sluice(node, purge!), /the topic events exists/);
  await node.admin.deleteTopic('events');
  await node.outlastRemoval();
  await assert.rejects(sluice(node, `tier restore ${site.url}`), /only deleted topics: events/);
  await sluice(node, restore!);
  await sluice(node, purge!);
  await site.untilPaths(folder, []);
  await site.untilPaths('sluice-purges', []);
  assert.deepEqual(await valuesOf(node, 'events'), ['a', 'b']);
});

test('a restore notices that the last segment is missing', async (context) => {
  const site = new TieredSite(context);
  const node = await site.start('data');
  const folder = await node.create('events', 'a', 'b');
  await node.outlastRemoval();
  await node.stop();
  for (const path of site.paths(`${folder}/0/${'1'.padStart(20, '0')}`)) rmSync(join(site.bucket, path));
  await assert.rejects(
    sluice(await site.start('new'), `tier restore ${site.url}`),
    /events-0 is missing offsets 1 to 1/,
  );
});

for (const end of ['is deleted', 'turns tiering off'])
  test(`an attached topic keeps the remote objects of a source topic that ${end}, until it is detached`, async (context) => {
    const site = new TieredSite(context);
    const node = await site.start('data');
    const folder = await node.create('events', 'a', 'b');
    await sluice(node, `tier attach ${site.url} --topic events --as archive`);
    await (end === 'is deleted' ? node.admin.deleteTopic('events') : node.configure('events', OFF));
    await assertKept(site, node, folder, 2);
    assert.deepEqual(await valuesOf(node, 'archive'), ['a', 'b']);
    await assert.rejects(sluice(node, `tier purge ${site.url} --topic events`), /topic archive needs|events exists/);
    await node.admin.deleteTopic('archive');
    await site.untilPaths(folder, []);
  });

test('a topic that another cluster has attached keeps its objects, until a purge is forced', async (context) => {
  const site = new TieredSite(context);
  const [node, other] = await Promise.all([site.start('data'), site.start('other')]);
  const folder = await node.create('events', 'a');
  await sluice(other, `tier attach ${site.url} --topic events`);
  await node.admin.deleteTopic('events');
  await assertKept(site, node, folder, 1);
  assert.deepEqual(await valuesOf(other, 'events'), ['a']);
  const purge = `tier purge ${site.url} --topic events`;
  await assert.rejects(sluice(other, `${purge} --force`), /belongs to the cluster/);
  await assert.rejects(sluice(node, purge), /attached topic of another cluster/);
  await sluice(node, `${purge} --force`);
  for (const prefix of [folder, 'sluice-attachments']) await site.untilPaths(prefix, []);
});

test('an automatic backup keeps the objects of a deleted topic, until it expires', async (context) => {
  const site = new TieredSite(context);
  const node = await site.start('data');
  const folder = await node.create('events', 'a');
  // The newest backup that has a topic never expires.
  await node.create('other');
  const backUpEvery = (ms: number, retentionMs: number) => {
    const set = { 'sluice.backup.interval.ms': String(ms), 'sluice.backup.retention.ms': String(retentionMs) };
    return node.admin.alterConfigs([{ type: 'broker', name: '', set }]);
  };
  await backUpEvery(100, HOUR_MS);
  await until(
    async () => (await needsOfBackups(node.services.tier!.context.store)).some(({ hasSegments }) => hasSegments),
    'a backup has the segment',
  );
  await backUpEvery(0, HOUR_MS);
  await node.admin.deleteTopic('events');
  await assertKept(site, node, folder, 1);
  await assert.rejects(sluice(node, `tier purge ${site.url} --topic events`), /an automatic backup needs/);
  await backUpEvery(100, 1);
  await site.untilPaths(folder, []);
});

test('a topic missing from restored metadata keeps its remote objects, and both suggested remedies work', async (context) => {
  const site = new TieredSite(context);
  const first = await site.start('data');
  await first.create('other', 'x');
  const node = await withOlderMetadata(site, first, (each) => each.create('events', 'a', 'b'));
  await assertKept(site, node, 'events', 2);
  const [folder] = site.paths('events');
  for (const line of await remediesOf(node, 'tier-unknown-topic')) await sluice(node, line);
  await site.untilPaths(folder!, []);
  assert.deepEqual(await valuesOf(node, 'events'), ['a', 'b']);
  assert.equal(problemOf(node, 'tier-unknown-topic'), undefined);
});

for (const [remedy, hasCatalog] of [
  ['on', true],
  ['on', false],
  ['off', true],
] as const)
  test(`restoring metadata from before ${hasCatalog ? "a topic's" : 'all'} tiering keeps the remote objects, and tiering can then be turned ${remedy}`, async (context) => {
    const site = new TieredSite(context);
    const first = await site.start('data');
    if (hasCatalog) await first.create('other', 'x');
    await first.admin.createTopic({ name: 'events', partitions: 1, configs: { 'retention.ms': '1' } });
    const accepted = await withOlderMetadata(site, first, async (each) => {
      await each.configure('events', { ...TIERED, 'retention.ms': '-1' });
      await each.send('events', 'a', 'b');
    });
    await assertKept(site, accepted, 'events', 2);
    await accepted.stop();
    const node = await site.start('data');
    assert.deepEqual(await valuesOf(node, 'events'), ['a', 'b']);
    const [on, off] = await remediesOf(node, 'tier-config');
    await sluice(node, remedy === 'on' ? on! : off!);
    await until(() => problemOf(node, 'tier-config') === undefined);
    if (remedy === 'off') return site.untilPaths('events', []);
    await node.configure('events', TIERED);
    await node.send('events', 'c');
    await assertKept(site, node, 'events', 3);
    assert.deepEqual(await valuesOf(node, 'events'), ['a', 'b', 'c']);
  });

test('an old checkpoint does not make a topic that was never tiered look tiered', async (context) => {
  const site = new TieredSite(context);
  const first = await site.start('data');
  await first.create('other', 'x');
  await first.admin.createTopic({ name: 'plain', partitions: 1, configs: { 'retention.ms': String(HOUR_MS) } });
  first.logOf('plain').truncateFullyAndStartAt(10, 3);
  await first.stop();
  const node = await site.start('data');
  await until(() => node.logOf('plain').config.tier === undefined);
  assert.deepEqual([node.logOf('plain').startOffset, node.logOf('plain').config.retentionMs], [10, HOUR_MS]);
  assert.equal([...node.services.tier!.partitions()].length, 1);
});

test('rebuilt metadata has the tiered topics with all their records, and no others', async (context) => {
  const site = new TieredSite(context);
  const first = await site.start('data');
  await Promise.all([first.create('events', 'deleted', 'a', 'b'), first.create('local', 'x')]);
  await first.admin.deleteRecords([{ topic: 'events', partition: 0, before: 1n }]);
  await first.configure('local', OFF);
  await first.outlastRemoval();
  await first.stop();
  rmSync(join(first.dataDirectory, '__cluster_metadata-0'), { recursive: true });
  await sluice(first, `log restore-strays --data-dir ${first.dataDirectory} --rebuild-metadata --execute`);
  const node = await site.start('data');
  await assertKept(site, node, 'events', 2);
  assert.deepEqual(await valuesOf(node, 'events'), ['a', 'b']);
  assert.equal(node.logOf('local').config.tier, undefined);
  assert.deepEqual([...node.services.tier!.problems()], []);
});

test('a clone of an idle cluster deletes nothing until it takes ownership, as documented', async (context) => {
  const site = new TieredSite(context);
  const first = await site.start('original');
  for (const topic of ['deleted', 'expired', 'local']) await first.create(topic, 'a');
  await first.stop();
  cpSync(first.dataDirectory, join(site.home, 'clone'), { recursive: true });
  const clone = await site.start('clone');
  await clone.admin.deleteTopic('deleted');
  await clone.configure('expired', { 'retention.ms': '1' });
  await clone.configure('local', OFF);
  await assertKept(site, clone, '', 3);
  const original = await site.start('original');
  for (const node of [original, clone]) await eventually(async () => assert.ok(await node.finding('tier-shared')));
  await assert.rejects(sluice(clone, `tier purge ${site.url} --topic deleted --force`), /another cluster uses/);
  await assertKept(site, clone, '', 3);
  await original.stop();
  await sluice(clone, recipe(site, 'Cloned and moved clusters')[0]!);
  for (const topic of ['deleted', 'expired', 'local']) await site.untilPaths(topic, []);
});

test('a clone at the same path as its stopped original changes no object until it takes ownership', async (context) => {
  const site = new TieredSite(context);
  const config = { 'sluice.backup.interval.ms': '1000' };
  const manifests = () => site.paths('sluice-backups/').filter((path) => /Z\.jsonl$/.test(path));
  const first = await site.start('data', { config });
  const folder = await first.create('events', 'a');
  await until(() => manifests().length > 0);
  await first.stop();
  renameSync(first.dataDirectory, join(site.home, 'original'));
  cpSync(join(site.home, 'original'), first.dataDirectory, { recursive: true });
  const files = [...manifests(), ...site.paths(`${folder}/0/`)];
  const contents = () => files.map((path) => readFileSync(join(site.bucket, path)));
  const expected = contents();
  const clone = await site.start('data', { config });
  await clone.send('events', 'b');
  await clone.configure('events', { 'retention.ms': '1' });
  await until(() => new Set(manifests().map((path) => path.split('/')[1])).size === 2, 'it has its own series');
  await clone.stop();
  const other = await new TieredSite(context).start('data');
  await assert.rejects(sluice(other, `tier restore ${site.url}`), /2 backup series/);
  const later = await site.start('data', { clock: { ...systemClock, wallMs: () => Date.now() + 1000 * HOUR_MS } });
  const [remedy] = await remediesOf(later, 'tier-moved');
  await assertKept(site, later, folder, 2);
  assert.deepEqual(contents(), expected);
  await sluice(later, remedy!);
  await site.untilPaths(folder, []);
  assert.equal(problemOf(later, 'tier-moved'), undefined);
});

test('a restore detects the loss of a segment that the partition descriptor does not cover yet', async (context) => {
  const site = new TieredSite(context);
  const node = await site.start('data');
  const folder = await node.create('events', 'a');
  const { store } = node.services.tier!.context;
  const put = store.put.bind(store);
  store.put = (key, ...rest) => (key.endsWith('.json') ? Promise.reject(new Error('away')) : put(key, ...rest));
  await node.send('events', 'b');
  await node.outlastRemoval();
  await node.stop();
  for (const path of site.paths(`${folder}/0/${'1'.padStart(20, '0')}`)) rmSync(join(site.bucket, path));
  const other = await new TieredSite(context).start('data');
  await assert.rejects(sluice(other, `tier restore ${site.url}`), /is missing offsets 1 to 1/);
});

test('disabling tiered storage starts a grace period, which a restart does not reset', async (context) => {
  const site = new TieredSite(context);
  const node = await site.start('data', { config: GRACE });
  const folder = await node.create('events', 'a', 'b');
  await node.configure('events', OFF);
  await assertKept(site, node, folder, 2);
  await sluice(node, `tier restore ${site.url} --topic=events --as=events-restored`);
  assert.deepEqual(await valuesOf(node, 'events-restored'), ['a', 'b']);
  await node.stop();
  await site.start('data', { config: GRACE, clock: { ...systemClock, wallMs: () => Date.now() + 25 * HOUR_MS } });
  await site.untilPaths(folder, []);
});

test('a running restore extends the grace period', async (context) => {
  const site = new TieredSite(context);
  const node = await site.start('data');
  const folder = await node.create('events', 'a');
  const clock = new SimulatedClock();
  await using cluster = new Cluster({ bootstrapServers: node.address }, { ...systemDependencies, clock });
  {
    const job = { cluster, signal: context.signal, note: assert.fail, onProgress: () => undefined };
    await using _note = announceRestore(job, node.services.tier!.context.store);
    clock.advance(10_000);
    await until(() => site.paths('sluice-restores/').length > 0);
    await node.admin.deleteTopic('events');
    await assertKept(site, node, folder, 1);
  }
  await site.untilPaths(folder, []);
});

test('tier purge deletes the objects of a topic missing from both the cluster metadata and the remote log metadata', async (context) => {
  const site = new TieredSite(context);
  const node = await withOlderMetadata(site, await site.start('data'), (later) => later.create('events', 'a'));
  await assertKept(site, node, 'events-', 1);
  await sluice(node, `tier purge ${site.url} --topic events`);
  for (const prefix of ['events-', 'sluice-purges']) await site.untilPaths(prefix, []);
});
