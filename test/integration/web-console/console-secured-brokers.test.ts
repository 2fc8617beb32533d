/** The console's records, configs and reassignments on three brokers with SASL and ACLs. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { Admin } from '../../../src/client/public/admin/admin.ts';
import { startReassignments } from '../../../src/client/public/admin/reassignment-plan.ts';
import { Client } from '../../../src/client/public/client.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import type {
  BrowsedRecord,
  ConfigEntry,
  PlannedReassignment,
  RecordsEvent,
  TopicDetails,
} from '../../../src/tools/console/api/api-types.ts';
import { type ConsoleClient, openConsole } from '../../harness/console/console-client.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';

const MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule';
const SECURITY = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'security.inter.broker.protocol': 'SASL_PLAINTEXT',
  'sasl.jaas.config': `${MODULE} required username="admin" password="right" user_admin="right" user_reader="other";`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:admin',
  'transaction.state.log.num.partitions': '1',
};
const sasl = { mechanism: 'PLAIN', username: 'admin', password: 'right' } as const;

describe('the console of three secured brokers', () => {
  let nodes: InProcessNodes;
  let address: string;
  let client: Client;
  let page: ConsoleClient;

  const download = (path: string) => page.send('GET', `/api/topics/${path}`, { cookie: page.cookie });
  const browse = async (topic: string, query: string): Promise<BrowsedRecord[]> => {
    const lines = (await download(`${topic}/records?${query}`)).text.trimEnd().split('\n');
    const events = lines.map((line) => JSON.parse(line) as RecordsEvent);
    assert.equal(events.at(-1)?.type, 'end');
    return events.flatMap((event) => (event.type === 'record' ? [event.record] : []));
  };
  const outcomes = async (query: string): Promise<string[]> =>
    (await browse('ledger', query)).map(({ value, transaction }) => `${value?.text} ${transaction}`);

  before(async () => {
    nodes = await InProcessNodes.start({ count: 3, config: SECURITY });
    address = nodes.address(1);
    client = new Client({ brokers: address, sasl });
    page = await openConsole({ bootstrapServers: address });
    await page.call('POST', '/api/session', { user: 'admin', password: 'right' });
  });

  after(async () => {
    await page?.[Symbol.asyncDispose]();
    await client?.close();
    await nodes?.close();
  });

  it('marks the records of concurrent transactions, in small pages in both directions', async () => {
    await client.admin().createTopic({ name: 'mixed', partitions: 3, replicationFactor: 3 });
    const write = async (transactionalId: string, first: number): Promise<void> => {
      const producer = client.producer({ transactionalId });
      for (let number = first; number < first + 4; number++) {
        const value = number % 2 === 0 ? 'committed' : 'aborted';
        const done = producer.transaction(async (transaction) => {
          for (const partition of [0, 1, 2]) await transaction.send({ topic: 'mixed', partition, value });
          if (value === 'aborted') throw new Error('on purpose');
        });
        await (value === 'aborted' ? assert.rejects(done, /on purpose/) : done);
      }
    };
    await Promise.all([write('a', 0), write('b', 1)]);
    const isDecided = async () => (await browse('mixed', '')).every(({ transaction }) => transaction !== 'pending');
    await until(isDecided, 'all markers are written');
    for (const query of ['from=oldest', 'from=newest', 'from=oldest&value=ed', 'from=offset:3&limit=5', 'limit=5']) {
      const records = await browse('mixed', query);
      assert.equal(records.length, query.includes('limit') ? 5 : 24, query);
      for (const { value, transaction } of records) assert.equal(transaction, value?.text, query);
    }
    assert.deepEqual(
      (await browse('mixed', 'aborted=hide')).map(({ value }) => value?.text),
      Array(12).fill('committed'),
    );
    assert.doesNotMatch((await download('mixed/export')).text, /aborted/);
    assert.match((await download('mixed/export?aborted=show')).text, /aborted/);
  });

  it('shows the records of an open transaction and those after it', async () => {
    await client.admin().createTopic({ name: 'ledger', assignments: [[2, 1]] });
    await client.producer({ transactionalId: 'open' }).transaction(async (transaction) => {
      await client.producer().send({ topic: 'ledger', value: 'before' });
      await transaction.send({ topic: 'ledger', value: 'inside' });
      await client.producer().send({ topic: 'ledger', value: 'after' });
      assert.deepEqual(await outcomes('from=oldest&aborted=hide'), ['before null', 'inside pending', 'after null']);
      const queries = ['limit=1', '', 'format=csv', 'limit=2', 'limit=1&from=newest'];
      const [limited, ...incomplete] = await Promise.all(queries.map((query) => download(`ledger/export?${query}`)));
      assert.equal(JSON.parse(limited!.text).value, 'before');
      assert.match(String(limited!.headers['content-disposition']), /"ledger\.jsonl/);
      for (const { text, headers } of incomplete) {
        const last =
          '"This export is incomplete: the open transaction open hides the records of ledger-0 from offset 1"';
        assert.equal(text.trimEnd().split('\n').at(-1), last);
        assert.deepEqual(text.match(/before|inside|after/g), ['before']);
        assert.match(String(headers['content-disposition']), /"ledger\.incomplete\./);
      }
    });
    assert.deepEqual((await download('ledger/export')).text.match(/before|inside|after|incomplete/g), [
      'before',
      'inside',
      'after',
    ]);
    await until(async () => (await outcomes('from=oldest'))[1] === 'inside committed', 'the record is committed');
  });

  it('downloads one whole record, and not the next record if the offset has none', async () => {
    await client.producer().send({ topic: 'ledger', key: 'long', value: 'x'.repeat(100_000) });
    const [record] = await browse('ledger', 'key=LONG&keyMatch=exact&case=ignore');
    assert.equal(record?.value?.isTruncated, true);
    const path = `ledger/record?partition=0&offset=${record.offset}`;
    assert.equal((await download(`${path}&part=value`)).text, 'x'.repeat(100_000));
    assert.equal(JSON.parse((await download(path)).text).key, 'long');
    // Offset 3 is the marker of the transaction.
    for (const query of ['offset=3', 'offset=99', 'offset=0&part=key']) {
      assert.equal((await download(`ledger/record?partition=0&${query}`)).status, 404, query);
    }
    assert.equal((await download('ledger/record?offset=0')).status, 400);
  });

  it('identifies configs that have no effect', async () => {
    for (const [resource, without, effective] of [
      ['topic/ledger', 'preallocate', 'retention.ms'],
      ['broker/2', 'num.io.threads', 'num.partitions'],
    ]) {
      const entries = await page.call<ConfigEntry[]>('GET', `/api/configs/${resource}`);
      assert.equal(typeof entries.find(({ name }) => name === without)?.withoutEffect, 'string', without);
      assert.equal(entries.find(({ name }) => name === effective)?.withoutEffect, null, effective);
    }
  });

  it("shows a topic's retention, and still shows the topic to a user who may not read its configs", async () => {
    const { retention } = await page.call<TopicDetails>('GET', '/api/topics/ledger');
    assert.deepEqual(retention, { compacts: false, deletes: true, ms: -1, bytes: -1 });
    const resource = { resourceType: 'topic', patternType: 'literal', resourceName: 'ledger' };
    await page.call('POST', '/api/acls', {
      principal: 'User:reader',
      permission: 'allow',
      operation: 'read',
      host: '*',
      ...resource,
    });
    await using reader = await openConsole({ bootstrapServers: address });
    await reader.call('POST', '/api/session', { user: 'reader', password: 'other' });
    const read = () => reader.call<TopicDetails>('GET', '/api/topics/ledger').catch(() => undefined);
    await until(async () => (await read())?.retention === null, 'the reader sees the topic');
  });

  it('plans no reassignment to a fenced broker, and removes the throttle when the last reassignment is cancelled', async () => {
    const topic = 'moving';
    await using cluster = new Cluster({ bootstrapServers: address, sasl });
    const admin = new Admin(cluster);
    await client.admin().createTopic({ name: topic, assignments: [[1], [1], [1]] });
    await nodes.stop(3);
    await until(async () => (await admin.describeCluster()).brokers.some(({ fenced }) => fenced), 'broker 3 is fenced');
    const plan = await page.call<PlannedReassignment[]>('GET', `/api/topics/${topic}/replica-plan?replicas=1`);
    assert.deepEqual(
      plan.flatMap(({ target }) => target),
      [2],
    );

    // Moves to the fenced broker stay in progress.
    const moves = [0, 1].map((partition) => ({ topic, partition, replicas: [1], target: [3], bytes: 0 }));
    await startReassignments(
      admin,
      { moves, stuck: [] },
      { throttle: 1000, brokers: [{ id: 1 }], onOutcomes: () => undefined },
    );
    const throttles = async (): Promise<number> => {
      const described = await client.admin().describeConfigs([
        { type: 'topic', name: topic },
        { type: 'broker', name: '1' },
      ]);
      return described
        .flatMap(({ entries }) => entries)
        .filter(({ name, source }) => name.includes('.throttled.') && source !== 'default').length;
    };
    const cancel = (partition: number) =>
      page.call('POST', '/api/reassignments', { moves: [{ topic, partition, replicas: null }] });
    await cancel(0);
    await until(async () => (await throttles()) === 4, 'the other move is still throttled');
    await cancel(1);
    await until(async () => (await throttles()) === 0, 'the throttle is removed');
  });
});
