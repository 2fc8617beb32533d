import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedClock } from '../../common/base/simulated-clock.test-support.ts';
import type { OffsetToCommit } from '../cluster/committed-offsets.ts';
import { AssignedPartition } from '../consumer/assignment/assigned-partition.ts';
import { readPosition } from '../consumer/fetching/read-position.ts';
import type { ConsumerRunConfig } from './kafkajs-types.ts';
import { OffsetCommitter } from './offset-committer.ts';

const turn = () => new Promise((resolve) => setImmediate(resolve));

/** Partitions start at offset 10. The topic "history" is subscribed with `fromBeginning`. */
function setUp(config: ConsumerRunConfig = {}, consumer = {}) {
  const clock = new SimulatedClock();
  clock.advance(1000);
  const all: AssignedPartition[] = [];
  const get = ({ partition }: { partition: number }) => all[partition];
  /** Each commit as a list of `partition:offset`. */
  const commits: string[] = [];
  const events: unknown[] = [];
  const failures: unknown[] = [];
  const responses: Promise<unknown>[] = [];
  const commitOnly = async (offsets: readonly OffsetToCommit[]): Promise<void> => {
    if (offsets.length > 0) commits.push(offsets.map(({ partition, offset }) => `${partition}:${offset}`).join());
    await responses.shift();
    for (const each of offsets) get(each)!.progress.onCommitted(each.offset);
  };
  const committer = new OffsetCommitter(config, {
    consumer: { partitions: { all, get }, commitOnly, ...consumer } as never,
    clock,
    startsAtEnd: (topic) => topic !== 'history',
    onCommitted: (topics) => events.push(topics),
    onFailure: (error) => failures.push(error),
  });
  const assign = ({ topic = 'orders', isLost = false, hasOpenRecords = false } = {}): AssignedPartition => {
    const assigned = new AssignedPartition(
      { topic, partition: all.length },
      { end: Infinity, paused: false, checksStart: true },
    );
    assigned.startAt(readPosition(assigned, 10));
    if (hasOpenRecords) assigned.progress.markDelivered(11);
    if (isLost) assigned.giveUp('lost', 0);
    all.push(assigned);
    return assigned;
  };
  const resolve = (assigned: AssignedPartition, count = 1): void => {
    committer.onResolved(assigned, count);
    assigned.startAt(readPosition(assigned, assigned.progress.processed + count));
  };
  return { clock, committer, commits, events, failures, responses, assign, resolve };
}

test('a commit covers the partitions with resolved offsets that the consumer still owns', async () => {
  const { committer, commits, events, assign, resolve } = setUp();
  resolve(assign());
  resolve(assign({ isLost: true }));
  assign();
  const topics = [{ topic: 'orders', partitions: [{ partition: '0', offset: '11' }] }];
  assert.deepEqual(committer.uncommittedOffsets(), { topics });
  await committer.autoCommit();
  await committer.autoCommit();
  assert.deepEqual([commits, events], [['0:11'], [topics]]);
});

test('a commit is due after autoCommitThreshold messages or autoCommitInterval since the last one', async () => {
  const { clock, committer, assign, resolve } = setUp({ autoCommitThreshold: 3, autoCommitInterval: 100 });
  const assigned = assign();
  const isDueAfter = (count: number, ms: number): boolean => {
    resolve(assigned, count);
    clock.advance(ms);
    return committer.isDue;
  };
  assert.deepEqual([isDueAfter(2, 50), isDueAfter(-2, 0), isDueAfter(1, 0)], [false, false, true]);
  await committer.commitResolved();
  assert.deepEqual([isDueAfter(2, 99), isDueAfter(0, 1)], [false, true]);
  assert.equal(setUp().committer.isDue, false);
});

test('a seek is committed without an event, and again with the next commit if that fails', async () => {
  const { committer, commits, events, failures, responses, assign } = setUp();
  const error = new Error('no coordinator');
  responses.push(Promise.reject(error));
  committer.onSeek(assign());
  await turn();
  assert.deepEqual([commits, events, failures], [['0:10'], [], [error]]);
  await committer.autoCommit();
  assert.deepEqual(commits, ['0:10', '0:10']);
});

test('offsets that were sent in a transaction are not committed again', () => {
  const { committer, assign, resolve } = setUp();
  resolve(assign());
  committer.onSentInTransaction([0, 9].map((partition) => ({ topic: 'orders', partition, offset: 11 })));
  assert.deepEqual(committer.uncommittedOffsets(), { topics: [] });
});

test('batches that finish during a background commit are coalesced into the next commit, and the final commit waits for it', async () => {
  const { clock, committer, commits, responses, assign, resolve } = setUp();
  const assigned = assign();
  const endBatch = (): void => {
    resolve(assigned);
    committer.autoCommitInBackground();
  };
  endBatch();
  await turn();
  responses.push(new Promise<void>((respond) => clock.after(10, respond)));
  for (let batch = 0; batch < 3; batch++) endBatch();
  const last = committer.autoCommitLast();
  await turn();
  assert.deepEqual(commits, ['0:11', '0:12']);
  clock.advance(10);
  await last;
  assert.deepEqual(commits, ['0:11', '0:12', '0:14']);
});

test("commits a partition's start offset if restarting at the log end could skip messages", async () => {
  for (const [finish, expected] of [
    [(committer) => committer.commitStarts(), ['0:10,1:10']],
    [(committer) => committer.autoCommitLast(), ['5:11', '0:10,1:10']],
  ] satisfies [(committer: OffsetCommitter) => Promise<void>, string[]][]) {
    const { committer, commits, assign, resolve } = setUp();
    for (const fields of [{}, { hasOpenRecords: true }, { isLost: true }, { topic: 'history' }]) assign(fields);
    assign().progress.onCommitted(0);
    resolve(assign({ topic: 'history' }));
    assert.equal(committer.uncommittedStarts().length, 2);
    await finish(committer);
    assert.deepEqual(commits, expected);
  }
});

test('without autoCommit, only explicit commits happen', async () => {
  const { committer, commits, assign, resolve } = setUp({ autoCommit: false });
  resolve(assign());
  committer.onSeek(assign());
  await committer.autoCommitLast();
  assert.deepEqual([commits, committer.uncommittedStarts()], [[], []]);
  await committer.commitResolved();
  assert.deepEqual(commits, ['0:11,1:10']);
});

test('a shutdown waits for slow start offsets, but warns instead of waiting out an outage', async () => {
  for (const [lookupMs, retriedFailure, expected] of [
    [3000, undefined, [3000, ['0:10'], 0]],
    [60_000, undefined, [8000, [], 1]],
    [60_000, new Error('no broker'), [1000, [], 1]],
  ] as const) {
    const whenPositioned = () => new Promise<void>((resolve) => clock.after(lookupMs, resolve));
    const { clock, committer, commits, failures, assign } = setUp({}, { whenPositioned, retriedFailure });
    assign();
    const done = committer.autoCommitLast({ isShutdown: true }).then(() => true);
    let waitedMs = 0;
    for (; !(await Promise.race([done, turn()])); waitedMs += 500) clock.advance(500);
    assert.deepEqual([waitedMs, commits, failures.length], expected);
  }
});
