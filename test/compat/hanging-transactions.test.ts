/** The tools of Kafka and Sluice find a transaction that no coordinator knows, and abort it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Client } from '../../src/index.ts';
import { runAll } from '../harness/clients/client.ts';
import { findClient } from '../harness/clients/clients.ts';
import { startTarget } from '../harness/clients/target.ts';
import { leaveTransactionOpen } from '../harness/protocol/hanging-transaction.ts';
import { SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

test('kafka-transactions and sluice transactions find hanging transactions and abort them', async (context) => {
  const java = requireToolchain(context, await findClient('java'));
  if (java === undefined) return;
  const broker = await startTarget({ settings: { 'transaction.partition.verification.enable': 'false' } });
  context.after(() => broker.remove());
  await using client = new Client({ brokers: broker.bootstrap });
  const partitions = ['first', 'second'].map((topic) => ({ topic, partition: 0 }));
  for (const { topic } of partitions) {
    await client.admin().createTopic({ name: topic });
    await leaveTransactionOpen(broker.bootstrap, topic);
  }

  const [found, aborted] = await runAll(
    java(broker.bootstrap),
    ['find-hanging --topic first', 'abort --topic first --partition 0 --start-offset 0'].map((command) => ({
      op: 'tool' as const,
      main: 'org.apache.kafka.tools.TransactionsCommand',
      parameters: ['--bootstrap-server', broker.bootstrap, ...command.split(' ')],
    })),
  );
  assert.match(found!.stdout, /^first\s+0\s+4000\s/m);
  assert.equal(aborted!.exit, 0, aborted!.stderr);

  const sluice = new SluiceCommand({ brokers: broker.bootstrap });
  const hanging = await sluice.json<{ topic: string }[]>('transactions find-hanging', ['transactions', 'find-hanging']);
  assert.deepEqual(
    hanging.map(({ topic }) => topic),
    ['second'],
  );
  await sluice.output(['transactions', 'abort', 'second', '0', '--start-offset', '0']);
  const described = await client.admin().describeProducers(partitions);
  assert.deepEqual(
    described.map(({ producers }) => producers[0]?.transactionStart),
    [-1n, -1n],
  );
});
