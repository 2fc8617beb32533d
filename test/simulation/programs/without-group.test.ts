/** A consumer that subscribes without a group, and when it reports that it has caught up. */
import assert from 'node:assert/strict';
import { string } from '../../../src/client/base/serializers.ts';
import { NAMES } from './native-program.ts';
import { COMPACTION, type ProgramRun } from './program-run.ts';
import { scenario, stopCluster } from './scenario.ts';

const { topic } = NAMES;

const LOOPS = {
  async 'a loop'(consumer, handle) {
    for await (const record of consumer) await handle(record);
  },
  async batches(consumer, handle) {
    for await (const batch of consumer.batches()) for (const record of batch) await handle(record);
  },
  run: (consumer, handle) => consumer.run(handle, { concurrency: 4, order: 'key' }),
  async runBatches(consumer, handle) {
    await consumer.runBatches(async (records) => {
      for (const record of records) await handle(record);
    });
  },
};

/** `events` has the values and the callbacks in their order. */
function follow(run: ProgramRun, options = {}, loop = LOOPS['a loop']) {
  const [events, warnings]: string[][] = [[], []];
  const client = run.processOf(0).client({ logger: { warn: (line) => warnings.push(line) } });
  const consumer = client.consumer({
    topics: [topic],
    value: string,
    onCaughtUp: () => events.push('caught up'),
    onLost: (partitions) => void events.push(`lost ${partitions.length}`),
    ...options,
  });
  const ended = loop(consumer, ({ value }) => run.sleep(10).then(() => events.push(value)));
  const after = (ms: number) => Promise.race([ended, run.sleep(ms)]).then(() => events.splice(0));
  return { client, consumer, warnings, after };
}

async function send(run: ProgramRun, value: string, where = {}): Promise<void> {
  await using client = run.producerProcess.client();
  await client.producer().send({ topic, partition: 0, value, ...where });
}

/** Sends `value` in a transaction, and resolves while that is open. */
function transact(run: ProgramRun, value: string, end: () => Promise<void>): Promise<void> {
  const producer = run.producerProcess.client().producer({ transactionalId: value });
  return new Promise((resolve) => {
    const work = (transaction) =>
      transaction
        .send({ topic, partition: 0, value })
        .then(() => resolve())
        .then(end);
    producer.transaction(work).catch(() => undefined);
  });
}

for (const [name, loop] of Object.entries(LOOPS)) {
  scenario(`${name} catches up once, past empty partitions and transaction markers, and keeps reading`, async (run) => {
    await run.admin.createPartitions([{ name: topic, count: 2 }]);
    await send(run, 'plain');
    await transact(run, 'committed', async () => undefined);
    await transact(run, 'aborted', () => Promise.reject(new Error('declined')));
    const { after, warnings, client } = follow(run, {}, loop);
    const loaded = await after(2000);
    assert.deepEqual([loaded.pop(), loaded.sort()], ['caught up', ['committed', 'plain']]);
    for (const partition of [0, 1]) {
      await send(run, 'later', { partition });
      assert.deepEqual(await after(2000), ['later']);
    }
    await client.close();
    assert.deepEqual([await after(0), warnings, await run.admin.listGroups()], [[], [], []]);
    assert.equal(run.processOf(0).timers.size, 0);
  });
}

scenario('catching up waits for an open transaction, and names it', async (run) => {
  await send(run, 'before');
  await transact(run, 'inside', () => run.sleep(40_000));
  await send(run, 'behind');
  const { after, warnings } = follow(run);
  assert.deepEqual(await after(35_000), ['before']);
  assert.deepEqual(await after(10_000), ['inside', 'behind', 'caught up']);
  assert.equal(warnings.length, 1);
  assert.match(warnings[0], /cannot catch up yet: the open transaction inside hides/);
});

scenario('catching up waits for a missing topic, and not for records that retention has deleted', async (run) => {
  await send(run, 'deleted');
  await run.admin.deleteRecords([{ topic, partition: 0, before: 1n }]);
  const { after, warnings, consumer } = follow(run, { topics: [topic, 'late'] });
  assert.deepEqual(
    [await after(10_000), consumer.health().reason],
    [[], 'onCaughtUp has not run yet: cannot find topic late'],
  );
  assert.match(warnings.join(), /topic late, which does not exist/);
  await run.admin.createTopic({ name: 'late' });
  assert.deepEqual(await after(3000), ['caught up']);
});

scenario('an explicit offsetReset wins, except in a partition that is added later', async (run) => {
  await send(run, 'old');
  const { after } = follow(run, { offsetReset: 'latest' });
  assert.deepEqual(await after(1000), ['caught up']);
  await run.admin.createPartitions([{ name: topic, count: 2 }]);
  await send(run, 'added', { partition: 1 });
  assert.deepEqual(await after(6000), ['added']);
});

scenario('a recreated topic is lost before its first record, even if it has fewer partitions', async (run) => {
  await run.admin.createPartitions([{ name: topic, count: 3 }]);
  await send(run, 'old');
  const { after, consumer } = follow(run);
  assert.deepEqual(await after(1000), ['old', 'caught up']);
  await run.admin.deleteTopic(topic);
  await run.admin.createTopic({ name: topic, partitions: 1 });
  for (const value of ['first', 'second']) await send(run, value);
  assert.deepEqual(await after(60_000), ['lost 3', 'first', 'second']);
  assert.deepEqual([consumer.assignment.length, consumer.health().state], [1, 'idle']);
});

scenario('a pattern follows topics that come and go, and an outage repeats nothing', async (run) => {
  await run.admin.createTopic({ name: 'prices.eu' });
  await send(run, 'eu', { topic: 'prices.eu' });
  const { after, consumer } = follow(run, { topics: undefined }, (consumer, handle) => {
    consumer.subscribe(/prices\..*/);
    return LOOPS.run(consumer, handle);
  });
  assert.deepEqual(await after(1000), ['eu', 'caught up']);
  await stopCluster(run, 60_000);
  assert.deepEqual(await after(60_000), []);
  await run.admin.deleteTopic('prices.eu');
  await run.admin.createTopic({ name: 'prices.us' });
  await send(run, 'us', { topic: 'prices.us' });
  assert.deepEqual(await after(31_000), ['lost 1', 'us']);
  await send(run, 'other');
  consumer.subscribe(topic);
  assert.deepEqual([await after(1000), consumer.assignment], [['other'], [{ topic, partition: 0 }]]);
});

scenario('a read to the end fails on a missing topic, and a group that is missing by mistake fails', async (run) => {
  const client = run.processOf(0).client({ logger: { warn: () => undefined } });
  for (const topics of ['typo', /typo/]) {
    const consumer = client.consumer({ until: 'end' });
    consumer.subscribe(topics);
    await assert.rejects(
      consumer.run(() => undefined),
      { code: 'UNKNOWN_TOPIC_OR_PARTITION' },
    );
  }
  for (const options of [{ groupId: undefined }, { groupInstanceId: 'a' }])
    assert.throws(() => client.consumer({ topics: [topic], ...options }), { code: 'NO_GROUP' });
  for (const options of [{ groupId: 'a' }, { until: 'end' as const }])
    assert.throws(() => client.consumer({ onCaughtUp: assert.fail, ...options }), { code: 'INVALID_OPTION' });
});

scenario(
  'a consumer catches up across the gaps that compaction has left',
  async (run) => {
    await run.admin.alterConfigs([{ type: 'topic', name: topic, set: COMPACTION }]);
    await send(run, 'kept', { key: 'a' });
    await send(run, 'erased', { key: 'b' });
    await send(run, null, { key: 'b' });
    await run.sleep(60_000);
    assert.deepEqual(await follow(run).after(10_000), ['kept', null, 'caught up']);
  },
  { isCompacted: true },
);

scenario(
  'options for groups need a groupId, unless the consumer assigns its partitions or has onCaughtUp',
  async (run) => {
    const client = run.processOf(0).client();
    const groupOptions = {
      groupProtocol: 'classic',
      assignors: ['range'],
      serverAssignor: 'range',
      sessionTimeoutMs: 30_000,
      heartbeatIntervalMs: 1000,
      autoCommitIntervalMs: 1000,
    };
    for (const [name, value] of Object.entries(groupOptions)) {
      const missingGroup = { code: 'NO_GROUP', message: `${name} is set, but groupId is not` };
      assert.throws(() => client.consumer({ topics: [topic], [name]: value }), missingGroup);
      client.consumer({ topics: [topic], [name]: undefined });
      client.consumer({ topics: [topic], [name]: value, onCaughtUp: () => undefined });
      client.consumer({ [name]: value }).assign([{ topic, partition: 0 }]);
    }
    const failing = { deadLetterTopic: 'failed' };
    for (const loop of ['run', 'runBatches'] as const)
      await assert.rejects(
        client.consumer({ topics: [topic] })[loop](assert.fail, failing),
        /deadLetterTopic.*groupId/,
      );
    await client.close();
  },
);

scenario('a consumer becomes ready once onCaughtUp has run', async (run) => {
  for (const value of ['a', 'b']) await send(run, value);
  const states = [];
  const { after, consumer } = follow(run, {}, (each) => each.run(() => void states.push(each.health().state)));
  assert.deepEqual([await after(2000), states], [['caught up'], ['starting', 'starting']]);
  assert.ok(consumer.health().ok);
});

scenario('an error of onCaughtUp ends the loop, and names the callback', async (run) => {
  const cause = new Error('no rate for EUR');
  for (const onCaughtUp of [() => assert.fail(cause), () => Promise.reject(cause)])
    await assert.rejects(follow(run, { onCaughtUp }).after(2000), { message: 'the onCaughtUp callback failed', cause });
});

for (const group of [{}, { groupId: 'g' }, { groupId: 'g', groupProtocol: 'consumer' }]) {
  scenario(`with ${JSON.stringify(group)}, the first readiness needs one of the named topics`, async (run) => {
    const { after, consumer } = follow(run, { ...group, topics: ['typo', 'late'], onCaughtUp: undefined });
    await after(10_000);
    assert.equal(consumer.health().state, 'starting');
    assert.match(consumer.health().reason, /cannot find topics .*typo.*createTopics: true/);
    await run.admin.createTopic({ name: 'late' });
    await after(10_000);
    assert.ok(consumer.health().ok, consumer.health().reason);
    consumer.subscribe('typo');
    await after(10_000);
    assert.ok(consumer.health().ok, consumer.health().reason);
  });
}
