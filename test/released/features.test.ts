/** The queues, schemas, bucket and backups that a6113bd7 stored keep their meaning. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { avro, type Client, type Deserializer, jsonSchema, protobuf, string } from 'sluice';
import { eventually, until } from '../../src/common/base/until.test-support.ts';
import { releasesSince } from '../harness/sluice/releases.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { DELAY_MS, openFeatures } from './features.ts';

const COMMIT = 'a6113bd7';
const EVENTS = [
  [0n, 'one'],
  [1n, 'two'],
  [2n, 'three'],
];

async function read(client: Client, topic: string, value: Deserializer<unknown> = string): Promise<unknown[]> {
  await using consumer = client.consumer({ offsetReset: 'earliest', until: 'end', value });
  consumer.assign([{ topic, partition: 0 }]);
  const records: unknown[] = [];
  for await (const record of consumer) records.push([record.offset, record.value]);
  return records;
}

async function checkContents(client: Client): Promise<void> {
  assert.deepEqual(await read(client, 'events'), EVENTS);
  assert.deepEqual(await read(client, 'avro', avro()), [
    [0n, { id: 7 }],
    [1n, { id: 8, note: 'new' }],
  ]);
  assert.deepEqual(await read(client, 'protobuf', protobuf()), [[0n, { id: 7 }]]);
  assert.deepEqual(await read(client, 'json', jsonSchema()), [[0n, { id: 7 }]]);
  await assert.rejects(client.producer().send({ topic: 'avro', value: 'no schema' }), { code: 'INVALID_RECORD' });
  assert.equal((await client.admin().groupOffsets('readers'))[0]?.offset, 1n);
  assert.equal((await client.admin().listUsers())[0]?.name, 'ann');
}

/** The values and attempts of the jobs that run, up to one that is added after `count` have run. */
async function runJobs(client: Client, count: number): Promise<string[]> {
  const queue = client.queue<string>('emails');
  const jobs: string[] = [];
  const processing = queue.process(({ value, attempt }) => void jobs.push(`${value} ${attempt}`));
  await until(() => jobs.length >= count);
  await queue.add('new');
  await until(() => jobs.includes('new 1'));
  await queue.close();
  await processing;
  return jobs.sort();
}

test('tiered records and schemas of a6113bd7 are read, and a new schema gets a new id', async (context) => {
  const { client, registry } = await openFeatures(context, COMMIT);
  await checkContents(client);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: '{"schema":"\\"long\\""}' };
  const registered = await fetch(`${registry}/subjects/new/versions`, request);
  assert.equal(((await registered.json()) as { id: number }).id, 5);
});

test('a queue of a6113bd7 runs its waiting job, and keeps the delayed and the dead ones', async (context) => {
  const { client } = await openFeatures(context, COMMIT);
  assert.deepEqual(await runJobs(client, 1), ['new 1', 'waiting 1']);
  await eventually(async () => {
    const { retrying, delayed, dead } = await client.admin().describeQueue('emails');
    assert.deepEqual({ retrying, delayed, dead }, { retrying: 1, delayed: 1, dead: 1 });
  });
  const { letters } = await client.admin().listDeadLetters('emails');
  assert.deepEqual(
    letters.map(({ value, reason }) => [value, reason]),
    [['"dead"', 'no such address']],
  );
});

test('delayed and dead jobs of a6113bd7 run later, and the finished one does not', async (context) => {
  const { client } = await openFeatures(context, COMMIT, { laterMs: 2 * DELAY_MS });
  await client.admin().redriveDeadLetters({ group: 'emails' });
  assert.deepEqual(await runJobs(client, 4), ['dead 1', 'delayed 1', 'new 1', 'retried 2', 'waiting 1']);
});

test('an incremental backup of a6113bd7 is restored', async (context) => {
  const { client, brokers, root } = await openFeatures(context, COMMIT, { isEmpty: true });
  await new SluiceCommand({ brokers, cwd: root }).output(['backup', 'restore', 'backups']);
  await checkContents(client);
});

test('a bucket of a6113bd7 is attached and restored without its cluster', async (context) => {
  const { client, brokers, bucket } = await openFeatures(context, COMMIT, { isEmpty: true });
  const sluice = new SluiceCommand({ brokers });
  await sluice.output(['tier', 'attach', bucket, '--topic', 'events', '--as', 'archive']);
  await sluice.output(['tier', 'restore', bucket]);
  for (const topic of ['archive', 'events']) assert.deepEqual(await read(client, topic), EVENTS);
});

for (const commit of releasesSince('b27b31ee')) {
  test(`tiered records, schemas and the incremental backup of ${commit} are read`, async (context) => {
    await checkContents((await openFeatures(context, commit)).client);
    const { client, brokers, root } = await openFeatures(context, commit, { isEmpty: true });
    await new SluiceCommand({ brokers, cwd: root }).output(['backup', 'restore', 'backups']);
    await checkContents(client);
  });
}
