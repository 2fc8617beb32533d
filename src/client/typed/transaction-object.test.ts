import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Transaction } from './producer.ts';
import { TOPIC } from './simulated-consumers.test-support.ts';
import { SimulatedService } from './simulated-service.test-support.ts';

const record = { topic: 'invoices', value: 'stray' };
const ENDED = { code: 'NO_TRANSACTION', message: /already ended/ };

function setUp(context, values: string) {
  const world = new SimulatedService(1, { warn: () => undefined });
  if (values !== '') world.logs.append(TOPIC, 0, [...values]);
  const consumer = world.consumer({ autoCommit: false });
  context.after(() => world.timeOf(consumer.close()));
  return { world, consumer, producer: world.producer() };
}

async function assertCannotSend(sender, error): Promise<void> {
  await assert.rejects(sender.send(record), error);
  await assert.rejects(sender.sendAll([record]), error);
  assert.throws(() => sender.write(record), error);
}

test("a transactional producer's own methods never send, and leave the open transaction intact", async (context) => {
  const { world, producer } = setUp(context, '');
  const error = { code: 'NO_TRANSACTION', remedy: /^Call transaction\.(send|sendAll|write) on the object/ };
  await assertCannotSend(producer, error);
  await world.timeOf(
    producer.transaction(async (transaction) => {
      await assertCannotSend(producer, error);
      await transaction.send({ topic: 'invoices', value: 'a' });
    }),
  );
  assert.deepEqual(world.output, ['a']);
});

test('the object of a transaction that has ended cannot write into the next one', async (context) => {
  const { world, consumer, producer } = setUp(context, '');
  let ended: Transaction<string, string>;
  await world.timeOf(
    producer.transaction((transaction) => {
      ended = transaction;
    }),
  );
  await assertCannotSend(ended, ENDED);
  await world.timeOf(
    producer.transaction(async () => {
      await assertCannotSend(ended, ENDED);
      await assert.rejects(ended.commitOffsets(consumer), ENDED);
    }),
  );
  assert.deepEqual(world.output, []);
});

test('each transaction of process has its own object', async (context) => {
  const { world, consumer, producer } = setUp(context, 'a');
  let first: Transaction<string, string>;
  const processing = producer.process(consumer, async (batch, transaction) => {
    first ??= transaction;
    if (first !== transaction) await assertCannotSend(first, ENDED);
    for (const { value } of batch) transaction.write({ topic: 'invoices', value });
  });
  await world.brokers.pass(2000);
  world.logs.append(TOPIC, 0, ['b']);
  await world.brokers.pass(2000);
  await world.timeOf(consumer.close().then(() => processing));
  assert.deepEqual(world.output, ['a', 'b']);
});

test('process initializes its producer before the first batch, and again if that fails', async (context) => {
  const { world, consumer, producer } = setUp(context, '');
  world.failures.init.push(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
  void producer.process(consumer, (_, transaction) => transaction.write({ topic: 'invoices', value: 'a' }));
  await world.brokers.pass(2000);
  assert.deepEqual(world.failures.init, []);
  world.logs.append(TOPIC, 0, ['a']);
  await world.brokers.pass(2000);
  assert.deepEqual(world.output, ['a']);
});

test('a handler that calls producer.send in its transaction stops the loop without dead letters', async (context) => {
  const { world, consumer, producer } = setUp(context, 'ab');
  const running = consumer.run(() => producer.transaction(() => producer.send(record)), { deadLetterTopic: 'failed' });
  await assert.rejects(world.timeOf(running), { code: 'NO_TRANSACTION' });
  assert.deepEqual([world.deadLetters, world.committed(0)], [[], 0]);
});
