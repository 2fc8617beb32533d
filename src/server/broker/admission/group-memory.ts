/** Estimates the memory of groups, their members and their offsets, and decides whether a request may add to it. */
import { heapBytesOf } from '../../../common/base/bytes/heap-bytes.ts';
import type { ProducerId } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { ClassicGroup } from '../../coordinator/group/classic/classic-group.ts';
import type { Group } from '../../coordinator/group/group.ts';
import type { GroupContext } from '../../coordinator/group/group-type.ts';
import { ModernGroup } from '../../coordinator/group/modern/modern-group.ts';
import { StreamsGroup } from '../../coordinator/group/modern/streams/streams-group.ts';
import { bytesWhilePending } from '../../coordinator/group/offsets/committed-offsets.ts';
import { ShareCoordinator } from '../../coordinator/share/share-coordinator.ts';
import { coordinatorOf } from '../coordinators.ts';
import type { BrokerServices } from '../services.ts';

/** A shard holds each group, member and offset twice: the written state and the committed state. */
const GROUP_BYTES = 3500;
/** Covers a member's timers and index entries. */
const MEMBER_BYTES = 1500;
const TOPIC_BYTES = 500;
const OFFSET_BYTES = 400;
/** Requests from existing members up to this size are always admitted. */
const SMALL_REQUEST_BYTES = 4096;

export interface MemberRequest {
  readonly groupId: string;
  readonly memberId: string;
  /** Undefined in the classic protocol. */
  readonly memberEpoch?: number;
}

export interface CommitRequest {
  readonly groupId: string;
  readonly topics: readonly {
    readonly name: string;
    readonly topicId: Uuid;
    readonly partitions: readonly { readonly partitionIndex: number; readonly committedMetadata: string | null }[];
  }[];
}

export function admitsMember(services: BrokerServices, request: MemberRequest, clientId: string | null): boolean {
  const { groupId, memberId, memberEpoch = 0 } = request;
  const member = services.groups.activeStateOf(groupId)?.context.groups.get(groupId)?.members.get(memberId);
  if (memberEpoch < 0 || (memberEpoch > 0 && member === undefined)) return true;
  const requestBytes = heapBytesOf(request);
  // The id of a classic member contains its client id.
  if (member === undefined)
    return admitsToGroup(services, groupId, MEMBER_BYTES + requestBytes + 3 * heapBytesOf(clientId));
  if (requestBytes <= SMALL_REQUEST_BYTES) return true;
  // A request that only resends the member's current state can be somewhat larger than that state.
  return requestBytes <= 2 * heapBytesOf(member) || admitsToGroup(services, groupId, requestBytes);
}

/** Overwriting an existing offset is never rejected, unless the new metadata is much longer. */
export function admitsOffsets(services: BrokerServices, { groupId, topics }: CommitRequest): boolean {
  const committed = services.groups.activeStateOf(groupId)?.context.offsets.topics(groupId);
  let bytes = 0;
  for (const { name, topicId, partitions } of topics) {
    const topic = name === '' ? (services.topics.topicName(topicId) ?? '') : name;
    const known = committed?.get(topic);
    for (const { partitionIndex, committedMetadata } of partitions) {
      const before = known?.get(partitionIndex);
      const growth = 2 * ((committedMetadata?.length ?? 0) - (before?.metadata.length ?? 0));
      if (before !== undefined) bytes += growth > OFFSET_BYTES ? growth : 0;
      else if (services.topics.hasPartition(topic, partitionIndex)) bytes += OFFSET_BYTES + growth;
    }
  }
  return bytes === 0 || admitsToGroup(services, groupId, bytes);
}

/**
 * Runs `commit` if there is memory for the offsets. Transactions that already have offsets get priority, because
 * completing them frees memory.
 */
export async function withCapacityInTransaction<Response>(
  { groups, stateLimits: { transactionalOffsets } }: BrokerServices,
  { groupId, topics, producerId }: CommitRequest & { readonly producerId: ProducerId },
  commit: () => Promise<Response>,
): Promise<Response | undefined> {
  let bytes = 0;
  for (const { partitions } of topics) {
    for (const { committedMetadata } of partitions) bytes += bytesWhilePending(groupId, committedMetadata ?? '');
  }
  const hasBegun = groups.activeStateOf(groupId)?.context.offsets.hasTransactionOf(producerId) === true;
  if (!transactionalOffsets.tryTake(bytes, hasBegun ? 'high' : 'low')) return undefined;
  return commit().finally(() => transactionalOffsets.release(bytes));
}

export function pendingOffsetBytes({ groups }: BrokerServices): number {
  let bytes = 0;
  for (const { context } of groups.states()) bytes += context.offsets.pendingBytes;
  return bytes;
}

export function admitsToGroup({ groups, stateLimits }: BrokerServices, groupId: string, bytes: number): boolean {
  const state = groups.activeStateOf(groupId);
  // The coordinator returns its own error, unless it is about to finish loading.
  if (state === undefined) return true;
  if (state.context.groups.get(groupId) !== undefined) return bytes === 0 || stateLimits.groups.tryTake(bytes, 'high');
  return stateLimits.groups.tryTake(GROUP_BYTES + heapBytesOf(groupId) + bytes, 'low');
}

export function* groupSizes({ groups, coordinators }: BrokerServices): Generator<number> {
  for (const { context } of groups.states()) {
    for (const group of context.groups.values()) yield* sizesOf(context, group);
  }
  for (const { states } of coordinatorOf(coordinators, ShareCoordinator).states()) {
    for (const entry of states) yield heapBytesOf(entry);
  }
}

/** The size of one group with its offsets, or 0 if it does not exist. */
export function groupBytes(context: GroupContext | undefined, groupId: string): number {
  const group = context?.groups.get(groupId);
  return group === undefined ? 0 : [...sizesOf(context!, group)].reduce((sum, bytes) => sum + bytes, 0);
}

function* sizesOf({ offsets }: GroupContext, group: Group): Generator<number> {
  const idBytes = heapBytesOf(group.groupId);
  yield GROUP_BYTES + idBytes;
  // The keys of a member's timers contain the ids of group and member.
  for (const entry of group.members) yield MEMBER_BYTES + idBytes + 2 * heapBytesOf(entry);
  if (group instanceof ClassicGroup) {
    for (const memberId of group.pendingJoinMembers) yield MEMBER_BYTES + idBytes + 2 * heapBytesOf(memberId);
  }
  if (group instanceof ModernGroup) for (const target of group.targets.values()) yield heapBytesOf(target);
  if (group instanceof StreamsGroup) yield heapBytesOf(group.topology);
  for (const partitions of offsets.topics(group.groupId)?.values() ?? []) {
    let bytes = TOPIC_BYTES;
    for (const { metadata } of partitions.values()) bytes += OFFSET_BYTES + 2 * metadata.length;
    yield bytes;
  }
}
