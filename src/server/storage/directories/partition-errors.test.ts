import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { appendEach, testDependencies } from '../log/log.test-support.ts';
import { LogManager } from './log-manager.ts';

const [TOPIC_ID, OTHER_ID] = ['ckhF3xLEQsqTd6aJf9KTaQ', 'dkhF3xLEQsqTd6aJf9KTaQ'];
const ORDERS = { topic: 'orders', partition: 0 };

const logOf = (logs: LogManager, topic: string, id = TOPIC_ID) =>
  logs.getOrCreate({ topic, partition: 0 }, id, testLogConfig);

async function setUp(context: TestContext) {
  const disk = new SimulatedDisk({ random: seededRandom(1), rules: 'windows' });
  const open = async (): Promise<LogManager> => {
    const options = { directories: ['/d'], nodeId: 1, configOf: () => testLogConfig };
    const logs = new LogManager(options, { ...testDependencies(), fileSystem: disk.boot() });
    context.after(() => logs.close());
    await logs.open();
    return logs;
  };
  const logs = await open();
  appendEach(logOf(logs, 'orders'), ['a', 'b', 'c']);
  return { disk, open, logs };
}

test('a name that the disk cannot store affects only its partition', async (context) => {
  const { logs } = await setUp(context);
  for (const topic of ['Orders', 'aux.events']) assert.throws(() => logOf(logs, topic, OTHER_ID), /cannot be created/);
  assert.match(String(logs.offlineLogs.get('Orders-0')), /differ only in case/);
  for (const topic of ['Orders', 'aux.events']) logs.delete({ topic, partition: 0 });
  await logOf(logs, 'orders').flush();
  assert.deepEqual([logs.onlineDirectories, logs.offlineLogs.size], [['/d'], 0]);
});

for (const [code, online] of [
  ['EACCES', ['/d']],
  ['EIO', []],
] as const) {
  test(`${code} in one log leaves ${online.length} directories online`, async (context) => {
    const { disk, logs } = await setUp(context);
    disk.failBelow('/d/orders-0', code);
    await assert.rejects(logOf(logs, 'orders').flush());
    assert.deepEqual(logs.onlineDirectories, online);
  });
}

test('a log that cannot be loaded is not replaced, and keeps its start offset', async (context) => {
  const { disk, logs, open } = await setUp(context);
  await logs.close();
  disk.boot().replaceFile('/d/log-start-offset-checkpoint', Buffer.from('0\n1\norders 0 2\n'));
  disk.failBelow('/d/orders-0', 'EACCES');
  const second = await open();
  assert.throws(() => logOf(second, 'orders'), /could not be loaded: EACCES/);
  appendEach(logOf(second, 'other', OTHER_ID), ['a']);
  await second.close();
  disk.heal('/d/orders-0');
  const { startOffset, endOffset } = logOf(await open(), 'orders');
  assert.deepEqual([startOffset, endOffset], [2, 3]);
});

test('a deleted log that another process has open is renamed later', async (context) => {
  const { disk, logs } = await setUp(context);
  disk.failBelow('/d/orders-0', 'EBUSY');
  logs.delete(ORDERS);
  assert.throws(() => logOf(logs, 'orders', OTHER_ID), /cannot be renamed/);
  disk.heal('/d/orders-0');
  assert.equal(logOf(logs, 'orders', OTHER_ID).endOffset, 0);
});
