/** What a broker does when the state of clients reaches its share of the heap. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { deleteGroups } from '../../../src/common/protocol/apis/delete-groups.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { type Command, sendCommand } from '../../../src/server/registry/commands.ts';
import type { StateLimits } from '../../../src/server/system/state-limits.ts';
import { STATE_CONFIG, StateRequests } from '../../harness/protocol/state-requests.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const { NONE, COORDINATOR_NOT_AVAILABLE, COORDINATOR_LOAD_IN_PROGRESS } = ErrorCode;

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

test('consumers evict abandoned fetch sessions, and followers evict consumer sessions', async (context) => {
  const { client, connect, setLimit, limit } = await start(context, 'fetchSessions');
  setLimit(20_000);
  const first = connect();
  assert.notEqual((await first.fetch(4))['sessionId'], 0);
  const refused = await client.fetch(4);
  assert.deepEqual([refused['errorCode'], refused['sessionId']], [NONE, 0]);
  first.connection.close();
  await until(async () => (await client.fetch(4))['sessionId'] !== 0, 'the abandoned session is evicted');
  const follower = connect();
  const { sessionId } = await follower.fetch(4, { replicaId: 2 });
  assert.notEqual(sessionId, 0);
  assert.equal((await client.fetch(4))['sessionId'], 0);
  const grown = await follower.fetch(100, { replicaId: 2, sessionId, sessionEpoch: 1 });
  assert.deepEqual([grown['errorCode'], limit.usedBytes], [ErrorCode.FETCH_SESSION_ID_NOT_FOUND, 0]);
});

test('at the memory limit for waiting requests, a Fetch returns immediately and pipelined writes still succeed', async (context) => {
  const { client, connect, setLimit, limit } = await start(context, 'waitingRequests');
  const waiting = connect().fetch(4, { maxWaitMs: 600_000 });
  await until(() => limit.usedBytes > 0, 'the Fetch waits');
  setLimit(1);
  assert.equal((await connect().fetch(4, { maxWaitMs: 600_000 }))['errorCode'], NONE);
  const writes = [client.produce(1, 0), client.produce(1, 1), client.commit('known', 1), client.commit('known', 1)];
  assert.deepEqual(await Promise.all(writes), [NONE, NONE, NONE, NONE]);
  await waiting;
  assert.equal(limit.usedBytes, 0);
});

test('new groups are rejected first, then new members and offsets, but never existing ones', async (context) => {
  const { client, setLimit, broker } = await start(context, 'groups');
  assert.equal(await client.heartbeat('modern', 'first'), NONE);
  setLimit(100_000);
  const groupsNames: string[] = [];
  while (groupsNames.length < 100 && (await client.commit(`g${groupsNames.length}`, 4)) === NONE)
    groupsNames.push(`g${groupsNames.length}`);
  assert.ok(groupsNames.length > 5 && groupsNames.length < 25, `${groupsNames.length} groups`);
  assert.equal(await client.heartbeat('modern', 'second'), NONE);
  assert.equal(await client.commit('known', 2), NONE);
  setLimit(50_000);
  const refused = [
    await client.join('new'),
    await client.heartbeat('modern', 'third'),
    await client.commit('known', 3),
  ];
  assert.deepEqual(refused, Array(3).fill(COORDINATOR_NOT_AVAILABLE));
  assert.deepEqual([await client.heartbeat('modern', 'first'), await client.commit('known', 2)], [NONE, NONE]);
  assert.ok(broker.lines.some(({ level, fields }) => level === 'warn' && fields['kind'] === 'groups'));
  await client.connection.request(deleteGroups, 2, { groupsNames });
  await until(async () => (await client.commit('new', 1)) === NONE, 'the room of the deleted groups is free');
});

test('at the memory limit, only new transactional ids are rejected', async (context) => {
  const { client, setLimit } = await start(context, 'transactionalIds');
  setLimit(1000);
  assert.deepEqual([await client.init('new'), await client.init('known')], [COORDINATOR_LOAD_IN_PROGRESS, NONE]);
});

test('at the memory limit, only new producers are rejected, and their batches keep their order', async (context) => {
  const { client, setLimit } = await start(context, 'producers');
  setLimit(800);
  assert.equal(await client.produce(1, 0), NONE);
  assert.equal(await client.init(null), COORDINATOR_LOAD_IN_PROGRESS);
  assert.equal(await client.produce(2, 0), ErrorCode.NOT_ENOUGH_REPLICAS);
  assert.equal(await client.produce(1, 1), NONE);
  setLimit(10_000);
  assert.equal(await client.produce(2, 1), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
  assert.equal(await client.produce(2, 0), NONE);
});

test('share sessions are rejected at the limit, and free their capacity when their connection closes', async (context) => {
  const { client, setLimit, limit } = await start(context, 'shareSessions');
  setLimit(5000);
  const errors = [await client.shareFetch('a', 10), await client.shareFetch('b', 1), await client.shareFetch('a', 10)];
  assert.deepEqual(errors, [NONE, ErrorCode.SHARE_SESSION_LIMIT_REACHED, NONE]);
  client.connection.close();
  await until(() => limit.usedBytes === 0, 'the session ends');
});

test('the metrics of old clients are evicted for new ones', async (context) => {
  const { client, setLimit, limit, services } = await start(context, 'clientMetrics');
  setLimit(5000);
  for (let count = 0; count < 20; count++) assert.equal(await client.subscribe(), NONE);
  assert.equal(services.clientMetrics.clients().length, 5);
  client.connection.close();
  await until(() => limit.usedBytes === 0, 'the clients are forgotten');
});

test('a full registry rejects new subjects, then new versions, and deleting frees capacity', async (context) => {
  const { setLimit, limit, services } = await start(context, 'schemas');
  const send = (command: Command) => sendCommand(services.registry.store, command);
  const register = (subject: string, letter: string) => {
    const schema = JSON.stringify({ type: 'record', name: 'Order', doc: letter.repeat(9000), fields: [] });
    return send({
      type: 'register',
      subject,
      content: { schemaType: 'AVRO', schema, references: [] },
      normalize: false,
    });
  };
  const full = { code: 42205, message: /The registry is full/ };
  setLimit(24_000);
  await register('first', 'a');
  await assert.rejects(register('second', 'a'), full);
  await register('first', 'b');
  await assert.rejects(register('first', 'c'), full);
  setLimit(1);
  await assert.rejects(send({ type: 'updateConfig', subject: 'first', update: { normalize: true } }), full);
  await assert.rejects(send({ type: 'setMode', subject: 'second', mode: 'IMPORT', force: false }), full);
  await register('first', 'a');
  await send({ type: 'setMode', subject: 'first', mode: 'READWRITE', force: false });
  await send({ type: 'deleteVersion', subject: 'first', version: 1, permanent: false });
  for (const permanent of [false, true]) await send({ type: 'deleteSubject', subject: 'first', permanent });
  await services.registry.store.catchUp();
  assert.ok(limit.usedBytes > 0 && limit.usedBytes < 1000, 'only the context is left');
  assert.equal(limit.shortages, 4);
  setLimit(24_000);
  await register('second', 'a');
});
