/** Plans for retrying and cancelling jobs. */

import type { SluiceError } from '../../../common/base/errors.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { findJobs, type NamedQueue, type StoredJob, whyNoRetry } from '../job-search.ts';
import { jobNotFound } from '../jobs.ts';
import type { Identity, Plan } from './plan.ts';
import { otherReaders } from './redrive.ts';
import { missingWrite } from './rejections.ts';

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
  // Retrying a dead job is a different action from skipping a delay.
  const states = Object.fromEntries(targets.map(({ job, state }) => [`the state of job ${job}`, state === 'dead']));
  const consequences: string[] = [...new Set(targets.map(({ state }) => (state === 'dead' ? RUNS_AGAIN : RUNS_NOW)))];
  if (consequences.includes(RUNS_AGAIN))
    consequences.push(...(await otherReaders(queue.cluster, queue.group, new Set([queue.topic]))));
  return {
    action: `retry ${formatCounted(targets.length, 'job')} of ${queue.topic}`,
    consequences,
    ...selected,
    refusal: await missingWrite(queue.cluster, [queue.topic]),
    identity: { ...selected.identity, ...states },
  };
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
  const { targets } = selected;
  return {
    action: `cancel ${formatCounted(targets.length, 'job')} of ${queue.topic}`,
    consequences,
    ...selected,
    refusal: await missingWrite(queue.cluster, [queue.topic]),
    // Cancelling a delayed job is meant to keep it from running, whereas a waiting job can start at any moment.
    identity: { ...selected.identity, ...asStarted(targets.filter(({ attempts }) => attempts > 0)) },
    expected: asStarted(targets.filter(({ state }) => state !== 'delayed')),
  };
}

function asStarted(targets: readonly { readonly job: string }[]): Identity {
  return Object.fromEntries(targets.map(({ job }) => [`the state of job ${job}`, 'started']));
}

function select(
  ids: readonly string[],
  jobs: ReadonlyMap<string, StoredJob>,
  whyNot: (id: string, job: StoredJob | undefined) => SluiceError | undefined,
) {
  const targets: { job: string; state: string; attempts: number }[] = [];
  const errors: SluiceError[] = [];
  const identity: Record<string, unknown> = {};
  for (const id of new Set(ids)) {
    const job = jobs.get(id);
    const error = whyNot(id, job);
    if (error !== undefined) {
      errors.push(error);
      continue;
    }
    const { state, attempts, uid, partition, offset } = job!;
    targets.push({ job: id, state, attempts });
    // IDs can be reused. A job's exact state is not part of its identity, because workers change it all the time.
    identity[`job ${id}`] = uid ?? [partition, offset];
  }
  return { targets, errors, identity };
}
