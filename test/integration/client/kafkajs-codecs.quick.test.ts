/** Codecs that a program registers in `CompressionCodecs` replace the built-in ones. */
import assert from 'node:assert/strict';
import { after, afterEach, test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { CompressionCodecs, CompressionTypes, Kafka, logLevel } from '../../../src/client/kafkajs/index.ts';
import { startBroker } from '../../../src/testing/embedded.ts';

const { GZIP } = CompressionTypes;
const builtIn = CompressionCodecs[GZIP];
const broker = await startBroker();
const kafka = new Kafka({ brokers: [broker.bootstrapServers], logLevel: logLevel.NOTHING, connectionTimeout: 30_000 });
const producer = kafka.producer({ idempotent: true });
await producer.connect();
afterEach(() => {
  CompressionCodecs[GZIP] = builtIn;
});
after(async () => {
  await producer.disconnect();
  await broker.close();
});

const send = (topic: string, value: string) => producer.send({ topic, compression: GZIP, messages: [{ value }] });

async function read(topic: string, count: number): Promise<string[]> {
  const consumer = kafka.consumer({ groupId: topic, retry: { retries: 0 } });
  await consumer.subscribe({ topic, fromBeginning: true });
  const values: string[] = [];
  return new Promise<string[]>((resolve, reject) => {
    consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error));
    const eachMessage = async ({ message }: { message: { value: Buffer | null } }): Promise<void> => {
      if (values.push(String(message.value)) === count) resolve(values);
    };
    consumer.run({ eachMessage }).catch(reject);
  }).finally(() => consumer.disconnect());
}

test('a registered codec compresses and decompresses, and a slow call does not change the order', async () => {
  await send('ordered', 'built in');
  const calls: string[] = [];
  let second: Promise<unknown> | undefined;
  let release = (): void => undefined;
  CompressionCodecs[GZIP] = () => ({
    compress: async ({ buffer }: { buffer: Buffer }) => {
      if (calls.push('compress') === 1) {
        second = send('ordered', 'second');
        await new Promise<void>((resolve) => {
          release = resolve;
        });
      } else setImmediate(release);
      return gzipSync(buffer);
    },
    decompress: async (block: Buffer) => {
      calls.push('decompress');
      return gunzipSync(block);
    },
  });
  await send('ordered', 'first');
  await second;
  assert.deepEqual(await read('ordered', 3), ['built in', 'first', 'second']);
  assert.deepEqual(calls, ['compress', 'compress', 'decompress', 'decompress', 'decompress']);
});

test('a failure in a registered codec is reported, and the producer continues', async () => {
  await send('failing', 'before');
  const fail = () => Promise.reject(new Error('no key'));
  CompressionCodecs[GZIP] = () => ({ compress: fail, decompress: fail });
  await assert.rejects(send('failing', 'lost'), /the registered gzip codec cannot compress a batch: no key/);
  await assert.rejects(read('failing', 1), /the registered gzip codec cannot decompress a batch: no key/);
  CompressionCodecs[GZIP] = builtIn;
  await send('failing', 'after');
  assert.deepEqual(await read('failing', 2), ['before', 'after']);
});
