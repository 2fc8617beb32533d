/** The users of schedules and workers keep their quotas and rights on secured brokers, whichever of them leads. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type ClientOptions } from '../../../src/index.ts';
import { numbers, QUEUE_BROKER_SETTINGS, until } from '../../harness/clients/queue-scenarios.ts';
import { startProcessCluster } from '../../harness/cluster/start-cluster.ts';

const QUOTA = 10 * 1024;
const VALUE = 'x'.repeat(15_000);
const MEASURED_MS = 20_000;
/** Each leader allows a burst of ten seconds, and the write that ends it. */
const BURST_BYTES = 10 * QUOTA + 4 * VALUE.length;

test('schedules and results respect quotas and ACLs across leader changes', async (context) => {
  const cluster = await startProcessCluster({ system: 'sluice', secured: true, settings: QUEUE_BROKER_SETTINGS });
  const clientOf = (user: string): Client => {
    const { ca, ...sasl } = cluster.security!.clientSecurity(user);
    const brokers = cluster.security!.bootstrap;
    return new Client({ brokers, tls: { ca: readFileSync(ca) }, sasl: sasl as ClientOptions['sasl'] });
  };
  const clients = [new Client({ brokers: cluster.bootstrap }), ...['sluice', 'java', 'kafkajs'].map(clientOf)];
  const [root, owner, reader, successor] = clients as [Client, Client, Client, Client];
  context.after(() =>
    Promise.allSettled(clients.map((each) => each.close({ timeoutMs: 1000 }))).finally(() => cluster.close()),
  );
  const denyWrite = (user: string, resourceName: string) =>
    root.admin().createAcls([
      {
        principal: `User:${user}`,
        operation: 'write',
        resourceType: 'topic',
        resourceName,
        patternType: 'literal',
        host: '*',
        permission: 'deny',
      },
    ]);
  const killLeader = async (): Promise<void> => {
    await cluster.waitUntilInSync('reports', 60_000);
    const leader = cluster.broker((await cluster.view('reports'))!.partitions[0]!.leader);
    await leader.kill();
    await cluster.startBroker(leader);
  };
  const reports = root.queue<string>('reports', { partitions: 1, replicationFactor: 3 });
  const tasks = root.queue<number, string>('tasks', { partitions: 1, replicationFactor: 3, lockMs: 5000 });
  await reports.add('first');
  await tasks.addAll(numbers(200).map((value) => ({ value })));
  const set = { producer_byte_rate: QUOTA };
  await root.admin().alterQuotas(['sluice', 'java'].map((user) => ({ entity: { user }, set })));
  await denyWrite('java', '*');
  const countReports = async () => (await reports.list({ state: 'waiting', limit: 1000 })).jobs.length;

  const runs: number[] = [];
  const errors: unknown[] = [];
  // The first job outlasts many locks, while the results of the others pause the worker.
  const handler = ({ value }: { value: number }) => runs.push(value) && (value === 0 ? sleep(MEASURED_MS, '') : VALUE);
  void reader
    .queue<number>('tasks', { setup: false })
    .process(handler, { concurrency: 2, prefetch: 1, onError: (error) => errors.push(error) });
  for (const name of 'abcd') await owner.queue('reports', { setup: false }).schedule(name, { everyMs: 100 }, VALUE);
  for (const leader of ['first', 'next']) {
    const [startMs, reportsBefore, runsBefore] = [performance.now(), await countReports(), runs.length];
    if (leader === 'next') await killLeader();
    await sleep(MEASURED_MS);
    const bytes = [(await countReports()) - reportsBefore, runs.length - runsBefore].map((jobs) => jobs * VALUE.length);
    const seconds = (performance.now() - startMs) / 1000;
    context.diagnostic(
      `${leader} leader: schedules and results have written ${bytes.join(' and ')} bytes in ${seconds} s`,
    );
    for (const each of bytes) assert.ok(each > 0 && each < 1.5 * QUOTA * seconds + BURST_BYTES, `${each} bytes`);
  }
  assert.deepEqual([errors, new Set(runs).size], [[], runs.length]);

  await denyWrite('sluice', 'reports');
  const areRejected = async () =>
    (await reports.schedules()).every(({ problem }) => problem?.includes('does not have Write'));
  await until('the schedules are refused', areRejected);
  const count = await countReports();
  await killLeader();
  await sleep(3000);
  assert.deepEqual([await areRejected(), await countReports()], [true, count]);
  await successor.queue('reports', { setup: false }).schedule('a', { everyMs: 100 }, VALUE);
  await until('the schedule runs for its new user', async () => (await countReports()) > count + 5);
});
