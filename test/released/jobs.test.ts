/** The jobs, schedules, mirrors and automatic backups that releases stored continue. */
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { avro, type Client, type Deserializer, string } from 'sluice';
import { eventually, until } from '../../src/common/base/until.test-support.ts';
import { METADATA_TOPIC_UUID } from '../../src/common/base/uuid.ts';
import { fetch as fetchApi } from '../../src/common/protocol/apis/fetch.ts';
import { ErrorCode } from '../../src/common/protocol/error-codes.ts';
import { releasesSince } from '../harness/sluice/releases.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import type { InProcessNode } from '../harness/sluice/test-broker.ts';
import { DELAY_MS } from './features.ts';
import { openJobs, PASSWORD } from './jobs.ts';

async function read(client: Client, topic: string, value: Deserializer<unknown> = string): Promise<unknown[]> {
  await using consumer = client.consumer({ offsetReset: 'earliest', until: 'end', value });
  consumer.assign([{ topic, partition: 0 }]);
  const values: unknown[] = [];
  for await (const record of consumer) values.push(record.value);
  return values;
}

/** The ids of the jobs that run, up to one that is added after `count` have run. */
async function runJobs(client: Client, name: string, count: number): Promise<string[]> {
  const queue = client.queue<string>(name);
  // On a busy machine, a short lock can end and a job run twice.
  const ids = new Set<string>();
  const processing = queue.process(({ id }) => void ids.add(id));
  await until(() => ids.size >= count);
  await queue.add('new', { id: 'new' });
  await until(() => ids.has('new'));
  await queue.close();
  await processing;
  return [...ids].sort();
}

async function checkJobs(client: Client): Promise<void> {
  await using queue = client.queue<string>('reports');
  for (const id of ['done', 'dead', 'retrying', 'waiting', 'delayed', 'cancelled'])
    assert.equal((await queue.get(id))?.state, id);
  assert.deepEqual(await queue.result('done'), { file: 'done.pdf' });
  assert.equal((await queue.get('dead'))?.reason, 'no such year');
  const { name, priority, value } = (await queue.get('waiting'))!;
  assert.deepEqual([name, priority, value], ['yearly', 1, 'waiting']);
  assert.ok((await queue.add('again', { id: 'delayed' })).isDuplicate);
  assert.deepEqual(await runJobs(client, 'reports', 2), ['new', 'running', 'waiting']);

  const { isPaused, rateLimit } = await client.admin().describeQueue('held');
  assert.deepEqual([isPaused, rateLimit], [true, { max: 100, perMs: 1000 }]);
  await client.queue('held').resume();
  assert.deepEqual(await runJobs(client, 'held', 1), ['held', 'new']);
  const schedules = await client.queue('upkeep').schedules();
  assert.deepEqual(
    schedules.map(({ name, everyMs, cron, timeZone }) => [name, everyMs ?? `${cron} ${timeZone}`]),
    [
      ['hourly', DELAY_MS],
      ['nightly', '30 2 * * * Europe/Berlin'],
    ],
  );
}

async function refusesMetadataLog(broker: InProcessNode): Promise<boolean> {
  const connection = broker.connect();
  const partitions = [{ partition: 0, currentLeaderEpoch: -1, fetchOffset: 0, partitionMaxBytes: 1_000_000 }];
  const response = await connection.request(fetchApi, 17, { topics: [{ topicId: METADATA_TOPIC_UUID, partitions }] });
  connection.close();
  return response['errorCode'] === ErrorCode.CLUSTER_AUTHORIZATION_FAILED;
}

/** A copy of the directories counts as a clone until somebody takes ownership. */
async function takeOwnership({ root, bucket }: { readonly root: string; readonly bucket: string }): Promise<void> {
  await new SluiceCommand({ cwd: root }).output(['tier', 'take-ownership', bucket, '--yes']);
}

for (const commit of releasesSince('2df36557')) {
  test(`jobs of ${commit} keep their states, ids and results, and the unfinished ones run`, async (context) => {
    await checkJobs((await openJobs(context, commit)).client);
  });

  test(`delayed jobs and schedules of ${commit} run when their time has come`, async (context) => {
    const { client, capturedAt } = await openJobs(context, commit, { laterMs: 2 * DELAY_MS });
    assert.deepEqual(await runJobs(client, 'reports', 4), ['delayed', 'new', 'retrying', 'running', 'waiting']);
    const values: string[] = [];
    const queue = client.queue<string>('upkeep');
    const processing = queue.process(({ value, scheduledAt }) => {
      if (Number(scheduledAt) > capturedAt + DELAY_MS) values.push(value);
    });
    await until(() => values.includes('refresh'));
    await queue.close();
    await processing;
    assert.ok(!values.includes('never'));
  });

  test(`mirrors of ${commit} continue, and clients never get the password in the URL of a registry`, async (context) => {
    const { broker, client, sourceClient, restart } = await openJobs(context, commit);
    assert.ok(await refusesMetadataLog(broker));
    const admin = client.admin();
    await sourceClient.producer().send({ topic: 'orders', value: 'three' });
    const schema = { type: 'record', name: 'Refund', fields: [{ name: 'of', type: 'int' }] };
    await sourceClient
      .producer({ value: avro({ schema, subject: 'record' }) })
      .send({ topic: 'payments', value: { of: 7 } });
    const shown = [await admin.listMirrors(), await admin.describeMirror('guarded')];
    const configs = await admin.describeConfigs(['', '1'].map((name) => ({ type: 'broker' as const, name })));
    for (const { step } of await Promise.all(['plain', 'guarded'].map((name) => admin.promoteMirror(name))))
      assert.equal(step, 'done');
    assert.deepEqual(await read(client, 'orders'), ['one', 'two', 'three']);
    assert.deepEqual(await read(client, 'payments', avro()), [{ id: 7 }, { of: 7 }]);
    assert.equal((await admin.groupOffsets('billing'))[0]?.offset, 1n);
    assert.equal((await client.producer().send({ topic: 'orders', value: 'own' })).offset, 3n);
    assert.ok(!JSON.stringify([shown, configs, broker.lines]).includes(PASSWORD));
    // Old segments still have the password.
    await admin.deleteMirror('guarded');
    assert.ok(await refusesMetadataLog((await restart()).broker));
  });

  test(`automatic backups of ${commit} are restored with jobs, schedules, schemas and offsets`, async (context) => {
    const { client, brokers, bucket } = await openJobs(context, commit, { isEmpty: true });
    await new SluiceCommand({ brokers }).output(['backup', 'restore', bucket]);
    for (const topic of ['events', 'orders']) assert.deepEqual(await read(client, topic), ['one', 'two']);
    assert.deepEqual(await read(client, 'payments', avro()), [{ id: 7 }]);
    assert.equal((await client.admin().groupOffsets('billing'))[0]?.offset, 1n);
    await checkJobs(client);
  });

  test(`automatic backups continue in the folder of ${commit}`, async (context) => {
    const opened = await openJobs(context, commit);
    const { client, brokers, bucket, root } = opened;
    const folders = readdirSync(join(root, 'bucket/sluice-backups'));
    const sluice = new SluiceCommand({ brokers });
    await takeOwnership(opened);
    await client.admin().createTopic({ name: 'later' });
    await client.producer().send({ topic: 'later', value: 'new' });
    const setInterval = (ms: number) =>
      sluice.output(['config', 'alter', 'broker', '--set', `sluice.backup.interval.ms=${ms}`]);
    await setInterval(500);
    await eventually(() =>
      sluice.output(['backup', 'restore', bucket, '--topic', 'later', '--as', 'copy', '--dry-run']),
    );
    await setInterval(0);
    await eventually(() => sluice.output(['backup', 'verify', bucket]));
    await sluice.output(['backup', 'restore', bucket, '--topic', 'orders', '--as', 'earlier', '--no-groups']);
    assert.deepEqual(await read(client, 'earlier'), ['one', 'two']);
    assert.deepEqual(readdirSync(join(root, 'bucket/sluice-backups')), folders);
  });
}

test('stack traces, retried jobs and skipping schedules of b27b31ee are kept', async (context) => {
  const { client } = await openJobs(context, 'b27b31ee');
  const queue = client.queue<string>('exports');
  assert.match((await queue.get('thrown'))!.failures![0]!.stack!, /at save/);
  assert.equal((await queue.schedules())[0]?.skipIfUnfinished, true);
  assert.deepEqual(await runJobs(client, 'exports', 1), ['new', 'retried']);
});
