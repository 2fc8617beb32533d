/** All request handlers. ApiVersions lists those that its listener serves. */

import type { ApiVersionsResponse } from '../../../common/protocol/apis/api-versions.ts';
import type { PeerVersions } from '../../connections/nodes/node-connection.ts';
import { withAdmission } from '../admission/admission.ts';
import type { BrokerServices } from '../services.ts';
import { handleFetch } from './fetch/fetch.ts';
import type { Handler } from './handler.ts';
import { handleCreateAcls, handleDeleteAcls, handleDescribeAcls } from './handlers/acls.ts';
import { handleAddOffsetsToTxn } from './handlers/add-offsets-to-txn.ts';
import { handleAddPartitionsToTxn } from './handlers/add-partitions-to-txn.ts';
import { handleAllocateProducerIds } from './handlers/allocate-producer-ids.ts';
import { handleAlterClientQuotas } from './handlers/alter-client-quotas.ts';
import { handleAlterConfigs } from './handlers/alter-configs.ts';
import { handleAlterPartition } from './handlers/alter-partition.ts';
import { handleAlterPartitionReassignments } from './handlers/alter-partition-reassignments.ts';
import { handleAlterReplicaLogDirs } from './handlers/alter-replica-log-dirs.ts';
import { handleAlterShareGroupOffsets } from './handlers/alter-share-group-offsets.ts';
import { handleAlterUserScramCredentials } from './handlers/alter-user-scram-credentials.ts';
import { handleApiVersions, type PeerKind } from './handlers/api-versions.ts';
import { handleAssignReplicasToDirs } from './handlers/assign-replicas-to-dirs.ts';
import { handleBrokerHeartbeat } from './handlers/broker-heartbeat.ts';
import { handleBrokerRegistration } from './handlers/broker-registration.ts';
import { handleConsumerGroupDescribe } from './handlers/consumer-group-describe.ts';
import { handleConsumerGroupHeartbeat } from './handlers/consumer-group-heartbeat.ts';
import { handleControllerRegistration } from './handlers/controller-registration.ts';
import { handleCreatePartitions } from './handlers/create-partitions.ts';
import { handleCreateTopics } from './handlers/create-topics.ts';
import {
  handleCreateDelegationToken,
  handleDescribeDelegationToken,
  handleExpireDelegationToken,
  handleRenewDelegationToken,
} from './handlers/delegation-tokens.ts';
import { handleDeleteGroups } from './handlers/delete-groups.ts';
import { handleDeleteRecords } from './handlers/delete-records.ts';
import { handleDeleteShareGroupOffsets } from './handlers/delete-share-group-offsets.ts';
import { handleDeleteTopics } from './handlers/delete-topics.ts';
import { handleDescribeClientQuotas } from './handlers/describe-client-quotas.ts';
import { handleDescribeCluster } from './handlers/describe-cluster.ts';
import { handleDescribeConfigs } from './handlers/describe-configs.ts';
import { handleDescribeGroups } from './handlers/describe-groups.ts';
import { handleDescribeLogDirs } from './handlers/describe-log-dirs.ts';
import { handleDescribeProducers } from './handlers/describe-producers.ts';
import { handleDescribeQuorum } from './handlers/describe-quorum.ts';
import { handleDescribeShareGroupOffsets } from './handlers/describe-share-group-offsets.ts';
import { handleDescribeTopicPartitions } from './handlers/describe-topic-partitions.ts';
import { handleDescribeTransactions } from './handlers/describe-transactions.ts';
import { handleDescribeUserScramCredentials } from './handlers/describe-user-scram-credentials.ts';
import { handleElectLeaders } from './handlers/elect-leaders.ts';
import { handleEndTxn } from './handlers/end-txn.ts';
import { handleEnvelope } from './handlers/envelope.ts';
import { handleFetchSnapshot } from './handlers/fetch-snapshot.ts';
import { handleFindCoordinator } from './handlers/find-coordinator.ts';
import { handleHeartbeat } from './handlers/heartbeat.ts';
import { handleIncrementalAlterConfigs } from './handlers/incremental-alter-configs.ts';
import { handleInitProducerId } from './handlers/init-producer-id.ts';
import { handleJoinGroup } from './handlers/join-group.ts';
import { handleLeaveGroup } from './handlers/leave-group.ts';
import { handleListConfigResources } from './handlers/list-config-resources.ts';
import { handleListGroups } from './handlers/list-groups.ts';
import { handleListOffsets } from './handlers/list-offsets.ts';
import { handleListPartitionReassignments } from './handlers/list-partition-reassignments.ts';
import { handleListTransactions } from './handlers/list-transactions.ts';
import { handleMetadata } from './handlers/metadata.ts';
import { handleOffsetCommit } from './handlers/offset-commit.ts';
import { handleOffsetDelete } from './handlers/offset-delete.ts';
import { handleOffsetFetch } from './handlers/offset-fetch.ts';
import { handleOffsetForLeaderEpoch } from './handlers/offset-for-leader-epoch.ts';
import {
  handleBeginQuorumEpoch,
  handleEndQuorumEpoch,
  handleUpdateRaftVoter,
  handleVote,
} from './handlers/quorum-peers.ts';
import { handleAddRaftVoter, handleRemoveRaftVoter } from './handlers/raft-voters.ts';
import { handleSaslAuthenticate, handleSaslHandshake } from './handlers/sasl.ts';
import { handleShareAcknowledge } from './handlers/share-acknowledge.ts';
import { handleShareFetch } from './handlers/share-fetch.ts';
import { handleShareGroupDescribe } from './handlers/share-group-describe.ts';
import { handleShareGroupHeartbeat } from './handlers/share-group-heartbeat.ts';
import {
  handleDeleteShareGroupState,
  handleInitializeShareGroupState,
  handleReadShareGroupState,
  handleReadShareGroupStateSummary,
  handleWriteShareGroupState,
} from './handlers/share-group-state.ts';
import { handleSluiceAddJobs } from './handlers/sluice-add-jobs.ts';
import { handleSluiceDefineQueue } from './handlers/sluice-define-queue.ts';
import { handleSluiceDescribeCompaction } from './handlers/sluice-describe-compaction.ts';
import { handleSluiceDescribeQueues } from './handlers/sluice-describe-queues.ts';
import { handleSluiceHoldCommits } from './handlers/sluice-hold-commits.ts';
import { handleSluiceJobs } from './handlers/sluice-jobs.ts';
import { handleSluiceAlterMirror, handleSluiceMirrorPeer, handleSluiceMirrors } from './handlers/sluice-mirrors.ts';
import { handleSluiceMove } from './handlers/sluice-move.ts';
import { handleSluiceExportProgress, handleSluiceImportProgress } from './handlers/sluice-progress.ts';
import { handleSluiceQuery } from './handlers/sluice-query.ts';
import { handleSluiceRecordSchemaIds } from './handlers/sluice-record-schema-ids.ts';
import { handleSluiceReplicate } from './handlers/sluice-replicate.ts';
import { handleSluiceRestoreRecords } from './handlers/sluice-restore-records.ts';
import { handleSluiceReadSchemas, handleSluiceWriteSchemas } from './handlers/sluice-schemas.ts';
import { handleSluiceExportUsers, handleSluiceImportUsers } from './handlers/sluice-users.ts';
import { handleStreamsGroupDescribe } from './handlers/streams-group-describe.ts';
import { handleStreamsGroupHeartbeat } from './handlers/streams-group-heartbeat.ts';
import { handleStreamsGroupTopologyDescriptionUpdate } from './handlers/streams-group-topology-description-update.ts';
import { handleSyncGroup } from './handlers/sync-group.ts';
import { handleGetTelemetrySubscriptions, handlePushTelemetry } from './handlers/telemetry.ts';
import { handleTxnOffsetCommit } from './handlers/txn-offset-commit.ts';
import { handleUnregisterBroker } from './handlers/unregister-broker.ts';
import { handleUnregisterController } from './handlers/unregister-controller.ts';
import { handleUpdateFeatures } from './handlers/update-features.ts';
import { handleWriteTxnMarkers } from './handlers/write-txn-markers.ts';
import { serves } from './listener-apis.ts';
import { MemberQueue } from './member-queue.ts';
import { handleProduce } from './produce/produce.ts';

const HANDLER_FACTORIES: readonly ((services: BrokerServices) => Handler)[] = [
  handleProduce,
  handleFetch,
  handleShareFetch,
  handleShareAcknowledge,
  handleListOffsets,
  handleMetadata,
  handleCreateTopics,
  handleDeleteTopics,
  handleDeleteRecords,
  handleOffsetCommit,
  handleOffsetFetch,
  handleFindCoordinator,
  handleJoinGroup,
  handleHeartbeat,
  handleLeaveGroup,
  handleSyncGroup,
  handleDescribeGroups,
  handleListGroups,
  handleInitProducerId,
  handleAddPartitionsToTxn,
  handleAddOffsetsToTxn,
  handleEndTxn,
  handleWriteTxnMarkers,
  handleTxnOffsetCommit,
  handleInitializeShareGroupState,
  handleReadShareGroupState,
  handleWriteShareGroupState,
  handleDeleteShareGroupState,
  handleReadShareGroupStateSummary,
  handleDescribeTransactions,
  handleOffsetForLeaderEpoch,
  handleDescribeConfigs,
  handleAlterConfigs,
  handleAlterReplicaLogDirs,
  handleDescribeLogDirs,
  handleCreatePartitions,
  handleDeleteGroups,
  handleIncrementalAlterConfigs,
  handleOffsetDelete,
  handleDescribeCluster,
  handleDescribeProducers,
  handleListConfigResources,
  handleGetTelemetrySubscriptions,
  handlePushTelemetry,
  handleUpdateFeatures,
  handleStreamsGroupHeartbeat,
  handleStreamsGroupDescribe,
  handleStreamsGroupTopologyDescriptionUpdate,
  handleConsumerGroupHeartbeat,
  handleConsumerGroupDescribe,
  handleShareGroupHeartbeat,
  handleShareGroupDescribe,
  handleDescribeShareGroupOffsets,
  handleAlterShareGroupOffsets,
  handleDeleteShareGroupOffsets,
  handleDescribeTopicPartitions,
  handleEnvelope,
  handleFetchSnapshot,
  handleAllocateProducerIds,
  handleElectLeaders,
  handleAlterPartitionReassignments,
  handleListPartitionReassignments,
  handleAlterPartition,
  handleBrokerRegistration,
  handleBrokerHeartbeat,
  handleUnregisterBroker,
  handleUnregisterController,
  handleSaslHandshake,
  handleSaslAuthenticate,
  handleDescribeAcls,
  handleCreateAcls,
  handleDeleteAcls,
  handleDescribeClientQuotas,
  handleAlterClientQuotas,
  handleDescribeUserScramCredentials,
  handleAlterUserScramCredentials,
  handleCreateDelegationToken,
  handleRenewDelegationToken,
  handleExpireDelegationToken,
  handleDescribeDelegationToken,
  handleListTransactions,
  handleAssignReplicasToDirs,
  handleControllerRegistration,
  handleVote,
  handleBeginQuorumEpoch,
  handleEndQuorumEpoch,
  handleUpdateRaftVoter,
  handleAddRaftVoter,
  handleRemoveRaftVoter,
  handleDescribeQuorum,
  handleSluiceQuery,
  handleSluiceReplicate,
  handleSluiceMove,
  handleSluiceRecordSchemaIds,
  handleSluiceDefineQueue,
  handleSluiceDescribeQueues,
  handleSluiceAddJobs,
  handleSluiceJobs,
  handleSluiceExportProgress,
  handleSluiceImportProgress,
  handleSluiceRestoreRecords,
  handleSluiceHoldCommits,
  handleSluiceExportUsers,
  handleSluiceImportUsers,
  handleSluiceReadSchemas,
  handleSluiceWriteSchemas,
  handleSluiceDescribeCompaction,
  handleSluiceMirrors,
  handleSluiceAlterMirror,
  handleSluiceMirrorPeer,
];

export function createHandlers(services: BrokerServices): Handler[] {
  const members = new MemberQueue(services.clock);
  const handlers = HANDLER_FACTORIES.map((create) => members.wrap(withAdmission(services, create(services))));
  const supportedApis = (listener: string, peer: PeerKind): ApiVersionsResponse['apiKeys'] => {
    const hasRaft = services.quorum.peers !== undefined;
    const roles = services.rolesOf(listener);
    // Clients do not see the APIs of a controller that shares their listener.
    const listed = roles.broker && peer !== 'node' ? { ...roles, controller: false } : roles;
    // Forwarded requests reach the controller unchanged, so an older controller limits their versions.
    const ofController = services.controllerGateway.controllerVersions();
    return handlers
      .filter((each) => serves(listed, each) && (hasRaft || each.traits.onlyWithRaft !== true))
      .filter(({ traits }) => peer !== 'other' || traits.onlyForSluice !== true)
      .flatMap(({ api, traits }) => {
        const needsController = traits.forController === true && traits.worksWithAnyController !== true;
        const limit = needsController && ofController !== undefined ? ofController(api) : api.advertised;
        if (limit === undefined) return [];
        const minVersion = Math.max(api.advertised.from, limit.from);
        const maxVersion = Math.min(api.advertised.to, limit.to);
        return minVersion > maxVersion ? [] : [{ apiKey: api.key, minVersion, maxVersion }];
      });
  };
  // Cached because every connection asks. The response depends only on the cache key and the controller.
  const known = new Map<string, ApiVersionsResponse['apiKeys']>();
  let knownController: PeerVersions | undefined;
  const knownApis: typeof supportedApis = (listener, peer) => {
    const ofController = services.controllerGateway.controllerVersions();
    if (ofController !== knownController) known.clear();
    knownController = ofController;
    const key = `${listener} ${peer} ${services.quorum.peers !== undefined}`;
    return known.getOrInsertComputed(key, () => supportedApis(listener, peer));
  };
  handlers.push(handleApiVersions(services, knownApis));
  return handlers;
}
