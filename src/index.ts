/** The public interface of the package. */

import type { EmbeddedBroker, EmbeddedBrokerConfig, EmbeddedBrokerOptions, WaitOptions } from './testing/embedded.ts';
import type { RequestFault } from './testing/request-faults.ts';

export type { Acl, AclFilter, DeletedAcls } from './client/admin/acls.ts';
export type { Admin } from './client/admin/admin.ts';
export type { UnavailablePartition } from './client/admin/availability.ts';
export type {
  BrokerVersions,
  ClusterDescription,
  LogDirectory,
  LogDirectorySettings,
  LogReplica,
  ReplicaMove,
} from './client/admin/brokers.ts';
export type {
  ConfigChange,
  ConfigDescription,
  ConfigEntry,
  ConfigResource,
  ConfigSource,
  ConfigsRequest,
  DescribeConfigsSettings,
  ResourceType,
} from './client/admin/configs.ts';
export type { DeadLetterList, ListDeadLettersSettings, ListedDeadLetter } from './client/admin/dead-letters.ts';
export type { DelegationToken, NewDelegationToken } from './client/admin/delegation-tokens.ts';
export type { GroupDescription, GroupMember } from './client/admin/describe-groups.ts';
export type { Feature, FeatureUpdate } from './client/admin/features.ts';
export type { DescribedGroup, GroupLagSettings, PartitionLag } from './client/admin/group-lag.ts';
export type { GroupOffset, ListedGroup, ListGroupsSettings, NewGroupOffset } from './client/admin/groups.ts';
export type {
  MirrorAdmin,
  MirrorChange,
  MirrorDescription,
  MirrorLogin,
  MirrorPartition,
  MirrorPlan,
  MirrorProblem,
  MirrorProgress,
  MirrorRange,
  MirrorState,
  MirrorSummary,
  MirrorSwitch,
  MirrorSwitchOptions,
  MirrorVerification,
  MirrorVerifyOptions,
  NewMirror,
} from './client/admin/mirror-types.ts';
export type { Outcome } from './client/admin/outcome.ts';
export type {
  DeletedRecords,
  DeleteRecordsRequest,
  EpochEndOffset,
  LeaderEpochRequest,
  OffsetResult,
  PartitionProducers,
  ProducerState,
} from './client/admin/partitions.ts';
export type {
  CreateQueueOptions,
  JobCounts,
  JobFailure,
  QueueDescription,
  QueuePartition,
} from './client/admin/queues.ts';
export type { QuotaSettings } from './client/admin/quota-retries.ts';
export type { EntityQuotas, QuotaChange, QuotaEntity } from './client/admin/quotas.ts';
export type {
  ElectedLeader,
  ElectionKind,
  OngoingReassignment,
  Reassignment,
} from './client/admin/reassignments.ts';
export type { DeadLetterPosition, RedriveRequest, RedriveResult } from './client/admin/redrive.ts';
export type { NewUser, User, UserCredential } from './client/admin/scram-users.ts';
export type {
  TieredBrokerDescription,
  TieredPartitionDescription,
  TieredStorageDescription,
  TieredStorageSettings,
} from './client/admin/tiered-storage.ts';
export type {
  CallSettings,
  ChangeSettings,
  CreatedTopic,
  NewPartitions,
  NewTopic,
  PartitionDescription,
  TopicDescription,
} from './client/admin/topics.ts';
export type {
  AssignorEncoding,
  ClassicAssignment,
  ClassicAssignor,
  JoinedMember,
  PartitionCounts,
  PartitionRacks,
  PreviousAssignment,
} from './client/consumer/assignors/assignor.ts';
export type { CloseOptions } from './client/consumer/consumer.ts';
export type { ConsumerEvents } from './client/consumer/consumer-events.ts';
export type { ConsumerOptions, OffsetReset, RebalanceCallback } from './client/consumer/consumer-options.ts';
export type { CommitPoint, OffsetToCommit } from './client/consumer/group/committed-offsets.ts';
export type { EndpointCredentials, SaslCredentials, TokenCredentials } from './client/credentials.ts';
export { PartitionError } from './client/errors.ts';
export type { Isolation, ListOffsetsSettings } from './client/list-offsets.ts';
export type { BrokerInfo, PartitionInfo, TopicInfo } from './client/metadata-cache.ts';
export type { OffsetRequest, OffsetSpec } from './client/offset-request.ts';
export type { ProducerOptions } from './client/producer/options.ts';
export type { Partitioner, PartitionerChoice } from './client/producer/partitioner.ts';
export type { ProducerCloseOptions, ProducerMetrics } from './client/producer/producer.ts';
export type { ProducerEvents } from './client/producer/producer-events.ts';
export { Client, type ClientCloseOptions, type ClientOptions } from './client/public/client.ts';
export type { ClientConsumer as Consumer, ClientConsumerOptions } from './client/public/client-consumer.ts';
export type {
  ClientProducer as Producer,
  ClientProducerOptions,
  DeliveryCallback,
  OutgoingRecord,
  Receipt,
  SendSettings,
  Transaction,
} from './client/public/client-producer.ts';
export type { RecordHandler, RunOptions } from './client/public/handler-runner.ts';
export type { ReceivedBatch } from './client/public/received-batch.ts';
export type { ReceivedRecord } from './client/public/received-record.ts';
export {
  buffer,
  type Content,
  type ContentPlace,
  type Deserializer,
  json,
  type Serde,
  type Serializer,
  string,
} from './client/public/serializers.ts';
export type { Job, PostponeOptions } from './client/queue/job.ts';
export type {
  AddedJob,
  AddOptions,
  Backoff,
  JobHandler,
  JobInfo,
  JobPage,
  JobStateName,
  ListJobsOptions,
  NamedQueue,
  NewJob,
  ProcessOptions,
  Queue,
  QueueCloseOptions,
  QueueOptions,
  RateLimit,
  ResultOptions,
  ScheduleInfo,
  ScheduleOptions,
  ScheduleTimes,
} from './client/queue/queue.ts';
export type { RegistryAuth, RegistryOptions } from './client/schemas/registry-options.ts';
export type { SchemaReference } from './client/schemas/registry-types.ts';
export {
  avro,
  type GeneratedProtobufOptions,
  type InlineReference,
  type JsonSchemaOptions,
  jsonSchema,
  type ProtobufOptions,
  protobuf,
  type SchemaOptions,
} from './client/schemas/serdes.ts';
export type { ReceiveSettings, ShareConsumer, ShareConsumerOptions } from './client/share/share-consumer.ts';
export type { RejectOptions, ReleaseOptions, ShareRecord } from './client/share/share-record.ts';
export type {
  BrokerErrorCode,
  ClientErrorCode,
  CommandErrorCode,
  ErrorName as KafkaErrorName,
  SluiceErrorCode,
} from './common/base/error-codes.ts';
export { SluiceError, type SluiceErrorDetails } from './common/base/errors.ts';
export type { LogLevel } from './common/base/logging/logger.ts';
export type { BrokerId, LeaderEpoch, Offset, Timestamp, TopicPartition } from './common/base/units.ts';
export type { Uuid } from './common/base/uuid.ts';
export type { TokenSource } from './common/network/oauth/bearer-login.ts';
export type { VersionRange } from './common/protocol/versions.ts';
export type { CodecName } from './common/records/compression/codec-numbers.ts';
export type { DeadLetterContent } from './common/records/dead-letter.ts';
export type { RecordHeader } from './common/records/reader.ts';
export type { PasswordCredentials } from './common/security/sasl/client-exchange.ts';
export type { BearerToken } from './common/security/sasl/oauthbearer.ts';
export type { ScramMechanism } from './common/security/sasl/scram-keys.ts';
export type { BrokerOptionName, OtherOptionName } from './server/config/broker-options.ts';

/** Starts a broker in this process. The broker's code is loaded by the first call, so that clients do not need it. */
export async function startBroker(options?: EmbeddedBrokerOptions): Promise<EmbeddedBroker> {
  const embedded = await import('./testing/embedded.ts');
  return embedded.startBroker(options);
}

export type { ProtobufEsFile, ProtobufEsSchema, ProtobufJsType } from './client/schemas/protobuf-types.ts';
export type { EmbeddedBroker, EmbeddedBrokerConfig, EmbeddedBrokerOptions, RequestFault, WaitOptions };
