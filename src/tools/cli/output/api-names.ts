import { sluiceAddJobs } from '../../../common/protocol/apis/sluice-add-jobs.ts';
import { sluiceDefineQueue } from '../../../common/protocol/apis/sluice-define-queue.ts';
import { sluiceDescribeCompaction } from '../../../common/protocol/apis/sluice-describe-compaction.ts';
import { sluiceDescribeQueues } from '../../../common/protocol/apis/sluice-describe-queues.ts';
import { sluiceExportProgress } from '../../../common/protocol/apis/sluice-export-progress.ts';
import { sluiceExportUsers } from '../../../common/protocol/apis/sluice-export-users.ts';
import { sluiceHoldCommits } from '../../../common/protocol/apis/sluice-hold-commits.ts';
import { sluiceImportProgress } from '../../../common/protocol/apis/sluice-import-progress.ts';
import { sluiceImportUsers } from '../../../common/protocol/apis/sluice-import-users.ts';
import { sluiceJobs } from '../../../common/protocol/apis/sluice-jobs.ts';
import { sluiceAlterMirror, sluiceMirrorPeer, sluiceMirrors } from '../../../common/protocol/apis/sluice-mirrors.ts';
import { sluiceMove } from '../../../common/protocol/apis/sluice-move.ts';
import { sluiceQuery } from '../../../common/protocol/apis/sluice-query.ts';
import { sluiceReadSchemas } from '../../../common/protocol/apis/sluice-read-schemas.ts';
import { sluiceRecordSchemaIds } from '../../../common/protocol/apis/sluice-record-schema-ids.ts';
import { sluiceReplicate } from '../../../common/protocol/apis/sluice-replicate.ts';
import { sluiceRestoreRecords } from '../../../common/protocol/apis/sluice-restore-records.ts';
import { sluiceWriteSchemas } from '../../../common/protocol/apis/sluice-write-schemas.ts';

/** The names of Kafka's APIs by API key. */
export const API_NAMES: readonly string[] = [
  'Produce',
  'Fetch',
  'ListOffsets',
  'Metadata',
  'LeaderAndIsr',
  'StopReplica',
  'UpdateMetadata',
  'ControlledShutdown',
  'OffsetCommit',
  'OffsetFetch',
  'FindCoordinator',
  'JoinGroup',
  'Heartbeat',
  'LeaveGroup',
  'SyncGroup',
  'DescribeGroups',
  'ListGroups',
  'SaslHandshake',
  'ApiVersions',
  'CreateTopics',
  'DeleteTopics',
  'DeleteRecords',
  'InitProducerId',
  'OffsetForLeaderEpoch',
  'AddPartitionsToTxn',
  'AddOffsetsToTxn',
  'EndTxn',
  'WriteTxnMarkers',
  'TxnOffsetCommit',
  'DescribeAcls',
  'CreateAcls',
  'DeleteAcls',
  'DescribeConfigs',
  'AlterConfigs',
  'AlterReplicaLogDirs',
  'DescribeLogDirs',
  'SaslAuthenticate',
  'CreatePartitions',
  'CreateDelegationToken',
  'RenewDelegationToken',
  'ExpireDelegationToken',
  'DescribeDelegationToken',
  'DeleteGroups',
  'ElectLeaders',
  'IncrementalAlterConfigs',
  'AlterPartitionReassignments',
  'ListPartitionReassignments',
  'OffsetDelete',
  'DescribeClientQuotas',
  'AlterClientQuotas',
  'DescribeUserScramCredentials',
  'AlterUserScramCredentials',
  'Vote',
  'BeginQuorumEpoch',
  'EndQuorumEpoch',
  'DescribeQuorum',
  'AlterPartition',
  'UpdateFeatures',
  'Envelope',
  'FetchSnapshot',
  'DescribeCluster',
  'DescribeProducers',
  'BrokerRegistration',
  'BrokerHeartbeat',
  'UnregisterBroker',
  'DescribeTransactions',
  'ListTransactions',
  'AllocateProducerIds',
  'ConsumerGroupHeartbeat',
  'ConsumerGroupDescribe',
  'ControllerRegistration',
  'GetTelemetrySubscriptions',
  'PushTelemetry',
  'AssignReplicasToDirs',
  'ListConfigResources',
  'DescribeTopicPartitions',
  'ShareGroupHeartbeat',
  'ShareGroupDescribe',
  'ShareFetch',
  'ShareAcknowledge',
  'AddRaftVoter',
  'RemoveRaftVoter',
  'UpdateRaftVoter',
  'InitializeShareGroupState',
  'ReadShareGroupState',
  'WriteShareGroupState',
  'DeleteShareGroupState',
  'ReadShareGroupStateSummary',
  'StreamsGroupHeartbeat',
  'StreamsGroupDescribe',
  'DescribeShareGroupOffsets',
  'AlterShareGroupOffsets',
  'DeleteShareGroupOffsets',
  'StreamsGroupTopologyDescriptionUpdate',
  'UnregisterController',
];

const SLUICE_APIS = [
  sluiceQuery,
  sluiceMove,
  sluiceRecordSchemaIds,
  sluiceReplicate,
  sluiceRestoreRecords,
  sluiceHoldCommits,
  sluiceExportUsers,
  sluiceImportUsers,
  sluiceDefineQueue,
  sluiceDescribeQueues,
  sluiceAddJobs,
  sluiceJobs,
  sluiceExportProgress,
  sluiceImportProgress,
  sluiceReadSchemas,
  sluiceWriteSchemas,
  sluiceDescribeCompaction,
  sluiceMirrors,
  sluiceAlterMirror,
  sluiceMirrorPeer,
];

export function apiName(key: number): string {
  return API_NAMES[key] ?? SLUICE_APIS.find((api) => api.key === key)?.name ?? `Unknown(${key})`;
}
