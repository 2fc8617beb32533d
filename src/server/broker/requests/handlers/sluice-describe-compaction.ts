/**
 * SluiceDescribeCompaction (21333), version 0: another replica's log cleaner asks how far this replica has been
 * compacted.
 */
import { sluiceDescribeCompaction } from '../../../../common/protocol/apis/sluice-describe-compaction.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Operation } from '../../../../common/security/operations.ts';
import type { BrokerServices } from '../../services.ts';
import { handler } from '../handler.ts';
import { onCluster } from '../required-permissions.ts';

export const handleSluiceDescribeCompaction = (services: BrokerServices) =>
  handler(
    sluiceDescribeCompaction,
    [onCluster(Operation.clusterAction)],
    ({ topicId, partition }, { usage }) => {
      usage?.exempt();
      const replica = services.replicas.findById(topicId, partition);
      if (typeof replica === 'number') return { errorCode: replica, replicas: [] };
      const assigned = services.quorum.image().topics.byName.get(replica.topic)?.partitions[partition]?.replicas ?? [];
      const replicas = assigned.map((brokerId) => ({ brokerId }));
      return { errorCode: ErrorCode.NONE, cleanedTo: services.logs.cleanedTo(replica), replicas };
    },
    { onlyForSluice: true },
  );
