/** Queue access for the CLI and the console. Job values are raw bytes, and missing fields are reported as null. */

import { buffer } from '../../client/base/serializers.ts';
import type { Cluster } from '../../client/cluster/cluster.ts';
import { mayReadTopic } from '../../client/queue/admin/queue-counts.ts';
import { JobQueue } from '../../client/queue/job-queue.ts';
import type { JobInfo, ScheduleInfo } from '../../client/queue/queue.ts';
import { QueueSetup } from '../../client/queue/queue-setup.ts';
import { SluiceError } from '../../common/base/errors.ts';

export type QueueAction<T> = (queue: JobQueue<Buffer, unknown>, setup: QueueSetup, cluster: Cluster) => Promise<T>;

/** Never creates the queue, so a misspelled name is an error. */
export async function withQueue<T>(
  cluster: Cluster,
  topic: string,
  groupId: string | undefined,
  action: QueueAction<T>,
): Promise<T> {
  const setup = await requireQueue(cluster, topic, groupId);
  const queue = new JobQueue<Buffer, unknown>(cluster, topic, { groupId, setup: false, value: buffer });
  try {
    return await action(queue, setup, cluster);
  } finally {
    await queue.close();
  }
}

/** Rejects with NOT_A_QUEUE or NEEDS_SLUICE. */
export async function requireQueue(cluster: Cluster, topic: string, groupId: string | undefined): Promise<QueueSetup> {
  const setup = new QueueSetup(cluster, topic, { groupId, setup: false }, cluster.closing);
  await setup.require('this action');
  return setup;
}

/** Group configs can be set for any name, so a change for a wrong group would succeed without affecting the workers. */
export async function requireGroup(
  { cluster, topic, group }: { readonly cluster: Cluster; readonly topic: string; readonly group: string },
  remedy?: string,
): Promise<void> {
  if (await mayReadTopic(cluster, group, topic)) return;
  throw new SluiceError('GROUP_ID_NOT_FOUND', `queue ${topic} has no group ${group}`, { remedy });
}

/** Workers decode JSON by default, so anything else would become a dead letter. */
export function checkedValue(
  value: string,
  { raw }: { readonly raw?: boolean },
  rawRemedy = 'If the workers do not expect JSON, use --raw.',
): Buffer {
  try {
    if (!raw) JSON.parse(value);
    return Buffer.from(value);
  } catch (cause) {
    throw new SluiceError('INVALID_ARGUMENT', "the job's value is not JSON", {
      cause,
      remedy: `Put text in double quotes. ${rawRemedy}`.trim(),
    });
  }
}

export function jobNotFound(id: string, kind: 'job' | 'unfinished job' | 'dead, delayed or retrying job'): SluiceError {
  return new SluiceError('JOB_NOT_FOUND', `the queue has no ${kind} ${id}`, {
    remedy: 'Check the ID. Finished jobs are removed after sluice.queue.keep.finished.ms.',
  });
}

export function scheduleNotFound(name: string): SluiceError {
  return new SluiceError('RESOURCE_NOT_FOUND', `the queue has no schedule ${name}`, {
    remedy: 'Run sluice queues schedules to list the schedules.',
  });
}

export function shownJob(job: JobInfo<Buffer, unknown>) {
  const { id, partition, offset, state, attempts, priority } = job;
  const { uid = null, name = null, key = null, reason = null, progress = null, result = null } = job;
  const { addedAt = null, dueAt = null, finishedAt = null } = job;
  return {
    id,
    uid,
    partition,
    offset,
    state,
    name,
    priority,
    attempts,
    addedAt,
    dueAt,
    finishedAt,
    key,
    value: job.value?.toString() ?? null,
    reason,
    progress,
    result,
  };
}

export function shownSchedule({ name, cron, timeZone, everyMs, nextAt, problem }: ScheduleInfo) {
  return {
    name,
    cron: cron ?? null,
    timeZone: timeZone ?? null,
    everyMs: everyMs ?? null,
    nextAt,
    problem: problem ?? null,
  };
}
