/** A record's way through the producer: admission, routing to a partition, its receipt, aborts, flush and close. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SluiceError } from '../../common/base/errors.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { recordBytes } from './producer-record.ts';
import { SimulatedProducer, watch } from './simulated-producer.test-support.ts';

const RECORD = { topic: 'orders', partition: 0, value: 'w' };
const RECORD_BYTES = recordBytes(RECORD);

test("a receipt has the record's timestamp, the time of the send, or the log append time", async () => {
  const sim = new SimulatedProducer();
  const nowMs = sim.clock.wallMs();
  for (const [timestamp, logAppendTimeMs, expected] of [
    [5n, -1, 5],
    [undefined, -1, nowMs],
    [5, 0, 0],
  ] as const) {
    sim.replies.push({ baseOffset: 3, logAppendTimeMs });
    const sent = watch(sim.producer.send({ ...RECORD, timestamp }));
    await sim.pass(0);
    assert.deepEqual(sent.value, { topic: 'orders', partition: 0, offset: 3, timestamp: expected });
  }
});

test('a record without a timestamp gets the current wall-clock time rather than a cached one', async () => {
  const sim = new SimulatedProducer();
  await sim.sendNow('a');
  sim.send('b', { timestamp: 1 });
  sim.clock.jumpWall(7);
  await sim.sendNow('c', { key: 'k', headers: [{ key: 'h', value: 'v' }] });
  const { timestamp, key, headers } = sim.batches[1]!.records[1]!;
  assert.deepEqual([timestamp, `${key}`, headers], [sim.clock.wallMs(), 'k', [{ key: 'h', value: Buffer.from('v') }]]);
});

test('a batch accepts records for lingerMs plus a tenth of deliveryTimeoutMs, regardless of their timestamps', async () => {
  const sim = new SimulatedProducer({ lingerMs: 5, deliveryTimeoutMs: 1000 });
  await sim.sendNow('a', { timestamp: 1 });
  sim.clock.jumpWall(105);
  await sim.sendNow('b', { timestamp: 1 });
  sim.clock.jumpWall(1);
  sim.send('c', { timestamp: 1 });
  await sim.pass(5);
  assert.deepEqual(sim.sent, ['ab', 'c']);
});

test('an exception in a delivery callback is uncaught, and does not affect other records', async (t) => {
  const uncaught: Error[] = [];
  process.setUncaughtExceptionCaptureCallback((error) => uncaught.push(error));
  t.after(() => process.setUncaughtExceptionCaptureCallback(null));
  const sim = new SimulatedProducer();
  sim.producer.write(RECORD, () => assert.fail('a bug'));
  await sim.sendNow('a');
  assert.deepEqual([uncaught.map(({ message }) => message), sim.outcomes], [['a bug'], { a: 1 }]);
});

test('a partitioner that throws or returns no partition fails the record, and frees its space', async () => {
  for (const [partitioner, code, cause] of [
    [() => assert.fail('a bug'), 'PARTITIONER_FAILED', /a bug/],
    [() => 0.5, 'PARTITIONER_FAILED', /0\.5, not a whole number/],
    [() => 3, 'UNKNOWN_TOPIC_OR_PARTITION', /undefined/],
  ] as const) {
    const sim = new SimulatedProducer({ partitioner });
    await sim.sendNow('a', { partition: undefined });
    assert.deepEqual(sim.outcomes, { a: code });
    assert.match(String(sim.errors['a']!.cause), cause);
    assert.throws(() => sim.producer.write({ topic: 'orders', value: 'b' }), { code });
    assert.deepEqual(sim.producer.totals, { acknowledgedRecords: 0, failedRecords: 1, bufferedBytes: 0 });
  }
});

test('the producer uses new partitions as soon as they appear in the metadata', async () => {
  const sim = new SimulatedProducer();
  await sim.sendNow('a');
  sim.elect(3, 0);
  await sim.cluster.fetchMetadata(['orders']);
  await sim.sendNow('b', { partition: 3 });
  sim.cluster.forgetTopic('orders');
  await sim.sendNow('c', { partition: 3 });
  assert.deepEqual(sim.outcomes, { a: 0, b: 0, c: 1 });
});

test('write() signals backpressure when the buffer is full, and throws above four times its capacity', async () => {
  const sim = new SimulatedProducer({ bufferBytes: 2 * RECORD_BYTES });
  const { producer } = sim;
  const hasSpace = Array.from({ length: 9 }, () => producer.write(RECORD));
  assert.equal(hasSpace.lastIndexOf(true), 0);
  assert.throws(() => producer.write(RECORD), { code: 'BUFFER_FULL', retriable: true });
  assert.deepEqual([producer.bufferedBytes, producer.bufferLimitBytes], [9 * RECORD_BYTES, 2 * RECORD_BYTES]);
  await sim.pass(0);
  assert.equal(producer.bufferedBytes, 0);
});

test('drained() sends lingering batches, and resolves when buffer space is free or rejects after maxBlockMs', async () => {
  const sim = new SimulatedProducer({ bufferBytes: 1, maxBlockMs: 100, lingerMs: 1000 });
  await sim.producer.drained();
  const reply = sim.holdReply();
  await sim.sendNow('a');
  const first = watch(sim.producer.drained());
  await sim.pass(100);
  const second = watch(sim.producer.drained());
  await reply();
  assert.deepEqual([sim.timeline, first.status, second.status], [['a@0'], 'BUFFER_FULL', 'resolved']);
});

test('a full buffer names missing metadata as its cause only until the metadata arrives', async () => {
  const sim = new SimulatedProducer({ bufferBytes: 1, maxBlockMs: 50 });
  const topics = sim.brokers.topics.splice(0);
  sim.replies.push('silence');
  sim.send('ab');
  await sim.pass(50);
  sim.brokers.topics.push(...topics);
  await sim.pass(50);
  sim.send('c');
  await sim.pass(50);
  assert.deepEqual(sim.outcomes, { b: 'BUFFER_FULL', c: 'BUFFER_FULL' });
  assert.equal((sim.errors['b']!.cause as SluiceError).code, 'UNKNOWN_TOPIC_OR_PARTITION');
  assert.equal(sim.errors['c']!.cause, undefined);
});

test('the wait for metadata counts toward the delivery timeout', async () => {
  const sim = new SimulatedProducer({ deliveryTimeoutMs: 150 });
  const topics = sim.brokers.topics.splice(0);
  sim.replies.push('silence');
  await sim.sendNow('a');
  sim.brokers.topics.push(...topics);
  await sim.pass(300);
  assert.deepEqual([sim.timeline, sim.settledMs], [['a@100'], { a: 150 }]);
});

for (const [retryBackoffMaxMs, toleranceMs] of [
  [20, 40],
  [1000, 100],
]) {
  test(`a metadata timeout also fails records that are within ${toleranceMs} ms of their own deadline`, async () => {
    const sim = new SimulatedProducer({}, { operationTimeoutMs: 400, retryBackoffMaxMs });
    sim.brokers.serve(metadata, () => 'silence');
    await sim.pass(1000);
    sim.send('a');
    await sim.pass(toleranceMs!);
    sim.send('b');
    await sim.pass(1);
    sim.send('c');
    await sim.pass(500);
    assert.deepEqual(sim.settledMs, { a: 1400, b: 1400, c: 1401 + toleranceMs! });
    assert.deepEqual(sim.producer.totals, { acknowledgedRecords: 0, failedRecords: 3, bufferedBytes: 0 });
  });
}

test('a missing topic fails all records that wait for it, and is looked up again for later ones', async () => {
  const sim = new SimulatedProducer({ createTopics: false });
  const topics = sim.brokers.topics.splice(0);
  sim.send('a');
  await sim.pass(200);
  sim.producer.write(RECORD);
  const flushed = watch(sim.producer.flush());
  await sim.pass(100);
  sim.brokers.topics.push(...topics);
  await sim.sendNow('b');
  assert.equal(flushed.status, 'UNKNOWN_TOPIC_OR_PARTITION');
  assert.deepEqual(sim.outcomes, { a: 'UNKNOWN_TOPIC_OR_PARTITION', b: 0 });
});

test('a record with an already aborted signal is not buffered', async () => {
  const sim = new SimulatedProducer();
  sim.send('a', { signal: AbortSignal.abort('too late') });
  assert.equal(sim.producer.bufferedBytes, 0);
  await sim.pass(0);
  assert.deepEqual([sim.outcomes, sim.errors['a']!.cause], [{ a: 'ABORTED' }, 'too late']);
});

test('an aborted record that waits for space or for metadata is never sent', async () => {
  const sim = new SimulatedProducer({ bufferBytes: 1 });
  const stop = new AbortController();
  sim.send('ab', { signal: stop.signal });
  stop.abort();
  await sim.sendNow('c', { signal: new AbortController().signal });
  assert.deepEqual([sim.sent, sim.outcomes], [['c'], { a: 'ABORTED', b: 'ABORTED', c: 0 }]);
});

test('aborting a send removes the record from its open batch, or reports that it may have been written', async () => {
  const sim = new SimulatedProducer({ lingerMs: 10 });
  const stop = new AbortController();
  const reply = sim.holdReply();
  sim.send('a', { signal: stop.signal });
  await sim.pass(10);
  sim.send('b', { signal: stop.signal });
  sim.send('c');
  await sim.sendNow('x', { signal: stop.signal, partition: 1 });
  stop.abort('enough');
  await reply();
  await sim.pass(10);
  assert.deepEqual([sim.sent, sim.outcomes], [['a', 'c'], { a: 'ABORTED', b: 'ABORTED', c: 1, x: 'ABORTED' }]);
  const warned = [...'abx'].filter((letter) => /may be written/.test(sim.errors[letter]!.message));
  assert.deepEqual([warned, sim.errors['a']!.cause, sim.producer.bufferedBytes], [['a'], 'enough', 0]);
});

test('flush() skips lingerMs only for earlier records, and waits for their acknowledgments', async () => {
  const sim = new SimulatedProducer({ lingerMs: 100 });
  const reply = sim.holdReply();
  await sim.sendNow('a');
  const flushed = watch(sim.producer.flush());
  await sim.pass(10);
  assert.equal(flushed.status, 'pending');
  await reply();
  sim.send('b');
  await sim.pass(100);
  assert.deepEqual([flushed.status, sim.timeline], ['resolved', ['a@0', 'b@110']]);
});

test('flush does not wait for space in a buffer that later records have filled', async () => {
  const sim = new SimulatedProducer({ bufferBytes: 1 });
  await sim.sendNow('a');
  sim.replies.push(0, 'silence');
  sim.producer.write(RECORD);
  const flushed = watch(sim.producer.flush());
  await sim.sendNow('b');
  assert.equal(flushed.status, 'resolved');
});

test('flush rejects once, with the first failure that no callback has received', async () => {
  const sim = new SimulatedProducer({ batchBytes: 0 });
  const flush = async () => {
    const flushed = watch(sim.producer.flush());
    await sim.pass(0);
    return flushed.status;
  };
  sim.replies.push(ErrorCode.INVALID_RECORD, ErrorCode.INVALID_TIMESTAMP, ErrorCode.MESSAGE_TOO_LARGE);
  sim.send('a');
  sim.send('b', { partition: 9 });
  sim.producer.write(RECORD);
  sim.producer.write(RECORD);
  assert.deepEqual([await flush(), await flush()], ['INVALID_TIMESTAMP', 'resolved']);
  sim.producer.reportWriteFailure(new SluiceError('UNSENDABLE_RECORD', 'first'));
  sim.producer.reportWriteFailure(new SluiceError('UNEXPECTED', 'second'));
  assert.equal(await flush(), 'UNSENDABLE_RECORD');
});

test('every flush that was waiting when a record failed rejects, and a later one does not', async () => {
  const sim = new SimulatedProducer();
  const schema = Promise.withResolvers<void>();
  sim.replies.push(ErrorCode.INVALID_TIMESTAMP);
  sim.producer.write(RECORD);
  const flushes = [undefined, undefined, schema.promise].map((deferred) => watch(sim.producer.flush(deferred)));
  await sim.pass(0);
  flushes.push(watch(sim.producer.flush()));
  await sim.pass(0);
  // The flush that is still waiting must not swallow this failure.
  sim.producer.reportWriteFailure(new SluiceError('UNEXPECTED', 'newer'));
  schema.resolve();
  await sim.pass(0);
  flushes.push(watch(sim.producer.flush()));
  await sim.pass(0);
  const statuses = flushes.map(({ status }) => status);
  assert.deepEqual(statuses, [...Array(3).fill('INVALID_TIMESTAMP'), 'resolved', 'UNEXPECTED']);
});

test('disposing of a producer sends its records, rejects further ones, and leaves no timer', async () => {
  const sim = new SimulatedProducer({ lingerMs: 100 });
  await sim.sendNow('a');
  const closed = watch(sim.producer[Symbol.asyncDispose]());
  await sim.sendNow('b');
  assert.deepEqual([closed.status, sim.outcomes], ['resolved', { a: 0, b: 'CLIENT_CLOSED' }]);
  assert.equal(sim.clock.nextMs, undefined);
});

test('a close that finishes in time leaves no timer, and a second close does nothing', async () => {
  const sim = new SimulatedProducer();
  await sim.producer.close({ timeoutMs: 1000 });
  assert.equal(sim.clock.nextMs, undefined);
  sim.producer.reportWriteFailure(new SluiceError('UNEXPECTED', 'too late'));
  await sim.producer.close();
});

test('close() fails all pending records after its timeout, at every stage of sending', async () => {
  const sim = new SimulatedProducer({ bufferBytes: 4 * RECORD_BYTES, batchBytes: 0 });
  sim.replies.push('silence');
  await sim.sendNow('ab');
  sim.send('xy', { topic: 'missing' });
  sim.send('c');
  const closed = watch(sim.producer.close({ timeoutMs: 50 }));
  await sim.pass(50);
  assert.deepEqual([closed.status, sim.sent], ['resolved', ['a']]);
  for (const letter of 'abcxy') assert.match(sim.errors[letter]!.message, /within 50 ms of closing/);
});

test('a producer without a transactionalId has no transactions', () => {
  assert.throws(() => new SimulatedProducer().producer.transactions, {
    code: 'NO_TRANSACTION',
    remedy: /transactionalId/,
  });
});
