/** Ids, names, priorities, results, cancelling and schedules, as a program uses them. */
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { START_WINDOW_MS } from '../../../src/common/protocol/apis/job-limits.ts';
import { Client, type EmbeddedBroker, type Job, startBroker } from '../../../src/index.ts';
import { numbers, QUEUE_BROKER_SETTINGS, sorted, until } from '../../harness/clients/queue-scenarios.ts';

let broker: EmbeddedBroker;
before(async () => {
  broker = await startBroker({ config: QUEUE_BROKER_SETTINGS });
});
after(() => broker?.close());

const connect = (to = broker): Client => new Client({ brokers: to.bootstrapServers });
/** Only a test that hangs gets this far. */
const WAIT = { timeoutMs: 150_000 };

test('jobs that a stalled worker has to confirm with the leader still start in priority order', async () => {
  await using client = connect();
  const queue = client.queue<number>('stalled');
  await queue.addAll([9, 6, 2, 1].map((priority) => ({ value: priority, priority })));
  const seen: number[] = [];
  const handler = ({ value }: Job<number>): void => {
    if (seen.push(value) === 1) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, START_WINDOW_MS + 100);
  };
  void queue.process(handler, { concurrency: 4 });
  await until('all jobs have run', () => seen.length === 4);
  assert.deepEqual(seen, [1, 2, 6, 9]);
});

describe('jobs', { concurrency: true, timeout: 180_000 }, () => {
  test('an id is deduplicated until its job finishes, and uid distinguishes the next job with that id', async () => {
    await using client = connect();
    const queue = client.queue<number, string>('ids');
    const [first, second] = await Promise.all([1, 2].map((value) => queue.add(value, { id: 'a', delayMs: 50 })));
    assert.deepEqual([first!.isDuplicate, second!.isDuplicate, second!.uid], [false, true, first!.uid]);
    void queue.process(({ id, uid, value, headers }) => `${id} ${uid} ${value} ${headers.length}`);
    assert.equal(await queue.result('a', WAIT), `a ${first!.uid} 1 0`);
    const again = await queue.add(3, { id: 'a' });
    assert.notEqual(again.uid, first!.uid);
    assert.equal(await queue.result('a', WAIT), `a ${again.uid} 3 0`);
    const plain = await queue.add(4, { headers: { 'sluice-deliver-at': '2020-01-31T08:00:00Z' } });
    assert.equal(await queue.result(plain.id, WAIT), `${plain.id} ${plain.uid} 4 0`);
  });

  test('two clients add each id once while the queue grows, and pagination lists every job', async () => {
    await using client = connect();
    await using other = connect();
    const queue = client.queue<number>('growing', { partitions: 2 });
    const jobs = numbers(60).map((value) => ({ value, id: `job-${value}` }));
    await queue.addAll(jobs.slice(0, 20));
    assert.ok((await other.admin().createPartitions([{ name: 'growing', count: 5 }]))[0]?.ok);
    const added = await Promise.all([queue.addAll(jobs), other.queue('growing').addAll(jobs)]);
    assert.equal(added.flat().filter(({ isDuplicate }) => !isDuplicate).length, 40);
    const values: number[] = [];
    let cursor: string | undefined;
    do {
      const page = await queue.list({ state: 'waiting', limit: 7, cursor });
      values.push(...page.jobs.map(({ value }) => value!));
      cursor = page.cursor;
    } while (cursor !== undefined);
    assert.deepEqual(sorted(values), numbers(60));
    await assert.rejects(queue.add(1, { id: 'a', key: 'b' }), { code: 'INVALID_OPTION', message: /an id and a key/ });
  });

  test('jobs with the same key are stored in order, with or without ids, even if the queue is closed immediately', async () => {
    await using client = connect();
    const queue = client.queue<number>('mixed');
    const adding = numbers(12).map((value) => queue.add(value, { key: 'k', id: value % 3 ? undefined : `j${value}` }));
    await queue.close();
    assert.deepEqual(
      (await Promise.all(adding)).map(({ offset }) => Number(offset)),
      numbers(12),
    );
  });

  test('a job that the topic rejects does not fail the other jobs in its batch', async () => {
    await using client = connect();
    await client.admin().createTopics([{ name: 'small', partitions: 1, configs: { 'max.message.bytes': '1000' } }]);
    const queue = client.queue<string>('small');
    const adding = [1, 2000, 2].map((size) =>
      queue.add('x'.repeat(size), { id: `size ${size}` }).then(
        () => 'added',
        ({ code }) => code,
      ),
    );
    assert.deepEqual(await Promise.all(adding), ['added', 'MESSAGE_TOO_LARGE', 'added']);
  });

  test("a job's name selects the handler, and its priority determines the order", async () => {
    await using client = connect();
    const queue = client.namedQueue<{ count: number; greet: string }>('named');
    await queue.addAll([9, 1, 6].map((priority) => ({ name: 'count' as const, value: priority, priority })));
    await queue.add('hello', { name: 'greet' });
    // The queue has no such name.
    await queue.add(0, { name: 'toString', id: 'stray', attempts: 1, priority: 10 });
    const seen: unknown[] = [];
    void queue.process(
      { count: ({ value }) => seen.push(value), greet: ({ value }) => seen.push(value.toUpperCase()) },
      { concurrency: 3 },
    );
    await assert.rejects(queue.result('stray', WAIT), {
      code: 'JOB_FAILED',
      message: /no handler for the name toString/,
    });
    assert.deepEqual(seen, [1, 'HELLO', 6, 9]);
  });

  test('a job can override attempts and backoff, and postponing does not use up an attempt', async () => {
    await using client = connect();
    const queue = client.queue('attempts');
    await queue.add(1, { id: 'a', attempts: 25, backoff: 0 });
    const attempts: number[] = [];
    void queue.process((job) => {
      if (attempts.push(job.attempt) > 2) throw new Error('never');
      job.postpone({ delayMs: 5 });
    });
    await assert.rejects(queue.result('a', WAIT), { code: 'JOB_FAILED' });
    assert.deepEqual(attempts, [1, 1, ...numbers(25).map((index) => index + 1)]);
    const info = (await queue.get('a'))!;
    assert.deepEqual([info.state, info.attempts, info.reason], ['dead', 25, 'never']);
  });

  test('a running job reports progress; canceling it aborts its signal and blocks its key until the handler returns', async () => {
    await using client = connect();
    const queue = client.queue<string>('cancelled', { order: 'key' });
    await queue.addAll(['running', 'waiting', 'next'].map((id) => ({ id, key: 'k', value: id })));
    const events: unknown[] = [];
    const handler = async (job: Job<string>): Promise<void> => {
      if (job.value !== 'running') return void events.push(job.value);
      job.progress({ percent: 40 });
      await once(job.signal, 'abort');
      events.push(job.signal.reason.code, (await queue.get('next'))?.state);
    };
    void queue.process(handler, { concurrency: 3, onError: (error) => events.push(error) });
    await until('there is progress', async () => (await queue.get('running'))?.progress !== undefined);
    assert.deepEqual((await queue.get('running'))?.progress, { percent: 40 });
    const ended = assert.rejects(queue.result('running', WAIT), { code: 'JOB_CANCELLED' });
    assert.deepEqual([await queue.cancel('waiting'), await queue.cancel('running')], [true, true]);
    await Promise.all([ended, queue.result('next', WAIT)]);
    assert.deepEqual(events, ['JOB_CANCELLED', 'waiting', 'next']);
    assert.deepEqual(
      [await queue.cancel('next'), await queue.cancel('none'), await queue.get('7-0')],
      [false, false, undefined],
    );
  });

  test('progress accepts NaN, and an ID that the job value holds as a bigint', async () => {
    await using client = connect();
    const queue = client.queue<{ id: bigint }>('large-ids', { attempts: 1 });
    await queue.add({ id: 12345678901234567891n }, { id: 'a' });
    void queue.process(async (job) => {
      job.progress({ id: job.value.id, share: NaN });
      await until('there is progress', async () => (await queue.get('a'))?.progress !== undefined);
      return (await queue.get('a'))?.progress;
    });
    assert.deepEqual(await queue.result('a', WAIT), { id: '12345678901234567891', share: null });
  });

  test('pending result() calls can exceed the capacity of one request', async () => {
    await using client = connect();
    const queue = client.queue<number, number>('results');
    const added = await queue.addAll(numbers(1100).map((value) => ({ value, id: `job-${value}` })));
    const results = Promise.all(added.map(({ id }) => queue.result(id, WAIT)));
    await queue.get('job-0');
    void queue.process(({ value }) => value, { concurrency: 10 });
    assert.deepEqual(await results, numbers(1100));
  });

  test('a queue rejects a malformed job header, and names it in the error', async () => {
    await using client = connect();
    await client.queue<number>('headers').add(1);
    const producer = client.producer();
    const send = (priority: string) =>
      producer.send({ topic: 'headers', value: '2', headers: { 'sluice-job-priority': priority } });
    await assert.rejects(send('high'), { code: 'INVALID_RECORD', message: /sluice-job-priority must be/ });
    await send('1');
  });

  test('result() explains why no result is available', async () => {
    await using client = connect();
    const queue = client.queue<string>('no-results');
    const returned: Record<string, unknown> = {
      large: 'x'.repeat(70_000),
      set: new Set([1]),
      id: 2n ** 63n - 1n,
      nothing: undefined,
      null: null,
    };
    await queue.addAll([
      ...Object.keys(returned).map((id) => ({ id, value: id })),
      { id: 'later', value: '', delayMs: 3_600_000 },
    ]);
    const closed = assert.rejects(queue.result('later'), { code: 'CLIENT_CLOSED' });
    void queue.process(({ id }) => returned[id]);
    const outcomes = [...Object.keys(returned), 'unknown'].map((id) =>
      queue.result(id, WAIT).catch(({ code }) => code),
    );
    assert.deepEqual(await Promise.all(outcomes), [
      'RESULT_NOT_KEPT',
      'RESULT_NOT_KEPT',
      2n ** 63n - 1n,
      undefined,
      null,
      'JOB_NOT_FOUND',
    ]);
    await assert.rejects(queue.result('later', { timeoutMs: 20 }), { code: 'REQUEST_TIMED_OUT' });
    await assert.rejects(queue.result('later', { signal: AbortSignal.timeout(20) }), { code: 'ABORTED' });
    await Promise.all([queue.close(), closed]);
  });

  test('a schedule declared by two workers adds one job per run', async () => {
    await using client = connect();
    const queues = [client.queue('ticks'), client.queue('ticks')] as const;
    const jobs: Job<unknown>[] = [];
    for (const queue of queues) {
      await queue.schedule('tick', { everyMs: 100 }, 'value', { priority: 2 });
      void queue.process({ tick: (job) => void jobs.push(job) });
    }
    await until('five have run', () => jobs.length >= 5);
    assert.deepEqual(
      (await queues[0].schedules()).map(({ name, everyMs }) => [name, everyMs]),
      [['tick', 100]],
    );
    assert.deepEqual([await queues[0].unschedule('tick'), await queues[1].unschedule('tick')], [true, false]);
    assert.equal(new Set(jobs.map(({ scheduledAt }) => scheduledAt)).size, jobs.length);
    assert.deepEqual([jobs[0]!.scheduledAt! % 100, jobs[0]!.value, jobs[0]!.priority], [0, 'value', 2]);
  });

  test('a deployment does not use up an attempt', async () => {
    await using client = connect();
    await client.queue('deploys').add(1, { id: 'a', attempts: 1 });
    const attempts: number[] = [];
    for (const deploy of numbers(3)) {
      const queue = client.queue('deploys');
      void queue.process(({ attempt, signal }) => attempts.push(attempt) && once(signal, 'abort'));
      await until('the job runs', () => attempts.length > deploy).finally(() => queue.close({ timeoutMs: 0 }));
    }
    assert.deepEqual(attempts, [1, 1, 1]);
  });

  test('jobs run once if they finish during or after a broker restart, even in a worker that is closing', async () => {
    await using own = await startBroker({ config: QUEUE_BROKER_SETTINGS });
    await using client = connect(own);
    const queue = client.queue<string>('restarted');
    const ids = ['during', 'after'];
    await queue.addAll(ids.map((id) => ({ id, value: id })));
    const finish: (() => void)[] = [];
    const errors: unknown[] = [];
    const handler = ({ signal }: Job<string>) => new Promise((resolve) => finish.push(() => resolve(signal.aborted)));
    void queue.process(handler, { concurrency: 3, onError: (error) => errors.push(error), timeoutMs: WAIT.timeoutMs });
    await until('both run', () => finish.length === 2);
    const results = ids.map((id) => client.queue('restarted').result(id, WAIT));
    await own.stop();
    const closing = queue.close();
    finish[0]!();
    await own.start();
    await results[0];
    own.addFault({ requests: 'ShareAcknowledge', disconnect: true, times: 1 });
    finish[1]!();
    await closing;
    assert.deepEqual([await Promise.all(results), finish.length, errors], [[false, false], 2, []]);
  });

  test('invalid usage fails with descriptive errors', async () => {
    await using client = connect();
    const queue = client.queue('mistakes');
    const mistakes: readonly (readonly [Promise<unknown>, RegExp])[] = [
      [queue.add(1, { id: '2026-12' }), /looks like the partition and offset/],
      [queue.add(1, { id: 'é'.repeat(129) }), /id must be a string of 1 to 256 bytes/],
      [queue.add(1, { id: 17 as never }), /id must be a string/],
      [queue.add(1, { priority: 0 }), /priority must be a whole number from 1 to 10/],
      [queue.add(1, { attempts: 101 }), /attempts must be/],
      [queue.add(1, { backoff: { delayMs: 1e9 } }), /backoff\.delayMs must be/],
      [queue.list({ state: 'failed' as never }), /state must be one of/],
      [queue.list({ state: 'done', cursor: 'x' }), /cursor must be/],
      [queue.process({}), /handler must be a function/],
      [queue.schedule('s', { everyMs: 1000, cron: '* * * * *' }, 1), /either cron or everyMs/],
      [queue.schedule('s', { cron: 'often' }, 1), /cron|often/i],
      [queue.schedule('s', { cron: '0 3 * * *', timeZone: 'Mars/Olympus' }, 1), /zone|Mars/i],
      [queue.schedule('s', { everyMs: 1000 }, 'x'.repeat(20_000)), /is too large \(\d+ bytes\)/],
      [client.queue('missing', { setup: false }).get('a'), /missing/],
    ];
    await Promise.all(mistakes.map(([call, message]) => assert.rejects(call, { message })));
  });
});

test('after a handler blocks the event loop, finished jobs are acknowledged before the next one starts', async () => {
  await using client = connect();
  const queue = client.queue<number>('blocking');
  await queue.addAll(numbers(52).map((value) => ({ value, id: `job-${value}` })));
  void queue.process(async ({ value }) => {
    if (value === 50) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 600);
    return value === 51 && (await queue.get('job-50'))?.state;
  });
  assert.equal(await queue.result('job-51', WAIT), 'done');
});

test('a worker that takes jobs one by one does not fetch their whole batches', async (context) => {
  const sockets: Socket[] = [];
  const onSocket = (message: unknown): number => sockets.push((message as { socket: Socket }).socket);
  subscribe('net.client.socket', onSocket);
  context.after(() => unsubscribe('net.client.socket', onSocket));
  await using client = connect();
  const queue = client.queue('one-by-one', { keepIdsMs: 0 });
  await queue.addAll(numbers(101).map(() => ({ value: 'x'.repeat(198) })));
  const totals: number[] = [];
  void queue.process(() => void totals.push(sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0)), {
    prefetch: 0,
  });
  await until('all jobs have run', () => totals.length === 101);
  const bytes = (totals[100]! - totals[0]!) / 100;
  context.diagnostic(`${bytes} bytes for a job of 200`);
  assert.ok(bytes > 200 && bytes < 1000);
});

test('a worker warns if the lock limit prevents it from receiving jobs', async (context) => {
  const warnings: string[] = [];
  const onWarning = ({ message }: Error): number => warnings.push(message);
  process.on('warning', onWarning);
  context.after(() => process.off('warning', onWarning));
  await using client = connect();
  await client
    .admin()
    .alterConfigs([{ type: 'group', name: 'starving', set: { 'share.partition.max.record.locks': '100' } }]);
  const queue = client.queue('starving');
  await queue.addAll(numbers(101).map((value) => ({ value, priority: 1 })));
  void queue.process(({ signal }) => once(signal, 'abort'), { concurrency: 200 });
  const hasWarned = (): boolean =>
    warnings.some((each) => /starving-0.*share\.partition\.max\.record\.locks/.test(each));
  await until('the worker warns', hasWarned).finally(() => queue.close({ timeoutMs: 0 }));
});
