/** UnregisterBroker (64), version 0: removes a broker that will not come back. The controller handles it. */

import { unregisterBroker } from '../../../../common/protocol/apis/unregister-broker.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleUnregisterBroker = (services: BrokerServices) =>
  handler(unregisterBroker, [onCluster(Operation.alter)], (request) => services.controller.unregisterBroker(request), {
    forController: true,
  });
