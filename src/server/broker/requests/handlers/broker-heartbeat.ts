/** BrokerHeartbeat (63), versions 0-2: a broker shows the controller that it is alive, or asks for a controlled shutdown. */

import { brokerHeartbeat } from '../../../../common/protocol/apis/broker-heartbeat.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleBrokerHeartbeat = (services: BrokerServices) =>
  handler(
    brokerHeartbeat,
    [onCluster(Operation.clusterAction)],
    async (request, { connection }) => {
      const response = await services.controller.brokerHeartbeat(request);
      if (response.errorCode === ErrorCode.NONE) services.brokerLiveness.recordHeartbeat(request, connection);
      return response;
    },
    { interBroker: true },
  );
