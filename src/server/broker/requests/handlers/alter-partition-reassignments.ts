/** AlterPartitionReassignments (45), versions 0-1: moves replicas to other brokers. The controller handles it. */

import { alterPartitionReassignments } from '../../../../common/protocol/apis/alter-partition-reassignments.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleAlterPartitionReassignments = (services: BrokerServices) =>
  handler(
    alterPartitionReassignments,
    [onCluster(Operation.alter)],
    (request) => services.controller.alterPartitionReassignments(request),
    {
      forController: true,
    },
  );
