import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import { atDepth, firstSeed } from '../../../common/base/random-tests.test-support.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { ControlType, controlKey } from '../../../common/records/control.ts';
import { COPIES_SEQUENCE, DELAYED_OFFSET_HEADER, DELIVER_AT_HEADER } from '../../../common/records/delivery-time.ts';
import { JOB_BACKOFF_HEADER, JOB_PRIORITY_HEADER } from '../../../common/records/job-headers.ts';
import { jobStateIn } from '../../../common/records/job-state-batch.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import { hashId } from './id-index.ts';
import { JobQueries } from './job-queries.ts';
import { DETAILS } from './table.ts';
import { type TestLedger, withLedger } from './test-ledger.test-support.ts';

const HOUR = 3_600_000;
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
const IDS = numbers(12).map((at) => `id${at}`);
const checksOf = ({ ledgers }: TestLedger) => [...ledgers.problems()].map(({ kind }) => kind.check);

function stateOf({ ledger }: TestLedger) {
  const tables = [...ledger.state.all].map(([group, table]) => ({
    group,
    counts: Object.values(JobState).map((state) => table.count(state)),
    ids: IDS.map((id) => table.rowWithId(hashId(id))?.offset),
    rows: [...table.rows(0)].map((row) => ({
      ...row,
      details: DETAILS.map((each) => table.stateRecordWith(each, row.offset)),
    })),
  }));
  return { tables, schedules: [...ledger.schedules.save()].map(({ schedule }) => [schedule!.name, schedule!.lastMs]) };
}

function randomStep(queue: TestLedger, random: Random): unknown {
  const { ledger, clock, source } = queue;
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)]!;
  const group = pick(['t', 't', 'other', 'latest']);
  const add = () => queue.add([pick(IDS), pick(IDS), pick(IDS)]);
  const change = (): void => {
    for (const table of ledger.state.all.values()) {
      for (const { offset, attempts } of table.rows(0)) {
        if (table.group === null || random.below(2) > 0) continue;
        const state = pick([JobState.waiting, JobState.running, JobState.running, JobState.archiving, JobState.done]);
        const details = pick([{}, {}, { reason: 'no' }, { progress: Buffer.from('1') }, { result: Buffer.from('2') }]);
        const holder = { memberId: pick(['a', 'b']), principal: 'User:a' };
        table.change(offset, {
          state,
          attempts: attempts + 1,
          losses: random.below(2),
          timeMs: clock.wallMs(),
          holder,
          ...details,
        });
      }
    }
  };
  const begin = () => {
    queue.shareState = { ...queue.shareState, startOffset: pick([-1, random.below(source.highWatermark)]) };
    return queue.table(group);
  };
  const later = { [DELIVER_AT_HEADER]: clock.wallMs() + 2000, [JOB_BACKOFF_HEADER]: '5,1.5,90' };
  const frequent = [add, add, change, change, change, begin, begin];
  return pick<() => unknown>([
    ...frequent,
    () => queue.append(queue.batchOf([{}, later, { [JOB_PRIORITY_HEADER]: 2 }])),
    () => new JobQueries(ledger, group).cancel([pick(IDS)]),
    () => ledger.snapshots.write(),
    () => (random.below(2) ? ledger.forget(group) : ledger.reset(group, random.below(source.highWatermark))),
    () =>
      ledger.schedules.declare({
        name: 's',
        cron: null,
        owner: null,
        skipIfUnfinished: false,
        timeZone: null,
        everyMs: 1000,
        record: queue.batchOf([{}]),
      }),
    () => ledger.schedules.remove('s'),
    () => queue.pass(1000),
    () => queue.reload(),
  ])();
}

it('retains a finished job long enough for its result to be requested', () =>
  withLedger({ keepFinishedMs: 0 }, async (queue) => {
    await queue.append(queue.batchOf([{}]));
    await queue.finish([0]);
    await queue.pass(4000);
    assert.equal((await queue.table()).row(0)?.state, JobState.done);
    await queue.pass(2000);
    assert.equal((await queue.table()).row(0), undefined);
  }));

describe('a new leader', () => {
  it('recovers from every log prefix the state that the previous leader had at that point', async () => {
    for (let seed = firstSeed; seed < firstSeed + atDepth({ quick: 2, thorough: 60 }); seed++) {
      await withLedger({}, async (live) => {
        const random = seededRandom(seed);
        const states = new Map<number, unknown>();
        for (let step = 0; step < 70; step++) {
          await live.settle(step === 0 ? live.add(['first']) : randomStep(live, random));
          // A job that is added on its own is indexed after a short delay, to batch it with others.
          await live.ledger.index();
          states.set(live.source.highWatermark, stateOf(live));
        }
        await withLedger({}, async (copy) => {
          for (const batch of live.batches()) {
            await copy.append(batch);
            await copy.reload();
            const end = copy.source.highWatermark;
            if (states.has(end)) assert.deepEqual(stateOf(copy), states.get(end), `seed ${seed}, offset ${end}`);
          }
        });
      });
    }
  });

  it('ignores an incomplete snapshot, and applies state changes interleaved with a multi-part snapshot', () =>
    withLedger({}, async (live) => {
      for (const round of numbers(8)) await live.add(numbers(1000).map((at) => `${round}:${at}`));
      const table = await live.table();
      const writing = live.ledger.snapshots.write();
      table.change(7999, { state: JobState.done, attempts: 1, losses: 0, timeMs: live.clock.wallMs() });
      await live.settle(writing);
      const batches = live.batches();
      assert.deepEqual(
        batches.slice(-3).map((each) => jobStateIn(each, 0)!.snapshotPart?.isLast),
        [false, undefined, true],
      );
      await withLedger({}, async (copy) => {
        for (const part of [batches.slice(0, -1), batches.slice(-1)]) {
          await copy.append(Buffer.concat(part));
          await copy.reload();
          assert.deepEqual(await copy.unfinished(), numbers(7999));
        }
      });
    }));

  it('reads the reason, progress and result from the log, and drops locks without a holder', () =>
    withLedger({}, async (queue) => {
      await queue.add(['a', 'b']);
      const details = { reason: 'no', progress: Buffer.from('50'), result: Buffer.from('"ok"') };
      await queue.finish([0], { state: JobState.waiting, reason: details.reason });
      await queue.finish([0, 1], { state: JobState.running, progress: details.progress });
      await queue.finish([0], { result: details.result });
      await queue.settle(queue.ledger.snapshots.write());
      await queue.reload();
      const table = await queue.table();
      assert.deepEqual(await queue.settle(table.details(0)), details);
      assert.equal(table.row(1)!.state, JobState.waiting);
    }));

  it('stops and reports a problem on job state records of an unknown version', () =>
    withLedger({}, async (queue) => {
      const record = { key: controlKey(ControlType.JOB_FACTS), value: Buffer.from([0, 9]), timestamp: 1 };
      await queue.append(buildBatch({ control: true, records: [record] }));
      await assert.rejects(queue.reload(), /unknown version 9/);
      assert.deepEqual(checksOf(queue), ['queue-jobs']);
    }));
});

describe('job IDs', () => {
  it('are deduplicated within a batch, before the commit, and until the job has finished', () =>
    withLedger({}, async (queue) => {
      await queue.table();
      assert.deepEqual(await Promise.all([queue.add(['a', 'a', 'b']), queue.add(['b', 'c'])]), [
        [0, [0], 1],
        [[1], 2],
      ]);
      await queue.finish([0]);
      await queue.reload();
      assert.deepEqual(await queue.add(['a'], 500), [[0]], 'a repeated request');
      assert.deepEqual(await queue.add(['a', 'c']), [4, [2]]);
    }));

  it('are retained for the deduplication window, even if the table is full and keeps no finished jobs', () =>
    withLedger({ keepIdsMs: HOUR, keepFinishedJobs: 0, maxJobs: 2 }, async (queue) => {
      await queue.add(['a', 'b']);
      await queue.finish([0, 1]);
      const plain = await queue.append(queue.batchOf([{}]));
      await queue.pass(HOUR - 1000);
      assert.deepEqual([await queue.add(['a']), await queue.add(['c'])], [[[0]], ErrorCode.POLICY_VIOLATION]);
      assert.deepEqual([checksOf(queue), await queue.unfinished()], [['queue-full'], []]);
      await queue.pass(2000);
      assert.deepEqual([checksOf(queue), await queue.unfinished()], [[], [plain]]);
      assert.deepEqual(await queue.add(['a']), [plain + 1]);
    }));

  it('remain findable while most surrounding rows are evicted', () =>
    withLedger({}, async (queue) => {
      const all = numbers(5000);
      for (const round of numbers(5)) await queue.add(all.slice(round * 1000, round * 1000 + 1000).map(String));
      const table = await queue.table();
      for (const every of [2, 6, 600]) {
        await queue.finish(all.filter((at) => at % every > 0));
        await queue.pass(2 * HOUR);
        assert.deepEqual(
          all.map((at) => table.rowWithId(hashId(String(at)))?.offset),
          all.map((at) => (at % every ? undefined : at)),
        );
      }
    }));
});

describe('a group', () => {
  it('resumes from its share state, clamped to the log end offset, and gets each delayed job once', () =>
    withLedger({ delaysDelivery: true }, async (queue) => {
      const later = { [DELIVER_AT_HEADER]: queue.clock.wallMs() - 1 };
      const copies = (...offsets: number[]) =>
        queue.append(
          queue.batchOf(
            offsets.map((each) => ({ [DELAYED_OFFSET_HEADER]: each })),
            { baseSequence: COPIES_SEQUENCE },
          ),
        );
      await queue.append(queue.batchOf([{}, later, later, later]));
      await copies(1, 2);
      await queue.append(queue.batchOf([{}, {}, {}]));
      assert.equal(new JobQueries(queue.ledger, 't').cancel(['0-7'])?.count, 1);
      const stateBatches = [
        { firstOffset: 5, lastOffset: 5, deliveryState: 0, deliveryCount: 2 },
        { firstOffset: 8, lastOffset: 99, deliveryState: 2, deliveryCount: 1 },
      ];
      queue.shareState = { stateEpoch: 1, startOffset: 5, stateBatches };
      assert.equal((await queue.table()).row(2)!.attempts, 2);
      await copies(3);
      const expected = [2, 3, 6, await queue.append(queue.batchOf([{}]))];
      assert.deepEqual(await queue.unfinished(), expected);
      await queue.reload();
      assert.deepEqual(await queue.unfinished(), expected);
    }));

  for (const hasSnapshot of [false, true])
    it(`that is deleted has its uncanceled jobs redelivered to the next group, ${hasSnapshot ? 'from a snapshot' : 'from state records'}`, () =>
      withLedger({}, async (queue) => {
        await queue.add(['a', 'b', 'c', 'd']);
        await queue.finish([1]);
        assert.equal(new JobQueries(queue.ledger, 't').cancel(['d'])?.count, 1);
        await queue.settle(queue.ledger.forget('t'));
        if (hasSnapshot) await queue.settle(queue.ledger.snapshots.write());
        await queue.reload();
        assert.equal(queue.ledger.state.lowest('startOffset'), 0);
        assert.deepEqual([await queue.unfinished('latest'), await queue.unfinished('t')], [[], [0, 1, 2]]);
        await queue.pass(1000);
        assert.deepEqual([...queue.ledger.state.all.keys()], ['latest', '']);
        await queue.settle(queue.ledger.reset('t', 1));
        assert.deepEqual(await queue.unfinished('t'), [1, 2, 3]);
      }));

  it('resumes from its own share state, even for jobs that a deleted group had finished', () =>
    withLedger({}, async (queue) => {
      await queue.add(['a', 'b', 'c']);
      await queue.finish([0, 1]);
      await queue.settle(queue.ledger.forget('t'));
      queue.shareState = { stateEpoch: 1, startOffset: 1, stateBatches: [] };
      assert.deepEqual(await queue.unfinished('other'), [1, 2]);
    }));

  it('gets no job table if it is deleted during initialization', () =>
    withLedger({}, async (queue) => {
      const { ledger } = queue;
      await queue.settle(Promise.all([ledger.table('gone', { begins: true }), ledger.forget('gone')]));
      assert.deepEqual([...ledger.state.all.keys()], [null]);
    }));

  it("does not get previously canceled jobs, but does get jobs that another group's reset skipped", () =>
    withLedger({}, async (queue) => {
      await queue.add(['skipped', 'a', 'b', 'c']);
      await queue.append(queue.batchOf([{ [DELIVER_AT_HEADER]: queue.clock.wallMs() + HOUR }]));
      await queue.settle(queue.ledger.reset('t', 1));
      await queue.table();
      assert.equal(new JobQueries(queue.ledger, 't').cancel(['a', 'c', '0-4'])?.count, 3);
      assert.deepEqual(await queue.unfinished('later'), [0, 2]);
      await queue.reload();
      assert.deepEqual(await queue.unfinished('later'), [0, 2]);
    }));

  it('that started at the log end keeps the default job table alive until the jobs that it skipped are canceled', () =>
    withLedger({}, async (queue) => {
      const groups = () => [...queue.ledger.state.all.keys()];
      await queue.add(['skipped']);
      await queue.table('latest');
      const later = await queue.add(['later']);
      await queue.pass(2 * HOUR);
      assert.deepEqual(groups(), [null, 'latest']);
      new JobQueries(queue.ledger, 't').cancel(['skipped']);
      await queue.pass(2 * HOUR);
      assert.deepEqual(groups(), ['latest']);
      await queue.reload();
      assert.deepEqual([groups(), await queue.unfinished('latest')], [['latest'], later]);
    }));

  it('gets no jobs of open or aborted transactions', () =>
    withLedger({}, async (queue) => {
      const producer = (producerId: number) => ({
        producerId,
        producerEpoch: 0,
        baseSequence: 0,
        transactional: true,
        coordinatorEpoch: 0,
      });
      for (const id of [1, 2]) await queue.append(queue.batchOf([{}], producer(id)));
      assert.deepEqual(await queue.unfinished(), []);
      for (const id of [1, 2]) await queue.append(buildMarker({ ...producer(id), committed: id === 2 }, 1));
      assert.deepEqual(await queue.unfinished(), [1]);
      await queue.reload();
      assert.deepEqual(await queue.unfinished(), [1]);
    }));
});

describe('retention', () => {
  it('waits for unfinished jobs and retained results, then leaves only a snapshot', () =>
    withLedger({ retentionMs: 60_000, keepIdsMs: 100 * HOUR }, async (queue) => {
      const { log } = queue.source;
      const startAfter = async (ms: number): Promise<number> => {
        await queue.pass(ms);
        await queue.settle(log.flush());
        await queue.settle(undefined);
        log.maintenance.applyRetention(queue.clock.wallMs());
        return log.startOffset;
      };
      await queue.add(['a']);
      assert.equal(await startAfter(HOUR), 0);
      await queue.finish([0], { result: Buffer.from('1') });
      assert.equal(await startAfter(HOUR / 2), 0);
      const { endOffset } = log;
      assert.equal(await startAfter(HOUR), endOffset);
      await queue.reload();
      assert.deepEqual([await startAfter(HOUR), log.endOffset], [endOffset, endOffset + 1]);
      assert.deepEqual(await queue.add(['a']), [[0]]);
    }));

  for (const isDiskFull of [false, true]) {
    it(`cancels the jobs that DeleteRecords removes${isDiskFull ? ' from a full disk' : ''}`, (context) =>
      withLedger({}, async (queue) => {
        await queue.add(['a', 'b', 'c', 'd']);
        await queue.finish([3]);
        const full = context.mock.getter(queue.source.log.space, 'isFull', () => isDiskFull);
        assert.equal(await queue.settle(queue.ledger.cancelBelow(2)), ErrorCode.NONE);
        queue.source.log.maintenance.advanceStartOffset(2);
        full.mock.restore();
        await queue.pass(1000);
        assert.equal((await queue.table()).count(JobState.cancelled), 2);
        await queue.reload();
        assert.deepEqual(await queue.unfinished(), [2]);
      }));
  }
});

describe('a job ledger after one group has finished its jobs', () => {
  for (const [what, groupId] of [
    ['a reset', 't'],
    ['a new group', 'other'],
  ] as const) {
    it(`blocks retention again when ${what} makes the jobs pending`, () =>
      withLedger({}, async (queue) => {
        const { log } = queue.source;
        await queue.add(['a', 'b']);
        await queue.finish([0, 1]);
        await queue.settle(queue.ledger.snapshots.write());
        assert.ok(log.maintenance.retainedFrom > 1);
        if (groupId === 't') await queue.settle(queue.ledger.reset('t', 0));
        assert.deepEqual(await queue.unfinished(groupId), [0, 1]);
        assert.equal(log.maintenance.retainedFrom, 0);
        await queue.reload();
        await queue.settle(log.flush());
        assert.equal(log.maintenance.retainedFrom, 0);
      }));
  }

  it('rejects DeleteRecords with too few in-sync replicas, and cancels nothing', () =>
    withLedger({}, async (queue) => {
      const { source } = queue;
      await queue.add(['a', 'b']);
      await queue.finish([0]);
      source.update({ ...source.state, partitionEpoch: 1, replicas: [1, 2] });
      source.commits.setMinInSyncReplicas(2);
      assert.equal(await queue.ledger.cancelBelow(2), ErrorCode.NOT_ENOUGH_REPLICAS);
      assert.deepEqual(await queue.unfinished(), [1]);
    }));

  it('allows a job ID to be reused even if the job is still pending for an inactive group', () =>
    withLedger({}, async (queue) => {
      await queue.table();
      await queue.table('abandoned');
      await queue.add(['a', 'b']);
      await queue.finish([0]);
      const { nextOffset } = queue.source.log;
      assert.deepEqual(await queue.add(['a', 'b']), [nextOffset, [1]]);
    }));
});

for (const hasSnapshot of [true, false]) {
  it(`finishes jobs on a full disk and frees their segment, ${hasSnapshot ? 'with' : 'without'} a snapshot`, () =>
    withLedger({ retentionMs: HOUR }, async (queue) => {
      const { log } = queue.source;
      await queue.table();
      await queue.add(['a', 'b']);
      log.maintenance.roll();
      await queue.add(['c']);
      if (hasSnapshot) await queue.settle(queue.ledger.snapshots.write());
      queue.disk.isFull = true;
      assert.equal(await queue.add(['d']), ErrorCode.KAFKA_STORAGE_ERROR);
      await queue.finish([0, 1]);
      queue.disk.hasReserveFor = () => !hasSnapshot;
      await queue.pass(2 * HOUR);
      await queue.settle(log.flush());
      assert.equal(log.maintenance.applyRetention(queue.clock.wallMs()), 1);
      await queue.reload();
      assert.deepEqual(await queue.unfinished(), [2]);
    }));
}
