/** IncrementalAlterConfigs (44), versions 0-1: changes single configs. The controller handles all but log levels. */

import {
  type IncrementalAlterConfigsRequest,
  incrementalAlterConfigs,
} from '../../../../common/protocol/apis/incremental-alter-configs.ts';
import type { Access } from '../../../../common/security/access.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { BROKER_LOGGER } from '../../../metadata/config-resource.ts';
import type { BrokerServices } from '../../services.ts';
import { alterLogLevels } from '../alter-log-levels.ts';
import { checkBrokerConfigs } from '../check-broker-configs.ts';
import { merge } from '../check-permissions.ts';
import { type CheckedRequest, handler } from '../handler.ts';
import { isInternal } from '../internal-requests.ts';
import { onConfigs } from '../required-permissions.ts';

export const handleIncrementalAlterConfigs = (services: BrokerServices) =>
  handler(
    incrementalAlterConfigs,
    [onConfigs(Operation.alterConfigs)],
    (request, { connection }) =>
      services.controller.incrementalAlterConfigs(request, { isInternal: isInternal(connection) }),
    {
      forController: true,
      checkBeforeForwarding: (request: IncrementalAlterConfigsRequest, access) =>
        handleLocalPart(services, request, access),
    },
  );

/** Changes log levels, and checks the changes of broker options. The controller gets what remains. */
function handleLocalPart(
  services: BrokerServices,
  request: IncrementalAlterConfigsRequest,
  access: Access,
): Promise<CheckedRequest> | undefined {
  const loggers = request.resources.filter(({ resourceType }) => resourceType === BROKER_LOGGER);
  const rest = {
    ...request,
    resources: request.resources.filter(({ resourceType }) => resourceType !== BROKER_LOGGER),
  };
  const checking = checkBrokerConfigs(services, rest, { access, replacesAll: false });
  if (loggers.length === 0) return checking;
  const response = alterLogLevels(services, { ...request, resources: loggers }, access);
  const unchecked: CheckedRequest = { request: rest.resources.length === 0 ? undefined : rest, denied: undefined };
  return Promise.resolve(checking ?? unchecked).then((checked) => ({
    ...checked,
    denied: merge(response, checked.denied),
  }));
}
