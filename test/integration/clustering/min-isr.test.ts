/** The default minimum ISR, as clients and operators see it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually, until } from '../../../src/common/base/until.test-support.ts';
import { Client, string } from '../../../src/index.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const MIN_ISR = 'min.insync.replicas';
const ONE_ATTEMPT = { retries: 0, idempotent: false };

async function described(client: Client, type, name: string, option = MIN_ISR) {
  const [{ entries }] = await client.admin().describeConfigs([{ type, name, options: [option] }]);
  return `${entries?.[0].value} from ${entries?.[0].source}`;
}

const expectMinIsr = (client: Client, topic: string, expected: string) =>
  eventually(async () => assert.equal(await described(client, 'topic', topic), expected));

const expectInSync = (client: Client, topic: string, count: number) =>
  eventually(async () => {
    const [{ partitions }] = await client.admin().describeTopics([topic]);
    assert.deepEqual(new Set(partitions?.map(({ inSync }) => inSync.length)), new Set([count]));
  });

test('three replicas need two in sync until the topic opts out, whatever a tool or a cluster-wide 1 says', async () => {
  await using nodes = await InProcessNodes.start({ count: 3 });
  await using client = new Client({ brokers: nodes.address(1) });
  const [admin, sluice] = [client.admin(), new SluiceCommand({ brokers: nodes.address(1) })];
  await admin.createTopic({ name: 'orders', assignments: [[1, 2, 3]], configs: { [MIN_ISR]: '3' } });
  await admin.createTopic({ name: 'pair', assignments: [[1, 2]] });
  await expectMinIsr(client, 'orders', '3 from topic');
  const reset = await sluice.run(['config', 'alter', 'topic', 'orders', '--reset', MIN_ISR]);
  assert.doesNotMatch(reset.stderr, /single replica/);
  await expectMinIsr(client, 'orders', '2 from default');
  await expectMinIsr(client, 'pair', '1 from all brokers');
  assert.equal(await described(client, 'broker', '1', 'default.replication.factor'), '3 from default');

  await sluice.output(['config', 'alter', 'broker', '--set', `${MIN_ISR}=2`]);
  await expectMinIsr(client, 'pair', '2 from all brokers');
  const { stderr } = await sluice.run(['config', 'alter', 'broker', '--set', `${MIN_ISR}=1`]);
  assert.match(stderr, /use the default \(pair\), a write can be acknowledged by a single replica/);
  assert.match(stderr, /three or more replicas still require two in-sync replicas/);
  await expectMinIsr(client, 'orders', '2 from default');

  await nodes.stop(2, 3);
  await expectInSync(client, 'orders', 1);
  await using producer = client.producer(ONE_ATTEMPT);
  await assert.rejects(producer.send({ topic: 'orders', value: 'a' }), { code: 'NOT_ENOUGH_REPLICAS' });
  await producer.send({ topic: 'pair', value: 'a' });
  const under = await sluice.output(['topics', 'describe', '--under-min-isr']);
  assert.deepEqual([under.includes('orders'), under.includes('pair')], [true, false]);
  await sluice.output(['topics', 'alter', 'orders', '--config', `${MIN_ISR}=1`]);
  await expectMinIsr(client, 'orders', '1 from topic');
  await producer.send({ topic: 'orders', value: 'b' });
});

test("a value in every broker's file turns the default off", async () => {
  await using nodes = await InProcessNodes.start({ count: 3, config: { [MIN_ISR]: '1' } });
  await using client = new Client({ brokers: nodes.address(1) });
  await client.admin().createTopic({ name: 'orders', assignments: [[1, 2, 3]] });
  await nodes.stop(2, 3);
  await expectInSync(client, 'orders', 1);
  await using producer = client.producer(ONE_ATTEMPT);
  await producer.send({ topic: 'orders', value: 'a' });
  await expectMinIsr(client, 'orders', '1 from all brokers');
});

test('a restore onto fewer brokers does not store the default of the original topic', async () => {
  await using source = await InProcessNodes.start({ count: 3 });
  await using target = await InProcessNodes.start({ count: 2 });
  await using from = new Client({ brokers: source.address(1) });
  await using to = new Client({ brokers: target.address(1) });
  await from.admin().createTopic({ name: 'orders', partitions: 1 });
  await from.producer().send({ topic: 'orders', value: 'a' });
  const backups = source.path(1, 'backups');
  await new SluiceCommand({ brokers: source.address(1) }).output(['backup', 'create', backups]);
  await new SluiceCommand({ brokers: target.address(1) }).output([
    'backup',
    'restore',
    backups,
    '--replication-factor',
    '2',
  ]);
  await expectMinIsr(to, 'orders', '1 from all brokers');
});

for (const [settings, config, expected] of [
  ['default settings', {}, '2 from default'],
  ["the guide's settings", { 'default.replication.factor': '3', [MIN_ISR]: '2' }, '2 from all brokers'],
] as const) {
  test(`one node grows to three with ${settings}, and never lacks replicas for a write`, async () => {
    await using nodes = await InProcessNodes.create({ count: 3, voters: [1, 2, 3], config });
    const listeners = `PLAINTEXT://${nodes.address(1)}`;
    const single = await startTestBroker({ dataDirectory: nodes.path(1, 'data'), config: { listeners } });
    await using client = new Client({ brokers: nodes.address(1) });
    await client.admin().createTopic({ name: 'orders', partitions: 1 });
    await using producer = client.producer({ value: string });
    await using probe = client.producer(ONE_ATTEMPT);
    await producer.sendAll(Array.from({ length: 40 }, () => ({ topic: 'orders', value: 'old'.repeat(100_000) })));

    const [written, read, errors] = [new Set<string>(), new Set<string | null>(), new Set<string>()];
    await using consumer = client.consumer({ groupId: 'billing', topics: ['orders'], value: string });
    const reading = (async () => {
      for await (const { value } of consumer) if (read.add(value).has('end')) break;
    })();
    let isGrowing = true;
    const writing = (async () => {
      while (isGrowing) {
        await producer.send({ topic: 'orders', value: `order ${written.size}` });
        written.add(`order ${written.size}`);
        await probe.send({ topic: 'orders', value: 'probe' }).catch(({ code }) => errors.add(code));
      }
    })();
    try {
      await until(() => read.has('order 0')).finally(() => single.close());
      await nodes.start(...nodes.ids);
      await expectInSync(client, '__consumer_offsets', 3);
      const sluice = new SluiceCommand({ brokers: nodes.address(1) });
      await sluice.output('cluster rebalance --replication-factor 3 --execute --watch'.split(' '));
      await expectInSync(client, 'orders', 3);
    } finally {
      isGrowing = false;
    }
    await writing;
    await producer.send({ topic: 'orders', value: 'end' });
    await reading;
    assert.doesNotMatch([...errors].join(), /NOT_ENOUGH_REPLICAS/);
    assert.deepEqual([...written.difference(read)], []);
    for (const topic of ['orders', '__consumer_offsets']) await expectMinIsr(client, topic, expected);
  });
}
