import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Admin } from '../../../src/client/public/admin/admin.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { findOffsetsPartitions, readOffsetsCommits } from '../../../src/server/backup/consistency/offsets-log.ts';
import { type ClusterJob, nameOf } from '../../../src/server/backup/job.ts';
import { startBroker } from '../../../src/testing/index.ts';

test('a backup detects that recent commits in __consumer_offsets were compacted, and does not use them', async (context) => {
  await using broker = await startBroker({ config: { 'log.cleaner.backoff.ms': '20' } });
  const cluster = new Cluster({ bootstrapServers: [`${broker.host}:${broker.port}`] });
  context.after(() => cluster.close());
  const admin = new Admin(cluster);
  const job = { cluster, signal: context.signal } as ClusterJob;
  await admin.createTopic({ name: 'orders' });
  const commit = (metadata: string) =>
    admin.commitGroupOffsets('g', [{ topic: 'orders', partition: 0, offset: 0n, metadata }]);
  await commit('');
  const start = await findOffsetsPartitions(job);
  const read = async () => {
    const ends = (await findOffsetsPartitions(job)).map((each) => [nameOf(each), each] as const);
    return readOffsetsCommits(job, start, new Map(ends));
  };
  await commit('');
  assert.deepEqual(await read(), []);
  for (let count = 0; count < 70; count++) await commit('x'.repeat(4000));
  await until(async () => (await read()) === undefined, 'the compaction is noticed');
});
