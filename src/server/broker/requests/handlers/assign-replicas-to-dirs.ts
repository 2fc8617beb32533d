/** AssignReplicasToDirs (73), version 0: a broker reports the log directories of its replicas to the controller. */

import { assignReplicasToDirs } from '../../../../common/protocol/apis/assign-replicas-to-dirs.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleAssignReplicasToDirs = (services: BrokerServices) =>
  handler(
    assignReplicasToDirs,
    [onCluster(Operation.clusterAction)],
    (request) => services.controller.assignReplicasToDirs(request),
    { interBroker: true },
  );
