/** Plans for retrying and cancelling jobs. */

import type { SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { findJobs, type NamedQueue, type StoredJob, whyNoRetry } from '../job-search.ts';
import { jobNotFound } from '../jobs.ts';
import type { Plan } from './plan.ts';

export interface JobsPlan extends Plan {
  /** Why the remaining jobs cannot be changed. */
  readonly errors: readonly SluiceError[];
}

const RUNS_AGAIN =
  'A dead job is appended to its partition with its attempts reset. Every group that reads the topic receives it.';
const RUNS_NOW = 'A delayed or retrying job skips the rest of its delay and goes to the next free worker.';

/** See `findJobs` for `positions`. */
export async function planRetry(
  queue: NamedQueue,
  ids: readonly string[],
  positions?: readonly string[],
): Promise<JobsPlan> {
  const selected = select(ids, await findJobs(queue, ids, positions), (id, job) => whyNoRetry(queue, id, job));
  const { targets } = selected;
  const consequences = [...new Set(targets.map(({ state }) => (state === 'dead' ? RUNS_AGAIN : RUNS_NOW)))];
  return { action: `retry ${formatCounted(targets.length, 'job')} of ${queue.topic}`, consequences, ...selected };
}

export async function planCancel(
  queue: NamedQueue,
  ids: readonly string[],
  positions?: readonly string[],
): Promise<JobsPlan> {
  const selected = select(ids, await findJobs(queue, ids, positions), (id, job) =>
    job && job.finishedAt === undefined ? undefined : jobNotFound(id, 'unfinished job'),
  );
  const consequences = [
    'A cancelled job is not delivered to any group and cannot be retried. If it is running, its abort signal fires.',
    ...(positions === undefined ? ['Any older unfinished job with the same ID is cancelled too.'] : []),
  ];
  return {
    action: `cancel ${formatCounted(selected.targets.length, 'job')} of ${queue.topic}`,
    consequences,
    ...selected,
  };
}

function select(
  ids: readonly string[],
  jobs: ReadonlyMap<string, StoredJob>,
  whyNot: (id: string, job: StoredJob | undefined) => SluiceError | undefined,
) {
  const targets: { job: string; state: string; attempts: number }[] = [];
  const errors: SluiceError[] = [];
  for (const id of new Set(ids)) {
    const job = jobs.get(id);
    const error = whyNot(id, job);
    if (error === undefined) targets.push({ job: id, state: job!.state, attempts: job!.attempts });
    else errors.push(error);
  }
  // IDs can be reused. A job's state is not part of its identity, because workers change it all the time.
  const identity = Object.fromEntries(
    [...jobs].map(([id, job]) => [`job ${id}`, job.uid ?? [job.partition, job.offset]]),
  );
  return { targets, errors, identity };
}
