/** Adds partitions to topics. Partitions are never removed. */

import { pushAll } from '../../common/base/collections/push-all.ts';
import type { BrokerId } from '../../common/base/units.ts';
import type {
  CreatePartitionsRequest,
  CreatePartitionsResponse,
} from '../../common/protocol/apis/create-partitions.ts';
import { ErrorCode, errorMessage } from '../../common/protocol/error-codes.ts';
import { type MetadataImage, topicConfigsOf } from '../metadata/image.ts';
import type { MetadataRecord } from '../metadata/records.ts';
import { deletionProblem, growthProblem } from '../state/topic-policy.ts';
import { type ApiError, apiError, isApiError } from './api-error.ts';
import { findDuplicates } from './duplicates.ts';
import { checkAssignments, checkReplicaLimit, partitionRecords, placePartitions } from './new-partitions.ts';
import { checkPartitionQuota } from './partition-quota.ts';
import type { Decision } from './pending-image.ts';
import type { TopicPolicies } from './topics.ts';

type Increase = CreatePartitionsRequest['topics'][number];
type Result = CreatePartitionsResponse['results'][number];

export function createPartitions(
  image: MetadataImage,
  request: CreatePartitionsRequest,
  policies: TopicPolicies,
): Decision<CreatePartitionsResponse> {
  const records: MetadataRecord[] = [];
  const results: Result[] = [];
  const granted = { replicas: new Map<BrokerId, number>(), partitions: 0 };
  const seen = new Set<string>();
  const duplicates = findDuplicates(request.topics.map(({ name }) => name));
  for (const topic of request.topics) {
    if (seen.has(topic.name)) continue;
    seen.add(topic.name);
    const outcome = duplicates.has(topic.name)
      ? apiError(ErrorCode.INVALID_REQUEST, 'Duplicate topic name.')
      : increase(image, topic, policies, granted);
    if (isApiError(outcome)) {
      results.push({ name: topic.name, ...outcome });
      continue;
    }
    pushAll(records, outcome.records);
    results.push({ name: topic.name, errorCode: ErrorCode.NONE, errorMessage: null });
  }
  return { records: request.validateOnly ? [] : records, result: { results } };
}

export function createPartitionsErrorResponse(
  request: CreatePartitionsRequest,
  error: ApiError,
): CreatePartitionsResponse {
  return { results: request.topics.map(({ name }) => ({ name, ...error })) };
}

function increase(
  image: MetadataImage,
  { name, count, assignments }: Increase,
  { config, random, quota }: TopicPolicies,
  granted: { readonly replicas: Map<BrokerId, number>; partitions: number },
): { readonly records: readonly MetadataRecord[] } | ApiError {
  const topic = image.topics.byName.get(name);
  if (topic === undefined) {
    return apiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, errorMessage(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION));
  }
  const now = topic.partitions.length;
  if (count === now) return apiError(ErrorCode.INVALID_PARTITIONS, `Topic already has ${now} partition(s).`);
  if (count < now) {
    const why = `The topic ${name} currently has ${now} partition(s); ${count} would not be an increase.`;
    return apiError(ErrorCode.INVALID_PARTITIONS, why);
  }
  const configsOf = (each: string) => topicConfigsOf(image, each);
  const isNeeded = deletionProblem(name, () => [...image.topics.byName.keys()], configsOf) !== undefined;
  const problem = growthProblem(name, configsOf(name), config, isNeeded);
  if (problem !== undefined) {
    return apiError(ErrorCode.INVALID_PARTITIONS, `The number of partitions of ${name} cannot change: ${problem}.`);
  }
  const additional = count - now;
  if (assignments !== null && assignments.length !== additional) {
    const why = `Attempted to add ${additional} additional partition(s), but only ${assignments.length} assignment(s) were specified.`;
    return apiError(ErrorCode.INVALID_REPLICA_ASSIGNMENT, why);
  }
  const limit = config.get('sluice.partitions.per.request.max');
  if (granted.partitions + additional > limit) {
    const why = `The request asks for more partitions than sluice.partitions.per.request.max, which is ${limit}.`;
    return apiError(ErrorCode.POLICY_VIOLATION, why);
  }
  const replicationFactor = topic.partitions[0]?.replicas.length ?? config.get('default.replication.factor');
  const chosen =
    assignments?.map(({ brokerIds }) => brokerIds) ??
    placePartitions(image, { partitions: additional, replicationFactor }, config, random);
  if (isApiError(chosen)) return chosen;
  const invalid =
    (assignments === null
      ? undefined
      : checkAssignments(image, chosen, config, { firstPartition: now, replicationFactor })) ??
    checkReplicaLimit(image, chosen, granted.replicas, config.get('sluice.partitions.per.broker.max'));
  if (invalid !== undefined) return invalid;
  const excess = checkPartitionQuota(quota, additional);
  if (excess !== undefined) return excess;
  granted.partitions += additional;
  return { records: partitionRecords(image, topic.id, now, chosen) };
}
