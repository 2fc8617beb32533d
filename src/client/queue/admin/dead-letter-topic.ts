/** Finds a group's dead-letter topic. A share group's is in its configs, and a consumer registers its own in the redrive group. */
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import {
  DEAD_LETTER_TOPIC_CONFIG,
  defaultDeadLetterTopic,
  REDRIVE_MARK,
  withGroupHash,
} from '../../../common/config-names/queues.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { describeConfigs } from '../../admin/configs.ts';
import { fromCoordinator } from '../../admin/coordinators.ts';
import { groupOffsets } from '../../admin/groups.ts';
import { allOrThrow } from '../../admin/outcome.ts';
import { isSluice } from '../../cluster/broker-connection.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { checkTopic } from '../queue-definition.ts';
import { sharePartitionsIfAny } from './queue-counts.ts';
import { redriveGroupOf } from './redrive-progress.ts';

export interface DeadLetterTopic {
  readonly name: string;
  /** The group has no stored name, so only the records that reach the delivery limit are kept. */
  readonly isDefault: boolean;
  /** A default topic is created with its first dead letter. */
  readonly isMissing: boolean;
}

/** Rejects with INVALID_CONFIG if there is none to read. */
export async function deadLetterTopicOf(cluster: Cluster, group: string, signal?: AbortSignal): Promise<string> {
  const topic = await findDeadLetterTopic(cluster, group, signal).catch(async (error: unknown) => {
    // Only a share group's topic needs the DescribeConfigs permission.
    const isDenied = error instanceof SluiceError && error.code === 'GROUP_AUTHORIZATION_FAILED';
    const name = isDenied ? await consumerTopicOf(cluster, group, signal) : undefined;
    if (name === undefined) throw error;
    return { name, isMissing: false };
  });
  if (topic?.isMissing === false) return topic.name;
  const registered = topic ? undefined : await consumerTopicOf(cluster, group, signal);
  if (registered !== undefined) return registered;
  throw new SluiceError(
    'INVALID_CONFIG',
    `group ${group} has no dead-letter topic${topic ? ' yet' : ' that is configured or registered'}`,
    {
      remedy: topic
        ? `The brokers create ${topic.name} when a record reaches its delivery limit. If one has, run "sluice doctor".`
        : `Check the group name. For a consumer group, name its deadLetterTopic with --topic or the topic option. A consumer registers it only if it may read that topic and the group ${redriveGroupOf(group)}. For a share group, set the group config ${DEAD_LETTER_TOPIC_CONFIG}.`,
    },
  );
}

/** The topics that the group's consumers have registered, or that it has been redriven from. */
export async function registeredTopicsOf(cluster: Cluster, group: string): Promise<string[]> {
  const key = redriveGroupOf(group);
  const offsets = await fromCoordinator(cluster, { kind: 'group', key }, (signal) =>
    groupOffsets(cluster, key, { signal }),
  );
  return [...new Set(offsets.filter(({ metadata }) => metadata.startsWith(REDRIVE_MARK)).map(({ topic }) => topic))];
}

/** Undefined for a share group, and if the user may not find out. Rejects if there are several. */
async function consumerTopicOf(cluster: Cluster, group: string, signal?: AbortSignal): Promise<string | undefined> {
  const whenDenied = recoverWith(undefined, 'GROUP_AUTHORIZATION_FAILED');
  const topics = (await registeredTopicsOf(cluster, group).catch(whenDenied)) ?? [];
  if (topics.length === 0 || (await sharePartitionsIfAny(cluster, group, signal).catch(whenDenied))?.length !== 0)
    return undefined;
  if (topics.length === 1) return topics[0];
  throw new SluiceError('INVALID_CONFIG', `group ${group} has several dead-letter topics: ${topics.join(', ')}`, {
    remedy: 'Name one with --topic or the topic option.',
  });
}

/** Undefined if the group has opted out, is no share group, or has no default topic because it is on Apache Kafka. */
export async function findDeadLetterTopic(
  cluster: Cluster,
  group: string,
  signal?: AbortSignal,
): Promise<DeadLetterTopic | undefined> {
  const stored = await storedDeadLetterTopic(cluster, group, signal);
  if (stored === undefined) return findDefaultTopic(cluster, group, signal);
  return stored === '' ? undefined : { name: stored, isDefault: false, isMissing: false };
}

/** Empty if the group has opted out. */
export async function storedDeadLetterTopic(
  cluster: Cluster,
  name: string,
  signal?: AbortSignal,
): Promise<string | undefined> {
  const request = { type: 'group', name, options: [DEAD_LETTER_TOPIC_CONFIG] } as const;
  const [entry] = allOrThrow(await describeConfigs(cluster, [request], { signal }))[0]!.entries;
  return entry?.source === 'group' ? (entry.value ?? '') : undefined;
}

async function findDefaultTopic(cluster: Cluster, group: string, signal: AbortSignal | undefined) {
  if (!isSluice(await cluster.retrying(signal, () => cluster.connection('any')))) return undefined;
  const [source] = await sharePartitionsIfAny(cluster, group, signal);
  if (source === undefined) return undefined;
  // Unlike the brokers' configs, this response shows the prefix to everyone who may describe the group's topic.
  const checked = await checkTopic(cluster, source.topic, signal).catch(
    recoverWith(undefined, 'TOPIC_AUTHORIZATION_FAILED'),
  );
  const name = defaultDeadLetterTopic(group, checked?.deadLetterPrefix ?? '');
  const errorOf = async (topic: string) =>
    (await cluster.retrying(signal, () => cluster.fetchMetadata([topic]))).topics[0]?.errorCode;
  const [errorCode, hashed] = [await errorOf(name), withGroupHash(name, group)];
  if (errorCode !== ErrorCode.NONE && (await errorOf(hashed)) === ErrorCode.NONE)
    return { name: hashed, isDefault: true, isMissing: false };
  return { name, isDefault: true, isMissing: errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION };
}
