/** What a member does after each error code of the coordinator. */
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { isFinalCode } from '../../cluster/retry-policy.ts';

/**
 * - `none`: no error, or one without consequences
 * - `retry`: send the request again after a backoff
 * - `findCoordinator`: find the new coordinator, then send the request again
 * - `rejoin`: take part in the rebalance, and keep the partitions until then
 * - `useMemberId`: join again with the member id from the response
 * - `fenced`: this is not a member any more and other members may have its partitions, so join again
 * - `unknownMember`: like `fenced`, but the member id is invalid, too
 * - `fatal`: report the error, because a retry cannot succeed
 */
export type Reaction =
  'none' | 'retry' | 'findCoordinator' | 'rejoin' | 'useMemberId' | 'fenced' | 'unknownMember' | 'fatal';

type Reactions = ReadonlyMap<number, Reaction>;

const COORDINATOR: readonly (readonly [number, Reaction])[] = [
  [ErrorCode.NONE, 'none'],
  [ErrorCode.NOT_COORDINATOR, 'findCoordinator'],
  [ErrorCode.COORDINATOR_NOT_AVAILABLE, 'findCoordinator'],
  [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, 'retry'],
];

/** JoinGroup, SyncGroup and Heartbeat. */
const CLASSIC: Reactions = new Map([
  ...COORDINATOR,
  [ErrorCode.MEMBER_ID_REQUIRED, 'useMemberId'],
  [ErrorCode.REBALANCE_IN_PROGRESS, 'rejoin'],
  [ErrorCode.ILLEGAL_GENERATION, 'fenced'],
  [ErrorCode.UNKNOWN_MEMBER_ID, 'unknownMember'],
]);

/**
 * ConsumerGroupHeartbeat. The client chooses the member id, so it stays valid. If the group was deleted or became a
 * classic one, a member joins again, but a client that joins for the first time reports the error.
 */
const CONSUMER: Reactions = new Map([
  ...COORDINATOR,
  [ErrorCode.FENCED_MEMBER_EPOCH, 'fenced'],
  [ErrorCode.UNKNOWN_MEMBER_ID, 'fenced'],
]);
const CONSUMER_MEMBER: Reactions = new Map([...CONSUMER, [ErrorCode.GROUP_ID_NOT_FOUND, 'fenced']]);

export function classicReaction(code: number): Reaction {
  return CLASSIC.get(code) ?? (isFinalCode(code) ? 'fatal' : 'retry');
}

export function consumerReaction(code: number, { isMember }: { readonly isMember: boolean }): Reaction {
  return (isMember ? CONSUMER_MEMBER : CONSUMER).get(code) ?? (isFinalCode(code) ? 'fatal' : 'retry');
}

/** What a failed OffsetCommit means for the membership. */
export function commitReaction(code: number): Reaction {
  if (code === ErrorCode.ILLEGAL_GENERATION) return 'fenced';
  if (code === ErrorCode.UNKNOWN_MEMBER_ID) return 'unknownMember';
  if (code === ErrorCode.REBALANCE_IN_PROGRESS) return 'rejoin';
  return 'none';
}
