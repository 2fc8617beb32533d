/** The consumers' defaults on three secured brokers, for a user that may only read. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { startCluster, type TestCluster } from '../../../src/testing/index.ts';

const TOPICS = ['payments', 'ledger', 'jobs'];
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
    users: { app: 'lamp', reader: { password: 'desk', acls } },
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

test('a share consumer that may not read the configs of its group starts at the earliest offset, and warns once', async () => {
  const warnings: string[] = [];
  for (const value of ['first', 'second']) {
    await cluster.produce('jobs', [{ value }]);
    await using client = connect(warnings);
    const [record] = await client.shareConsumer({ groupId: 'workers', topics: ['jobs'] }).receive();
    assert.deepEqual([String(record.value), await record.accept()], [value, true]);
  }
  assert.equal(warnings.length, 1, warnings.join('\n'));
  assert.match(warnings[0], /starts at the earliest offset of topic jobs.*DescribeConfigs/);
});
