/**
 * ShareGroupHeartbeat: joins, updates and removes a member. It also finds the subscribed partitions that have no share
 * state yet. A later heartbeat assigns them once they are initialized.
 */
import type { Offset } from '../../../../../common/base/units.ts';
import type { Uuid } from '../../../../../common/base/uuid.ts';
import type {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../../../../common/protocol/apis/share-group-heartbeat.ts';
import { ErrorCode } from '../../../../../common/protocol/error-codes.ts';
import type { MetadataImage } from '../../../../metadata/image.ts';
import { NO_START_OFFSET } from '../../../share/share-state-store.ts';
import { type GroupAssignment, NO_PARTITIONS, type TopicPartitions } from '../../assignors/assignor.ts';
import { assignShared } from '../../assignors/simple.ts';
import type { GroupClient, GroupResult } from '../../group-type.ts';
import { admit, checkSize, findMember } from '../admission.ts';
import { inEpoch, JOINING_EPOCH, LEAVING_EPOCH, sameTopics } from '../member.ts';
import { samePartitions, toTopicPartitionList } from '../partitions.ts';
import { isRequestError, type RequestError, requestError } from '../request-error.ts';
import { newShareMember, queuesAmong, type ShareGroup, type ShareMember } from './share-group.ts';
import type { Initialization, ShareGroups, StartOffsets } from './share-groups.ts';

const MAX_MEMBER_ID_LENGTH = 36;

export interface HeartbeatResult extends GroupResult<ShareGroupHeartbeatResponse> {
  readonly initialization?: Initialization | undefined;
}

export function shareHeartbeat(
  shares: ShareGroups,
  request: ShareGroupHeartbeatRequest,
  client: GroupClient,
): HeartbeatResult {
  const outcome =
    request.memberEpoch === LEAVING_EPOCH ? leave(shares, request) : updateMember(shares, request, client);
  return isRequestError(outcome) ? { records: [], reply: outcome } : outcome;
}

export function checkShareHeartbeat(request: ShareGroupHeartbeatRequest): RequestError | undefined {
  const { groupId, memberId, memberEpoch, rackId, subscribedTopicNames } = request;
  const invalid = (message: string): RequestError => requestError(ErrorCode.INVALID_REQUEST, message);
  if (memberId.trim() === '' || memberId.length > MAX_MEMBER_ID_LENGTH) {
    return invalid(`The member id must have 1 to ${MAX_MEMBER_ID_LENGTH} characters.`);
  }
  if (groupId.trim() === '') return invalid('The group id is empty.');
  if (rackId?.trim() === '') return invalid('The rack id is empty.');
  if (memberEpoch < LEAVING_EPOCH) return invalid(`The member epoch ${memberEpoch} is invalid.`);
  if (memberEpoch === JOINING_EPOCH && !subscribedTopicNames?.length) {
    return invalid('A joining member must subscribe to at least one topic.');
  }
  return undefined;
}

function leave(
  shares: ShareGroups,
  { groupId, memberId, memberEpoch }: ShareGroupHeartbeatRequest,
): HeartbeatResult | RequestError {
  const group = shares.find(groupId);
  if (group === undefined) return shares.notFound(groupId);
  const member = findMember(group, { memberId, instanceId: null });
  if (isRequestError(member)) return member;
  return shares.fence(group, [member], `member ${memberId} left`, { errorCode: ErrorCode.NONE, memberId, memberEpoch });
}

function updateMember(
  shares: ShareGroups,
  request: ShareGroupHeartbeatRequest,
  client: GroupClient,
): HeartbeatResult | RequestError {
  const { groupId, memberId, memberEpoch, subscribedTopicNames: names } = request;
  const canCreate = memberEpoch === JOINING_EPOCH;
  const found = shares.findOrCreate(groupId, canCreate);
  if (isRequestError(found)) return found;
  const { group } = found;
  const { maxMembers, heartbeatIntervalMs } = shares.settings(groupId);
  const ids = { memberId, instanceId: null };
  const admission = checkSize(group, ids, maxMembers) ?? admit(group, { ...ids, memberEpoch, canCreate });
  if (isRequestError(admission)) return admission;
  const before = admission.member ?? newShareMember(memberId);
  const { member, ...result } = advance(shares, group, before, {
    ...before,
    rackId: request.rackId ?? before.rackId,
    subscribedTopicNames: names === null ? before.subscribedTopicNames : new Set(names),
    clientId: client.clientId,
    clientHost: client.clientHost,
    startsAtEarliest: request.startsAtEarliest,
  });
  shares.startSession(groupId, member);
  const { hasReconnected } = group.noteConnection(memberId, client.connection);
  // A member sends its topics when it joins or after an error. It then needs its whole assignment again.
  const needsAssignment = hasReconnected || names !== null || !samePartitions(before.assigned, member.assigned);
  const assignment = needsAssignment ? { topicPartitions: toTopicPartitionList(member.assigned) } : null;
  const reply = {
    errorCode: ErrorCode.NONE,
    memberId,
    memberEpoch: member.memberEpoch,
    heartbeatIntervalMs,
    assignment,
  };
  return { ...result, reply };
}

/** Updates the group epoch, the target assignment and the member's assignment. */
function advance(
  shares: ShareGroups,
  group: ShareGroup,
  before: ShareMember,
  updated: ShareMember,
): Omit<HeartbeatResult, 'reply'> & { readonly member: ShareMember } {
  const image = shares.shard.image();
  const hasNewTopics = !sameTopics(before.subscribedTopicNames, updated.subscribedTopicNames);
  const isChanged =
    hasNewTopics ||
    (['rackId', 'clientId', 'clientHost', 'startsAtEarliest'] as const).some((key) => before[key] !== updated[key]);
  const subscriptions = hasNewTopics ? group.subscriptionsAfter([before], updated) : group.subscriptions;
  const missing: StartOffsets = shares.isInitializing(group.groupId)
    ? new Map()
    : withoutState(group, subscriptions.topics(), image, (name) => startsAtEarliest(shares, group, updated, name));
  // The group epoch serves as the state epoch. Bumping it keeps a late call from an earlier attempt from erasing the
  // state.
  const isRetry = missing.keys().some((topicId) => group.statePartitions.initializing.has(topicId));
  const canAssignMore = group.assignmentEpoch >= group.groupEpoch && group.hasUnassignedPartitions(image);
  const groupEpoch = shares.updateGroupEpoch(group, () => subscriptions, hasNewTopics || canAssignMore || isRetry);
  const target = shares.updateTarget(group, updated, groupEpoch.epoch, (members) => assign(group, members, image));
  const records = [...(isChanged ? [group.memberRecord(updated)] : []), ...groupEpoch.records, ...target.records];
  let member = updated;
  if (target.epoch !== member.memberEpoch || groupEpoch.records.length > 0) {
    if (target.epoch !== member.memberEpoch) member = inEpoch(member, target.epoch);
    member = { ...member, assigned: subscribedOnly(target.target, member, image) };
    const isSame = member.memberEpoch === before.memberEpoch && samePartitions(member.assigned, before.assigned);
    if (!isSame) records.push(group.assignmentRecord(member));
  }
  if (missing.size === 0) return { member, records };
  const begun = shares.beginInitialization(group, groupEpoch.epoch, missing);
  return { member, records: [...records, ...begun.records], initialization: begun.reply };
}

/** Whether a subscriber has asked for all records of the topic. The group's own config takes precedence. */
function startsAtEarliest(shares: ShareGroups, group: ShareGroup, updated: ShareMember, topic: string): boolean {
  if (shares.hasOffsetReset(group.groupId)) return false;
  const members = new Map(group.members).set(updated.memberId, updated);
  return members.values().some((each) => each.startsAtEarliest && each.subscribedTopicNames.has(topic));
}

/**
 * A partition that is added to a known topic starts at 0, so that the group gets all its records. Its leader moves that
 * offset up to the start of the log. The leaders of a new topic apply `share.auto.offset.reset`, unless it `isReadWhole`.
 */
function withoutState(
  group: ShareGroup,
  names: Iterable<string>,
  { topics }: MetadataImage,
  isReadWhole: (topic: string) => boolean,
): StartOffsets {
  const missing: StartOffsets = new Map();
  for (const name of names) {
    const topic = topics.byName.get(name);
    if (topic === undefined) continue;
    const initialized = group.statePartitions.initialized.get(topic.id);
    if ((initialized?.size ?? 0) >= topic.partitions.length) continue;
    const startOffset = initialized !== undefined || isReadWhole(name) ? 0 : NO_START_OFFSET;
    const offsets = new Map<number, Offset>();
    for (const partition of topic.partitions.keys()) {
      if (!initialized?.has(partition)) offsets.set(partition, startOffset);
    }
    missing.set(topic.id, offsets);
  }
  return missing;
}

function assign(group: ShareGroup, members: readonly ShareMember[], image: MetadataImage): GroupAssignment {
  const specs = members.map((member) => {
    const assignment = group.targets.get(member.memberId) ?? NO_PARTITIONS;
    return [member.memberId, { subscribedTopicIds: topicIdsOf(member, image), assignment }] as const;
  });
  const { initialized } = group.statePartitions;
  return assignShared(new Map(specs), initialized, queuesAmong(initialized, image));
}

/** The target assignment can lag behind the member's subscription until the assignment interval has passed. */
function subscribedOnly(target: TopicPartitions, member: ShareMember, image: MetadataImage): TopicPartitions {
  const topicIds = topicIdsOf(member, image);
  return new Map([...target].filter(([topicId]) => topicIds.has(topicId)));
}

function topicIdsOf({ subscribedTopicNames }: ShareMember, { topics }: MetadataImage): Set<Uuid> {
  return new Set([...subscribedTopicNames].flatMap((name) => topics.byName.get(name)?.id ?? []));
}
