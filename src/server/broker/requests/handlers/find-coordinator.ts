/** FindCoordinator (10), versions 0-6: the brokers that coordinate groups, transactions and share partitions. */
import { type FindCoordinatorResponse, findCoordinator } from '../../../../common/protocol/apis/find-coordinator.ts';
import { type ErrorCode as Code, ErrorCode, errorMessage } from '../../../../common/protocol/error-codes.ts';
import { CLUSTER_NAME, ResourceType } from '../../../../common/security/acl-types.ts';
import type { CoordinatorEntry } from '../../coordinators.ts';
import { type BrokerAddress, brokersOf } from '../../membership/cluster-view.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { deniedError } from '../required-permissions.ts';

type Coordinator = Pick<BrokerAddress, 'id' | 'host' | 'port'> & {
  readonly errorCode: Code;
  readonly errorMessage: string;
};

export const handleFindCoordinator = (services: BrokerServices) =>
  handler(findCoordinator, 'checked by the handler', async (request, context): Promise<FindCoordinatorResponse> => {
    const version = context.header.apiVersion;
    const entry = services.coordinators.find(
      ({ lookup }) => lookup?.keyType === request.keyType && version >= (lookup.sinceVersion ?? 0),
    );
    const check = (key: string): string | Code => {
      if (entry?.lookup === undefined) return ErrorCode.INVALID_REQUEST;
      const { operation, resourceType, normalizeKey } = entry.lookup;
      const name = resourceType === ResourceType.cluster ? CLUSTER_NAME : key;
      if (!context.access.allows(operation, resourceType, name)) return deniedError(resourceType);
      return normalizeKey === undefined ? key : (normalizeKey(key) ?? ErrorCode.INVALID_REQUEST);
    };
    const checked = (version >= findCoordinator.since.keyList ? request.coordinatorKeys : [request.key]).map(check);
    // Only a client that may use the coordinator makes the broker create its topic.
    if (checked.some((key) => typeof key === 'string')) await services.internalTopics.ensure(entry!.topic);
    const find = (index: number): Coordinator => {
      const key = checked[index]!;
      return typeof key === 'string'
        ? findLeader(services, entry!, key, context.connection.listenerName)
        : noCoordinator(key);
    };
    if (version >= findCoordinator.since.keyList) {
      return {
        errorCode: ErrorCode.NONE,
        nodeId: 0,
        host: '',
        port: 0,
        errorMessage: null,
        coordinators: request.coordinatorKeys.map((key, index) => {
          const { id: nodeId, ...coordinator } = find(index);
          // Like Kafka, sends no message with this error.
          const hasNoMessage = coordinator.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE;
          return { key, nodeId, ...coordinator, errorMessage: hasNoMessage ? '' : coordinator.errorMessage };
        }),
      };
    }
    const { id: nodeId, ...coordinator } = find(0);
    const message = coordinator.errorCode === ErrorCode.NONE ? 'NONE' : coordinator.errorMessage;
    return { nodeId, ...coordinator, errorMessage: message, coordinators: [] };
  });

/** The coordinator is the leader of the partition that stores the key. */
function findLeader(
  { quorum }: BrokerServices,
  { topic, coordinator }: CoordinatorEntry,
  key: string,
  listenerName: string,
): Coordinator {
  const image = quorum.image();
  const { partitions } = image.topics.byName.get(topic) ?? {};
  const partition = partitions?.[coordinator.partitionFor(key)];
  const broker = brokersOf(image, listenerName).find(({ id }) => id === partition?.leader);
  return broker === undefined
    ? noCoordinator(ErrorCode.COORDINATOR_NOT_AVAILABLE)
    : { id: broker.id, host: broker.host, port: broker.port, errorCode: ErrorCode.NONE, errorMessage: '' };
}

function noCoordinator(errorCode: Code, message = errorMessage(errorCode)): Coordinator {
  return { id: -1, host: '', port: -1, errorCode, errorMessage: message };
}
