/** Distinguishes inter-node connections from client connections, even on a shared listener. */
import {
  type AddPartitionsToTxnRequest,
  addPartitionsToTxn,
} from '../../../common/protocol/apis/add-partitions-to-txn.ts';
import { type ApiVersionsRequest, apiVersions } from '../../../common/protocol/apis/api-versions.ts';
import { type FetchRequest, fetch } from '../../../common/protocol/apis/fetch.ts';
import { offsetForLeaderEpoch } from '../../../common/protocol/apis/offset-for-leader-epoch.ts';
import type { Access } from '../../../common/security/access.ts';
import { CLUSTER_NAME, ResourceType } from '../../../common/security/acl-types.ts';
import { Operation } from '../../../common/security/operations.ts';
import type { PeerRole } from '../../connections/connection.ts';
import { NODE_SOFTWARE } from '../../connections/nodes/node-connection.ts';
import type { Handler } from './handler.ts';

/**
 * A peer is a node if it sends a node-only request and has ClusterAction permission. Authentication requests reveal
 * neither role.
 */
export function peerRoleOf(handler: Handler, request: unknown, access: Access): PeerRole {
  if (isSentByNodes(handler, request) && access.has(Operation.clusterAction, ResourceType.cluster, CLUSTER_NAME)) {
    return 'node';
  }
  return handler.traits.beforeAuthentication === true ? 'unknown' : 'client';
}

/** Kafka brokers identify themselves like Kafka clients, so the software name alone is not enough. */
function isSentByNodes({ api, permissions, traits }: Handler, request: unknown): boolean {
  switch (api.key) {
    case apiVersions.key:
      return (request as ApiVersionsRequest).clientSoftwareName === NODE_SOFTWARE.clientSoftwareName;
    case fetch.key:
      return (request as FetchRequest).replicaId >= 0 || (request as FetchRequest).replicaState.replicaId >= 0;
    case offsetForLeaderEpoch.key:
      return (request as { readonly replicaId: number }).replicaId >= 0;
    case addPartitionsToTxn.key:
      return (request as AddPartitionsToTxnRequest).transactions.length > 0;
    default:
      return (
        traits.interBroker === true ||
        (typeof permissions !== 'string' && permissions[0]?.operation === Operation.clusterAction)
      );
  }
}
