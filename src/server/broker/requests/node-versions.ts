/** The version of this node, and those of dedicated controllers, which clients cannot ask themselves. */
import { SluiceError } from '../../../common/base/errors.ts';
import { SLUICE_VERSION } from '../../../common/base/version.ts';
import { type NodeVersion, sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import type { Address } from '../../connections/nodes/node-connector.ts';
import { latestVoters } from '../../metadata/quorums/raft/quorum-history.ts';
import type { BrokerServices } from '../services.ts';

const CONTROLLER_REQUEST = { connectionClass: 'monitoring', timeoutMs: 2000 } as const;

/** Leaves out controllers that do not respond, and those of Kafka. */
export async function nodeVersions(services: BrokerServices, withControllers: boolean): Promise<NodeVersion[]> {
  const { quorum, brokerId } = services;
  const history = withControllers ? quorum.peers?.()?.state.history : undefined;
  const voters = history === undefined ? [] : latestVoters(history);
  const [listener] = services.config().get('controller.listener.names');
  const ofControllers = voters
    .filter(({ id }) => id !== brokerId && !quorum.image().brokers.has(id))
    .map(({ endpoints }) => {
      const address = endpoints.find(({ name }) => name === listener) ?? endpoints[0];
      return address === undefined ? [] : askController(services, address);
    });
  return [{ nodeId: brokerId, version: SLUICE_VERSION }, ...(await Promise.all(ofControllers)).flat()];
}

async function askController({ nodes }: BrokerServices, address: Address): Promise<readonly NodeVersion[]> {
  try {
    const response = await nodes.controllers.request(address, sluiceQuery, { wantsVersion: true }, CONTROLLER_REQUEST);
    return response.nodeVersions ?? [];
  } catch (error) {
    if (!(error instanceof SluiceError)) throw error;
    return [];
  }
}
