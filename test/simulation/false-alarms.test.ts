/** The checks of the simulation must accept these histories, which are rare but correct. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { Producer } from '../../src/client/producer/producer.ts';
import { TRANSACTION_STATE_TOPIC } from '../../src/common/config-names/system-topics.ts';
import { buildBatch } from '../../src/common/records/builder.ts';
import { transactionFormat } from '../../src/server/coordinator/transaction/records.ts';
import type { TransactionStatus } from '../../src/server/coordinator/transaction/transaction.ts';
import { createCluster } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';
import { TransactionInvariants } from './transaction-invariants.ts';

async function start(context: TestContext): Promise<ClusterRun> {
  const run = new ClusterRun({ seed: 1, brokers: 3, quorum: 'raft' });
  context.after(() => run.close());
  await createCluster(run);
  return run;
}

test('the simulation waits for an open transaction while its partition has no leader', async (context) => {
  const run = await start(context);
  const { hosts } = run.world;
  const producer = new Producer(run.world.client('open'), { transactionalId: 'open' });
  const never = new Promise<void>(() => undefined);
  void producer.transactions.run(() => producer.send({ topic: 'b', value: 'x' }).then(() => never));
  await run.expectSoon('all replicas have the record', () =>
    hosts.every((host) => host.replica('b', 0)?.highWatermark === 1),
  );
  hosts.find((host) => host.replica('b', 0)!.isLeader)!.kill();
  assert.match(String(run.findOpenTransaction()), /a transaction in b-0/);
});

test('a recovery is confirmed although no random write after it has acks=all', async (context) => {
  const run = await start(context);
  run.startWorkload();
  context.mock.method(run.workload, 'produce', () => undefined);
  await run.finish();
});

test('only a client without KIP-890 may commit one transaction and abort the next one in the same epoch', () => {
  const violationsWith = (clientVersion: number): string[] => {
    const invariants = new TransactionInvariants();
    const write = (status: TransactionStatus, startMs: number): string[] => {
      const producer = { producerId: 7, producerEpoch: 0, previousProducerId: 7, nextProducerId: -1 };
      const times = { timeoutMs: 1000, startMs, updateMs: startMs };
      const rest = { transactionalId: 'id', status, lastProducerEpoch: -1, partitions: new Map(), clientVersion };
      const transaction = { ...producer, ...times, ...rest };
      const { key, value } = transactionFormat(() => 1).encode({ transactionalId: 'id', transaction });
      const bytes = buildBatch({ baseOffset: 0, leaderEpoch: 0, records: [{ key, value, timestamp: startMs }] });
      const violation = invariants.add(TRANSACTION_STATE_TOPIC, 0, bytes, 0);
      return violation === undefined ? [] : [violation];
    };
    return [write('Ongoing', 1), write('PrepareCommit', 1), write('Ongoing', 2), write('PrepareAbort', 2)].flat();
  };
  assert.deepEqual(violationsWith(1), []);
  assert.match(String(violationsWith(2)), /is aborted in its coordinator, but committed/);
});
