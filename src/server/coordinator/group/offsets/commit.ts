/** OffsetCommit, TxnOffsetCommit and OffsetDelete: checks whether the client may change the offsets, and creates the records. */

import type { Timestamp } from '../../../../common/base/units.ts';
import {
  type OffsetCommitRequest,
  type OffsetCommitResponse,
  offsetCommit,
} from '../../../../common/protocol/apis/offset-commit.ts';
import type { OffsetDeleteRequest, OffsetDeleteResponse } from '../../../../common/protocol/apis/offset-delete.ts';
import { txnOffsetCommit } from '../../../../common/protocol/apis/txn-offset-commit.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import { ClassicGroup } from '../classic/classic-group.ts';
import { renewSession } from '../classic/rebalance.ts';
import type { CommitDecision, Group } from '../group.ts';
import type { GroupContext, GroupResult } from '../group-type.ts';
import { OFFSET_COMMIT, offsetRecord } from './committed-offsets.ts';
import { isDeletedTopic } from './deleted-topics.ts';

type CommitTopic = OffsetCommitRequest['topics'][number];
type CommitPartition = CommitTopic['partitions'][number];

/** How the client commits: with OffsetCommit, or in a transaction with TxnOffsetCommit. */
export interface CommitMethod {
  readonly transactional: boolean;
  /** Version of that API. */
  readonly apiVersion: number;
}

/** Answers every partition of the request with the same error. */
export function commitErrorResponse(request: OffsetCommitRequest, errorCode: Code): OffsetCommitResponse {
  return {
    topics: request.topics.map(({ name, topicId, partitions }) => ({
      name,
      topicId,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
    })),
  };
}

/** Topics must have both their name and their id, whatever the request's version contains. */
export function commitOffsets(
  context: GroupContext,
  request: OffsetCommitRequest,
  method: CommitMethod,
): GroupResult<OffsetCommitResponse> {
  const decision = checkCommit(context, request, method);
  if (decision.errorCode !== ErrorCode.NONE) return rejectCommit(request, errorFor(method, decision.errorCode));
  const nowMs = context.clock.wallMs();
  const maxMetadataLength = context.config().get('offset.metadata.max.bytes');
  const records: CoordinatorRecord[] = [];
  const topics: OffsetCommitResponse['topics'][number][] = [];
  for (const topic of request.topics) {
    const partitions: OffsetCommitResponse['topics'][number]['partitions'][number][] = [];
    for (const partition of topic.partitions) {
      const { partitionIndex, committedMetadata } = partition;
      if (committedMetadata !== null && committedMetadata.length > maxMetadataLength) {
        partitions.push({ partitionIndex, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE });
        continue;
      }
      const errorCode = decision.checkPartition?.(topic.name, topic.topicId, partitionIndex) ?? ErrorCode.NONE;
      if (errorCode !== ErrorCode.NONE) return rejectCommit(request, errorFor(method, errorCode));
      const existing = request.ifAbsent ? context.offsets.get(request.groupId, topic.name, partitionIndex) : undefined;
      if (existing === undefined || isDeletedTopic(context, topic.name, existing.topicId))
        records.push(commitRecord(nowMs, request, topic, partition));
      else if (existing.metadata === '') {
        const kept = { committedOffset: existing.offset, committedLeaderEpoch: existing.leaderEpoch };
        records.push(commitRecord(nowMs, request, topic, { ...partition, ...kept }));
      }
      partitions.push({ partitionIndex, errorCode });
    }
    topics.push({ name: topic.name, topicId: topic.topicId, partitions });
  }
  return { records, reply: { topics } };
}

function rejectCommit(request: OffsetCommitRequest, errorCode: Code): GroupResult<OffsetCommitResponse> {
  return { records: [], reply: commitErrorResponse(request, errorCode) };
}

function errorFor({ transactional, apiVersion }: CommitMethod, errorCode: Code): Code {
  const lacksStaleEpochError = transactional && apiVersion < txnOffsetCommit.since.groupErrors;
  return lacksStaleEpochError && errorCode === ErrorCode.STALE_MEMBER_EPOCH ? ErrorCode.ILLEGAL_GENERATION : errorCode;
}

function checkCommit(
  context: GroupContext,
  request: OffsetCommitRequest,
  { transactional, apiVersion }: CommitMethod,
): CommitDecision {
  const { groupId, memberId, groupInstanceId, generationIdOrMemberEpoch: generationOrEpoch } = request;
  const group = context.groups.get(groupId);
  if (group === undefined) {
    // A client that uses manual partition assignment may commit to a group id without members. The record creates the
    // group.
    if (generationOrEpoch < 0) return { errorCode: ErrorCode.NONE };
    const minVersion = transactional ? txnOffsetCommit.since.groupErrors : offsetCommit.since.groupNotFound;
    const isNotFound = apiVersion >= minVersion;
    return { errorCode: isNotFound ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.ILLEGAL_GENERATION };
  }
  context.disconnects.onReturn(groupId, memberId);
  const committer = { memberId, groupInstanceId, generationOrEpoch, transactional, apiVersion };
  const decision = group.checkOffsetCommit(committer);
  if (decision.errorCode === ErrorCode.NONE) renewClassicSession(context, group, memberId);
  return decision;
}

function renewClassicSession(context: GroupContext, group: Group, memberId: string): void {
  if (!(group instanceof ClassicGroup)) return;
  const member = group.members.get(memberId);
  const canRenew = group.state === 'stable' || group.state === 'preparingRebalance';
  if (canRenew && member !== undefined) renewSession(context, group, member);
}

function commitRecord(
  commitTimestamp: Timestamp,
  { groupId, retentionTimeMs }: OffsetCommitRequest,
  topic: CommitTopic,
  partition: CommitPartition,
): CoordinatorRecord {
  const hasRetention = retentionTimeMs !== -1;
  const key = { group: groupId, topic: topic.name, partition: partition.partitionIndex };
  const value = {
    offset: partition.committedOffset,
    leaderEpoch: partition.committedLeaderEpoch,
    metadata: partition.committedMetadata ?? '',
    commitTimestamp,
    // The requested retention time may exceed the range of timestamps.
    expireTimestamp: hasRetention ? Math.min(commitTimestamp + retentionTimeMs, Number.MAX_SAFE_INTEGER) : -1,
    topicId: topic.topicId,
  };
  return offsetRecord(key, value);
}

export function deleteOffsets(
  { groups, offsets }: GroupContext,
  { groupId, topics }: OffsetDeleteRequest,
): GroupResult<OffsetDeleteResponse> {
  const group = groups.get(groupId);
  const errorCode = group?.checkOffsetDelete() ?? ErrorCode.GROUP_ID_NOT_FOUND;
  if (group === undefined || errorCode !== ErrorCode.NONE) return { records: [], reply: { errorCode, topics: [] } };
  const records: CoordinatorRecord[] = [];
  const deleteTopic = ({ name, partitions }: OffsetDeleteRequest['topics'][number]) => {
    const inUse = group.isSubscribedTo(name);
    for (const { partitionIndex } of inUse ? [] : partitions) {
      const exists = offsets.get(groupId, name, partitionIndex) !== undefined;
      if (!exists && !offsets.hasPendingTransactions(groupId, name, partitionIndex)) continue;
      records.push(OFFSET_COMMIT.tombstone({ group: groupId, topic: name, partition: partitionIndex }));
    }
    const partitionError = inUse ? ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC : ErrorCode.NONE;
    return {
      name,
      partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode: partitionError })),
    };
  };
  return { reply: { errorCode, topics: topics.map(deleteTopic) }, records };
}
