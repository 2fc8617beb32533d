/** Waits until the workers of a queue have finished its jobs. */

import { anObject, checked, checkOptions, text, wholeNumber } from '../client/base/arguments.ts';
import type { QueueDescription } from '../client/queue/admin/queues.ts';
import { SluiceError } from '../common/base/errors.ts';
import { findGroup } from './groups.ts';
import { leaderOf, type PartitionBounds, partitionBounds } from './partition-bounds.ts';
import type { RunningCluster } from './running-cluster.ts';
import { whyUnavailable } from './stopped-brokers.ts';
import { DEFAULT_WAIT_MS } from './until.ts';

export interface QueueWaitOptions {
  /** The exact number of delayed jobs to expect. Default: 0. */
  readonly delayed?: number;
  /** The exact number of jobs expected to be in retry backoff. Default: 0. */
  readonly retrying?: number;
  /** The workers' group ID. Default: the queue name. */
  readonly groupId?: string;
  /** The timeout, in real time even with fake timers. Default: 4000. */
  readonly timeoutMs?: number;
}

/** @internal */
export async function waitForQueue(
  cluster: RunningCluster,
  name: string,
  options: QueueWaitOptions = {},
): Promise<QueueDescription> {
  checked('name', name, text);
  const count = wholeNumber(0);
  checkOptions(checked('options', options, anObject), {
    delayed: count,
    retrying: count,
    groupId: text,
    timeoutMs: count,
  });
  const { groupId = name, timeoutMs = DEFAULT_WAIT_MS } = options;
  let queue!: QueueDescription;
  const problem = async (): Promise<string | undefined> => {
    cluster.checkOpen();
    const outage = whyUnavailable(cluster, { topic: name }) ?? whyUnavailable(cluster, { topic: '__consumer_offsets' });
    if (outage !== undefined) return outage;
    if ((await cluster.unsent.topics()).has(name)) return `a producer still has jobs for queue ${name}`;
    const before = partitionBounds(cluster, name);
    if (before === undefined) return `a partition of queue ${name} has no leader`;
    if (before.length === 0) return `queue ${name} does not exist`;
    const leaders = before.flatMap(({ partition }) => leaderOf(cluster, name, partition) ?? []);
    if (leaders.some((each) => each.lastStableOffset < each.highWatermark))
      return `queue ${name} has jobs in an open transaction`;
    const hadJobs = await Promise.all(leaders.map((leader) => cluster.seenJobs.hasHadJob(leader)));
    if (!hadJobs.includes(true)) return `queue ${name} has not received any jobs`;
    if (findGroup(cluster, groupId) === undefined) return `queue ${name} has never had a worker in group ${groupId}`;
    try {
      queue = await cluster.internalClient.admin().describeQueue(groupId);
    } catch (error) {
      if (error instanceof SluiceError && (error.retriable || error.code === 'GROUP_ID_NOT_FOUND'))
        return error.message;
      throw error;
    }
    // The partitions are counted one after the other, and a handler can add a job in between.
    const hasGrown = partitionBounds(cluster, name)?.some(({ end }, index) => end !== before[index]?.end) ?? true;
    return (
      whyUnfinished(name, queue, before, options) ?? (hasGrown ? `queue ${name} is still receiving jobs` : undefined)
    );
  };
  const remedy =
    'Check that a worker is running. For delayed or retrying jobs, call advanceTime or pass their expected count.';
  await cluster.waits.run(`waitForQueue(${JSON.stringify(name)})`, problem, { timeoutMs, remedy });
  return queue;
}

function whyUnfinished(
  name: string,
  { partitions: all, workers, failures, isPaused }: QueueDescription,
  bounds: readonly PartitionBounds[],
  { delayed = 0, retrying = 0 }: QueueWaitOptions,
): string | undefined {
  const partitions = all.filter(({ topic }) => topic === name);
  for (const { partition, end } of bounds) {
    const counts = partitions.find((each) => each.partition === partition);
    // Until a worker has fetched, the leader counts no jobs for its group.
    if (end > 0 && (counts?.startOffset ?? null) === null) {
      return counts?.error?.message ?? `no worker has read partition ${partition} of queue ${name}`;
    }
  }
  const sum = (state: 'waiting' | 'inProgress' | 'retrying' | 'delayed' | 'unwritten'): number =>
    partitions.reduce((total, each) => total + (each[state] ?? 0), 0);
  const inProgress = sum('inProgress') + sum('unwritten');
  if (sum('waiting') + inProgress === 0 && sum('retrying') === retrying && sum('delayed') === delayed) return undefined;
  const jobs = `${sum('waiting')} waiting, ${inProgress} in progress, ${sum('retrying')} retrying, ${sum('delayed')} delayed`;
  const failure = failures[0]?.reason ? `; last failure: ${failures[0].reason}` : '';
  return `queue ${name} ${isPaused ? 'is paused and ' : ''}has these jobs: ${jobs} (workers: ${workers.length}${failure})`;
}
