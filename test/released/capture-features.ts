/**
 * Writes what queues, schemas, tiered storage and backups of this version store, so that tests can open it with later versions.
 *
 * usage: node test/released/capture-features.ts FOLDER      at the released commit
 *
 * `features.json.gz` has the folders `data` (after a kill -9), `bucket` and `backups`, and the time in `captured-at`.
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { avro, Client, jsonSchema, protobuf } from 'sluice';
import { until } from '../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { MAIN, SluiceProcess } from '../harness/sluice/sluice-process.ts';
import { unusedPorts } from '../harness/system/ports.ts';
import { DELAY_MS, featureOptions } from './features.ts';
import { saveTree } from './file-tree.ts';

/** The first job waits for its retry, so the stored state has finished jobs after an unfinished one. */
async function addJobs(client: Client): Promise<void> {
  const worker = client.queue<string>('emails', { partitions: 1 });
  await worker.addAll(['retried', 'finished', 'dead'].map((value) => ({ value })));
  const processing = worker.process((job) => {
    if (job.value === 'retried') job.retry({ delayMs: DELAY_MS / 2 });
    if (job.value === 'dead') job.reject('no such address');
  });
  await until(
    async () =>
      (
        await client
          .admin()
          .describeQueue('emails')
          .catch(() => undefined)
      )?.dead === 1,
  );
  await worker.close();
  await processing;
  await using queue = client.queue<string>('emails');
  await queue.addAll([{ value: 'waiting' }, { value: 'delayed', delayMs: DELAY_MS }]);
}

async function addSchemas(client: Client): Promise<void> {
  const record = { type: 'record', name: 'Order', fields: [{ name: 'id', type: 'int' }] };
  const serializers = {
    avro: avro({ schema: record }),
    protobuf: protobuf({ schema: 'syntax = "proto3"; message Order { int32 id = 1; }' }),
    json: jsonSchema({ schema: { type: 'object', properties: { id: { type: 'integer' } } } }),
  };
  for (const [topic, value] of Object.entries(serializers)) {
    await client.admin().createTopic({ name: topic, configs: { 'confluent.value.schema.validation': 'true' } });
    await client.producer({ value }).send({ topic, value: { id: 7 } });
  }
  const schema = { ...record, fields: [...record.fields, { name: 'note', type: 'string', default: '' }] };
  await client
    .producer({ value: avro({ schema, framing: 'header' }) })
    .send({ topic: 'avro', value: { id: 8, note: 'new' } });
}

/** Each record is a segment that only the bucket has. */
async function addTieredTopic(client: Client): Promise<void> {
  const admin = client.admin();
  await admin.createTopic({ name: 'events', configs: { 'remote.storage.enable': 'true', 'local.retention.ms': '1' } });
  for (const value of ['one', 'two', 'three']) {
    const { offset } = await client.producer().send({ topic: 'events', value });
    await until(async () => (await admin.describeTieredStorage()).partitions[0]?.localStartOffset === offset + 1n);
  }
  await admin.commitGroupOffsets('readers', [{ topic: 'events', partition: 0, offset: 1n }]);
}

const root = makeTemporaryDirectory('sluice-capture');
mkdirSync(join(root, 'bucket'));
const brokers = `127.0.0.1:${(await unusedPorts(1))[0]}`;
const options = { ...featureOptions(root), listeners: `PLAINTEXT://${brokers}`, 'log.dirs': join(root, 'data') };
const node = new SluiceProcess(['--json', ...Object.entries(options).flatMap((option) => ['--set', option.join('=')])]);
try {
  await node.ready;
  const client = new Client({ brokers });
  const backUp = () => execFileSync(process.execPath, [MAIN, 'backup', 'create', join(root, 'backups'), '-b', brokers]);
  await addTieredTopic(client);
  await client.admin().createUsers([{ name: 'ann', password: 'secret' }]);
  backUp();
  await addSchemas(client);
  await addJobs(client);
  backUp();
  await client.close();
  await node.end('SIGKILL');
  writeFileSync(join(root, 'captured-at'), String(Date.now()));
  saveTree(join(process.argv[2]!, 'features.json.gz'), root);
} finally {
  await node.end('SIGKILL');
  rmSync(root, { recursive: true, force: true });
}
