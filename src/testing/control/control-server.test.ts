import assert from 'node:assert/strict';
import { request } from 'node:http';
import { after, before, beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { Cluster } from '../../client/cluster/cluster.ts';
import { systemClock } from '../../common/base/clock.ts';
import { until } from '../../common/base/until.test-support.ts';
import { connect } from '../../common/network/channel.ts';
import { apiVersions } from '../../common/protocol/apis/api-versions.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { type ControlServer, openControlServer } from './control-server.ts';
import { type ControlledCluster, startControlledCluster } from './controlled-cluster.ts';

let cluster: ControlledCluster;
let server: ControlServer;
before(async () => {
  cluster = await startControlledCluster({ brokers: 2, port: 0, topics: ['orders'] });
  server = await openControlServer(cluster);
});
beforeEach(() => call('reset'));
after(async () => {
  await server[Symbol.asyncDispose]();
  await cluster.close();
});

/** Resolves to the status and the JSON of the response. */
function send(name: string, body: string, { method = 'POST', headers = {} } = {}) {
  const all = { authorization: `Bearer ${server.token}`, 'content-type': 'application/json', ...headers };
  return new Promise<[number, ReturnType<typeof JSON.parse>]>((resolve, reject) => {
    request(`${server.url}/${name}`, { method, headers: all, agent: false }, async (response) => {
      resolve([response.statusCode!, JSON.parse(Buffer.concat(await response.toArray()).toString())]);
    })
      .on('error', reject)
      .end(body);
  });
}

async function call(name: string, fields = {}) {
  const [status, result] = await send(name, JSON.stringify(fields));
  if (status !== 200) throw new Error(`${status} ${result.error.code}: ${result.error.message}`);
  return result;
}

test('only a POST with the token and a local host name changes the cluster', async () => {
  assert.match(server.url, /^http:\/\/127\.0\.0\.1:\d+$/);
  for (const [options, status, code] of [
    [{ headers: { authorization: '' } }, 401, 'WRONG_TOKEN'],
    [{ headers: { authorization: `Bearer ${server.token}x` } }, 401, 'WRONG_TOKEN'],
    [{ headers: { host: 'example.com' } }, 403, 'WRONG_HOST'],
    [{ method: 'PUT' }, 405, 'METHOD_NOT_ALLOWED'],
    [{ headers: { 'content-type': 'text/plain' } }, 415, 'WRONG_CONTENT_TYPE'],
    [{ headers: { 'content-length': 2 ** 24 + 1 } }, 413, 'BODY_TOO_LARGE'],
  ] as const) {
    const [found, { error }] = await send('killBroker', '{"id":1}', options);
    assert.deepEqual([found, error.code], [status, code]);
  }
  assert.ok(cluster.broker(1).isRunning);
});

test('closes the connection after each call, so the next call cannot race with an idle timeout', async () => {
  const headers = { authorization: `Bearer ${server.token}`, 'content-type': 'application/json' };
  const response = await fetch(`${server.url}/brokers`, { method: 'POST', headers });
  await response.text();
  assert.deepEqual([response.status, response.headers.get('connection')], [200, 'close']);
});

test('an invalid call gets an error that names the cause', async () => {
  assert.equal((await send('reset', '{'))[1].error.message, 'the body is not valid JSON');
  const produce = (record: object, encoding?: string) => ({ topic: 'orders', records: [record], encoding });
  for (const [name, fields, message] of [
    ['constructor', {}, /404 NOT_FOUND: unknown call "constructor"/],
    ['reset', [], /400 .*the body must be an object/],
    ['killBroker', { id: 7 }, /400 .*no broker 7/],
    ['moveLeader', { topic: 'orders', partiton: 0 }, /400 .*did you mean partition/],
    ['addFault', { request: 'Produce' }, /400 .*did you mean requests/],
    ['addFault', { delayMs: 1e9 }, /400 .*delayMs must be a number from 0 to 300000/],
    ['waitForGroup', { id: 'billing', timeoutMs: 1e9 }, /400 .*timeoutMs must be a number from 0 to 300000/],
    ['waitForGroup', { id: 'billing', timeoutMs: 0 }, /504 REQUEST_TIMED_OUT: group billing does not exist/],
    ['records', {}, /400 .*topic must be a string/],
    ['records', { topic: 'orders', encoding: 'hex' }, /400 .*encoding must be one of/],
    ['produce', produce({ value: { total: 1 } }), /400 .*records\[0\].value must be a string or null/],
    ['produce', produce({ value: 'a lamp' }, 'base64'), /400 .*records\[0\].value must be base64/],
    ['produce', produce({ value: 'lamp', keys: 'a' }), /400 .*did you mean key/],
    ['produce', produce({ value: 'lamp', partition: 'a' }), /400 .*partition/],
    ['createTopic', { topic: 'orders' }, /TOPIC_ALREADY_EXISTS/],
    ['createTopic', { topic: 'a b' }, /INVALID_TOPIC/],
    ['createTopic', { topic: 'prices', partitions: 'two' }, /400 .*partitions must be/],
    ['createTopic', { topic: 'prices', configs: { colour: 'red' } }, /INVALID_CONFIG.*colour/],
    ['advanceTime', { ms: 'a day' }, /400 .*ms must be/],
    ['stopDisturbing', {}, /400 .*no disturbance is running/],
  ] as const) {
    await assert.rejects(call(name, fields), message);
  }
});

test('records keep their bytes, headers and nulls', async () => {
  const timestamp = Date.now();
  const records = [
    { key: 'ä', value: null, headers: { trace: 't', none: null }, timestamp },
    { key: null, value: '', headers: null, timestamp, partition: null },
  ];
  const receipts = await call('produce', { topic: 'orders', records });
  assert.deepEqual(receipts[1], { partition: 0, offset: 1 });
  const headers = [
    { key: 'trace', value: 't' },
    { key: 'none', value: null },
  ];
  assert.deepEqual(await call('records', { topic: 'orders', encoding: null }), [
    { partition: 0, offset: 0, timestamp, key: 'ä', value: null, headers },
    { partition: 0, offset: 1, timestamp, key: null, value: '', headers: [] },
  ]);

  await call('produce', { topic: 'orders', records: [{ value: '/wA=' }], encoding: 'base64' });
  await assert.rejects(call('records', { topic: 'orders' }), /offset 2 of orders-0 is not UTF-8/);
  assert.equal((await call('waitForRecords', { topic: 'orders', count: 3, encoding: 'base64' }))[2].value, '/wA=');
});

test('a fault has an id until it is removed or the cluster is reset', async () => {
  const id = await call('addFault', { requests: 'Produce', error: 'NOT_ENOUGH_REPLICAS' });
  const sent = cluster.client().producer().send({ topic: 'orders', value: 'lamp' });
  assert.ok((await call('waitForHits', { id, count: 2 })) >= 2);
  assert.ok((await call('removeFault', { id })) >= 2);
  await sent;
  const next = await call('addFault', { disconnect: true });
  await call('reset');
  for (const gone of [id, next]) await assert.rejects(call('removeFault', { id: gone }), /has no fault/);
});

test('brokers stop and start, and a report shows the new leader', async () => {
  await call('stopBroker', { id: 2 });
  assert.deepEqual((await call('brokers'))[1], { id: 2, address: cluster.broker(2).address, isRunning: false });
  await call('startBroker', { id: 2 });
  assert.equal(await call('moveLeader', { topic: 'orders', partition: 0, id: 2 }), 2);
  assert.match(await call('report'), /orders-0: .*leader 2/);
  assert.deepEqual(await call('clientSettings'), cluster.clientSettings());
});

test('disturb returns its seed, and stopDisturbing returns its actions', async () => {
  assert.equal(await call('disturb', { seed: 7 }), 7);
  const types = (await call('stopDisturbing')).map(({ type }: { type: string }) => type);
  assert.deepEqual(types.slice(0, 4).sort(), ['change-leader', 'lose-commit', 'lose-response', 'rebalance']);
});

test('a delayed job runs after the clock is advanced', async () => {
  const queue = cluster.client().queue('mails');
  await queue.add(1, { delayMs: 3_600_000 });
  queue.process(() => undefined);
  assert.equal((await call('waitForQueue', { name: 'mails', delayed: 1, timeoutMs: 60_000 })).delayed, 1);
  await call('advanceTime', { ms: 3_600_000 });
  assert.equal((await call('waitForQueue', { name: 'mails', timeoutMs: 60_000 })).unfinished, 0);
});

test('a reset recreates the topics that were kept, empty and with their settings', async () => {
  await call('createTopic', { topic: 'prices', partitions: 3, configs: { 'cleanup.policy': 'compact' } });
  await call('produce', { topic: 'prices', records: [{ key: 'lamp', value: '1' }] });
  await cluster.client().queue('reminders').add(1);
  await call('keepTopics');
  await call('createTopic', { topic: 'scratch' });
  await call('reset');
  assert.deepEqual(await call('records', { topic: 'prices' }), []);
  const report = await call('report');
  assert.match(report, /prices-2/);
  assert.match(report, /reminders/);
  assert.doesNotMatch(report, /scratch/);
  await assert.rejects(call('produce', { topic: 'prices', records: [{ value: 'no key' }] }), /key/);
});

test('a client that stays open during a reset cannot auto-create a kept topic first', async () => {
  await call('createTopic', { topic: 'stock', partitions: 3 });
  await call('keepTopics');
  const client = new Cluster({ bootstrapServers: cluster.bootstrapServers.split(',') });
  let isResetting = true;
  const asking = (async () => {
    while (isResetting) await client.fetchMetadata(['stock'], true).catch(() => setImmediate());
  })();
  await call('reset');
  isResetting = false;
  await asking;
  await client.close();
  assert.match(await call('report'), /stock-2/);
});

test('replacing a topic that was auto-created after a reset disconnects only the clients that asked for it', async (context) => {
  await call('createTopic', { topic: 'parcels' });
  await call('reset');
  const { hostname: host, port } = new URL(`tcp://${cluster.bootstrapServers.split(',')[0]}`);
  const open = async (clientId: string) => {
    const options = { host, port: Number(port), clientId, requestTimeoutMs: 60_000 };
    const channel = await connect(options, { clock: systemClock });
    context.after(() => channel.close());
    await channel.request(apiVersions, 0, {});
    return channel;
  };
  const [outdated, unrelated] = await Promise.all([open('shipping'), open('billing')]);
  await outdated.request(metadata, 4, { topics: [{ name: 'parcels' }], allowAutoTopicCreation: true });
  await until(async () => /parcels-0/.test(await call('report')), 'the topic is auto-created');

  await call('createTopic', { topic: 'parcels', partitions: 5 });
  await until(() => !outdated.open, 'the client is disconnected');
  assert.ok(unrelated.open);
  assert.match(await call('report'), /parcels-4/);
});

test('a search rejects invalid options and calls out of turn, and ends when it is stopped', async () => {
  await assert.rejects(call('explore', { maxRun: 1 }), /^Error: 400 .*did you mean maxRuns/);
  await assert.rejects(call('explore', { language: 'constructor' }), /^Error: 400 .*language/);
  await assert.rejects(call('explore', { topics: 5 }), /^Error: 400 .*topics/);
  const id = await call('explore');
  await assert.rejects(call('finishRun', { id }), /no unfinished run/);
  assert.match((await call('stopExploring', { id })).output, /tried 0 fault points/);
  await assert.rejects(call('nextRun', { id }), /has no search/);
});

test('a search gives each run its own cluster, and returns the ID of the error that failed it', async () => {
  const id = await call('explore', { topics: { bills: 2 } });
  assert.notEqual((await call('nextRun', { id })).cluster.bootstrapServers, cluster.bootstrapServers);
  await call('finishRun', { id, error: { id: 7, message: 'no bill' } });
  const { action, errorId, message } = await call('nextRun', { id });
  assert.deepEqual([action, errorId], ['fail', 7]);
  assert.match(message, /^no bill\n\nThe test fails without any disturbance.*bills-1.*orders-0/s);
});
