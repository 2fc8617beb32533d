/** SyncGroup (14), versions 0-5: the group leader sends the assignments, and every member receives its own. */

import { type SyncGroupResponse, syncGroup } from '../../../../common/protocol/apis/sync-group.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { memberConnectionOf } from '../group-client.ts';
import { handler } from '../handler.ts';
import { onGroup } from '../required-permissions.ts';

export const handleSyncGroup = (services: BrokerServices) =>
  handler(syncGroup, [onGroup(Operation.read)], async (request, context): Promise<SyncGroupResponse> => {
    const hasNoProtocol = request.protocolType === null || request.protocolName === null;
    if (hasNoProtocol && context.header.apiVersion >= syncGroup.since.protocol) {
      return { errorCode: ErrorCode.INCONSISTENT_GROUP_PROTOCOL, assignment: Buffer.alloc(0) };
    }
    return services.groups.syncGroup(request, memberConnectionOf(context.connection));
  });
