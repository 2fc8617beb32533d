/** What a broker does when the state of clients reaches its share of the heap. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { endTxn } from '../../../src/common/protocol/apis/end-txn.ts';
import { initProducerId } from '../../../src/common/protocol/apis/init-producer-id.ts';
import { txnOffsetCommit } from '../../../src/common/protocol/apis/txn-offset-commit.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { creation } from '../../../src/server/controller/controller.test-support.ts';
import type { StateLimits } from '../../../src/server/system/state-limits.ts';
import { STATE_CONFIG, StateRequests } from '../../harness/protocol/state-requests.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const { NONE, COORDINATOR_NOT_AVAILABLE } = ErrorCode;

async function start(context: TestContext, kind: keyof StateLimits) {
  let services!: BrokerServices;
  const broker = await startTestBroker({
    config: { ...STATE_CONFIG, ...(kind === 'schemas' && { 'log.cleanup.policy': 'compact' }) },
    onServices: (each) => {
      services = each;
    },
  });
  const all: StateRequests[] = [];
  context.after(() => {
    for (const { connection } of all) connection.close();
    return broker.close();
  });
  const connect = () => all[all.push(new StateRequests(broker.connect())) - 1]!;
  const client = connect();
  await client.prepare(4);
  const limit = services.stateLimits[kind];
  const setLimit = (limitBytes: number) => void Object.assign(limit, { limitBytes });
  return { broker, services, client, connect, limit, setLimit };
}

test('at the memory limit, transactional offset commits are rejected until another transaction ends', async (context) => {
  const {
    client: { connection },
    setLimit,
    limit,
  } = await start(context, 'transactionalOffsets');
  const begin = async (transactionalId: string) => {
    const { producerId, producerEpoch } = await connection.request(initProducerId, 4, {
      transactionalId,
      transactionTimeoutMs: 60_000,
    });
    const producer = { transactionalId, producerId, producerEpoch };
    const commit = async (partitionIndex: number) => {
      const partitions = [{ partitionIndex, committedOffset: 1, committedMetadata: '' }];
      const { topics } = await connection.request(txnOffsetCommit, 5, {
        ...producer,
        groupId: 'known',
        topics: [{ name: 'wide', partitions }],
      });
      return (topics as { partitions: { errorCode: number }[] }[])[0]!.partitions[0]!.errorCode;
    };
    return { commit, end: () => connection.request(endTxn, 5, { ...producer, committed: true }) };
  };
  const [first, second] = [await begin('first'), await begin('second')];
  setLimit(2000);
  assert.deepEqual(
    [await first.commit(0), await first.commit(0), await second.commit(0)],
    [NONE, NONE, COORDINATOR_NOT_AVAILABLE],
  );
  assert.deepEqual([await first.commit(1), await first.commit(2)], [NONE, COORDINATOR_NOT_AVAILABLE]);
  await first.end();
  await until(() => limit.usedBytes === 0, 'the transaction ends');
  assert.equal(await second.commit(0), NONE);
});

test('metadata that exceeds its share of the heap cannot grow, but can change and shrink', async (context) => {
  const {
    services: { controller },
    setLimit,
    limit,
  } = await start(context, 'metadata');
  const create = async (name: string) => (await controller.createTopics(creation([{ name }]))).topics[0]!.errorCode;
  const configure = async (resourceName: string, value: string) => {
    const resources = [{ resourceType: 2, resourceName, configs: [{ name: 'retention.ms', value }] }];
    return (await controller.alterConfigs({ resources, validateOnly: false })).responses[0]!.errorCode;
  };
  const setQuota = async (entityName: string, remove = false) => {
    const entries = [
      { entity: [{ entityType: 'user', entityName }], ops: [{ key: 'producer_byte_rate', value: 5, remove }] },
    ];
    return (await controller.alterClientQuotas({ entries, validateOnly: false }, { unknownHosts: new Set() }))
      .entries[0]!.errorCode;
  };
  const bytesBefore = limit.usedBytes;
  setLimit(bytesBefore + 1500);
  assert.deepEqual(await Promise.all([create('a'), create('b')]), [NONE, ErrorCode.POLICY_VIOLATION]);
  setLimit(1e6);
  assert.deepEqual([await configure('a', '1'), await setQuota('a')], [NONE, NONE]);
  setLimit(1);
  const acl = {
    resourceType: 2,
    resourceName: 'a',
    resourcePatternType: 3,
    principal: 'User:a',
    host: '*',
    operation: 3,
    permissionType: 3,
  };
  const user = { name: 'a', mechanism: 1, iterations: 4096, salt: Buffer.alloc(8), saltedPassword: Buffer.alloc(32) };
  const responses = [
    await controller.createAcls({ creations: [acl] }),
    await controller.alterScramCredentials({ deletions: [], upsertions: [user] }),
    await controller.createPartitions({
      topics: [{ name: 'a', count: 2, assignments: null }],
      timeoutMs: 1000,
      validateOnly: false,
    }),
  ];
  for (const { results } of responses) assert.match(results[0]!.errorMessage!, /share of the controller's heap/);
  assert.deepEqual([await configure('wide', '1'), await setQuota('b')], Array(2).fill(ErrorCode.POLICY_VIOLATION));
  assert.deepEqual([await configure('a', '604800000'), await setQuota('a', true)], [NONE, NONE]);
  await controller.deleteTopics({ topics: [], topicNames: ['a'], timeoutMs: 1000 });
  assert.equal(limit.usedBytes, bytesBefore);
  assert.equal(await create('__share_group_state'), NONE);
});
