/** Tells the connections of other nodes from those of clients, also on a listener that both use. */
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

/** A node sends what only nodes send, and has the right to replicate. The requests of a login do not tell. */
export function peerRoleOf(handler: Handler, request: unknown, access: Access): PeerRole {
  if (isSentByNodes(handler, request) && access.has(Operation.clusterAction, ResourceType.cluster, CLUSTER_NAME)) {
    return 'node';
  }
  return handler.traits.beforeAuthentication === true ? 'unknown' : 'client';
}

/** The brokers of Kafka introduce themselves like its clients. */
function isSentByNodes({ api, rights, traits }: Handler, request: unknown): boolean {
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
        traits.interBroker === true || (typeof rights !== 'string' && rights[0]?.operation === Operation.clusterAction)
      );
  }
}
