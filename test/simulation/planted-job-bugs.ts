/** Bugs in the job tables of queues, and in the delivery from them. */
import { JobState } from '../../src/common/protocol/apis/sluice-jobs.ts';
import { JobLocks } from '../../src/server/queues/delivery/job-locks.ts';
import { WaitingJobs } from '../../src/server/queues/delivery/waiting-jobs.ts';
import { JobStateWriter } from '../../src/server/queues/jobs/job-state-writer.ts';
import type { JobChange } from '../../src/server/queues/jobs/ledger-types.ts';
import { Schedules } from '../../src/server/queues/jobs/schedules.ts';
import { Table } from '../../src/server/queues/jobs/table.ts';
import { type PlantedBug, replace } from './planted-bug.ts';
import { CALM, KILLS } from './planted-queue-bugs.ts';

/** Changes what a leader stores, but not what it has in memory. */
function storeAsWaiting(state: JobState): (() => void)[] {
  const { addChange } = JobStateWriter.prototype;
  function value(this: JobStateWriter, table: Table, offset: number, change: JobChange): void {
    addChange.call(
      this,
      table,
      offset,
      change.state === state ? { ...change, state: JobState.waiting, timeMs: 0 } : change,
    );
  }
  return [replace(JobStateWriter.prototype, 'addChange', { value })];
}

export const JOB_BUGS: readonly PlantedBug[] = [
  {
    title: 'a new leader never ends the locks of the one before',
    expectedMessage: /lost job/,
    stepKinds: KILLS,
    install: () => [replace(JobLocks.prototype, 'inherit', { value: () => undefined })],
  },
  {
    title: 'facts lack their pauses',
    expectedMessage: /early retry/,
    stepKinds: KILLS,
    install: () => storeAsWaiting(JobState.waiting),
  },
  {
    title: 'cancelling is not stored',
    expectedMessage: /cancelled job/,
    stepKinds: KILLS,
    install: () => storeAsWaiting(JobState.cancelled),
  },
  {
    title: 'tables do not find ids',
    expectedMessage: /job twice/,
    stepKinds: CALM,
    install: () => [replace(Table.prototype, 'rowWithId', { value: () => undefined })],
  },
  {
    title: 'a new leader does not see which scheduled times have their jobs',
    expectedMessage: /wrong schedule/,
    stepKinds: KILLS,
    install: () => [replace(Schedules.prototype, 'noteJob', { value: () => undefined })],
  },
  {
    title: 'every job has the turn of its key',
    expectedMessage: /key order/,
    stepKinds: CALM,
    install: () => [replace(WaitingJobs.prototype, 'hasTurn', { value: () => true })],
  },
];
