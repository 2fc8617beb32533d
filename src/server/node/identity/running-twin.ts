/**
 * Detects whether this node is already running, which happens if this process was started from a clone of its machine.
 */

import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { mark } from '../../../common/base/marks.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { apiVersions } from '../../../common/protocol/apis/api-versions.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { Nodes } from '../../connections/nodes/node-client.ts';
import { NODE_SOFTWARE, type NodeConnection } from '../../connections/nodes/node-connection.ts';
import type { Address } from '../../connections/nodes/node-connector.ts';

/** A stopped node's address refuses connections immediately, unless a firewall drops them. */
const OPTIONS = { timeoutMs: 1000 };

/**
 * Rejects with SluiceError BROKER_ID_IN_USE if this node of this cluster responds at one of the addresses. Call it before the
 * listener with that address opens.
 */
export async function rejectRunningTwin(
  node: { readonly clusterId: string; readonly nodeId: BrokerId },
  addresses: readonly Address[],
  nodes: Pick<Nodes<Address>, 'connect'>,
): Promise<void> {
  const respondsAsNode = async (address: Address): Promise<boolean> => {
    let connection: NodeConnection | undefined;
    let isChecked = false;
    const body = (version: number) => {
      isChecked = version >= apiVersions.since.expectedNode;
      return { ...NODE_SOFTWARE, ...node };
    };
    try {
      connection = await nodes.connect(address, OPTIONS);
      return (await connection.request(apiVersions, body, OPTIONS)).errorCode === ErrorCode.NONE && isChecked;
    } catch {
      return false;
    } finally {
      void connection?.close();
    }
  };
  const distinct = [...new Map(addresses.map((address) => [formatEndpoint(address), address])).values()];
  const twin = distinct[(await Promise.all(distinct.map(respondsAsNode))).indexOf(true)];
  if (twin === undefined) return;
  mark('node runs already');
  throw new SluiceError('BROKER_ID_IN_USE', `node.id=${node.nodeId} is used by the node at ${formatEndpoint(twin)}`, {
    remedy:
      'Stop one of the two. A copy of a node can join the cluster only with its own node.id and empty directories.',
  });
}
