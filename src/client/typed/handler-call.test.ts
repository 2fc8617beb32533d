/** Transactions in handlers, through the public API on simulated time. Each record is one character. */

import assert from 'node:assert/strict';
import { AsyncResource } from 'node:async_hooks';
import { describe, type TestContext, test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { FOREVER, TOPIC } from './simulated-consumers.test-support.ts';
import { SimulatedService } from './simulated-service.test-support.ts';

const DEAD_LETTERS = { deadLetterTopic: 'failed' };
/** Would dead-letter a record at its first failure. */
const STRICT = { ...DEAD_LETTERS, classifyError: () => 'permanent' };
const OUTSIDE_CALL = {
  code: 'TRANSACTION_ABORTED',
  message: /must be part of a running call/,
  remedy: /await one transaction/,
};
const MOVED_BACK = { code: 'FAILED_AFTER_COMMIT', message: /has moved back.*catch its errors: no price/ };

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
      const { invoice, run, result } = setUp(context, ['abc'], style);
      const work = onceAt('b');
      await run((input) => invoice(input, work));
      assert.deepEqual(result(), ['abc', '', 3]);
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

    test('a filter that remembers its records is not stopped', async (context) => {
      const { invoice, run, result } = setUp(context, ['aa!bb'], style);
      const seen = new Set();
      const isNew = ({ value }) => !seen.has(value) && seen.add(value);
      const sizes = style.method === 'run' ? {} : { maxRecords: 1 };
      await run((input) => [input].flat().every(isNew) && invoice(input), { ...STRICT, ...sizes });
      assert.deepEqual(result(), ['ab', '!', 4]);
    });

    for (const settings of [{ classifyError: () => 'transient' }, { retries: Infinity }]) {
      test(`a transient error after the commit moves the group back and ends the loop: ${Object.keys(settings)}`, async (context) => {
        const { invoice, run, result } = setUp(context, ['a'], style);
        await assert.rejects(
          run((input) => invoice(input).then(fail), { ...DEAD_LETTERS, ...settings }),
          MOVED_BACK,
        );
        assert.deepEqual(result(), ['a', '', 0]);
        await run(invoice);
        assert.deepEqual(result(), ['aa', '', 1]);
      });
    }

    for (const [when, wrap] of [
      ['propagates', (work) => work],
      ['is caught', (work) => work.catch(() => undefined)],
      ['is replaced', (work) => work.catch(fail)],
    ]) {
      test(`a second transaction with offsets moves the group back and ends the loop, if its error ${when}`, async (context) => {
        const { invoice, run, result } = setUp(context, ['a'], style);
        await assert.rejects(
          run((input) => invoice(input).then(() => wrap(invoice(input))), STRICT),
          { message: /in a second transaction/, remedy: /await one transaction/ },
        );
        assert.deepEqual(result(), ['a', '', 0]);
      });

      test(`consumer.commit() in a transaction commits nothing and ends the loop, if its error ${when}`, async (context) => {
        const { consumer, invoice, run, result } = setUp(context, ['ab'], style);
        await assert.rejects(
          run((input) => invoice(input, () => wrap(consumer.commit())), STRICT),
          /consumer.commit\(\) during its transaction/,
        );
        assert.deepEqual(result(), ['', '', 0]);
      });

      test(`a transaction without its handler's context ends the loop, if its error ${when}`, async (context) => {
        const { invoice, run, result } = setUp(context, ['ab'], style);
        const queued = AsyncResource.bind(invoice);
        await assert.rejects(
          run((input) => wrap(queued(input)), STRICT),
          OUTSIDE_CALL,
        );
        assert.deepEqual(result(), ['', '', 0]);
        await run(invoice);
        assert.deepEqual(result(), ['ab', '', 2]);
      });
    }

    test('a transaction that its call does not await ends the loop', async (context) => {
      const { world, invoice, run, result } = setUp(context, ['ab'], { ...style, until: 'forever' });
      await assert.rejects(
        run((input) => Promise.race([invoice(input, () => world.sleep(2000)), world.sleep(1000)])),
        OUTSIDE_CALL,
      );
      assert.deepEqual(result(), ['', '', 0]);
    });

    test('commit() and a transaction without offsets may follow the commit', async (context) => {
      const { consumer, producer, invoice, run, result } = setUp(context, ['a'], style);
      await run(async (input) => {
        await invoice(input);
        await producer.transaction(({ send }) => send({ topic: 'invoices', value: '+' }));
        await consumer.commit();
      });
      assert.deepEqual(result(), ['a+', '', 1]);
    });

    for (const failure of [
      'throws before its transaction',
      'throws in its transaction',
      'catches the abort',
      'retries in the call',
    ]) {
      test(`an emptied buffer is filled again if the flush ${failure}`, async (context) => {
        const { invoice, run, result } = setUp(context, ['abcdef'], style);
        const [buffer, work] = [[], onceAt('d')];
        const flush = async (records) => {
          if (failure === 'throws before its transaction') work(records.at(-1).value);
          await invoice(records, work).catch((error) => {
            if (failure === 'retries in the call') return invoice(buffer.splice(0));
            if (failure !== 'catches the abort') throw error;
          });
        };
        const sizes = style.method === 'run' ? {} : { maxRecords: 1 };
        await run(
          (input) => buffer.push(...[input].flat()) && 'bdf'.includes(buffer.at(-1).value) && flush(buffer.splice(0)),
          sizes,
        );
        assert.deepEqual(result(), ['abcdef', '', 6]);
      });
    }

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

for (const settings of [{}, { retries: 0 }, { classifyError: () => 'permanent' }]) {
  test(`a failure after the commit stops run, and the next loop continues after the record: ${Object.keys(settings)}`, async (context) => {
    const { invoice, run, result } = setUp(context, ['ab']);
    await assert.rejects(
      run((record) => invoice(record).then(fail), settings),
      {
        code: 'FAILED_AFTER_COMMIT',
        message: /offset 0 of orders-0.* a restart continues after it. Move this work before the transaction.*no price/,
      },
    );
    assert.deepEqual(result(), ['a', '', 1]);
    await run(invoice);
    assert.deepEqual(result(), ['ab', '', 2]);
  });
}

test('run dead-letters a record at its first failure after the commit', async (context) => {
  const { world, invoice, run, result } = setUp(context, ['ab']);
  await run((record) => invoice(record).then(() => record.value === 'a' && fail()), DEAD_LETTERS);
  assert.deepEqual(result(), ['ab', 'a', 2]);
  assert.match(world.deadLetters[0]!.error, /Move this work before the transaction, or catch its errors: no price$/);
});

test('the group moves back if the dead letter of a committed record cannot be written', async (context) => {
  const { invoice, run, result } = setUp(context, ['ab']);
  await assert.rejects(
    run((record) => invoice(record).then(fail), { deadLetterTopic: 'missing' }),
    /cannot write offset 0/,
  );
  assert.deepEqual(result(), ['a', '', 0]);
});

test('runBatches moves back to the first record of a call that fails after its commit, even with dead letters', async (context) => {
  const { invoice, run, result } = setUp(context, ['abcd'], { method: 'runBatches' });
  const handler = (records) => invoice(records).then(() => records[0].value === 'c' && fail());
  await assert.rejects(run(handler, { ...STRICT, maxRecords: 2 }), MOVED_BACK);
  assert.deepEqual(result(), ['abcd', '', 2]);
});

for (const [outcome, failures, expected] of [
  ['commits', [ErrorCode.CONCURRENT_TRANSACTIONS], ['a', 'a', 1]],
  ['is rejected', [ErrorCode.CONCURRENT_TRANSACTIONS, ErrorCode.INVALID_TXN_STATE], ['a', '', 1]],
] as const) {
  test(`a call that fails during its commit waits until the transaction ${outcome}`, async (context) => {
    const { world, invoice, run, result } = setUp(context, ['a'], { offsets: 'first' });
    world.failures.beforeCommit.push(...failures);
    const timeOut = onceAt('a', async () => {
      while (world.failures.beforeCommit.length === failures.length) await world.sleep(1);
      fail();
    });
    await run((record) => Promise.all([invoice(record), timeOut(record.value)]), DEAD_LETTERS);
    assert.deepEqual(result(), expected);
  });
}

test('two producers cannot commit the offsets of one call at the same time', async (context) => {
  const { world, invoice, run, result } = setUp(context, ['ab'], { method: 'runBatches' });
  const handler = (records) =>
    Promise.all(records.map((record) => invoice(record, undefined, world.producer(record.value))));
  await assert.rejects(run(handler), /in a second transaction/);
  assert.deepEqual(result(), ['', '', 0]);
});

test('a failure after the commit of a lost partition is reported as skipped work', async (context) => {
  const { world, invoice, run, warnings } = setUp(context, ['ab']);
  const work = onceAt('a', () => {
    world.group.heartbeatCodes.push(ErrorCode.UNKNOWN_MEMBER_ID);
    return world.sleep(2000).then(fail);
  });
  await assert.rejects(
    run((record) => invoice(record).then(() => work(record.value)), { retries: Infinity }),
    /could not be moved back/,
  );
  assert.match(warnings.join(), /stays past offset 0 .* remaining work is skipped/);
});

for (const offsets of ['first', 'last']) {
  test(`one transaction per record of a batch ends the loop and skips nothing: commitOffsets ${offsets}`, async (context) => {
    const { invoice, run, result } = setUp(context, ['abc'], { method: 'runBatches', offsets });
    const handler = async (records) => {
      for (const record of records) await invoice(record);
    };
    await assert.rejects(run(handler, STRICT), /used commitOffsets in a second transaction/);
    assert.deepEqual(result(), ['a', '', 0]);
  });
}

test("a timer's flush ends the loop, and the next loop gets its records again", async (context) => {
  const { world, consumer, invoice, run, result } = setUp(context, ['ab'], { until: 'forever' });
  const buffer = [];
  const flush = () => invoice(buffer.splice(0)).catch(() => undefined);
  await assert.rejects(
    run((record) => void (buffer.push(record) === 1 && world.sleep(1000).then(flush))),
    OUTSIDE_CALL,
  );
  assert.deepEqual(result(), ['', '', 0]);
  void consumer.run((record) => invoice(record));
  await world.brokers.pass(5000);
  assert.deepEqual(result(), ['ab', '', 2]);
});

for (const origin of ['a failed call', 'a returned call', 'no call']) {
  test(`a buffer is filled again after the aborted flush of a timer from ${origin}`, async (context) => {
    const { world, consumer, invoice, result } = setUp(context, ['ab'], { until: 'forever', offsets: 'last' });
    const buffer = [];
    // Only the offsets of a failed call abort without ending the loop, so the other flushes fail before them.
    const flush = () => invoice(buffer.splice(0), origin === 'a failed call' ? undefined : fail).catch(() => undefined);
    const start = onceAt('a', () => {
      if (origin !== 'no call') void world.sleep(3000).then(flush);
      if (origin === 'a failed call') fail();
    });
    if (origin === 'no call') void world.sleep(3000).then(flush);
    void consumer.run((record) => {
      start(record.value);
      buffer.push(record);
      return record.value === '.' && invoice(buffer.splice(0));
    });
    await world.brokers.pass(5000);
    world.logs.append(TOPIC, 0, ['.']);
    await world.brokers.pass(5000);
    assert.deepEqual(result(), ['ab.', '', 3]);
  });
}

test('a handler that never commits in a transaction gets no record again after a failure', async (context) => {
  const { producer, run, result } = setUp(context, ['abc']);
  const work = onceAt('b');
  await run(({ value }) =>
    producer.transaction(({ send }) => send({ topic: 'invoices', value }).then(() => work(value))),
  );
  assert.deepEqual(result(), ['abc', '', 0]);
});

test('the retries of a flush that always fails before its transaction run out across redeliveries', async (context) => {
  const { invoice, run, result } = setUp(context, ['a,b.']);
  const buffer = [];
  const handler = (record) => {
    if (record.value === ',' && buffer.splice(0).length > 0) fail();
    if (record.value !== ',') buffer.push(record);
    return record.value === '.' && invoice(buffer.splice(0));
  };
  await run(handler, DEAD_LETTERS);
  assert.deepEqual(result(), ['ab.', ',', 4]);
});

test('a filter that follows each abort with another transaction runs out of retries', async (context) => {
  const { invoice, run, result } = setUp(context, ['-!a']);
  await run((record) => record.value === '-' || invoice(record).catch(() => invoice({ value: '?' })), DEAD_LETTERS);
  assert.deepEqual(result(), ['a', '!', 3]);
});

test('the loop says why a caught abort does not skip a record that follows an uncommitted one', async (context) => {
  const { consumer, producer, invoice, run, result } = setUp(context, ['axxb'], { offsets: 'last' });
  const check = (value) => value === 'x' && fail();
  await assert.rejects(
    run((record) => invoice(record, check).catch(() => undefined)),
    { code: 'TRANSACTION_ABORTED', message: /caught the abort.*offset 2.*no price/, remedy: /inside the transaction/ },
  );
  assert.deepEqual(result(), ['a', '', 1]);

  await run(({ value }) =>
    producer.transaction(async (transaction) => {
      if (value !== 'x') await transaction.send({ topic: 'invoices', value });
      await transaction.commitOffsets(consumer);
    }),
  );
  assert.deepEqual(result(), ['ab', '', 4]);
});

test('a filter survives more than 100 records in a row that fail before their transaction', async (context) => {
  const { invoice, run, result } = setUp(context, [`a-${'x'.repeat(110)}b`]);
  await run((record) => record.value === '-' || (record.value === 'x' ? fail() : invoice(record)), STRICT);
  assert.deepEqual(result(), ['ab', 'x'.repeat(110), 113]);
});

describe('a filter whose lookups fail between its transactions', () => {
  const QUICK = { retryBackoffMs: 1, retryBackoffMaxMs: 1 };
  const TRANSIENT = { ...QUICK, classifyError: () => 'transient' };
  const STALLED = {
    code: 'TRANSACTION_ABORTED',
    message: /makes no progress.*delivered 10 times.*no price/,
    remedy: /Filter inside the transaction/,
  };

  /** Fails every other call for a record that `isFlaky` selects, so that each retry succeeds. */
  function flakyLookup(isFlaky: (record) => boolean) {
    let hasFailed = false;
    return (record) => {
      hasFailed = !hasFailed && isFlaky(record);
      if (hasFailed) fail();
    };
  }

  for (const [when, wrap] of [
    ['propagates', (work) => work],
    ['is caught', (work) => work.catch(() => undefined)],
    ['is replaced', (work) => work.catch(fail)],
  ]) {
    test(`ends the loop and skips nothing, if the abort ${when}`, async (context) => {
      const { invoice, run, result } = setUp(context, [`a${'-'.repeat(99)}b`]);
      let calls = 0;
      const filter = (record) => record.value === '-' || wrap(invoice(record));
      await assert.rejects(
        run((record) => (++calls % 47 === 0 ? fail() : filter(record)), { ...QUICK, ...DEAD_LETTERS }),
        STALLED,
      );
      assert.deepEqual(result(), ['a', '', 1]);
      await run(filter);
      assert.deepEqual(result(), ['ab', '', 101]);
    });
  }

  for (const concurrency of [1, 2]) {
    test(`ends the loop if the same two records keep failing, with a concurrency of ${concurrency}`, async (context) => {
      const { invoice, run } = setUp(context, ['-??a', '']);
      const lookUp = flakyLookup(({ value }) => value === '?');
      const handler = (record) => lookUp(record) ?? (record.value === 'a' && invoice(record));
      await assert.rejects(run(handler, { ...TRANSIENT, concurrency }), STALLED);
    });
  }

  for (const flaky of ['?', 'a']) {
    test(`keeps retrying the transient errors of the single record ${flaky}`, async (context) => {
      const { invoice, run, result } = setUp(context, ['-?-a']);
      let failures = 0;
      const lookUp = flakyLookup(({ value }) => value === flaky && failures++ < 30);
      await run((record) => lookUp(record) ?? (record.value === 'a' && invoice(record)), TRANSIENT);
      assert.deepEqual([failures, ...result()], [31, 'a', '', 4]);
    });
  }

  test('continues if a transaction commits between the redeliveries', async (context) => {
    const { invoice, run, result } = setUp(context, ['-?a'.repeat(30)]);
    const failed = new Set();
    const lookUp = flakyLookup(({ value, offset }) => value === '?' && !failed.has(offset) && !!failed.add(offset));
    await run((record) => lookUp(record) ?? (record.value === 'a' && invoice(record)), QUICK);
    assert.deepEqual(result(), ['a'.repeat(30), '', 90]);
  });
});

test("with concurrency, a failure redelivers no other partition's records", async (context) => {
  const { world, invoice, run, result } = setUp(context, ['-a', '+b']);
  const [seen, work] = [[], onceAt('a')];
  const handler = async (record) => {
    seen.push(record.value);
    if (record.value === 'b') await world.sleep(2000);
    if (/\w/.test(record.value)) await invoice(record, work);
  };
  await run(handler, { concurrency: 2 });
  assert.deepEqual([seen.toSorted().join(''), ...result()], ['+--aab', 'ab', '', 2, 2]);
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

for (const [when, settings, expected] of [
  ['after', { concurrency: 2 }, 'abc'],
  ['before', { retryBackoffMs: 3000 }, 'abcc'],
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
    assert.deepEqual([world.output.join(''), mails.join('')], ['x', expected]);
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

for (const [input, output, committed] of [
  ['axb', 'ab', 3],
  ['xb', 'b', 2],
  ['x', '', 0],
]) {
  test(`the transaction of a timed-out call cannot commit after a retry without one: ${input}`, async (context) => {
    const { world, consumer, invoice, result } = setUp(context, [input], { until: 'forever' });
    const timeOut = onceAt('x', () =>
      Promise.race([world.sleep(3000).then(() => invoice({ value: 'x' })), world.sleep(1000).then(fail)]),
    );
    void consumer.run((record) => (record.value === 'x' ? timeOut('x') : invoice(record)));
    await world.brokers.pass(5000);
    assert.deepEqual([...result(), consumer.health().ok], [output, '', committed, true]);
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

test('a transaction that encloses a loop can commit the offsets only after the loop', async (context) => {
  const { world, consumer, producer, result } = setUp(context, ['ab']);
  const enclose = (isInCall) =>
    producer.transaction(async ({ send, commitOffsets }) => {
      await consumer.run(({ value }) =>
        send({ topic: 'invoices', value }).then(() => isInCall && commitOffsets(consumer)),
      );
      await commitOffsets(consumer);
    });
  await assert.rejects(world.timeOf(enclose(true)), /must be part of a running call/);
  await world.timeOf(enclose(false));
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

test('with automatic commits, handlers that collide on a producer dead-letter nothing', async (context) => {
  const { invoice, run, result } = setUp(context, ['a', 'b'], { autoCommit: true });
  await assert.rejects(run(invoice, { ...STRICT, concurrency: 2 }));
  assert.deepEqual(result(), ['', '', 0, 0]);
});
