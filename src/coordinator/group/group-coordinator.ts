/**
 * The group coordinator of this broker. It passes each request to the shard of its group, and answers with an error if
 * this broker does not lead the group's partition. It follows the cluster metadata to load and unload partitions of
 * `__consumer_offsets` and to delete the offsets of deleted topics.
 */
import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/logger.ts';
import { pushAll } from '../../base/push-all.ts';
import type { Random } from '../../base/random.ts';
import type { BrokerId } from '../../base/units.ts';
import { OFFSETS_TOPIC } from '../../controller/topic-names.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../protocol/apis/consumer-group-heartbeat.ts';
import type { HeartbeatRequest, HeartbeatResponse } from '../../protocol/apis/heartbeat.ts';
import type { JoinGroupRequest, JoinGroupResponse } from '../../protocol/apis/join-group.ts';
import type { LeaveGroupResponse } from '../../protocol/apis/leave-group.ts';
import type { ListGroupsResponse } from '../../protocol/apis/list-groups.ts';
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../protocol/apis/offset-commit.ts';
import type { OffsetDeleteRequest, OffsetDeleteResponse } from '../../protocol/apis/offset-delete.ts';
import type { SyncGroupRequest, SyncGroupResponse } from '../../protocol/apis/sync-group.ts';
import { type ErrorCode as Code, ErrorCode } from '../../protocol/error-codes.ts';
import type { TransactionMarker } from '../../records/transaction-marker.ts';
import type { Partition } from '../../replication/partition.ts';
import { CoordinatorRuntime, type RuntimeOptions } from '../runtime/coordinator.ts';
import { partitionOfKey } from '../runtime/partition-of-key.ts';
import type { ClientTransaction, Shard } from '../runtime/shard.ts';
import type { GroupClient } from './classic/context.ts';
import { joinErrorResponse, syncErrorResponse } from './classic/error-responses.ts';
import { joinGroup } from './classic/join.ts';
import { type LeavingMember, leaveGroup } from './classic/leave.ts';
import { heartbeat, syncGroup } from './classic/sync.ts';
import {
  type DeletedGroup,
  type DescribedGroup,
  deleteGroup,
  describeClassicGroup,
  type ListedGroup,
  listGroups,
} from './group-admin.ts';
import { type GroupProgress, groupProgress } from './group-progress.ts';
import { GroupShard } from './group-shard.ts';
import type { ConsumerGroupSettings } from './modern/consumer/context.ts';
import { consumerGroupErrorResponse, type DescribedConsumerGroup } from './modern/consumer/describe.ts';
import { commitErrorResponse, commitOffsets, deleteOffsets } from './offsets/commit.ts';
import { type FetchedGroup, type FetchGroup, fetchErrorResponse, fetchOffsets } from './offsets/fetch.ts';
import { decodeGroupRecord, encodeGroupRecord, type GroupRecord, type GroupResult } from './records.ts';
import type { GroupSettings } from './settings.ts';

export interface GroupCoordinatorOptions
  extends Pick<RuntimeOptions<GroupShard, GroupRecord>, 'codec' | 'loadChunkBytes' | 'commitTimeoutMs'> {
  readonly brokerId: BrokerId;
  readonly settings: () => GroupSettings;
  /** Settings of a consumer group that has these configs of its own. */
  readonly consumerSettings: (own: ReadonlyMap<string, string>) => ConsumerGroupSettings;
  /** Number of partitions that the offsets topic will have; used only until it exists. */
  readonly partitions: () => number;
}

export interface GroupCoordinatorDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly logger: Logger;
  readonly image: () => MetadataImage;
  /** The partition of the offsets topic if this broker hosts it, otherwise an error code. */
  readonly findPartition: (partition: number) => Partition | Code;
}

export class GroupCoordinator {
  readonly #options: GroupCoordinatorOptions;
  readonly #dependencies: GroupCoordinatorDependencies;
  readonly #runtime: CoordinatorRuntime<GroupShard, GroupRecord>;

  constructor(options: GroupCoordinatorOptions, dependencies: GroupCoordinatorDependencies) {
    this.#options = options;
    this.#dependencies = dependencies;
    const { brokerId, codec, loadChunkBytes, commitTimeoutMs, settings, consumerSettings } = options;
    this.#runtime = new CoordinatorRuntime(
      {
        brokerId,
        topic: OFFSETS_TOPIC,
        codec,
        loadChunkBytes,
        commitTimeoutMs,
        format: { encode: encodeGroupRecord, decode: decodeGroupRecord },
        createState: (timers) => new GroupShard({ settings, consumerSettings }, timers, dependencies),
      },
      dependencies,
    );
  }

  /** Loads the partitions of the offsets topic that this broker leads, unless they are loaded already. */
  loadPartitions(): void {
    this.#runtime.followTopic(this.#dependencies.image());
  }

  start(): void {
    this.loadPartitions();
  }

  /** Applies a change of the cluster metadata. Call it after this broker's replicas have applied the change. */
  onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    this.#runtime.onMetadataUpdate(delta, image);
    for (const shard of this.#runtime.shards()) shard.state.onMetadataUpdate(delta, image);
    const deleted = delta.deletedTopics.filter(({ name }) => name !== OFFSETS_TOPIC);
    if (deleted.length === 0) return;
    for (const shard of this.#runtime.shards()) {
      // A shard that is loading rejects this. It keeps the offsets of the deleted topics until they expire normally.
      void shard.write<void>(
        (state) => state.onTopicsDeleted(deleted),
        () => undefined,
      );
    }
  }

  close(): void {
    this.#runtime.close();
  }

  /** The partition of the offsets topic that stores a group. */
  partitionFor(groupId: string): number {
    const topic = this.#dependencies.image().topics.byName.get(OFFSETS_TOPIC);
    return partitionOfKey(groupId, topic?.partitions.length ?? this.#options.partitions());
  }

  #write<Reply>(
    groupId: string,
    operation: (state: GroupShard) => GroupResult<Reply>,
    errorReply: (errorCode: Code) => Reply,
    transaction?: ClientTransaction,
  ): Promise<Reply> {
    const shard = this.#runtime.shard(this.partitionFor(groupId));
    return shard === undefined
      ? Promise.resolve(errorReply(ErrorCode.NOT_COORDINATOR))
      : shard.write(operation, errorReply, transaction);
  }

  joinGroup(request: JoinGroupRequest, client: GroupClient): Promise<JoinGroupResponse> {
    const { groupId, memberId, sessionTimeoutMs } = request;
    const { minSessionTimeoutMs, maxSessionTimeoutMs } = this.#options.settings();
    if (groupId === '') return Promise.resolve(joinErrorResponse(ErrorCode.INVALID_GROUP_ID, memberId));
    if (sessionTimeoutMs < minSessionTimeoutMs || sessionTimeoutMs > maxSessionTimeoutMs) {
      return Promise.resolve(joinErrorResponse(ErrorCode.INVALID_SESSION_TIMEOUT, memberId));
    }
    return new Promise((resolve) => {
      const answer = this.#write<JoinGroupResponse | undefined>(
        groupId,
        (state) => {
          const group = state.consumerGroups.find(groupId);
          if (group !== undefined && !group.isEmpty) return state.consumerGroups.join(group, request, client);
          return { ...joinGroup(state.classicContext, request, client, resolve), reply: undefined };
        },
        (errorCode) => joinErrorResponse(errorCode, ''),
      );
      // The reply is undefined for a classic group, which calls `resolve` when its next generation starts.
      void answer.then((response) => {
        if (response !== undefined) resolve(response);
      });
    });
  }

  syncGroup(request: SyncGroupRequest): Promise<SyncGroupResponse> {
    const { groupId } = request;
    if (groupId === '') return Promise.resolve(syncErrorResponse(ErrorCode.INVALID_GROUP_ID));
    return new Promise((resolve) => {
      const answer = this.#write<SyncGroupResponse | undefined>(
        groupId,
        (state) => {
          const consumers = state.consumerGroups.find(groupId);
          if (consumers !== undefined) return state.consumerGroups.sync(consumers, request);
          const group = state.groups.classic(groupId);
          if (group === undefined || group.isEmpty) {
            return { records: [], reply: syncErrorResponse(ErrorCode.UNKNOWN_MEMBER_ID) };
          }
          return { ...syncGroup(state.classicContext, group, request, resolve), reply: undefined };
        },
        (errorCode) => syncErrorResponse(errorCode),
      );
      // The reply is undefined for a classic group, which calls `resolve` when its leader has sent the assignment.
      void answer.then((response) => {
        if (response !== undefined) resolve(response);
      });
    });
  }

  heartbeat(request: HeartbeatRequest): Promise<HeartbeatResponse> {
    const { groupId } = request;
    if (groupId === '') return Promise.resolve({ errorCode: ErrorCode.INVALID_GROUP_ID });
    return this.#write<HeartbeatResponse>(
      groupId,
      (state) => {
        const consumers = state.consumerGroups.find(groupId);
        if (consumers !== undefined) return state.consumerGroups.classicHeartbeat(consumers, request);
        const group = state.groups.classic(groupId);
        const errorCode =
          group === undefined ? ErrorCode.UNKNOWN_MEMBER_ID : heartbeat(state.classicContext, group, request);
        return { records: [], reply: { errorCode } };
      },
      // While groups are loading no session expires, so the heartbeat can be acknowledged.
      (errorCode) => ({ errorCode: errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.NONE : errorCode }),
    );
  }

  leaveGroup(groupId: string, members: readonly LeavingMember[]): Promise<LeaveGroupResponse> {
    if (groupId === '') return Promise.resolve({ errorCode: ErrorCode.INVALID_GROUP_ID, members: [] });
    return this.#write<LeaveGroupResponse>(
      groupId,
      (state) => {
        const consumers = state.consumerGroups.find(groupId);
        if (consumers !== undefined) return state.consumerGroups.leave(consumers, members);
        const group = state.groups.classic(groupId);
        if (group !== undefined) return leaveGroup(state.classicContext, group, members);
        const answers = members.map(({ memberId, groupInstanceId }) => ({
          memberId,
          groupInstanceId,
          errorCode: ErrorCode.UNKNOWN_MEMBER_ID,
        }));
        return { records: [], reply: { errorCode: ErrorCode.NONE, members: answers } };
      },
      (errorCode) => ({ errorCode, members: [] }),
    );
  }

  consumerGroupHeartbeat(
    request: ConsumerGroupHeartbeatRequest,
    client: GroupClient,
  ): Promise<ConsumerGroupHeartbeatResponse> {
    return this.#write<ConsumerGroupHeartbeatResponse>(
      request.groupId,
      (state) => state.consumerGroups.heartbeat(request, client),
      (errorCode) => ({ errorCode, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }),
    );
  }

  /** Describes groups of the consumer protocol (KIP-848). */
  async describeConsumerGroups(groupIds: readonly string[]): Promise<DescribedConsumerGroup[]> {
    const described = groupIds.map((groupId) =>
      this.#write<DescribedConsumerGroup[]>(
        groupId,
        (state) => ({ records: [], reply: state.consumerGroups.describe([groupId]) }),
        (errorCode) => [consumerGroupErrorResponse(groupId, errorCode)],
      ),
    );
    return (await Promise.all(described)).flat();
  }

  /** Topics must have both their name and their id, whatever the request's version contains. */
  commitOffsets(request: OffsetCommitRequest, apiVersion: number): Promise<OffsetCommitResponse> {
    return this.#write(
      request.groupId,
      (state) => commitOffsets(state.offsetContext, request, { transactional: false, apiVersion }),
      (errorCode) => commitErrorResponse(request, errorCode),
    );
  }

  /** Commits offsets in a transaction (TxnOffsetCommit). They become visible when the transaction commits. */
  commitTransactionalOffsets(
    request: OffsetCommitRequest,
    apiVersion: number,
    transaction: ClientTransaction,
  ): Promise<OffsetCommitResponse> {
    if (request.groupId === '') {
      return Promise.resolve(commitErrorResponse(request, ErrorCode.INVALID_GROUP_ID));
    }
    return this.#write(
      request.groupId,
      (state) => commitOffsets(state.offsetContext, request, { transactional: true, apiVersion }),
      (errorCode) => commitErrorResponse(request, errorCode),
      transaction,
    );
  }

  /** Ends a transaction in a partition of the offsets topic, and applies or drops its offsets. */
  endTransaction(partition: number, marker: TransactionMarker, transactionVersion: number): Promise<Code> {
    const shard = this.#runtime.shard(partition);
    return shard === undefined
      ? Promise.resolve(ErrorCode.NOT_COORDINATOR)
      : shard.endTransaction(marker, transactionVersion);
  }

  /** Topics must have their name, and their id if the request's version contains it. */
  fetchOffsets(request: FetchGroup, options: { readonly requireStable: boolean }): Promise<FetchedGroup> {
    return this.#write<FetchedGroup>(
      request.groupId,
      (state) => ({ records: [], reply: fetchOffsets(state.offsetContext, request, options) }),
      (errorCode) => fetchErrorResponse(request, errorCode),
    );
  }

  deleteOffsets(request: OffsetDeleteRequest): Promise<OffsetDeleteResponse> {
    if (request.groupId === '') return Promise.resolve({ errorCode: ErrorCode.INVALID_GROUP_ID, topics: [] });
    return this.#write<OffsetDeleteResponse>(
      request.groupId,
      (state) => deleteOffsets(state.offsetContext, request),
      (errorCode) => ({ errorCode, topics: [] }),
    );
  }

  /** Lists the groups of this broker. Fails if any shard is still loading. */
  async listGroups(filters: Parameters<typeof listGroups>[1]): Promise<ListGroupsResponse> {
    const answers = await Promise.all(
      [...this.#runtime.shards()].map((shard: Shard<GroupShard, GroupRecord>) =>
        shard.read<ListedGroup[] | Code>(
          (state) => listGroups(state, filters),
          (errorCode) => errorCode,
        ),
      ),
    );
    const groups: ListedGroup[] = [];
    for (const answer of answers) {
      if (typeof answer !== 'number') pushAll(groups, answer);
      else if (answer !== ErrorCode.NOT_COORDINATOR) return { errorCode: answer, groups: [] };
    }
    return { errorCode: ErrorCode.NONE, groups };
  }

  /** The committed offsets of all groups whose coordinator this broker is. Leaves out partitions that are loading. */
  async progress(): Promise<GroupProgress[]> {
    const shards = [...this.#runtime.shards()].map((shard: Shard<GroupShard, GroupRecord>) =>
      shard.read<GroupProgress[]>(groupProgress, () => []),
    );
    return (await Promise.all(shards)).flat();
  }

  describeGroups(groupIds: readonly string[], apiVersion: number): Promise<DescribedGroup[]> {
    return Promise.all(
      groupIds.map((groupId) =>
        this.#write<DescribedGroup>(
          groupId,
          (state) => ({ records: [], reply: describeClassicGroup(state, groupId, apiVersion) }),
          (errorCode) => ({ errorCode, groupId, groupState: '', protocolType: '', protocolData: '', members: [] }),
        ),
      ),
    );
  }

  deleteGroups(groupIds: readonly string[]): Promise<DeletedGroup[]> {
    return Promise.all(
      groupIds.map((groupId) =>
        this.#write<DeletedGroup>(
          groupId,
          (state) => deleteGroup(state, groupId),
          (errorCode) => ({ groupId, errorCode }),
        ),
      ),
    );
  }
}
