/** UnregisterController (94), version 0: removes a controller that will not come back. The active controller handles it. */

import { unregisterController } from '../../../../common/protocol/apis/unregister-controller.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleUnregisterController = (services: BrokerServices) =>
  handler(
    unregisterController,
    [onCluster(Operation.alter)],
    (request) => services.controller.unregisterController(request),
    { forController: true },
  );
