/** Envelope (58): a client's request that another broker forwards to the controller. */

import { addressText } from '../../../../common/base/ip-address.ts';
import { type EnvelopeResponse, envelope } from '../../../../common/protocol/apis/envelope.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { decodePrincipal } from '../../../../common/security/principal.ts';
import type { BrokerServices } from '../../services.ts';
import { setPrincipal } from '../connection-principal.ts';
import { handler } from '../handler.ts';
import { forwardedConnection } from '../internal-requests.ts';
import { onCluster } from '../required-permissions.ts';

export const handleEnvelope = (services: BrokerServices) =>
  handler(
    envelope,
    [onCluster(Operation.clusterAction)],
    async ({ requestData, requestPrincipal, clientHostAddress }, context): Promise<EnvelopeResponse> => {
      if (!services.quorum.isActiveController()) return { errorCode: ErrorCode.NOT_CONTROLLER };
      const client = forwardedConnection(context.connection, addressText(clientHostAddress));
      if (requestPrincipal !== null) setPrincipal(client, decodePrincipal(requestPrincipal));
      const responseData = await services.handleEnveloped(requestData, client);
      return responseData === undefined
        ? { errorCode: ErrorCode.INVALID_REQUEST }
        : { errorCode: ErrorCode.NONE, responseData };
    },
    { interBroker: true },
  );
