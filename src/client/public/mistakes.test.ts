/** Mistakes that the client reports before it connects. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as v from 'valibot';
import { z } from 'zod';
import { json } from '../base/serializers.ts';
import { Client } from './client.ts';

const connect = (): Client => new Client({ brokers: '127.0.0.1:1' });
const PLACE = { topic: 'orders', part: 'value' } as const;

test("add rejects BullMQ's argument order, but accepts the third argument that map and forEach pass", async () => {
  const client = connect();
  const add = client.queue('mails').add as (...all: unknown[]) => Promise<unknown>;
  await client.close();
  const refused = { code: 'INVALID_ARGUMENT', remedy: /add\(data, / };
  await assert.rejects(add('welcome', { id: 'u1', name: 'Ada' }, { delay: 60_000 }), refused);
  for (const third of [['welcome'], new Map(), undefined])
    await assert.rejects(add('welcome', {}, third), { code: 'CLIENT_CLOSED' });
});

test('queue calls fail with CLIENT_CLOSED, whether the queue was created before or after the client closed', async () => {
  const client = connect();
  const old = client.queue('mails');
  await Promise.all([old.close(), client.close()]);
  const closed = { code: 'CLIENT_CLOSED', remedy: 'Create a new client.' };
  for (const queue of [old, client.queue('mails')]) {
    for (const call of [() => queue.add(1), () => queue.counts(), () => queue.process(() => 1)])
      await assert.rejects(call, closed);
  }
});

test('close() with an unknown option closes a producer, consumer, queue or client, and then rejects', async () => {
  const client = connect();
  const [producer, consumer, queue] = [client.producer(), client.consumer(), client.queue('mails')];
  const unknown = { code: 'INVALID_OPTION', message: /^unknown option/ };
  await assert.rejects(producer.close({ timeOutMs: 5 } as never), unknown);
  await assert.rejects(producer.send({ topic: 'orders', value: 'a' }), { code: /CLOSED/ });
  await assert.rejects(consumer.close({ timeoutMS: 5 } as never), unknown);
  assert.equal(consumer.health().state, 'closed');
  await assert.rejects(queue.close({ force: true } as never), unknown);
  assert.equal(queue.health().state, 'closed');
  await assert.rejects(client.close({ timeout: 5 } as never), { ...unknown, remedy: /timeoutMs/ });
  await assert.rejects(client.queue('other').add(1), { code: 'CLIENT_CLOSED' });
});

test('passing a schema as a serializer suggests json(Schema)', async () => {
  await using client = connect();
  const options = { value: z.object({}) } as never;
  const refused = { code: 'INVALID_OPTION', message: /json\(Schema\)/ };
  assert.throws(() => client.producer(options), refused);
  assert.throws(() => client.consumer(options), refused);
  await assert.rejects(client.queue('mails', options).add({}), refused);
});

test('json() rejects a value that the schema would replace with its fallback after deserialization', () => {
  const due = new Date('2030-01-01');
  const schemas = [
    z.object({ due: z.date().catch(new Date(0)) }),
    z.object({ due: z.date() }).nullable().catch(null),
    v.object({ due: v.fallback(v.date(), new Date(0)) }),
  ];
  for (const schema of schemas)
    assert.throws(() => json(schema).serialize({ due }, PLACE), /\$\.due: .*z\.coerce\.date/);
  for (const kept of [z.coerce.date().catch(new Date(0)), z.unknown()]) {
    const schema = z.object({ due: kept, id: z.number().default(Math.random) });
    assert.equal(json(schema).serialize({ due }, PLACE), JSON.stringify({ due }));
  }
});

test('a producer rejects a misspelled field, and Headers or a Map as headers', async () => {
  await using client = connect();
  const record = { topic: 'orders', value: 'a' };
  const producer = client.producer();
  await assert.rejects(producer.sendAll([record, { ...record, Key: 'a' } as never]), /did you mean key/);
  for (const headers of [new Headers({ a: 'b' }), new Map([['a', 'b']])] as never[]) {
    const message = /headers must be an object or a list, not a (Headers|Map) object/;
    assert.throws(() => producer.write({ ...record, headers }), { code: 'INVALID_ARGUMENT', message });
  }
});
