/** SluiceDescribeQueues (21330), version 0: a share group's partitions, and the job counts from their leaders. */

import {
  MAX_QUEUE_PARTITIONS,
  type NamedSharePartition,
  type SluiceDescribeQueuesRequest,
  sluiceDescribeQueues,
} from '../../../../common/protocol/apis/sluice-describe-queues.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import type { Access } from '../../../../common/security/access.ts';
import { ResourceType } from '../../../../common/security/acl-types.ts';
import { Operation } from '../../../../common/security/operations.ts';
import { toTopicPartitionList } from '../../../coordinator/group/modern/partitions.ts';
import { isRequestError } from '../../../coordinator/group/modern/request-error.ts';
import { ShareGroupService } from '../../../coordinator/group/modern/share/share-group-service.ts';
import type { BrokerServices } from '../../services.ts';
import { whyNoShareGroups } from '../group-protocols.ts';
import { handler } from '../handler.ts';
import { readLeaderCounts } from '../leader-counts.ts';
import { onCluster, onGroup } from '../required-permissions.ts';

const MAX_TIMEOUT_MS = 10_000;
const EMPTY = { groupPartitions: [], partitions: [] };

/** The handler checks the group and the topic of each partition. */
const PERMISSIONS = [
  onGroup(Operation.describe),
  onCluster(Operation.clusterAction, { appliesTo: (request) => request['isFromBroker'] === true }),
];

export const handleSluiceDescribeQueues = (services: BrokerServices) =>
  handler(
    sluiceDescribeQueues,
    PERMISSIONS,
    async (request, { access }) => {
      if (whyNoShareGroups(services) !== undefined) return { ...EMPTY, errorCode: ErrorCode.UNSUPPORTED_VERSION };
      if (request.partitions.length > MAX_QUEUE_PARTITIONS) return { ...EMPTY, errorCode: ErrorCode.INVALID_REQUEST };
      const partitions = request.partitions.map((each) => describePartition(services, access, request, each));
      return {
        ...EMPTY,
        partitions: await Promise.all(partitions),
        ...(request.groupId !== null && (await partitionsOfGroup(services, access, request.groupId))),
      };
    },
    { onlyForSluice: true },
  );

/** Unlike DescribeShareGroupOffsets, this waits for no other broker. */
async function partitionsOfGroup(services: BrokerServices, access: Access, groupId: string) {
  const initialized = await new ShareGroupService(services).initializedPartitions(groupId);
  if (isRequestError(initialized)) return { errorCode: initialized.errorCode };
  const { byId } = services.quorum.image().topics;
  const groupPartitions = toTopicPartitionList(initialized).flatMap(({ topicId, partitions }) => {
    const topic = byId.get(topicId)?.name;
    if (topic === undefined || !access.allows(Operation.describe, ResourceType.topic, topic)) return [];
    return partitions.map((partition) => ({ topic, partition }));
  });
  return { groupPartitions };
}

async function describePartition(
  services: BrokerServices,
  access: Access,
  { isFromBroker, wantsFailures, timeoutMs }: SluiceDescribeQueuesRequest,
  wanted: NamedSharePartition,
) {
  if (!isFromBroker && !access.allows(Operation.describe, ResourceType.group, wanted.groupId)) {
    return { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED };
  }
  if (!isFromBroker && !access.allows(Operation.describe, ResourceType.topic, wanted.topic)) {
    return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED };
  }
  const counts = await readLeaderCounts(services, wanted, Math.min(Math.max(0, timeoutMs), MAX_TIMEOUT_MS));
  if (typeof counts === 'number') return { errorCode: counts };
  const failures = wantsFailures ? counts.failures : [];
  // A worker's failure reason often quotes the record, so it requires Read permission.
  const mayRead = failures.length === 0 || access.allows(Operation.read, ResourceType.topic, wanted.topic);
  return { counts: { ...counts, failures: mayRead ? failures : failures.map((each) => ({ ...each, reason: null })) } };
}
