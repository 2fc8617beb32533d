import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client, startBroker, string } from '../../../src/index.ts';

const LATIN1 = Buffer.from('Zo\xeb', 'latin1');

test('string rejects invalid UTF-8 of any length when reading, and a lone surrogate in a key when writing', async () => {
  await using broker = await startBroker({ topics: ['names'] });
  await using client = new Client({ brokers: broker.bootstrapServers });
  const producer = client.producer({ key: string, value: string });
  const record = { topic: 'names', partition: 0 };
  await assert.rejects(producer.send({ ...record, key: '\ud800', value: 'a' }), { code: 'SERIALIZATION_FAILED' });
  await assert.rejects(client.producer().send({ ...record, key: 'a\udc00', value: 'a' }), /key .* lone surrogate/);
  await producer.send({ ...record, key: '\ufffd', value: '\ud800' });
  await client.producer().send({ ...record, key: LATIN1, value: Buffer.concat([Buffer.alloc(1000), LATIN1]) });

  const consumer = client.consumer({ topics: ['names'], until: 'end', key: string, value: string });
  const [valid, invalid] = await Array.fromAsync(consumer);
  assert.deepEqual([valid.key, valid.value], ['\ufffd', '\ufffd']);
  const failure = { code: 'DESERIALIZATION_FAILED', message: /not valid UTF-8.*bytes\.toString\(\)/ };
  assert.throws(() => invalid.key, failure);
  assert.throws(() => invalid.value, failure);
  assert.equal((await broker.records('names'))[1].key, 'Zo\ufffd');
});

test('a queue replaces invalid text in keys and values', async () => {
  await using broker = await startBroker();
  await using client = new Client({ brokers: broker.bootstrapServers });
  await client.queue('names', { value: { ...string, serialize: () => LATIN1 } }).add('', { key: '\ud800' });
  const { promise, resolve } = Promise.withResolvers();
  void client.queue('names', { value: string }).process(({ key, value }) => resolve([key, value]));
  assert.deepEqual(await promise, ['\ufffd', 'Zo\ufffd']);
});
