import assert from 'node:assert/strict';
import { it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { SCHEDULED_SEQUENCE } from '../../../common/records/delivery-time.ts';
import { rejectAppend } from '../../storage/record-work/prepare-append.ts';
import { type Declaration, scheduledTimesIn } from './schedules.ts';
import { type TestLedger, withLedger } from './test-ledger.test-support.ts';

const MINUTE = 60_000;

function declare(queue: TestLedger, when: Partial<Declaration>): string | undefined {
  return queue.ledger.schedules.declare({
    name: 's',
    cron: null,
    timeZone: null,
    everyMs: 0,
    owner: null,
    skipIfUnfinished: false,
    record: queue.batchOf([{}]),
    ...when,
  });
}

function timesOfJobs(queue: TestLedger): string[] {
  return queue
    .batches()
    .flatMap((each) => scheduledTimesIn(each, 0).map(({ atMs }) => new Date(atMs).toISOString().slice(11, 16)));
}

for (const [what, cron, day, times] of [
  ['a time skipped when DST starts', '30 2 * * *', '2027-03-28', ['01:00']],
  ['a time repeated when DST ends', '30 2 * * *', '2027-10-31', ['00:30']],
  ['a skipped time among several', '30 2,14 * * *', '2027-03-28', ['01:00']],
  ['a repeated time among several', '15,30 2,14 * * *', '2027-10-31', ['00:15', '00:30']],
  ['each hour of the night when DST ends', '0 * * * *', '2027-10-31', ['01:00', '02:00', '03:00']],
] as const) {
  it(`adds one job for ${what}, across leader changes and redeclarations`, () =>
    withLedger({}, async (queue) => {
      queue.clock.jumpWall(Date.parse(day) - queue.clock.wallMs());
      for (let step = 0; step < 10; step++) {
        assert.equal(declare(queue, { cron, timeZone: 'Europe/Berlin' }), undefined);
        await queue.pass(20 * MINUTE);
        await queue.reload();
      }
      assert.deepEqual(timesOfJobs(queue), times);
      assert.equal(queue.source.highWatermark, 1 + times.length, 'the same declaration writes nothing');
    }));
}

for (const when of [{ everyMs: 2 * MINUTE }, { cron: '*/2 * * * *' }]) {
  it(`catches up on five minutes of missed runs plus one older run (${Object.keys(when)}), without duplicates if the clock goes back`, () =>
    withLedger({}, async (queue) => {
      queue.clock.jumpWall(Date.parse('2027-01-01T10:00Z') - queue.clock.wallMs());
      declare(queue, when);
      for (const minutes of [400 * 24 * 60, -10, 10]) await queue.pass(minutes * MINUTE);
      assert.equal(queue.ledger.schedules.remove('s'), true);
      await queue.reload();
      await queue.pass(10 * MINUTE);
      assert.deepEqual(timesOfJobs(queue), ['09:54', '09:56', '09:58', '10:00']);
      assert.deepEqual(
        queue.logger.warnings().map(({ fields }) => [fields['from'], fields['before']]),
        [['2027-01-01T10:02:00.000Z', '2028-02-05T09:54:00.000Z']],
      );
    }));
}

it('accepts ? in the day fields, and UTC and GMT as time zones', () =>
  withLedger({}, async (queue) => {
    for (const cron of ['30 3 1 * ?', '30 3 ? * MON', '0 30 3 1 * ?', '0 30 3 ? * MON *', '@daily'])
      for (const timeZone of ['UTC', 'gmt', 'Etc/GMT+1']) assert.equal(declare(queue, { cron, timeZone }), undefined);
  }));

it('runs a stored schedule with ambiguous times, and accepts it again until its times change', () =>
  withLedger({}, async (queue) => {
    queue.clock.jumpWall(Date.parse('2027-01-05T02:00Z') - queue.clock.wallMs());
    const when = { cron: '0 0 9 * ? *', timeZone: 'BST' };
    const stored = { name: 's', everyMs: 0, owner: null, skipIfUnfinished: false, record: queue.batchOf([{}]) };
    queue.ledger.schedules.apply({ ...stored, ...when, lastMs: queue.clock.wallMs(), lastOffset: -1 });
    assert.equal(declare(queue, { ...when, skipIfUnfinished: true }), undefined);
    await queue.pass(MINUTE);
    await queue.reload();
    await queue.pass(61 * MINUTE);
    assert.deepEqual(timesOfJobs(queue), ['03:00']);
    assert.match(declare(queue, { ...when, cron: '0 10 * * *' })!, /ambiguous/);
  }));

it('rejects invalid schedules, and client batches that pose as scheduled jobs', () =>
  withLedger({}, async (queue) => {
    for (const [when, problem] of [
      [{ everyMs: 5 }, /at least 100/],
      [{ cron: 'daily' }, /invalid/],
      [{ cron: '2030-01-01T00:00:00' }, /pattern/],
      [{ cron: '0 0 30 2 *' }, /does not match any future time/],
      [{ cron: '* * * * *', timeZone: 'Mars/Olympus' }, /time zone/],
      [{ cron: '0 9 * * *', timeZone: 'BST' }, /"BST" is ambiguous/],
      [{ cron: '0 9 * * *', timeZone: '+01:00' }, /is ambiguous/],
      [{ cron: '30 3 1 * ? *' }, /outside the day fields/],
      [{ cron: '0 12 ? * MON *' }, /outside the day fields/],
      [{ cron: '? 12 * * *' }, /outside the day fields/],
      [{ everyMs: 100, record: Buffer.alloc(70) }, /batch/],
    ] as const) {
      assert.match(declare(queue, when) ?? '', problem);
    }
    assert.equal(
      queue.source.append(queue.batchOf([{}], { baseSequence: SCHEDULED_SEQUENCE }), { origin: 'client' }, 1).ok,
      false,
    );
    assert.equal(queue.source.log.nextOffset, 0);
  }));

it('retries one schedule per second while the partition rejects appends', (t) =>
  withLedger({}, async (queue) => {
    for (const name of 'abc') declare(queue, { name, everyMs: MINUTE });
    const append = t.mock.method(queue.source, 'append', () => rejectAppend(ErrorCode.NOT_ENOUGH_REPLICAS, 'too few'));
    await queue.pass(MINUTE);
    assert.equal(append.mock.callCount(), 1);
    append.mock.restore();
    await queue.pass(1000);
    assert.equal(timesOfJobs(queue).length, 3);
  }));

const ownerOf = (user: string) => ({ principal: `User:${user}`, host: '10.0.0.1', clientId: 'app' });
const checksOf = (queue: TestLedger): string[] => [...queue.ledgers.problems()].map(({ kind }) => kind.check);

for (const [remedy, apply] of [
  ['it has the right again', (queue) => queue.denied.clear()],
  ['another user declares it', (queue) => declare(queue, { everyMs: MINUTE, owner: ownerOf('bob') })],
] satisfies [string, (queue: TestLedger) => unknown][]) {
  it(`adds no jobs under any leader while the owner lacks Write, then only the latest run when ${remedy}`, () =>
    withLedger({}, async (queue) => {
      queue.clock.jumpWall(Date.parse('2027-01-01T10:00Z') - queue.clock.wallMs());
      declare(queue, { everyMs: MINUTE, owner: ownerOf('alice') });
      await queue.pass(MINUTE);
      queue.denied.add('User:alice');
      assert.deepEqual(checksOf(queue), ['schedule-rights']);
      await queue.reload();
      await queue.pass(2 * MINUTE);
      await queue.settle(queue.ledger.snapshots.write());
      await queue.reload();
      await queue.pass(2 * MINUTE);
      assert.match(queue.ledger.schedules.list()[0]!.problem!, /User:alice from 10.0.0.1 does not have Write/);
      apply(queue);
      await queue.pass(1000);
      assert.deepEqual([timesOfJobs(queue), checksOf(queue)], [['10:01', '10:05'], []]);
    }));
}

it('runs an ownerless schedule from an earlier release until a user redeclares it', () =>
  withLedger({}, async (queue) => {
    queue.denied.add('User:alice');
    declare(queue, { everyMs: MINUTE, owner: null });
    await queue.reload();
    await queue.pass(MINUTE);
    declare(queue, { everyMs: MINUTE, owner: ownerOf('alice') });
    await queue.pass(MINUTE);
    assert.equal(timesOfJobs(queue).length, 1);
  }));

it("rotates among a throttled owner's schedules, adding only their latest runs, while other schedules run on time", () =>
  withLedger({}, async (queue) => {
    queue.pauseMs = 3000;
    for (const name of 'abc') declare(queue, { name, everyMs: 1000, owner: ownerOf('alice') });
    declare(queue, { name: 'other', everyMs: 1000 });
    for (let second = 0; second < 27; second++) await queue.pass(1000);
    const jobs = queue.batches().flatMap((each) => scheduledTimesIn(each, 0));
    const limited = jobs.filter(({ name }) => name !== 'other');
    assert.deepEqual([limited.map(({ name }) => name).join(''), jobs.length - limited.length], ['abcabcabc', 27]);
    assert.ok(queue.clock.wallMs() - limited.at(-1)!.atMs <= 4000);
    assert.ok(checksOf(queue).includes('schedule-quota'));
    assert.deepEqual(queue.logger.warnings(), []);
  }));

it('skips runs while the previous job is unfinished, across leader changes', () =>
  withLedger({}, async (queue) => {
    for (let step = 0; step < 4; step++) {
      assert.equal(declare(queue, { everyMs: MINUTE, skipIfUnfinished: true }), undefined);
      await queue.pass(2 * MINUTE);
      if (step === 1) await queue.settle(queue.ledger.snapshots.write());
      await queue.reload();
    }
    assert.equal(timesOfJobs(queue).length, 1);
    const table = queue.ledger.state.all.get(null)!;
    for (const row of table.rows(0)) table.cancel(row, queue.clock.wallMs());
    await queue.settle(queue.ledger.committed());
    await queue.reload();
    assert.equal(timesOfJobs(queue).length, 1, 'a skipped time gets no job later');
    await queue.pass(3 * MINUTE);
    assert.equal(timesOfJobs(queue).length, 2);
  }));
