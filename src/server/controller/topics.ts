/** Creates and deletes topics. The responses and error codes are those of Kafka. */

import { pushAll } from '../../common/base/collections/push-all.ts';
import type { Random } from '../../common/base/random.ts';
import type { BrokerId } from '../../common/base/units.ts';
import { newUuid, ZERO_UUID } from '../../common/base/uuid.ts';
import type { CreateTopicsRequest, CreateTopicsResponse } from '../../common/protocol/apis/create-topics.ts';
import type { DeleteTopicsRequest, DeleteTopicsResponse } from '../../common/protocol/apis/delete-topics.ts';
import { ErrorCode, errorMessage } from '../../common/protocol/error-codes.ts';
import { checkNewTopicConfigs } from '../config/alter.ts';
import { ATTACHMENT_CONFIG, parseAttachment } from '../config/attachment.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { describeTopicConfigs } from '../config/describe.ts';
import { SYSTEM_TOPICS } from '../config/system-topics.ts';
import { coordinatorEpochsOf } from '../metadata/coordinator-epochs.ts';
import { type MetadataImage, RESOURCE_TYPE, type TopicImage, topicConfigsOf } from '../metadata/image.ts';
import { metricName } from '../metadata/metric-name.ts';
import { type MetadataRecord, newRecord, RECORDS_PER_STEP } from '../metadata/records.ts';
import { deletionProblem, needsClusterPermission, policyCheck } from '../state/topic-policy.ts';
import { runAtOnce, type Steps } from '../system/scheduling/steps.ts';
import { type ApiError, apiError, isApiError } from './api-error.ts';
import { withDefaultReplication } from './default-replication.ts';
import { withInternalSettings } from './internal-topics.ts';
import { checkMirroredTopic } from './mirrors.ts';
import {
  type Assignments,
  checkAssignments,
  checkReplicaLimit,
  partitionRecords,
  placePartitions,
} from './new-partitions.ts';
import { checkPartitionQuota, type PartitionQuota } from './partition-quota.ts';
import type { Decision } from './pending-image.ts';
import { checkQueueSupport } from './queue-support.ts';
import { unstorableReason } from './storable-names.ts';
import { METADATA_TOPIC_NAME, topicNameProblem } from './topic-names.ts';

type NewTopic = CreateTopicsRequest['topics'][number];
type CreateResult = CreateTopicsResponse['topics'][number];
type DeleteResult = DeleteTopicsResponse['responses'][number];

/** Describing the configs of a new topic takes as long as creating dozens of partitions. */
const MAX_TOPICS_AT_ONCE = 16;

export interface TopicPolicies {
  readonly config: BrokerConfig;
  readonly random: Random;
  /** Names of topics whose stored state is unreadable, with the reason. */
  readonly unreadableTopics?: ReadonlyMap<string, string> | undefined;
  /** Undefined if the client has no quota. */
  readonly quota?: PartitionQuota | undefined;
  /** Whether the client has Alter on the cluster. */
  readonly mayAttach?: boolean | undefined;
}

/** The names and replicas that earlier topics of the request have added. */
interface AddedTopics {
  readonly names: string[];
  readonly metricNames: Map<string, string>;
  readonly replicas: Map<BrokerId, number>;
}

export function createTopics(
  image: MetadataImage,
  request: CreateTopicsRequest,
  policies: TopicPolicies,
): Decision<CreateTopicsResponse> {
  return runAtOnce(createTopicsInSteps(image, request, policies));
}

export function* createTopicsInSteps(
  image: MetadataImage,
  request: CreateTopicsRequest,
  policies: TopicPolicies,
): Steps<Decision<CreateTopicsResponse>> {
  const topics = request.topics.map((topic) => withInternalSettings(topic, image, policies.config));
  const excess = excessPartitions(topics, policies.config);
  if (excess !== undefined) return { records: [], result: createTopicsErrorResponse(request, excess) };
  const records: MetadataRecord[] = [];
  const results: CreateResult[] = [];
  const granted: AddedTopics = { names: [], metricNames: new Map(), replicas: new Map() };
  const times = countNames(topics.map(({ name }) => name));
  for (const topic of topics) {
    if (times.get(topic.name)! > 1) continue;
    if (records.length >= RECORDS_PER_STEP || results.length >= MAX_TOPICS_AT_ONCE) yield;
    const outcome = createTopic(image, withDefaultReplication(topic, image, policies.config), policies, granted);
    if (isApiError(outcome)) {
      results.push({ name: topic.name, topicId: ZERO_UUID, ...outcome, configs: [] });
      continue;
    }
    pushAll(records, outcome.records);
    results.push(outcome.result);
  }
  for (const [name, count] of times) {
    if (count === 1) continue;
    results.push({ name, ...apiError(ErrorCode.INVALID_REQUEST, 'Duplicate topic name.'), configs: [] });
  }
  return { records: request.validateOnly ? [] : records, result: { topics: results } };
}

/** A response with the same error for every topic. */
export function createTopicsErrorResponse(request: CreateTopicsRequest, error: ApiError): CreateTopicsResponse {
  return { topics: request.topics.map(({ name }) => ({ name, ...error, configs: [] })) };
}

function excessPartitions(topics: readonly NewTopic[], config: BrokerConfig): ApiError | undefined {
  const limit = config.get('sluice.partitions.per.request.max');
  let total = 0;
  for (const { assignments, numPartitions } of topics) {
    if (assignments.length > 0) total += assignments.length;
    else total += numPartitions === -1 ? config.get('num.partitions') : Math.max(0, numPartitions);
  }
  if (total <= limit) return undefined;
  const why = `The request asks for ${total} partitions, more than sluice.partitions.per.request.max, which is ${limit}.`;
  return apiError(ErrorCode.POLICY_VIOLATION, why);
}

function createTopic(
  image: MetadataImage,
  topic: NewTopic,
  { config, random, unreadableTopics, quota, mayAttach }: TopicPolicies,
  granted: AddedTopics,
): Decision<CreateResult> | ApiError {
  const nameRejection = checkName(image, topic.name, granted) ?? checkUnreadable(topic.name, unreadableTopics);
  if (nameRejection !== undefined) return nameRejection;
  const attachment = topic.configs.findLast(({ name }) => name === ATTACHMENT_CONFIG);
  const guarded = topic.configs.find(({ name }) => needsClusterPermission(name));
  if (guarded !== undefined && mayAttach !== true) {
    return apiError(
      ErrorCode.CLUSTER_AUTHORIZATION_FAILED,
      `Setting ${guarded.name} requires Alter permission on the cluster.`,
    );
  }
  const configs = checkNewTopicConfigs(config, topic.configs, policyCheck(topic.name));
  if (!configs.ok) return apiError(ErrorCode[configs.error], configs.message);
  const assignments = checkQueueSupport(image, configs.changes) ?? assignReplicas(image, topic, config, random);
  if (isApiError(assignments)) return assignments;
  if (attachment !== undefined && parseAttachment(attachment.value!)?.partitions.length !== assignments.length) {
    return apiError(ErrorCode.INVALID_PARTITIONS, `The partition count does not match ${ATTACHMENT_CONFIG}.`);
  }
  const rejection =
    checkMirroredTopic(image, configs.changes, assignments.length) ??
    checkReplicaLimit(image, assignments, granted.replicas, config.get('sluice.partitions.per.broker.max'));
  if (rejection !== undefined) return rejection;
  const excess = checkPartitionQuota(quota, assignments.length);
  if (excess !== undefined) return excess;
  granted.names.push(topic.name);
  const nameInMetrics = metricName(topic.name);
  if (nameInMetrics !== undefined) granted.metricNames.set(nameInMetrics, topic.name);
  const topicId = newUuid(random);
  const overrides = new Map(configs.changes.map(({ name, value }) => [name, value ?? '']));
  const replicas = assignments[0]!.length;
  const described = describeTopicConfigs(config, overrides, { replicas });
  described.sort((left, right) => (left.name < right.name ? -1 : 1));
  return {
    records: [
      newRecord('topic', { name: topic.name, topicId, coordinatorEpochs: coordinatorEpochsOf(image) }),
      ...configs.changes.map(({ name, value }) =>
        newRecord('config', { resourceType: RESOURCE_TYPE.TOPIC, resourceName: topic.name, name, value }),
      ),
      ...partitionRecords(image, topicId, 0, assignments),
    ],
    result: {
      name: topic.name,
      topicId,
      errorCode: ErrorCode.NONE,
      errorMessage: null,
      numPartitions: assignments.length,
      replicationFactor: assignments[0]!.length,
      configs: described.map(({ name, value, readOnly, configSource, isSensitive }) => ({
        name,
        // The value as requested. DescribeConfigs returns the parsed value.
        value: overrides.get(name) ?? value,
        readOnly,
        configSource,
        isSensitive,
      })),
    },
  };
}

function checkName(image: MetadataImage, name: string, granted: AddedTopics): ApiError | undefined {
  if (name === METADATA_TOPIC_NAME)
    return apiError(ErrorCode.INVALID_REQUEST, `Creation of internal topic ${name} is prohibited.`);
  const problem = topicNameProblem(name);
  if (problem !== undefined) return apiError(ErrorCode.INVALID_TOPIC_EXCEPTION, problem);
  if (image.topics.byName.has(name)) return apiError(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`);
  const unstorable = unstorableReason(image, name, granted.names);
  if (unstorable !== undefined) return apiError(ErrorCode.INVALID_TOPIC_EXCEPTION, unstorable);
  const nameInMetrics = metricName(name);
  if (nameInMetrics === undefined) return undefined;
  const other = granted.metricNames.get(nameInMetrics) ?? image.topics.byMetricName.get(nameInMetrics);
  if (other === undefined) return undefined;
  return apiError(ErrorCode.INVALID_TOPIC_EXCEPTION, `Topic '${name}' collides with existing topic: ${other}`);
}

function checkUnreadable(name: string, unreadableTopics: TopicPolicies['unreadableTopics']): ApiError | undefined {
  const why = unreadableTopics?.get(name);
  if (why === undefined) return undefined;
  return apiError(
    ErrorCode.TOPIC_ALREADY_EXISTS,
    `Topic '${name}' already exists, but ${why}. Correct the znode, or delete the topic.`,
  );
}

/** Uses the assignments of the request, or places replicas. -1 partitions stands for the default of the broker. */
function assignReplicas(
  image: MetadataImage,
  topic: NewTopic,
  config: BrokerConfig,
  random: Random,
): Assignments | ApiError {
  const { numPartitions, replicationFactor } = topic;
  if (topic.assignments.length > 0) return useAssignments(image, topic, config);
  if (replicationFactor < 1) {
    return apiError(
      ErrorCode.INVALID_REPLICATION_FACTOR,
      'Replication factor must be larger than 0, or -1 to use the default value.',
    );
  }
  if (numPartitions < -1 || numPartitions === 0) {
    return apiError(
      ErrorCode.INVALID_PARTITIONS,
      'Number of partitions must be larger than 0, or -1 to use the default value.',
    );
  }
  const partitions = numPartitions === -1 ? config.get('num.partitions') : numPartitions;
  return placePartitions(image, { partitions, replicationFactor }, config, random);
}

function useAssignments(image: MetadataImage, topic: NewTopic, config: BrokerConfig): Assignments | ApiError {
  if (topic.replicationFactor !== -1) {
    return apiError(
      ErrorCode.INVALID_REQUEST,
      'The replication factor must be -1 when a manual assignment is specified.',
    );
  }
  if (topic.numPartitions !== -1) {
    return apiError(
      ErrorCode.INVALID_REQUEST,
      'The number of partitions must be -1 when a manual assignment is specified.',
    );
  }
  const byPartition = [...topic.assignments].sort((left, right) => left.partitionIndex - right.partitionIndex);
  for (const [index, { partitionIndex }] of byPartition.entries()) {
    if (partitionIndex === index) continue;
    const why =
      index > 0 && partitionIndex === index - 1
        ? `Partition ${partitionIndex} is assigned twice.`
        : 'Assigned partitions must be numbered from 0 without a gap.';
    return apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, why);
  }
  const assignments = byPartition.map(({ brokerIds }) => brokerIds);
  return checkAssignments(image, assignments, config, { firstPartition: 0 }) ?? assignments;
}

export function deleteTopics(
  image: MetadataImage,
  request: DeleteTopicsRequest,
  options: { readonly config: BrokerConfig; readonly quota?: PartitionQuota | undefined },
): Decision<DeleteTopicsResponse> {
  const requested = [...request.topics, ...request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }))];
  if (!options.config.get('delete.topic.enable')) {
    const error = apiError(ErrorCode.TOPIC_DELETION_DISABLED, errorMessage(ErrorCode.TOPIC_DELETION_DISABLED));
    return { records: [], result: deleteTopicsErrorResponse(request, error) };
  }
  const records: MetadataRecord[] = [];
  const responses: DeleteResult[] = [];
  const found = new Set<TopicImage>();
  const times = countNames(requested.map(topicKey));
  for (const topic of requested) {
    const key = topicKey(topic);
    const count = times.get(key);
    // A topic that occurs twice gets one result. Entries without a name or id get one each.
    if (count === undefined) continue;
    if (topic.name !== null || topic.topicId !== ZERO_UUID) times.delete(key);
    const outcome = findTopic(image, topic, count > 1);
    if (isApiError(outcome)) responses.push({ ...topic, ...outcome });
    else if (found.delete(outcome)) {
      const why = 'The provided topic name maps to an ID that was already supplied.';
      responses.push({ name: outcome.name, topicId: outcome.id, ...apiError(ErrorCode.INVALID_REQUEST, why) });
    } else found.add(outcome);
  }
  const deleted = new Set<string>();
  const remaining = () =>
    [...image.topics.byName.values()].map(({ name }) => name).filter((name) => !deleted.has(name));
  // Internal topics come last, so that a single request can delete all topics.
  const rank = ({ name }: TopicImage): number => Number(SYSTEM_TOPICS.has(name));
  for (const { id: topicId, name, partitions } of [...found].sort((left, right) => rank(left) - rank(right))) {
    const problem = deletionProblem(name, remaining, (topic) => topicConfigsOf(image, topic));
    const rejection = problem
      ? apiError(ErrorCode.POLICY_VIOLATION, problem)
      : checkPartitionQuota(options.quota, partitions.length);
    if (rejection === undefined) {
      records.push(newRecord('removeTopic', { topicId }));
      deleted.add(name);
    }
    responses.push({ name, topicId, ...(rejection ?? { errorCode: ErrorCode.NONE, errorMessage: null }) });
  }
  return { records, result: { responses } };
}

export function deleteTopicsErrorResponse(request: DeleteTopicsRequest, error: ApiError): DeleteTopicsResponse {
  const requested = [...request.topics, ...request.topicNames.map((name) => ({ name, topicId: ZERO_UUID }))];
  return { responses: requested.map((topic) => ({ ...topic, ...error })) };
}

type TopicReference = DeleteTopicsRequest['topics'][number];

function topicKey({ name, topicId }: TopicReference): string {
  return `${topicId}/${name ?? ''}`;
}

function findTopic(image: MetadataImage, { name, topicId }: TopicReference, twice: boolean): TopicImage | ApiError {
  if (name === null) {
    if (topicId === ZERO_UUID) return apiError(ErrorCode.INVALID_REQUEST, 'Neither topic name nor id were specified.');
    if (twice) return apiError(ErrorCode.INVALID_REQUEST, 'Duplicate topic id.');
    const byId = image.topics.byId.get(topicId);
    return byId ?? apiError(ErrorCode.UNKNOWN_TOPIC_ID, errorMessage(ErrorCode.UNKNOWN_TOPIC_ID));
  }
  if (topicId !== ZERO_UUID) {
    return apiError(ErrorCode.INVALID_REQUEST, 'You may not specify both topic name and topic id.');
  }
  if (twice) return apiError(ErrorCode.INVALID_REQUEST, 'Duplicate topic name.');
  const byName = image.topics.byName.get(name);
  return byName ?? apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, errorMessage(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION));
}

function countNames(names: readonly string[]): Map<string, number> {
  const times = new Map<string, number>();
  for (const name of names) times.set(name, (times.get(name) ?? 0) + 1);
  return times;
}
