/** The checks of the simulation must accept these histories, which are rare but correct. */
import assert from 'node:assert/strict';
import { describe, type TestContext, test } from 'node:test';
import { ProducerCore } from '../../src/client/producer/producer-core.ts';
import { TRANSACTION_STATE_TOPIC } from '../../src/common/config-names/system-topics.ts';
import { buildBatch } from '../../src/common/records/builder.ts';
import { transactionFormat } from '../../src/server/coordinator/transaction/records.ts';
import type { TransactionStatus } from '../../src/server/coordinator/transaction/transaction.ts';
import { PLAIN_LAYOUT } from '../harness/cluster/layouts.ts';
import { createCluster, retry } from './cluster-origins.ts';
import { ClusterRun } from './cluster-run.ts';
import type { PropertyChanges, SimulatedHost } from './host.ts';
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
  const producer = new ProducerCore(run.world.client('open'), { transactionalId: 'open' });
  const never = new Promise<void>(() => undefined);
  void producer.transactions.run(() => producer.send({ topic: 'b', value: 'x' }).then(() => never));
  await run.expectSoon('all replicas have the record', () =>
    hosts.every((host) => host.replica('b', 0)?.highWatermark === 1),
  );
  hosts.find((host) => host.replica('b', 0)!.isLeader)!.kill();
  assert.match(String(run.findOpenTransaction()), /a transaction in b-0/);
});

test('the simulation confirms a recovery even if no later random write uses acks=all', async (context) => {
  const run = await start(context);
  run.startWorkload();
  context.mock.method(run.workload, 'produce', () => undefined);
  await run.finish();
});

test('the invariant allows a commit and then an abort in one producer epoch only for pre-KIP-890 clients', () => {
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

describe('if controllers get a different metadata.log.dir during a migration from ZooKeeper', () => {
  const MAX_ELECTIONS = 10;

  async function startMigrating(context: TestContext): Promise<ClusterRun> {
    const layout = { ...PLAIN_LAYOUT, nodes: 'migrating', directories: 'separate-metadata' } as const;
    const run = new ClusterRun({ seed: 1, brokers: 3, layout });
    context.after(() => run.close());
    await createCluster(run);
    return run;
  }

  async function elected(run: ClusterRun) {
    const find = () => run.world.hosts.find(({ raftState }) => raftState?.role.kind === 'leader');
    await run.expectSoon('the controllers have a leader', () => find() !== undefined);
    return { leader: find()!, epoch: find()!.raftState!.epoch };
  }

  async function restartWith(run: ClusterRun, changes: PropertyChanges): Promise<void> {
    await run.stopNodes(run.world.hosts);
    for (const host of run.world.hosts) host.changes = changes;
    for (const host of run.world.hosts) run.startNode(host);
    await run.expectRecovery({ awaitsMove: false });
  }

  async function move(run: ClusterRun): Promise<void> {
    const set = { 'sluice.zookeeper.migration.confirm': 'true' };
    await retry(
      run,
      'the move is confirmed',
      async () => (await run.admin.alterConfigs([{ type: 'broker', name: '', set }]))[0]!.ok,
    );
    await run.expectRecovery();
  }

  /** Pretends that `changed` have another directory, and that another node leads the same epoch. */
  async function assertAlarm(context: TestContext, run: ClusterRun, changed: readonly SimulatedHost[]): Promise<void> {
    const { leader } = await elected(run);
    const state = leader.raftState;
    for (const host of changed) host.changes = { 'metadata.log.dir': '/other' };
    context.mock.getter(leader, 'raftState', () => undefined);
    context.mock.getter(run.world.hosts.find((host) => host !== leader)!, 'raftState', () => state);
    await assert.rejects(run.world.runFor(1000), /has two leaders/);
  }

  test('epoch reuse is allowed before the migration is confirmed if all directories change, and no data is lost', async (context) => {
    const run = await startMigrating(context);
    run.workload.produce();
    const earlier = [await elected(run)];
    for (let isUsedAgain = false; !isUsedAgain;) {
      assert.ok(earlier.length < MAX_ELECTIONS, 'no epoch gets another leader');
      await restartWith(run, { 'metadata.log.dir': `/other${earlier.length}` });
      const now = await elected(run);
      isUsedAgain = earlier.some(({ epoch, leader }) => epoch === now.epoch && leader !== now.leader);
      earlier.push(now);
    }
    await restartWith(run, {});
    run.startWorkload();
    await run.finish();
  });

  test('two leaders in one epoch of their new quorum are still a violation', async (context) => {
    const run = await startMigrating(context);
    await restartWith(run, { 'metadata.log.dir': '/other' });
    await assertAlarm(context, run, []);
  });

  test('two leaders in one epoch are a violation if one controller keeps its directory', async (context) => {
    const run = await startMigrating(context);
    await assertAlarm(context, run, run.world.hosts.slice(1));
  });

  test('two leaders in one epoch are a violation after the migration is confirmed', async (context) => {
    const run = await startMigrating(context);
    await move(run);
    await assertAlarm(context, run, run.world.hosts);
  });
});
