/** Requests for all partitions of a large topic, whose logs the broker has only begun to create. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { createTopics } from '../../../src/common/protocol/apis/create-topics.ts';
import { describeProducers } from '../../../src/common/protocol/apis/describe-producers.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { startNode } from '../../../src/server/node/node.ts';
import { buildRecords } from '../../../src/server/storage/log/log.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { TestConnection } from '../../harness/protocol/test-connection.ts';
import { unusedPorts } from '../../harness/system/ports.ts';

const name = 'wide';
const PARTITIONS = 200;
/** With this, few creations fit into the longest slice. On a busy machine, even fewer do. */
const MIN_CREATION_MS = 3;
const MAX_LOGS_PER_TURN = 20;
const indexes = Array.from({ length: PARTITIONS }, (_, index) => index);
const partitions = indexes.map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 }));
const fetchAll = { maxWaitMs: 0, minBytes: 0, sessionEpoch: 0, topics: [{ topic: name, partitions }] };
const partitionData = indexes.map((index) => ({ index, records: buildRecords({ values: ['v'] }) }));

for (const { api, version, body } of [
  { api: fetch, version: 7, body: fetchAll },
  { api: produce, version: 9, body: { acks: 1, timeoutMs: 60_000, topicData: [{ name, partitionData }] } },
  { api: describeProducers, version: 0, body: { topics: [{ name, partitionIndexes: indexes }] } },
]) {
  test(`${api.name} waits while the logs are created over many event loop turns`, async (context) => {
    const { connection, createTopic, created } = await startBroker(context);
    await createTopic();
    assert.deepEqual(errorsIn(await connection.request(api, version, body)), []);
    assert.equal(created.total, PARTITIONS);
    assert.ok(created.mostPerTurn <= MAX_LOGS_PER_TURN, `${created.mostPerTurn} logs in one turn`);
  });
}

test('a fetch session that predates the topic gets its partitions once their logs exist', async (context) => {
  const { connection, createTopic, created } = await startBroker(context);
  const { sessionId } = await connection.request(fetch, 7, fetchAll);
  const errorsAt = async (sessionEpoch: number) =>
    errorsIn(await connection.request(fetch, 7, { ...fetchAll, sessionId, sessionEpoch, topics: [] }));
  await createTopic();
  assert.deepEqual(await errorsAt(1), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
  await until(() => created.total === PARTITIONS);
  assert.deepEqual(await errorsAt(2), []);
});

test("a follower's fetch waits no longer for new logs than it does for records", async (context) => {
  const { connection, createTopic, created } = await startBroker(context);
  await createTopic();
  await connection.request(fetch, 7, { ...fetchAll, replicaId: 2 });
  assert.ok(created.total < PARTITIONS);
});

async function startBroker(context: TestContext) {
  const root = makeTemporaryDirectory('sluice-new-partitions');
  const [port] = await unusedPorts(1);
  const config = loadBrokerConfig({ overrides: { 'log.dirs': root, listeners: `PLAINTEXT://127.0.0.1:${port}` } });
  const created = { total: 0, inTurn: 0, mostPerTurn: 0 };
  const onServices = ({ logs }: BrokerServices): void => {
    const getOrCreate = logs.getOrCreate.bind(logs);
    logs.getOrCreate = (...parameters) => {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, MIN_CREATION_MS);
      if (created.inTurn === 0) setImmediate(() => (created.inTurn = 0));
      created.mostPerTurn = Math.max(created.mostPerTurn, ++created.inTurn);
      created.total++;
      return getOrCreate(...parameters);
    };
  };
  const node = await startNode({ config }, { logger: silentLogger, onServices });
  const connection = new TestConnection(port!);
  context.after(async () => {
    connection.close();
    await node.close();
    rmSync(root, { recursive: true, force: true });
  });
  const createTopic = async (): Promise<void> => {
    const topics = [{ name, numPartitions: PARTITIONS, replicationFactor: 1, assignments: [], configs: [] }];
    await connection.request(createTopics, 5, { topics, timeoutMs: 60_000 });
    assert.ok(created.total < PARTITIONS / 2, 'most logs are still to be created');
  };
  return { connection, createTopic, created };
}

function errorsIn(response: unknown): number[] {
  return [...new Set(JSON.stringify(response).match(/(?<="errorCode":)-?[1-9]\d*/g))].map(Number);
}
