/** BrokerRegistration (62), versions 0-4: a broker registers with the controller when it starts. */

import { brokerRegistration } from '../../../../common/protocol/apis/broker-registration.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleBrokerRegistration = (services: BrokerServices) =>
  handler(
    brokerRegistration,
    [onCluster(Operation.clusterAction)],
    (request) =>
      services.controller.brokerRegistration(request, {
        isConnected: services.brokerLiveness.isConnected(request.brokerId),
      }),
    { interBroker: true },
  );
