/** AlterConfigs (33), versions 0-2: replaces all configs of a resource. The controller handles it. */

import { type AlterConfigsRequest, alterConfigs } from '../../../../common/protocol/apis/alter-configs.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { checkBrokerConfigs } from '../check-broker-configs.ts';
import { handler } from '../handler.ts';
import { onConfigs } from '../required-permissions.ts';

export const handleAlterConfigs = (services: BrokerServices) =>
  handler(alterConfigs, [onConfigs(Operation.alterConfigs)], (request) => services.controller.alterConfigs(request), {
    forController: true,
    checkBeforeForwarding: (request: AlterConfigsRequest, access) =>
      checkBrokerConfigs(services, request, { access, replacesAll: true }),
  });
