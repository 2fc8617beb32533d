/**
 * The admin client used by applications, the CLI and the web console. It validates arguments and delegates the requests
 * to one file per subject.
 */
import type { BrokerId, Timestamp, TopicPartition } from '../../../common/base/units.ts';
import {
  type Acl,
  type AclFilter,
  createAcls,
  type DeletedAcls,
  deleteAcls,
  describeAcls,
  warnOfAclNames,
} from '../../admin/acls.ts';
import {
  type BrokerVersions,
  type ClusterDescription,
  describeCluster,
  describeLogDirectories,
  describeVersions,
  type LogDirectory,
  type LogDirectorySettings,
  moveReplicas,
  type ReplicaMove,
} from '../../admin/brokers.ts';
import {
  alterConfigs,
  type ConfigChange,
  type ConfigDescription,
  type ConfigResource,
  type ConfigsRequest,
  type DescribeConfigsSettings,
  describeConfigs,
  listConfigResources,
  type ResourceType,
} from '../../admin/configs.ts';
import {
  createDelegationToken,
  type DelegationToken,
  expireDelegationToken,
  listDelegationTokens,
  type NewDelegationToken,
  renewDelegationToken,
} from '../../admin/delegation-tokens.ts';
import { describeGroup, type GroupDescription } from '../../admin/describe-groups.ts';
import { describeFeatures, type Feature, type FeatureUpdate, updateFeatures } from '../../admin/features.ts';
import { type DescribedGroup, type GroupLagSettings, groupLag, type PartitionLag } from '../../admin/group-lag.ts';
import {
  commitGroupOffsets,
  deleteGroupOffsets,
  deleteGroups,
  type GroupOffset,
  groupOffsets,
  type ListedGroup,
  type ListGroupsSettings,
  listGroups,
  type NewGroupOffset,
} from '../../admin/groups.ts';
import type {
  MirrorAdmin,
  MirrorChange,
  MirrorDescription,
  MirrorPlan,
  MirrorPromotionOptions,
  MirrorSummary,
  MirrorSwitch,
  MirrorSwitchOptions,
  MirrorVerification,
  MirrorVerifyOptions,
  NewMirror,
} from '../../admin/mirror-types.ts';
import {
  alterMirror,
  callMirrors,
  createMirror,
  planMirror,
  runMirrorCutover,
  verifyMirror,
} from '../../admin/mirrors.ts';
import { allOrThrow, type Outcome } from '../../admin/outcome.ts';
import {
  type DeletedRecords,
  type DeleteRecordsRequest,
  deleteRecords,
  describeProducers,
  type EpochEndOffset,
  type LeaderEpochRequest,
  type OffsetResult,
  offsetsForLeaderEpochs,
  type PartitionProducers,
} from '../../admin/partitions.ts';
import type { QuotaSettings } from '../../admin/quota-retries.ts';
import {
  alterQuotas,
  describeQuotas,
  type EntityQuotas,
  type QuotaChange,
  type QuotaEntity,
} from '../../admin/quotas.ts';
import {
  type ElectedLeader,
  type ElectionKind,
  electLeaders,
  type OngoingReassignment,
  ongoingReassignments,
  type Reassignment,
  reassignPartitions,
  unregisterBroker,
} from '../../admin/reassignments.ts';
import {
  createUsers,
  deleteUsers,
  listUsers,
  type NewUser,
  type User,
  type UserCredential,
} from '../../admin/scram-users.ts';
import { deleteShareGroupOffsets, resetShareGroupOffsets } from '../../admin/share-offsets.ts';
import {
  describeTieredStorage,
  type TieredStorageDescription,
  type TieredStorageSettings,
} from '../../admin/tiered-storage.ts';
import {
  type CallSettings,
  type ChangeSettings,
  type CreatedTopic,
  createPartitions,
  createTopics,
  deleteTopics,
  describeTopics,
  listTopics,
  type NewPartitions,
  type NewTopic,
  type TopicCreationSettings,
  type TopicDescription,
} from '../../admin/topics.ts';
import { anObject, checked, oneOf, optional, text, toOffset, toPosition, wholeNumber } from '../../base/arguments.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import { type ListOffsetsSettings, listOffsets } from '../../cluster/list-offsets.ts';
import type { TopicInfo } from '../../cluster/metadata-cache.ts';
import type { OffsetRequest } from '../../cluster/offset-request.ts';
import type { DeadLetterList, ListDeadLettersSettings } from '../../queue/admin/dead-letters.ts';
import type { CreateQueueOptions, QueueDescription } from '../../queue/admin/queues.ts';
import type { RedriveRequest, RedriveResult } from '../../queue/admin/redrive-request.ts';
import * as check from './admin-arguments.ts';
import { cutoverSettings, mirrorChange, newMirror, promotionSettings, verifySettings } from './mirror-arguments.ts';

type TopicChangeSettings = ChangeSettings & QuotaSettings;
type TopicDeletionSettings = CallSettings & QuotaSettings;

/**
 * The admin client, returned by `client.admin()`. Unless noted otherwise, methods that take a list return one
 * `{ ok, error? }` result per element, in the same order.
 */
export class Admin implements MirrorAdmin {
  readonly #cluster: Cluster;

  /** The cluster is shared and stays open. */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Creates topics. If the broker rejects one topic, the others are still created.
   *
   * @example
   * ```ts
   * for (const topic of await admin.createTopics([{ name: 'orders' }, { name: 'payments' }])) {
   *   if (!topic.ok) console.error(topic.name, topic.error.code);
   * }
   * ```
   */
  async createTopics(topics: readonly NewTopic[], settings?: TopicCreationSettings): Promise<Outcome<CreatedTopic>[]> {
    checked('topics', topics, check.newTopics);
    return createTopics(this.#cluster, topics, check.topicCreationSettings(settings));
  }

  /**
   * Creates a single topic. Rejects if the broker returns an error. With `{ ifNotExists: true }`, an existing topic is returned
   * unchanged instead.
   *
   * @example
   * ```ts
   * await admin.createTopic({ name: 'prices', partitions: 6, configs: { 'cleanup.policy': 'compact' } });
   * ```
   */
  async createTopic(topic: NewTopic, settings?: TopicCreationSettings): Promise<CreatedTopic> {
    checked('topic', topic, check.newTopic);
    return allOrThrow(await this.createTopics([topic], settings))[0]!;
  }

  /** Deletes topics with all their records. */
  async deleteTopics(
    names: readonly string[],
    settings?: TopicDeletionSettings,
  ): Promise<Outcome<{ readonly name: string }>[]> {
    return deleteTopics(this.#cluster, checked('names', names, check.names), check.topicDeletionSettings(settings));
  }

  /**
   * Deletes a single topic and all its records. Rejects if the broker returns an error.
   *
   * @example
   * ```ts
   * await admin.deleteTopic('orders');
   * ```
   */
  async deleteTopic(name: string, settings?: TopicDeletionSettings): Promise<void> {
    allOrThrow(await this.deleteTopics([checked('name', name, text)], settings));
  }

  /**
   * Adds partitions to topics. `count` is the new total.
   *
   * @example
   * ```ts
   * const outcomes = await admin.createPartitions([{ name: 'orders', count: 12 }]);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async createPartitions(
    topics: readonly NewPartitions[],
    settings?: TopicChangeSettings,
  ): Promise<Outcome<{ readonly name: string }>[]> {
    checked('topics', topics, check.newPartitions);
    return createPartitions(this.#cluster, topics, check.topicChangeSettings(settings));
  }

  /**
   * Lists the topics this client is authorized to describe, sorted by name.
   *
   * @example
   * ```ts
   * const names = (await admin.listTopics()).map(({ name }) => name);
   * ```
   */
  async listTopics(settings?: CallSettings): Promise<TopicInfo[]> {
    return listTopics(this.#cluster, check.callSettings(settings));
  }

  /**
   * Describes each topic's partitions, including leaders and replicas.
   *
   * @example
   * ```ts
   * const [orders] = await admin.describeTopics(['orders']);
   * if (orders?.ok) console.table(orders.partitions);
   * ```
   */
  async describeTopics(names: readonly string[], settings?: CallSettings): Promise<Outcome<TopicDescription>[]> {
    return describeTopics(this.#cluster, checked('names', names, check.names), check.callSettings(settings));
  }

  /**
   * Returns topic, broker or group configs. Use `options` to select configs by name. Default: all.
   *
   * @example
   * ```ts
   * const [orders] = await admin.describeConfigs([{ type: 'topic', name: 'orders', options: ['retention.ms'] }]);
   * if (orders?.ok) console.log(orders.entries[0]?.value);
   * ```
   */
  async describeConfigs(
    resources: readonly ConfigsRequest[],
    settings?: DescribeConfigsSettings,
  ): Promise<Outcome<ConfigDescription>[]> {
    checked('resources', resources, check.configResources);
    return describeConfigs(this.#cluster, resources, check.describeConfigsSettings(settings));
  }

  /**
   * Updates configs incrementally, leaving unspecified configs unchanged.
   *
   * @example
   * ```ts
   * const outcomes = await admin.alterConfigs([{ type: 'topic', name: 'orders', set: { 'retention.ms': '-1' } }]);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async alterConfigs(changes: readonly ConfigChange[], settings?: ChangeSettings): Promise<Outcome<ConfigResource>[]> {
    checked('changes', changes, check.configChanges);
    return alterConfigs(this.#cluster, changes, check.changeSettings(settings));
  }

  /** Lists the resources that have their own configs. Omitting `types` requires Kafka 4.1 or later. */
  async listConfigResources(types?: readonly ResourceType[], settings?: CallSettings): Promise<ConfigResource[]> {
    checked('types', types, check.resourceTypes);
    return listConfigResources(this.#cluster, types ?? undefined, check.callSettings(settings));
  }

  /**
   * Returns the cluster ID and brokers.
   *
   * @example
   * ```ts
   * const { brokers } = await admin.describeCluster();
   * ```
   */
  async describeCluster(settings?: CallSettings): Promise<ClusterDescription> {
    return describeCluster(this.#cluster, check.callSettings(settings));
  }

  /** The API versions and features that each broker supports. */
  async describeVersions(settings?: CallSettings): Promise<BrokerVersions[]> {
    return describeVersions(this.#cluster, check.callSettings(settings));
  }

  /** Describes the brokers' log directories and the replicas they contain. */
  async describeLogDirectories(settings?: LogDirectorySettings): Promise<Outcome<LogDirectory>[]> {
    return describeLogDirectories(this.#cluster, check.logDirectorySettings(settings));
  }

  /**
   * Starts moving replicas between log directories on the same broker. Use `describeLogDirectories` to track progress.
   */
  async moveReplicas(moves: readonly ReplicaMove[], settings?: CallSettings): Promise<Outcome<ReplicaMove>[]> {
    return moveReplicas(this.#cluster, checked('moves', moves, check.replicaMoves), check.callSettings(settings));
  }

  /** Starts or cancels partition reassignments. Use `ongoingReassignments` to track progress. */
  async reassignPartitions(
    partitions: readonly Reassignment[],
    settings?: CallSettings,
  ): Promise<Outcome<TopicPartition>[]> {
    checked('partitions', partitions, check.reassignments);
    return reassignPartitions(this.#cluster, partitions, check.callSettings(settings));
  }

  /** Lists the reassignments in progress. Default: all partitions. */
  async ongoingReassignments(
    partitions?: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<OngoingReassignment[]> {
    return ongoingReassignments(this.#cluster, somePartitions(partitions), check.callSettings(settings));
  }

  /** Elects partition leaders. Default: all partitions that need an election. */
  async electLeaders(
    kind: ElectionKind,
    partitions?: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<Outcome<ElectedLeader>[]> {
    checked('kind', kind, oneOf('preferred', 'unclean'));
    return electLeaders(this.#cluster, kind, somePartitions(partitions), check.callSettings(settings));
  }

  /** Returns the cluster's feature levels, such as `metadata.version`. */
  async describeFeatures(settings?: CallSettings): Promise<Feature[]> {
    return describeFeatures(this.#cluster, check.callSettings(settings));
  }

  /** Updates feature levels atomically. */
  async updateFeatures(updates: readonly FeatureUpdate[], settings?: ChangeSettings): Promise<void> {
    checked('updates', updates, check.featureUpdates);
    return updateFeatures(this.#cluster, updates, check.changeSettings(settings));
  }

  /** The quotas of all entities that contain the given names. Default: all entities. */
  async describeQuotas(entity?: QuotaEntity, settings?: CallSettings): Promise<EntityQuotas[]> {
    const filter = checked('entity', entity, optional(check.quotaEntity)) ?? undefined;
    return describeQuotas(this.#cluster, filter, check.callSettings(settings));
  }

  /**
   * Sets or removes quotas of users, client IDs or addresses.
   *
   * @example
   * ```ts
   * const outcomes = await admin.alterQuotas([{ entity: { user: 'shop' }, set: { producer_byte_rate: 1_000_000 } }]);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async alterQuotas(
    changes: readonly QuotaChange[],
    settings?: ChangeSettings,
  ): Promise<Outcome<{ readonly entity: QuotaEntity }>[]> {
    return alterQuotas(this.#cluster, checked('changes', changes, check.quotaChanges), check.changeSettings(settings));
  }

  /** Unregisters a decommissioned broker. */
  async unregisterBroker(id: BrokerId, settings?: CallSettings): Promise<void> {
    return unregisterBroker(this.#cluster, checked('id', id, wholeNumber(0)), check.callSettings(settings));
  }

  /** Creates a delegation token, which lets applications authenticate on behalf of a user for a limited time. */
  async createDelegationToken(token?: NewDelegationToken, settings?: CallSettings): Promise<DelegationToken> {
    checked('token', token, check.newDelegationToken);
    return createDelegationToken(this.#cluster, token ?? undefined, check.callSettings(settings));
  }

  /** Lists delegation tokens. `owners` are principals such as `User:alice`. Default: all tokens that this client may see. */
  async listDelegationTokens(owners?: readonly string[], settings?: CallSettings): Promise<DelegationToken[]> {
    checked('owners', owners, optional(check.principals));
    return listDelegationTokens(this.#cluster, owners ?? undefined, check.callSettings(settings));
  }

  /** Renews a token and returns its new expiry time. The renewal period defaults to the broker setting. */
  async renewDelegationToken(hmac: string, periodMs?: number, settings?: CallSettings): Promise<Timestamp> {
    checked('hmac', hmac, text);
    checked('periodMs', periodMs, optional(wholeNumber(0)));
    return renewDelegationToken(this.#cluster, hmac, periodMs ?? undefined, check.callSettings(settings));
  }

  /**
   * Sets a token to expire after the given period and returns the expiry time. If the period is omitted, the token is
   * deleted immediately.
   */
  async expireDelegationToken(hmac: string, periodMs?: number, settings?: CallSettings): Promise<Timestamp> {
    checked('hmac', hmac, text);
    checked('periodMs', periodMs, optional(wholeNumber(0)));
    return expireDelegationToken(this.#cluster, hmac, periodMs ?? undefined, check.callSettings(settings));
  }

  /**
   * Lists the groups that this client may describe.
   *
   * @example
   * ```ts
   * const ids = (await admin.listGroups()).map(({ id }) => id);
   * ```
   */
  async listGroups(settings?: ListGroupsSettings): Promise<ListedGroup[]> {
    return listGroups(this.#cluster, check.listGroupsSettings(settings));
  }

  /**
   * Returns a group's state and members. Rejects with GROUP_ID_NOT_FOUND if the group does not exist.
   *
   * @example
   * ```ts
   * const { state, members } = await admin.describeGroup('billing');
   * ```
   */
  async describeGroup(id: string, settings?: CallSettings): Promise<GroupDescription> {
    return describeGroup(this.#cluster, checked('id', id, text), check.callSettings(settings));
  }

  /**
   * Deletes empty groups and their committed offsets.
   *
   * @example
   * ```ts
   * const outcomes = await admin.deleteGroups(['billing']);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async deleteGroups(ids: readonly string[], settings?: CallSettings): Promise<Outcome<{ readonly id: string }>[]> {
    return deleteGroups(this.#cluster, checked('ids', ids, check.names), check.callSettings(settings));
  }

  /** Deletes committed offsets of topics that no member of the group subscribes to. */
  async deleteGroupOffsets(
    id: string,
    partitions: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<Outcome<TopicPartition>[]> {
    checked('id', id, text);
    checked('partitions', partitions, check.topicPartitions);
    return deleteGroupOffsets(this.#cluster, id, partitions, check.callSettings(settings));
  }

  /**
   * Looks up the earliest or latest offset, or the first offset at or after a timestamp. Rejects if any lookup fails.
   *
   * @example
   * ```ts
   * const [end] = await admin.listOffsets([{ topic: 'orders', partition: 0, at: 'latest' }]);
   * console.log(end?.offset);
   * ```
   */
  async listOffsets(requests: readonly OffsetRequest[], settings?: ListOffsetsSettings): Promise<OffsetResult[]> {
    checked('requests', requests, check.offsetRequests);
    const found = await listOffsets(this.#cluster, requests, check.listOffsetsSettings(settings));
    return found.map((each) => ({ ...each, offset: BigInt(each.offset) }));
  }

  /**
   * Deletes the records before an offset. They cannot be restored.
   *
   * @example
   * ```ts
   * const outcomes = await admin.deleteRecords([{ topic: 'orders', partition: 0, before: 1000n }]);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async deleteRecords(
    requests: readonly DeleteRecordsRequest[],
    settings?: CallSettings,
  ): Promise<Outcome<DeletedRecords>[]> {
    checked('requests', requests, check.deleteRecordsRequests);
    const inner = requests.map(({ before, ...partition }, index) => ({
      ...partition,
      before: before === 'latest' ? before : toOffset(`requests[${index}].before`, before),
    }));
    return deleteRecords(this.#cluster, inner, check.callSettings(settings));
  }

  /** Describes the idempotent and transactional producers tracked by each partition leader. */
  async describeProducers(
    partitions: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<Outcome<PartitionProducers>[]> {
    checked('partitions', partitions, check.topicPartitions);
    return describeProducers(this.#cluster, partitions, check.callSettings(settings));
  }

  /** Returns the end offset of a leader epoch for each partition. */
  async offsetsForLeaderEpochs(
    partitions: readonly LeaderEpochRequest[],
    settings?: CallSettings,
  ): Promise<Outcome<EpochEndOffset>[]> {
    checked('partitions', partitions, check.leaderEpochs);
    return offsetsForLeaderEpochs(this.#cluster, partitions, check.callSettings(settings));
  }

  /**
   * Returns a group's committed offsets.
   *
   * @example
   * ```ts
   * for (const { topic, partition, offset } of await admin.groupOffsets('billing')) {
   *   console.log(topic, partition, offset);
   * }
   * ```
   */
  async groupOffsets(id: string, settings?: CallSettings): Promise<GroupOffset[]> {
    return groupOffsets(this.#cluster, checked('id', id, text), check.callSettings(settings));
  }

  /**
   * Commits offsets for a group. The group must have no active members.
   *
   * @example
   * ```ts
   * const outcomes = await admin.commitGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 0n }]);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async commitGroupOffsets(
    id: string,
    offsets: readonly NewGroupOffset[],
    settings?: CallSettings,
  ): Promise<Outcome<TopicPartition>[]> {
    checked('id', id, text);
    checked('offsets', offsets, check.newGroupOffsets);
    const inner = offsets.map((each, index) => ({
      ...each,
      offset: toPosition(`offsets[${index}].offset`, each.offset),
    }));
    return commitGroupOffsets(this.#cluster, id, inner, check.callSettings(settings));
  }

  /**
   * The ACLs that match the filter. Default: all.
   *
   * @example
   * ```ts
   * console.table(await admin.describeAcls({ principal: 'User:shop' }));
   * ```
   */
  async describeAcls(filter?: AclFilter, settings?: CallSettings): Promise<Acl[]> {
    checked('filter', filter, optional(check.aclFilter));
    return describeAcls(this.#cluster, filter ?? {}, check.callSettings(settings));
  }

  /**
   * Adds rules that allow or deny an operation.
   *
   * @example
   * ```ts
   * const outcomes = await admin.createAcls([
   *   {
   *     principal: 'User:shop',
   *     host: '*',
   *     permission: 'allow',
   *     operation: 'write',
   *     resourceType: 'topic',
   *     resourceName: 'orders',
   *     patternType: 'literal',
   *   },
   * ]);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async createAcls(acls: readonly Acl[], settings?: CallSettings): Promise<Outcome<Acl>[]> {
    warnOfAclNames(checked('acls', acls, check.acls), this.#cluster.log);
    return createAcls(this.#cluster, acls, check.callSettings(settings));
  }

  /** Deletes all ACLs that match one of the filters. An empty filter matches all. */
  async deleteAcls(filters: readonly AclFilter[], settings?: CallSettings): Promise<Outcome<DeletedAcls>[]> {
    return deleteAcls(this.#cluster, checked('filters', filters, check.aclFilters), check.callSettings(settings));
  }

  /** Lists SCRAM users. A user with credentials for both mechanisms is listed twice. */
  async listUsers(settings?: CallSettings): Promise<User[]> {
    return listUsers(this.#cluster, check.callSettings(settings));
  }

  /**
   * Creates SCRAM users or changes their passwords. Passwords never leave the client.
   *
   * @example
   * ```ts
   * const outcomes = await admin.createUsers([{ name: 'shop', password: process.env.SHOP_PASSWORD! }]);
   * for (const each of outcomes) if (!each.ok) throw each.error;
   * ```
   */
  async createUsers(users: readonly NewUser[], settings?: CallSettings): Promise<Outcome<Required<UserCredential>>[]> {
    return createUsers(this.#cluster, checked('users', users, check.newUsers), check.callSettings(settings));
  }

  /** Deletes users' SCRAM credentials. Their ACLs are kept. */
  async deleteUsers(
    users: readonly UserCredential[],
    settings?: CallSettings,
  ): Promise<Outcome<Required<UserCredential>>[]> {
    return deleteUsers(this.#cluster, checked('users', users, check.users), check.callSettings(settings));
  }

  /** Returns the local size, remote size and upload backlog of tiered partitions. */
  async describeTieredStorage(settings?: TieredStorageSettings): Promise<TieredStorageDescription> {
    return describeTieredStorage(this.#cluster, check.logDirectorySettings(settings));
  }

  /**
   * Creates a queue with its share group and dead-letter topic, converts an existing topic to a queue, or updates a
   * queue's options. Requires a Sluice broker.
   *
   * @example
   * ```ts
   * await admin.createQueue('emails', { attempts: 10 });
   * ```
   */
  async createQueue(name: string, options: CreateQueueOptions = {}): Promise<void> {
    checked('name', name, text);
    checked('options', options, anObject);
    return (await import('../../queue/queue-setup.ts')).createQueue(this.#cluster, name, options);
  }

  /**
   * The jobs, workers and latest failures of a share group. Partitions that are unavailable get an `error`.
   *
   * @example
   * ```ts
   * const { partitions } = await admin.describeQueue('emails');
   * ```
   */
  async describeQueue(id: string, settings?: CallSettings): Promise<QueueDescription> {
    const { describeQueue } = await import('../../queue/admin/queues.ts');
    return describeQueue(this.#cluster, checked('id', id, text), check.callSettings(settings));
  }

  /** The newest dead letters of a queue, share group or consumer group. */
  async listDeadLetters(id: string, settings?: ListDeadLettersSettings): Promise<DeadLetterList> {
    const { listDeadLetters } = await import('../../queue/admin/dead-letters.ts');
    return listDeadLetters(this.#cluster, checked('id', id, text), check.listDeadLettersSettings(settings));
  }

  /** Resets the start offsets of an empty share group, discarding the completion state of any later records. */
  async resetShareGroupOffsets(
    id: string,
    offsets: readonly Omit<NewGroupOffset, 'metadata'>[],
    settings?: CallSettings,
  ): Promise<Outcome<TopicPartition>[]> {
    checked('id', id, text);
    checked('offsets', offsets, check.newGroupOffsets);
    const inner = offsets.map((each, index) => ({
      ...each,
      offset: toOffset(`offsets[${index}].offset`, each.offset),
    }));
    return resetShareGroupOffsets(this.#cluster, id, inner, check.callSettings(settings));
  }

  /** Deletes an empty share group's offsets for the given topics. */
  async deleteShareGroupOffsets(
    id: string,
    topics: readonly string[],
    settings?: CallSettings,
  ): Promise<Outcome<{ readonly name: string }>[]> {
    checked('id', id, text);
    checked('topics', topics, check.names);
    return deleteShareGroupOffsets(this.#cluster, id, topics, check.callSettings(settings));
  }

  /**
   * Resends a group's dead letters to their original topics. Each call resumes where the previous call stopped. With
   * `skip`, marks dead letters as handled without sending them.
   *
   * @example
   * ```ts
   * const { sent, skipped } = await admin.redriveDeadLetters({ group: 'emails' });
   * ```
   */
  async redriveDeadLetters(request: RedriveRequest): Promise<RedriveResult> {
    const { redriveDeadLetters } = await import('../../queue/admin/redrive.ts');
    return redriveDeadLetters(this.#cluster, checked('request', request, check.redriveRequest));
  }

  /**
   * Returns consumer lag per partition, given a group ID or description. Waits for leaderless partitions unless you
   * pass `{ partial: true }`.
   *
   * @example
   * ```ts
   * for (const { topic, partition, lag } of await admin.groupLag('billing')) {
   *   console.log(topic, partition, lag ?? 'unknown');
   * }
   * ```
   */
  async groupLag(group: string | DescribedGroup, settings?: GroupLagSettings): Promise<PartitionLag[]> {
    checked('group', group, check.group);
    const given = check.groupLagSettings(settings);
    const described = typeof group === 'string' ? await this.describeGroup(group, { signal: given.signal }) : group;
    return groupLag(this.#cluster, described, given);
  }

  async planMirror(mirror: NewMirror, settings?: CallSettings): Promise<MirrorPlan> {
    return planMirror(this.#cluster, checked('mirror', mirror, newMirror), check.callSettings(settings));
  }

  async createMirror(mirror: NewMirror, settings?: CallSettings): Promise<MirrorPlan> {
    return createMirror(this.#cluster, checked('mirror', mirror, newMirror), check.callSettings(settings));
  }

  async listMirrors(settings?: CallSettings): Promise<MirrorSummary[]> {
    return callMirrors(this.#cluster, 'list', null, check.callSettings(settings));
  }

  async describeMirror(name: string, settings?: CallSettings): Promise<MirrorDescription> {
    return callMirrors(this.#cluster, 'describe', { name: checked('name', name, text) }, check.callSettings(settings));
  }

  async alterMirror(name: string, change: MirrorChange, settings?: CallSettings): Promise<void> {
    checked('name', name, text);
    checked('change', change, mirrorChange);
    await alterMirror(this.#cluster, name, change, check.callSettings(settings));
  }

  async pauseMirror(name: string, settings?: CallSettings): Promise<void> {
    await callMirrors(this.#cluster, 'pause', { name: checked('name', name, text) }, check.callSettings(settings));
  }

  async resumeMirror(name: string, settings?: CallSettings): Promise<void> {
    await callMirrors(this.#cluster, 'resume', { name: checked('name', name, text) }, check.callSettings(settings));
  }

  async verifyMirror(name: string, settings?: MirrorVerifyOptions & CallSettings): Promise<MirrorVerification> {
    return verifyMirror(this.#cluster, checked('name', name, text), verifySettings(settings));
  }

  async promoteMirror(name: string, settings?: MirrorPromotionOptions & CallSettings): Promise<MirrorSwitch> {
    return runMirrorCutover(this.#cluster, 'promote', checked('name', name, text), promotionSettings(settings));
  }

  async failOverMirror(name: string, settings?: MirrorSwitchOptions & CallSettings): Promise<MirrorSwitch> {
    return runMirrorCutover(this.#cluster, 'failover', checked('name', name, text), cutoverSettings(settings));
  }

  async deleteMirror(name: string, settings?: CallSettings): Promise<void> {
    await callMirrors(this.#cluster, 'delete', { name: checked('name', name, text) }, check.callSettings(settings));
  }
}

function somePartitions(partitions: readonly TopicPartition[] | undefined): readonly TopicPartition[] | undefined {
  return checked('partitions', partitions, optional(check.topicPartitions)) ?? undefined;
}
