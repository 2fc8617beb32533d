import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { JOB_ID_HEADER } from '../../../common/records/job-headers.ts';
import { JobQueries } from './job-queries.ts';
import { type TestLedger, withLedger } from './test-ledger.test-support.ts';

const queriesOf = ({ ledger }: TestLedger) => new JobQueries(ledger, 't');
const found = (queue: TestLedger) =>
  queriesOf(queue)
    .find(['a'])
    .map(({ row }) => [row.offset, row.state]);

/** Appends jobs as a redrive does, without a check for duplicates. Returns their offsets. */
async function appendJobs(queue: TestLedger, ids: readonly string[]): Promise<number[]> {
  await queue.table();
  const first = await queue.append(queue.batchOf(ids.map((id) => ({ [JOB_ID_HEADER]: id }))));
  await queue.table();
  return ids.map((_, at) => first + at);
}

const RELOADS: Record<string, (queue: TestLedger) => Promise<void>> = {
  'on the same leader': async () => undefined,
  'after a replay': (queue) => queue.reload(),
  'after loading a snapshot': async (queue) => {
    await queue.settle(queue.ledger.snapshots.write());
    await queue.reload();
  },
};

describe('unfinished jobs with the same ID', () => {
  for (const [when, reload] of Object.entries(RELOADS)) {
    it(`are all cancelled by that ID ${when}`, () =>
      withLedger({}, async (queue) => {
        const [, , other] = await appendJobs(queue, ['a', 'a', 'b', 'a']);
        await reload(queue);
        assert.equal(queriesOf(queue).cancel(['a'])?.count, 1);
        assert.deepEqual(await queue.unfinished(), [other]);
      }));

    for (const waitMs of [1000, 2 * 3_600_000]) {
      it(`keep the ID ${waitMs} ms after the newest has finished, ${when}`, () =>
        withLedger({}, async (queue) => {
          const [older, newer] = await appendJobs(queue, ['a', 'a']);
          await queue.finish([newer!]);
          await queue.pass(waitMs);
          await reload(queue);
          assert.deepEqual(found(queue), [[older, JobState.waiting]]);
          assert.deepEqual(await queue.add(['a']), [[older]]);
          assert.equal(queriesOf(queue).cancel(['a'])?.count, 1);
          assert.deepEqual(await queue.unfinished(), []);
          assert.equal(found(queue).length, 1);
        }));
    }
  }

  it('leave a slower group the job that had the ID before it was released', () =>
    withLedger({}, async (queue) => {
      await queue.table('audit');
      const [released] = await appendJobs(queue, ['a']);
      await queue.finish([released!]);
      await appendJobs(queue, ['a', 'a']);
      assert.equal(queriesOf(queue).cancel(['a'])?.count, 1);
      assert.deepEqual([await queue.unfinished(), await queue.unfinished('audit')], [[], [released]]);
    }));

  it('are cancelled individually by their positions', () =>
    withLedger({}, async (queue) => {
      const [older, newer] = await appendJobs(queue, ['a', 'a']);
      assert.equal(queriesOf(queue).cancel([`0-${newer}`])?.count, 1);
      assert.deepEqual(await queue.unfinished(), [older]);
    }));
});
