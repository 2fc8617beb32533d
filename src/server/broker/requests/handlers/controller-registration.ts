/** ControllerRegistration (70): a controller reports its addresses and features to the active one. */
import { controllerRegistration } from '../../../../common/protocol/apis/controller-registration.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleControllerRegistration = (services: BrokerServices) =>
  handler(
    controllerRegistration,
    [onCluster(Operation.clusterAction)],
    (request) => services.controller.controllerRegistration(request),
    { interBroker: true },
  );
