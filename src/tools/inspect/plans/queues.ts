/** Plans for creating queues and changing their settings and schedules. */

import type { ConfigResource } from '../../../client/admin/configs.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { findGroup } from '../../../client/admin/reset-offsets.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { TopicInfo } from '../../../client/cluster/metadata-cache.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import type { CreateQueueOptions } from '../../../client/queue/admin/queues.ts';
import type { RateLimit } from '../../../client/queue/queue.ts';
import {
  checkQueueOptions,
  topicConfigs,
  type WantedConfig,
  wantedConfigs,
} from '../../../client/queue/queue-options.ts';
import { QueueSetup } from '../../../client/queue/queue-setup.ts';
import { messageOf, recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { checkUnambiguous, timesOf as scheduleTimesOf } from '../../../server/queues/jobs/schedule-times.ts';
import type { NamedQueue } from '../job-search.ts';
import { requireQueue, scheduleNotFound, withQueue } from '../jobs.ts';
import { formatRateLimit } from '../views/queue.ts';
import type { Plan } from './plan.ts';
import { topicIdentity } from './preview.ts';
import { rejectionOf } from './rejections.ts';

/** The CLI also prints these two notes after the change. */
export const AFTER_PAUSE = 'Its workers finish the jobs that they have already received.';
export const AFTER_UNSCHEDULE = 'An application that declares it will recreate it.';
const UNREADABLE_OPTIONS = 'Its current settings cannot be read. The given options replace them.';

export async function planQueueCreation(cluster: Cluster, name: string, options: CreateQueueOptions): Promise<Plan> {
  checkQueueOptions(options);
  const targets = Object.entries({ groupId: name, ...options }).flatMap(([option, value]) =>
    value === undefined ? [] : [{ option, value: String(value) }],
  );
  const topic = (await new Admin(cluster).listTopics()).find((each) => each.name === name);
  const refusal = await whyNoQueue(cluster, name, options, topic !== undefined);
  const identity = { [`topic ${name}`]: topic?.id };
  if (topic === undefined) return { action: `create the queue ${name}`, targets, refusal, identity };
  const isQueue = await requireQueue(cluster, name, options.groupId).then(() => true, recoverWith(false));
  const changes = await optionChanges(cluster, name, options).catch(recoverWith([UNREADABLE_OPTIONS]));
  const warnings = [
    isQueue
      ? `The queue ${name} already exists${changes.length === 0 ? ', and keeps its settings' : ''}.`
      : `The topic ${name} already exists and becomes a queue permanently.`,
    ...changes,
    ...ignoredOptions(topic, options),
  ];
  return {
    action: isQueue
      ? `apply these options to the existing queue ${name}`
      : `make the topic ${name} a queue with these options`,
    targets,
    warnings,
    refusal,
    identity: { ...identity, [`queue ${name}`]: warnings },
  };
}

async function optionChanges(cluster: Cluster, name: string, options: CreateQueueOptions): Promise<string[]> {
  const { groupId = name } = options;
  const changesOf = async (resource: ConfigResource, all: readonly WantedConfig[]): Promise<string[]> => {
    const wanted = all.filter(({ option }) => option !== undefined);
    if (wanted.length === 0) return [];
    const [described] = allOrThrow(await new Admin(cluster).describeConfigs([resource]));
    return wanted.flatMap(({ name: config, value, option }) => {
      const old = described!.entries.find((entry) => entry.name === config)?.value ?? '';
      return old === value ? [] : `This changes ${option} (${config}) from ${old || 'none'} to ${value || 'none'}.`;
    });
  };
  return [
    ...(await changesOf({ type: 'group', name: groupId }, wantedConfigs(groupId, options, ''))),
    ...(await changesOf({ type: 'topic', name }, topicConfigs(options))),
  ];
}

function ignoredOptions({ partitions: list }: TopicInfo, options: CreateQueueOptions): string[] {
  const current = [
    ['partition count', list.length, options.partitions],
    ['replication factor', list[0]?.replicas.length, options.replicationFactor],
  ] as const;
  return current.flatMap(([what, actual, wanted = actual]) =>
    wanted === actual ? [] : `The ${what} stays ${actual}. The requested ${wanted} applies only to a new topic.`,
  );
}

/** The coordinator would reject the group only after the queue's topics and configs have been created. */
export async function checkQueueGroup(cluster: Cluster, groupId: string): Promise<void> {
  const group = await findGroup(cluster, groupId).catch(recoverWith(undefined));
  if (group === undefined || group.type === 'share') return;
  throw new SluiceError('UNSUPPORTED_GROUP_TYPE', `${groupId} is a consumer group, and a queue needs a share group`, {
    remedy: 'Choose another name.',
  });
}

async function whyNoQueue(
  cluster: Cluster,
  name: string,
  options: CreateQueueOptions,
  exists: boolean,
): Promise<string | undefined> {
  const { partitions, replicationFactor } = options;
  const validate = async (): Promise<void> => {
    await checkQueueGroup(cluster, options.groupId ?? name);
    await new QueueSetup(cluster, name, { ...options, setup: true }, cluster.closing).validate();
    if (!exists) await new Admin(cluster).createTopic({ name, partitions, replicationFactor }, { validateOnly: true });
  };
  return rejectionOf(validate());
}

export function planPause(group: string): Plan {
  return {
    action: `pause group ${group}`,
    consequences: ['The queue keeps accepting jobs but stops delivering them.', AFTER_PAUSE],
  };
}

export function planResume(group: string): Plan {
  return { action: `resume group ${group}`, consequences: ['Its workers receive jobs again.'] };
}

export function planRateLimit(group: string, limit: RateLimit | undefined): Plan {
  if (limit === undefined) return { action: `remove the rate limit of group ${group}` };
  return {
    action: `limit group ${group} to ${formatRateLimit(limit)}`,
    consequences: ['The limit is shared by all workers.'],
  };
}

/** `when` is a cron expression or an interval such as `every 1d`. */
export async function planSchedule(
  queue: NamedQueue,
  schedule: Record<'name' | 'when' | 'value', string>,
  { cron, timeZone = 'UTC' }: { readonly cron?: string; readonly timeZone?: string },
): Promise<Plan> {
  const times = await timesOf(queue, schedule.name);
  const isUnchanged = times !== undefined && times[0] === cron && times[1] === timeZone;
  return {
    action: `${times === undefined ? 'add' : 'replace'} the schedule ${schedule.name} of queue ${queue.topic}`,
    targets: [schedule],
    refusal: cron === undefined || isUnchanged ? undefined : whyInvalid(cron, timeZone),
    identity: { ...(await topicIdentity(queue.cluster, [queue.topic])), [`schedule ${schedule.name}`]: times },
  };
}

/** Brokers have no dry run for schedules, so this repeats their checks. */
function whyInvalid(cron: string, timeZone: string): string | undefined {
  try {
    checkUnambiguous({ cron, timeZone });
    scheduleTimesOf({ cron, timeZone, everyMs: 0 });
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

export async function planUnschedule(queue: NamedQueue, name: string): Promise<Plan> {
  const times = await timesOf(queue, name);
  if (times === undefined) throw scheduleNotFound(name);
  return {
    action: `remove the schedule ${name} of queue ${queue.topic}`,
    consequences: ['Jobs that the schedule has already added are kept.', AFTER_UNSCHEDULE],
    identity: { ...(await topicIdentity(queue.cluster, [queue.topic])), [`schedule ${name}`]: times },
  };
}

/** Undefined if there is no such schedule. */
async function timesOf({ cluster, topic, group }: NamedQueue, name: string) {
  const found = (await withQueue(cluster, topic, group, (jobs) => jobs.schedules())).find((each) => each.name === name);
  return found && [found.cron, found.timeZone, found.everyMs];
}
