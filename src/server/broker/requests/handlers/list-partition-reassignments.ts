/** ListPartitionReassignments (46), version 0: the reassignments in progress. The controller handles it. */

import { listPartitionReassignments } from '../../../../common/protocol/apis/list-partition-reassignments.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleListPartitionReassignments = (services: BrokerServices) =>
  handler(
    listPartitionReassignments,
    [onCluster(Operation.describe)],
    (request) => services.controller.listPartitionReassignments(request),
    {
      forController: true,
    },
  );
