/** Writes every kind of durable state, remembers what was acknowledged, and checks that the cluster still has exactly that. */
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/common/base/random.ts';
import { Client, string } from '../../../src/index.ts';

/** Segments roll every second. */
const ROLLING = { 'segment.ms': '1000' };
export const TOPICS = [
  { name: 'events', partitions: 6, configs: ROLLING },
  { name: 'orders', partitions: 2 },
  { name: 'trimmed', partitions: 1, configs: ROLLING },
  {
    name: 'balances',
    partitions: 1,
    configs: { ...ROLLING, 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' },
  },
];
const ACCOUNTS = 5;
const UNREPLICATED = 'unreplicated';

export class Ledger {
  /** How often each kind of write was acknowledged. */
  readonly counts: Record<string, number> = {};
  readonly #brokers: string;
  readonly #random: Random;
  #sequence = 0;
  /** Values by `partition offset`. */
  readonly #events = new Map<string, string>();
  readonly #balances = new Map<string, number>();
  readonly #transactions = new Set<string>();
  readonly #jobs = new Set<string>();
  #committedOffset = -1n;
  #trimmedTo = 0n;
  /** The records of the current `scratch` topic, and the highest value that a deleted one may have had. */
  #scratch = { values: [] as number[], deletedUpTo: -1 };

  constructor(brokers: string, random: Random) {
    this.#brokers = brokers;
    this.#random = random;
  }

  /** Returns a function that stops the writes, and resolves when the pending ones have settled. */
  startWriting(): () => Promise<void> {
    const client = new Client({ brokers: this.#brokers });
    let isStopped = false;
    const loops = Object.entries(this.#writers(client)).map(async ([name, [pauseMs, write]]) => {
      while (!isStopped) {
        await write(this.#sequence++).then(
          () => Object.assign(this.counts, { [name]: (this.counts[name] ?? 0) + 1 }),
          () => sleep(100),
        );
        await sleep(pauseMs);
      }
    });
    return async () => {
      isStopped = true;
      await Promise.all(loops);
      await client.close();
    };
  }

  #writers(client: Client): Record<string, [pauseMs: number, write: (number: number) => Promise<unknown>]> {
    const [admin, producer, queue] = [client.admin(), client.producer(), client.queue('jobs')];
    const transactional = client.producer({ transactionalId: 'orders' });
    const send = async (number) => {
      // Some batches are too large for the journal.
      const value = `${number}`.padEnd(this.#random.below(100) === 0 ? 300_000 : 100, ' ');
      const { partition, offset } = await producer.send({ topic: 'events', key: `${number}`, value });
      this.#events.set(`${partition} ${offset}`, value.trimEnd());
    };
    return {
      records: [0, () => Promise.all([0, 1, 2].map(() => send(this.#sequence++)))],
      updates: [
        0,
        async (number) => {
          await producer.send({ topic: 'balances', key: `${number % ACCOUNTS}`, value: `${number}` });
          this.#balances.set(`${number % ACCOUNTS}`, number);
        },
      ],
      transactions: [
        0,
        async (number) => {
          await transactional.transaction((transaction) =>
            Promise.all(
              [0, 1].map((partition) => transaction.send({ topic: 'orders', partition, value: `${number}` })),
            ),
          );
          this.#transactions.add(`${number}`);
        },
      ],
      commits: [
        5,
        async (number) => {
          const [{ ok }] = await admin.commitGroupOffsets('billing', [
            { topic: 'orders', partition: 0, offset: BigInt(number) },
          ]);
          assert.ok(ok);
          this.#committedOffset = BigInt(number);
        },
      ],
      jobs: [5, (number) => queue.add(number).then(() => this.#jobs.add(`${number}`))],
      trims: [
        50,
        async (number) => {
          const { offset } = await producer.send({ topic: 'trimmed', value: `${number}` });
          const [{ ok }] = await admin.deleteRecords([{ topic: 'trimmed', partition: 0, before: offset }]);
          assert.ok(ok);
          this.#trimmedTo = offset;
        },
      ],
      recreations: [
        200,
        async (number) => {
          this.#scratch.values = [];
          const [deletion] = await admin.deleteTopics(['scratch']);
          if (deletion.ok) this.#scratch.deletedUpTo = number;
          await admin.createTopic({ name: 'scratch', partitions: 1 });
          for (const value of [this.#sequence++, this.#sequence++, this.#sequence++]) {
            await producer.send({ topic: 'scratch', value: `${value}` });
            this.#scratch.values.push(value);
          }
        },
      ],
      moves: [
        300,
        async () => {
          const directories = (await admin.describeLogDirectories()).filter(({ ok }) => ok);
          const { broker, path } = directories[this.#random.below(directories.length)];
          await admin.moveReplicas([{ topic: 'events', partition: this.#random.below(6), broker, path }]);
        },
      ],
    };
  }

  /** Calls `suspendFollowers`, and then gives one leader more records than the sockets of its followers can buffer. */
  async writeUnreplicated(leader: number, suspendFollowers: () => void): Promise<void> {
    await using client = new Client({ brokers: this.#brokers });
    const [{ partitions }] = await client.admin().describeTopics(['events']);
    const producer = client.producer({ acks: 1 });
    const led = partitions.filter((each) => each.leader === leader);
    const send = (bytes) =>
      Promise.all(
        led.map(({ partition }) => producer.send({ topic: 'events', partition, value: UNREPLICATED.padEnd(bytes) })),
      );
    await send(0);
    suspendFollowers();
    for (let count = 0; count < 40; count++) await send(200_000);
  }

  /** No write may be pending. */
  async check(): Promise<void> {
    await using client = new Client({ brokers: this.#brokers });
    const existing = new Set((await client.admin().listTopics()).map(({ name }) => name));
    const topics = [...TOPICS.map(({ name }) => name), 'jobs', 'scratch'].filter((name) => existing.has(name));
    const records = await Array.fromAsync(
      client.consumer({ topics, offsetReset: 'earliest', until: 'end', key: string, value: string }),
    );
    const of = (topic) => records.filter((record) => record.topic === topic);
    const valuesOf = (list) => new Set(list.map(({ value }) => value));

    const events = new Map(
      of('events')
        .filter(({ value }) => !value.startsWith(UNREPLICATED))
        .map(({ partition, offset, value }) => [`${partition} ${offset}`, value.trimEnd()]),
    );
    assert.deepEqual(
      [...this.#events].filter(([place, value]) => events.get(place) !== value),
      [],
      'records are lost',
    );
    assert.equal(new Set(events.values()).size, events.size, 'records are duplicated');
    const balances = new Map(of('balances').map(({ key, value }) => [key, Number(value)]));
    assert.deepEqual(
      [...this.#balances].filter(([key, value]) => !(balances.get(key) >= value)),
      [],
      'updates are lost',
    );
    const [first, second] = [0, 1].map((partition) =>
      valuesOf(of('orders').filter((each) => each.partition === partition)),
    );
    assert.deepEqual([...first.symmetricDifference(second)], [], 'transactions are torn');
    assert.deepEqual([...this.#transactions.difference(first)], [], 'transactions are lost');
    assert.deepEqual([...this.#jobs.difference(valuesOf(of('jobs')))], [], 'jobs are lost');
    assert.ok(
      of('trimmed').every(({ offset }) => offset >= this.#trimmedTo),
      'deleted records are back',
    );
    const scratch = of('scratch').map(({ value }) => Number(value));
    assert.deepEqual(
      scratch.filter((value) => value <= this.#scratch.deletedUpTo),
      [],
      'records of a deleted topic are back',
    );
    assert.deepEqual(
      this.#scratch.values.filter((value) => !scratch.includes(value)),
      [],
      'records of a new topic are lost',
    );
    const [committed] = await client.admin().groupOffsets('billing');
    assert.ok((committed?.offset ?? -1n) >= this.#committedOffset, 'an offset commit is lost');
  }
}
