/** DescribeGroups (15), versions 0-6: groups of the classic protocol with their members. */

import { type DescribeGroupsResponse, describeGroups } from '../../../../common/protocol/apis/describe-groups.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { withAuthorizedOperations } from '../group-operations.ts';
import { handler } from '../handler.ts';
import { limitRepeats } from '../repeat-limit.ts';
import { onGroups } from '../required-permissions.ts';

export const handleDescribeGroups = (services: BrokerServices) =>
  handler(
    describeGroups,
    [onGroups(Operation.describe, 'groups')],
    async (request, context): Promise<DescribeGroupsResponse> => {
      const groups = await services.groups.describeGroups(limitRepeats(request.groups), context.header.apiVersion);
      if (!request.includeAuthorizedOperations) return { groups };
      return { groups: withAuthorizedOperations(groups, context.access) };
    },
  );
