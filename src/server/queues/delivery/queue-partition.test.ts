import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { seededRandom } from '../../../common/base/random.ts';
import { forEachSeed, isThorough } from '../../../common/base/random-tests.test-support.ts';
import { QueueLimit } from '../../../common/protocol/apis/queue-tags.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import { rejectAppend } from '../../storage/record-work/prepare-append.ts';
import { TestQuota } from '../byte-quota.test-support.ts';
import { AcknowledgeType } from '../group-partition/acknowledgement-batches.ts';
import { type Job, LOCK_MS, TestQueue } from '../test-queue.test-support.ts';

const { accept, release, reject, renew } = AcknowledgeType;
const HOUR_MS = 3_600_000;
const QUEUE = { keepIdsMs: 0, keepFinishedMs: HOUR_MS, keepFinishedJobs: 1000, maxJobs: 5_000_000 };
const values = (count: number): string[] => Array.from({ length: count }, (_, index) => String(index));
const valuesOf = (jobs: readonly Job[]): string[] => jobs.map(({ value }) => value);
const attemptsOf = (jobs: readonly Job[]): string[] =>
  jobs.map(({ value, deliveryCount }) => `${value}#${deliveryCount}`);
const pause = (pauseMs: number) => ({ failure: { pauseMs, reason: null } });

class Queue extends TestQueue {
  override keepsLocks = true;

  addJob(value: string, options: Readonly<Record<string, string | number>>): void {
    const headers = Object.entries(options).map(([name, text]) => ({
      key: `sluice-${name}`,
      value: Buffer.from(`${text}`),
    }));
    const key = value.includes(':') ? Buffer.from(value.split(':')[0]!) : null;
    this.append(buildBatch({ records: [{ key, value: Buffer.from(value), timestamp: this.clock.wallMs(), headers }] }));
  }

  async claim(memberId: string, jobs: readonly Job[], principal = 'User:worker'): Promise<void> {
    const offsets = jobs.map(({ offset }) => offset);
    const outcome = this.shared().queue!.claimLocks({ ...this.member(memberId), principal }, offsets, this.lost);
    await this.settle();
    assert.equal(await outcome, undefined);
  }

  async table() {
    const ledger = await this.#settled(this.ledgers.of(this.sources[0]!));
    assert.ok(typeof ledger === 'object');
    const table = await this.#settled(ledger.table('g', { begins: true }));
    assert.ok(typeof table === 'object');
    return table;
  }

  async cancel(offset: number): Promise<void> {
    const table = await this.table();
    table.cancel(table.row(offset)!, this.clock.wallMs());
    await this.settle();
  }

  /** Returns the nonzero counts. */
  async counts(): Promise<Record<string, number>> {
    const counts = await this.#settled(this.shared().describe());
    assert.ok(typeof counts === 'object');
    const { waiting, inProgress, paused, blocked, archiving, delays } = counts;
    const all = { waiting, inProgress, paused, blocked, archiving, delayed: delays!.count };
    return Object.fromEntries(Object.entries(all).filter(([, count]) => count !== 0));
  }

  async #settled<T>(work: T | Promise<T>): Promise<T> {
    await this.settle();
    return work;
  }
}

function withQueue(
  settings: Partial<ShareGroupSettings> & { readonly partitions?: number },
  run: (queue: Queue) => Promise<void>,
): Promise<void> {
  const queue = new Queue(settings, settings.partitions ?? 1, { queue: QUEUE });
  return run(queue).finally(() => queue.close());
}

describe('a group that has not fetched yet', () => {
  it('counts the jobs that wait for it', () =>
    withQueue({}, async (queue) => {
      queue.add(['a', 'b']);
      queue.addJob('later', { 'deliver-at': queue.clock.wallMs() + 500 });
      assert.deepEqual(await queue.counts(), { waiting: 2, delayed: 1 });
    }));
});

describe('job selection', () => {
  it('picks the highest-priority job that is due, even if only one job fits', () =>
    withQueue({}, async (queue) => {
      queue.addJob('last', { 'job-priority': 10 });
      queue.add(['a', 'b']);
      queue.addJob('later', { 'job-priority': 1, 'deliver-at': queue.clock.wallMs() + 500 });
      queue.addJob('first', { 'job-priority': 1 });
      assert.deepEqual(valuesOf(await queue.fetch('w', { maxBytes: 1 })), ['first']);
      assert.deepEqual(valuesOf(await queue.fetch('w', { maxRecords: 1 })), ['a']);
      assert.deepEqual(await queue.counts(), { waiting: 2, inProgress: 2, delayed: 1 });
      assert.deepEqual(valuesOf(await queue.fetch('w')), ['last', 'b']);
      const waiting = queue.fetch('w', { maxWaitMs: 5000 });
      await queue.advance(501);
      assert.deepEqual(valuesOf(await waiting), ['later']);
    }));

  for (const codec of [0, 1]) {
    it(`delivers a job without the rest of its batch, with codec ${codec}`, () =>
      withQueue({}, async (queue) => {
        const jobs = values(60).map((value) => value.padEnd(200));
        queue.add(jobs, 0, { codec });
        for (const job of jobs) assert.deepEqual(valuesOf(await queue.fetch('w', { maxRecords: 1 })), [job]);
        assert.ok(queue.fetchedBytes < 280 * jobs.length, `${queue.fetchedBytes} bytes`);
      }));
  }

  const pausedCount = isThorough ? 1_000_000 : 22_000;
  it(`is not blocked by ${pausedCount} jobs in backoff, even after a leader change`, () =>
    withQueue({ retryBackoffMs: HOUR_MS }, async (queue) => {
      for (let count = 0; count < pausedCount; count += 2000) {
        queue.add(values(2000));
        const firstOffset = (await queue.fetch('w', { maxRecords: 2000 }))[0]!.offset;
        const range = { firstOffset, lastOffset: firstOffset + 1999, acknowledgeTypes: [release] };
        void queue.shared().acknowledge(queue.member('w'), [range], []);
      }
      for (const value of ['healthy', 'under the next leader']) {
        queue.add([value]);
        const jobs = await queue.fetch('w');
        assert.deepEqual(valuesOf(jobs), [value]);
        await queue.acknowledge('w', jobs, accept);
        queue.raiseLeaderEpoch();
      }
      assert.deepEqual(await queue.counts(), { paused: pausedCount });
      await queue.advance(HOUR_MS + 1000);
      assert.deepEqual(await queue.counts(), { waiting: pausedCount });
    }));

  it('skips an unreadable job, and delivers it once it can be read', () =>
    withQueue({}, async (queue) => {
      const source = queue.sources[0]!;
      const read = source.reader.readRecords.bind(source.reader);
      for (const isPending of [false, true]) {
        await queue.table();
        const { nextOffset } = source.log;
        queue.add(['old']);
        queue.add(['new']);
        await queue.settle();
        const rejection = { ok: false, errorCode: ErrorCode.KAFKA_STORAGE_ERROR, message: 'away', isPending } as const;
        source.reader.readRecords = (offset, options) => (offset === nextOffset ? rejection : read(offset, options));
        if (isPending) assert.deepEqual(await queue.fetch('w'), []);
        await queue.advance(500);
        assert.deepEqual(valuesOf(await queue.fetch('w', { maxRecords: 1 })), ['new']);
        assert.equal(queue.shared().problem?.kind.check, isPending ? undefined : 'queue-records');
        source.reader.readRecords = read;
        await queue.advance(2000);
        assert.deepEqual(valuesOf(await queue.fetch('w')), ['old']);
      }
    }));

  it('keeps per-key order regardless of priority, even behind a postponed job and after a leader change', () =>
    withQueue({ hasKeyOrder: true }, async (queue) => {
      queue.addJob('x:delayed', { 'deliver-at': queue.clock.wallMs() + 500 });
      queue.add(['x:1']);
      queue.addJob('x:2', { 'job-priority': 1 });
      await queue.acknowledge('w', await queue.fetch('w'), release, { unattempted: true, ...pause(1000) });
      queue.raiseLeaderEpoch();
      assert.deepEqual(await queue.fetch('w'), []);
      await queue.advance(1001);
      for (const expected of ['x:1#1', 'x:2#1', 'x:delayed#1']) {
        const jobs = await queue.fetch('w');
        assert.deepEqual(attemptsOf(jobs), [expected]);
        await queue.acknowledge('w', jobs, accept);
      }
    }));
});

describe('delivery attempts', () => {
  it('are not consumed by a release that is retried after a lost response', () =>
    withQueue({}, async (queue) => {
      queue.add(['a']);
      const jobs = await queue.fetch('w');
      for (const _ of [1, 2]) {
        await queue.acknowledge('w', jobs, release, { releasedDelivery: 1 });
        assert.deepEqual(attemptsOf(await queue.fetch('w')), ['a#2']);
      }
    }));

  it('can be limited to 1 or 25, and a job can override the limit and the backoff', () =>
    withQueue({ queueAttempts: 25 }, async (queue) => {
      queue.add(['many']);
      queue.addJob('once', { 'job-attempts': 1 });
      queue.addJob('slow', { 'job-attempts': 2, 'job-backoff': '700,2,5000' });
      for (let round = 0; round < 25; round++) await queue.acknowledge('w', await queue.fetch('w'), release);
      await queue.advance(700);
      assert.deepEqual(await queue.fetch('w'), []);
      await queue.advance(1);
      await queue.acknowledge('w', await queue.fetch('w'), release);
      const dead = queue.dead.map(({ firstOffset, deliveryCount }) => `${firstOffset}#${deliveryCount}`);
      assert.deepEqual(dead, ['1#1', '0#25', '2#2']);
      assert.deepEqual(await queue.counts(), {});
    }));

  it("are batched with new jobs after a worker crash and a leader epoch bump, even if they are a job's last attempt", () =>
    withQueue({ queueAttempts: 2 }, async (queue) => {
      queue.add(values(200));
      await queue.fetch('dies');
      await queue.disconnect('dies');
      await queue.advance(2000);
      queue.raiseLeaderEpoch();
      queue.add(['fresh']);
      assert.deepEqual(attemptsOf(await queue.fetch('w')), [...values(200).map((value) => `${value}#2`), 'fresh#1']);
    }));

  for (const queueAttempts of [1, 2, 5]) {
    it(`are exhausted only for the job that crashes every worker, with a limit of ${queueAttempts}`, () =>
      withQueue({ queueAttempts, partitions: 2 }, async (queue) => {
        queue.add(['0', '1', 'poison', '3']);
        queue.add(values(4), 1);
        for (let worker = 0; worker < 15; worker++) {
          const jobs = [...(await queue.fetch(`w${worker}`)), ...(await queue.fetch(`w${worker}`))];
          if (valuesOf(jobs).includes('poison')) await queue.disconnect(`w${worker}`);
          else await queue.acknowledge(`w${worker}`, jobs, accept);
          await queue.advance(2000);
        }
        const dead = queue.dead.map(({ partition, firstOffset, deliveryCount }) => [
          partition,
          firstOffset,
          deliveryCount,
        ]);
        assert.deepEqual([dead, await queue.fetch('w')], [[[0, 2, queueAttempts]], []]);
      }));
  }

  it('are not consumed by a worker that closes, or by a lock left unclaimed after a leader change', () =>
    withQueue({}, async (queue) => {
      queue.add(['job']);
      await queue.fetch('closes');
      queue.shared().releaseAll(queue.member('closes'), 'closed');
      await queue.fetch('gone');
      queue.raiseLeaderEpoch();
      assert.deepEqual(await queue.fetch('w'), []);
      await queue.advance(LOCK_MS);
      assert.deepEqual(attemptsOf(await queue.fetch('w')), ['job#1']);
    }));
});

describe('a job lock', () => {
  it("can be reclaimed from a new leader only by the same principal, which releases the member's unclaimed locks", () =>
    withQueue({}, async (queue) => {
      queue.add(['held', 'never received']);
      const held = (await queue.fetch('w')).slice(0, 1);
      queue.raiseLeaderEpoch();
      await queue.claim('w', held, 'User:other');
      assert.deepEqual(queue.lost.splice(0), [{ offset: 0, isCancelled: false }]);
      await queue.claim('w', held);
      assert.deepEqual(attemptsOf(await queue.fetch('idle')), ['never received#1']);
      const details = [{ offset: 0, result: Buffer.from('42'), progress: null }];
      assert.deepEqual(await queue.acknowledge('w', [...held, ...held], accept, { details }), []);
      assert.deepEqual(queue.lost, []);
      const stored = (await queue.table()).details(0);
      await queue.settle();
      assert.equal(String((await stored).result), '42');
    }));

  it('can be renewed after it expires without consuming an attempt, unless another member has acquired the job', () =>
    withQueue({}, async (queue) => {
      queue.add(['taken', 'late', 'renewed']);
      const jobs = await queue.fetch('slow');
      await queue.advance(LOCK_MS);
      assert.deepEqual(attemptsOf(await queue.fetch('other', { maxRecords: 1 })), ['taken#2']);
      await queue.acknowledge('slow', jobs.slice(0, 2), accept);
      await queue.acknowledge('slow', jobs.slice(2), renew);
      assert.deepEqual(queue.lost, [{ offset: 0, isCancelled: false }]);
      await queue.acknowledge('slow', jobs.slice(2), release);
      assert.deepEqual(attemptsOf(await queue.fetch('other')), ['renewed#2']);
    }));

  it('on a canceled job reports the cancellation, and blocks the key until it is released', () =>
    withQueue({ hasKeyOrder: true }, async (queue) => {
      queue.add(['x:1', 'x:2', 'x:3']);
      const jobs = await queue.fetch('w');
      await queue.cancel(0);
      await queue.cancel(1);
      await queue.acknowledge('w', jobs, renew);
      assert.deepEqual([queue.lost, await queue.fetch('w')], [[{ offset: 0, isCancelled: true }], []]);
      await queue.acknowledge('w', jobs, reject);
      assert.deepEqual([valuesOf(await queue.fetch('w')), queue.dead], [['x:3'], []]);
    }));

  it("of a standard share consumer returns Kafka's errors, and is dropped on a leader change", () =>
    withQueue({}, async (queue) => {
      queue.keepsLocks = false;
      queue.add(['a', 'b', 'cancelled']);
      const jobs = await queue.fetch('w');
      await queue.cancel(2);
      assert.deepEqual(await queue.acknowledge('other', jobs.slice(0, 1), accept), [ErrorCode.INVALID_RECORD_STATE]);
      assert.deepEqual(await queue.acknowledge('w', jobs.slice(1), accept), []);
      assert.deepEqual(await queue.acknowledge('w', jobs.slice(1, 2), accept), [ErrorCode.INVALID_RECORD_STATE]);
      assert.deepEqual(await queue.acknowledge('w', jobs.slice(0, 1), accept, { lastOffset: 2 ** 50 }), [
        ErrorCode.INVALID_REQUEST,
      ]);
      queue.raiseLeaderEpoch();
      assert.deepEqual(attemptsOf(await queue.fetch('other')), ['a#1']);
    }));
});

describe('limits', () => {
  it('are reported to workers, and the lock limit is reported as a problem while workers starve', () =>
    withQueue({ isPaused: true, maxRecordLocks: 2 }, async (queue) => {
      queue.add(values(3));
      assert.deepEqual([await queue.fetch('w'), queue.shared().queue!.limit], [[], QueueLimit.paused]);
      queue.settings = { ...queue.settings, isPaused: false };
      const jobs = await queue.fetch('w');
      const idle = queue.fetch('idle', { maxWaitMs: 10_000 });
      await queue.advance(5000);
      assert.deepEqual(
        [queue.shared().queue!.limit, queue.shared().problem?.kind.check],
        [QueueLimit.locks, 'queue-limit'],
      );
      await queue.acknowledge('w', jobs, accept);
      assert.deepEqual([valuesOf(await idle), queue.shared().problem], [['2'], undefined]);
    }));

  it('enforce the rate in every window, across all partitions and leader changes', () =>
    withQueue({ rateMax: 10, rateMs: 1000, partitions: 2 }, async (queue) => {
      queue.add(values(25));
      queue.add(values(25), 1);
      const times: number[] = [];
      for (let atMs = 0; atMs < 5000; atMs += 50) {
        for (const _ of await queue.fetch('w', { maxRecords: 3 })) times.push(atMs);
        if (atMs === 500) queue.raiseLeaderEpoch();
        await queue.advance(50);
      }
      assert.equal(times.length, 50);
      assert.deepEqual(
        times.filter((atMs, index) => atMs - times[index - 10]! < 1000),
        [],
      );
    }));
});

it('checkpoints share state from which a broker without queue support can resume', () =>
  withQueue({}, async (queue) => {
    queue.add(['done', 'failed', 'done too', 'running']);
    const jobs = await queue.fetch('w');
    await queue.acknowledge('w', jobs.slice(1, 3), release);
    await queue.advance(5000);
    await queue.acknowledge('w', [jobs[0]!, (await queue.fetch('w'))[1]!], accept);
    queue.add(['fresh']);
    await queue.advance(5000);
    Object.assign(queue.sources[0]!.log.config, { queue: undefined });
    queue.raiseLeaderEpoch();
    assert.deepEqual(attemptsOf(await queue.fetch('w')), ['failed#2', 'running#1', 'fresh#1']);
  }));

it('finishes every job, keeps per-key order and reports correct counts under random failures', () =>
  forEachSeed({ quick: 6, thorough: 300 }, (seed) =>
    withQueue({ hasKeyOrder: seed % 3 > 0, queueAttempts: 100 }, async (queue) => {
      const random = seededRandom(seed);
      const unfinished = new Map<number, string>();
      const held = new Map<number, Job>();
      const fetch = async (maxRecords: number): Promise<void> => {
        for (const job of await queue.fetch('w', { maxRecords })) {
          const first = [...unfinished].find(([, value]) => value === job.value);
          assert.ok(unfinished.has(job.offset) && (!queue.settings.hasKeyOrder || first![0] === job.offset));
          held.set(job.offset, job);
        }
      };
      const settle = async (job: Job, type: number, extra = {}): Promise<void> => {
        held.delete(job.offset);
        await queue.acknowledge('w', [job], type, extra);
        if (queue.lost.splice(0).length === 0 && type !== release) unfinished.delete(job.offset);
      };
      for (let step = 0; step < 300; step++) {
        const job = [...held.values()][random.below(held.size + 1)];
        const offset = [...unfinished.keys()][random.below(unfinished.size + 1)];
        const [choice, value] = [random.below(20), `${random.below(seed % 2 === 0 ? 5 : 150)}:`];
        if (choice < 7) {
          unfinished.set(queue.sources[0]!.log.nextOffset, value);
          queue.addJob(value, { 'job-priority': 1 + random.below(10) });
        } else if (choice < 10) await fetch(1 + random.below(5));
        else if (choice < 12) await queue.advance(random.below(3000));
        else if (choice === 12) await queue.disconnect('w');
        else if (choice === 13 && random.below(4) === 0) queue.raiseLeaderEpoch();
        else if (choice === 14 && unfinished.delete(offset!)) await queue.cancel(offset!);
        else if (job !== undefined) {
          const extra = { unattempted: random.below(2) === 0, ...pause(1000 * random.below(3)) };
          await settle(job, [accept, release, release, reject][random.below(4)]!, extra);
        }
      }
      for (let round = 0; round < 200 && unfinished.size > 0; round++) {
        await queue.advance(3000);
        await fetch(500);
        for (const job of held.values()) await settle(job, accept);
      }
      assert.deepEqual([[...unfinished], await queue.counts()], [[], {}]);
    }),
  ));

it('redelivers no jobs while the disk is full, and keeps the ledger open for retention and DeleteRecords', (t) =>
  withQueue({}, async (queue) => {
    const source = queue.sources[0]!;
    queue.keepsLocks = false;
    queue.add(['a']);
    const jobs = await queue.fetch('m');
    Object.defineProperty(source.log.space, 'isFull', { value: true, configurable: true });
    const append = t.mock.method(source, 'append', () => rejectAppend(ErrorCode.KAFKA_STORAGE_ERROR, 'full'));
    assert.deepEqual(await queue.acknowledge('m', jobs, accept), [ErrorCode.NOT_LEADER_OR_FOLLOWER]);
    for (let second = 0; second < 3; second++) {
      await queue.advance(1000);
      assert.deepEqual(await queue.counts(), { waiting: 1 });
      assert.deepEqual(await queue.fetch('m'), []);
      assert.equal([...queue.ledgers.loaded()].length, 1);
    }
    Reflect.deleteProperty(source.log.space, 'isFull');
    append.mock.restore();
    await queue.advance(1000);
    assert.deepEqual(attemptsOf(await queue.fetch('m')), ['a#1']);
  }));

it("writes a previous leader's pending dead letters without waiting for a worker", () =>
  withQueue({}, async (queue) => {
    queue.add(['a']);
    (await queue.table()).change(0, { state: JobState.archiving, attempts: 1, losses: 0, timeMs: 1 });
    await queue.settle();
    queue.raiseLeaderEpoch();
    await queue.advance(1000);
    assert.equal(queue.dead.length, 1);
  }));

describe('a worker with a quota', () => {
  const details = (offset: number, progress: Buffer | null, result: Buffer | null = null) => ({
    details: [{ offset, progress, result }],
  });

  it('is charged for locks, progress, results and failure reasons, and the quota also applies to its dead-letter records', () =>
    withQueue({}, async (queue) => {
      const quota = new TestQuota(queue.clock, () => 0);
      queue.quota = quota;
      queue.add(values(2));
      const [first, second] = await queue.fetch('a');
      const totals = [quota.bytes];
      await queue.acknowledge('a', [first!], renew, details(0, Buffer.alloc(1000)));
      totals.push(quota.bytes);
      await queue.acknowledge('a', [first!], accept, details(0, null, Buffer.alloc(10_000)));
      totals.push(quota.bytes);
      await queue.acknowledge('a', [second!], reject, { failure: { pauseMs: -1, reason: 'x'.repeat(1000) } });
      totals.push(quota.bytes);
      assert.ok(totals[0]! > 0);
      assert.deepEqual(
        totals.map((bytes) => Math.floor(bytes / 1000)),
        [0, 1, 11, 12],
      );
      assert.equal(queue.dead[0]?.quota, quota);
    }));

  it('gets no jobs while throttled, keeps the jobs it holds, and has its latest progress stored afterwards', () =>
    withQueue({}, async (queue) => {
      let pauseMs = 2 * LOCK_MS;
      const quota = new TestQuota(queue.clock, () => pauseMs);
      queue.quota = quota;
      queue.add(values(2));
      const held = await queue.fetch('a', { maxRecords: 1, isExact: true });
      const { bytes } = quota;
      pauseMs = 0;
      const fetching = queue.fetch('a', { maxWaitMs: 10 * LOCK_MS });
      for (const step of values(4)) {
        await queue.acknowledge('a', held, renew, details(0, Buffer.from(step)));
        assert.deepEqual([await queue.counts(), quota.bytes], [{ waiting: 1, inProgress: 1 }, bytes]);
        await queue.advance(LOCK_MS / 2);
      }
      assert.deepEqual(attemptsOf(await fetching), ['1#1']);
      await queue.acknowledge('a', held, accept);
      const { progress } = await (await queue.table()).details(0);
      assert.deepEqual([String(progress), queue.lost], ['3', []]);
    }));
});
