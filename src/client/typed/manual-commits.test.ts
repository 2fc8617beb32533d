/** `commit()` during rebalances and at shutdown, through the public consumer on simulated time. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { heartbeat } from '../../common/protocol/apis/heartbeat.ts';
import { offsetCommit } from '../../common/protocol/apis/offset-commit.ts';
import { syncGroup } from '../../common/protocol/apis/sync-group.ts';
import { writeAssignment } from '../../common/protocol/consumer-protocol.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { SimulatedConsumers, TOPIC } from './simulated-consumers.test-support.ts';

const { REBALANCE_IN_PROGRESS, UNKNOWN_MEMBER_ID } = ErrorCode;
const at = (partition: number, offset: number) => ({ topic: TOPIC, partition, offset: BigInt(offset) });

function setUp(context: TestContext, options = {}) {
  const warnings: string[] = [];
  const world = new SimulatedConsumers(2, { warn: (line) => warnings.push(line) });
  for (const partition of [0, 1]) world.logs.append(TOPIC, partition, ['a', 'b']);
  const consumer = world.consumer({ autoCommit: false, assignors: ['cooperative-sticky'], ...options });
  context.after(() => world.timeOf(consumer.close()));
  const committed = () => [world.committed(0), world.committed(1)];
  const outcomeOf = async (commit: Promise<void>) => {
    const outcome = commit.then(
      () => 'resolved',
      ({ code }) => code,
    );
    await world.timeOf(outcome);
    return outcome;
  };
  async function readAll() {
    let count = 0;
    void (async () => {
      for await (const _ of consumer) count++;
    })();
    await world.until(() => count === 4);
  }
  /** Holds the member in SyncGroup, where the coordinator rejects commits. The result ends that with these partitions. */
  async function beginRebalance() {
    let respond: (response: object) => void;
    world.brokers.serve(syncGroup, () => new Promise((resolve) => (respond = resolve)));
    world.group.heartbeatCodes = [REBALANCE_IN_PROGRESS];
    await world.until(() => respond !== undefined);
    world.group.commitCodes = new Array(1000).fill(REBALANCE_IN_PROGRESS);
    return (partitions: number[], { errorCode = 0, commitCodes = [] } = {}) => {
      const assignment = writeAssignment(3, [{ topic: TOPIC, partitions }]);
      world.brokers.serve(syncGroup, () => ({ errorCode: 0, assignment }));
      world.group.commitCodes = commitCodes;
      respond({ errorCode, assignment });
    };
  }
  return { world, consumer, warnings, committed, outcomeOf, readAll, beginRebalance };
}

test('commit() retries during a cooperative rebalance, even for a partition that the consumer gives up', async (context) => {
  const { world, consumer, committed, outcomeOf, readAll, beginRebalance } = setUp(context);
  await readAll();
  const end = await beginRebalance();
  const commit = consumer.commit();
  await world.brokers.pass(1500);
  end([0]);
  assert.deepEqual([await outcomeOf(commit), committed(), consumer.assignment.length], ['resolved', [2, 2], 1]);
});

test('a retry does not move the group behind a later commit', async (context) => {
  const { world, consumer, committed, outcomeOf, readAll, beginRebalance } = setUp(context);
  await readAll();
  const end = await beginRebalance();
  const first = consumer.commit([at(0, 1), at(1, 1)]);
  await world.brokers.pass(1500);
  end([0, 1]);
  const later = consumer.commit([at(1, 2)]);
  assert.deepEqual([await outcomeOf(later), await outcomeOf(first), committed()], ['resolved', 'resolved', [1, 2]]);
});

test('commit() commits the other partitions and rejects if a released one is not committed', async (context) => {
  const { world, consumer, committed, outcomeOf, readAll, beginRebalance } = setUp(context);
  await readAll();
  const end = await beginRebalance();
  const commit = consumer.commit();
  await world.brokers.pass(1500);
  end([0], { commitCodes: [ErrorCode.OFFSET_METADATA_TOO_LARGE] });
  assert.deepEqual([await outcomeOf(commit), committed()], ['REBALANCE_IN_PROGRESS', [2, 0]]);
});

test('commit() sends nothing for partitions that are lost during the rebalance', async (context) => {
  const { world, consumer, committed, outcomeOf, readAll, beginRebalance } = setUp(context);
  await readAll();
  const end = await beginRebalance();
  const commit = consumer.commit();
  await world.brokers.pass(1500);
  end([0, 1], { errorCode: UNKNOWN_MEMBER_ID });
  assert.deepEqual([await outcomeOf(commit), committed()], ['REBALANCE_IN_PROGRESS', [0, 0]]);
});

test('commits wait for a stuck rebalance only once, and wait again in the next one', async (context) => {
  const { world, consumer, outcomeOf, readAll, beginRebalance } = setUp(context);
  await readAll();
  const end = await beginRebalance();
  const timeToReject = () => world.timeOf(assert.rejects(consumer.commit(), { code: 'REBALANCE_IN_PROGRESS' }));
  const [firstMs, secondMs] = [await timeToReject(), await timeToReject()];
  assert.ok(firstMs >= 2000 && firstMs <= 3500 && secondMs < 100, `${firstMs}, ${secondMs}`);
  end([0, 1]);
  await world.brokers.pass(1000);
  const endNext = await beginRebalance();
  const commit = consumer.commit();
  await world.brokers.pass(1500);
  endNext([0, 1]);
  assert.equal(await outcomeOf(commit), 'resolved');
});

test('commits that nobody awaits do not pile up during a rebalance', async (context) => {
  const { world, consumer, committed, readAll, beginRebalance } = setUp(context);
  await readAll();
  const end = await beginRebalance();
  const rejections = new Set();
  let unfinished = 300;
  for (let call = 0; call < 300; call++)
    consumer
      .commit()
      .catch(({ code }) => rejections.add(code))
      .finally(() => unfinished--);
  await world.brokers.pass(500);
  assert.deepEqual([unfinished, [...rejections]], [128, ['REBALANCE_IN_PROGRESS']]);
  end([0, 1]);
  await world.until(() => unfinished === 0);
  assert.deepEqual(committed(), [2, 2]);
});

test('a commit that is waiting to retry when the consumer closes is not reported as aborted', async (context) => {
  const { world, consumer, readAll, beginRebalance } = setUp(context);
  await readAll();
  const end = await beginRebalance();
  const rejection = assert.rejects(consumer.commit(), { code: 'REBALANCE_IN_PROGRESS' });
  await world.brokers.pass(1000);
  end([0, 1]);
  await world.timeOf(consumer.close());
  await rejection;
});

test('commit() does not wait for a rebalance that is waiting for its callback', async (context) => {
  const codes = [];
  const onRevoked = () => consumer.commit().catch(({ code }) => codes.push(code));
  const { world, consumer, readAll, beginRebalance } = setUp(context, { onRevoked });
  await readAll();
  (await beginRebalance())([0], { commitCodes: [REBALANCE_IN_PROGRESS] });
  await world.until(() => consumer.assignment.length === 1);
  assert.deepEqual([codes, world.brokers.of(offsetCommit).length], [['REBALANCE_IN_PROGRESS'], 1]);
});

test("with key ordering, a rebalance commits a handler's request even if it gives up a later record", async (context) => {
  const { world, consumer, committed } = setUp(context, { assignors: ['range'] });
  const handler = ({ value }) => (value === 'a' ? consumer.commit() : Promise.reject(new Error('down')));
  void consumer.run(handler, { order: 'key', concurrency: 4, classifyError: () => 'transient' });
  await world.until(() => world.brokers.of(heartbeat).length > 0);
  world.group.joinHeld = new Promise(() => undefined);
  await world.timeOf(consumer.close());
  assert.deepEqual(committed(), [1, 1]);
});

test('commit() after close sends nothing, and warns once that records are uncommitted', async (context) => {
  const { world, consumer, warnings, committed, outcomeOf, readAll } = setUp(context);
  await readAll();
  await outcomeOf(consumer.commit([at(0, 2)]));
  await world.timeOf(consumer.close());
  const outcomes = [await outcomeOf(consumer.commit()), await outcomeOf(consumer.commit([at(1, 2)]))];
  assert.deepEqual([outcomes, committed(), warnings.length], [['resolved', 'ABORTED'], [2, 0], 1]);
  assert.match(warnings[0], /uncommitted records of orders-1 again\. End the loop/);
});

for (const [title, options] of [
  ['close has committed them', { autoCommit: true }],
  ['none was delivered', { offsetReset: 'latest', until: 'end' }],
]) {
  test(`commit() after close does not warn about records if ${title}`, async (context) => {
    const { world, consumer, warnings, outcomeOf, readAll } = setUp(context, options);
    await (options.autoCommit ? readAll() : world.timeOf(consumer[Symbol.asyncIterator]().next()));
    await world.timeOf(consumer.close());
    assert.deepEqual([await outcomeOf(consumer.commit()), warnings], ['resolved', []]);
  });
}
