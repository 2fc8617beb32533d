/** DescribeCluster (60), versions 0-2: the brokers with their endpoints, and the controller. */
import {
  type DescribeClusterRequest,
  type DescribeClusterResponse,
  describeCluster,
} from '../../../protocol/apis/describe-cluster.ts';
import { ErrorCode } from '../../../protocol/error-codes.ts';
import { clusterBits } from '../../../security/access.ts';
import { brokersOf, controllerForClients } from '../../membership/cluster-view.ts';
import type { BrokerServices } from '../../services.ts';
import { CLOSE, handler, type Outcome, type RequestContext } from '../handler.ts';

const BROKER_ENDPOINTS = 1;
const CONTROLLER_ENDPOINTS = 2;
const NOT_REQUESTED = -(2 ** 31);

export const handleDescribeCluster = (services: BrokerServices) =>
  handler(
    describeCluster,
    'none',
    async (request, context): Promise<Outcome<DescribeClusterResponse>> => {
      // Controllers send this request while they start, so it must not wait for the serving gate.
      if (request.endpointType === CONTROLLER_ENDPOINTS && isOnControllerListener(services, context))
        return controllersOf(services);
      if (!services.servingGate.isOpen && !(await services.servingGate.pass())) return CLOSE;
      return describe(services, request, context);
    },
    { skipsServingGate: true },
  );

function isOnControllerListener({ quorum, config }: BrokerServices, { connection }: RequestContext): boolean {
  const names = config().get('controller.listener.names');
  return quorum.peers !== undefined && names.some((name) => name.toUpperCase() === connection.listenerName);
}

function describe(
  services: BrokerServices,
  request: DescribeClusterRequest,
  context: RequestContext,
): DescribeClusterResponse {
  const { endpointType } = request;
  if (endpointType !== BROKER_ENDPOINTS) {
    const errorCode =
      endpointType === CONTROLLER_ENDPOINTS ? ErrorCode.MISMATCHED_ENDPOINT_TYPE : ErrorCode.UNSUPPORTED_ENDPOINT_TYPE;
    const errorMessage = 'brokers return only broker endpoints';
    return { errorCode, errorMessage, clusterId: '', brokers: [] };
  }
  return {
    endpointType,
    clusterId: services.quorum.image().clusterId,
    // A follower remembers a leader that is gone until another one is elected.
    controllerId: services.quorum.controllerProblem === undefined ? controllerForClients(services) : -1,
    brokers: brokersOf(services.quorum.image(), context.connection.listenerName, {
      includeFenced: request.includeFencedBrokers,
    }).map(({ id, host, port, rack, fenced }) => ({ brokerId: id, host, port, rack, isFenced: fenced })),
    clusterAuthorizedOperations: request.includeClusterAuthorizedOperations
      ? clusterBits(context.access)
      : NOT_REQUESTED,
  };
}

/** The cluster id is empty if this node has no metadata log. A node that has one listens only after it has loaded it. */
function controllersOf({ quorum }: BrokerServices): DescribeClusterResponse {
  return {
    endpointType: CONTROLLER_ENDPOINTS,
    clusterId: quorum.peers?.() === undefined ? '' : quorum.image().clusterId,
    controllerId: quorum.controllerId(),
    brokers: (quorum.peers?.()?.controllers ?? []).map(({ id, host, port }) => {
      return { brokerId: id, host, port, rack: null, isFenced: false };
    }),
    clusterAuthorizedOperations: NOT_REQUESTED,
  };
}
