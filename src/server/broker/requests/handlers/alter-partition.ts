/** AlterPartition (56), versions 2-3: the leader of a partition proposes new in-sync replicas to the controller. */

import { alterPartition } from '../../../../common/protocol/apis/alter-partition.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleAlterPartition = (services: BrokerServices) =>
  handler(
    alterPartition,
    [onCluster(Operation.clusterAction)],
    (request) => services.controller.alterPartition(request),
    { interBroker: true },
  );
