/** ShareGroupHeartbeat (76), version 1: a member joins, stays in or leaves a share group, and receives its assignment. */

import { shareGroupHeartbeat } from '../../../../common/protocol/apis/share-group-heartbeat.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { ShareGroupService } from '../../../coordinator/group/modern/share/share-group-service.ts';
import type { BrokerServices } from '../../services.ts';
import { groupClientOf } from '../group-client.ts';
import { whyNoShareGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { onGroup, onTopics } from '../required-permissions.ts';

export const handleShareGroupHeartbeat = (services: BrokerServices) =>
  handler(
    shareGroupHeartbeat,
    [onGroup(Operation.read), onTopics(Operation.describe, 'subscribedTopicNames', undefined, { all: true })],
    (request, context) => {
      const errorMessage = whyNoShareGroups(services);
      if (errorMessage !== undefined) return { errorCode: ErrorCode.UNSUPPORTED_VERSION, errorMessage };
      return new ShareGroupService(services).heartbeat(request, groupClientOf(context));
    },
  );
