/**
 * A program written against commit 2df36557. It uses what `sluice` has added since a6113bd7, and must compile and run unchanged.
 */
import assert from 'node:assert/strict';
import { Client, type MirrorLogin, type NewMirror, startBroker } from 'sluice';

export type {
  CreateQueueOptions,
  GeneratedProtobufOptions,
  JobInfo,
  JobPage,
  JobStateName,
  JsonSchemaOptions,
  ListJobsOptions,
  MirrorAdmin,
  MirrorChange,
  MirrorDescription,
  MirrorLogin,
  MirrorPartition,
  MirrorPlan,
  MirrorProblem,
  MirrorProgress,
  MirrorRange,
  MirrorState,
  MirrorSummary,
  MirrorSwitch,
  MirrorSwitchOptions,
  MirrorVerification,
  MirrorVerifyOptions,
  NamedQueue,
  NewMirror,
  PostponeOptions,
  ProtobufEsFile,
  ProtobufEsSchema,
  ProtobufJsType,
  RateLimit,
  ResultOptions,
  ScheduleInfo,
  ScheduleOptions,
  ScheduleTimes,
} from 'sluice';

const CONFIG = { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' };

export async function runJobs(): Promise<void> {
  await using broker = await startBroker({ config: CONFIG });
  await using client = new Client({ brokers: broker.bootstrapServers });
  await client.admin().createQueue('media', { partitions: 1, keepIdsMs: 60_000, keepFinishedMs: 600_000 });
  const queue = client.namedQueue<{ resize: { width: number }; purge: { days: number } }, string>('media', {
    rateLimit: { max: 1000, perMs: 1000 },
  });
  await queue.pause();
  const options = { name: 'resize', id: 'first', priority: 1, attempts: 3, backoff: { delayMs: 1 } } as const;
  const added = await queue.add({ width: 200 }, options);
  assert.deepEqual([added.isDuplicate, (await queue.add({ width: 1 }, options)).isDuplicate], [false, true]);
  await queue.addAll([{ name: 'resize', id: 'unwanted', value: { width: 0 } }]);
  assert.equal(await queue.cancel('unwanted'), true);
  const { jobs } = await queue.list({ state: 'waiting', limit: 10 });
  assert.deepEqual(
    jobs.map(({ id, uid }) => [id, uid]),
    [['first', added.uid]],
  );
  await queue.schedule('purge', { everyMs: 100 }, { days: 30 });
  await queue.schedule('nightly', { cron: '30 2 1 1 *', timeZone: 'Europe/Berlin' }, { days: 30 }, { name: 'purge' });
  assert.deepEqual((await queue.schedules()).map(({ name }) => name).sort(), ['nightly', 'purge']);
  await queue.resume();

  let isPostponed = false;
  let onPurge = (_days: number): void => undefined;
  const purged = new Promise<number>((resolve) => {
    onPurge = resolve;
  });
  const processing = queue.process({
    resize(job) {
      job.progress({ percent: 50 });
      if (isPostponed) return `${job.value.width} in attempt ${job.attempt}`;
      isPostponed = true;
      return job.postpone({ delayMs: 1 });
    },
    purge(job) {
      if (job.scheduledAt !== undefined) onPurge(job.value.days);
    },
  });
  assert.equal(await queue.result('first', { timeoutMs: 60_000 }), '200 in attempt 1');
  assert.equal(await purged, 30);
  assert.equal(await queue.unschedule('purge'), true);
  assert.deepEqual([(await queue.get('first'))?.state, (await queue.get('unwanted'))?.state], ['done', 'cancelled']);
  await queue.close();
  await processing;
}

export async function runMirror(): Promise<void> {
  await using source = await startBroker({ config: CONFIG, topics: { orders: 1, clicks: 1 } });
  await using target = await startBroker({ config: CONFIG });
  await using old = new Client({ brokers: source.bootstrapServers });
  await using client = new Client({ brokers: target.bootstrapServers });
  await old.producer().send({ topic: 'orders', value: 'one' });
  const admin = client.admin();
  const login: MirrorLogin = {};
  const mirror: NewMirror = {
    name: 'old',
    from: source.bootstrapServers,
    login,
    topics: ['*'],
    exclude: ['logs*'],
    schemas: false,
    configs: { 'retention.ms': '-1' },
    replicationFactor: 1,
    maxBytesPerSecond: 1_000_000,
  };
  assert.equal((await admin.planMirror(mirror)).topics.length, 2);
  assert.deepEqual((await admin.createMirror(mirror)).conflicts, []);
  await target.waitForRecords('orders', { count: 1, timeoutMs: 60_000 });
  await admin.pauseMirror('old');
  assert.equal((await admin.listMirrors())[0]?.state, 'paused');
  await admin.alterMirror('old', { maxBytesPerSecond: null });
  await admin.resumeMirror('old');
  assert.equal((await admin.describeMirror('old')).maxBytesPerSecond, null);
  assert.deepEqual((await admin.verifyMirror('old', { topics: ['orders'], full: true })).differences, []);
  const promoted = await admin.promoteMirror('old', { topics: ['orders'], timeoutMs: 60_000 });
  assert.deepEqual([promoted.step, promoted.topics[0]?.ends], ['done', [1]]);
  assert.equal((await admin.failOverMirror('old', { dryRun: false })).step, 'done');
  await admin.deleteMirror('old');
  assert.equal((await client.producer().send({ topic: 'orders', value: 'two' })).offset, 1n);
}
