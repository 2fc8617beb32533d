/** `sluice queues create`, `pause`, `resume` and `limit` */

import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { createQueue } from '../../../../client/queue/queue-setup.ts';
import { type QueueAction, requireGroup } from '../../../inspect/jobs.ts';
import type { Plan } from '../../../inspect/plans/plan.ts';
import {
  AFTER_PAUSE,
  checkQueueGroup,
  planPause,
  planQueueCreation,
  planRateLimit,
  planResume,
} from '../../../inspect/plans/queues.ts';
import { formatRateLimit } from '../../../inspect/views/queue.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { approve, type SafetyOptions } from '../../input/approve.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { duration } from '../../input/times.ts';
import { countIfSet, durationIfSet, onQueue, printDone, type QueueFlags } from './queue-flags.ts';

type ChangeFlags = QueueFlags & SafetyOptions;
type GroupPlanner = (cluster: Cluster, group: string) => Promise<Plan>;

interface CreateFlags extends ChangeFlags {
  readonly partitions?: string;
  readonly replicationFactor?: string;
  readonly attempts?: string;
  readonly backoff?: string;
  readonly lock?: string;
  readonly order?: 'none' | 'key';
  readonly deadLetterTopic?: string | false;
  readonly keepIds?: string;
  readonly keepFinished?: string;
}

export async function create(queue: string, flags: CreateFlags): Promise<void> {
  const { group = queue, order, deadLetterTopic } = flags;
  const options = {
    groupId: group,
    partitions: countIfSet('--partitions', flags.partitions),
    replicationFactor: countIfSet('--replication-factor', flags.replicationFactor),
    attempts: countIfSet('--attempts', flags.attempts),
    backoff: durationIfSet('--backoff', flags.backoff),
    lockMs: durationIfSet('--lock', flags.lock),
    keepIdsMs: durationIfSet('--keep-ids', flags.keepIds),
    keepFinishedMs: durationIfSet('--keep-finished', flags.keepFinished),
    order,
    deadLetterTopic,
  };
  await using cluster = await openCluster(flags, 'sluice-queues');
  if (!(await approve(flags, () => planQueueCreation(cluster, queue, options)))) return;
  await checkQueueGroup(cluster, group);
  await createQueue(cluster, queue, options);
  printDone(flags, { queue, group }, `Queue ${queue} is ready for the workers of group ${group}.`);
}

export async function pause(queue: string, flags: ChangeFlags): Promise<void> {
  const { group = queue } = flags;
  if (!(await onGroup(queue, flags, planPause, (jobs) => jobs.pause()))) return;
  printDone(flags, { queue, group, isPaused: true }, `Paused group ${group}. ${AFTER_PAUSE}`);
}

export async function resume(queue: string, flags: ChangeFlags): Promise<void> {
  const { group = queue } = flags;
  if (!(await onGroup(queue, flags, planResume, (jobs) => jobs.resume()))) return;
  printDone(flags, { queue, group, isPaused: false }, `Resumed group ${group}.`);
}

export async function limit(queue: string, max: string, flags: ChangeFlags & { readonly per: string }): Promise<void> {
  const { group = queue } = flags;
  const rateLimit =
    max === 'off' ? undefined : { max: wholeNumber('the limit', max, 1), perMs: duration('--per', flags.per) };
  const text = rateLimit === undefined ? 'no rate limit' : `a limit of ${formatRateLimit(rateLimit)}`;
  const plan: GroupPlanner = (cluster) => planRateLimit(cluster, group, rateLimit);
  if (!(await onGroup(queue, flags, plan, (_, setup) => setup.setRateLimit(rateLimit ?? false)))) return;
  printDone(flags, { queue, group, rateLimit }, `Group ${group} has ${text}.`);
}

/** Applies a change to the queue's group, and returns false for a dry run. */
function onGroup(queue: string, flags: ChangeFlags, plan: GroupPlanner, change: QueueAction<void>): Promise<boolean> {
  const { group = queue } = flags;
  return onQueue(queue, flags, async (jobs, setup, cluster) => {
    await requireGroup(
      { cluster, topic: queue, group },
      `Specify its workers' group with --group. If it has never had a worker, first run sluice queues create ${queue}`,
    );
    if (!(await approve(flags, () => plan(cluster, group)))) return false;
    await change(jobs, setup, cluster);
    return true;
  });
}
