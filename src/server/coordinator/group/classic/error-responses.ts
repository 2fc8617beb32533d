/** Error responses for JoinGroup and SyncGroup. */

import type { JoinGroupResponse } from '../../../../common/protocol/apis/join-group.ts';
import type { SyncGroupResponse } from '../../../../common/protocol/apis/sync-group.ts';
import type { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { NO_ASSIGNMENT } from './member.ts';

export function joinErrorResponse(errorCode: ErrorCode, memberId: string): JoinGroupResponse {
  return { errorCode, memberId, protocolName: null, leader: '', members: [] };
}

export function syncErrorResponse(errorCode: ErrorCode): SyncGroupResponse {
  return { errorCode, assignment: NO_ASSIGNMENT };
}
