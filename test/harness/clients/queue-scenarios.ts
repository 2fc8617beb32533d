/** Queue and share consumer scenarios that must pass on both Sluice and Apache Kafka. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Client, type Job, json, type ShareConsumer, type ShareRecord, string } from '../../../src/index.ts';

/** Short locks, and few partitions for the internal topics. */
export const QUEUE_BROKER_SETTINGS: Readonly<Record<string, string>> = {
  'group.share.min.record.lock.duration.ms': '1000',
  'group.share.assignment.interval.ms': '0',
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};

export interface QueueScenario {
  /** Both clients are closed after the scenario. */
  readonly client: Client;
  readonly other: Client;
  /** A name that no other scenario uses. */
  readonly name: string;
  readonly isSluice: boolean;
}

/** Shorter than the lock duration, so that a record that is locked but not delivered fails the test. */
const TIMEOUT_MS = 25_000;

export async function until(what: string, isMet: () => boolean | Promise<boolean>): Promise<void> {
  const deadlineMs = performance.now() + TIMEOUT_MS;
  while (!(await isMet())) {
    assert.ok(performance.now() < deadlineMs, `timed out until ${what}`);
    await sleep(5);
  }
}

export function numbers(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index);
}

export function sorted(values: Iterable<number>): number[] {
  return [...values].sort((left, right) => left - right);
}

/** The first dead letters of a topic, as value and reason. */
export async function deadLetters(client: Client, topic: string, count: number): Promise<Map<string | null, string>> {
  await using consumer = client.consumer({ value: string, offsetReset: 'earliest' });
  consumer.assign([{ topic, partition: 0 }]);
  const found = new Map<string | null, string>();
  for await (const record of consumer) {
    if (found.set(record.value, String(record.header('sluice-dlq-reason'))).size === count) break;
  }
  return found;
}

async function prepareGroup({ client, name }: QueueScenario, configs: Record<string, string> = {}): Promise<void> {
  const set = { 'share.auto.offset.reset': 'earliest', ...configs };
  assert.ok((await client.admin().alterConfigs([{ type: 'group', name, set }]))[0]?.ok);
  assert.ok((await client.admin().createTopics([{ name, partitions: 1 }]))[0]?.ok);
}

async function receive<V>(consumer: ShareConsumer<Buffer, V>, count: number): Promise<ShareRecord<Buffer, V>[]> {
  const records: ShareRecord<Buffer, V>[] = [];
  while (records.length < count) records.push(...(await consumer.receive({ signal: AbortSignal.timeout(TIMEOUT_MS) })));
  return records;
}

export const QUEUE_SCENARIOS: Readonly<Record<string, (scenario: QueueScenario) => Promise<void>>> = {
  async 'jobs that were added before the first worker run once each, within the concurrency'({ client, other, name }) {
    const queue = client.queue<{ n: number }>(name, { partitions: 3 });
    const first = await queue.add({ n: 0 }, { key: 'a', headers: { trace: 'x' } });
    await queue.addAll(numbers(3000).map((n) => ({ value: { n: n + 1 } })));
    const seen: Job<{ n: number }>[] = [];
    const work = async (each: Client): Promise<void> => {
      let running = 0;
      let most = 0;
      const handler = async (job: Job<{ n: number }>): Promise<void> => {
        most = Math.max(most, ++running);
        if (job.value.n % 100 === 0) await sleep(1);
        running--;
        seen.push(job);
      };
      await each.queue<{ n: number }>(name).process(handler, { concurrency: 4 });
      assert.ok(most <= 4, `${most} jobs ran at once`);
    };
    const workers = [work(client), work(other)];
    await until('all jobs have run', () => seen.length >= 3001);
    await Promise.all([client.close(), other.close(), ...workers]);
    assert.deepEqual(sorted(seen.map(({ value }) => value.n)), numbers(3001));
    const job = seen.find(({ value }) => value.n === 0)!;
    assert.deepEqual([job.id, job.key, job.attempt, String(job.record.header('trace'))], [first.id, 'a', 1, 'x']);
    assert.equal(new Set(seen.map(({ record }) => record.partition)).size, 3);
  },

  async 'a job that throws is tried again; rejected and undecodable jobs are not'({ client, name, isSluice }) {
    const queue = client.queue<string>(name, { attempts: 3, backoff: 0 });
    await queue.addAll(['flaky', 'broken', 'refused'].map((value) => ({ value })));
    await client.producer().send({ topic: name, value: '{ no JSON' });
    const attempts: string[] = [];
    const errors: string[] = [];
    const handler = (job: Job<string>): void => {
      attempts.push(`${job.value} ${job.attempt}`);
      if (job.value === 'refused') job.reject('no such address');
      else if (job.value === 'broken' || job.attempt === 1) throw new Error('the server is down');
    };
    const working = queue.process(handler, { onError: (error) => errors.push(String(error)) });
    await until('all attempts are made', () => attempts.length >= 6);
    const dead = await deadLetters(client, `dlq.${name}`, 3);
    await Promise.all([queue.close(), working]);
    assert.deepEqual(attempts.sort(), ['broken 1', 'broken 2', 'broken 3', 'flaky 1', 'flaky 2', 'refused 1']);
    assert.deepEqual([...dead.keys()].sort(), ['"broken"', '"refused"', '{ no JSON']);
    assert.equal(errors.filter((error) => error.includes('the server is down')).length, 4);
    assert.equal(errors.length, 5);
    if (isSluice)
      assert.match(`${dead.get('"refused"')} ${dead.get('"broken"')}`, /no such address.*the server is down/);
  },

  async 'a job keeps its lock for as long as it runs, and close waits for it'({ client, other, name }) {
    const queue = client.queue<string>(name, { lockMs: 2000 });
    await queue.add('long');
    const events: string[] = [];
    const working = queue.process(async (job) => {
      events.push('started');
      await sleep(2500);
      // The queue is closing by now.
      await queue.add('next');
      events.push(`aborted: ${job.signal.aborted}`);
    });
    await until('the job runs', () => events.length > 0);
    const rival = other.queue<string>(name).process(({ value, attempt }) => events.push(`rival: ${value} ${attempt}`));
    await Promise.all([client.close(), working]);
    await until('the other worker has a job', () => events.length >= 3);
    await Promise.all([other.close(), rival]);
    assert.deepEqual(events.sort(), ['aborted: false', 'rival: next 1', 'started']);
  },

  async 'a busy worker leaves jobs to others, and gives up its own when close times out'({
    client,
    other,
    name,
    isSluice,
  }) {
    const queue = client.queue<number>(name, { backoff: 0 });
    await queue.addAll(numbers(10).map((value) => ({ value })));
    const held: Job<number>[] = [];
    const working = queue.process((job) => held.push(job) && new Promise(() => undefined), { concurrency: 2 });
    await until('two jobs run', () => held.length === 2);
    const done: number[][] = [];
    const rival = other.queue<number>(name).process(({ value, attempt }) => done.push([value, attempt]));
    await until('the other jobs are done', () => done.length === 8);
    assert.ok(done.every(([, attempt]) => attempt === 1));
    await Promise.all([queue.close({ timeoutMs: 0 }), working]);
    assert.deepEqual(
      held.map(({ signal }) => signal.reason?.code),
      ['CLIENT_CLOSED', 'CLIENT_CLOSED'],
    );
    await until('all jobs are done', () => done.length === 10);
    await Promise.all([other.close(), rival]);
    assert.deepEqual(done.slice(8).sort(), [
      [0, isSluice ? 1 : 2],
      [1, isSluice ? 1 : 2],
    ]);
  },

  async 'a handler that hangs loses its job after timeoutMs'({ client, name }) {
    const queue = client.queue<string>(name, { backoff: 0 });
    await queue.add('stuck');
    const events: unknown[] = [];
    const handler = async ({ attempt, signal }: Job<string>): Promise<void> => {
      if (attempt === 1) await once(signal, 'abort');
      events.push(signal.reason?.code ?? attempt);
    };
    const stop = new AbortController();
    const working = queue.process(handler, { timeoutMs: 200, signal: stop.signal });
    await until('the second attempt has run', () => events.length === 2);
    stop.abort();
    await working;
    assert.deepEqual(events, ['JOB_TIMED_OUT', 2]);
  },

  async 'an acknowledgement does not wait for a fetch'(scenario) {
    const { client, name } = scenario;
    await prepareGroup(scenario);
    const producer = client.producer({ lingerMs: 0 });
    const consumer = client.shareConsumer({ groupId: name, topics: [name], value: string, maxWaitMs: 60_000 });
    await producer.send({ topic: name, value: '0' });
    let [record] = await receive(consumer, 1);
    for (const round of numbers(20)) {
      const next = receive(consumer, 1);
      // The acknowledgement follows the fetch at once, or after it has arrived.
      if (round % 2 === 0) await sleep(5);
      assert.equal(await record!.accept(), true);
      await producer.send({ topic: name, value: `${round + 1}` });
      [record] = await next;
      assert.deepEqual([record!.value, record!.deliveryCount], [`${round + 1}`, 1]);
    }
  },

  async 'a lock that has ended fails only its own acknowledgement'(scenario) {
    const { client, name } = scenario;
    await prepareGroup(scenario, { 'share.record.lock.duration.ms': '2000' });
    await client.producer().sendAll(['a', 'b', 'c', 'd'].map((value) => ({ topic: name, value })));
    const consumer = client.shareConsumer({ groupId: name, topics: [name], value: string });
    const [a, b, c, d] = await receive(consumer, 4);
    // Only the first record waits behind no other, so the renewals of the others do not keep it.
    while (!a!.signal.aborted) {
      assert.deepEqual(await Promise.all([b!.renew(), c!.renew(), d!.renew()]), [true, true, true]);
      await sleep(100);
    }
    assert.equal(a!.signal.reason.code, 'LOCK_LOST');
    const results = await Promise.all([b!.accept(), a!.accept(), c!.reject(), d!.release(), b!.release()]);
    assert.deepEqual(results, [true, false, true, true, false]);
    const again = await receive(consumer, 2);
    assert.deepEqual(again.map(({ value, deliveryCount }) => `${value} ${deliveryCount}`).sort(), ['a 2', 'd 2']);
  },

  async 'a group without renewals refuses them, and the lock stays'(scenario) {
    const { client, name } = scenario;
    await prepareGroup(scenario, { 'share.renew.acknowledge.enable': 'false' });
    await client.producer().send({ topic: name, value: 'a' });
    const [record] = await receive(client.shareConsumer({ groupId: name, topics: [name] }), 1);
    assert.deepEqual([await record!.renew(), record!.signal.aborted, await record!.accept()], [false, false, true]);
  },

  async 'the acquire mode decides whether a batch is split'(scenario) {
    const { client, name } = scenario;
    await prepareGroup(scenario);
    const producer = client.producer({ value: json<number>(), compression: 'gzip' });
    await producer.send({ topic: name, value: 0 });
    const options = { groupId: name, topics: [name], value: json<number>(), maxRecords: 3 };
    const sizes: number[] = [];
    for (const acquireMode of ['batch_optimized', 'record_limit'] as const) {
      await using consumer = client.shareConsumer({ ...options, acquireMode });
      if (sizes.length === 0) await (await receive(consumer, 1))[0]!.accept();
      await producer.sendAll(numbers(10).map((value) => ({ topic: name, value })));
      const records = await consumer.receive();
      sizes.push(records.length);
      for (const record of records) void record.accept();
    }
    assert.deepEqual(sizes, [10, 3]);
    const rest: unknown[] = [];
    for await (const record of client.shareConsumer(options)) {
      if (rest.push([record.value, record.deliveryCount]) === 7) break;
    }
    assert.deepEqual(
      rest,
      numbers(7).map((index) => [index + 3, 1]),
    );
  },

  async 'jobs of aborted transactions do not run, and markers do not hold up the queue'({ client, name }) {
    await client.admin().createTopics([{ name, partitions: 1 }]);
    const producer = client.producer({ transactionalId: name, value: json<number>() });
    for (const value of numbers(6)) {
      const sent = producer.transaction(async ({ send }) => {
        await send({ topic: name, value });
        if (value % 2 === 1) throw new Error('aborted');
      });
      await (value % 2 === 1 ? assert.rejects(sent, /aborted/) : sent);
    }
    const queue = client.queue<number>(name);
    await queue.add(6);
    const seen: number[] = [];
    const working = queue.process(({ value }) => seen.push(value));
    await until('the jobs have run', () => seen.length >= 4);
    await Promise.all([queue.close(), working]);
    assert.deepEqual(sorted(seen), [0, 2, 4, 6]);
  },

  async 'defaults leave the configs of a group alone, and options replace them'(scenario) {
    const { client, name } = scenario;
    await prepareGroup(scenario, { 'share.isolation.level': 'read_uncommitted', 'share.delivery.count.limit': '7' });
    const queue = client.queue<number>(name, { attempts: 4, deadLetterTopic: false });
    await queue.add(1);
    await queue.process(() => void queue.close());
    const names = ['share.delivery.count.limit', 'share.isolation.level'];
    const [group] = await client.admin().describeConfigs([{ type: 'group', name, options: names }]);
    assert.deepEqual(group!.entries.map(({ value }) => value).sort(), ['4', 'read_uncommitted']);
    assert.ok(!(await client.admin().listTopics()).some((topic) => topic.name === `dlq.${name}`));
    const refused = client.queue(name, { attempts: 1000 }).process(() => undefined);
    const misnamed = client.queue(name, { deadLetterTopic: 'failed' }).process(() => undefined);
    await Promise.allSettled([refused, misnamed]);
    await assert.rejects(misnamed, { code: 'INVALID_OPTION', message: /does not begin with dlq\./ });
    await assert.rejects(refused, { code: 'INVALID_CONFIG', remedy: /group\.share\.max/ });
  },

  async 'the name of a consumer group is refused with a remedy'({ client, name }) {
    const queue = client.queue<number>(name);
    await queue.add(1);
    for await (const _ of client.consumer({ groupId: name, topics: [name], offsetReset: 'earliest' })) break;
    await assert.rejects(
      queue.process(() => undefined),
      { code: 'GROUP_ID_NOT_FOUND', remedy: /different group ID/ },
    );
  },
};
