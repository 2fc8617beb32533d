/** LeaveGroup (13), versions 0-5: removes one member, from version 3 on several, also by instance id. */

import { type LeaveGroupResponse, leaveGroup } from '../../../../common/protocol/apis/leave-group.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onGroup } from '../required-permissions.ts';

export const handleLeaveGroup = (services: BrokerServices) =>
  handler(leaveGroup, [onGroup(Operation.read)], async (request, context): Promise<LeaveGroupResponse> => {
    const { groupId, memberId, members } = request;
    if (context.header.apiVersion >= leaveGroup.since.memberList) return services.groups.leaveGroup(groupId, members);
    const response = await services.groups.leaveGroup(groupId, [{ memberId, groupInstanceId: null }]);
    // Older versions have one top-level error, which is that of the member.
    const errorCode = response.errorCode === ErrorCode.NONE ? response.members[0]?.errorCode : response.errorCode;
    return { errorCode: errorCode ?? ErrorCode.NONE, members: [] };
  });
