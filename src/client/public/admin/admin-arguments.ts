/** Argument validation for `Admin`. */
import type { TopicPartition } from '../../../common/base/units.ts';
import { PatternType, Permission, ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import { SCRAM_MECHANISMS } from '../../../common/security/sasl/scram-keys.ts';
import type { Acl, AclFilter } from '../../admin/acls.ts';
import type { LogDirectorySettings, ReplicaMove } from '../../admin/brokers.ts';
import {
  type ConfigChange,
  type ConfigsRequest,
  type DescribeConfigsSettings,
  RESOURCE_TYPES,
} from '../../admin/configs.ts';
import type { NewDelegationToken } from '../../admin/delegation-tokens.ts';
import { FEATURE_CHANGES, type FeatureUpdate } from '../../admin/features.ts';
import type { DescribedGroup, GroupLagSettings } from '../../admin/group-lag.ts';
import type { ListGroupsSettings, NewGroupOffset } from '../../admin/groups.ts';
import type { DeleteRecordsRequest, LeaderEpochRequest } from '../../admin/partitions.ts';
import type { QuotaSettings } from '../../admin/quota-retries.ts';
import type { QuotaChange, QuotaEntity } from '../../admin/quotas.ts';
import type { Reassignment } from '../../admin/reassignments.ts';
import type { NewUser, UserCredential } from '../../admin/scram-users.ts';
import type {
  CallSettings,
  ChangeSettings,
  NewPartitions,
  NewTopic,
  TopicCreationSettings,
} from '../../admin/topics.ts';
import {
  abortSignal,
  anything,
  atLeast,
  type Check,
  callback,
  checked,
  either,
  fields,
  flag,
  listOf,
  mapOf,
  must,
  oneOf,
  optional,
  text,
  wholeNumber,
} from '../../base/arguments.ts';
import { ISOLATION_LEVELS, type ListOffsetsSettings } from '../../cluster/list-offsets.ts';
import type { OffsetRequest } from '../../cluster/offset-request.ts';
import type { ListDeadLettersSettings } from '../../queue/admin/dead-letters.ts';
import { MAX_LISTED_DEAD_LETTERS } from '../../queue/admin/limits.ts';
import type { DeadLetterPosition, RedriveRequest } from '../../queue/admin/redrive-request.ts';

const topicPartition = { topic: text, partition: wholeNumber(0) };
const brokerId = wholeNumber(0);
const brokerIds = listOf(brokerId);
const change = { signal: abortSignal, validateOnly: flag };

export const names = listOf(text);
export const topicPartitions = listOf(fields<TopicPartition>(topicPartition, {}));

/** Checks the last argument of a method, which can be left out. */
export interface SettingsReader<T> {
  (value: T | undefined): T;
  readonly check: Check;
}

export function settings<T extends CallSettings>(checks: Parameters<typeof fields<T>>[1]): SettingsReader<T> {
  const check = optional(fields<CallSettings>({}, checks as { signal: Check }));
  return Object.assign((value: T | undefined) => checked('settings', value, check) ?? ({} as T), { check });
}

export const callSettings = settings<CallSettings>({ signal: abortSignal });
export const groupLagSettings = settings<GroupLagSettings>({ signal: abortSignal, partial: flag });
export const listDeadLettersSettings = settings<ListDeadLettersSettings>({
  signal: abortSignal,
  topic: text,
  limit: must(
    `a whole number from 1 to ${MAX_LISTED_DEAD_LETTERS}`,
    (value) => Number.isInteger(value) && Number(value) >= 1 && Number(value) <= MAX_LISTED_DEAD_LETTERS,
  ),
  all: flag,
  cursor: text,
});
export const changeSettings = settings<ChangeSettings>(change);
const quota = { retryOnQuotaViolation: flag };
export const topicChangeSettings = settings<ChangeSettings & QuotaSettings>({ ...change, ...quota });
export const topicCreationSettings = settings<TopicCreationSettings>({ ...change, ...quota, ifNotExists: flag });
export const topicDeletionSettings = settings<CallSettings & QuotaSettings>({ signal: abortSignal, ...quota });

export const newTopic = fields<NewTopic>(
  { name: text },
  {
    partitions: wholeNumber(-1),
    replicationFactor: wholeNumber(-1),
    assignments: listOf(brokerIds),
    configs: mapOf(text),
  },
);
export const newTopics = listOf(newTopic);
export const newPartitions = listOf(
  fields<NewPartitions>({ name: text, count: wholeNumber(0) }, { assignments: listOf(brokerIds) }),
);

const principal = must(
  'a principal such as User:alice',
  (value) => typeof value === 'string' && /^[^:]+:./.test(value),
);
export const principals = listOf(principal);
export const newDelegationToken = optional(
  fields<NewDelegationToken>({}, { owner: principal, renewers: principals, maxLifetimeMs: wholeNumber(0) }),
);

export const logDirectorySettings = settings<LogDirectorySettings>({
  signal: abortSignal,
  brokers: brokerIds,
  topics: names,
});
export const listGroupsSettings = settings<ListGroupsSettings>({ signal: abortSignal, states: names, types: names });
export const describeConfigsSettings = settings<DescribeConfigsSettings>({
  signal: abortSignal,
  synonyms: flag,
  documentation: flag,
});
export const listOffsetsSettings = settings<ListOffsetsSettings>({
  signal: abortSignal,
  isolation: oneOf(...Object.keys(ISOLATION_LEVELS)),
});

const resource = { type: oneOf(...Object.keys(RESOURCE_TYPES)), name: text };
export const configResources = listOf(fields<ConfigsRequest>(resource, { options: names }));
export const configChanges = listOf(
  fields<ConfigChange>(resource, { set: mapOf(text), remove: names, append: mapOf(text), subtract: mapOf(text) }),
);
export const resourceTypes = optional(listOf(resource.type));

const noReplicas: Check = (value, name) => (value === null ? undefined : { name, value, expected: 'null' });
export const reassignments = listOf(
  fields<Reassignment>(
    { ...topicPartition, replicas: either('a list of broker ids or null', brokerIds, noReplicas) },
    {},
  ),
);
export const replicaMoves = listOf(fields<ReplicaMove>({ ...topicPartition, broker: brokerId, path: text }, {}));
export const featureUpdates = listOf(
  fields<FeatureUpdate>({ name: text, level: wholeNumber(0), change: oneOf(...Object.keys(FEATURE_CHANGES)) }, {}),
);

export const quotaEntity = fields<QuotaEntity>({}, { user: text, clientId: text, ip: text });
export const quotaChanges = listOf(
  fields<QuotaChange>({ entity: quotaEntity }, { set: mapOf(atLeast(0)), remove: names }),
);

const offsetSpec = either(
  '"earliest", "latest", "max-timestamp" or a timestamp',
  oneOf('earliest', 'latest', 'max-timestamp'),
  wholeNumber(),
);
export const offsetRequests = listOf(fields<OffsetRequest>({ ...topicPartition, at: offsetSpec }, {}));
export const deleteRecordsRequests = listOf(fields<DeleteRecordsRequest>({ ...topicPartition, before: anything }, {}));
export const newGroupOffsets = listOf(
  fields<NewGroupOffset>({ ...topicPartition, offset: anything }, { metadata: text }),
);
export const leaderEpochs = listOf(fields<LeaderEpochRequest>({ ...topicPartition, leaderEpoch: wholeNumber(0) }, {}));
const aclFields = {
  resourceType: oneOf(...Object.keys(ResourceType)),
  resourceName: text,
  patternType: oneOf(...Object.keys(PatternType)),
  principal: text,
  host: text,
  operation: oneOf(...Object.keys(Operation)),
  permission: oneOf(...Object.keys(Permission)),
};
export const acls = listOf(fields<Acl>(aclFields, {}));
export const aclFilter = fields<AclFilter>(
  {},
  { ...aclFields, patternType: oneOf(...Object.keys(PatternType), 'match') },
);
export const aclFilters = listOf(aclFilter);
const mechanism = oneOf(...SCRAM_MECHANISMS);
export const users = listOf(fields<UserCredential>({ name: text }, { mechanism }));
export const newUsers = listOf(
  fields<NewUser>({ name: text, password: text }, { mechanism, iterations: wholeNumber(1) }),
);
export const group = either(
  'the id or the description of a group',
  text,
  fields<DescribedGroup>({ id: text, members: listOf(anything) }, { type: text }),
);

const deadLetterPosition = fields<DeadLetterPosition>(
  {
    partition: wholeNumber(0),
    offset: either(
      'a whole number from 0',
      wholeNumber(0),
      must('a bigint', (value) => typeof value === 'bigint' && value >= 0n),
    ),
  },
  {},
);
/** They often come from `listDeadLetters`, so their other fields are not unknown options. */
const deadLetterPositions: Check = (value, name) => listOf(deadLetterPosition)(value, name);
export const redriveRequest = fields<RedriveRequest>(
  { group: text },
  {
    topic: text,
    to: either('a topic, or a list of topics', text, listOf(text)),
    from: text,
    skip: flag,
    records: deadLetterPositions,
    signal: abortSignal,
    onProgress: callback,
  },
);
