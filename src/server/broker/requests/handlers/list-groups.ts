/** ListGroups (16), versions 0-5: the groups that this broker coordinates, filtered by state and type. */
import { listGroups } from '../../../../common/protocol/apis/list-groups.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';

export const handleListGroups = (services: BrokerServices) =>
  handler(listGroups, 'checked by the handler', async (request, { access }) => {
    const response = await services.groups.listGroups({ states: request.statesFilter, types: request.typesFilter });
    if (access.has(Operation.describe, ResourceType.cluster, CLUSTER_NAME)) return response;
    const groups = response.groups.filter(({ groupId }) => access.has(Operation.describe, ResourceType.group, groupId));
    return { ...response, groups };
  });
