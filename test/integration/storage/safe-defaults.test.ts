/** With default settings, an acknowledged record is either on disk or on several brokers. */
import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { Client } from '../../../src/index.ts';
import { NO_FSYNC } from '../../../src/server/config/no-fsync.ts';
import { durableEnd } from '../../../src/server/storage/log/log-fixture.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { RunningCluster } from '../../../src/testing/running-cluster.ts';
import { InProcessNodes } from '../../harness/sluice/in-process-nodes.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { SluiceProcess } from '../../harness/sluice/sluice-process.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';
import { unusedConsecutivePorts } from '../../harness/system/ports.ts';

const NEVER = NO_FSYNC['log.flush.interval.messages'];

/** Creates a topic with default settings, and resolves with its replication factor and `flush.messages`. */
async function defaultsAt(brokers: string, name = 'probe') {
  await using client = new Client({ brokers });
  const admin = client.admin();
  const { replicationFactor } = await admin.createTopic({ name });
  const describe = async () => (await admin.describeConfigs([{ type: 'topic', name, options: ['flush.messages'] }]))[0];
  await until(async () => (await describe()).ok, 'the topic is known');
  return [replicationFactor, (await describe()).entries[0].value];
}

test('a single broker fsyncs records, offsets, transaction state and jobs before it acknowledges them', async () => {
  await using broker = await startTestBroker();
  await using client = new Client({ brokers: broker.address });
  const assertFlushed = (topic: string) => {
    const logs = [...broker.services.logs.all()].filter((log) => log.topic === topic && log.endOffset > 0);
    assert.ok(logs.length > 0, topic);
    for (const log of logs) assert.equal(durableEnd(log), log.endOffset, topic);
  };
  await client.admin().createTopic({ name: 'orders' });
  for (const acks of ['all', 1]) {
    await client.producer({ acks }).send({ topic: 'orders', value: 'order' });
    assertFlushed('orders');
  }
  await client.admin().commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 1n }]);
  assertFlushed('__consumer_offsets');
  await client.producer({ transactionalId: 'checkout' }).transaction(async (transaction) => {
    await transaction.send({ topic: 'orders', value: 'order' });
    assertFlushed('__transaction_state');
  });
  await client.queue('emails').add(1);
  assertFlushed('emails');
  assert.deepEqual(await defaultsAt(broker.address), [1, '1']);
});

test('every in-sync replica fsyncs a record before it is acknowledged', async () => {
  await using nodes = await InProcessNodes.start({ count: 3 });
  assert.deepEqual(await defaultsAt(nodes.address(1), 'orders'), [3, '1']);
  await using client = new Client({ brokers: nodes.address(1) });
  const durableEnds = () =>
    [1, 2, 3].map((id) => durableEnd(nodes.node(id).services.logs.get({ topic: 'orders', partition: 0 })));
  for (let end = 1; end <= 20; end++) {
    await client.producer().send({ topic: 'orders', value: 'order' });
    assert.deepEqual(durableEnds(), [end, end, end]);
  }
});

test('a topic that stops opting out of fsync flushes its earlier records', async () => {
  await using broker = await startTestBroker();
  await using client = new Client({ brokers: broker.address });
  await client.admin().createTopic({ name: 'orders', configs: { 'flush.messages': NEVER } });
  await client.producer().send({ topic: 'orders', value: 'order' });
  const log = broker.services.logs.get({ topic: 'orders', partition: 0 });
  assert.equal(durableEnd(log), 0);
  await new SluiceCommand({ brokers: broker.address }).output([
    'config',
    'alter',
    'topic',
    'orders',
    '--reset',
    'flush.messages',
  ]);
  await until(() => log.recoveryPoint === 1, 'the record is on disk');
});

test('doctor reports a topic that was created before the third broker joined', async () => {
  await using nodes = await InProcessNodes.start({ count: 2 });
  assert.deepEqual(await defaultsAt(nodes.address(1), 'early'), [2, '1']);
  const sluice = new SluiceCommand({ brokers: nodes.address(1) });
  assert.doesNotMatch(await sluice.output(['doctor']), /before all brokers had joined/);
  await nodes.launch(3);
  assert.match(await sluice.output(['doctor']), /early-0.*before all brokers had joined/);
});

test('an embedded broker skips the fsync only in a directory that it deletes itself', async (context) => {
  const dataDir = makeTemporaryDirectory('sluice-kept');
  context.after(() => rmSync(dataDir, { recursive: true }));
  const flushedOffset = async (options) => {
    const running = await RunningCluster.start({ ...options, topics: ['orders'] });
    try {
      const [{ address, services }] = running.brokers;
      await using client = new Client({ brokers: `${address.host}:${address.port}` });
      await client.producer().send({ topic: 'orders', value: 'order' });
      return durableEnd(services.logs.get({ topic: 'orders', partition: 0 }));
    } finally {
      await running.close();
    }
  };
  assert.deepEqual([await flushedOffset({}), await flushedOffset({ dataDir })], [0, 1]);
});

for (const [flags, expected] of [
  ['--no-fsync', [1, NEVER]],
  ['--brokers 2', [2, '1']],
  ['--brokers 2 --no-fsync', [2, NEVER]],
] as const) {
  test(`sluice start ${flags} gives topics flush.messages=${expected[1]}`, async (context) => {
    const home = makeTemporaryDirectory('sluice-fsync');
    const port = await unusedConsecutivePorts(2);
    const args = ['--host', '127.0.0.1', '--port', String(port), '--data-dir', join(home, 'data'), ...flags.split(' ')];
    const sluice = new SluiceProcess(args, { settings: { 'sluice.http.listener': 'none' } });
    context.after(() => sluice.end('SIGTERM').then(() => rmSync(home, { recursive: true })));
    await sluice.ready;
    assert.deepEqual(await defaultsAt(`127.0.0.1:${port}`), expected);
  });
}

test('sluice start rejects --no-fsync together with a flush interval', async () => {
  const sluice = new SluiceProcess(['--port', '0', '--no-fsync'], { settings: { 'log.flush.interval.messages': '1' } });
  await assert.rejects(sluice.ready, /--no-fsync cannot be used with --set log\.flush\.interval\.messages/);
});
