/** A single node restarts after a power failure in which a partition or the transaction log lost its tail. */
import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { cpSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { Client } from '../../../src/client/public/client.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { blocksOf } from '../../harness/manual/blocks.ts';
import { readKeys } from '../../harness/protocol/transactional-reads.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';
import { argumentsOf, problemsOf } from '../../harness/sluice/suggestions.ts';
import { startTestBroker } from '../../harness/sluice/test-broker.ts';

const ORDERS = { topic: 'orders', partition: 0 };
const TRANSACTION_LOG = '__transaction_state-0';
const CONFIG = { 'transaction.state.log.num.partitions': '1', 'offsets.topic.num.partitions': '1' };

/** A node whose partition directories can be saved while it runs, and rolled back to that state by a power failure. */
async function startNode(context, transactionVersion) {
  const root = makeTemporaryDirectory('sluice-markers');
  const dataDirectory = join(root, 'data');
  const saved = new Set();
  const node = {
    dataDirectory,
    async start() {
      node.broker = await startTestBroker({ dataDirectory, config: CONFIG });
      const brokers = `127.0.0.1:${node.broker.port}`;
      node.client = new Client({ brokers });
      node.sluice = new SluiceCommand({ brokers });
      node.producer = node.client.producer({ transactionalId: 'checkout' });
    },
    async stop() {
      await node.client.close();
      await node.broker.close();
    },
    save(name) {
      cpSync(join(dataDirectory, name), join(root, name), { recursive: true });
      saved.add(name);
    },
    async losePower() {
      await node.stop();
      for (const name of saved) {
        rmSync(join(dataDirectory, name), { recursive: true });
        cpSync(join(root, name), join(dataDirectory, name), { recursive: true });
        rmSync(join(root, name), { recursive: true });
      }
      saved.clear();
      for (const name of readdirSync(dataDirectory))
        if (/checkpoint$|cleanshutdown$/.test(name)) rmSync(join(dataDirectory, name));
      await node.start();
    },
    /** Keys that start with `aborted` are aborted. `beforeEnd` runs after the write. */
    async write(key, beforeEnd = () => undefined) {
      const declined = new Error('declined');
      await node.producer
        .transaction(async (transaction) => {
          await transaction.send({ ...ORDERS, key, value: 'v' });
          await beforeEnd(transaction);
          if (key.startsWith('aborted')) throw declined;
        })
        .catch((error) => assert.equal(error, declined));
      const state = async () => (await node.sluice.output(['transactions', 'list'])).includes('Complete');
      await until(state, 'the transaction is complete');
    },
    async committed() {
      const connection = node.broker.connect();
      const records = await readKeys(connection, ORDERS, { isolation: 'read_committed' });
      connection.close();
      return records.map(({ key }) => key);
    },
    findHanging: (...flags) =>
      node.sluice.json('transactions find-hanging', ['transactions', 'find-hanging', ...flags]),
    hanging: async () => (await problemsOf(node.sluice, [])).filter(({ check }) => check === 'hanging-transaction'),
  };
  await node.start();
  context.after(async () => {
    await node.stop();
    rmSync(root, { recursive: true });
  });
  const admin = node.client.admin();
  if (transactionVersion < 2)
    await admin.updateFeatures([{ name: 'transaction.version', level: transactionVersion, change: 'safe-downgrade' }]);
  await admin.createTopic({ name: 'orders', partitions: 1 });
  return node;
}

for (const version of [1, 2]) {
  describe(`transaction.version ${version}`, () => {
    for (const [lost, later, expected] of [
      ['committed', 'aborted', ['first', 'committed']],
      ['aborted', 'committed', ['first', 'committed after the restart']],
    ]) {
      it(`the lost marker of a transaction that was ${lost} is rewritten before the next transaction ends`, async (context) => {
        const node = await startNode(context, version);
        await node.write('first');
        await node.write(lost, () => node.save('orders-0'));
        await node.write(`${later} and lost completely`);
        await node.losePower();
        await node.write(`${later} after the restart`);
        assert.deepEqual(await node.committed(), expected);
        assert.deepEqual(await node.hanging(), []);
      });
    }

    it('a transaction whose outcome is lost stays open until the command from doctor aborts it', async (context) => {
      const node = await startNode(context, version);
      await node.write('first');
      node.save(TRANSACTION_LOG);
      await node.write('aborted', () => node.save('orders-0'));
      await node.losePower();
      await node.write('next');
      assert.deepEqual(await node.committed(), ['first'], 'no later commit applies to the open transaction');
      const [finding, ...others] = await node.hanging();
      assert.match(finding.message, /orders-0 at offset 2$/);
      assert.deepEqual(others, []);
      assert.deepEqual([(await node.findHanging()).length, await node.findHanging('--min-age', '15m')], [1, []]);
      await node.sluice.output([...argumentsOf(finding.commands[0]), '--yes']);
      assert.deepEqual(await node.committed(), ['first', 'next']);
      assert.deepEqual(await node.hanging(), []);
    });

    it('the outcome of a lost transaction does not apply to a later one at the same offset', async (context) => {
      const node = await startNode(context, version);
      await node.write('first');
      node.save('orders-0');
      await node.write('committed and lost');
      await node.losePower();
      await node.write('aborted', () => {
        for (const name of ['orders-0', TRANSACTION_LOG]) node.save(name);
      });
      await node.losePower();
      await node.write('last');
      assert.deepEqual(await node.committed(), ['first', 'last']);
    });

    it('neither doctor nor find-hanging reports a transaction that is in progress', async (context) => {
      const node = await startNode(context, version);
      await node.write('first', async () =>
        assert.deepEqual([await node.hanging(), await node.findHanging()], [[], []]),
      );
    });
  });
}

it('a producer can write again after the transaction log has lost its latest epochs', async (context) => {
  const node = await startNode(context, 2);
  await node.write('first');
  node.save(TRANSACTION_LOG);
  const keys = ['a', 'b', 'c', 'd'];
  for (const key of keys) await node.write(key);
  await node.losePower();
  await node.write('last');
  assert.deepEqual(await node.committed(), ['first', ...keys, 'last']);
});

it('transactional offset commits become stable even though their marker was lost', async (context) => {
  const node = await startNode(context, 2);
  await node.write('input');
  const consumer = node.client.consumer({
    groupId: 'billing',
    topics: ['orders'],
    offsetReset: 'earliest',
    autoCommit: false,
  });
  await consumer[Symbol.asyncIterator]().next();
  await node.write('output', async (transaction) => {
    await transaction.commitOffsets(consumer);
    node.save('__consumer_offsets-0');
  });
  await node.losePower();
  const offsets = () => node.client.admin().groupOffsets('billing');
  await until(async () => Number((await offsets())[0]?.offset) === 1);
});

it('the steps in the manual find and rebuild a transaction index that lost entries under 0.3.0', async (context) => {
  const node = await startNode(context, 2);
  const { dataDirectory } = node;
  for (const key of ['aborted', 'first', 'aborted too']) await node.write(key);
  await node.stop();
  truncateSync(join(dataDirectory, 'orders-0', `${'0'.repeat(20)}.txnindex`), 34);
  writeFileSync(join(dataDirectory, 'sluice-aborts-checkpoint'), '0\n1\norders 0 0\n');
  const [verify, remove] = blocksOf('runbooks/recovery.md', 'Rebuild a damaged transaction index').map((command) =>
    command.replaceAll('/var/lib/sluice', dataDirectory),
  );
  const { code, stdout } = await node.sluice.run(argumentsOf(verify));
  assert.equal(code, 1);
  assert.match(stdout, /0{20}\.txnindex/);
  execSync(remove);
  await node.start();
  assert.deepEqual(await node.committed(), ['first']);
});
