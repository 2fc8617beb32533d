/** JoinGroup (11), versions 0-9: a member joins a group, and waits for the next generation. */

import { type JoinGroupResponse, joinGroup } from '../../../../common/protocol/apis/join-group.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { groupClientOf } from '../group-client.ts';
import { handler } from '../handler.ts';
import { onGroup } from '../required-permissions.ts';

export const handleJoinGroup = (services: BrokerServices) =>
  handler(joinGroup, [onGroup(Operation.read)], async (request, context): Promise<JoinGroupResponse> => {
    const response = await services.groups.joinGroup(request, groupClientOf(context));
    const mustReplaceNull = response.protocolName === null && context.header.apiVersion < joinGroup.since.nullProtocol;
    return mustReplaceNull ? { ...response, protocolName: '' } : response;
  });
