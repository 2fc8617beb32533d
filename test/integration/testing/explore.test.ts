/**
 * `explore` with Sluice's client. ../../compat/explored-clients.test.ts plants a bug at each record, also with KafkaJS.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { ConsumerOptions } from '../../../src/client/consumer/consumer-options.ts';
import { type Exploration, type ExploredTest, explore, type TestCluster } from '../../../src/testing/index.ts';

const TOPICS = { topics: ['orders', 'bills'] };
const GROUP = { groupId: 'billing', topics: ['orders'] };
const EVENTS = ['created', 'paid', 'shipped'].map((value) => ({ value }));

function namesOf({ tried, unreached }: Exploration): string[] {
  assert.deepEqual(unreached, []);
  return tried.map(({ replay }) => replay);
}

/** Writes a bill each time that it gets "paid". The test waits for the bill, and not for commits. */
const billsOnce =
  (options: ConsumerOptions = {}) =>
  async (cluster: TestCluster) => {
    await cluster.produce('orders', EVENTS);
    const client = cluster.client();
    const producer = client.producer();
    void client.consumer({ ...GROUP, ...options }).run(async ({ value }) => {
      if (String(value) === 'paid') await producer.send({ topic: 'bills', value });
    });
    assert.equal((await cluster.waitForRecords('bills')).length, 1);
  };

const onlyReads =
  (options: ConsumerOptions = {}) =>
  async (cluster: TestCluster) => {
    await cluster.produce('orders', EVENTS.slice(1));
    void cluster
      .client()
      .consumer({ ...GROUP, ...options })
      .run(() => undefined);
    await cluster.waitForGroup(options.groupId ?? 'billing');
  };

for (const [groupProtocol, brokers] of [
  ['classic', 1],
  ['consumer', 3],
] as const) {
  describe(`with the ${groupProtocol} protocol and ${brokers} brokers`, () => {
    test("the test's error identifies the offending record in a batch, and its replay option reproduces that run", async () => {
      const replay = 'lose-commit orders-0@1 billing';
      const sentence =
        /orders-0 offset 1 was delivered twice to group billing\.\n.*replay: "lose-commit orders-0@1 billing"/;
      const expected = { code: 'ERR_ASSERTION', actual: 2, message: sentence, stack: sentence, replay };
      const charges = async (cluster: TestCluster) => {
        await cluster.produce('orders', EVENTS);
        const seen: string[] = [];
        void cluster
          .client()
          .consumer({ ...GROUP, groupProtocol })
          .run(({ value }) => void seen.push(String(value)));
        await cluster.waitForGroup('billing');
        assert.equal(seen.filter((value) => value === 'paid').length, 1);
      };
      await assert.rejects(explore({ ...TOPICS, brokers }, charges), expected);
      await assert.rejects(explore({ ...TOPICS, brokers, replay }, charges), expected);
    });

    test('a correct service passes at every fault point', async () => {
      assert.deepEqual(namesOf(await explore({ ...TOPICS, brokers }, onlyReads({ groupProtocol }))), [
        'lose-commit orders-0@1 billing',
        'lose-commit orders-0@0 billing',
        'rebalance orders-0@1 billing',
        'rebalance orders-0@0 billing',
      ]);
    });
  });
}

test('a waitFor call resolves only after the redelivery, even if the client commits only on close', async () => {
  await assert.rejects(explore(TOPICS, billsOnce()), /delivered twice/);
  await assert.rejects(
    explore(TOPICS, billsOnce({ autoCommitIntervalMs: 3_600_000 })),
    /offsets 0 to 2 were delivered twice/,
  );
});

test('a lost response duplicates a write unless the producer is idempotent', async () => {
  const writes = (idempotent: boolean) => async (cluster: TestCluster) => {
    const producer = cluster.client().producer({ idempotent });
    for (const { value } of EVENTS) await producer.send({ topic: 'orders', value });
    assert.equal((await cluster.records('orders')).filter(({ value }) => value === 'paid').length, 1);
  };
  await assert.rejects(explore(TOPICS, writes(false)), /the response to the write of orders-0 offset 1 was lost/);
  assert.equal(namesOf(await explore(TOPICS, writes(true))).length, 3);
});

test('transactions write each result once at every fault point, and their markers are not fault points', async () => {
  const result = await explore(TOPICS, async (cluster, run) => {
    await cluster.produce('orders', [{ value: 'paid' }]);
    await run.start(() => {
      const client = cluster.client();
      client
        .producer({ transactionalId: 'billing' })
        .process(client.consumer({ ...GROUP, autoCommit: false }), (batch, transaction) => {
          for (const { value } of batch) transaction.write({ topic: 'bills', value });
        })
        .catch(() => undefined);
      client
        .consumer({ groupId: 'mail', topics: ['bills'], isolation: 'read_committed' })
        .run(() => undefined)
        .catch(() => undefined);
      return { stop: () => client.close() };
    });
    await cluster.waitForGroup('billing');
    await cluster.waitForRecords('bills');
    await cluster.waitForGroup('mail');
    assert.equal((await cluster.records('bills')).length, 1);
  });
  assert.ok(namesOf(result).includes('lose-transaction-response bills-0@0'));
  assert.deepEqual(new Set(result.tried.map(({ offset }) => offset)), new Set([0]));
});

test('each job in a queue is redelivered', async () => {
  const works = (check: (done: number[]) => void) => async (cluster: TestCluster) => {
    const queue = cluster.client().queue<number>('mails');
    const done: number[] = [];
    queue.process(({ value }) => void done.push(value));
    for (const value of [0, 1]) {
      await queue.add(value);
      await cluster.waitForQueue('mails');
    }
    check(done);
  };
  const options = { topics: ['mails'] };
  await assert.rejects(
    explore(
      options,
      works((done) => assert.equal(done.lastIndexOf(0), 0)),
    ),
    /mails-0 offset 0 was delivered twice to group mails/,
  );
  assert.equal(
    namesOf(
      await explore(
        options,
        works((done) => assert.equal(new Set(done).size, 2)),
      ),
    ).length,
    4,
  );
});

test('a crash exposes work lost by committing before processing, and all service instances are stopped', async () => {
  let running = 0;
  const stores =
    (commitsFirst: boolean): ExploredTest =>
    async (cluster, run) => {
      const stored = new Set<string>();
      await run.start(async () => {
        const consumer = cluster.client().consumer({ ...GROUP, autoCommit: false });
        const handled = consumer.run(async ({ topic, partition, offset, value }) => {
          if (!commitsFirst) stored.add(String(value));
          await consumer.commit([{ topic, partition, offset: offset + 1n }]);
          stored.add(String(value));
        });
        handled.catch(() => undefined);
        running++;
        await cluster.waitForGroup('billing', { members: 1 });
        return { stop: () => consumer.close().finally(() => running--) };
      });
      await cluster.produce('orders', [{ value: 'paid' }]);
      await cluster.waitForGroup('billing');
      // The member joins again only when its handler has returned.
      await cluster.rebalance('billing');
      assert.equal(stored.size, 1);
    };
  await assert.rejects(explore(TOPICS, stores(true)), /died just after group billing committed orders-0 offset 0/);
  assert.equal(namesOf(await explore(TOPICS, stores(false))).length, 6);
  assert.equal(running, 0);
});

test('fault points beyond maxRuns, or in a partition that varies between runs, are reported as unreached', async (context) => {
  const warn = context.mock.method(console, 'warn', () => undefined);
  let runs = 0;
  const { tried, unreached } = await explore({ topics: { a: 1, b: 2, c: 1 }, maxRuns: 2 }, async (cluster) => {
    const places = [{ topic: 'a' }, { topic: 'b', partition: runs++ === 0 ? 0 : 1 }, { topic: 'c' }];
    await cluster
      .client()
      .producer()
      .sendAll(places.map((place) => ({ ...place, value: 'lamp' })));
  });
  assert.deepEqual([runs, tried.length], [3, 1]);
  assert.match(unreached.map(({ reason }) => reason).join(), /differ between runs,maxRuns is 2$/);
  assert.match(String(warn.mock.calls[0]?.arguments), /did not reach 2 of 3 points/);
});

test('a test that has no fault points, or reaches none, is an error', async () => {
  await assert.rejects(
    explore(TOPICS, (cluster) => cluster.produce('orders', EVENTS)),
    /has no fault points/,
  );
  let runs = 0;
  await assert.rejects(
    explore(TOPICS, (cluster) => onlyReads({ groupId: `group-${runs++}` })(cluster)),
    /did not reach 4 of 4/,
  );
});

test('a failure without an injected fault is not blamed on a fault point', async () => {
  await assert.rejects(
    explore({}, () => Promise.reject('wrong')),
    /wrong\n\nThe test fails without any disturbance/,
  );
  await assert.rejects(
    explore({ timeoutMs: 20 }, () => new Promise(() => undefined)),
    /the test did not finish within 20 ms/,
  );
  let runs = 0;
  await assert.rejects(
    explore(TOPICS, (cluster) => (runs++ === 0 ? onlyReads()(cluster) : assert.fail())),
    /nothing was disturbed yet/,
  );
});

test('invalid options are rejected', async () => {
  await assert.rejects(explore({ maxRun: 1 } as never, onlyReads()), /did you mean maxRuns/);
  await assert.rejects(explore({ replay: 'orders' }, onlyReads()), /replay must be a point/);
  await assert.rejects(explore({ replay: 'zombie orders-0@1' }, onlyReads()), /replay must be a point/);
  await assert.rejects(explore({ skip: { type: [] } } as never, onlyReads()), /did you mean types/);
  await assert.rejects(explore({ skip: { types: ['crash'] } } as never, onlyReads()), /types\[0\] must be one of/);
  await assert.rejects(explore({ signal: true } as never, onlyReads()), /signal must be an AbortSignal/);
  await assert.rejects(
    explore({}, (_, run) => run.proxy({ host: '127.0.0.1', port: '5432' as never })),
    /target.port must be a port number/,
  );
});
