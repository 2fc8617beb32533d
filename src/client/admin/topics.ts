/** Creates, deletes, lists and describes topics. */
import type { BrokerId } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import { createPartitions as createPartitionsApi } from '../../common/protocol/apis/create-partitions.ts';
import { type CreateTopicsRequest, createTopics as createTopicsApi } from '../../common/protocol/apis/create-topics.ts';
import { deleteTopics as deleteTopicsApi } from '../../common/protocol/apis/delete-topics.ts';
import { describeTopicPartitions as describeApi } from '../../common/protocol/apis/describe-topic-partitions.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { ResponseBody } from '../base/api-types.ts';
import { permanentBrokerError } from '../base/errors.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type PartitionInfo, partitionInfo, type TopicInfo, topicInfo } from '../cluster/metadata-cache.ts';
import { type Outcome, throwIfNotController, toOutcome } from './outcome.ts';
import { changeWithinQuota, type QuotaSettings } from './quota-retries.ts';
import type { CallSettings } from './with-controller.ts';

export type { CallSettings };

export interface ChangeSettings extends CallSettings {
  /** Let the broker check the change without applying it. */
  readonly validateOnly?: boolean;
}

export interface TopicCreationSettings extends ChangeSettings, QuotaSettings {
  /** Succeed if the topic already exists. It is not altered, and the result describes it as it is. */
  readonly ifNotExists?: boolean;
}

export interface NewTopic {
  readonly name: string;
  /** The number of partitions. Default: set by the broker. */
  readonly partitions?: number;
  /** The number of replicas per partition. Default: set by the broker. */
  readonly replicationFactor?: number;
  /**
   * Broker IDs for each partition, starting with the preferred leader. Overrides `partitions` and `replicationFactor`.
   */
  readonly assignments?: readonly (readonly BrokerId[])[];
  readonly configs?: Readonly<Record<string, string>>;
}

export interface CreatedTopic {
  readonly name: string;
  readonly id: Uuid;
  /** The number of partitions, or -1 if the broker does not report it. */
  readonly partitions: number;
  readonly replicationFactor: number;
}

/** Selects the broker's default for the number of partitions or replicas. */
const BROKER_DEFAULT = -1;

export async function createTopics(
  cluster: Cluster,
  topics: readonly NewTopic[],
  settings: TopicCreationSettings = {},
): Promise<Outcome<CreatedTopic>[]> {
  const outcomes = await changeWithinQuota(cluster, topics, settings, async (connection, left) => {
    const response = await connection.request(createTopicsApi, {
      topics: left.map(toCreatableTopic),
      timeoutMs: cluster.options.connection.requestTimeoutMs,
      validateOnly: settings.validateOnly ?? false,
    });
    throwIfNotController(response.topics.map(({ errorCode }) => errorCode));
    return response.topics.map((topic) => {
      const { name, topicId: id, numPartitions: partitions, replicationFactor } = topic;
      cluster.forgetTopic(name);
      return toOutcome(
        { name, id, partitions, replicationFactor },
        `topic ${name}`,
        topic.errorCode,
        topic.errorMessage,
      );
    });
  });
  return settings.ifNotExists ? acceptExisting(cluster, outcomes, settings) : outcomes;
}

/** The details stay unknown if the client may not describe the topic, or the broker has not heard of it yet. */
async function acceptExisting(
  cluster: Cluster,
  outcomes: Outcome<CreatedTopic>[],
  { signal }: CallSettings,
): Promise<Outcome<CreatedTopic>[]> {
  const exists = (each: Outcome<CreatedTopic>): boolean => !each.ok && each.error.code === 'TOPIC_ALREADY_EXISTS';
  const names = outcomes.filter(exists).map(({ name }) => name);
  if (names.length === 0) return outcomes;
  const described = new Map((await describeTopics(cluster, names, { signal })).map((each) => [each.name, each]));
  return outcomes.map((each) => {
    if (!exists(each)) return each;
    const { name } = each;
    const found = described.get(name);
    if (!found?.ok) return { ok: true, name, id: ZERO_UUID, partitions: -1, replicationFactor: -1 };
    const replicationFactor = found.partitions[0]?.replicas.length ?? -1;
    return { ok: true, name, id: found.id, partitions: found.partitions.length, replicationFactor };
  });
}

/** @internal */
export function toCreatableTopic(topic: NewTopic): CreateTopicsRequest['topics'][number] {
  return {
    name: topic.name,
    numPartitions: topic.assignments ? BROKER_DEFAULT : (topic.partitions ?? BROKER_DEFAULT),
    replicationFactor: topic.assignments ? BROKER_DEFAULT : (topic.replicationFactor ?? BROKER_DEFAULT),
    assignments: (topic.assignments ?? []).map((brokerIds, partitionIndex) => ({
      partitionIndex,
      brokerIds: [...brokerIds],
    })),
    configs: Object.entries(topic.configs ?? {}).map(([name, value]) => ({ name, value })),
  };
}

export function deleteTopics(
  cluster: Cluster,
  names: readonly string[],
  settings: CallSettings & QuotaSettings = {},
): Promise<Outcome<{ readonly name: string }>[]> {
  return changeWithinQuota(cluster, names, settings, async (connection, left) => {
    const version = connection.versions.choose(deleteTopicsApi);
    const response = await connection.request(deleteTopicsApi, {
      // Versions before 6 take a list of names. Later versions take objects.
      topics: version >= deleteTopicsApi.since.topicList ? left.map((name) => ({ name, topicId: ZERO_UUID })) : [],
      topicNames: left,
      timeoutMs: cluster.options.connection.requestTimeoutMs,
    });
    throwIfNotController(response.responses.map(({ errorCode }) => errorCode));
    return response.responses.map(({ name: answered, errorCode, errorMessage }) => {
      const name = answered ?? '';
      cluster.forgetTopic(name);
      return toOutcome({ name }, `topic ${name}`, errorCode, errorMessage);
    });
  });
}

export interface NewPartitions {
  readonly name: string;
  /** Total number of partitions after the change. */
  readonly count: number;
  /** Broker IDs for each new partition. */
  readonly assignments?: readonly (readonly BrokerId[])[];
}

export function createPartitions(
  cluster: Cluster,
  topics: readonly NewPartitions[],
  settings: ChangeSettings & QuotaSettings = {},
): Promise<Outcome<{ readonly name: string }>[]> {
  return changeWithinQuota(cluster, topics, settings, async (connection, left) => {
    const response = await connection.request(createPartitionsApi, {
      topics: left.map(({ name, count, assignments }) => ({
        name,
        count,
        assignments: assignments?.map((brokerIds) => ({ brokerIds })) ?? null,
      })),
      timeoutMs: cluster.options.connection.requestTimeoutMs,
      validateOnly: settings.validateOnly ?? false,
    });
    throwIfNotController(response.results.map(({ errorCode }) => errorCode));
    return response.results.map(({ name, errorCode, errorMessage }) => {
      cluster.forgetTopic(name);
      return toOutcome({ name }, `topic ${name}`, errorCode, errorMessage);
    });
  });
}

/** All topics that this client may describe, sorted by name. */
export async function listTopics(cluster: Cluster, settings: CallSettings = {}): Promise<TopicInfo[]> {
  const response = await cluster.retrying(settings.signal, () => cluster.fetchMetadata(undefined));
  return response.topics
    .filter(({ errorCode, name }) => errorCode === ErrorCode.NONE && name !== null)
    .map((topic) => cluster.lastKnownTopic(topic.name!) ?? topicInfo(topic, topic.name!))
    .sort((left, right) => (left.name < right.name ? -1 : 1));
}

export interface PartitionDescription extends PartitionInfo {
  /**
   * Replicas that may become leader although they are not in sync (KIP-966); undefined if the broker does not return
   * them.
   */
  readonly eligibleLeaders: readonly BrokerId[] | undefined;
  readonly lastKnownEligibleLeaders: readonly BrokerId[] | undefined;
}

export interface TopicDescription {
  readonly name: string;
  readonly id: Uuid;
  readonly internal: boolean;
  readonly partitions: readonly PartitionDescription[];
}

/** Returns the topics in the order of the names. */
export async function describeTopics(
  cluster: Cluster,
  names: readonly string[],
  settings: CallSettings = {},
): Promise<Outcome<TopicDescription>[]> {
  const serves = await cluster.retrying(settings.signal, async () =>
    (await cluster.connection('any')).versions.serves(describeApi),
  );
  const found = serves
    ? await describeByPages(cluster, names, settings)
    : await describeByMetadata(cluster, names, settings);
  return names.map((name) => {
    const nothing = { name, id: ZERO_UUID, internal: false, partitions: [] };
    const error = permanentBrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `topic ${name}`);
    return found.get(name) ?? { ...nothing, ok: false, error };
  });
}

type Found = Map<string, Outcome<TopicDescription>>;

async function describeByMetadata(cluster: Cluster, names: readonly string[], settings: CallSettings): Promise<Found> {
  const response = await cluster.retrying(settings.signal, () => cluster.fetchMetadata(names));
  const found: Found = new Map();
  for (const topic of response.topics) {
    if (topic.name === null) continue;
    const { name, id, internal, partitions } = topicInfo(topic, topic.name);
    const unknown = { eligibleLeaders: undefined, lastKnownEligibleLeaders: undefined };
    const description = { name, id, internal, partitions: partitions.map((each) => ({ ...each, ...unknown })) };
    found.set(name, toOutcome(description, `topic ${name}`, topic.errorCode));
  }
  return found;
}

/** The broker returns a limited number of partitions at a time, and a cursor for the next request. */
async function describeByPages(cluster: Cluster, names: readonly string[], settings: CallSettings): Promise<Found> {
  const found: Found = new Map();
  let cursor: { topicName: string; partitionIndex: number } | null = null;
  // The response is sorted by name, so topics before the cursor are complete.
  let left: readonly string[] = [...new Set(names)].sort();
  do {
    const response: DescribePage = await cluster.call(
      'any',
      describeApi,
      { topics: left.map((name) => ({ name })), cursor },
      settings,
    );
    for (const topic of response.topics) {
      if (topic.name === null) continue;
      const earlier = found.get(topic.name)?.partitions ?? [];
      const partitions = [...earlier, ...topic.partitions.map(partitionDescription)];
      const description = { name: topic.name, id: topic.topicId, internal: topic.isInternal, partitions };
      found.set(topic.name, toOutcome(description, `topic ${topic.name}`, topic.errorCode));
    }
    cursor = response.nextCursor;
    const from = cursor?.topicName;
    if (from !== undefined) left = left.filter((name) => name >= from);
  } while (cursor !== null);
  return found;
}

type DescribePage = ResponseBody<typeof describeApi>;

function partitionDescription(each: DescribePage['topics'][number]['partitions'][number]): PartitionDescription {
  return {
    ...partitionInfo(each),
    eligibleLeaders: each.eligibleLeaderReplicas ?? [],
    lastKnownEligibleLeaders: each.lastKnownElr ?? [],
  };
}
