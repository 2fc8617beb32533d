/** Defines a queue. Its topic, its dead-letter topic and its group configs change atomically. */

import { pushAll } from '../../common/base/collections/push-all.ts';
import {
  ATTEMPTS_CONFIG,
  DEAD_LETTER_TOPIC_CONFIG,
  DELAYED_DELIVERY_CONFIG,
  DELIVERY_LIMIT_CONFIG,
  isQueue,
  isSameValue,
  NEW_DEAD_LETTER_TOPIC_CONFIGS,
  QUEUE_CONFIG,
  queueGroupDefaults,
  TAKES_DEAD_LETTERS_CONFIG,
  takesDeadLetters,
} from '../../common/config-names/queues.ts';
import type {
  SluiceDefineQueueRequest,
  SluiceDefineQueueResponse,
} from '../../common/protocol/apis/sluice-define-queue.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Access } from '../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../common/security/acl-types.ts';
import { Operation } from '../../common/security/operations.ts';
import { ALTER_OPERATION, alterIncrementally, type ConfigChange } from '../config/alter.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { describeGroupConfigs } from '../config/describe.ts';
import { SYSTEM_TOPICS } from '../config/system-topics.ts';
import { resolveTopicConfig } from '../config/topic-config.ts';
import { configsOf, type MetadataImage, RESOURCE_TYPE, topicConfigsOf } from '../metadata/image.ts';
import { type MetadataRecord, newRecord } from '../metadata/records.ts';
import { isEarlierQueue } from '../state/earlier-releases/plain-queues.ts';
import { policyCheck, topicPolicy } from '../state/topic-policy.ts';
import { type ApiError, apiError, isApiError } from './api-error.ts';
import { checkPartitionQuota } from './partition-quota.ts';
import type { Decision } from './pending-image.ts';
import { whyNoQueues } from './queue-support.ts';
import { createTopics, type TopicPolicies } from './topics.ts';

type Request = SluiceDefineQueueRequest;

interface Caller {
  readonly config: BrokerConfig;
  readonly access: Access;
}

/** The config changes for one topic or group. */
interface Step {
  readonly kind: 'new topic' | 'topic' | 'group';
  readonly name: string;
  readonly configs: readonly ConfigChange[];
  /** Any of the queue's workers may apply this step, even without AlterConfigs permission. */
  readonly isForWorkers?: boolean;
}

const PREFIX_OPTION = 'errors.deadletterqueue.topic.name.prefix';
const DEAD_LETTER_SHARE_VERSION = 2;
/** The reasons that `sluice queues create` overcomes. */
const PLAIN = 'it was created as a plain topic';
const MAY_NOT_CONVERT = 'this user lacks AlterConfigs permission on it';

export function defineQueue(
  image: MetadataImage,
  request: Request,
  policies: TopicPolicies & Caller,
): Decision<SluiceDefineQueueResponse> {
  const whyNot = whyNoQueue(image, request, policies);
  if (whyNot !== undefined) return { records: [], result: { errorCode: ErrorCode.NONE, whyNot } };
  const steps = stepsOf(image, request, policies);
  const denial = steps.map((step) => denialOf(step, request, policies.access)).find((each) => each !== undefined);
  const records = denial ?? recordsOf(image, request, steps, policies);
  return isApiError(records) ? { records: [], result: records } : { records, result: { errorCode: ErrorCode.NONE } };
}

/**
 * Checks whether `defineQueue` would change anything. Any broker can answer this, so workers can start without a
 * controller.
 */
export function checkQueue(image: MetadataImage, request: Request, caller: Caller): SluiceDefineQueueResponse {
  const whyNot = whyNoQueue(image, request, caller) ?? null;
  const isCurrent = whyNot === null && stepsOf(image, request, caller).length === 0;
  const deadLetterPrefix = caller.config.get(PREFIX_OPTION) ?? '';
  const needsConversion = (whyNot === PLAIN || whyNot === MAY_NOT_CONVERT) && hasRetention(image, request, caller);
  return { errorCode: ErrorCode.NONE, whyNot, isCurrent, deadLetterPrefix, needsConversion };
}

function hasRetention(image: MetadataImage, { topic }: Request, { config }: Caller): boolean {
  const resolved = resolveTopicConfig(config, topicConfigsOf(image, topic));
  const hasLimit = resolved.get('retention.ms') >= 0 || resolved.get('retention.bytes') >= 0;
  return hasLimit && resolved.get('cleanup.policy').includes('delete');
}

function whyNoQueue(image: MetadataImage, request: Request, { config, access }: Caller): string | undefined {
  const { topic, creates, adopts } = request;
  const own = topicConfigsOf(image, topic);
  if (isQueue(own)) return undefined;
  const prefix = config.get(PREFIX_OPTION);
  // The name prefix counts too, because a dead-letter worker may start before the queue that feeds it.
  if (takesDeadLetters(own) || (prefix && topic.startsWith(prefix))) return 'it is reserved for dead letters';
  if (SYSTEM_TOPICS.has(topic) || topicPolicy(topic, own).writeRejection) return 'clients cannot write to it';
  if (resolveTopicConfig(config, own).get('cleanup.policy').includes('compact')) return 'it is compacted';
  const ofBrokers = whyNoQueues(image);
  if (ofBrokers !== undefined) return ofBrokers;
  if ((image.features.get('share.version') ?? 0) < DEAD_LETTER_SHARE_VERSION) {
    return `the cluster first needs sluice cluster features --upgrade share.version=${DEAD_LETTER_SHARE_VERSION}`;
  }
  if (!image.topics.byName.has(topic)) return creates ? undefined : 'it does not exist';
  if (creates && isOfEarlierRelease(image, request) && isWorker(request, access)) return undefined;
  if (!adopts) return PLAIN;
  return access.has(Operation.alterConfigs, ResourceType.topic, topic) ? undefined : MAY_NOT_CONVERT;
}

function isOfEarlierRelease(image: MetadataImage, { topic, groupId }: Request): boolean {
  if (groupId === null) return false;
  return isEarlierQueue(topicConfigsOf(image, topic), configsOf(image, RESOURCE_TYPE.GROUP, groupId));
}

function isWorker({ topic, groupId }: Request, access: Access): boolean {
  if (groupId === null || !access.has(Operation.read, ResourceType.topic, topic)) return false;
  return access.has(Operation.read, ResourceType.group, groupId);
}

/** See queues/maintenance/delayed-copies.ts. */
export function isLeaderAskingForCopies({ groupId, creates, adopts, topicConfigs }: Request, access: Access): boolean {
  if (groupId !== null || creates || adopts || topicConfigs.length !== 1) return false;
  return (
    topicConfigs[0]!.name === DELAYED_DELIVERY_CONFIG &&
    access.has(Operation.clusterAction, ResourceType.cluster, CLUSTER_NAME)
  );
}

function stepsOf(image: MetadataImage, request: Request, caller: Caller): Step[] {
  const { topic, groupId, creates } = request;
  const kindOf = (name: string) => (image.topics.byName.has(name) ? 'topic' : 'new topic');
  const own = topicConfigsOf(image, topic);
  const options = request.topicConfigs.filter(({ name, value, isDefault }) =>
    isDefault ? !own.has(name) : !isSameValue(value, own.get(name)),
  );
  const configs = isQueue(own) ? options : [...options, { name: QUEUE_CONFIG, value: 'true' }];
  const isForWorkers = options.length === 0 && isOfEarlierRelease(image, request);
  const steps: Step[] = [{ kind: kindOf(topic), name: topic, configs, isForWorkers }];
  if (groupId !== null) {
    const ofGroup = configsOf(image, RESOURCE_TYPE.GROUP, groupId);
    const group = groupStep(groupId, ofGroup, request.groupConfigs, caller);
    steps.push(group);
    const named = group.configs.find(({ name }) => name === DEAD_LETTER_TOPIC_CONFIG);
    const name = named?.value ?? ofGroup.get(DEAD_LETTER_TOPIC_CONFIG);
    if (creates && name && !takesDeadLetters(topicConfigsOf(image, name))) {
      // An existing topic keeps its retention.
      const configs =
        kindOf(name) === 'topic' ? { [TAKES_DEAD_LETTERS_CONFIG]: 'true' } : NEW_DEAD_LETTER_TOPIC_CONFIGS;
      steps.push({
        kind: kindOf(name),
        name,
        configs: Object.entries(configs).map(([name, value]) => ({ name, value })),
      });
    }
  }
  return steps.filter((step) => step.configs.length > 0);
}

function groupStep(
  groupId: string,
  own: ReadonlyMap<string, string>,
  wanted: Request['groupConfigs'],
  { config, access }: Caller,
): Step {
  const effective = new Map(describeGroupConfigs(config, own, {}).map(({ name, value }) => [name, value]));
  const defaults = queueGroupDefaults(groupId, config.get(PREFIX_OPTION) ?? '');
  // An option that equals the broker's default must be stored too, or the next worker would set the queue's default.
  const mayAlter = access.has(Operation.alterConfigs, ResourceType.group, groupId);
  const replacesDefault = ({ name, value }: ConfigChange): boolean =>
    mayAlter && !own.has(name) && defaults.has(name) && !isSameValue(value, defaults.get(name));
  const configs = wanted
    .filter(({ name, isDefault }) => !isDefault || !own.has(name))
    .flatMap((each) => (each.name === DELIVERY_LIMIT_CONFIG ? attemptsConfigs(each.value, own, config) : each))
    .filter((each) => replacesDefault(each) || !isSameValue(each.value, effective.get(each.name)));
  const isForWorkers = configs.every(({ name, value }) => !own.has(name) && defaults.get(name) === value);
  return { kind: 'group', name: groupId, configs, isForWorkers };
}

/**
 * Stores the attempt limit in Kafka's config if it is within that config's bounds, because Kafka's tools and older
 * clients know no other.
 */
function attemptsConfigs(value: string, own: ReadonlyMap<string, string>, config: BrokerConfig): ConfigChange[] {
  if (isSameValue(value, own.get(ATTEMPTS_CONFIG))) return [];
  const isWithinBounds =
    Number(value) >= config.get('group.share.min.delivery.count.limit') &&
    Number(value) <= config.get('group.share.max.delivery.count.limit');
  if (!isWithinBounds) return [{ name: ATTEMPTS_CONFIG, value }];
  return [
    { name: DELIVERY_LIMIT_CONFIG, value },
    { name: ATTEMPTS_CONFIG, value: null },
  ];
}

function denialOf({ kind, name, configs, isForWorkers }: Step, request: Request, access: Access): ApiError | undefined {
  if (kind === 'new topic') {
    if (access.has(Operation.create, ResourceType.cluster, CLUSTER_NAME)) return undefined;
    if (access.allows(Operation.create, ResourceType.topic, name)) return undefined;
    return apiError(
      ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      `The topic ${name} does not exist, and the user lacks Create permission on it.`,
    );
  }
  if ((isForWorkers && isWorker(request, access)) || isLeaderAskingForCopies(request, access)) return undefined;
  if (access.allows(Operation.alterConfigs, ResourceType[kind], name)) return undefined;
  const list = configs.map((each) => `${each.name}=${each.value ?? ''}`).join(', ');
  const errorCode = kind === 'topic' ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : ErrorCode.GROUP_AUTHORIZATION_FAILED;
  return apiError(errorCode, `The ${kind} ${name} needs ${list}, and the user lacks AlterConfigs permission on it.`);
}

function recordsOf(
  image: MetadataImage,
  { topic, partitions, replicationFactor }: Request,
  steps: readonly Step[],
  policies: TopicPolicies,
): MetadataRecord[] | ApiError {
  if (steps.filter(({ kind, name }) => kind !== 'group' && name === topic).length > 1) {
    return apiError(ErrorCode.INVALID_CONFIG, 'A queue cannot be its own dead-letter queue.');
  }
  const records: MetadataRecord[] = [];
  for (const { kind, name: resourceName, configs } of steps) {
    if (kind === 'new topic') continue;
    const resourceType = kind === 'topic' ? RESOURCE_TYPE.TOPIC : RESOURCE_TYPE.GROUP;
    const altered = alterIncrementally(
      { kind, broker: policies.config, policyProblem: policyCheck(resourceName) },
      configsOf(image, resourceType, resourceName),
      configs.map((each) => ({ ...each, operation: ALTER_OPERATION[each.value === null ? 'DELETE' : 'SET'] })),
    );
    if (!altered.ok) return apiError(ErrorCode[altered.error], altered.message);
    for (const change of altered.changes) records.push(newRecord('config', { resourceType, resourceName, ...change }));
  }
  const topics = steps
    .filter(({ kind }) => kind === 'new topic')
    .map(({ name, configs }) => ({
      name,
      numPartitions: name === topic ? partitions : 1,
      replicationFactor,
      assignments: [],
      configs: [...configs],
    }));
  // Charge the quota once for all partitions. Otherwise a large first topic would exhaust it, and the second would
  // never fit.
  const created = createTopics(image, { topics, timeoutMs: 0, validateOnly: false }, { ...policies, quota: undefined });
  const failed = created.result.topics.find(({ errorCode }) => errorCode !== ErrorCode.NONE);
  if (failed !== undefined) return apiError(failed.errorCode as ErrorCode, failed.errorMessage ?? '');
  const count = created.result.topics.reduce((sum, { numPartitions = 0 }) => sum + numPartitions, 0);
  pushAll(records, created.records);
  return (count === 0 ? undefined : checkPartitionQuota(policies.quota, count)) ?? records;
}
