/** ListConfigResources (74), versions 0-1: the resources that have configs. Version 0 lists only client metrics. */

import {
  type ListConfigResourcesResponse,
  listConfigResources,
} from '../../../../common/protocol/apis/list-config-resources.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { BROKER_LOGGER } from '../../../metadata/config-resource.ts';
import { type MetadataImage, RESOURCE_TYPE, resourceOfConfigKey } from '../../../metadata/image.ts';
import { brokersOf } from '../../membership/cluster-view.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

const ANY_TYPE = [...Object.values(RESOURCE_TYPE), BROKER_LOGGER];

export const handleListConfigResources = (services: BrokerServices) =>
  handler(
    listConfigResources,
    [onCluster(Operation.describeConfigs)],
    (request, context): ListConfigResourcesResponse => {
      const supported: readonly number[] =
        context.header.apiVersion >= listConfigResources.since.anyType ? ANY_TYPE : [RESOURCE_TYPE.CLIENT_METRICS];
      const requested = request.resourceTypes.length === 0 ? supported : [...new Set(request.resourceTypes)];
      if (requested.some((type) => !supported.includes(type))) {
        return { errorCode: ErrorCode.UNSUPPORTED_VERSION, configResources: [] };
      }
      const brokerIds = brokersOf(services.quorum.image(), context.connection.listenerName).map(({ id }) => String(id));
      const names = (type: number): readonly string[] => {
        // Includes only groups with their own configs. Only the coordinators know the others.
        if (type === RESOURCE_TYPE.GROUP || type === RESOURCE_TYPE.CLIENT_METRICS) {
          return configuredResources(services.quorum.image(), type);
        }
        if (type === RESOURCE_TYPE.TOPIC) return [...services.quorum.image().topics.byName.keys()];
        return type === RESOURCE_TYPE.BROKER || type === BROKER_LOGGER ? brokerIds : [];
      };
      return {
        configResources: requested.flatMap((resourceType) =>
          names(resourceType).map((resourceName) => ({ resourceName, resourceType })),
        ),
      };
    },
  );

function configuredResources(image: MetadataImage, type: number): string[] {
  const resources = [...image.configs.keys()].map(resourceOfConfigKey);
  return resources.filter(({ resourceType }) => resourceType === type).map(({ resourceName }) => resourceName);
}
