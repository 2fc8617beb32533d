/** `sluice queues create`, `pause`, `resume` and `limit` */

import { mayReadTopic } from '../../../../client/admin/queue-counts.ts';
import { createQueue } from '../../../../client/queue/queue-setup.ts';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { QueueAction } from '../../../../server/inspect/jobs.ts';
import { openCluster } from '../../connection/open-cluster.ts';
import { wholeNumber } from '../../input/arguments.ts';
import { duration } from '../../input/times.ts';
import { formatRateLimit } from './cells.ts';
import { countIfSet, durationIfSet, onQueue, printDone, type QueueFlags } from './queue-flags.ts';

interface CreateFlags extends QueueFlags {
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
  await createQueue(cluster, queue, options);
  printDone(flags, { queue, group }, `Queue ${queue} is ready for the workers of group ${group}.`);
}

export async function pause(queue: string, flags: QueueFlags): Promise<void> {
  const { group = queue } = flags;
  await onGroup(queue, flags, (jobs) => jobs.pause());
  printDone(
    flags,
    { queue, group, isPaused: true },
    `Paused group ${group}. Its workers finish the jobs that they have.`,
  );
}

export async function resume(queue: string, flags: QueueFlags): Promise<void> {
  const { group = queue } = flags;
  await onGroup(queue, flags, (jobs) => jobs.resume());
  printDone(flags, { queue, group, isPaused: false }, `Resumed group ${group}.`);
}

export async function limit(queue: string, max: string, flags: QueueFlags & { readonly per: string }): Promise<void> {
  const { group = queue } = flags;
  const rateLimit =
    max === 'off' ? undefined : { max: wholeNumber('the limit', max, 1), perMs: duration('--per', flags.per) };
  await onGroup(queue, flags, (_, setup) => setup.setRateLimit(rateLimit ?? false));
  const text = rateLimit === undefined ? 'no rate limit' : `a limit of ${formatRateLimit(rateLimit)}`;
  printDone(flags, { queue, group, rateLimit }, `Group ${group} has ${text}.`);
}

/** Any name can have the configs of a group. So with a wrong one the command would succeed, and the workers continue. */
function onGroup(queue: string, flags: QueueFlags, action: QueueAction<void>): Promise<void> {
  const { group = queue } = flags;
  return onQueue(queue, flags, async (jobs, setup, cluster) => {
    if (await mayReadTopic(cluster, group, queue)) return action(jobs, setup, cluster);
    throw new SluiceError('GROUP_ID_NOT_FOUND', `queue ${queue} has no group ${group}`, {
      remedy: `Name the group of its workers with --group. If it has never had a worker, first run sluice queues create ${queue}`,
    });
  });
}
