/** AllocateProducerIds (67): the controller allocates a block of producer ids to a broker. */

import { allocateProducerIds } from '../../../../common/protocol/apis/allocate-producer-ids.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleAllocateProducerIds = (services: BrokerServices) =>
  handler(
    allocateProducerIds,
    [onCluster(Operation.clusterAction)],
    (request) => services.controller.allocateProducerIds(request),
    { interBroker: true },
  );
