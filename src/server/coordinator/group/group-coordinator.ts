/** The group coordinator of this broker, for the groups whose partition of `__consumer_offsets` it leads. */

import { pushAll } from '../../../common/base/collections/push-all.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../common/protocol/apis/consumer-group-heartbeat.ts';
import type { HeartbeatRequest, HeartbeatResponse } from '../../../common/protocol/apis/heartbeat.ts';
import type { JoinGroupRequest, JoinGroupResponse } from '../../../common/protocol/apis/join-group.ts';
import type { LeaveGroupResponse } from '../../../common/protocol/apis/leave-group.ts';
import type { ListGroupsResponse } from '../../../common/protocol/apis/list-groups.ts';
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../../common/protocol/apis/offset-commit.ts';
import type { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../common/protocol/apis/offset-delete.ts';
import type { StreamsGroupHeartbeatRequest } from '../../../common/protocol/apis/streams-group-heartbeat.ts';
import type { SyncGroupRequest, SyncGroupResponse } from '../../../common/protocol/apis/sync-group.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { TransactionMarker } from '../../../common/records/transaction-marker.ts';
import type { MetadataDelta } from '../../metadata/delta.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { Coordinator } from '../runtime/coordinator.ts';
import type { CoordinatorRecord } from '../runtime/record-kind.ts';
import type { ClientTransaction, ShardOptions } from '../runtime/shard.ts';
import { joinErrorResponse, syncErrorResponse } from './classic/error-responses.ts';
import { joinGroup } from './classic/join.ts';
import { type LeavingMember, leaveGroup } from './classic/leave.ts';
import { heartbeat, syncGroup } from './classic/sync.ts';
import type { MemberRequest } from './disconnect-detector.ts';
import {
  type DeletedGroup,
  type DescribedGroup,
  deleteGroup,
  describeClassicGroup,
  type GroupProgress,
  groupProgress,
  type ListedGroup,
  listGroups,
} from './group-admin.ts';
import { GroupShard, groupFormat } from './group-shard.ts';
import type { GroupClient } from './group-type.ts';
import type { MemberConnection } from './member-connection.ts';
import {
  heartbeatClassicMember,
  joinClassicMember,
  leaveClassicMembers,
  syncClassicMember,
} from './modern/consumer/classic-members.ts';
import { ConsumerGroups } from './modern/consumer/consumer-groups.ts';
import {
  consumerGroupErrorResponse,
  type DescribedConsumerGroup,
  describeConsumerGroup,
} from './modern/consumer/describe.ts';
import { consumerHeartbeat } from './modern/consumer/heartbeat.ts';
import { ShareGroup } from './modern/share/share-group.ts';
import {
  type DescribedStreamsGroup,
  describeStreamsGroup,
  streamsGroupErrorResponse,
} from './modern/streams/describe.ts';
import { type StreamsHeartbeatReply, streamsHeartbeat, streamsHeartbeatError } from './modern/streams/heartbeat.ts';
import { StreamsGroups } from './modern/streams/streams-groups.ts';
import { commitErrorResponse, commitOffsets, deleteOffsets } from './offsets/commit.ts';
import {
  type FetchedGroup,
  type FetchGroup,
  type FetchOptions,
  fetchErrorResponse,
  fetchOffsets,
} from './offsets/fetch.ts';

export class GroupCoordinator extends Coordinator<GroupShard, CoordinatorRecord> {
  protected readonly shardOptions: ShardOptions<GroupShard, CoordinatorRecord> = {
    format: groupFormat(),
    createState: (timers) => new GroupShard(this.context, timers),
    createCommittedState: ({ context }) => new GroupShard(this.context, context.timers, context),
    codec: () => this.context.config().get('offsets.topic.compression.codec'),
    loadChunkBytes: () => this.context.config().get('offsets.load.buffer.size'),
    commitTimeoutMs: () => this.context.config().get('offsets.commit.timeout.ms'),
  };

  override onMetadataUpdate(delta: MetadataDelta, image: MetadataImage): void {
    super.onMetadataUpdate(delta, image);
    for (const shard of this.shards()) shard.state.onMetadataUpdate(delta, image);
  }

  joinGroup(request: JoinGroupRequest, client: GroupClient): Promise<JoinGroupResponse> {
    return this.#serveMember('join', request, client.connection, () => this.#joinGroup(request, client));
  }

  syncGroup(request: SyncGroupRequest, connection?: MemberConnection): Promise<SyncGroupResponse> {
    return this.#serveMember('sync', request, connection, () => this.#syncGroup(request));
  }

  heartbeat(request: HeartbeatRequest, connection?: MemberConnection): Promise<HeartbeatResponse> {
    return this.#serveMember('heartbeat', request, connection, () => this.#heartbeat(request));
  }

  /** Shows a request and its outcome to the `DisconnectDetector`. */
  async #serveMember<Response extends { readonly errorCode?: number; readonly memberId?: string | null }>(
    type: MemberRequest['type'],
    { groupId, memberId }: Pick<MemberRequest, 'groupId' | 'memberId'>,
    connection: MemberConnection | undefined,
    serve: () => Promise<Response>,
  ): Promise<Response> {
    const request = { type, groupId, memberId, connection };
    this.activeStateOf(groupId)?.context.disconnects.onRequest(request);
    const response = await serve();
    // A new member may learn its ID only from the response.
    const answered = { ...request, memberId: memberId || (response.memberId ?? '') };
    this.activeStateOf(groupId)?.context.disconnects.onResponse(answered, response.errorCode ?? ErrorCode.NONE);
    return response;
  }

  #joinGroup(request: JoinGroupRequest, client: GroupClient): Promise<JoinGroupResponse> {
    const { groupId, memberId, sessionTimeoutMs } = request;
    const config = this.context.config();
    if (groupId === '') return Promise.resolve(joinErrorResponse(ErrorCode.INVALID_GROUP_ID, memberId));
    if (
      sessionTimeoutMs < config.get('group.min.session.timeout.ms') ||
      sessionTimeoutMs > config.get('group.max.session.timeout.ms')
    ) {
      return Promise.resolve(joinErrorResponse(ErrorCode.INVALID_SESSION_TIMEOUT, memberId));
    }
    return new Promise((resolve) => {
      let isLeftToGroup = false;
      const answer = this.write<JoinGroupResponse | undefined>(
        groupId,
        (state) => {
          const consumers = state.of(ConsumerGroups);
          const group = consumers.find(groupId);
          if (group !== undefined && !group.isEmpty) return joinClassicMember(consumers, group, request, client);
          const result = joinGroup(state.context, request, client, resolve);
          isLeftToGroup = result.records.length === 0;
          return { ...result, reply: undefined };
        },
        // If another request's write times out, the member stays in the group, so its client must still learn its ID.
        (errorCode) => (isLeftToGroup ? undefined : joinErrorResponse(errorCode, '')),
      );
      // The reply is undefined for a classic group, which calls `resolve` when its next generation starts.
      void answer.then((response) => {
        if (response !== undefined) resolve(response);
      });
    });
  }

  #syncGroup(request: SyncGroupRequest): Promise<SyncGroupResponse> {
    const { groupId } = request;
    if (groupId === '') return Promise.resolve(syncErrorResponse(ErrorCode.INVALID_GROUP_ID));
    return new Promise((resolve) => {
      const answer = this.write<SyncGroupResponse | undefined>(
        groupId,
        (state) => {
          const consumers = state.of(ConsumerGroups);
          const converted = consumers.find(groupId);
          if (converted !== undefined) return syncClassicMember(consumers, converted, request);
          const group = state.context.groups.classic(groupId);
          if (group === undefined || group.isEmpty) {
            return { records: [], reply: syncErrorResponse(ErrorCode.UNKNOWN_MEMBER_ID) };
          }
          return { ...syncGroup(state.context, group, request, resolve), reply: undefined };
        },
        (errorCode) => syncErrorResponse(errorCode),
      );
      // The reply is undefined for a classic group, which calls `resolve` when its leader has sent the assignment.
      void answer.then((response) => {
        if (response !== undefined) resolve(response);
      });
    });
  }

  #heartbeat(request: HeartbeatRequest): Promise<HeartbeatResponse> {
    const { groupId } = request;
    if (groupId === '') return Promise.resolve({ errorCode: ErrorCode.INVALID_GROUP_ID });
    return this.write<HeartbeatResponse>(
      groupId,
      (state) => {
        const consumers = state.of(ConsumerGroups);
        const converted = consumers.find(groupId);
        if (converted !== undefined) return heartbeatClassicMember(consumers, converted, request);
        const group = state.context.groups.classic(groupId);
        const errorCode = group === undefined ? ErrorCode.UNKNOWN_MEMBER_ID : heartbeat(state.context, group, request);
        return { records: [], reply: { errorCode } };
      },
      // While groups are loading no session expires, so the heartbeat can be acknowledged.
      (errorCode) => ({ errorCode: errorCode === ErrorCode.COORDINATOR_LOAD_IN_PROGRESS ? ErrorCode.NONE : errorCode }),
    );
  }

  leaveGroup(groupId: string, members: readonly LeavingMember[]): Promise<LeaveGroupResponse> {
    if (groupId === '') return Promise.resolve({ errorCode: ErrorCode.INVALID_GROUP_ID, members: [] });
    return this.write<LeaveGroupResponse>(
      groupId,
      (state) => {
        const consumers = state.of(ConsumerGroups);
        const converted = consumers.find(groupId);
        if (converted !== undefined) return leaveClassicMembers(consumers, converted, members);
        const group = state.context.groups.classic(groupId);
        if (group !== undefined) return leaveGroup(state.context, group, members);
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
    return this.#serveMember('heartbeat', request, client.connection, () =>
      this.write<ConsumerGroupHeartbeatResponse>(
        request.groupId,
        (state) => consumerHeartbeat(state.of(ConsumerGroups), request, client),
        (errorCode) => ({ errorCode, memberId: null, memberEpoch: 0, heartbeatIntervalMs: 0, assignment: null }),
      ),
    );
  }

  streamsGroupHeartbeat(request: StreamsGroupHeartbeatRequest, client: GroupClient): Promise<StreamsHeartbeatReply> {
    return this.write(
      request.groupId,
      (state) => streamsHeartbeat(state.of(StreamsGroups), request, client),
      (errorCode) => streamsHeartbeatError({ errorCode }),
    );
  }

  describeStreamsGroups(groupIds: readonly string[]): Promise<DescribedStreamsGroup[]> {
    return Promise.all(
      groupIds.map((groupId) =>
        groupId === ''
          ? streamsGroupErrorResponse(groupId, ErrorCode.INVALID_GROUP_ID)
          : this.read(
              groupId,
              (state) => describeStreamsGroup(state.of(StreamsGroups), groupId),
              (errorCode) => streamsGroupErrorResponse(groupId, errorCode),
            ),
      ),
    );
  }

  /** Describes groups of the consumer protocol (KIP-848). */
  describeConsumerGroups(groupIds: readonly string[]): Promise<DescribedConsumerGroup[]> {
    return Promise.all(
      groupIds.map((groupId) =>
        this.read(
          groupId,
          (state) => describeConsumerGroup(state.of(ConsumerGroups), groupId),
          (errorCode) => consumerGroupErrorResponse(groupId, errorCode),
        ),
      ),
    );
  }

  /** Topics must have both their name and their id, whatever the request's version contains. */
  commitOffsets(request: OffsetCommitRequest, apiVersion: number): Promise<OffsetCommitResponse> {
    return this.write(
      request.groupId,
      (state) => commitOffsets(state.context, request, { transactional: false, apiVersion }),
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
    return this.write(
      request.groupId,
      (state) => commitOffsets(state.context, request, { transactional: true, apiVersion }),
      (errorCode) => commitErrorResponse(request, errorCode),
      transaction,
    );
  }

  /** Ends a transaction in a partition of the offsets topic, and applies or drops its offsets. */
  endTransaction(partition: number, marker: TransactionMarker, transactionVersion: number): Promise<Code> {
    const shard = this.shard(partition);
    return shard === undefined
      ? Promise.resolve(ErrorCode.NOT_COORDINATOR)
      : shard.endTransaction(marker, transactionVersion);
  }

  /** Topics must have their name, and their id if the request's version contains it. */
  fetchOffsets(request: FetchGroup, options: FetchOptions): Promise<FetchedGroup> {
    const fetch = ({ context }: GroupShard) => fetchOffsets(context, request, options);
    // Java consumers before 3.9 fail on COORDINATOR_NOT_AVAILABLE here, and retry after NOT_COORDINATOR.
    const failed = (errorCode: Code) =>
      fetchErrorResponse(
        request,
        errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE ? ErrorCode.NOT_COORDINATOR : errorCode,
      );
    const shard = this.shard(this.partitionFor(request.groupId));
    if (shard === undefined) return Promise.resolve(failed(ErrorCode.NOT_COORDINATOR));
    // With an offset older than an acknowledged commit, the group would reprocess records.
    return options.requireStable || shard.mayLackAcknowledged
      ? shard.readLatest(fetch, failed)
      : shard.read(fetch, failed);
  }

  deleteOffsets(request: OffsetDeleteRequest): Promise<OffsetDeleteResponse> {
    if (request.groupId === '') return Promise.resolve({ errorCode: ErrorCode.INVALID_GROUP_ID, topics: [] });
    return this.write<OffsetDeleteResponse>(
      request.groupId,
      (state) => deleteOffsets(state.context, request),
      (errorCode) => ({ errorCode, topics: [] }),
    );
  }

  /** Lists the groups of this broker. Fails if any shard is still loading. */
  async listGroups(filters: Parameters<typeof listGroups>[1]): Promise<ListGroupsResponse> {
    const answers = await Promise.all(
      this.shards().map((shard) =>
        shard.read<ListedGroup[] | Code>(
          (state) => listGroups(state.context, filters),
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

  /**
   * The offsets of all groups that this broker coordinates, for metrics. Skips partitions that are loading. It does not
   * wait for replication, so it includes commits that may still fail. Each group is read when the iteration reaches it.
   */
  *progress(): Generator<GroupProgress> {
    for (const { phase, state } of this.shards()) {
      if (phase !== 'active') continue;
      for (const group of [...state.context.groups.values()]) {
        const progress = groupProgress(state.context, group);
        if (progress !== undefined) yield progress;
      }
    }
  }

  /** Like `progress`, for share groups. */
  shareGroups(): ShareGroup[] {
    return this.shards().flatMap(({ phase, state }) =>
      phase === 'active' ? state.context.groups.ofType(ShareGroup) : [],
    );
  }

  describeGroups(groupIds: readonly string[], apiVersion: number): Promise<DescribedGroup[]> {
    return Promise.all(
      groupIds.map((groupId) =>
        this.read<DescribedGroup>(
          groupId,
          (state) => describeClassicGroup(state.context, groupId, apiVersion),
          (errorCode) => ({ errorCode, groupId, groupState: '', protocolType: '', protocolData: '', members: [] }),
        ),
      ),
    );
  }

  deleteGroups(groupIds: readonly string[]): Promise<DeletedGroup[]> {
    return Promise.all(
      groupIds.map((groupId) =>
        this.write<DeletedGroup>(
          groupId,
          (state) => deleteGroup(state.context, groupId),
          (errorCode) => ({ groupId, errorCode }),
        ),
      ),
    );
  }
}
