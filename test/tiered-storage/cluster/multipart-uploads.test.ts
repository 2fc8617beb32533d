/** The parts of a multipart upload cost money until somebody aborts it. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startFaultyProxy } from '../../harness/object-store/faulty-proxy.ts';
import { findS3Program, startS3Server } from '../../harness/object-store/s3-server.ts';
import { startSluice } from '../../harness/sluice/sluice-process.ts';
import { endChild } from '../../harness/system/program.ts';
import { requireToolchain } from '../../harness/system/toolchain.ts';

const TOPICS = ['kept', 'deleted'];
const CONFIGS = { 'remote.storage.enable': 'true', 'segment.bytes': String(12 * 2 ** 20) };

test('a broker aborts the multipart uploads that kill -9 has left in MinIO', async (context) => {
  const program = requireToolchain(context, await findS3Program('minio'));
  if (program === undefined) return;
  await using server = await startS3Server('minio', program);
  await using proxy = await startFaultyProxy(server.endpoint);
  const dataDirectory = makeTemporaryDirectory('sluice-tier-uploads');
  const settings = {
    'sluice.remote.storage.url': `s3://${server.bucket}/cluster`,
    'sluice.remote.storage.endpoint': proxy.endpoint,
    'sluice.remote.storage.delete.delay.ms': '0',
    'remote.log.manager.task.interval.ms': '50',
    'rlmm.config.remote.log.metadata.topic.num.partitions': '1',
  };
  const options = { dataDirectory, settings, environment: server.environment };
  const countUploads = async () => (await (await server.request('?uploads')).text()).split('<Upload>').length - 1;
  let broker = await startSluice(options);
  context.after(async () => {
    await broker.remove();
    rmSync(dataDirectory, { recursive: true });
  });

  proxy.fault = ({ path }) => (path.includes('partNumber=2') ? 'silent' : undefined);
  await using client = new Client({ brokers: broker.bootstrap });
  const admin = client.admin();
  const producer = client.producer();
  for (const topic of TOPICS) {
    await admin.createTopic({ name: topic, partitions: 1, configs: CONFIGS });
    for (let count = 0; count < 16; count++) await producer.send({ topic, value: Buffer.alloc(900_000) });
  }
  await producer.close();
  await until(async () => (await countUploads()) === 2, 'both uploads have begun');
  proxy.fault = 'silent';
  // No later copy has the offsets of these two.
  await admin.alterConfigs([{ type: 'topic', name: 'kept', set: { 'remote.log.copy.disable': 'true' } }]);
  await admin.deleteTopic('deleted');
  broker.child.kill('SIGKILL');
  await endChild(broker.child, 0);
  await broker.remove();
  proxy.fault = undefined;
  assert.equal(await countUploads(), 2);

  broker = await startSluice({ ...options, port: broker.port });
  await until(async () => (await countUploads()) === 0, 'the uploads are aborted');
  assert.deepEqual(
    (await server.keys()).filter((key) => !key.includes('/sluice-owners/')),
    [],
  );
});
