/** `explore` neither passes a test that cannot see its points, nor names a wrong cause. */
import assert from 'node:assert/strict';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type ExploredTest, explore, type TestCluster } from '../../../src/testing/index.ts';

const TOPICS = { topics: ['orders', 'bills'] };
const GROUP = { groupId: 'billing', topics: ['orders'] };

test('state shared between runs is suggested as a cause, but only if the test has such state', async () => {
  let runs = 0;
  const keepsState = async (cluster: TestCluster) => {
    await cluster.client().producer().send({ topic: 'orders', value: 'lamp' });
    assert.equal(++runs, 1);
  };
  await assert.rejects(explore(TOPICS, keepsState), /now also fails undisturbed. Does it keep state/);
  const writesOnce = async (cluster: TestCluster) => {
    await cluster.client().producer({ idempotent: false }).send({ topic: 'orders', value: 'lamp' });
    assert.equal((await cluster.records('orders')).length, 1);
  };
  // Jest prints the message only if it does not count as generated.
  await assert.rejects(explore(TOPICS, writesOnce), { message: /orders-0@0" }\.\n\nTopics/, generatedMessage: false });
});

test('a wait gives a slow handler time to reprocess its record', async () => {
  const billsSlowly = async (cluster: TestCluster) => {
    await cluster.produce('orders', [{ value: 'paid' }]);
    const client = cluster.client();
    void client.consumer({ ...GROUP, autoCommitIntervalMs: 3_600_000 }).run(async ({ value }) => {
      await sleep(2000);
      await client.producer().send({ topic: 'bills', value });
    });
    assert.equal((await cluster.waitForRecords('bills', { timeoutMs: 30_000 })).length, 1);
  };
  await assert.rejects(
    explore({ ...TOPICS, replay: 'lose-commit orders-0@0 billing' }, billsSlowly),
    /delivered twice/,
  );
});

test('a wait resolves only after the producer has retried an EndTxn whose response was lost', async () => {
  await explore({ ...TOPICS, replay: 'lose-transaction-response bills-0@0' }, async (cluster) => {
    const ends = cluster.addFault({ requests: 'EndTxn' });
    // The record is visible long before the producer has a new connection.
    cluster.addFault({ requests: 'ApiVersions', delayMs: 200 });
    const producer = cluster.client().producer({ transactionalId: 'billing' });
    const ended = producer.transaction((transaction) => transaction.send({ topic: 'bills', value: 'paid' }));
    await cluster.waitForRecords('bills', { timeoutMs: 30_000 });
    assert.ok(ends.hits > 1);
    await ended;
  });
});

test('a test in which no group can get a redelivery produces a warning', async (context) => {
  const warn = context.mock.method(console, 'warn', () => undefined);
  const awaitsOwnPromise = (groupId: () => string) => async (cluster: TestCluster) => {
    const client = cluster.client();
    await client.producer().send({ topic: 'orders', value: 'paid' });
    const consumer = client.consumer({ ...GROUP, groupId: groupId(), autoCommit: false });
    await new Promise((resolve) => void consumer.run(resolve));
    return consumer;
  };
  let runs = 0;
  for (const groupId of [() => 'billing', () => `group-${runs++}`]) {
    const { unreached } = await explore(TOPICS, awaitsOwnPromise(groupId));
    assert.ok(unreached.some(({ type }) => type === 'lose-commit'));
    assert.match(String(warn.mock.calls[0]?.arguments), /Duplicate delivery was not tested/);
    warn.mock.resetCalls();
  }
  await explore(TOPICS, async (cluster) => {
    await (await awaitsOwnPromise(() => 'billing')(cluster)).close();
    const outsider = cluster.client().consumer({ groupId: 'billing' });
    await outsider.assign([{ topic: 'orders', partition: 0 }]);
    await outsider.commit([{ topic: 'orders', partition: 0, offset: 1n }]);
  });
  assert.match(String(warn.mock.calls[0]?.arguments), /no member of the group committed/);
});

test('a cluster reset is rejected, because it would hide later fault points', async () => {
  await assert.rejects(
    explore(TOPICS, (cluster) => cluster.reset()),
    /cannot reset its cluster/,
  );
});

test('a write by a crashing service fails with the real cause', async () => {
  const writes: ExploredTest = async (cluster, run) => {
    await run.start(() => ({ stop: () => undefined }));
    await cluster.client().producer().send({ topic: 'orders', value: 'lamp' });
  };
  await assert.rejects(explore(TOPICS, writes), /orders-0: explore simulated a service crash here/);
});

test('a fault point is blamed only for a failure that its replays reproduce', async (context) => {
  context.mock.method(console, 'warn', () => undefined);
  const failsInRuns = (...failing: number[]) => {
    let runs = 0;
    return async (cluster: TestCluster) => {
      await cluster
        .client()
        .producer()
        .sendAll(['a', 'b'].map((value) => ({ topic: 'orders', value })));
      assert.ok(!failing.includes(++runs), 'unlucky');
    };
  };
  const { tried, unreached } = await explore(TOPICS, failsInRuns(2));
  assert.equal(tried.length, 1);
  assert.match(unreached[0]!.reason, /failed once \(unlucky\), but not in \d replays/);
  await assert.rejects(explore(TOPICS, failsInRuns(2, 4)), /failed in 2 of \d runs, so timing matters/);
});

test('a pass reports its coverage, and warns of an unused proxy and of a group without records', async (context) => {
  const write = context.mock.method(process.stderr, 'write', () => true);
  const server = createServer().listen(0, '127.0.0.1');
  context.after(() => server.close());
  const skip = { types: ['crash-before-write', 'fail-send'] } as const;
  const { report, warnings } = await explore({ ...TOPICS, skip }, async (cluster, run) => {
    await run.proxy({ host: '127.0.0.1', port: server.address().port });
    const client = cluster.client();
    await run.start(() => ({ stop: () => client.close() }));
    void client.consumer(GROUP).run(() => undefined);
    await cluster.waitForGroup('billing', { members: 1 });
    await client.producer().sendAll(['a', 'b'].map((value) => ({ topic: 'bills', value })));
  });
  // The records share a request, and therefore a run.
  assert.match(report, /^explore tried 2 of 6 fault points \(2 runs.*lose-response +2 +0 +0.*4 skipped: excluded by/s);
  assert.match(warnings.join('\n'), /^proxy 1 .* carried no request.*\ngroup billing never received a record/);
  assert.equal(write.mock.calls.filter((call) => /^WARNING: /.test(call.arguments[0])).length, 2);
});

test('a stopped search prints how far it got, and startAt continues from there', async (context) => {
  const write = context.mock.method(process.stderr, 'write', () => true);
  const timeout = new AbortController();
  let runs = 0;
  const sends = async (cluster: TestCluster) => {
    if (++runs === 3) timeout.abort(new Error('too late'));
    const producer = cluster.client().producer();
    for (const value of ['a', 'b', 'c']) await producer.send({ topic: 'orders', value });
  };
  await assert.rejects(explore({ ...TOPICS, signal: timeout.signal }, sends), /too late/);
  const printed = write.mock.calls.map((call) => call.arguments[0]).join('');
  const [, startAt] = /stopped after 1 of 3 fault points.*\n.*startAt: "(.*)"/.exec(printed)!;
  const { tried, skipped, warnings } = await explore({ ...TOPICS, startAt }, sends);
  assert.match(warnings.join(), /this search is partial/);
  await assert.rejects(
    explore({ ...TOPICS, startAt: 'lose-response typo-0@1' }, sends),
    /no fault point .* to start at/,
  );
  assert.deepEqual(
    [tried.map(({ offset }) => offset), skipped.map(({ reason }) => reason)],
    [[1, 0], ['before startAt']],
  );
});

test('a search updates one progress line on a terminal, unless CI is set', async (context) => {
  const write = context.mock.method(process.stderr, 'write', () => true);
  const [{ isTTY }, { CI = '' }] = [process.stderr, process.env];
  const outputWith = async (ci: string) => {
    process.env.CI = ci;
    write.mock.resetCalls();
    await explore(TOPICS, (cluster) => cluster.client().producer().send({ topic: 'orders', value: 'lamp' }));
    return write.mock.calls.map((call) => call.arguments[0].replaceAll('\r\x1b[K', '<clear>')).join('');
  };
  context.after(() => {
    process.stderr.isTTY = isTTY;
    process.env.CI = CI;
  });
  process.stderr.isTTY = true;
  assert.match(await outputWith(''), /<clear>explore: 0 of 1 fault points in .* left\r<clear>explore tried 1 of 1/);
  assert.doesNotMatch(await outputWith('true'), /<clear>|\r/);
});
