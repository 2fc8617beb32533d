/** The consumers' defaults on three secured brokers, for a user that may only read. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { startCluster, type TestCluster } from '../../../src/testing/index.ts';

const TOPICS = ['payments', 'ledger', 'jobs', 'events', 'prices'];
const acls = [
  ...TOPICS.map((resourceName) => ({ resourceType: 'topic', resourceName, operation: 'read' }) as const),
  { resourceType: 'group', resourceName: '*', operation: 'read' } as const,
];
let cluster: TestCluster;

before(async () => {
  const topics = Object.fromEntries(TOPICS.map((name) => [name, { partitions: 3, replicationFactor: 3 }]));
  cluster = await startCluster({
    brokers: 3,
    tls: true,
    topics,
    users: {
      app: 'lamp',
      reader: { password: 'desk', acls },
      viewer: { password: 'sofa', acls: acls.filter(({ resourceName }) => resourceName === 'prices') },
    },
  });
});
after(() => cluster.close());

function connect(warnings: string[] = []): Client {
  return new Client({ ...cluster.clientSettings('reader').sluice, logger: { warn: (line) => warnings.push(line) } });
}

test('a read to the end has every record that was committed before it, while transactions keep running', async () => {
  const committed: string[] = [];
  let isSending = true;
  const write = async (transactionalId: string) => {
    const producer = cluster.client({ user: 'app' }).producer({ transactionalId });
    for (let count = 0; isSending; count++) {
      const values = [0, 1, 2].map(
        (partition) => `${count % 3 === 0 ? 'aborted' : transactionalId} ${count} ${partition}`,
      );
      const sending = producer.transaction(async ({ send }) => {
        await Promise.all(values.map((value, partition) => send({ topic: 'payments', partition, value })));
        if (count % 3 === 0) throw new Error('declined');
      });
      if (count % 3 === 0) await assert.rejects(sending, /declined/);
      else committed.push(...(await sending.then(() => values)));
    }
  };
  const traffic = Promise.all([write('first'), write('second')]);
  await using client = connect();
  try {
    await cluster.waitForRecords('payments');
    for (let round = 0; round < 5; round++) {
      const [wanted, read] = [[...committed], new Set<string>()];
      await using consumer = client.consumer({ groupId: `report-${round}`, topics: ['payments'], until: 'end' });
      for await (const { value } of consumer) read.add(String(value));
      assert.deepEqual(
        [wanted.filter((each) => !read.has(each)), [...read].filter((each) => /aborted/.test(each))],
        [[], []],
      );
    }
  } finally {
    isSending = false;
    await traffic;
  }
});

test('an open transaction is named by its offset if the user may not describe it', async () => {
  await using client = connect();
  const producer = cluster.client({ user: 'app' }).producer({ transactionalId: 'secret' });
  await producer.transaction(async ({ send }) => {
    await send({ topic: 'ledger', partition: 1, value: 'open' });
    const reading = client.consumer({ groupId: 'audit', topics: ['ledger'], until: 'end' }).run(() => assert.fail());
    await assert.rejects(reading, { message: /: an open transaction hides the records of ledger-1 from offset 0$/ });
  });
});

test('a share consumer that may not read the configs of its group starts at the earliest offset', async () => {
  const warnings: string[] = [];
  for (const value of ['first', 'second']) {
    await cluster.produce('jobs', [{ value }]);
    await using client = connect(warnings);
    const [record] = await client.shareConsumer({ groupId: 'workers', topics: ['jobs'] }).receive();
    assert.deepEqual([String(record.value), await record.accept()], [value, true]);
  }
  assert.deepEqual(warnings, []);
});

test("a share group's own latest holds for a consumer that may not read it", async () => {
  const set = { 'share.auto.offset.reset': 'latest' };
  await cluster
    .client({ user: 'app' })
    .admin()
    .alterConfigs([{ type: 'group', name: 'recent', set }]);
  await cluster.produce(
    'events',
    [0, 1, 2].map((partition) => ({ partition, value: 'old' })),
  );
  await using client = connect();
  const values: string[] = [];
  const receiving = client.shareConsumer({ groupId: 'recent', topics: ['events'] }).receive();
  void receiving.then((records) => values.push(...records.map(({ value }) => String(value))));
  await until(async () => {
    await cluster.produce('events', [{ value: 'new' }]);
    return values.length > 0;
  });
  assert.deepEqual(new Set(values), new Set(['new']));
});

test('a consumer without a group needs no group permission, and fails on a topic that it may not read', async () => {
  await cluster.produce(
    'prices',
    [0, 1, 2].map((partition) => ({ partition, value: 'a' })),
  );
  await using client = new Client({ ...cluster.clientSettings('viewer').sluice, logger: { warn: () => undefined } });
  const partitions: number[] = [];
  await client.consumer({ topics: ['prices'], until: 'end' }).run(({ partition }) => partitions.push(partition));
  assert.deepEqual(partitions.sort(), [0, 1, 2]);
  const denied = client.consumer({ topics: ['prices', 'ledger'], onCaughtUp: () => assert.fail() });
  await assert.rejects(
    denied.run(() => undefined),
    { code: 'TOPIC_AUTHORIZATION_FAILED' },
  );
});
