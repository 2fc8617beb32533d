/** The note about groups that keep falling behind, and the order of the topics in findings. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { systemDependencies } from '../../../src/client/cluster/dependencies.ts';
import { type Clock, systemClock } from '../../../src/common/base/clock.ts';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { startCluster } from '../../../src/testing/index.ts';
import { checkCluster } from '../../../src/tools/inspect/checks/check-cluster.ts';
import { type Finding, Findings } from '../../../src/tools/inspect/checks/findings.ts';
import { MAX_SAMPLING_MS, SAMPLE_INTERVAL_MS } from '../../../src/tools/inspect/lag/falling-behind.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const HOUR_MS = 3_600_000;
/** The records that each group commits while 100 arrive. All but `recent` are an hour behind, and all but `empty` have a member. */
const RATES = { outpaced: 10, 'also-outpaced': 50, steady: 100, 'catching-up': 150, empty: 10, recent: 10 };

test('doctor samples all groups together, and notes only those that are far behind and outpaced', async () => {
  await using brokers = await startCluster({ brokers: 1, topics: { old: 1, recent: 1 } });
  const client = brokers.client();
  const producer = client.producer();
  const send = async (count: number) => {
    await producer.sendAll(Array(count).fill({ topic: 'old', value: 'x', timestamp: Date.now() - HOUR_MS }));
    await producer.sendAll(Array(count).fill({ topic: 'recent', value: 'x' }));
  };
  await send(10_000);
  const commits: ((round: number) => Promise<unknown>)[] = [];
  for (const [groupId, rate] of Object.entries(RATES)) {
    const topic = groupId === 'recent' ? 'recent' : 'old';
    const at = (round: number) => [{ topic, partition: 0, offset: BigInt(rate * round) }];
    if (groupId === 'empty') commits.push((round) => client.admin().commitGroupOffsets(groupId, at(round)));
    else {
      const consumer = client.consumer({ groupId, topics: [topic], offsetReset: 'earliest', autoCommit: false });
      for await (const _ of consumer) break;
      commits.push((round) => consumer.commit(at(round)));
    }
  }
  let rounds = 0;
  const advance = async () => {
    await send(100);
    rounds++;
    await Promise.all(commits.map((commit) => commit(rounds)));
  };
  await advance();
  // Each wait between two samples takes one round of traffic, and no real time. The time limit expires in rounds too.
  let limit: { readonly atMs: number; readonly callback: () => void } | undefined;
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => SAMPLE_INTERVAL_MS * rounds,
    after: (ms, callback, options) => {
      if (ms === MAX_SAMPLING_MS) limit = { atMs: SAMPLE_INTERVAL_MS * rounds + ms, callback };
      else if (ms !== SAMPLE_INTERVAL_MS) return systemClock.after(ms, callback, options);
      else if (SAMPLE_INTERVAL_MS * rounds >= limit!.atMs) limit!.callback();
      else void advance().then(callback);
      return { cancel: () => undefined };
    },
  };
  await using cluster = new Cluster({ bootstrapServers: brokers.bootstrapServers }, { ...systemDependencies, clock });
  const options = { reachable: new Set([1]), lagSamplingMs: Infinity };
  const failed = new Findings();
  failed.error('disk', 'the disk is full', 'Free space.');
  await checkCluster(cluster, failed, options);
  assert.equal(rounds, 1, 'an error is reported without sampling');
  const findings = new Findings();
  await checkCluster(cluster, findings, options);
  const found = findings.all.filter(({ message }) => message.startsWith('group '));
  assert.deepEqual(
    found.map(({ severity, check, message }) => `${severity} ${check} ${message.split(' ')[1]}`).sort(),
    ['note growing-lag also-outpaced', 'note growing-lag outpaced'],
  );
  assert.match(found[0]!.message, /is 6\d min behind, and its lag grew by at least [\d,]+ records in 1\d s/);
});

test('doctor samples for no longer than --timeout', async () => {
  await using cluster = await startCluster({ brokers: 1, topics: { old: 1 } });
  await cluster.produce('old', Array(2).fill({ value: 'x', timestamp: Date.now() - HOUR_MS }));
  const consumer = cluster
    .client()
    .consumer({ groupId: 'g', topics: ['old'], offsetReset: 'earliest', autoCommit: false });
  for await (const _ of consumer) break;
  await consumer.commit();
  const samples = cluster.addFault({ requests: 'OffsetFetch', clientId: 'sluice-doctor' });
  await new SluiceCommand({ brokers: cluster.bootstrapServers }).run(['doctor', '--timeout', '3s']);
  assert.ok(samples.hits > 0 && samples.hits < 12, `${samples.hits} requests`);
});

test("findings name users' topics before internal ones", async () => {
  await using cluster = await startCluster({ brokers: 3, topics: { _private: 3, orders: 3 } });
  await cluster.produce('orders', [{ value: 'lamp' }]);
  await cluster
    .client()
    .admin()
    .commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0n }]);
  await cluster.broker(3).stop();
  const sluice = new SluiceCommand({ brokers: cluster.bootstrapServers });
  await eventually(async () => {
    const { findings }: { findings: Finding[] } = JSON.parse((await sluice.run(['doctor', '--json'])).stdout);
    const lists = findings.filter(({ message }) => /partitions \(/.test(message));
    assert.ok(lists.some(({ check }) => check === 'replicas'));
    for (const { message } of lists) assert.match(message, /partitions \(orders-0, orders-1, orders-2, /);
  });
});
