/** Produce requests whose transactional batches do not all come from one producer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { batchOf, fetchFrom, type Produced } from '../../harness/protocol/partition-io.ts';
import type { Body, TestConnection } from '../../harness/protocol/test-connection.ts';
import { makeTopic, startTestBroker } from '../../harness/sluice/test-broker.ts';

interface Producer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

const TOPIC = 'orders';
const VERSION_THAT_ADDS_PARTITIONS = 12;
const CONFIG = { 'transaction.state.log.num.partitions': '1' };
const REJECTED = [ErrorCode.INVALID_PRODUCER_ID_MAPPING, ErrorCode.INVALID_PRODUCER_ID_MAPPING];

async function initProducer(connection: TestConnection, transactionalId: string): Promise<Producer> {
  let response: Body = {};
  await until(async () => {
    await connection.request(findCoordinator, 3, { key: transactionalId, keyType: 1 });
    response = await connection.request(initProducerId, 4, { transactionalId, transactionTimeoutMs: 900_000 });
    return response['errorCode'] === ErrorCode.NONE;
  }, 'the producer has an id');
  return { producerId: response['producerId'] as number, producerEpoch: response['producerEpoch'] as number };
}

/** Writes a batch of each producer to the partition with its key, and returns the error codes. */
async function write(
  connection: TestConnection,
  transactionalId: string,
  producers: Readonly<Record<number, Producer>>,
  baseSequence = 0,
): Promise<number[]> {
  const partitionData = Object.entries(producers).map(([index, producer]) => ({
    index: Number(index),
    records: batchOf(['value'], { ...producer, baseSequence, transactional: true }),
  }));
  const request = { transactionalId, acks: -1, timeoutMs: 30_000, topicData: [{ name: TOPIC, partitionData }] };
  const { responses } = await connection.request(produce, VERSION_THAT_ADDS_PARTITIONS, request);
  return (responses as { partitionResponses: Produced[] }[])[0]!.partitionResponses.map(({ errorCode }) => errorCode);
}

test('a transactional Produce request that mixes producer IDs or epochs is rejected', async () => {
  await using broker = await startTestBroker({ config: CONFIG });
  const connection = broker.connect();
  await makeTopic(connection, TOPIC, { partitions: 2 });
  const own = await initProducer(connection, 'own');
  for (const other of [{ producerId: own.producerId + 1 }, { producerEpoch: own.producerEpoch + 1 }]) {
    assert.deepEqual(await write(connection, 'own', { 0: own, 1: { ...own, ...other } }), REJECTED);
  }
  assert.equal((await fetchFrom(connection, { topic: TOPIC, partition: 1 }, 0)).highWatermark, 0);
  assert.deepEqual(await write(connection, 'own', { 0: own, 1: own }), [ErrorCode.NONE, ErrorCode.NONE]);
});

test('a request that spans two open transactions is rejected', async () => {
  await using broker = await startTestBroker({ config: CONFIG });
  const connection = broker.connect();
  await makeTopic(connection, TOPIC, { partitions: 2 });
  const [own, other] = [await initProducer(connection, 'own'), await initProducer(connection, 'other')];
  assert.deepEqual(await write(connection, 'own', { 0: own }), [ErrorCode.NONE]);
  assert.deepEqual(await write(connection, 'other', { 1: other }), [ErrorCode.NONE]);
  assert.deepEqual(await write(connection, 'own', { 0: own, 1: other }, 1), REJECTED);
});
