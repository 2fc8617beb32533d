import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SluiceError } from '../../common/base/errors.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import { watch } from './simulated-producer.test-support.ts';
import { SimulatedTransactions } from './simulated-transactions.test-support.ts';

const { INVALID_PRODUCER_EPOCH, INVALID_RECORD, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER } = ErrorCode;

const causeOf = (error: SluiceError | undefined) => (error!.cause as SluiceError).code;

test('a transaction commits after its records are acknowledged, and resolves with the result', async () => {
  const sim = new SimulatedTransactions({ lingerMs: 1000 });
  const consumer = sim.consumer();
  const reply = sim.holdReply();
  const result = await sim.transact(async () => {
    sim.send('a');
    await sim.transactions.commitOffsets(consumer);
    return 'done';
  });
  await sim.sendNow('b');
  assert.deepEqual([sim.steps, sim.outcomes], [['init', 'offsets'], { b: 'NO_TRANSACTION' }]);
  await reply();
  assert.deepEqual([sim.steps.at(-1), result.value, sim.batches[0]!.isTransactional], ['commit', 'done', true]);
  await sim.transact(() => undefined);
  assert.deepEqual(consumer.told, ['committed']);
});

test('an empty transaction sends nothing to the coordinator', async () => {
  const sim = new SimulatedTransactions();
  const consumer = sim.consumer([]);
  await sim.transact(() => sim.send('a'));
  await sim.transact(() => sim.transactions.commitOffsets(consumer));
  await sim.transact(() => assert.fail());
  assert.deepEqual([sim.steps, consumer.told], [['init', 'commit'], ['committed']]);
});

test('records and offsets need an open transaction, and only one can be open', async () => {
  const sim = new SimulatedTransactions();
  const { transactions } = sim;
  const noTransaction = { code: 'NO_TRANSACTION', remedy: /transaction\(\)/ };
  assert.throws(() => sim.producer.write({ topic: 'orders', value: 'a' }), noTransaction);
  await assert.rejects(transactions.commitOffsets(sim.consumer()), noTransaction);
  const begun = transactions.begin();
  await assert.rejects(transactions.commitOffsetsOrFail(sim.consumer()), noTransaction);
  await assert.rejects(transactions.begin(), { code: 'TRANSACTION_IN_PROGRESS', remedy: /another producer/ });
  assert.equal(transactions.isOpen, false);
  await begun;
  assert.equal(transactions.isOpen, true);
});

test('an exception aborts after the batches in flight, drops the others, and rewinds the consumer', async () => {
  const sim = new SimulatedTransactions();
  const consumer = sim.consumer();
  const reply = sim.holdReply();
  const bug = new Error('a bug');
  const result = await sim.transact(async () => {
    await sim.transactions.commitOffsets(consumer);
    sim.send('a');
    await new Promise<void>((resolve) => sim.clock.after(1, resolve));
    sim.send('b');
    throw bug;
  }, 1);
  await sim.sendNow('c');
  assert.deepEqual([sim.steps, sim.outcomes], [['init', 'offsets'], { b: 'ABORTED', c: 'NO_TRANSACTION' }]);
  await reply();
  assert.deepEqual([result.error, sim.errors['b']!.cause, consumer.told], [bug, bug, ['rewind']]);
  await sim.transact(() => sim.send('d'));
  assert.deepEqual(sim.steps.slice(2), ['abort', 'init', 'commit']);
  assert.deepEqual(sim.sequences, ['a 0/1/0', 'd 0/3/0']);
});

for (const [reply, retriable] of [
  [{ errorCode: INVALID_RECORD, recordErrors: [{ batchIndex: 0 }] }, false],
  [{ errorCode: NOT_ENOUGH_REPLICAS }, true],
  [{ errorCode: OUT_OF_ORDER_SEQUENCE_NUMBER }, true],
  [{ errorCode: ErrorCode.TRANSACTION_ABORTABLE }, true],
] as const) {
  const code = errorName(reply.errorCode);
  test(`a batch that fails with ${code} aborts the whole transaction, and the next one can commit`, async () => {
    const sim = new SimulatedTransactions({
      retries: reply.errorCode === NOT_ENOUGH_REPLICAS ? 0 : 5,
      batchBytes: 200,
    });
    sim.replies.push(reply);
    const { error } = await sim.transact(() => {
      sim.send('ab');
      sim.send('c', { bytes: 200 });
    });
    assert.deepEqual([error!.code, error!.retriable, causeOf(error)], ['TRANSACTION_ABORTED', retriable, code]);
    assert.match(error!.remedy!, retriable ? /again/ : /Give records a key/);
    assert.deepEqual([sim.sent, sim.outcomes], [['ab'], { a: code, b: code, c: code }]);
    await sim.transact(() => sim.send('d'));
    assert.deepEqual(sim.steps, ['init', 'abort', 'init', 'commit']);
  });
}

test('a sequence error behind a retried batch does not abort the transaction', async () => {
  const sim = new SimulatedTransactions({ batchBytes: 0 });
  sim.replies.push(0, NOT_ENOUGH_REPLICAS, OUT_OF_ORDER_SEQUENCE_NUMBER);
  const { status } = await sim.transact(() => sim.send('abc'), 100);
  assert.deepEqual([status, sim.outcomes], ['resolved', { a: 0, b: 1, c: 2 }]);
});

test('after a failed batch, the transaction sends nothing more', async () => {
  const sim = new SimulatedTransactions();
  await sim.transactions.begin();
  sim.replies.push(INVALID_RECORD);
  await sim.sendNow('a');
  await sim.sendNow('b');
  assert.deepEqual([sim.sent, sim.steps], [['a'], ['init']]);
});

for (const isAwaited of [true, false]) {
  test(`a record that follows a failed batch fails at once, ${isAwaited ? 'if' : 'even if not'} awaited`, async () => {
    const sim = new SimulatedTransactions();
    sim.replies.push(INVALID_RECORD);
    const { error } = await sim.transact(async () => {
      await sim.producer.send({ topic: 'orders', value: 'a' }).catch(() => undefined);
      // It reaches its queue only once the metadata of its topic has arrived.
      sim.send('b', { topic: 'payments' });
      if (isAwaited) await sim.producer.send({ topic: 'orders', value: 'c' });
    });
    assert.deepEqual([error?.code, sim.outcomes], ['TRANSACTION_ABORTED', { b: 'INVALID_RECORD' }]);
    await sim.transact(() => sim.send('d'));
    assert.deepEqual([sim.sent, sim.steps.at(-1)], [['a', 'd'], 'commit']);
  });
}

test('a batch that needs a retry after another batch has failed does not delay the abort', async () => {
  const sim = new SimulatedTransactions();
  const [first, second] = [sim.holdReply(), sim.holdReply()];
  const result = await sim.transact(() => {
    sim.send('a');
    sim.send('b', { partition: 2 });
  });
  await first(INVALID_RECORD);
  await second(NOT_ENOUGH_REPLICAS);
  assert.deepEqual(
    [result.status, sim.outcomes],
    ['TRANSACTION_ABORTED', { a: 'INVALID_RECORD', b: 'INVALID_RECORD' }],
  );
});

test('the abort error reports the first failed record, not the follow-on errors', async () => {
  const sim = new SimulatedTransactions();
  sim.replies.push(INVALID_RECORD);
  const { error } = await sim.transact(async () => {
    await sim.producer.send({ topic: 'orders', partition: 9, value: 'x' }).catch(() => undefined);
    await sim.producer.send({ topic: 'orders', value: 'y' });
  });
  assert.deepEqual([error!.code, causeOf(error)], ['TRANSACTION_ABORTED', 'UNKNOWN_TOPIC_OR_PARTITION']);
});

for (const [code, tookMs, message] of [
  [INVALID_PRODUCER_EPOCH, 100, /longer than transactionTimeoutMs \(100 ms\)/],
  [INVALID_PRODUCER_EPOCH, 99, /aborted: orders-0/],
  [ErrorCode.INVALID_TXN_STATE, 100, /aborted: orders-0/],
] as const) {
  test(`${errorName(code)} after ${tookMs} ms with transactionTimeoutMs 100 reports ${message.test('aborted: orders-0') ? 'no' : 'a'} transaction timeout`, async () => {
    const sim = new SimulatedTransactions({ transactionTimeoutMs: 100 });
    const reply = sim.holdReply();
    await sim.pass(1000);
    const result = await sim.transact(() => sim.send('a'), tookMs);
    await reply(code);
    assert.match(result.error!.message, message);
    assert.deepEqual([result.error!.retriable, causeOf(result.error)], [true, errorName(code)]);
  });
}

test('a stale epoch is reported as PRODUCER_FENCED if another producer has taken over', async () => {
  const sim = new SimulatedTransactions();
  sim.replies.push(INVALID_PRODUCER_EPOCH);
  sim.failures.abort = [ErrorCode.PRODUCER_FENCED];
  sim.failures.init = [0, ErrorCode.PRODUCER_FENCED, ErrorCode.PRODUCER_FENCED];
  assert.equal((await sim.transact(() => sim.send('a'))).status, 'PRODUCER_FENCED');
  assert.equal((await sim.transact(() => assert.fail())).status, 'PRODUCER_FENCED');
  assert.equal(sim.transactions.whenIdle(), undefined);
});

for (const [code, status] of [
  [ErrorCode.INVALID_TXN_STATE, 'TRANSACTION_ABORTED'],
  [ErrorCode.TRANSACTION_ABORTABLE, 'TRANSACTION_ABORTED'],
  [ErrorCode.PRODUCER_FENCED, 'PRODUCER_FENCED'],
  [INVALID_PRODUCER_EPOCH, 'PRODUCER_FENCED'],
  [ErrorCode.UNKNOWN_SERVER_ERROR, 'TRANSACTION_OUTCOME_UNKNOWN'],
] as const) {
  test(`a commit that fails with ${errorName(code)} rejects with ${status}`, async () => {
    const sim = new SimulatedTransactions();
    const consumer = sim.consumer();
    sim.failures.commit = [code];
    const { error } = await sim.transact(() => sim.transactions.commitOffsets(consumer));
    assert.deepEqual([error!.code, consumer.told], [status, ['unknown']]);
    assert.ok(error!.remedy);
    await sim.transact(() => sim.send('a'));
    // The abort shows that the ID has not expired since, so the coordinator can still tell a timeout from fencing.
    const probe = status === 'PRODUCER_FENCED' ? ['abort'] : [];
    assert.deepEqual(sim.steps, ['init', 'offsets', 'commit', ...probe, 'init', 'commit']);
  });
}

for (const [method, status, end] of [
  ['commitOffsets', 'resolved', 'commit'],
  ['commitOffsetsOrFail', 'TRANSACTION_ABORTED', 'abort'],
] as const) {
  test(`if the application ignores a failure of ${method}, the transaction ends with ${end}`, async () => {
    const sim = new SimulatedTransactions();
    sim.failures.offsets = [ErrorCode.ILLEGAL_GENERATION];
    const result = await sim.transact(() =>
      assert.rejects(sim.transactions[method](sim.consumer()), { code: 'ILLEGAL_GENERATION' }),
    );
    assert.deepEqual([result.status, sim.steps.at(-1)], [status, end]);
  });
}

test('a transaction accepts more input only while it is recent, committable, has no offsets and is not being awaited', async () => {
  for (const stop of [
    (sim: SimulatedTransactions) => sim.pass(1),
    (sim: SimulatedTransactions) => sim.sendNow('a', { partition: 9 }),
    (sim: SimulatedTransactions) => sim.transactions.commitOffsets(sim.consumer([])),
    (sim: SimulatedTransactions) => void sim.transactions.whenIdle(),
    (sim: SimulatedTransactions) => sim.transactions.commit(),
  ]) {
    const sim = new SimulatedTransactions();
    await sim.pass(1000);
    await sim.transactions.begin();
    await sim.pass(99);
    assert.equal(sim.transactions.takesInput(100), true);
    await stop(sim);
    assert.equal(sim.transactions.takesInput(100), false, String(stop));
  }
});

test('abandon() aborts the open transaction once, and later sends, commits and begins are rejected', async () => {
  const sim = new SimulatedTransactions();
  const { transactions } = sim;
  await transactions.begin();
  await sim.sendNow('a');
  const idle = watch(transactions.whenIdle()!);
  transactions.abandon();
  await sim.sendNow('b');
  await assert.rejects(transactions.commit(), { code: 'TRANSACTION_ABORTED', message: /closed/ });
  await transactions.abort();
  await assert.rejects(transactions.begin(), { code: 'CLIENT_CLOSED' });
  assert.deepEqual([idle.status, sim.outcomes['b'], sim.steps], ['resolved', 'CLIENT_CLOSED', ['init', 'abort']]);
});

test('abandon() rejects a pending begin(), but lets an in-progress commit finish', async () => {
  const beginning = new SimulatedTransactions();
  const begun = beginning.transactions.begin();
  beginning.transactions.abandon();
  await assert.rejects(begun, { code: 'CLIENT_CLOSED' });

  const sim = new SimulatedTransactions();
  const reply = sim.holdReply();
  const result = await sim.transact(() => sim.send('a'));
  sim.transactions.abandon();
  await reply();
  assert.deepEqual([result.status, sim.steps], ['resolved', ['init', 'commit']]);
});
