/** What happens to the records that wait in a share consumer while its application is slow or hung. Locks last 30 seconds. */
import assert from 'node:assert/strict';
import type { ShareConsumer, ShareConsumerOptions } from '../../../src/client/share/share-consumer.ts';
import type { ShareRecord } from '../../../src/client/share/share-record.ts';
import { NAMES } from './native-program.ts';
import type { ProgramRun } from './program-run.ts';
import { scenario } from './scenario.ts';

const { topic, groupId } = NAMES;
const COUNT = 14;
type Handle = (record: ShareRecord<Buffer, Buffer>) => Promise<unknown>;

async function setUp(run: ProgramRun, { allowsRenewal = true } = {}) {
  const set = { 'share.renew.acknowledge.enable': String(allowsRenewal) };
  if (!allowsRenewal) await run.admin.alterConfigs([{ type: 'group', name: groupId, set }]);
  const producer = run.producerProcess.client().producer();
  await producer.sendAll(Array.from({ length: COUNT }, (_, index) => ({ topic, partition: 0, value: String(index) })));
  return (member: number, options?: Partial<ShareConsumerOptions>) =>
    run
      .processOf(member)
      .client()
      .shareConsumer({ groupId, topics: [topic], ...options });
}

async function loop(consumer: ShareConsumer<Buffer, Buffer>, handle: Handle): Promise<void> {
  for await (const record of consumer) await handle(record);
}

async function receive(consumer: ShareConsumer<Buffer, Buffer>, handle: Handle): Promise<void> {
  for (let records = await consumer.receive(); records.length > 0; records = await consumer.receive())
    for (const record of records) await handle(record);
}

const LOOPS = { loop, receive };

for (const [name, workMs, allowsRenewal, options] of [
  ['loop', 5000, true],
  ['loop', 27_000, true],
  ['receive', 5000, true],
  ['loop', 5000, false],
  ['loop', 14_000, false],
  ['loop', 5000, false, { renewLocks: true }],
] as const) {
  const how = `${allowsRenewal ? 'with' : 'without'} renewals${options ? ', despite renewLocks' : ''}`;
  scenario(`a ${name} with ${workMs} ms per record gets each once, at its first delivery, ${how}`, async (run) => {
    const consumer = (await setUp(run, { allowsRenewal }))(0, options);
    const outcomes: unknown[] = [];
    void LOOPS[name](consumer, async (record) => {
      await run.sleep(workMs);
      void record.accept().then((isAccepted) => outcomes.push([record.deliveryCount, isAccepted]));
    });
    await run.sleep(COUNT * workMs + 40_000);
    assert.deepEqual(outcomes, Array(COUNT).fill([1, true]));
  });
}

scenario('a handler that renews its own record keeps the waiting ones too', async (run) => {
  const counts: number[] = [];
  void loop((await setUp(run))(0), async (record) => {
    for (let step = 0; counts.length === 0 && step < 10; step++) await run.sleep(10_000).then(() => record.renew());
    counts.push(record.deliveryCount);
    await record.accept();
  });
  await run.sleep(120_000);
  assert.deepEqual(counts, Array(COUNT).fill(1));
});

for (const [name, consume] of Object.entries(LOOPS)) {
  scenario(`a ${name} that hangs loses its records one lock duration after its last progress`, async (run) => {
    const create = await setUp(run);
    const hung = Promise.withResolvers<void>();
    void consume(create(0), async (record) => {
      if (record.offset === 10n) await new Promise(() => hung.resolve());
      await run.sleep(5000);
      await record.accept();
    });
    await hung.promise;
    let taken = 0;
    void loop(create(1), (record) => record.accept().then(() => taken++));
    await run.sleep(28_000);
    assert.equal(taken, 0);
    await run.sleep(7000);
    assert.equal(taken, COUNT - 10);
  });
}

scenario('a hung handler loses its record while other handlers make progress', async (run) => {
  const redelivered: bigint[] = [];
  const create = await setUp(run);
  void loop(create(0), async (record) => {
    if (record.offset > 0n) await run.sleep(5000).then(() => record.accept());
  });
  await run.sleep(15_000);
  void loop(create(1), async (record) => redelivered.push(record.offset) && record.accept());
  await run.sleep(30_000);
  assert.deepEqual(redelivered, [0n]);
});

for (const [title, workMs, expected] of [
  ['fewer records after it has overrun its locks', (count) => 5000 * count, [COUNT, 2, 2]],
  ['full lists if it finishes them in time', () => 15_000, [COUNT, COUNT, COUNT]],
] as const) {
  scenario(`without renewals, a caller of receive gets ${title}`, async (run) => {
    const consumer = (await setUp(run, { allowsRenewal: false }))(0);
    const lengths: number[] = [];
    while (lengths.length < expected.length) {
      const records = await consumer.receive();
      lengths.push(records.length);
      await run.sleep(5000);
      await records[0].accept();
      await run.sleep(workMs(records.length) - 5000 - 100);
      await Promise.all(records.map((record) => record.accept()));
      await setUp(run);
    }
    assert.deepEqual(lengths, expected);
  });
}
