/** Where a consumer with `until: 'end'` starts, on simulated time. The log has the records `abcde`. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { SimulatedConsumers, TOPIC } from './simulated-consumers.test-support.ts';

const PARTITION = { topic: TOPIC, partition: 0 };

function setUp(context: TestContext, { committed, sought, ...options }) {
  const warnings: string[] = [];
  const world = new SimulatedConsumers(1, { warn: (line) => warnings.push(line) });
  for (const value of 'abcde') world.logs.append(TOPIC, 0, [value]);
  if (committed !== undefined) world.group.committed.set(`${TOPIC}/0`, committed);
  const onAssigned = async () => {
    await world.sleep(300);
    if (sought !== undefined) consumer.seek(PARTITION, BigInt(sought));
  };
  const consumer = world.consumer({ until: 'end', onAssigned, ...options });
  context.after(() => world.timeOf(consumer.close()));
  const read = async () => {
    let values = '';
    await world.timeOf(consumer.run(({ value }) => (values += value)));
    await world.timeOf(consumer.close());
    return values;
  };
  return { world, consumer, read, warnings };
}

for (const source of ['committed', 'sought']) {
  for (const [offsetReset, values, offset] of [
    ['earliest', 'abcde', 0],
    ['latest', '', 5],
  ]) {
    test(`a ${source} offset beyond the log is reset to the ${offsetReset} one`, async (context) => {
      const { world, read, warnings } = setUp(context, { [source]: 8, offsetReset });
      assert.deepEqual([await read(), world.committed()], [values, 5]);
      assert.match(warnings.join(), new RegExp(`offset 8 is not in the log.*continues at offset ${offset}`));
    });
  }

  test(`a ${source} offset beyond the log fails with offsetReset 'none'`, async (context) => {
    await assert.rejects(setUp(context, { [source]: 8, offsetReset: 'none' }).read(), { code: 'OFFSET_OUT_OF_RANGE' });
  });

  test(`a ${source} offset above the last stable offset is kept`, async (context) => {
    const { world, read } = setUp(context, { [source]: 4, offsetReset: 'none', isolation: 'read_committed' });
    world.logs.openTransactionAt = 2;
    assert.deepEqual([await read(), world.committed()], ['', 4]);
  });
}

for (const [offsetReset, values] of [
  [undefined, ''],
  ['earliest', 'abcde'],
]) {
  test(`without a group, a seek beyond the log reads "${values}" with offsetReset ${offsetReset}`, async (context) => {
    const { consumer, read, warnings } = setUp(context, { groupId: undefined, topics: undefined, offsetReset });
    consumer.assign([PARTITION]);
    consumer.seek(PARTITION, 8n);
    assert.deepEqual([await read(), warnings.length > 0], [values, values !== '']);
  });
}

test('only a successful fetch confirms an offset past the end', async (context) => {
  const { world, read } = setUp(context, { committed: 8, offsetReset: 'none' });
  const errors = [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.OFFSET_NOT_AVAILABLE];
  world.logs.refuse = () => errors.shift() ?? 0;
  await assert.rejects(read(), { code: 'OFFSET_OUT_OF_RANGE' });
});

test('a handler that skips past the end of the log ends the read', async (context) => {
  const { world, consumer, warnings } = setUp(context, {});
  let values = '';
  const sample = ({ value, offset }) => {
    values += value;
    if (values.length < 10) consumer.seek(PARTITION, offset + 3n);
  };
  await world.timeOf(consumer.run(sample));
  assert.deepEqual([values, warnings], ['ad', []]);
});

test("a skip past the end of the log commits that end, so the group's next run rereads nothing", async (context) => {
  const { world, consumer, warnings } = setUp(context, {});
  await world.timeOf(consumer.run(({ offset }) => consumer.seek(PARTITION, offset + 3n)));
  await world.timeOf(consumer.close());
  assert.deepEqual([world.committed(), warnings], [5, []]);
});

test('seekToEnd during the read also skips the records that have arrived since it began', async (context) => {
  const { world, consumer } = setUp(context, {});
  const skip = async () => {
    world.logs.append(TOPIC, 0, ['f', 'g']);
    await consumer.seekToEnd();
  };
  await world.timeOf(consumer.run(skip));
  await world.timeOf(consumer.close());
  assert.equal(world.committed(), 7);
});

test("a seek in onAssigned needs no committed offset with offsetReset 'none'", async (context) => {
  assert.equal(await setUp(context, { sought: 2, offsetReset: 'none' }).read(), 'cde');
  await assert.rejects(setUp(context, { offsetReset: 'none' }).read(), { code: 'NO_COMMITTED_OFFSET' });
});

test("a seek right after assign needs no committed offset with offsetReset 'none'", async (context) => {
  const { consumer, read } = setUp(context, { topics: undefined, offsetReset: 'none' });
  consumer.assign([PARTITION]);
  consumer.seek(PARTITION, 3n);
  assert.equal(await read(), 'de');
});
