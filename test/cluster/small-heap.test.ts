import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../src/common/base/until.test-support.ts';
import { createAcls } from '../../src/common/protocol/apis/create-acls.ts';
import { ErrorCode } from '../../src/common/protocol/error-codes.ts';
import { STATE_CONFIG, StateRequests } from '../harness/protocol/state-requests.ts';
import { TestConnection } from '../harness/protocol/test-connection.ts';
import { startSluice } from '../harness/sluice/sluice-process.ts';

const PARTITIONS = 500;
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:ANONYMOUS',
  'sluice.audit.log': 'none',
};

test('a broker with a 512 MiB heap keeps serving existing clients while others exhaust the state limits', async (context) => {
  const broker = await startSluice({
    nodeFlags: ['--max-old-space-size=512'],
    settings: { ...STATE_CONFIG, ...AUTHORIZER },
  });
  const all: StateRequests[] = [];
  context.after(() => {
    for (const { connection } of all) connection.close();
    return broker.remove();
  });
  const connect = () => all[all.push(new StateRequests(new TestConnection(broker.port))) - 1]!;
  const client = connect();
  await client.prepare(PARTITIONS);
  assert.equal(await client.produce(0, 0), ErrorCode.NONE);
  const flood = async (kind: string, count: number, send: (index: number) => Promise<unknown>): Promise<void> => {
    for (let first = 1; first <= count; first += 50) {
      await Promise.all(Array.from({ length: 50 }, (_, index) => send(first + index)));
    }
    // The broker may not have read the requests that wait, which have no response.
    await eventually(async () => assert.match(broker.output(), new RegExp(`${kind}.*share of the heap`)));
  };

  await flood('metadata', 50, (index) => {
    const acl = {
      resourceType: 2,
      resourcePatternType: 3,
      principal: 'User:a',
      host: '*',
      operation: 3,
      permissionType: 3,
    };
    const creations = Array.from({ length: 2800 }, (_, at) => ({ ...acl, resourceName: `topic-${index}-${at}` }));
    return client.connection.request(createAcls, 3, { creations });
  });
  await flood('fetchSessions', 1500, () => client.fetch(PARTITIONS));
  await flood('shareSessions', 200, (index) => client.shareFetch(`m${index}`, PARTITIONS));
  await flood('clientMetrics', 15_000, () => client.subscribe());
  await flood('transactionalIds', 50_000, (index) => client.init(`t${index}`));
  await flood('groups', 15_000, async (index) => {
    await client.commit(`g${index}`, 10);
    await (index % 10 === 0 ? client.heartbeat(`h${index}`, 'member') : client.join(`g${index}`));
  });
  await flood('waitingRequests', 150, async () => {
    const consumer = connect();
    await consumer.connection.connect();
    void consumer.fetch(PARTITIONS, { maxWaitMs: 600_000, minBytes: 1e7, sessionEpoch: -1 }).catch(() => undefined);
    await client.fetch(PARTITIONS);
  });
  await flood('producers', 400, (index) => client.produce(index, 0, PARTITIONS));

  const known = [await client.produce(0, 1), await client.commit('known', 1), await client.init('known')];
  assert.deepEqual(known, [ErrorCode.NONE, ErrorCode.NONE, ErrorCode.NONE]);
  assert.notEqual((await connect().fetch(PARTITIONS, { replicaId: 2 }))['sessionId'], 0);
});
