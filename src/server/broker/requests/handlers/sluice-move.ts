/** SluiceMove (21329), version 0: the balancer asks the controller to move leaders and replicas. */

import { sluiceMove } from '../../../../common/protocol/apis/sluice-move.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleSluiceMove = (services: BrokerServices) =>
  handler(
    sluiceMove,
    [onCluster(Operation.clusterAction)],
    (request) => services.controller.applyBalancerMoves(request),
    {
      interBroker: true,
      onlyForSluice: true,
    },
  );
