/** Administration as programs use it, with checked arguments and `bigint` offsets. `admin/admin.ts` does the work. */
import type { BrokerId, Timestamp, TopicPartition } from '../../base/units.ts';
import type { Acl, AclFilter, DeletedAcls } from '../admin/acls.ts';
import { Admin } from '../admin/admin.ts';
import type { ClusterDescription, LogDirectory, LogDirectorySettings, ReplicaMove } from '../admin/brokers.ts';
import type {
  ConfigChange,
  ConfigDescription,
  ConfigResource,
  ConfigsRequest,
  DescribeConfigsSettings,
  ResourceType,
} from '../admin/configs.ts';
import type { DelegationToken, NewDelegationToken } from '../admin/delegation-tokens.ts';
import type { GroupDescription } from '../admin/describe-groups.ts';
import type { Feature, FeatureUpdate } from '../admin/features.ts';
import type { DescribedGroup } from '../admin/group-lag.ts';
import type { ListedGroup, ListGroupsSettings } from '../admin/groups.ts';
import type { Outcome } from '../admin/outcome.ts';
import type { LeaderEpochRequest } from '../admin/partitions.ts';
import type { QuotaSettings } from '../admin/quota-retries.ts';
import type { EntityQuotas, QuotaChange, QuotaEntity } from '../admin/quotas.ts';
import type { ElectedLeader, ElectionKind, OngoingReassignment, Reassignment } from '../admin/reassignments.ts';
import type { NewUser, User, UserCredential } from '../admin/scram-users.ts';
import type {
  CallSettings,
  ChangeSettings,
  CreatedTopic,
  NewPartitions,
  NewTopic,
  TopicDescription,
} from '../admin/topics.ts';
import { checked, oneOf, optional, text, wholeNumber } from '../arguments.ts';
import type { Cluster } from '../cluster.ts';
import type { ListOffsetsSettings } from '../list-offsets.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import type { OffsetRequest } from '../offset-request.ts';
import * as check from './admin-arguments.ts';
import type {
  BrokerVersions,
  DeletedRecords,
  DeleteRecordsRequest,
  EpochEndOffset,
  GroupOffset,
  NewGroupOffset,
  OffsetResult,
  PartitionLag,
  PartitionProducers,
} from './admin-results.ts';
import { toOffset, toPosition } from './offsets.ts';

function callSettings(settings: CallSettings | undefined): CallSettings {
  return checked('settings', settings, check.callSettings) ?? {};
}

function changeSettings(settings: ChangeSettings | undefined): ChangeSettings {
  return checked('settings', settings, check.changeSettings) ?? {};
}

type TopicChangeSettings = ChangeSettings & QuotaSettings;
type TopicDeletionSettings = CallSettings & QuotaSettings;

function topicChangeSettings(settings: TopicChangeSettings | undefined): TopicChangeSettings {
  return checked('settings', settings, check.topicChangeSettings) ?? {};
}

function topicDeletionSettings(settings: TopicDeletionSettings | undefined): TopicDeletionSettings {
  return checked('settings', settings, check.topicDeletionSettings) ?? {};
}

/** Methods that take a list return one outcome for each element, in the same order, unless they say otherwise. */
export class ClientAdmin {
  readonly #admin: Admin;

  constructor(cluster: Cluster) {
    this.#admin = new Admin(cluster);
  }

  async createTopics(topics: readonly NewTopic[], settings?: TopicChangeSettings): Promise<Outcome<CreatedTopic>[]> {
    checked('topics', topics, check.newTopics);
    return this.#admin.createTopics(topics, topicChangeSettings(settings));
  }

  /** Rejects if the broker refuses the topic. */
  async createTopic(topic: NewTopic, settings?: TopicChangeSettings): Promise<CreatedTopic> {
    return this.#admin.createTopic(checked('topic', topic, check.newTopic), topicChangeSettings(settings));
  }

  async deleteTopics(
    names: readonly string[],
    settings?: TopicDeletionSettings,
  ): Promise<Outcome<{ readonly name: string }>[]> {
    return this.#admin.deleteTopics(checked('names', names, check.names), topicDeletionSettings(settings));
  }

  /** Rejects if the broker refuses to delete the topic. */
  async deleteTopic(name: string, settings?: TopicDeletionSettings): Promise<void> {
    return this.#admin.deleteTopic(checked('name', name, text), topicDeletionSettings(settings));
  }

  /** Adds partitions to topics. */
  async createPartitions(
    topics: readonly NewPartitions[],
    settings?: TopicChangeSettings,
  ): Promise<Outcome<{ readonly name: string }>[]> {
    return this.#admin.createPartitions(checked('topics', topics, check.newPartitions), topicChangeSettings(settings));
  }

  /** All topics that this client may describe, by name. */
  async listTopics(settings?: CallSettings): Promise<TopicInfo[]> {
    return this.#admin.listTopics(callSettings(settings));
  }

  async describeTopics(names: readonly string[], settings?: CallSettings): Promise<Outcome<TopicDescription>[]> {
    return this.#admin.describeTopics(checked('names', names, check.names), callSettings(settings));
  }

  /** `options` names the configs to return. Default: all. */
  async describeConfigs(
    resources: readonly ConfigsRequest[],
    settings?: DescribeConfigsSettings,
  ): Promise<Outcome<ConfigDescription>[]> {
    checked('resources', resources, check.configResources);
    return this.#admin.describeConfigs(resources, checked('settings', settings, check.describeConfigsSettings) ?? {});
  }

  /** Changes single configs and leaves the others. */
  async alterConfigs(changes: readonly ConfigChange[], settings?: ChangeSettings): Promise<Outcome<ConfigResource>[]> {
    return this.#admin.alterConfigs(checked('changes', changes, check.configChanges), changeSettings(settings));
  }

  /** Lists the resources that have configs of their own. Without types it needs brokers of Kafka 4.1 or later. */
  async listConfigResources(types?: readonly ResourceType[], settings?: CallSettings): Promise<ConfigResource[]> {
    return this.#admin.listConfigResources(
      checked('types', types, check.resourceTypes) ?? undefined,
      callSettings(settings),
    );
  }

  async describeCluster(settings?: CallSettings): Promise<ClusterDescription> {
    return this.#admin.describeCluster(callSettings(settings));
  }

  /** The API versions and features that each broker supports. */
  async describeVersions(settings?: CallSettings): Promise<BrokerVersions[]> {
    const found = await this.#admin.describeVersions(callSettings(settings));
    return found.map(({ broker, versions: { ranges, features, supportedFeatures } }) => ({
      broker: { ...broker },
      versions: {
        ranges: new Map(ranges),
        features: features.map((each) => ({ ...each })),
        supportedFeatures: supportedFeatures.map((each) => ({ ...each })),
      },
    }));
  }

  /** The log directories of brokers with the replicas in them. */
  async describeLogDirectories(settings?: LogDirectorySettings): Promise<Outcome<LogDirectory>[]> {
    return this.#admin.describeLogDirectories(checked('settings', settings, check.logDirectorySettings) ?? {});
  }

  /** Starts to move replicas to other log directories of their brokers. `describeLogDirectories` shows the progress. */
  async moveReplicas(moves: readonly ReplicaMove[], settings?: CallSettings): Promise<Outcome<ReplicaMove>[]> {
    return this.#admin.moveReplicas(checked('moves', moves, check.replicaMoves), callSettings(settings));
  }

  /** Starts to move replicas to other brokers, or cancels that. `ongoingReassignments` shows the progress. */
  async reassignPartitions(
    partitions: readonly Reassignment[],
    settings?: CallSettings,
  ): Promise<Outcome<TopicPartition>[]> {
    checked('partitions', partitions, check.reassignments);
    return this.#admin.reassignPartitions(partitions, callSettings(settings));
  }

  /** Lists the reassignments in progress. Default: all partitions. */
  async ongoingReassignments(
    partitions?: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<OngoingReassignment[]> {
    return this.#admin.ongoingReassignments(somePartitions(partitions), callSettings(settings));
  }

  /** Elects partition leaders. Default: all partitions that need an election. */
  async electLeaders(
    kind: ElectionKind,
    partitions?: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<Outcome<ElectedLeader>[]> {
    checked('kind', kind, oneOf('preferred', 'unclean'));
    return this.#admin.electLeaders(kind, somePartitions(partitions), callSettings(settings));
  }

  async describeFeatures(settings?: CallSettings): Promise<Feature[]> {
    return this.#admin.describeFeatures(callSettings(settings));
  }

  /** Changes the levels of features. Either all updates apply or none. */
  async updateFeatures(updates: readonly FeatureUpdate[], settings?: ChangeSettings): Promise<void> {
    return this.#admin.updateFeatures(checked('updates', updates, check.featureUpdates), changeSettings(settings));
  }

  /** The quotas of all entities that contain the given names. Default: all entities. */
  async describeQuotas(entity?: QuotaEntity, settings?: CallSettings): Promise<EntityQuotas[]> {
    const filter = checked('entity', entity, optional(check.quotaEntity)) ?? undefined;
    return this.#admin.describeQuotas(filter, callSettings(settings));
  }

  async alterQuotas(
    changes: readonly QuotaChange[],
    settings?: ChangeSettings,
  ): Promise<Outcome<{ readonly entity: QuotaEntity }>[]> {
    return this.#admin.alterQuotas(checked('changes', changes, check.quotaChanges), changeSettings(settings));
  }

  /** Removes the registration of a broker that will not come back. */
  async unregisterBroker(id: BrokerId, settings?: CallSettings): Promise<void> {
    return this.#admin.unregisterBroker(checked('id', id, wholeNumber(0)), callSettings(settings));
  }

  /** Creates a token with which programs log in for a user for a limited time. */
  async createDelegationToken(token?: NewDelegationToken, settings?: CallSettings): Promise<DelegationToken> {
    checked('token', token, check.newDelegationToken);
    return this.#admin.createDelegationToken(token ?? undefined, callSettings(settings));
  }

  /** `owners` are principals such as `User:alice`. Default: all tokens that this client may see. */
  async listDelegationTokens(owners?: readonly string[], settings?: CallSettings): Promise<DelegationToken[]> {
    checked('owners', owners, optional(check.principals));
    return this.#admin.listDelegationTokens(owners ?? undefined, callSettings(settings));
  }

  /** Returns the new expiry time of the token. Default period: that of the brokers. */
  async renewDelegationToken(hmac: string, periodMs?: number, settings?: CallSettings): Promise<Timestamp> {
    checked('hmac', hmac, text);
    checked('periodMs', periodMs, optional(wholeNumber(0)));
    return this.#admin.renewDelegationToken(hmac, periodMs ?? undefined, callSettings(settings));
  }

  /** Returns the new expiry time of the token. Without a period, deletes the token at once. */
  async expireDelegationToken(hmac: string, periodMs?: number, settings?: CallSettings): Promise<Timestamp> {
    checked('hmac', hmac, text);
    checked('periodMs', periodMs, optional(wholeNumber(0)));
    return this.#admin.expireDelegationToken(hmac, periodMs ?? undefined, callSettings(settings));
  }

  async listGroups(settings?: ListGroupsSettings): Promise<ListedGroup[]> {
    return this.#admin.listGroups(checked('settings', settings, check.listGroupsSettings) ?? {});
  }

  /** Rejects with GROUP_ID_NOT_FOUND if there is no such group. */
  async describeGroup(id: string, settings?: CallSettings): Promise<GroupDescription> {
    return this.#admin.describeGroup(checked('id', id, text), callSettings(settings));
  }

  /** Deletes groups without members, with their committed offsets. */
  async deleteGroups(ids: readonly string[], settings?: CallSettings): Promise<Outcome<{ readonly id: string }>[]> {
    return this.#admin.deleteGroups(checked('ids', ids, check.names), callSettings(settings));
  }

  /** Deletes committed offsets of topics that no member of the group subscribes to. */
  async deleteGroupOffsets(
    id: string,
    partitions: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<Outcome<TopicPartition>[]> {
    checked('id', id, text);
    checked('partitions', partitions, check.topicPartitions);
    return this.#admin.deleteGroupOffsets(id, partitions, callSettings(settings));
  }

  /** Finds the ends of logs, or the first record at or after a time. Rejects if one of the requests fails. */
  async listOffsets(requests: readonly OffsetRequest[], settings?: ListOffsetsSettings): Promise<OffsetResult[]> {
    checked('requests', requests, check.offsetRequests);
    const found = await this.#admin.listOffsets(
      requests,
      checked('settings', settings, check.listOffsetsSettings) ?? {},
    );
    return found.map((each) => ({ ...each, offset: BigInt(each.offset) }));
  }

  /** Deletes the records before an offset. They cannot be restored. */
  async deleteRecords(
    requests: readonly DeleteRecordsRequest[],
    settings?: CallSettings,
  ): Promise<Outcome<DeletedRecords>[]> {
    checked('requests', requests, check.deleteRecordsRequests);
    const inner = requests.map(({ before, ...partition }, index) => ({
      ...partition,
      before: before === 'latest' ? before : toOffset(`requests[${index}].before`, before),
    }));
    const outcomes = await this.#admin.deleteRecords(inner, callSettings(settings));
    return mapped(outcomes, (each) => ({ ...each, start: BigInt(each.start) }));
  }

  /** The idempotent and transactional producers that the leader of each partition remembers. */
  async describeProducers(
    partitions: readonly TopicPartition[],
    settings?: CallSettings,
  ): Promise<Outcome<PartitionProducers>[]> {
    checked('partitions', partitions, check.topicPartitions);
    return mapped(
      await this.#admin.describeProducers(partitions, callSettings(settings)),
      ({ producers, ...partition }) => ({
        ...partition,
        producers: producers.map((each) => ({ ...each, transactionStart: BigInt(each.transactionStart) })),
      }),
    );
  }

  /** Where the records of a leader epoch end in each partition. */
  async offsetsForLeaderEpochs(
    partitions: readonly LeaderEpochRequest[],
    settings?: CallSettings,
  ): Promise<Outcome<EpochEndOffset>[]> {
    checked('partitions', partitions, check.leaderEpochs);
    const outcomes = await this.#admin.offsetsForLeaderEpochs(partitions, callSettings(settings));
    return mapped(outcomes, (each) => ({ ...each, endOffset: BigInt(each.endOffset) }));
  }

  /** All committed offsets of a group. */
  async groupOffsets(id: string, settings?: CallSettings): Promise<GroupOffset[]> {
    const found = await this.#admin.groupOffsets(checked('id', id, text), callSettings(settings));
    return found.map((each) => ({ ...each, offset: BigInt(each.offset) }));
  }

  /** Commits offsets for a group without members. */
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
    return this.#admin.commitGroupOffsets(id, inner, callSettings(settings));
  }

  /** Default: all ACLs. */
  async describeAcls(filter?: AclFilter, settings?: CallSettings): Promise<Acl[]> {
    return this.#admin.describeAcls(checked('filter', filter, optional(check.aclFilter)) ?? {}, callSettings(settings));
  }

  async createAcls(acls: readonly Acl[], settings?: CallSettings): Promise<Outcome<Acl>[]> {
    return this.#admin.createAcls(checked('acls', acls, check.acls), callSettings(settings));
  }

  /** Deletes all ACLs that match one of the filters. An empty filter matches all. */
  async deleteAcls(filters: readonly AclFilter[], settings?: CallSettings): Promise<Outcome<DeletedAcls>[]> {
    return this.#admin.deleteAcls(checked('filters', filters, check.aclFilters), callSettings(settings));
  }

  /** The users that log in with SCRAM. One with passwords for both mechanisms occurs twice. */
  async listUsers(settings?: CallSettings): Promise<User[]> {
    return this.#admin.listUsers(callSettings(settings));
  }

  /** Creates users that log in with SCRAM, or changes their passwords, which never leave the client. */
  async createUsers(users: readonly NewUser[], settings?: CallSettings): Promise<Outcome<Required<UserCredential>>[]> {
    return this.#admin.createUsers(checked('users', users, check.newUsers), callSettings(settings));
  }

  async deleteUsers(
    users: readonly UserCredential[],
    settings?: CallSettings,
  ): Promise<Outcome<Required<UserCredential>>[]> {
    return this.#admin.deleteUsers(checked('users', users, check.users), callSettings(settings));
  }

  /** How far a group is behind in each partition. Accepts the id of the group or its description. */
  async groupLag(group: string | DescribedGroup, settings?: CallSettings): Promise<PartitionLag[]> {
    checked('group', group, check.group);
    const described = typeof group === 'string' ? await this.describeGroup(group, settings) : group;
    const found = await this.#admin.groupLag(described, callSettings(settings));
    const toBigInt = (offset: number | undefined) => (offset === undefined ? undefined : BigInt(offset));
    return found.map((each) => ({ ...each, current: toBigInt(each.current), end: toBigInt(each.end) }));
  }
}

function somePartitions(partitions: readonly TopicPartition[] | undefined): readonly TopicPartition[] | undefined {
  return checked('partitions', partitions, optional(check.topicPartitions)) ?? undefined;
}

function mapped<From, To>(outcomes: readonly Outcome<From>[], map: (value: From) => To): Outcome<To>[] {
  return outcomes.map((each) =>
    each.ok ? { ...map(each), ok: true } : { ...map(each), ok: false, error: each.error },
  );
}
