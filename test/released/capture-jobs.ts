/**
 * Writes what jobs, schedules, mirrors and automatic backups of this version store, so that tests can open it with later versions.
 *
 * usage: node test/released/capture-jobs.ts FOLDER      at the released commit
 *
 * `jobs.json.gz` has the folders `data` (after a kill -9), `source` (of its mirrors) and `bucket`, and the time in `captured-at`.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { avro, Client } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { SluiceProcess } from '../harness/sluice/sluice-process.ts';
import { startTestBroker } from '../harness/sluice/test-broker.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { DELAY_MS } from './features.ts';
import { saveTree } from './file-tree.ts';
import { guardRegistry, jobOptions, SOURCE, SOURCE_OPTIONS, SOURCE_REGISTRY } from './jobs.ts';

const BACKUP_INTERVAL_MS = 1000;

/** The id of each job is its state. One still runs when the broker is killed. */
async function addJobs(client: Client): Promise<void> {
  const queue = client.queue<string>('reports', { partitions: 1, lockMs: 1000 });
  await queue.addAll(['done', 'dead', 'retrying', 'running'].map((id) => ({ id, value: id })));
  const processing = queue.process(
    (job) => {
      if (job.id === 'dead') return job.reject('no such year');
      if (job.id === 'retrying') return job.retry({ delayMs: DELAY_MS / 2 });
      if (job.id === 'done') return { file: 'done.pdf' };
      job.progress({ pages: 3 });
      return new Promise(() => undefined);
    },
    { prefetch: 0 },
  );
  processing.catch(() => undefined);
  await until(async () => (await queue.get('running'))?.progress !== undefined);
  await queue.add('waiting', { id: 'waiting', name: 'yearly', priority: 1, attempts: 2, backoff: 1000 });
  await queue.add('delayed', { id: 'delayed', delayMs: DELAY_MS });
  await queue.add('cancelled', { id: 'cancelled' });
  assert.ok(await queue.cancel('cancelled'));

  const worker = client.queue<string>('held', { partitions: 1, rateLimit: { max: 100, perMs: 1000 } });
  await worker.add('before', { id: 'before' });
  const working = worker.process(() => undefined);
  await worker.result('before');
  await worker.close();
  await working;
  const held = client.queue<string>('held');
  await held.add('held', { id: 'held' });
  await held.pause();
}

/** Jobs with stack traces, of which one waits to run again, and a schedule that skips times. */
async function addFailedJobs(client: Client): Promise<void> {
  const worker = client.queue<string>('exports', { partitions: 1, attempts: 1 });
  const ids = ['thrown', 'retried'];
  await worker.addAll(ids.map((id) => ({ id, value: id })));
  const error = Object.assign(new Error('no disk'), { stack: 'Error: no disk\n    at save (export.js:1:1)' });
  const working = worker.process(() => Promise.reject(error), { onError: () => undefined });
  await until(async () => (await worker.counts()).dead === ids.length);
  await worker.close();
  await working;
  const queue = client.queue<string>('exports');
  assert.ok(await queue.retry('retried'));
  await queue.schedule('yearly', { cron: '0 0 1 7 *' }, 'all', { skipIfUnfinished: true });
}

async function addSchedules(client: Client): Promise<void> {
  const queue = client.queue<string>('upkeep', { partitions: 1 });
  await queue.schedule('hourly', { everyMs: DELAY_MS }, 'refresh', { priority: 2 });
  await queue.schedule('nightly', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' }, 'purge');
  await queue.schedule('removed', { everyMs: DELAY_MS }, 'never');
  assert.ok(await queue.unschedule('removed'));
}

/** The only secret is the password in the URL of the registry. */
async function addMirrors(client: Client, source: Client): Promise<void> {
  await source.admin().createTopics([{ name: 'orders' }, { name: 'payments' }]);
  for (const value of ['one', 'two']) await source.producer().send({ topic: 'orders', value });
  await source.admin().commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1n }]);
  const schema = { type: 'record', name: 'Payment', fields: [{ name: 'id', type: 'int' }] };
  await source.producer({ value: avro({ schema }) }).send({ topic: 'payments', value: { id: 7 } });
  const admin = client.admin();
  await admin.createMirror({ name: 'plain', from: SOURCE, topics: ['orders'], schemas: false });
  const login = { registry: { url: SOURCE_REGISTRY } };
  await admin.createMirror({ name: 'guarded', from: SOURCE, topics: ['payments'], login });
  await until(async () => (await admin.groupOffsets('billing')).length > 0);
  for (const name of ['plain', 'guarded'])
    await until(async () => (await admin.verifyMirror(name)).differences.length === 0);
}

/** Each record is a segment that only the bucket has. */
async function addTieredTopic(client: Client): Promise<void> {
  const admin = client.admin();
  await admin.createTopic({ name: 'events', configs: { 'remote.storage.enable': 'true', 'local.retention.ms': '1' } });
  for (const value of ['one', 'two']) {
    const { offset } = await client.producer().send({ topic: 'events', value });
    await until(async () => (await admin.describeTieredStorage()).partitions[0]?.localStartOffset === offset + 1n);
  }
  await admin.commitGroupOffsets('readers', [{ topic: 'events', partition: 0, offset: 1n }]);
}

/** Turns automatic backups on until there is one more. They stay off, so that the kill leaves no lock in the bucket. */
async function backUp(client: Client, bucket: string): Promise<void> {
  const setInterval = async (ms: number): Promise<void> => {
    const set = { 'sluice.backup.interval.ms': String(ms) };
    assert.ok((await client.admin().alterConfigs([{ type: 'broker', name: '', set }]))[0]!.ok);
  };
  const files = () => readdirSync(bucket, { recursive: true, encoding: 'utf8' });
  const count = () => files().filter((name) => /\/backups\/\d[^/]*\.jsonl$/.test(name)).length;
  const before = count();
  await setInterval(BACKUP_INTERVAL_MS);
  await until(() => count() > before);
  await setInterval(0);
  await setTimeout(BACKUP_INTERVAL_MS);
}

/** The claim of a bucket names the data directory, only to tell it from others. */
function hideRoot(root: string): void {
  const folder = join(root, 'bucket/sluice-owners');
  for (const name of readdirSync(folder))
    writeFileSync(join(folder, name), readFileSync(join(folder, name), 'utf8').replace(root, ''));
}

const root = makeTemporaryDirectory('sluice-capture');
const bucket = join(root, 'bucket');
mkdirSync(bucket);
const source = await startTestBroker({ dataDirectory: join(root, 'source'), config: SOURCE_OPTIONS });
const guard = await guardRegistry(source.schemaRegistryUrl!);
const brokers = `127.0.0.1:${(await unusedPorts(1))[0]}`;
const options = { ...jobOptions(root), listeners: `PLAINTEXT://${brokers}`, 'log.dirs': join(root, 'data') };
const node = new SluiceProcess(['--json', ...Object.entries(options).flatMap((option) => ['--set', option.join('=')])]);
try {
  await node.ready;
  const client = new Client({ brokers });
  const sourceClient = new Client({ brokers: SOURCE });
  await addTieredTopic(client);
  await addMirrors(client, sourceClient);
  await backUp(client, bucket);
  await addJobs(client);
  await addFailedJobs(client);
  await addSchedules(client);
  await backUp(client, bucket);
  await node.end('SIGKILL');
  await sourceClient.close();
  await source.close();
  writeFileSync(join(root, 'captured-at'), String(Date.now()));
  hideRoot(root);
  saveTree(join(process.argv[2]!, 'jobs.json.gz'), root);
} finally {
  await node.end('SIGKILL');
  await guard.close();
  rmSync(root, { recursive: true, force: true });
}
// The worker still holds its job.
process.exit();
