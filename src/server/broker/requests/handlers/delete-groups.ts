/** DeleteGroups (42), versions 0-3: deletes groups without members, including their committed offsets or share state. */

import { type DeleteGroupsResponse, deleteGroups } from '../../../../common/protocol/apis/delete-groups.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { shareGroupsWithQueues } from '../queue-offsets.ts';
import { onGroups } from '../required-permissions.ts';

export const handleDeleteGroups = (services: BrokerServices) =>
  handler(deleteGroups, [onGroups(Operation.delete, 'groupsNames')], async (request): Promise<DeleteGroupsResponse> => {
    const shares = shareGroupsWithQueues(services);
    const results = [...new Set(request.groupsNames)].map(async (groupId) => {
      const errorCode = await shares.deleteState(groupId);
      return errorCode === ErrorCode.NONE ? services.groups.deleteGroups([groupId]) : { groupId, errorCode };
    });
    return { results: (await Promise.all(results)).flat() };
  });
