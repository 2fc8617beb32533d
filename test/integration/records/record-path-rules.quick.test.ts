/** Rules of Produce and Fetch that only show in particular sequences of requests. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { connect } from '../../../src/common/network/channel.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { Client } from '../../../src/index.ts';
import { MAX_STEPS } from '../../../src/server/system/scheduling/turn-budget.ts';
import { batchOf } from '../../harness/protocol/partition-io.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const topic = 'orders';

async function start(context: TestContext) {
  const broker = await startTestBroker();
  const address = { host: 'localhost', port: broker.port };
  const client = new Client({ brokers: `localhost:${broker.port}` });
  const channel = await connect({ ...address, clientId: 'test', requestTimeoutMs: 60_000 }, { clock: systemClock });
  context.after(async () => {
    await Promise.all([client.close(), channel.close()]);
    await broker[Symbol.asyncDispose]();
  });
  const write = async (records: Buffer): Promise<number> => {
    const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }];
    const { responses } = await channel.request(produce, 9, { acks: -1, timeoutMs: 60_000, topicData });
    return responses[0]!.partitionResponses[0]!.errorCode;
  };
  /** Returns the size of the records. Rejects if the broker waits to the end. */
  const read = async (fetchOffset: number, minBytes: number): Promise<number> => {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: minBytes }] }];
    const body = { maxWaitMs: 120_000, minBytes, isolationLevel: 1, topics, forgottenTopicsData: [] };
    return (await channel.request(fetch, 11, body)).responses[0]!.partitions[0]!.records!.length;
  };
  return { client, channel, write, read };
}

test('a batch rejected before its topic existed is not overtaken by the next one, and a recreated topic accepts any sequence', async (context) => {
  const { client, write } = await start(context);
  const send = (baseSequence: number) => write(batchOf(['a'], { producerId: 7, producerEpoch: 0, baseSequence }));
  assert.equal(await send(0), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  await client.admin().createTopic({ name: topic });
  assert.equal(await write(batchOf(['of another producer'])), ErrorCode.NONE);
  assert.deepEqual([await send(1), await send(0), await send(1)], [ErrorCode.NOT_LEADER_OR_FOLLOWER, 0, 0]);
  await client.admin().deleteTopics([topic]);
  await client.admin().createTopic({ name: topic });
  assert.equal(await send(2), ErrorCode.NONE);
});

test('fetch.min.bytes does not delay a reader with a backlog, or at the end of an older segment', async (context) => {
  const { client, write, read } = await start(context);
  await client.admin().createTopic({ name: topic, configs: { 'segment.bytes': '1048576' } });
  for (let count = 0; count < 15; count++) await write(batchOf(['x'.repeat(100_000)]));
  for (const offset of [9, 10]) assert.ok((await read(offset, 250_000)) < 250_000);
});

test('fetch.min.bytes counts the records that a commit makes readable', async (context) => {
  const { client, read } = await start(context);
  await client.admin().createTopic({ name: topic });
  const producer = client.producer({ transactionalId: 'writer' });
  const waiting = read(0, 1000);
  await producer.transaction(({ send }) => send({ topic, value: 'x'.repeat(5000) }));
  assert.ok((await waiting) > 1000);
});

test('a Produce request with very many batches does not block other clients, and its connection stays in order', async (context) => {
  const { client, channel, write } = await start(context);
  for (const name of [topic, 'second']) await client.admin().createTopic({ name });
  const producer = client.producer({ lingerMs: 0 });
  await producer.send({ topic, value: 'first' });
  const count = 10 * MAX_STEPS;
  const entry = (index: number, baseSequence: number) => ({
    index,
    records: batchOf(['a'], { producerId: 7, producerEpoch: 0, baseSequence }),
  });
  const topicData = [
    { name: topic, partitionData: Array.from({ length: count }, (_, sequence) => entry(0, sequence)) },
    { name: 'second', partitionData: [entry(1, 0), entry(0, 0)] },
  ];
  let isDone = false;
  const wide = channel.request(produce, 9, { acks: -1, timeoutMs: 60_000, topicData }).finally(() => {
    isDone = true;
  });
  const next = write(entry(0, count).records);
  while (!isDone) await producer.send({ topic, value: 'other' });
  const [first, second] = (await wide).responses.map(({ partitionResponses }) => partitionResponses);
  assert.deepEqual(
    first!.map(({ errorCode }) => errorCode),
    new Array(count).fill(ErrorCode.NONE),
  );
  assert.ok(
    Number(first!.at(-1)!.baseOffset) - Number(first![0]!.baseOffset) >= count,
    'no other record is in between',
  );
  assert.deepEqual(
    second!.map(({ errorCode }) => errorCode),
    [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.NONE],
  );
  assert.equal(await next, ErrorCode.NONE);
});
