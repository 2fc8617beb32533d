import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { seededRandom } from '../../../common/base/random.ts';
import { forEachSeed } from '../../../common/base/random-tests.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { DELIVER_AT_HEADER } from '../../../common/records/delivery-time.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import type { LogConfig } from '../../storage/base/log-config.ts';
import { passedOverIn } from '../delay/delayed-records.ts';
import { visitBatches } from '../delay/visit-batches.ts';
import { AcknowledgeType } from '../group-partition/acknowledgement-batches.ts';
import { type Job, LOCK_MS, TestQueue } from '../test-queue.test-support.ts';
import { StoredOffsets } from './stored-offsets.test-support.ts';
import { MAX_UNFINISHED_RECORDS, MIN_WINDOW_RECORDS, RECORD_BYTES, SMALL_WINDOW_RECORDS } from './window-memory.ts';

const { accept, release, reject, renew } = AcknowledgeType;
const numbers = (count: number, from = 0): number[] => Array.from({ length: count }, (_, index) => from + index);
const values = (count: number): string[] => numbers(count).map(String);
const offsetsOf = (jobs: readonly Job[]): number[] => jobs.map(({ offset }) => offset);
const valuesOf = (jobs: readonly Job[]): string[] => jobs.map(({ value }) => value);

function withQueue(
  settings: Partial<ShareGroupSettings> & { readonly partitions?: number; readonly log?: Partial<LogConfig> },
  run: (queue: TestQueue) => Promise<void>,
): Promise<void> {
  const queue = new TestQueue(settings, settings.partitions ?? 1, settings.log ?? {});
  return run(queue).finally(() => queue.close());
}

describe('record acquisition', () => {
  it('acquires the rest of a batch unless the record limit is exact', () =>
    withQueue({}, async (queue) => {
      for (let batch = 0; batch < 3; batch++) queue.add(values(10));
      assert.deepEqual(offsetsOf(await queue.fetch('a', { maxRecords: 3 })), numbers(10));
      assert.deepEqual(offsetsOf(await queue.fetch('b', { maxRecords: 3, isExact: true })), [10, 11, 12]);
      assert.deepEqual(offsetsOf(await queue.fetch('c', { maxBytes: 1 })), numbers(7, 13));
    }));

  it('limits the number of locks, not the distance from the oldest locked record', () =>
    withQueue({ maxRecordLocks: 100 }, async (queue) => {
      for (let batch = 0; batch < 10; batch++) queue.add(values(100));
      await queue.fetch('slow', { maxRecords: 1, isExact: true });
      for (let done = 1; done < 1000;) {
        const jobs = await queue.fetch('fast', { isExact: true });
        assert.deepEqual(offsetsOf(jobs), numbers(Math.min(99, 1000 - done), done));
        assert.deepEqual(await queue.fetch('other'), []);
        await queue.acknowledge('fast', jobs, accept);
        done += jobs.length;
      }
      assert.equal(queue.stored[0]!.batches().length, 1);
    }));

  it('wakes a pending fetch immediately, and honors its minBytes', () =>
    withQueue({}, async (queue) => {
      const waits = [queue.fetch('a', { maxWaitMs: 500, minBytes: 300 }), queue.fetch('b', { maxWaitMs: 500 })];
      await queue.settle();
      queue.add(['small']);
      await queue.settle();
      assert.deepEqual(valuesOf(await waits[1]!), ['small']);
      queue.add(['late']);
      await queue.settle();
      await queue.advance(500);
      assert.deepEqual(valuesOf(await waits[0]!), ['late']);
    }));

  it('skips aborted transactions and markers, and waits for open ones, with read_committed', () =>
    withQueue({ isReadCommitted: true }, async (queue) => {
      const end = (producerId: number, committed: boolean) =>
        queue.append(
          buildMarker({ producerId, producerEpoch: 0, coordinatorEpoch: 0, committed }, queue.clock.wallMs()),
        );
      const transaction = { producerEpoch: 0, baseSequence: 0, transactional: true };
      queue.add(['kept'], 0, { ...transaction, producerId: 1 });
      queue.add(['aborted'], 0, { ...transaction, producerId: 2 });
      queue.add(['plain']);
      assert.deepEqual(await queue.fetch('a'), []);
      end(2, false);
      end(1, true);
      const jobs = await queue.fetch('a');
      assert.deepEqual(valuesOf(jobs), ['kept', 'plain']);
      await queue.acknowledge('a', jobs, accept);
      assert.equal(queue.stored[0]!.startOffset, 5);
    }));

  it('skips any number of consecutive delayed records', () =>
    withQueue({ log: { delaysDelivery: true } }, async (queue) => {
      const headers = [{ key: DELIVER_AT_HEADER, value: Buffer.from(String(queue.clock.wallMs() + 60_000)) }];
      const record = { key: null, value: Buffer.from('v'), timestamp: queue.clock.wallMs() };
      for (let batch = 0; batch < 30; batch++) queue.append(buildBatch({ records: [{ ...record, headers }] }));
      queue.append(buildBatch({ records: [{ ...record, headers }, record, { ...record, headers }] }));
      assert.deepEqual(offsetsOf(await queue.fetch('a', { maxBytes: 1 })), [31]);
    }));

  for (const [autoOffsetReset, expected] of [
    [{ kind: 'earliest' }, ['old', 'recent', 'new']],
    [{ kind: 'by_duration', durationMs: 1000 }, ['recent', 'new']],
    [{ kind: 'latest' }, ['new']],
  ] as const) {
    it(`starts at ${autoOffsetReset.kind}, and the next leader starts there too`, () =>
      withQueue({ autoOffsetReset }, async (queue) => {
        queue.add(['old']);
        await queue.advance(5000);
        queue.add(['recent']);
        const first = queue.fetch('a', { maxWaitMs: 1 });
        while (queue.stored[0]!.startOffset < 0) await queue.settle();
        await queue.advance(5000).then(() => first);
        queue.raiseLeaderEpoch();
        queue.add(['new']);
        assert.deepEqual(valuesOf(await queue.fetch('a')), expected);
      }));
  }

  it('stops reading after a batch that exhausts the decompression budget', () =>
    withQueue({ log: { delaysDelivery: true } }, async (queue) => {
      const records = [{ key: null, value: Buffer.alloc(9 * 2 ** 20), timestamp: queue.clock.wallMs() }];
      const batch = buildBatch({ records, codec: CODECS.gzip, level: 1 });
      for (let count = 0; count < 2; count++) queue.append(Buffer.from(batch));
      for (const offset of [0, 1]) assert.deepEqual(offsetsOf(await queue.fetch('a')), [offset]);
      const range = { from: 0, upTo: 2, skipsAborted: false };
      assert.equal(
        visitBatches(queue.sources[0]!, range, (...read) => passedOverIn(...read).length === 0),
        1,
      );
    }));

  for (const [startOffset, expected] of [
    [8, ['new', 'newer']],
    [1, ['1', 'new', 'newer']],
  ] as const) {
    it(`delivers new records that reuse truncated offsets, with stored start offset ${startOffset}`, () =>
      withQueue({}, async (queue) => {
        queue.add(values(4));
        const stateBatches = [{ firstOffset: 2, lastOffset: 9, deliveryState: 2, deliveryCount: 1 }];
        queue.stored[0]!.write({ startOffset, stateBatches });
        await queue.fetch('a');
        queue.add(['new', 'newer']);
        queue.raiseLeaderEpoch();
        assert.deepEqual(valuesOf(await queue.fetch('b')), expected);
      }));
  }

  it('follows the log start offset, and still accepts an acknowledgement for a deleted record', () =>
    withQueue({}, async (queue) => {
      for (let batch = 0; batch < 3; batch++) queue.add(values(4));
      const held = await queue.fetch('a', { maxRecords: 1 });
      await queue.acknowledge('a', held.slice(2), release);
      queue.sources[0]!.log.maintenance.advanceStartOffset(6);
      assert.deepEqual(offsetsOf(await queue.fetch('b')), numbers(6, 6));
      assert.deepEqual(await queue.acknowledge('a', held.slice(0, 2), accept), []);
      assert.equal(queue.stored[0]!.startOffset, 6);
    }));
});

describe('acknowledgements', () => {
  it('in the same I/O batch share one state write', () =>
    withQueue({}, async (queue) => {
      queue.add(values(50));
      const jobs = await queue.fetch('a');
      const before = queue.writes;
      await queue.acknowledge('a', jobs, accept);
      assert.equal(queue.writes, before + 1);
    }));

  it('all fail if the member does not hold one of the locks', () =>
    withQueue({}, async (queue) => {
      queue.add(values(2));
      await queue.fetch('a', { maxRecords: 1, isExact: true });
      await queue.fetch('b');
      const batches = [0, 1].map((offset) => ({ firstOffset: offset, lastOffset: offset, acknowledgeTypes: [accept] }));
      assert.equal(
        (await queue.shared().acknowledge(queue.member('a'), batches, []))?.errorCode,
        ErrorCode.INVALID_RECORD_STATE,
      );
      await queue.advance(LOCK_MS);
      assert.deepEqual(offsetsOf(await queue.fetch('c')), [0, 1]);
    }));

  it('can renew locks and revert deliveries that were never started', () =>
    withQueue({}, async (queue) => {
      queue.add(['renewed', 'expires', 'unattempted']);
      const jobs = await queue.fetch('a');
      await queue.advance(LOCK_MS - 1);
      await queue.acknowledge('a', [jobs[0]!], renew);
      await queue.acknowledge('a', [jobs[2]!], release, { unattempted: true });
      await queue.advance(1);
      const again = (await queue.fetch('b')).map(({ value, deliveryCount }) => `${value} ${deliveryCount}`);
      assert.deepEqual(again, ['expires 2', 'unattempted 1']);
      assert.deepEqual(await queue.acknowledge('a', jobs.slice(0, 2), accept), [ErrorCode.INVALID_RECORD_STATE]);
    }));

  it('write a dead letter with the failure reason only after the state is persisted', () =>
    withQueue({}, async (queue) => {
      queue.add(['bad']);
      const jobs = await queue.fetch('a');
      queue.storeError = ErrorCode.COORDINATOR_NOT_AVAILABLE;
      const errors = await queue.acknowledge('a', jobs, reject, { failure: { pauseMs: -1, reason: 'no such user' } });
      queue.add(['next']);
      assert.deepEqual([errors, queue.dead, await queue.fetch('a')], [[ErrorCode.COORDINATOR_NOT_AVAILABLE], [], []]);
      queue.storeError = undefined;
      await queue.advance(1000);
      assert.deepEqual(
        queue.dead.map(({ cause, reason }) => [cause, reason]),
        [['rejected', 'no such user']],
      );
      assert.deepEqual(valuesOf(await queue.fetch('a')), ['next']);
      const counts = await queue.shared().describe();
      assert.ok(typeof counts === 'object');
      assert.deepEqual(
        [counts.startOffset, counts.inProgress, counts.dead, counts.failures[0]?.reason],
        [1, 1, 1, 'no such user'],
      );
    }));

  it('survive a new epoch of the same leader', () =>
    withQueue({}, async (queue) => {
      queue.add(['job']);
      const jobs = await queue.fetch('a');
      queue.raiseLeaderEpoch(1);
      assert.deepEqual([await queue.fetch('b'), await queue.acknowledge('a', jobs, accept)], [[], []]);
    }));

  it('are fenced after offsets are altered, and the next fetch starts at the new offset', () =>
    withQueue({}, async (queue) => {
      queue.add(values(3));
      const jobs = await queue.fetch('a');
      queue.stateEpoch++;
      queue.stored[0] = new StoredOffsets(1);
      assert.deepEqual(await queue.acknowledge('a', jobs.slice(2), accept), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
      assert.deepEqual(offsetsOf(await queue.fetch('a')), [1, 2]);
    }));
});

describe('retry backoff', () => {
  async function assertPause(queue: TestQueue, pauseMs: number): Promise<Job[]> {
    assert.deepEqual(await queue.fetch('a'), []);
    await queue.advance(pauseMs);
    assert.deepEqual(await queue.fetch('a'), []);
    await queue.advance(1);
    const jobs = await queue.fetch('a');
    assert.equal(jobs.length, 1);
    return jobs;
  }

  it('grows up to its maximum, and survives a change of worker or leader', () =>
    withQueue({ retryBackoffMs: 1000, retryBackoffMaxMs: 3000 }, async (queue) => {
      queue.add(['job']);
      await queue.acknowledge('a', await queue.fetch('a'), release);
      await assertPause(queue, 1000);
      await queue.disconnect('a');
      await queue.advance(500);
      queue.raiseLeaderEpoch();
      await queue.acknowledge('a', await assertPause(queue, 1500), release);
      await queue.acknowledge('a', await assertPause(queue, 3000), release, { failure: { pauseMs: 77, reason: null } });
      assert.equal((await assertPause(queue, 77))[0]!.deliveryCount, 5);
    }));

  it('restarts under a new leader if the share coordinator does not persist the deadline', () =>
    withQueue({ retryBackoffMs: 1000 }, async (queue) => {
      queue.stored[0]!.keepsTimes = false;
      queue.add(['job']);
      await queue.acknowledge('a', await queue.fetch('a'), release);
      await queue.advance(600);
      queue.raiseLeaderEpoch();
      await assertPause(queue, 999);
    }));

  it('ends promptly after a lagging clock is corrected', () =>
    withQueue({ retryBackoffMs: 1000 }, async (queue) => {
      queue.add(['job']);
      await queue.acknowledge('a', await queue.fetch('a'), release);
      queue.clock.jumpWall(-3_600_000);
      await queue.advance(2000);
      queue.clock.jumpWall(3_600_000);
      await queue.advance(10_000);
      assert.equal((await queue.fetch('a')).length, 1);
    }));

  it('holds no locks, and blocks new records only at the limit on unfinished records', () =>
    withQueue({ retryBackoffMs: 1000, maxRecordLocks: 1000 }, async (queue) => {
      for (let batch = 0; batch < 13; batch++) queue.add(values(1000));
      let delivered = 0;
      for (let jobs = await queue.fetch('a'); jobs.length > 0; jobs = await queue.fetch('a')) {
        const range = { firstOffset: delivered, lastOffset: delivered + jobs.length - 1, acknowledgeTypes: [release] };
        void queue.shared().acknowledge(queue.member('a'), [range], []);
        delivered += jobs.length;
      }
      assert.equal(delivered, MAX_UNFINISHED_RECORDS);
    }));
});

describe('per-key ordering', () => {
  it('delivers different keys concurrently and each key in order, across backoffs and leader changes', () =>
    withQueue({ hasKeyOrder: true, retryBackoffMs: 1000 }, async (queue) => {
      queue.add(['x:1', 'y:1', 'x:2', 'free', 'free', 'y:2'], 0, { codec: 1 });
      const first = await queue.fetch('a');
      assert.deepEqual(valuesOf(first), ['x:1', 'y:1', 'free', 'free']);
      await queue.acknowledge('a', first.slice(0, 1), release);
      await queue.acknowledge('a', first.slice(1), accept);
      queue.raiseLeaderEpoch();
      queue.add(['x:3', 'z:1']);
      assert.deepEqual(valuesOf(await queue.fetch('a')), ['y:2', 'z:1']);
      await queue.advance(1001);
      await queue.acknowledge('a', await queue.fetch('a'), reject);
      assert.deepEqual(valuesOf(await queue.fetch('a')), ['x:2']);
      queue.settings = { ...queue.settings, hasKeyOrder: false };
      assert.deepEqual(valuesOf(await queue.fetch('a')), ['x:3']);
    }));
});

describe('poison message handling', () => {
  for (const deliveryCountLimit of [2, 3, 5]) {
    it(`dead-letters only the record that crashes workers at delivery limit ${deliveryCountLimit}, even when they prefetch from two partitions`, () =>
      withQueue({ deliveryCountLimit, partitions: 2 }, async (queue) => {
        queue.add(['0', '1', 'poison', '3', '4', '5']);
        queue.add(values(6), 1);
        let done = 0;
        for (let worker = 0; ; worker++) {
          const jobs = [...(await queue.fetch(`w${worker}`)), ...(await queue.fetch(`w${worker}`))];
          if (jobs.length === 0) break;
          if (valuesOf(jobs).includes('poison')) await queue.disconnect(`w${worker}`);
          else done += jobs.length - (await queue.acknowledge(`w${worker}`, jobs, accept)).length;
        }
        const dead = queue.dead.map(({ partition, firstOffset, lastOffset, deliveryCount }) => [
          partition,
          firstOffset,
          lastOffset,
          deliveryCount,
        ]);
        assert.deepEqual([done, dead], [11, [[0, 2, 2, deliveryCountLimit]]]);
      }));
  }

  it('does not isolate previously released records after a leader change, and delivers them with new ones', () =>
    withQueue({ deliveryCountLimit: 2 }, async (queue) => {
      queue.add(values(3));
      await queue.acknowledge('a', await queue.fetch('a'), release);
      queue.raiseLeaderEpoch();
      queue.add(['fresh']);
      assert.deepEqual(valuesOf(await queue.fetch('a')), ['0', '1', '2', 'fresh']);
    }));

  it("does not block other partitions while the suspect record's partition is at the lock limit", () =>
    withQueue({ deliveryCountLimit: 2, partitions: 2 }, async (queue) => {
      queue.add(['long']);
      await queue.fetch('busy');
      queue.add(['suspect']);
      await queue.fetch('dies');
      await queue.disconnect('dies');
      queue.settings = { ...queue.settings, maxRecordLocks: 1 };
      queue.add(['other'], 1);
      assert.deepEqual(valuesOf(await queue.fetch('free')), ['other']);
    }));

  it('waits at most one lock duration for an idle worker', () =>
    withQueue({ deliveryCountLimit: 2 }, async (queue) => {
      queue.add(['long']);
      const long = await queue.fetch('busy');
      queue.add(['suspect']);
      await queue.fetch('dies');
      await queue.disconnect('dies');
      assert.deepEqual(await queue.fetch('busy'), []);
      await queue.advance(LOCK_MS / 2);
      await queue.acknowledge('busy', long, renew);
      await queue.advance(LOCK_MS / 2);
      assert.deepEqual(valuesOf(await queue.fetch('busy')), ['suspect']);
    }));
});

it('never loses a record, redelivers an accepted one or reorders a key under random failures', () =>
  forEachSeed({ quick: 12, thorough: 600 }, (seed) => {
    const random = seededRandom(seed);
    const hasKeyOrder = seed % 2 === 0;
    return withQueue({ hasKeyOrder, retryBackoffMs: 100 * random.below(3), maxRecordLocks: 20 }, async (queue) => {
      const keys: string[] = [];
      const accepted = new Set<number>();
      const held: Job[][] = [[], [], []];
      const isDead = (offset: number) =>
        queue.dead.some((each) => each.firstOffset <= offset && offset <= each.lastOffset);
      const isDone = (offset: number) => accepted.has(offset) || isDead(offset);
      const fetch = async (member: number): Promise<void> => {
        for (const job of await queue.fetch(`m${member}`, {
          maxRecords: 1 + random.below(6),
          isExact: random.below(2) === 0,
        })) {
          assert.ok(
            !isDone(job.offset) && !held.flat().some(({ offset }) => offset === job.offset),
            `offset ${job.offset}`,
          );
          if (hasKeyOrder)
            assert.ok(keys.every((key, offset) => offset >= job.offset || key !== job.value || isDone(offset)));
          held[member]!.push(job);
        }
      };
      const finish = async (member: number, type: number): Promise<void> => {
        const jobs = held[member]!.splice(random.below(held[member]!.length), 3);
        assert.deepEqual(await queue.acknowledge(`m${member}`, jobs, type), []);
        if (type === accept) for (const { offset } of jobs) accepted.add(offset);
      };
      for (let round = 0; round < 150; round++) {
        const [member, choice] = [random.below(3), random.below(20)];
        if (choice < 3) {
          const added = numbers(1 + random.below(5)).map(() => `k${random.below(6)}:`);
          keys.push(...added);
          queue.add(added);
        } else if (choice < 10) await fetch(member);
        else if (choice < 17)
          await finish(member, [accept, accept, accept, release, release, reject][random.below(6)]!);
        else if (choice === 17) await queue.disconnect(`m${member}`).then(() => held[member]!.splice(0));
        else {
          if (choice === 18) queue.raiseLeaderEpoch();
          await queue.advance(LOCK_MS);
          for (const jobs of held) jobs.length = 0;
        }
      }
      for (let round = 0; !keys.every((_, offset) => isDone(offset)); round++) {
        assert.ok(round < 1000, 'all records are delivered');
        await fetch(round % 3);
        while (held[round % 3]!.length > 0) await finish(round % 3, accept);
        await queue.advance(10);
      }
      assert.equal(queue.stored[0]!.startOffset, keys.length);
    });
  }));

describe('in-flight window memory', () => {
  it('reserves the last quarter for small windows, and is released on unload', () =>
    withQueue({ partitions: 2 }, async (queue) => {
      const othersBytes = queue.windowLimit.freeBytes('low') - 300 * RECORD_BYTES;
      queue.windowLimit.take(othersBytes);
      queue.add(values(1000));
      assert.equal((await queue.fetch('a')).length, 300);
      queue.add(values(1000), 1);
      assert.deepEqual(offsetsOf(await queue.fetch('b')), numbers(SMALL_WINDOW_RECORDS));
      assert.deepEqual(await queue.fetch('c'), []);
      assert.ok(queue.windowLimit.shortages > 0);
      queue.raiseLeaderEpoch();
      assert.equal(queue.windowLimit.usedBytes, othersBytes);
    }));

  for (const hasKeyOrder of [false, true]) {
    it(`delivers every record even when other groups use the entire limit, ${hasKeyOrder ? 'with' : 'without'} key order`, () =>
      withQueue({ hasKeyOrder }, async (queue) => {
        queue.windowLimit.take(queue.windowLimit.limitBytes);
        queue.add(numbers(30).map((index) => `${index % 2}:job`));
        const done: number[] = [];
        for (let jobs = await queue.fetch('a'); jobs.length > 0; jobs = await queue.fetch('a')) {
          assert.ok(jobs.length <= MIN_WINDOW_RECORDS);
          assert.deepEqual(await queue.acknowledge('a', jobs, accept), []);
          done.push(...offsetsOf(jobs));
        }
        assert.deepEqual(done, numbers(30));
        assert.equal(queue.windowLimit.freeBytes('high'), 0);
      }));
  }
});

it('reports a problem for as long as the share state cannot be read or written', () =>
  withQueue({}, async (queue) => {
    queue.add(values(1));
    let jobs: Job[] = [];
    for (const use of [() => queue.fetch('a'), () => queue.acknowledge('a', jobs, accept)]) {
      queue.storeError = ErrorCode.COORDINATOR_NOT_AVAILABLE;
      await use();
      assert.equal(queue.shared().problem?.kind.check, 'queue-state');
      queue.storeError = undefined;
      await queue.advance(1000);
      jobs = await queue.fetch('a');
      assert.equal(queue.shared().problem, undefined);
    }
  }));

describe('share state from a previous leader', () => {
  for (const [name, readerEpoch, expected] of [
    ['does not skip new records that reuse truncated offsets', 1, [2, 3, 4]],
    ['keeps its start offset, with a warning, if it comes from an offset reset', 0, [4]],
    ['keeps its start offset if it was already read in the current leader epoch', 2, [4]],
  ] as const) {
    it(name, () =>
      withQueue({}, async (queue) => {
        queue.add(values(2));
        queue.stored[0] = new StoredOffsets(4);
        queue.readerEpoch = readerEpoch;
        queue.raiseLeaderEpoch();
        queue.add(values(3));
        assert.deepEqual(offsetsOf(await queue.fetch('a')), expected);
        assert.equal(queue.warnings.length, readerEpoch === 0 ? 1 : 0);
      }),
    );
  }

  it('prevents redelivery of accepted records when the same broker is re-elected', () =>
    withQueue({}, async (queue) => {
      for (let epoch = 1; epoch <= 2; epoch++) {
        queue.raiseLeaderEpoch(1);
        queue.add(values(2));
        await queue.acknowledge('a', await queue.fetch('a'), accept);
      }
      queue.shared().close();
      queue.add(values(1));
      assert.deepEqual(offsetsOf(await queue.fetch('a')), [4]);
    }));
});
