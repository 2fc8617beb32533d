/** The state of jobs is in the queue's log, so backups and tiered storage carry it. */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, type TestContext, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { createBackup } from '../../../src/server/backup/create.ts';
import { listBackupIds, manifestName, readManifest } from '../../../src/server/backup/manifest.ts';
import { openBackupStore } from '../../../src/server/backup/open-backup-store.ts';
import { backupSource } from '../../../src/server/backup/restore/backup-source.ts';
import { restoreFrom } from '../../../src/server/backup/restore/restore.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { QUEUE_BROKER_SETTINGS } from '../../harness/clients/queue-scenarios.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const QUIET = { signal: new AbortController().signal, note: () => undefined, onProgress: () => undefined };
const RESTORE = {
  topics: [],
  replicationFactor: undefined,
  configs: {},
  resetConfigs: [],
  groups: true,
  skipExisting: false,
  allowExpired: false,
  dryRun: false,
};

const root = makeTemporaryDirectory('sluice-job-state');
after(() => rmSync(root, { recursive: true, force: true }));
const temporary = () => mkdtempSync(join(root, 'directory-'));

async function start(context: TestContext, config = {}, dataDirectory = temporary()) {
  const services: BrokerServices[] = [];
  const broker = await startTestBroker({
    config: { ...QUEUE_BROKER_SETTINGS, ...config },
    dataDirectory,
    onServices: (each) => services.push(each),
  });
  const options = { bootstrapServers: `127.0.0.1:${broker.port}`, retryBackoffMs: 5 };
  const [client, cluster] = [
    new Client({ brokers: options.bootstrapServers, retryBackoffMs: 5 }),
    new Cluster(options),
  ];
  let closed: Promise<void> | undefined;
  const close = () => (closed ??= Promise.all([client.close(), cluster.close()]).then(() => broker.close()));
  context.after(close);
  return { client, close, job: { ...QUIET, cluster }, ledger: () => [...services[0]!.queues.ledgers.loaded()][0]! };
}

/** Adds a job with this id, and returns the ids of all jobs that run up to it. */
async function workUntil(client: Client, id: string): Promise<string[]> {
  await using queue = client.queue<string>('jobs');
  const ran: string[] = [];
  await queue.add('', { id });
  await Promise.race([queue.process((job) => ran.push(job.id) && `${job.id}!`), queue.result(id)]);
  return ran;
}

async function stock(client: Client): Promise<void> {
  await workUntil(client, 'done');
  await using queue = client.queue<string>('jobs');
  await queue.addAll(['waiting', 'cancelled'].map((id) => ({ value: id, id })));
  await queue.cancel('cancelled');
  await queue.schedule('rare', { everyMs: 1e13 }, '');
}

async function assertStock(client: Client): Promise<void> {
  await using queue = client.queue<string>('jobs');
  assert.equal(await queue.result('done'), 'done!');
  assert.equal((await queue.get('cancelled'))?.state, 'cancelled');
  assert.equal((await queue.add('', { id: 'waiting' })).isDuplicate, true);
  assert.deepEqual(
    (await queue.schedules()).map(({ name }) => name),
    ['rare'],
  );
  assert.deepEqual(
    (await workUntil(client, 'last')).filter((id) => id !== 'large'),
    ['waiting', 'last'],
  );
}

test('a full restore includes ids, results and schedules, and an offsets-only restore rewinds the queue', {
  timeout: 60_000,
}, async (context) => {
  const [first, second] = await Promise.all([start(context), start(context)]);
  await stock(first.client);
  const store = openBackupStore(temporary());
  await createBackup({ ...first.job, store }, { topics: [], full: false, verify: true });
  const source = backupSource(
    { ...first.job, store },
    await readManifest(store, manifestName((await listBackupIds(store))[0]!)),
  );
  await restoreFrom(second.job, source, RESTORE);
  await assertStock(second.client);

  await restoreFrom(second.job, source, { ...RESTORE, offsetsOnly: true });
  second.ledger().close();
  await assertStock(second.client);
});

test('a leader loads a queue whose jobs and snapshot are only in tiered storage', {
  timeout: 60_000,
}, async (context) => {
  const config = {
    'sluice.remote.storage.url': pathToFileURL(temporary()).href,
    'remote.log.manager.task.interval.ms': '20',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  };
  const directory = temporary();
  const { client, ledger, close } = await start(context, config, directory);
  const configs = { 'sluice.queue.enable': 'true', 'remote.storage.enable': 'true', 'local.retention.bytes': '1' };
  await client.admin().createTopic({ name: 'jobs', partitions: 1, configs });
  await stock(client);
  await ledger().snapshots.write();
  const { log } = ledger().source;
  log.maintenance.roll();
  await client.queue('jobs').add('x'.repeat(1000), { id: 'large' });
  await until(() => log.localStartOffset > ledger().writer.snapshotOffset);
  await close();
  await assertStock((await start(context, config, directory)).client);
});
