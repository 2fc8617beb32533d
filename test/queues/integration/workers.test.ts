/** Queues and share consumers of the client, with a broker in this process. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { after, before, describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { Client, type EmbeddedBroker, type Job, startBroker } from '../../../src/index.ts';
import {
  numbers,
  QUEUE_BROKER_SETTINGS,
  QUEUE_SCENARIOS,
  sorted,
  until,
} from '../../harness/clients/queue-scenarios.ts';
import { codePath } from '../../harness/system/paths.ts';

const config = { ...QUEUE_BROKER_SETTINGS, 'group.initial.rebalance.delay.ms': '0' };
let broker: EmbeddedBroker;
before(async () => {
  broker = await startBroker({ config });
});
after(() => broker?.close());

const connect = (): Client => new Client({ brokers: broker.bootstrapServers });

describe('queues', { concurrency: true, timeout: 60_000 }, () => {
  for (const [index, [title, run]] of Object.entries(QUEUE_SCENARIOS).entries()) {
    test(title, async () => {
      await using client = connect();
      await using other = connect();
      await run({ client, other, name: `queue-${index}`, isSluice: true });
    });
  }

  test('a retry waits for the default backoff, or for the delay that the handler specifies', async () => {
    await using client = connect();
    const queue = client.queue<string>('pauses');
    await queue.add('job');
    const startsMs: number[] = [];
    const working = queue.process((job) => {
      startsMs.push(Date.now());
      if (job.attempt === 1) throw new Error('not yet');
      if (job.attempt === 2) job.retry({ delayMs: 200 });
    });
    await until('the third attempt runs', () => startsMs.length === 3);
    await Promise.all([queue.close(), working]);
    assert.ok(startsMs[1]! - startsMs[0]! >= 750 && startsMs[2]! - startsMs[1]! >= 199, String(startsMs));
  });

  test('a delayed job does not run early, even in a preexisting topic', async () => {
    await using client = connect();
    await client.admin().createTopics([{ name: 'later', partitions: 1 }]);
    const queue = client.queue<number>('later');
    const dueMs = Date.now() + 1000;
    const added = await Promise.all([queue.add(dueMs, { at: new Date(dueMs) }), queue.add(0)]);
    assert.deepEqual([added[0].id, added[1].id], ['0-0', '0-1']);
    await queue.add(Date.now() + 500, { delayMs: 500, headers: { kept: 'yes' } });
    const lateMs: number[] = [];
    const ids: string[] = [];
    const working = queue.process(({ id, value }) => ids.push(id) && lateMs.push(Date.now() - value));
    await until('all jobs have run', () => lateMs.length === 3);
    await Promise.all([queue.close(), working]);
    assert.ok(ids.includes(added[0].id), String(ids));
    assert.ok(Math.min(...lateMs) >= 0, String(lateMs));
  });

  test('jobs with the same key stay in order across retries', async () => {
    await using client = connect();
    const queue = client.queue<number>('ordered', { order: 'key', backoff: 5 });
    await queue.addAll(numbers(60).map((value) => ({ value, key: `key-${value % 3}` })));
    const done: number[] = [];
    const handler = (job: Job<number>): unknown =>
      job.value % 7 === 0 && job.attempt === 1 ? job.retry() : done.push(job.value);
    const working = queue.process(handler, { concurrency: 10 });
    await until('all jobs are done', () => done.length === 60);
    await Promise.all([queue.close(), working]);
    for (const key of numbers(3)) {
      const ofKey = (value: number): boolean => value % 3 === key;
      assert.deepEqual(done.filter(ofKey), numbers(60).filter(ofKey));
    }
  });

  test('jobs waiting behind a slow job go to another worker without using up an attempt', async () => {
    await using client = connect();
    await using other = connect();
    const queue = client.queue<number>('prefetched');
    await queue.addAll(numbers(300).map((value) => ({ value })));
    const jobs: Job<number>[] = [];
    const slow = new AbortController();
    const working = queue.process((job) => jobs.push(job) === 200 && once(slow.signal, 'abort'));
    await until('the slow job runs', () => jobs.length === 200);
    const rival = other.queue<number>('prefetched').process((job) => jobs.push(job));
    await until('all jobs have started', () => jobs.length === 300).finally(() => slow.abort());
    await Promise.all([queue.close(), other.close(), working, rival]);
    assert.deepEqual(sorted(jobs.map(({ value }) => value)), numbers(300));
    assert.deepEqual(new Set(jobs.map(({ attempt }) => attempt)), new Set([1]));
  });

  test("a worker aborts the job's signal when an outage outlasts the lock, and recovers from outages and failed requests", async () => {
    await using own = await startBroker({ config });
    await using client = new Client({ brokers: own.bootstrapServers });
    const queue = client.queue<string>('restarts', { backoff: 0, lockMs: 2000 });
    await queue.add('first');
    const events: string[] = [];
    const handler = async ({ value, signal }: Job<string>): Promise<void> => {
      if (events.push(value) === 1) await once(signal, 'abort');
    };
    const working = queue.process(handler, { onError: (error) => events.push((error as { code: string }).code) });
    await until('the job runs', () => events.length === 1);
    await own.stop();
    await until('the lock is lost', () => events.length === 2);
    await own.start();
    own.addFault({ requests: 'ShareAcknowledge', disconnect: true, times: 1 });
    await until('the job runs again', () => events.length === 3);
    await queue.add('second');
    await until('the next job runs', () => events.length === 4);
    await Promise.all([queue.close(), working]);
    assert.deepEqual(events, ['first', 'LOCK_LOST', 'first', 'second']);
  });

  test('invalid usage fails with descriptive errors', async () => {
    await using client = connect();
    const queue = client.queue('mistakes');
    const idle = (): void => undefined;
    const mistakes: readonly (readonly [Promise<unknown>, RegExp])[] = [
      [client.queue('mistakes', { atempts: 3 } as object).add(1), /did you mean attempts/],
      [client.queue('mistakes', { attempts: 3, setup: false }).add(1), /attempts has no effect/],
      [client.queue('mistakes', { backoff: { type: 'fixed', delay: 5 } as never }).add(1), /unknown option type/],
      [client.queue('mistakes', { backoff: {} as never }).add(1), /backoff\.delayMs must be/],
      [client.queue('no spaces').add(1), /topic no spaces/],
      [queue.add(undefined), /value must be/],
      [queue.schedule('daily', { cron: '0 8 * * *' }, undefined), /pass \{\} if there is none/],
      [queue.schedule('daily', { cron: '0 8 * * *', tz: 'UTC' } as never, {}), /did you mean timeZone/],
      [queue.schedule('daily', { pattern: '0 8 * * *' } as never, {}), /did you mean cron/],
      [queue.add('name', { to: 'ada' } as object), /unknown option to/],
      [queue.add(1, { delayMS: 5 } as object), /did you mean delayMs/],
      [queue.add(1, { at: new Date('never') }), /at must be a date/],
      [queue.add(1, { at: 1, delayMs: 1 }), /both/],
      [queue.addAll([1] as never), /jobs\[0\] must be an object/],
      [queue.process(idle, { concurrency: 0 }), /concurrency must be/],
      [client.shareConsumer({ groupId: 'mistakes', topics: [] }).receive(), /needs groupId and topics/],
    ];
    await Promise.all(mistakes.map(([call, message]) => assert.rejects(call, { message })));
    await Promise.all([queue.process(idle), queue.close()]);
    await assert.rejects(queue.add(1), { code: 'CLIENT_CLOSED' });
  });
});

test('importing the package does not load the queue code', async () => {
  const entry = pathToFileURL(codePath('src/index.ts'));
  const program = `
    import { Session } from 'node:inspector';
    const session = new Session();
    session.connect();
    await import(${JSON.stringify(entry)});
    session.on('Debugger.scriptParsed', ({ params }) => console.log(params.url));
    session.post('Debugger.enable');`;
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program]);
  assert.match(stdout, /client\/public\/client\./);
  // `Admin` needs the folder queue/admin.
  assert.doesNotMatch(stdout, /client\/(queue|share)\/(?!admin\/)|apis\/share-(fetch|acknowledge)/);
});
