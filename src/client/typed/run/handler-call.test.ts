/** Transactions in handlers, through the public API on simulated time. Each record is one character. */

import assert from 'node:assert/strict';
import { AsyncResource } from 'node:async_hooks';
import { describe, type TestContext, test } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { FOREVER, TOPIC } from '../simulated-consumers.test-support.ts';
import { SimulatedService } from './simulated-service.test-support.ts';

const DEAD_LETTERS = { deadLetterTopic: 'failed' };
/** Would dead-letter a record at its first failure. */
const STRICT = { ...DEAD_LETTERS, classifyError: () => 'permanent' };

function fail(): never {
  throw new Error('no price');
}

/** Runs `action` the first time that it sees the record. */
function onceAt(target: string, action: () => unknown = fail) {
  let isDone = false;
  return (value: string) => {
    if (value !== target || isDone) return;
    isDone = true;
    return action();
  };
}

function setUp(context: TestContext, partitions: string[], { method = 'run', offsets = 'first', ...options } = {}) {
  const warnings: string[] = [];
  const world = new SimulatedService(partitions.length, { warn: (line) => warnings.push(line) });
  for (const [index, values] of partitions.entries()) world.logs.append(TOPIC, index, [...values]);
  const consumer = world.consumer({ autoCommit: false, until: 'end', heartbeatIntervalMs: 100, ...options });
  context.after(() => world.timeOf(consumer.close()));
  const producer = world.producer();
  const invoice = (input, work?: (value: string) => unknown, own = producer) =>
    own.transaction(async (transaction) => {
      if (offsets === 'first') await transaction.commitOffsets(consumer);
      for (const { value } of [input].flat()) {
        await transaction.send({ topic: 'invoices', value });
        await work?.(value);
      }
      if (offsets === 'last') await transaction.commitOffsets(consumer);
    });
  const run = (handler, settings = {}) => world.timeOf(consumer[method](handler, settings));
  /** The output, the dead letters, and the committed offset of each partition. */
  const result = () => [
    world.output.join(''),
    world.deadLetters.map(({ value }) => value).join(''),
    ...partitions.map((_, index) => world.committed(index)),
  ];
  return { world, consumer, producer, invoice, run, result, warnings };
}

for (const style of ['run', 'runBatches'].flatMap((method) =>
  ['first', 'last'].map((offsets) => ({ method, offsets })),
)) {
  describe(`${style.method} with commitOffsets ${style.offsets}`, () => {
    test('a retry writes the output once', async (context) => {
      const { invoice, run, result, warnings } = setUp(context, ['abc'], style);
      const work = onceAt('b');
      await run((input) => invoice(input, work));
      assert.deepEqual(result(), ['abc', '', 3]);
      assert.doesNotMatch(warnings.join(), /buffers records/);
    });

    test('a poison record and one with rejected output are dead-lettered once, and committed', async (context) => {
      const { invoice, run, result } = setUp(context, ['xab!cx'], style);
      await run((input) => invoice(input, (value) => value === 'x' && fail()), DEAD_LETTERS);
      assert.deepEqual(result(), ['abc', 'x!x', 6]);
    });

    test('without a dead-letter topic, the next loop starts with the failed record', async (context) => {
      const { invoice, run, result } = setUp(context, ['abc'], style);
      await assert.rejects(
        run((input) => invoice(input, (value) => value === 'b' && fail())),
        /no price/,
      );
      assert.deepEqual(result(), ['a', '', 1]);
      await run(invoice);
      assert.deepEqual(result(), ['abc', '', 3]);
    });

    test('a filter that remembers its records is not stopped, and gets one warning about buffers', async (context) => {
      const { invoice, run, result, warnings } = setUp(context, ['aa!bb'], style);
      const seen = new Set();
      const isNew = ({ value }) => !seen.has(value) && seen.add(value);
      const sizes = style.method === 'run' ? {} : { maxRecords: 1 };
      await run((input) => [input].flat().every(isNew) && invoice(input), { ...STRICT, ...sizes });
      assert.deepEqual(result(), ['ab', '!', 4]);
      assert.equal(warnings.filter((line) => /buffers records/.test(line)).length, 1);
    });

    test('an error after the commit is retried and dead-lettered, with a warning', async (context) => {
      const { invoice, run, result, warnings } = setUp(context, ['ab'], style);
      const sizes = style.method === 'run' ? {} : { maxRecords: 1 };
      const handler = (input) => invoice(input).then(() => [input].flat()[0].value === 'a' && fail());
      await run(handler, { ...DEAD_LETTERS, ...sizes, retries: 1 });
      assert.deepEqual(result(), ['aab', 'a', 2]);
      assert.match(warnings.join(), /a retry duplicates the output.*Use one transaction per call/);
    });

    test('during an outage after the commit, the group waits at the first record of the call', async (context) => {
      const { world, consumer, invoice, result } = setUp(context, ['ab'], style);
      const running = consumer[style.method]((input) => invoice(input).then(fail), {
        classifyError: () => 'transient',
      });
      await world.until(() => consumer.health().state === 'retrying');
      await world.timeOf(consumer.close().then(() => running));
      assert.deepEqual([result()[2], world.group.committed.get(`${TOPIC}/0`)], [0, 0]);
    });

    test('a retry that skips its transaction leaves the records committed', async (context) => {
      const { invoice, run, result } = setUp(context, ['a'], style);
      let calls = 0;
      await run((input) => calls++ === 0 && invoice(input).then(fail));
      assert.deepEqual(result(), ['a', '', 1]);
    });

    for (const [step, error] of [
      ['offsets', 'ILLEGAL_GENERATION'],
      ['commit', 'UNKNOWN_SERVER_ERROR'],
      ['afterCommit', 'UNKNOWN_SERVER_ERROR'],
    ] as const) {
      test(`${error} at ${step} neither duplicates nor dead-letters a record`, async (context) => {
        const { world, invoice, run, result } = setUp(context, ['ab'], style);
        world.failures[step].push(ErrorCode[error]);
        await run(invoice, STRICT);
        assert.deepEqual(result(), ['ab', '', 2]);
      });
    }

    test('a fenced producer stops the loop without dead letters, even if the handler hides the error', async (context) => {
      const { world, invoice, run, result } = setUp(context, ['ab'], style);
      world.failures.init = Array(9).fill(ErrorCode.PRODUCER_FENCED);
      await assert.rejects(
        run((input) => invoice(input).catch(fail), STRICT),
        /no price/,
      );
      assert.deepEqual(result(), ['', '', 0]);
    });

    test('a transaction that outlives the timeout of its handler is not duplicated', async (context) => {
      const { world, invoice, run, result } = setUp(context, ['ab'], style);
      const work = onceAt('a', () => world.sleep(1500));
      await run((input) => Promise.race([invoice(input, work), world.sleep(1000).then(fail)]));
      assert.deepEqual(result(), ['ab', '', 2]);
    });

    test("a handler's timeout aborts a hung transaction", async (context) => {
      const { world, invoice, run, result } = setUp(context, ['ab'], style);
      const work = onceAt('a', () => FOREVER);
      await run((record) => Promise.race([invoice(record, work), world.sleep(1000).then(fail)]), DEAD_LETTERS);
      assert.deepEqual(result(), ['ab', '', 2]);
    });

    test('concurrent handlers take turns with a shared producer', async (context) => {
      const { invoice, run, result } = setUp(context, ['aa', 'aa', 'aa'], style);
      await run(invoice, { ...STRICT, concurrency: 3 });
      assert.deepEqual(result(), ['aaaaaa', '', 2, 2, 2]);
    });

    test("a transaction neither commits nor rewinds another handler's records", async (context) => {
      const { world, invoice, run, result } = setUp(context, ['a', 'b', 'c'], style);
      const work = onceAt('a');
      const handlers = [
        (input) => invoice(input, work),
        (input) => invoice(input, () => world.sleep(1000), world.producer('other')),
        () => undefined,
      ];
      await run((input) => handlers[[input].flat()[0].partition](input), { concurrency: 3 });
      assert.deepEqual(result(), ['ab', '', 1, 1, 0]);
    });

    test('after a log truncation during a retry, the new records are processed once', async (context) => {
      const { world, consumer, invoice, result } = setUp(context, ['a'], { ...style, until: 'forever' });
      const work = onceAt('b', () => {
        world.logs.partitions.get(`${TOPIC}/0`)!.pop();
        world.logs.append(TOPIC, 0, ['x', 'y'], 1);
        world.logs.epochEnd = { leaderEpoch: 0, endOffset: 1 };
        world.brokers.topics[0]!.partitions[0]!.leaderEpoch = 1;
        const errors = [ErrorCode.FENCED_LEADER_EPOCH];
        world.logs.refuse = () => errors.shift() ?? 0;
        fail();
      });
      world.logs.append(TOPIC, 0, ['b']);
      void consumer[style.method]((input) => invoice(input, work));
      await world.brokers.pass(5000);
      assert.deepEqual(result(), ['abxy', '', 3]);
    });
  });
}

test('a call whose partition was lost and assigned again cannot commit', async (context) => {
  const { world, invoice, run, result } = setUp(context, ['ab'], { offsets: 'last' });
  const work = onceAt('a', () => {
    world.group.heartbeatCodes.push(ErrorCode.UNKNOWN_MEMBER_ID);
    return world.sleep(2000);
  });
  await run((record) => invoice(record, work), { ...STRICT, concurrency: 2 });
  assert.deepEqual(result(), ['ab', '', 2]);
});

test('a call that close() has abandoned cannot commit', async (context) => {
  const { world, consumer, invoice, run, result } = setUp(context, ['a', 'b']);
  void world.sleep(1000).then(() => consumer.close({ timeoutMs: 0 }));
  await run((record) => world.sleep(3000).then(() => invoice(record)), { concurrency: 2 });
  await world.brokers.pass(5000);
  assert.deepEqual(result(), ['', '', 0, 0]);
});

test("the rest of a failed Promise.all cannot write into the retry's transaction", async (context) => {
  const { world, consumer, producer, run, result } = setUp(context, ['ab'], { method: 'runBatches' });
  const price = onceAt('a');
  await run((records) =>
    producer.transaction(async (transaction) => {
      const send = async ({ value }) => {
        await (price(value) ?? world.sleep(1000));
        await transaction.send({ topic: 'invoices', value });
      };
      await Promise.all(records.map(send));
      await transaction.commitOffsets(consumer);
    }),
  );
  assert.deepEqual(result(), ['ab', '', 2]);
});

for (const [title, options, settings, message] of [
  ['concurrent keys', {}, { order: 'key', concurrency: 2 }, /order 'key'/],
  ['automatic commits', { autoCommit: true }, {}, /auto-commits/],
] as const) {
  test(`${title} stop the loop before any output or dead letter is committed`, async (context) => {
    const { invoice, run, result } = setUp(context, ['ab'], { offsets: 'last', ...options });
    await assert.rejects(run(invoice, { ...STRICT, ...settings }), { code: 'INVALID_OPTION', message });
    assert.deepEqual(result(), ['', '', 0]);
  });
}

test('without a dead-letter topic, run passes a record that keeps failing after its commit', async (context) => {
  const { invoice, run, result, warnings } = setUp(context, ['ab']);
  await run((record) => invoice(record).then(fail), { retries: 1, onError: () => undefined });
  assert.deepEqual(result(), ['aabb', '', 2]);
  assert.equal(warnings.filter((line) => /remaining work is skipped: no price/.test(line)).length, 2);
});

for (const [title, settings] of [
  ['without retries', { retries: 0 }],
  ['with a permanent error', { classifyError: () => 'permanent' }],
] as const) {
  test(`${title}, a failure after the commit stops run, and the next loop continues after the record`, async (context) => {
    const { invoice, run, result } = setUp(context, ['ab']);
    await assert.rejects(
      run((record) => invoice(record).then(fail), settings),
      /no price/,
    );
    assert.deepEqual(result(), ['a', '', 1]);
    await run(invoice);
    assert.deepEqual(result(), ['ab', '', 2]);
  });
}

test('without a dead-letter topic, runBatches stops at a record that keeps failing after its commit', async (context) => {
  const { invoice, run, result } = setUp(context, ['a'], { method: 'runBatches' });
  await assert.rejects(
    run((records) => invoice(records).then(fail), { retries: 1 }),
    /no price/,
  );
  assert.deepEqual(result(), ['aa', '', 0]);
});

test('run also passes a committed record whose retries fail before their commit', async (context) => {
  const { invoice, run, result } = setUp(context, ['a']);
  let calls = 0;
  await run((record) => (calls++ === 0 ? invoice(record).then(fail) : fail()));
  assert.deepEqual(result(), ['a', '', 1]);
});

test('run does not pass a record whose second transaction fails', async (context) => {
  const { invoice, run, result } = setUp(context, ['ab']);
  await assert.rejects(run((record) => invoice(record).then(() => invoice({ value: '!' })), { retries: 1 }));
  assert.deepEqual(result(), ['aa', '', 0]);
});

test('a failure after the commit of a lost partition is reported as skipped work', async (context) => {
  const { world, invoice, run, warnings } = setUp(context, ['ab']);
  const work = onceAt('a', () => {
    world.group.heartbeatCodes.push(ErrorCode.UNKNOWN_MEMBER_ID);
    return world.sleep(2000).then(fail);
  });
  await run((record) => invoice(record).then(() => work(record.value)));
  assert.match(warnings.join(), /could not be moved back.* offset 0 /);
});

test('with one transaction per record, only the poison record of a batch is dead-lettered', async (context) => {
  const { invoice, run, result } = setUp(context, ['a!b'], { method: 'runBatches' });
  await run(async (records) => {
    for (const record of records) await invoice(record);
  }, STRICT);
  assert.deepEqual(result(), ['aaab', '!', 3]);
});

describe('a timer that a failed call has started', () => {
  /** The first call for `c` starts a timer, and then runs `work`. */
  async function flushWithTimer(context, work, { restartsTimer = false, ...settings } = {}) {
    const { world, consumer, invoice, result } = setUp(context, ['ab'], { until: 'forever' });
    const [buffer, errors] = [[], []];
    let timer: object | undefined;
    const flush = (own) => {
      if (timer !== own) return;
      timer = undefined;
      return invoice(buffer.splice(0)).catch((error) => errors.push(error));
    };
    void consumer.run(async (record) => {
      if (restartsTimer || timer === undefined) {
        const own = {};
        timer = own;
        void world.sleep(1000).then(() => flush(own));
      }
      await work(record.value);
      buffer.push(record);
    }, settings);
    await world.brokers.pass(restartsTimer ? 500 : 3000);
    world.logs.append(TOPIC, 0, [...'cde']);
    await world.brokers.pass(20_000);
    return [...result(), errors.length];
  }

  test('flushes the buffer if the retry succeeds', async (context) => {
    assert.deepEqual(await flushWithTimer(context, onceAt('c')), ['abcde', '', 5, 0]);
  });

  test('causes a redelivery if the record is dead-lettered', async (context) => {
    const work = (value) => value === 'c' && fail();
    const [output, deadLetters, committed] = await flushWithTimer(context, work, STRICT);
    assert.deepEqual([output, [...new Set(deadLetters)], committed], ['abde', ['c'], 5]);
  });

  test('causes a redelivery if it fires during the retries of the last record', async (context) => {
    const work = (value) => (value === 'c' || value === 'e') && fail();
    const [output, , committed] = await flushWithTimer(context, work, { ...DEAD_LETTERS, retries: 2 });
    assert.deepEqual([output, committed], ['abd', 5]);
  });

  test('causes a redelivery if it fires during the backoff', async (context) => {
    const settings = { restartsTimer: true, retryBackoffMs: 3000 };
    assert.deepEqual(await flushWithTimer(context, onceAt('c'), settings), ['abcde', '', 5, 2]);
  });
});

test('an interval that a dead-lettered call has started commits nothing, and causes one redelivery', async (context) => {
  const { world, consumer, invoice, result, warnings } = setUp(context, ['xab'], { until: 'forever' });
  let deliveries = 0;
  const buffer = [];
  const flushRepeatedly = async () => {
    for (let count = 0; count < 5; count++)
      await world
        .sleep(1000)
        .then(() => invoice(buffer.splice(0)))
        .catch(() => undefined);
  };
  const start = onceAt('x', flushRepeatedly);
  void consumer.run((record) => {
    void start(record.value);
    if (record.value === 'a') deliveries++;
    return record.value === 'x' ? fail() : buffer.push(record);
  }, STRICT);
  await world.brokers.pass(10_000);
  assert.deepEqual([result()[0], result()[2], deliveries], ['', 1, 2]);
  assert.match(warnings.join(), /started a transaction after it had failed/);
});

test('an interval that a retried call has started commits, even if a call has flushed first', async (context) => {
  const { world, consumer, invoice, result } = setUp(context, ['abc'], { until: 'forever' });
  const buffer = [];
  const flush = () => invoice(buffer.splice(0));
  const flushRepeatedly = async () => {
    for (let count = 0; count < 5; count++)
      await world
        .sleep(2000)
        .then(flush)
        .catch(() => undefined);
  };
  const start = onceAt('a', () => {
    void flushRepeatedly();
    fail();
  });
  void consumer.run((record) => {
    start(record.value);
    return buffer.push(record) === 2 && flush();
  });
  await world.brokers.pass(12_000);
  assert.deepEqual(result(), ['abc', '', 3]);
});

test("the late transactions of a filter's timed-out calls neither duplicate nor block a record", async (context) => {
  const { world, invoice, run, result } = setUp(context, ['-x-ab']);
  const slowOnce = onceAt('a', () => world.sleep(1500));
  const work = async (record) => {
    await (record.value === 'x' ? world.sleep(1500) : slowOnce(record.value));
    await invoice(record);
  };
  await run(
    (record) => record.value === '-' || Promise.race([work(record), world.sleep(1000).then(fail)]),
    DEAD_LETTERS,
  );
  assert.deepEqual(result(), ['ab', 'x', 5]);
});

test('a call waits for the late transaction of a failed call until it has aborted', async (context) => {
  const { world, consumer, producer, invoice } = setUp(context, ['bx'], { until: 'forever' });
  const slowFlush = () =>
    producer.transaction((transaction) =>
      Promise.allSettled([transaction.commitOffsets(consumer)])
        .then(() => world.sleep(2000))
        .then(fail),
    );
  const timeOut = onceAt('x', () => Promise.race([world.sleep(3000).then(slowFlush), world.sleep(1000).then(fail)]));
  const codes = [];
  const onError = (error) => void codes.push(error.code);
  void consumer.run((record) => (record.value === 'x' ? timeOut('x') : invoice(record)), { onError });
  await world.brokers.pass(4000);
  world.logs.append(TOPIC, 0, ['a']);
  await world.brokers.pass(10_000);
  assert.deepEqual([world.output.join(''), codes.includes('TRANSACTION_IN_PROGRESS')], ['ba', false]);
});

test("the late transactions of a filter's timed-out batches do not undo their splits", async (context) => {
  const { world, consumer, invoice, result } = setUp(context, ['-------a-------b'], { until: 'forever' });
  const work = async (records) => {
    await world.sleep(100 * records.length);
    const kept = records.filter(({ value }) => value !== '-');
    if (kept.length > 0) await invoice(kept);
  };
  const handler = (records) => Promise.race([work(records), world.sleep(330).then(fail)]);
  void consumer.runBatches(handler, { maxRecords: 8, retries: 1 });
  await world.brokers.pass(60_000);
  assert.deepEqual(result(), ['ab', '', 16]);
});

for (const [when, settings] of [
  ['after', { concurrency: 2 }],
  ['before', { retryBackoffMs: 3000 }],
]) {
  test(`a late transaction ${when} the retry repeats no record that was committed without a transaction`, async (context) => {
    const { world, consumer, invoice } = setUp(context, ['', 'abc'], { until: 'forever' });
    const slowOnce = onceAt('x', () => world.sleep(2500));
    const work = async (record) => {
      await slowOnce(record.value);
      await invoice(record);
    };
    const mails = [];
    const handler = async (record) => {
      if (record.partition === 0) return Promise.race([work(record), world.sleep(1000).then(fail)]);
      mails.push(record.value);
      if (record.value === 'b') await consumer.commit();
    };
    void consumer.run(handler, settings);
    await world.brokers.pass(10_000);
    world.logs.append(TOPIC, 0, ['x']);
    await world.brokers.pass(20_000);
    assert.deepEqual([world.output.join(''), mails.join('')], ['x', 'abcc']);
  });
}

for (const usesTransactions of [false, true]) {
  test(`a recreated topic's records at the offsets of dead letters are delivered ${usesTransactions ? 'with' : 'without'} transactions`, async (context) => {
    const { world, consumer, invoice } = setUp(context, ['a-x'], { until: 'forever' });
    const seen = [];
    void consumer.run((record) => {
      seen.push(record.value);
      if (record.value === 'x') fail();
      return usesTransactions && record.value === 'a' && invoice(record);
    }, STRICT);
    await world.brokers.pass(5000);
    world.brokers.topics[0] = { ...world.brokers.topics[0], topicId: 'c9tRS7h4TJ2Vt43Dp85v2A' };
    world.logs.partitions.clear();
    world.logs.append(TOPIC, 0, [...'bcde']);
    await world.brokers.pass(20_000);
    assert.equal(seen.join(''), 'a-xbcde');
  });
}

test('concurrent transactions give a quiet partition an offset if the group starts at the latest one', async (context) => {
  const { world, consumer, invoice, result } = setUp(context, ['-', '--', '---'], {
    offsetReset: 'latest',
    until: 'forever',
  });
  void consumer.run((record) => invoice(record, undefined, world.producer(`${record.partition}`)), { concurrency: 3 });
  await world.brokers.pass(2000);
  world.logs.append(TOPIC, 0, ['a']);
  world.logs.append(TOPIC, 1, ['a']);
  await world.brokers.pass(2000);
  assert.deepEqual(result(), ['aa', '', 2, 3, 3]);
});

test('a start offset that cannot be committed delays only the first transaction', async (context) => {
  const { world, consumer, invoice, result } = setUp(context, ['-', '-'], { offsetReset: 'latest', until: 'forever' });
  void consumer.run((record) => invoice(record), { concurrency: 2 });
  await world.brokers.pass(2000);
  world.group.commitCodes.push(...Array(1000).fill(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS));
  world.logs.append(TOPIC, 0, [...'abc']);
  await world.brokers.pass(7000);
  assert.equal(result()[0], 'abc');
  world.group.commitCodes.length = 0;
  await world.brokers.pass(5000);
  assert.equal(world.committed(1), 1);
});

test("the retry of a start offset does not overwrite a handler's commit", async (context) => {
  const { world, consumer, invoice } = setUp(context, ['-', '-'], { offsetReset: 'latest', until: 'forever' });
  const commit = ({ topic, partition }) => consumer.commit([{ topic, partition, offset: 2 }]);
  void consumer.run((record) => (record.partition === 0 ? invoice(record) : commit(record)), { concurrency: 2 });
  await world.brokers.pass(2000);
  world.group.commitCodes.push(...Array(1000).fill(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS));
  world.logs.append(TOPIC, 0, ['a']);
  await world.brokers.pass(2000);
  world.group.commitCodes.length = 0;
  world.logs.append(TOPIC, 1, ['b']);
  await world.brokers.pass(5000);
  assert.deepEqual([world.committed(0), world.committed(1)], [2, 2]);
});

for (const [input, output, warningCount] of [
  ['axb', 'ab', 0],
  ['xb', 'b', 0],
  ['x', 'x', 1],
]) {
  test(`the transaction of a timed-out call ${warningCount ? 'is logged' : 'cannot commit'} after a retry without one: ${input}`, async (context) => {
    const { world, consumer, invoice, result, warnings } = setUp(context, [input], { until: 'forever' });
    const timeOut = onceAt('x', () =>
      Promise.race([world.sleep(3000).then(() => invoice({ value: 'x' })), world.sleep(1000).then(fail)]),
    );
    void consumer.run((record) => (record.value === 'x' ? timeOut('x') : invoice(record)));
    await world.brokers.pass(5000);
    assert.deepEqual(result(), [output, '', input.length]);
    assert.equal(warnings.filter((line) => /whose retry has returned/.test(line)).length, warningCount);
  });
}

test('a deleted topic without an offset does not delay the transactions of other topics', async (context) => {
  const options = { offsetReset: 'latest', until: 'forever', topics: [TOPIC, 'failed'] };
  const { world, consumer, invoice, result } = setUp(context, ['-', '-'], options);
  void consumer.run((record) => invoice(record), { concurrency: 2 });
  await world.brokers.pass(2000);
  world.brokers.topics.pop();
  world.logs.append(TOPIC, 0, ['a']);
  world.logs.append(TOPIC, 1, ['b']);
  await world.brokers.pass(2000);
  assert.deepEqual(result(), ['ab', '', 2, 2]);
});

for (const [when, target, copies, expected] of [
  ['in a later batch', 'd', 1, 'abccd'],
  ['with several outputs per record', 'b', 2, 'aaaabbccdd'],
] as const) {
  test(`a failure between the transactions of a batch skips no record ${when}`, async (context) => {
    const { invoice, run, result } = setUp(context, ['abcd'], { method: 'runBatches' });
    const price = onceAt(target);
    const handler = async (records) => {
      for (const record of records) await (price(record.value) ?? invoice(Array(copies).fill(record)));
    };
    await run(handler, { maxRecords: 2 });
    assert.deepEqual(result(), [expected, '', 4]);
  });
}

test('a handler that catches an abort gets its record again, and health() reports it', async (context) => {
  const { world, consumer, invoice, result } = setUp(context, ['ab']);
  let isDown = true;
  const running = consumer.run((record) => invoice(record, () => isDown && fail()).catch(() => undefined));
  await world.until(() => consumer.health().state === 'retrying');
  isDown = false;
  await world.timeOf(running);
  assert.deepEqual(result(), ['ab', '', 2]);
});

test('a handler can follow an abort with another transaction, or with a seek', async (context) => {
  const { consumer, invoice, run, result } = setUp(context, ['!!a']);
  const recover = ({ topic, partition, offset }) =>
    offset === 0n ? invoice({ value: '?' }) : consumer.seek({ topic, partition }, offset + 1n);
  await run((record) => invoice(record).catch(() => recover(record)));
  assert.deepEqual(result(), ['?a', '', 3]);
});

test('a handler that seeks back before it throws writes its output once', async (context) => {
  const { consumer, invoice, run, result } = setUp(context, ['ab']);
  const work = onceAt('a', () => consumer.seek({ topic: TOPIC, partition: 0 }, 0) ?? fail());
  await run((record) => invoice(record, work), DEAD_LETTERS);
  assert.deepEqual(result(), ['ab', '', 2]);
});

test('a sole handler can buffer records of several partitions for one transaction', async (context) => {
  const { invoice, run, result } = setUp(context, ['aa', 'aa']);
  const [buffer, work] = [[], onceAt('a')];
  await run((record) => buffer.push(record) === 4 && invoice(buffer.splice(0), work).catch(() => undefined));
  assert.deepEqual(result(), ['aaaa', '', 2, 2]);
});

test('a dead letter does not commit earlier records that no transaction has covered', async (context) => {
  const { invoice, run, result } = setUp(context, ['ab!'], { offsets: 'last' });
  await run((record) => record.value === 'b' || invoice(record), STRICT);
  assert.deepEqual(result(), ['a', '!', 1]);
});

test('one transaction can enclose a whole loop', async (context) => {
  const { world, consumer, producer, result } = setUp(context, ['ab']);
  await world.timeOf(
    producer.transaction((transaction) =>
      consumer.run(({ value }) =>
        transaction.send({ topic: 'invoices', value }).then(() => transaction.commitOffsets(consumer)),
      ),
    ),
  );
  assert.deepEqual(result(), ['ab', '', 2]);
});

test('a buffer that was emptied into an aborted transaction is filled again', async (context) => {
  const { world, invoice, run, result } = setUp(context, ['abcd']);
  const buffer = [];
  world.failures.offsets.push(ErrorCode.ILLEGAL_GENERATION, ErrorCode.ILLEGAL_GENERATION);
  await run((record) => buffer.push(record) === 2 && invoice(buffer.splice(0)));
  assert.deepEqual(result(), ['abcd', '', 4]);
});

test('a record does not inherit the failures of one that a filter has given up on', async (context) => {
  const { invoice, run, result } = setUp(context, ['-!a']);
  const work = onceAt('a');
  let attempts = 0;
  const isWanted = ({ value }) => value === 'a' || (value === '!' && attempts++ < 2);
  await run((record) => isWanted(record) && invoice(record, work), { ...DEAD_LETTERS, retries: 2 });
  assert.deepEqual(result(), ['a', '', 3]);
});

for (const [method, settings] of [
  ['run', {}],
  ['runBatches', {}],
  ['runBatches', { maxRecords: 2 }],
] as const) {
  test(`poison records after skipped ones exhaust their retries: ${method} ${JSON.stringify(settings)}`, async (context) => {
    const { invoice, run, result } = setUp(context, ['--!-!a'], { method });
    const handler = (input) => {
      const records = [input].flat().filter(({ value }) => value !== '-');
      return records.length > 0 && invoice(records);
    };
    await run(handler, { ...DEAD_LETTERS, ...settings });
    assert.deepEqual(result(), ['a', '!!', 6]);
  });
}

for (const [method, settings] of [
  ['run', STRICT],
  ['runBatches', { ...STRICT, maxRecords: 1 }],
  ['runBatches', { ...STRICT, maxRecords: 2 }],
] as const) {
  describe(`a buffer that is flushed at each full stop: ${method} ${JSON.stringify(settings)}`, () => {
    const buffering =
      (flush, buffer = []) =>
      (input) => {
        buffer.push(...[input].flat());
        return buffer.at(-1).value === '.' && flush(buffer.splice(0));
      };

    test('survives a dead letter or a split', async (context) => {
      const { invoice, run, result } = setUp(context, ['abc.d.'], { method });
      const work = onceAt('b');
      await run(
        buffering((records) => invoice(records, work)),
        settings,
      );
      assert.deepEqual(result(), settings.maxRecords === 2 ? ['abc.d.', '', 6] : ['abcd.', '.', 6]);
    });

    test('stops the loop without a commit if it holds a poison record', async (context) => {
      const { invoice, run, result } = setUp(context, [`a!${'.'.repeat(110)}`], { method });
      await assert.rejects(run(buffering(invoice), settings), /100 transactions in a row/);
      assert.deepEqual(result(), ['', '.'.repeat(100), 0]);
    });
  });
}

test('a filter that commits its skipped records survives any number of dead letters in a row', async (context) => {
  const { invoice, run, result } = setUp(context, [`-${'!'.repeat(110)}a`]);
  await run((record) => invoice(record.value === '-' ? [] : record), STRICT);
  assert.deepEqual(result(), ['a', '!'.repeat(110), 112]);
});

test('a redelivery skips uncommitted dead letters, but a seek does not', async (context) => {
  const { consumer, invoice, run, result } = setUp(context, ['a-x!<b']);
  const seek = onceAt('<', () => consumer.seek({ topic: TOPIC, partition: 0 }, 3));
  const handlers = { '-': () => undefined, x: fail, '<': () => seek('<') };
  await run((record) => (handlers[record.value] ?? invoice)(record), DEAD_LETTERS);
  assert.deepEqual(result(), ['ab', 'x!!', 6]);
});

test("the abort of a transaction that has lost its handler's context stops the loop", async (context) => {
  const { invoice, run, result } = setUp(context, ['!a']);
  await assert.rejects(run(AsyncResource.bind(invoice), DEAD_LETTERS), /outside its handler's async context/);
  assert.deepEqual(result(), ['', '', 0]);
});

test('with automatic commits, handlers that collide on a producer dead-letter nothing', async (context) => {
  const { invoice, run, result } = setUp(context, ['a', 'b'], { autoCommit: true });
  await assert.rejects(run(invoice, { ...STRICT, concurrency: 2 }));
  assert.deepEqual(result(), ['', '', 0, 0]);
});
