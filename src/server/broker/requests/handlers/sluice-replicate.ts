/** SluiceReplicate (21325), version 0: a follower asks this broker to push records over this connection. */

import { sluiceReplicate } from '../../../../common/protocol/apis/sluice-replicate.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { LeaderStream } from '../../../replication/stream/leader-stream.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleSluiceReplicate = (services: BrokerServices) =>
  handler(
    sluiceReplicate,
    [onCluster(Operation.clusterAction)],
    ({ replicaId: brokerId, replicaEpoch: brokerEpoch, ...limits }, { connection, usage }) => {
      const { clock, config, replicas, servingGate, saslAuthenticator, accessControl } = services;
      usage?.exempt();
      if (!config().get('sluice.replica.stream.enable')) return { errorCode: ErrorCode.UNSUPPORTED_VERSION };
      if (brokerId < 0 || connection.upgrade === undefined) return { errorCode: ErrorCode.INVALID_REQUEST };
      // The same checks that every follower Fetch must pass.
      const isAllowed = (): boolean =>
        servingGate.isOpen &&
        !saslAuthenticator.hasExpired(connection) &&
        accessControl.accessOf(connection).allows(Operation.clusterAction, ResourceType.cluster, CLUSTER_NAME);
      const upgrade = connection.upgrade.bind(connection);
      new LeaderStream({ brokerId, brokerEpoch }, limits, { clock, config, replicas, isAllowed, upgrade });
      return { errorCode: ErrorCode.NONE };
    },
    { onlyForSluice: true },
  );
