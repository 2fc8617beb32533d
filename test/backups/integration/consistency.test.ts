/** What a backup has under load, at a point in time, and if brokers make it. */
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { Client } from 'sluice';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { backUpAutomatically } from '../../../src/server/backup/automatic.ts';
import { type CreateOptions, createBackup } from '../../../src/server/backup/create.ts';
import {
  listBackupIds,
  type Manifest,
  manifestName,
  readManifest,
  recordFilesOf,
} from '../../../src/server/backup/manifest.ts';
import { findBackupStore, openBackupStore } from '../../../src/server/backup/open-backup-store.ts';
import { manifestAt } from '../../../src/server/backup/point-in-time.ts';
import { pruneBackups } from '../../../src/server/backup/prune.ts';
import { backupSource } from '../../../src/server/backup/restore/backup-source.ts';
import { restoreFrom } from '../../../src/server/backup/restore/restore.ts';
import { listSeries } from '../../../src/server/backup/series.ts';
import type { BackupStore } from '../../../src/server/backup/store.ts';
import { verifyBackups, withoutExpired } from '../../../src/server/backup/verify.ts';
import { openObjectStore } from '../../../src/server/object-store/open-object-store.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { assertBookings, startBookings } from '../../harness/sluice/bookings.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const SMALL = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '2' };
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
};
const EVERYONE = { patternType: 'literal', principal: 'User:*', host: '*' } as const;
const QUIET = { signal: new AbortController().signal, note: () => undefined, onProgress: () => undefined };
const RESTORE = {
  topics: [],
  replicationFactor: undefined,
  configs: {},
  resetConfigs: ['remote.storage.enable'],
  groups: true,
  acls: false,
  skipExisting: false,
  allowExpired: false,
  dryRun: false,
};
const topic = 'orders';

const root = makeTemporaryDirectory('sluice-cuts');
after(() => rmSync(root, { recursive: true, force: true }));
const temporary = () => mkdtempSync(join(root, 'directory-'));

async function start(context: TestContext, config = {}, dataDirectory = temporary()) {
  const broker = await startTestBroker({ config: { ...SMALL, ...config }, dataDirectory });
  const brokers = `127.0.0.1:${broker.port}`;
  const [client, cluster] = [
    new Client({ brokers, retryBackoffMs: 5 }),
    new Cluster({ bootstrapServers: brokers, retryBackoffMs: 5 }),
  ];
  let closed: Promise<void> | undefined;
  const close = () => (closed ??= Promise.all([client.close(), cluster.close()]).then(() => broker.close()));
  context.after(close);
  const job = { ...QUIET, cluster };
  const producer = client.producer({ lingerMs: 0 });
  return {
    client,
    job,
    close,
    lines: broker.lines,
    admin: client.admin(),
    write: (value: string, name = topic) => producer.send({ topic: name, value }),
    backUp: (store: BackupStore, options: Partial<CreateOptions> = {}) =>
      createBackup({ ...job, store }, { topics: [], full: false, verify: false, ...options }),
    backUpInto: (url: string) =>
      backUpAutomatically(
        job,
        openObjectStore(url),
        { exclude: [], retentionMs: 2 ** 50, credentials: [], notes: [], series: undefined },
        async () => undefined,
      ),
  };
}

async function newest(store: BackupStore): Promise<Manifest> {
  return readManifest(store, manifestName((await listBackupIds(store)).at(-1)!));
}

async function restored(context: TestContext, store: BackupStore, manifest?: Manifest): Promise<Client> {
  const { job, client } = await start(context);
  await restoreFrom(job, backupSource({ ...job, store }, manifest ?? (await newest(store))), RESTORE);
  return client;
}

async function valuesOf(client: Client): Promise<string[]> {
  await using consumer = client.consumer({ until: 'end', maxWaitMs: 10 });
  consumer.assign([{ topic, partition: 0 }]);
  const values = [];
  for await (const { value } of consumer) values.push(String(value));
  return values;
}

async function timeBetween(): Promise<number> {
  const time = Date.now();
  await until(() => Date.now() > time);
  return time;
}

function tieredAt(url: string) {
  return {
    'sluice.remote.storage.url': url,
    'remote.log.manager.task.interval.ms': '20',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  };
}

test('transactions and their offsets stay atomic in a backup under load, and in a point-in-time restore', async (context) => {
  const [source, store] = [await start(context), openBackupStore(temporary())];
  const load = await startBookings(source.client);
  const [early, least] = [await timeBetween(), await load.advance()];
  await source.backUp(store);
  await source.write('before');
  const [more, time] = [await load.advance(), await timeBetween()];
  await source.write('after');
  await source.backUp(store).finally(load.stop);
  await assertBookings(await restored(context, store), more);
  const job = { ...QUIET, store };
  const then = await restored(context, store, await manifestAt(job, time));
  await assertBookings(then, least);
  assert.deepEqual(await valuesOf(then), ['before']);
  const records = await restored(context, store, await manifestAt(job, time, { groups: false }));
  await assertBookings(
    records,
    more.map((count) => count - 1),
    { commitsOffsets: false },
  );
  await assert.rejects(manifestAt(job, early), /no backup contains group offsets/);
  await assert.rejects(manifestAt(job, Date.now() + 1000), /before the requested time/);
});

test('if brokers cannot delay commits, the consistency point is determined from transaction markers', async (context) => {
  const [source, store] = [await start(context, AUTHORIZER), openBackupStore(temporary())];
  const onCluster = { ...EVERYONE, resourceType: 'cluster', resourceName: 'kafka-cluster' } as const;
  await source.admin.createAcls([
    { ...onCluster, operation: 'all', permission: 'allow' },
    { ...onCluster, operation: 'alter', permission: 'deny' },
  ]);
  const options = { commitsOffsets: true };
  const load = await startBookings(source.client, options);
  const least = await load.advance();
  await source.backUp(store).finally(load.stop);
  await assertBookings(await restored(context, store), least, options);
  await source.backUp(store);
  await assertBookings(await restored(context, store), await assertBookings(source.client, least, options), options);
});

test('after a disk rollback, a backup copies again from the first file that differs', async (context) => {
  const [store, disk, snapshot] = [openBackupStore(temporary()), temporary(), temporary()];
  const run = async (directory: string, ...values: string[]) => {
    const source = await start(context, {}, directory);
    for (const value of values) await source.write(value);
    return source.backUp(store).finally(source.close);
  };
  await run(disk, 'first');
  cpSync(disk, snapshot, { recursive: true });
  await run(disk, 'undone');
  const { manifest, copiedBytes } = await run(snapshot, 'second', 'third');
  assert.equal(copiedBytes, manifest.topics[0]!.partitions[0]!.files[1]!.bytes);
  assert.deepEqual(await valuesOf(await restored(context, store)), ['first', 'second', 'third']);
});

test('a backup without Describe on all topics fails unless allowIncomplete is set, and pruning keeps the last complete backup', async (context) => {
  const [source, store] = [await start(context, AUTHORIZER), openBackupStore(temporary())];
  for (const name of [topic, 'logs.web']) await source.write('a', name);
  const { manifest } = await source.backUp(store, { exclude: ['logs.*'] });
  assert.deepEqual(
    manifest.topics.map(({ name }) => name),
    [topic],
  );
  await source.admin.createAcls([
    { ...EVERYONE, resourceType: 'topic', resourceName: '*', operation: 'all', permission: 'deny' },
  ]);
  await assert.rejects(source.backUp(store), /hidden from this user: orders/);
  await assert.rejects(source.backUp(openBackupStore(temporary())), /not authorized to describe all topics/);
  for (const _ of [1, 2]) await source.backUp(store, { allowIncomplete: true });
  assert.equal((await pruneBackups(store, { keep: 1, dryRun: false })).backups.length, 1);
  assert.deepEqual(await valuesOf(await restored(context, store, manifest)), ['a']);
});

test('a first backup detects topics that ACLs hide by name or prefix', async (context) => {
  const [source, store] = [await start(context, AUTHORIZER), openBackupStore(temporary())];
  for (const name of [topic, 'wages', 'logs.web']) await source.write('a', name);
  const rule = { ...EVERYONE, resourceType: 'topic', operation: 'all' } as const;
  await source.admin.createAcls([
    { ...rule, resourceName: 'wages', permission: 'deny' },
    { ...rule, resourceName: '__transaction_state', permission: 'deny' },
    { ...rule, resourceName: 'planned', permission: 'allow' },
    { ...rule, resourceName: 'logs.', patternType: 'prefixed', principal: 'User:other', permission: 'allow' },
  ]);
  await assert.rejects(source.backUp(store), /hidden-topics: ACLs hide these topics.*: logs\.\*, wages$/);
  const { manifest } = await source.backUp(store, { exclude: ['wages', 'logs.*'] });
  assert.deepEqual([manifest.topics.map(({ name }) => name), manifest.missing], [[topic], []]);
});

test('a mistyped URL is not treated as a directory', () => {
  for (const place of [
    's3:/bucket',
    's3:bucket',
    'S3://bucket',
    's3//bucket',
    ' s3://bucket',
    'gs://bucket',
    'file:/x',
  ])
    assert.throws(() => openBackupStore(place), { code: 'INVALID_ARGUMENT' }, place);
});

test('automatic backups reference remote segments, and distinguish expired segments from lost ones', async (context) => {
  const url = `file://${temporary()}`;
  const [source, tier] = [await start(context, tieredAt(url)), openObjectStore(url)];
  const configs = {
    'remote.storage.enable': 'true',
    'segment.bytes': String(2 ** 20),
    'remote.log.copy.disable': 'true',
  };
  await source.admin.createTopic({ name: topic, configs });
  const values = ['a', 'b', 'c'].map((letter) => letter.repeat(600_000));
  for (const value of values) await source.write(value);
  await source.backUpInto(url);
  await source.admin.alterConfigs([{ type: 'topic', name: topic, remove: ['remote.log.copy.disable'] }]);
  await until(async () => (await source.admin.describeTieredStorage()).partitions[0]?.remoteSegments === 2);
  await source.write('tail');
  await source.backUpInto(url);
  const store = await findBackupStore(url);
  const [job, manifest] = [{ ...QUIET, store }, await newest(store)];
  assert.deepEqual(await valuesOf(await restored(context, store)), [...values, 'tail']);
  const [first, second] = recordFilesOf(manifest.topics).map(([key]) => key);
  await source.admin.deleteRecords([{ topic, partition: 0, before: 1n }]);
  await until(() => source.lines.some(({ message }) => /an automatic backup needs/.test(message)));
  assert.deepEqual(await valuesOf(await restored(context, store)), [...values, 'tail']);
  const set = { 'sluice.backup.retention.ms': '1', 'sluice.backup.interval.ms': '0' };
  await source.admin.alterConfigs([{ type: 'broker', name: '', set }]);
  await until(async () => (await tier.head(first!)) === undefined);
  assert.equal((await withoutExpired(job, manifest)).topics[0]!.partitions[0]!.startOffset, 1);
  await tier.delete(second!);
  assert.deepEqual((await verifyBackups(job, [manifest.id])).problems, [
    { file: second, problem: 'the segment is missing' },
  ]);
  await source.backUpInto(url);
  assert.deepEqual(await valuesOf(await restored(context, store)), [...values.slice(1), 'tail']);
});

test('automatic backups use few objects, and a new cluster with the same ID does not touch them', async (context) => {
  const [url, disk, formatted] = [`file://${temporary()}`, temporary(), temporary()];
  await (await start(context, {}, disk)).close();
  cpSync(disk, formatted, { recursive: true });
  const [source, successor] = [await start(context, {}, disk), await start(context, {}, formatted)];
  const values = Array.from({ length: 12 }, (_, at) => String(at));
  for (const value of values) await source.write(value).then(() => source.backUpInto(url));
  await successor.backUpInto(url);
  const store = await findBackupStore(url);
  const ids = await listBackupIds(store);
  assert.ok(ids.length === 3 && (await store.list('records')).size <= 6);
  await successor.write('other').then(() => successor.backUpInto(url));
  await assert.rejects(findBackupStore(url), ({ remedy }) => remedy.includes(store.location));
  assert.deepEqual(await listBackupIds(store), ids);
  assert.deepEqual(await valuesOf(await restored(context, await findBackupStore(store.location))), values);
});

test('automatic backups omit credentials and excluded topics, and continue after the data directory is relocated', async (context) => {
  const url = `file://${temporary()}`;
  const [disk, copy] = [temporary(), temporary()];
  const source = await start(context, { ...tieredAt(url), 'sluice.backup.exclude.topics': 'logs.*' }, disk);
  for (const name of [topic, 'logs.web']) await source.write('a', name);
  await source.admin.createUsers([{ name: 'alice', password: 'secret' }]);
  await source.admin.alterConfigs([{ type: 'broker', name: '', set: { 'sluice.backup.interval.ms': '1' } }]);
  const { topics, credentials, notes } = await eventually(async () => newest(await findBackupStore(url)));
  assert.deepEqual([topics.map(({ name }) => name), credentials], [[topic], []]);
  assert.match(notes.join(), /Users are not saved/);
  await source.close();
  cpSync(disk, copy, { recursive: true });
  const store = await findBackupStore(url);
  const earlier = await listBackupIds(store);
  await start(context, tieredAt(url), copy);
  const moved = await eventually(async () => (await listSeries(openObjectStore(url)))[1]!.store);
  const seen = new Set<string>();
  await until(async () => {
    for (const id of await listBackupIds(moved)) seen.add(id);
    return seen.size > 1;
  });
  assert.deepEqual(await listBackupIds(store), earlier, 'the original may only be stopped');
  assert.equal((await listSeries(openObjectStore(url))).length, 2);
});

test('the last automatic backup before a deletion is retained', async (context) => {
  const [url, source] = [`file://${temporary()}`, await start(context)];
  for (const value of ['a', 'b']) await source.write(value).then(() => source.backUpInto(url));
  await source.admin.deleteRecords([{ topic, partition: 0, before: 2n }]);
  for (const value of 'cdefg') await source.write(value).then(() => source.backUpInto(url));
  const store = await findBackupStore(url);
  const [oldest, ...others] = await listBackupIds(store);
  const client = await restored(context, store, await readManifest(store, manifestName(oldest!)));
  assert.deepEqual([await valuesOf(client), others.length], [['a', 'b'], 3]);
});

test("a partition's initial backup is throttled, but incremental backups are not", async (context) => {
  const [source, store] = [await start(context), openBackupStore(temporary())];
  const throttle = context.mock.fn((_bytes: number) => undefined);
  const backUp = () => createBackup({ ...source.job, store, throttle }, { topics: [], full: false, verify: false });
  const { copiedBytes } = await source.write('a').then(backUp);
  await source.write('b').then(backUp);
  assert.deepEqual(
    throttle.mock.calls.map((call) => call.arguments[0]),
    [copiedBytes],
  );
});

test('a secured single node takes automatic backups without needing credentials or ACLs', async (context) => {
  const [url, dataDirectory] = [`file://${temporary()}`, temporary()];
  const open = await start(context, {}, dataDirectory);
  const value = 'a'.repeat(500_000);
  await open.write(value).finally(open.close);
  const config = {
    ...tieredAt(url),
    ...AUTHORIZER,
    'allow.everyone.if.no.acl.found': 'false',
    listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    'sasl.enabled.mechanisms': 'SCRAM-SHA-512',
    'sasl.mechanism.inter.broker.protocol': 'SCRAM-SHA-512',
    'sluice.backup.interval.ms': '1',
  };
  const secured = await startTestBroker({ config, dataDirectory });
  await eventually(async () => newest(await findBackupStore(url))).finally(() => secured.close());
  assert.deepEqual(await valuesOf(await restored(context, await findBackupStore(url))), [value]);
});
