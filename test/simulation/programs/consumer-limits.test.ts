/** What a consumer does and says when it cannot read everything: open transactions, retention, patterns and slow joins. */
import assert from 'node:assert/strict';
import type { ConsumerOptions } from '../../../src/client/consumer/consumer-options.ts';
import type { Client } from '../../../src/client/public/client.ts';
import { NAMES } from './native-program.ts';
import type { ProgramRun } from './program-run.ts';
import { scenario } from './scenario.ts';

const { topic, groupId } = NAMES;
const READING = { groupId, topics: [topic] };
const HIDDEN = `the open transaction shop hides the records of ${topic}-0 from offset 1`;

function connect(run: ProgramRun, member = 0) {
  const [warnings, infos, values]: string[][] = [[], [], []];
  const logger = { warn: (line: string) => warnings.push(line), info: (line: string) => infos.push(line) };
  const handle = ({ value }) => void values.push(String(value));
  return { client: run.processOf(member).client({ logger }), warnings, infos, values, handle };
}

function send(run: ProgramRun, ...values: string[]) {
  const producer = run.producerProcess.client().producer();
  return producer.sendAll(values.map((value) => ({ topic, value })));
}

/** Resolves while the transaction is open. It then writes `last` and commits. */
async function openTransaction(run: ProgramRun, forMs: number): Promise<void> {
  await send(run, 'before');
  const producer = run.producerProcess.client().producer({ transactionalId: 'shop' });
  await new Promise<void>((resolve) => {
    void producer.transaction(async (transaction) => {
      await transaction.send({ topic, value: 'inside' });
      await send(run, 'after');
      resolve();
      await run.sleep(forMs);
      await transaction.send({ topic, value: 'last' });
    });
  });
}

const READS: Record<string, (client: Client, options: ConsumerOptions, handle) => Promise<void>> = {
  async 'a loop without a group'(client, options, handle) {
    const consumer = client.consumer(options);
    consumer.assign([{ topic, partition: 0 }]);
    for await (const record of consumer) handle(record);
  },
  run: (client, options, handle) =>
    client.consumer({ ...READING, ...options }).run(handle, { concurrency: 4, order: 'key' }),
  runBatches: (client, options, handle) =>
    client.consumer({ ...READING, ...options }).runBatches((records) => records.forEach(handle), { maxWaitMs: 1000 }),
  process: (client, options, handle) =>
    client
      .producer({ transactionalId: 'reader' })
      .process(client.consumer({ ...READING, ...options, autoCommit: false }), (batch) => [...batch].forEach(handle)),
};

for (const [name, read] of Object.entries(READS)) {
  const joinMs = name.includes('without a group') ? 0 : 3000;

  scenario(`${name} waits for an open transaction before it finds the end, and reads all of it`, async (run) => {
    await openTransaction(run, joinMs + 1500);
    const { client, warnings, values, handle } = connect(run);
    await read(client, { until: 'end' }, handle);
    assert.deepEqual([values, warnings], [['before', 'inside', 'after', 'last'], []]);
  });

  scenario(`${name} stops at a transaction that stays open, commits, and rejects with its name`, async (run) => {
    await openTransaction(run, 30_000);
    const { client, values, handle } = connect(run);
    const startMs = run.application.nowMs;
    const message = `the read is incomplete: ${HIDDEN}`;
    await assert.rejects(read(client, { until: 'end' }, handle), { code: 'OPEN_TRANSACTION', message });
    const waitedMs = run.application.nowMs - startMs;
    assert.ok(waitedMs >= 5000 && waitedMs < 10_000, `${waitedMs} ms`);
    assert.deepEqual(values, ['before']);
    await client.close();
    if (joinMs > 0) assert.equal((await run.admin.groupOffsets(groupId))[0].offset, 1n);
  });
}

for (const [isolation, expected] of [
  ['read_committed', [['before'], [`the read is incomplete: ${HIDDEN}`]]],
  ['read_uncommitted', [['before', 'inside', 'after'], []]],
] as const) {
  scenario(`an open transaction does not fail a read with an explicit ${isolation}`, async (run) => {
    await openTransaction(run, 30_000);
    const { client, warnings, values, handle } = connect(run);
    await READS.run(client, { until: 'end', isolation }, handle);
    assert.deepEqual([values, warnings], expected);
  });
}

scenario('an open transaction does not fail a group that has already read past it', async (run) => {
  await openTransaction(run, 30_000);
  await run.admin.commitGroupOffsets(groupId, [{ topic, partition: 0, offset: 3n }]);
  const { client, warnings, values, handle } = connect(run);
  await READS.run(client, { until: 'end' }, handle);
  assert.deepEqual([values, warnings], [[], []]);
});

scenario('health() names the partition whose records an open transaction hides', async (run) => {
  await openTransaction(run, 30_000);
  const { client, values, handle } = connect(run);
  const consumer = client.consumer(READING);
  void consumer.run(handle);
  await run.sleep(10_000);
  const { ok, reason } = consumer.health();
  assert.deepEqual([ok, reason], [true, `an open transaction hides the records of ${topic}-0 from offset 1`]);
  await run.sleep(30_000);
  assert.deepEqual([values.length, consumer.health().reason], [4, 'waiting for records']);
});

async function trimAndCommit(run: ProgramRun, offset: bigint): Promise<void> {
  await send(run, 'a', 'b', 'c', 'd');
  await run.admin.deleteRecords([{ topic, partition: 0, before: 2n }]);
  await run.admin.commitGroupOffsets(groupId, [{ topic, partition: 0, offset }]);
  await run.sleep(1000);
}

for (const [offsetReset, committed, continuesAt] of [
  [undefined, 1n, 2],
  ['latest', 1n, 2],
  [{ withinMs: 0 }, 1n, 2],
  [undefined, 9n, 2],
  ['latest', 9n, 4],
] as const) {
  scenario(
    `with offsetReset ${JSON.stringify(offsetReset)}, offset ${committed} of 2 to 4 moves to ${continuesAt}`,
    async (run) => {
      await trimAndCommit(run, committed);
      const { client, warnings, values, handle } = connect(run);
      void client.consumer({ ...READING, offsetReset }).run(handle);
      await run.sleep(10_000);
      assert.deepEqual(values, ['a', 'b', 'c', 'd'].slice(continuesAt));
      const moved = `offset ${committed} is not in the log any more; reading continues at offset ${continuesAt}`;
      assert.deepEqual(warnings, [`group ${groupId}, ${topic}-0: ${moved}`]);
    },
  );
}

scenario("a group that retention has overtaken fails with offsetReset 'none'", async (run) => {
  await trimAndCommit(run, 1n);
  const { client, handle } = connect(run);
  await assert.rejects(client.consumer({ ...READING, offsetReset: 'none' }).run(handle), {
    code: 'OFFSET_OUT_OF_RANGE',
  });
});

scenario('a KafkaJS group that retention has overtaken continues at the log start', async (run) => {
  await trimAndCommit(run, 1n);
  const consumer = run.processOf(0).kafka().consumer({ groupId });
  const values: string[] = [];
  await consumer.connect();
  await consumer.subscribe({ topics: [topic] });
  await consumer.run({ eachMessage: async ({ message }) => void values.push(String(message.value)) });
  await run.sleep(10_000);
  assert.deepEqual(values, ['c', 'd']);
});

for (const groupProtocol of ['classic', 'consumer'] as const) {
  scenario(
    `with the ${groupProtocol} protocol, a consumer reports a pattern that matches only a part of a name`,
    async (run) => {
      const { client, warnings, handle } = connect(run);
      const consumer = client.consumer({ groupId, groupProtocol });
      consumer.subscribe(/^sales\./);
      void consumer.run(handle);
      await run.sleep(10_000);
      assert.deepEqual(warnings, []);
      await run.admin.createTopic({ name: 'sales.eu' });
      await run.sleep(200_000);
      const why =
        /the pattern \/\^sales\\\.\/ must match the whole name of a topic, but matches only a part of sales\.eu/;
      assert.equal(warnings.length, 1);
      assert.match(warnings[0], why);
      assert.match(consumer.health().reason, why);

      const batchJob = client.consumer({ groupId: 'report', groupProtocol, until: 'end' });
      batchJob.subscribe(/^sales\./);
      await assert.rejects(batchJob.run(handle), { code: 'UNKNOWN_TOPIC_OR_PARTITION', message: why });

      consumer.subscribe(/^sales\..*/);
      await run.sleep(20_000);
      assert.deepEqual([warnings.length, consumer.health().reason], [1, 'waiting for records']);
    },
  );

  scenario(
    `with the ${groupProtocol} protocol, a consumer says once that it may be waiting for a crashed member`,
    async (run) => {
      const [crashed, next] = [connect(run, 0), connect(run, 1)];
      void crashed.client.consumer({ ...READING, groupProtocol }).run(crashed.handle);
      await run.sleep(10_000);
      run.processOf(0).kill();
      await send(run, 'a');
      void next.client.consumer({ ...READING, groupProtocol }).run(next.handle);
      const lines = () =>
        (groupProtocol === 'classic' ? next.warnings : next.infos).filter((line) => /crashed/.test(line));
      await run.sleep(4900);
      assert.deepEqual(lines(), []);
      await run.sleep(2500);
      assert.match(lines()[0], new RegExp(`group ${groupId} for [56][.\\d]* s: .*its session`));
      await run.sleep(60_000);
      assert.deepEqual([lines().length, next.values, crashed.warnings], [1, ['a'], []]);
    },
  );
}

async function share(run: ProgramRun, options = {}) {
  const { client, warnings, values, handle } = connect(run);
  const reading = (async () => {
    for await (const record of client.shareConsumer({ ...READING, ...options })) {
      handle(record);
      void record.accept();
    }
  })();
  await run.sleep(20_000);
  await Promise.all([client.close(), reading]);
  return { values, warnings };
}

scenario(
  'a new share group starts at the earliest offset without a config, and then keeps its position',
  async (run) => {
    await send(run, 'a');
    assert.deepEqual(await share(run), { values: ['a'], warnings: [] });
    await send(run, 'b');
    assert.deepEqual(await share(run), { values: ['b'], warnings: [] });
    const [{ entries }] = await run.admin.describeConfigs([{ type: 'group', name: groupId }]);
    assert.equal(entries.filter(({ source }) => source === 'group').length, 0);
  },
);

scenario('a share group with its own share.auto.offset.reset follows it', async (run) => {
  await send(run, 'a');
  await run.admin.alterConfigs([{ type: 'group', name: groupId, set: { 'share.auto.offset.reset': 'latest' } }]);
  const sharing = share(run);
  await run.sleep(10_000);
  await send(run, 'b');
  assert.deepEqual((await sharing).values, ['b']);
});

scenario(
  'a share consumer that starts before its topic exists gets the first record, and says why it waits',
  async (run) => {
    const sharing = share(run, { topics: ['late'] });
    await run.sleep(10_000);
    await run.admin.createTopic({ name: 'late' });
    await run.producerProcess.client().producer().send({ topic: 'late', value: 'a' });
    const { values, warnings } = await sharing;
    assert.deepEqual(values, ['a']);
    assert.match(warnings.join(), /topic late/);
  },
);

for (const group of ['mails', 'audit']) {
  scenario(`the new share group ${group} does not revive a canceled job of the queue mails`, async (run) => {
    const queue = run.producerProcess.client().queue('mails');
    for (const id of ['a', 'b', 'c']) await queue.add(id, { id });
    assert.ok(await queue.cancel('b'));
    assert.deepEqual((await share(run, { groupId: group, topics: ['mails'] })).values.sort(), ['"a"', '"c"']);
  });
}

scenario('a share group does not revive a canceled job after the only group of the queue was deleted', async (run) => {
  const queue = run.producerProcess.client().queue('mails');
  await queue.add('a', { id: 'a' });
  const reading = { groupId: 'audit', topics: ['mails'] };
  assert.deepEqual((await share(run, reading)).values, ['"a"']);
  for (const id of ['b', 'c']) await queue.add(id, { id });
  assert.ok(await queue.cancel('b'));
  assert.ok((await run.admin.deleteGroups(['audit']))[0].ok);
  assert.deepEqual((await share(run, reading)).values.sort(), ['"a"', '"c"']);
});
