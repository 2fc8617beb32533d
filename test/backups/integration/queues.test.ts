/** A restore loses no job of a queue. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { Client, type Queue } from 'sluice';
import { BrokerConnection } from '../../../src/client/cluster/broker-connection.ts';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { createBackup } from '../../../src/server/backup/create.ts';
import type { Manifest } from '../../../src/server/backup/manifest.ts';
import { openBackupStore } from '../../../src/server/backup/open-backup-store.ts';
import { manifestAt } from '../../../src/server/backup/point-in-time.ts';
import { backupSource } from '../../../src/server/backup/restore/backup-source.ts';
import { restoreFrom } from '../../../src/server/backup/restore/restore.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const SMALL = { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' };
const RESTORE = {
  replicationFactor: undefined,
  configs: {},
  resetConfigs: [],
  groups: true,
  skipExisting: false,
  allowExpired: false,
  dryRun: false,
};

async function start(context: TestContext) {
  const directory = makeTemporaryDirectory('sluice-queue-backups');
  const broker = await startTestBroker({ config: SMALL });
  const brokers = `127.0.0.1:${broker.port}`;
  const [client, cluster] = [new Client({ brokers }), new Cluster({ bootstrapServers: brokers })];
  context.after(async () => {
    await Promise.all([client.close(), cluster.close()]);
    await broker.close();
    rmSync(directory, { recursive: true, force: true });
  });
  const ignore = () => undefined;
  const store = await openBackupStore(directory);
  const job = { cluster, store, signal: new AbortController().signal, note: ignore, onProgress: ignore };
  return {
    client,
    job,
    backUp: async () => (await createBackup(job, { topics: [], full: false, verify: false })).manifest,
    async restore(manifest: Manifest, topic: string, name: string) {
      await restoreFrom(job, backupSource(job, manifest), { ...RESTORE, topics: [topic], name });
      return client.queue<number>(name);
    },
  };
}

/** No record has a timestamp of this millisecond. */
async function unusedTime(): Promise<number> {
  const timeMs = Date.now() + 1;
  await until(() => Date.now() > timeMs);
  return timeMs;
}

test('restoring to a time before the first backup and the first worker leaves all jobs waiting', async (context) => {
  const { client, job, backUp, restore } = await start(context);
  const queue = client.queue<number>('mails');
  for (const value of [1, 2]) await queue.add(value, { id: `mail-${value}` });
  const timeMs = await unusedTime();
  void queue.process(() => undefined);
  await queue.result('mail-2');
  await queue.close();
  // The leader copies the progress to the share state every few seconds.
  await eventually(async () => assert.doesNotMatch(JSON.stringify((await backUp()).parts), /"startOffset":(0|-1)\b/));
  const newest = await backUp();

  const restored = await restore(await manifestAt(job, timeMs, { backup: newest.id }), 'mails', 'mails-before');
  const ran: number[] = [];
  void restored.process(({ value }) => void ran.push(value));
  await eventually(async () => assert.deepEqual(ran, [1, 2]));
});

test('if a job is restored as done, the follow-up job that its handler added is restored too', async (context) => {
  const { client, job, backUp, restore } = await start(context);
  const [first, second] = [client.queue<number>('first'), client.queue<number>('second')];
  await client.admin().createQueue('second');
  void first.process(async ({ value }) => void (await second.add(value)));
  let count = 0;
  const runOneJob = async () => first.result((await first.add(count++)).id);
  await runOneJob();

  // The leader of the first queue reports each end later than that of the second, and a job runs in between.
  const { request } = BrokerConnection.prototype;
  const slowLeader = context.mock.method(
    BrokerConnection.prototype,
    'request',
    async function (this: BrokerConnection, ...given: Parameters<typeof request>) {
      const early = await request.apply(this, given);
      if (given[0].key !== listOffsets.key) return early;
      await runOneJob();
      const of = (response: unknown, topic: string) =>
        (response as { topics: { name: string }[] }).topics.filter(
          ({ name }) => (name === 'first') === (topic === 'first'),
        );
      return { ...early, topics: [...of(early, 'others'), ...of(await request.apply(this, given), 'first')] };
    },
  );
  const manifest = await backUp();
  slowLeader.mock.restore();
  await runOneJob();

  const valuesOf = async (queue: Queue<number>, state: 'done' | 'waiting') =>
    (await queue.list({ state })).jobs.map(({ value }) => value);
  const done = await valuesOf(await restore(manifest, 'first', 'first-saved'), 'done');
  const added = await valuesOf(await restore(manifest, 'second', 'second-saved'), 'waiting');
  assert.deepEqual(done, added.slice(0, done.length));
  assert.ok(done.length > 0);

  const ran: number[] = [];
  void client.queue<number>('first-saved').process(({ value }) => void ran.push(value));
  const unfinished = [...Array(added.length + 1).keys()].slice(done.length);
  await eventually(async () => assert.deepEqual(ran, unfinished));

  // A later time needs the job state records that this backup leaves out.
  const timeMs = await unusedTime();
  await backUp();
  const later = await restore(await manifestAt(job, timeMs), 'first', 'first-later');
  assert.equal((await valuesOf(later, 'done')).length, count);
});
