/** The API of the web console with a live broker. Another client checks what the console changes. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/testing/embedded.ts';
import type {
  BrokerDetails,
  ConfigEntry,
  GroupDetails,
  GroupSummary,
  OffsetReset,
  Overview,
  Problem,
  Session,
  TopicDetails,
  TopicSummary,
} from '../../../src/tools/console/api/api-types.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';

const MARKUP = '<img src=x onerror=alert(1)> "\u202e';

describe('the console API', () => {
  let broker: EmbeddedBroker;
  let page: ConsoleClient;
  let other: Client;

  before(async () => {
    broker = await startBroker({ topics: { orders: 2 }, config: { 'controlled.shutdown.enable': false } });
    other = new Client({ brokers: broker.bootstrapServers });
    const producer = other.producer();
    for (const value of ['a', 'b', 'c']) await producer.send({ topic: 'orders', partition: 1, value });
    await other.admin().commitGroupOffsets(MARKUP, [{ topic: 'orders', partition: 1, offset: 1n }]);
    page = await openConsole({ bootstrapServers: broker.bootstrapServers });
  });

  after(async () => {
    await page[Symbol.asyncDispose]();
    await other.close();
    await broker.close();
  });

  it('reports that no login is required', async () => {
    const session = await page.call<Session>('GET', '/api/session');
    assert.equal(session.login, 'none');
    assert.equal(session.cluster.bootstrap, broker.bootstrapServers);
    assert.equal(session.version, '1.2.3');
    assert.equal(session.features.transactions, true);
    assert.equal(session.features.acls, false, 'the broker has no authorizer');
    assert.equal(await page.failure('POST', '/api/session', { user: 'a', password: 'b' }), 'NO_LOGIN');
  });

  it('shows the cluster, its topics and their records', async () => {
    await page.call('GET', '/api/groups');
    const overview = await page.call<Overview>('GET', '/api/overview');
    assert.equal(overview.brokers.length, 1);
    assert.equal(overview.controller, overview.brokers[0]!.id);
    assert.equal(overview.lag, 2);
    const topics = await page.call<TopicSummary[]>('GET', '/api/topics');
    const orders = topics.find(({ name }) => name === 'orders')!;
    assert.deepEqual([orders.partitions, orders.records, orders.groups, orders.isInternal], [2, 3, 1, false]);
    assert.ok(orders.bytes! > 0 && orders.lastRecordAt! > 0);
    const details = await page.call<TopicDetails>('GET', '/api/topics/orders');
    assert.deepEqual(
      details.partitionList.map(({ startOffset, endOffset }) => [startOffset, endOffset]),
      [
        ['0', '0'],
        ['0', '3'],
      ],
    );
    assert.equal(details.consumers[0]!.group, MARKUP);
    const id = overview.brokers[0]!.id;
    const { partitionList } = await page.call<BrokerDetails>('GET', `/api/brokers/${id}`);
    assert.ok(partitionList.some(({ topic, isLeader }) => topic === 'orders' && isLeader));
    assert.equal(await page.failure('GET', '/api/topics/missing'), 'UNKNOWN_TOPIC_OR_PARTITION');
    assert.equal(await page.failure('GET', '/api/brokers/77'), 'BROKER_NOT_AVAILABLE');
  });

  it("shows doctor's findings, with remedies", async () => {
    const problems = await page.call<Problem[]>('GET', '/api/problems');
    assert.deepEqual(
      problems.map(({ severity, check, remedy }) => [severity, check, remedy]),
      [['warning', 'settings', 'Set controlled.shutdown.enable=true.']],
    );
    assert.deepEqual(await page.call('GET', '/api/reassignments'), []);
    const moves = [{ topic: 'orders', partition: 0, replicas: [77] }];
    assert.equal(await page.failure('POST', '/api/reassignments', { moves }), 'INVALID_REPLICA_ASSIGNMENT');
  });

  it("plans a topic's replica assignment, and rejects an impossible plan", async () => {
    const plan = '/api/topics/orders/replica-plan';
    assert.deepEqual(await page.call('GET', `${plan}?replicas=1&partitions=0-1`), []);
    for (const query of ['', 'replicas=2', 'replicas=1&brokers=77', 'replicas=1&partitions=some']) {
      assert.equal(await page.failure('GET', `${plan}?${query}`), 'INVALID_REQUEST', query);
    }
    assert.equal(await page.failure('GET', '/api/topics/none/replica-plan?replicas=1'), 'UNKNOWN_TOPIC_OR_PARTITION');
  });

  it('creates, extends, empties and deletes a topic', async () => {
    const configs = { 'retention.ms': '1000000' };
    await page.call('POST', '/api/topics', { name: 'new', partitions: 1, configs });
    assert.equal(await page.failure('POST', '/api/topics', { name: 'huge', partitions: 2 ** 40 }), 'INVALID_ARGUMENT');
    assert.equal(await page.failure('POST', '/api/topics', { name: 'new' }), 'TOPIC_ALREADY_EXISTS');
    assert.ok((await page.call<TopicSummary[]>('GET', '/api/topics')).some(({ name }) => name === 'new'));
    await page.call('POST', '/api/topics/new/partitions', { count: 3 });
    const [created] = await other.admin().describeTopics(['new']);
    assert.ok(created?.ok);
    assert.equal(created.partitions.length, 3);
    await other.producer().send({ topic: 'new', partition: 0, value: 'a' });
    await page.call('POST', '/api/topics/new/empty', {});
    assert.deepEqual(await broker.records('new'), []);
    await page.call('DELETE', '/api/topics/new');
    assert.ok(!(await other.admin().listTopics()).some(({ name }) => name === 'new'));
    assert.ok(!(await page.call<TopicSummary[]>('GET', '/api/topics')).some(({ name }) => name === 'new'));
  });

  it('shows and changes configs with the source of each value', async () => {
    const retention = async () => {
      const entries = await page.call<ConfigEntry[]>('GET', '/api/configs/topic/orders');
      return entries.find(({ name }) => name === 'retention.ms')!;
    };
    assert.equal((await retention()).isDefault, true);
    await page.call('PATCH', '/api/configs/topic/orders', { set: { 'retention.ms': '7000000' } });
    const changed = await retention();
    assert.deepEqual([changed.value, changed.source, changed.isDefault], ['7000000', 'topic', false]);
    await page.call('PATCH', '/api/configs/topic/orders', { reset: ['retention.ms'] });
    assert.equal((await retention()).isDefault, true);
    assert.equal(
      await page.failure('PATCH', '/api/configs/topic/orders', { set: { 'retention.ms': 'x' } }),
      'INVALID_CONFIG',
    );
    assert.equal(await page.failure('PATCH', '/api/configs/topic/orders', {}), 'INVALID_REQUEST');
    assert.equal(await page.failure('GET', '/api/configs/planet/x'), 'NOT_FOUND');
  });

  it("shows a group's lag, resets its offsets and deletes it", async () => {
    const path = `/api/groups/${encodeURIComponent(MARKUP)}`;
    const [group] = await page.call<GroupSummary[]>('GET', '/api/groups');
    assert.deepEqual([group!.id, group!.lag, group!.topics], [MARKUP, 2, ['orders']]);
    const details = await page.call<GroupDetails>('GET', path);
    assert.ok(details.lagSeconds! >= 0 && details.lagSeconds! < 3600);
    assert.deepEqual([details.partitionList[0]!.committed, details.partitionList[0]!.endOffset], ['1', '3']);
    const topics = [{ topic: 'orders', partitions: [1] }];
    const plan = await page.call<OffsetReset[]>('POST', `${path}/offsets`, { to: 'shift:1', topics, dryRun: true });
    assert.deepEqual(plan, [{ topic: 'orders', partition: 1, from: '1', to: '2' }]);
    const committed = async () => (await other.admin().groupOffsets(MARKUP)).map(({ offset }) => offset);
    assert.deepEqual(await committed(), [1n]);
    await page.call('POST', `${path}/offsets`, { to: 'latest', topics, dryRun: false });
    assert.deepEqual(await committed(), [3n]);
    assert.equal(await page.failure('POST', `${path}/offsets`, { to: 'x', topics, dryRun: true }), 'INVALID_REQUEST');
    await page.call('DELETE', path);
    assert.deepEqual(await other.admin().listGroups(), []);
    assert.deepEqual(await page.call('GET', '/api/groups'), []);
  });

  it('rejects cross-origin requests', async () => {
    const json = { 'content-type': 'application/json' };
    const statusOf = async (method: string, headers: Readonly<Record<string, string>>): Promise<number> =>
      (await page.send(method, '/api/topics', headers, method === 'GET' ? '' : '{"name":"evil"}')).status;
    assert.equal(await statusOf('POST', { ...json, origin: 'http://evil.example' }), 403);
    assert.equal(await statusOf('POST', json), 403, 'without an origin');
    assert.equal(await statusOf('POST', { ...json, origin: page.url, 'sec-fetch-site': 'cross-site' }), 403);
    assert.equal(await statusOf('GET', { 'sec-fetch-site': 'cross-site' }), 403);
    assert.equal(await statusOf('GET', { host: 'evil.example' }), 403, 'DNS rebinding');
    assert.equal(await statusOf('POST', { origin: page.url, 'content-type': 'text/plain' }), 415);
    assert.ok(!(await other.admin().listTopics()).some(({ name }) => name === 'evil'));
  });

  it('limits the size of request bodies and explains invalid requests', async () => {
    const headers = { 'content-type': 'application/json', origin: page.url };
    const large = await page.send('POST', '/api/topics', { ...headers, 'content-length': '2000000' }, '');
    assert.equal(large.status, 413);
    assert.equal((await page.send('POST', '/api/topics', headers, '{')).status, 400);
    assert.equal((await page.send('PUT', '/api/topics', headers, '{}')).headers['allow'], 'GET, POST');
    assert.equal((await page.send('GET', '/api/topics/%E0%A4%A')).status, 400);
    assert.equal(await page.failure('GET', '/api/nothing'), 'NOT_FOUND');
    assert.equal(await page.failure('POST', '/api/topics', { name: 7 }), 'INVALID_REQUEST');
  });

  it("serves the app's HTML for a deep link, with a Content-Security-Policy that blocks other hosts", async () => {
    const { status, headers } = await page.send('GET', '/topics/orders/records?from=newest');
    assert.equal(status, 200);
    assert.match(String(headers['content-type']), /^text\/html/);
    assert.match(String(headers['content-security-policy']), /default-src 'none'; script-src 'self'/);
    assert.equal((await page.send('GET', '/assets/..%2f..%2fpackage.json')).status, 404);
  });
});
