/** IncrementalAlterConfigs (44), versions 0-1: changes single configs. The controller handles it. */

import {
  type IncrementalAlterConfigsRequest,
  incrementalAlterConfigs,
} from '../../../protocol/apis/incremental-alter-configs.ts';
import { Operation } from '../../../security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { checkBrokerConfigs } from '../check-broker-configs.ts';
import { handler } from '../handler.ts';
import { onConfigs } from '../rights.ts';

export const handleIncrementalAlterConfigs = (services: BrokerServices) =>
  handler(
    incrementalAlterConfigs,
    [onConfigs(Operation.alterConfigs)],
    (request) => services.controller.incrementalAlterConfigs(request),
    {
      forController: true,
      checkBeforeForwarding: (request: IncrementalAlterConfigsRequest, access) =>
        checkBrokerConfigs(services, request, { access, replacesAll: false }),
    },
  );
