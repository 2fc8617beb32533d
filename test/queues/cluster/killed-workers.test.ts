/** The client's queues on three secured brokers, while workers and a broker die. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, type ClientOptions, type Job } from '../../../src/index.ts';
import { deadLetters, numbers, QUEUE_BROKER_SETTINGS, sorted } from '../../harness/clients/queue-scenarios.ts';
import { startProcessCluster } from '../../harness/cluster/start-cluster.ts';
import { endWithThisProcess } from '../../harness/system/program.ts';

const TIMEOUT_MS = 60_000;
const WORKER = join(import.meta.dirname, `queue-worker${import.meta.filename.slice(-3)}`);

test('queue jobs survive worker failures on three secured brokers', async (context) => {
  const settings = {
    ...QUEUE_BROKER_SETTINGS,
    'share.coordinator.state.topic.num.partitions': '3',
    // A partition that only a dead worker has waits for the end of its session.
    'group.share.min.heartbeat.interval.ms': '500',
    'group.share.heartbeat.interval.ms': '500',
    'group.share.min.session.timeout.ms': '5000',
    'group.share.session.timeout.ms': '5000',
  };
  const cluster = await startProcessCluster({ system: 'sluice', secured: true, settings });
  context.after(() => cluster.close());
  const until = (what: string, isMet: () => boolean) => cluster.waitUntil(what, TIMEOUT_MS, async () => isMet());
  // This user may read and write, but neither create topics nor see configs.
  const { username, password, ca } = cluster.security!.clientSecurity('sluice');
  const login: ClientOptions = {
    brokers: cluster.security!.bootstrap,
    sasl: { mechanism: 'SCRAM-SHA-256', username, password },
    tls: { ca: readFileSync(ca, 'utf8') },
  };
  await using admin = new Client({ brokers: cluster.bootstrap });

  await context.test(
    'a user without config permissions gets previously added jobs, a warning, and errors for options',
    async () => {
      await using client = new Client(login);
      await assert.rejects(client.queue('plain').add(0), {
        code: 'TOPIC_AUTHORIZATION_FAILED',
        remedy: /create the topic/,
      });
      await cluster.createTopic({ name: 'plain', partitions: 3, replicationFactor: 3 });
      const queue = client.queue<number>('plain');
      await queue.addAll(numbers(30).map((value) => ({ value })));
      await assert.rejects(queue.add(0, { delayMs: 5 }), { remedy: /sluice\.delayed\.delivery\.enable/ });
      await assert.rejects(
        queue.process(() => undefined),
        { code: 'NOT_A_QUEUE' },
      );
      const refused = client.queue('plain', { attempts: 3, plainTopic: true }).process(() => undefined);
      await assert.rejects(refused, { code: 'GROUP_AUTHORIZATION_FAILED', remedy: /share\.delivery\.count\.limit=3/ });
      const seen: number[] = [];
      // The second worker must continue where the first has stopped.
      for (const count of [30, 31]) {
        const warned = once(process, 'warning');
        const stop = new AbortController();
        const working = client
          .queue<number>('plain', { plainTopic: true })
          .process(({ value }) => seen.push(value), { signal: stop.signal });
        await until('the jobs have run', () => seen.length >= count);
        stop.abort();
        await working;
        assert.match(
          String(await warned),
          /is not authorized to configure its group.*share\.auto\.offset\.reset=earliest/,
        );
        await queue.add(count);
      }
      assert.deepEqual(sorted(seen), numbers(31));
    },
  );

  await context.test('no job is lost when a worker is killed, another hangs, and a broker is killed', async (inner) => {
    const options = { partitions: 6, replicationFactor: 3, attempts: 10, backoff: 20, lockMs: 3000 };
    const prepared = admin.queue<number>('jobs', options);
    await prepared.add(-1);
    await prepared.process(() => void prepared.close());
    const clients = numbers(3).map(() => new Client(login));
    inner.after(() => Promise.all(clients.map((client) => client.close())));
    const queue = clients[0]!.queue<number>('jobs', { setup: false });
    await queue.addAll(numbers(100).map((value) => ({ value })));

    const held: number[] = [];
    const [killed, hanging] = numbers(2).map(() => {
      const child = spawn(process.execPath, [WORKER, JSON.stringify(login), 'jobs'], {
        stdio: ['ignore', 'pipe', 'inherit'],
      });
      endWithThisProcess(child);
      inner.after(() => child.kill('SIGKILL'));
      createInterface({ input: child.stdout }).on('line', (line) => held.push(Number(line)));
      return child;
    });
    await until('both processes hold jobs', () => held.length === 10);

    const runs = new Map<number, number>();
    const handler = async (job: Job<number>): Promise<void> => {
      await sleep(job.value % 3);
      if (job.value === 1000) return job.reject('poison');
      if (job.value % 50 === 0 && job.attempt === 1) throw new Error('not yet');
      runs.set(job.value, (runs.get(job.value) ?? 0) + 1);
    };
    const workers = clients.map((client) =>
      client.queue<number>('jobs', { setup: false }).process(handler, { concurrency: 8 }),
    );
    killed!.kill('SIGKILL');
    hanging!.kill('SIGSTOP');
    await until('the jobs of both have run elsewhere', () => runs.size === 100);
    assert.deepEqual(new Set(runs.values()), new Set([1]));
    hanging!.kill('SIGKILL');

    const victim = cluster.broker((await cluster.coordinator('jobs'))!);
    let added = 100;
    const addUpTo = async (count: number): Promise<void> => {
      for (; added < count; added += 50) await queue.addAll(numbers(50).map((index) => ({ value: added + index })));
    };
    await addUpTo(1500);
    await Promise.all([victim.kill(), addUpTo(3000)]);
    await until('the jobs have run without the broker', () => runs.size === 2999);
    await cluster.startBroker(victim);
    await cluster.waitUntilInSync('jobs', TIMEOUT_MS);
    // The leaders move back while jobs run.
    const partitions = numbers(6).map((partition) => ({ topic: 'jobs', partition }));
    await Promise.all([admin.admin().electLeaders('preferred', partitions), addUpTo(4500)]);
    await until('all jobs have run', () => runs.size === 4499);
    assert.deepEqual([...(await deadLetters(admin, 'dlq.jobs', 1)).keys()], ['1000']);
    await Promise.all([...clients.map((client) => client.close()), ...workers]);
    assert.deepEqual(sorted(runs.keys()), numbers(4500).toSpliced(1000, 1));
    inner.diagnostic(`${[...runs.values()].filter((count) => count > 1).length} jobs ran twice`);
  });
});
