/** Plans for creating queues and changing their settings. */

import type { ConfigResource } from '../../../client/admin/configs.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import { findGroup } from '../../../client/admin/reset-offsets.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import type { TopicInfo } from '../../../client/cluster/metadata-cache.ts';
import { Admin } from '../../../client/public/admin/admin.ts';
import { type CreateQueueOptions, readRateLimit } from '../../../client/queue/admin/queues.ts';
import type { RateLimit } from '../../../client/queue/queue.ts';
import {
  checkQueueOptions,
  topicConfigs,
  type WantedConfig,
  wantedConfigs,
} from '../../../client/queue/queue-options.ts';
import { QueueSetup } from '../../../client/queue/queue-setup.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { requireQueue } from '../jobs.ts';
import { formatRateLimit } from '../views/queue.ts';
import type { Plan } from './plan.ts';
import { rejectionOf } from './rejections.ts';

/** The CLI also prints this note after the change. */
export const AFTER_PAUSE = 'Its workers finish the jobs that they have already received.';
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

export async function planPause(cluster: Cluster, group: string): Promise<Plan> {
  return {
    action: `pause group ${group}`,
    consequences: ['The queue keeps accepting jobs but stops delivering them.', AFTER_PAUSE],
    refusal: await missingAlterConfigs(cluster, group),
  };
}

export async function planResume(cluster: Cluster, group: string): Promise<Plan> {
  return {
    action: `resume group ${group}`,
    consequences: ['Its workers receive jobs again.'],
    refusal: await missingAlterConfigs(cluster, group),
  };
}

export async function planRateLimit(cluster: Cluster, group: string, limit: RateLimit | undefined): Promise<Plan> {
  const current = await readRateLimit(cluster, group).catch(recoverWith(undefined));
  return {
    action: limit ? `limit group ${group} to ${formatRateLimit(limit)}` : `remove the rate limit of group ${group}`,
    consequences: [
      ...(current ? [`The current limit is ${formatRateLimit(current)}.`] : []),
      ...(limit ? ['The limit is shared by all workers.'] : []),
    ],
    refusal: await missingAlterConfigs(cluster, group),
    identity: { [`the rate limit of group ${group}`]: current },
  };
}

/** The dry run of SluiceDefineQueue does not check this permission, so validate a config change instead. */
async function missingAlterConfigs(cluster: Cluster, group: string): Promise<string | undefined> {
  const change = { type: 'group', name: group, set: { 'sluice.queue.paused': 'false' } } as const;
  const [outcome] = await new Admin(cluster).alterConfigs([change], { validateOnly: true }).catch(recoverWith([]));
  const isDenied = outcome?.ok === false && outcome.error.code === 'GROUP_AUTHORIZATION_FAILED';
  return isDenied ? `you lack the AlterConfigs permission on group ${group}` : undefined;
}
