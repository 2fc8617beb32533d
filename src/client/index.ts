/** The public API of the client. `sluice` exports all of it too. */

import '../common/base/process/require-node.ts';

export type {
  BrokerErrorCode,
  ClientErrorCode,
  CommandErrorCode,
  ErrorName as KafkaErrorName,
  SluiceErrorCode,
} from '../common/base/error-codes.ts';
export { type SchemaIssue, SluiceError, type SluiceErrorDetails } from '../common/base/errors.ts';
export type { Instant } from '../common/base/instant.ts';
export type { LogLevel } from '../common/base/logging/logger.ts';
export type { BrokerId, LeaderEpoch, Offset, Timestamp, TopicPartition } from '../common/base/units.ts';
export type { Uuid } from '../common/base/uuid.ts';
export type { TokenSource } from '../common/network/oauth/bearer-login.ts';
export type { VersionRange } from '../common/protocol/versions.ts';
export type { CodecName } from '../common/records/compression/codec-numbers.ts';
export type { DeadLetterContent } from '../common/records/dead-letter.ts';
export type { RecordHeader } from '../common/records/reader.ts';
export type { PasswordCredentials } from '../common/security/sasl/client-exchange.ts';
export type { BearerToken } from '../common/security/sasl/oauthbearer.ts';
export type { ScramMechanism } from '../common/security/sasl/scram-keys.ts';
export type { Acl, AclFilter, DeletedAcls } from './admin/acls.ts';
export type { UnavailablePartition } from './admin/availability.ts';
export type {
  BrokerVersions,
  ClusterDescription,
  LogDirectory,
  LogDirectorySettings,
  LogReplica,
  ReplicaMove,
} from './admin/brokers.ts';
export type {
  ConfigChange,
  ConfigDescription,
  ConfigEntry,
  ConfigResource,
  ConfigSource,
  ConfigsRequest,
  DescribeConfigsSettings,
  ResourceType,
} from './admin/configs.ts';
export type { DelegationToken, NewDelegationToken } from './admin/delegation-tokens.ts';
export type { GroupDescription, GroupMember } from './admin/describe-groups.ts';
export type { Feature, FeatureUpdate } from './admin/features.ts';
export type { DescribedGroup, GroupLagSettings, PartitionLag } from './admin/group-lag.ts';
export type { GroupOffset, ListedGroup, ListGroupsSettings, NewGroupOffset } from './admin/groups.ts';
export type {
  MirrorAdmin,
  MirrorChange,
  MirrorDescription,
  MirrorLeftover,
  MirrorLogin,
  MirrorPartition,
  MirrorPlan,
  MirrorProblem,
  MirrorProgress,
  MirrorPromotionOptions,
  MirrorRange,
  MirrorState,
  MirrorSummary,
  MirrorSwitch,
  MirrorSwitchOptions,
  MirrorVerification,
  MirrorVerifyOptions,
  NewMirror,
} from './admin/mirror-types.ts';
export type { Outcome } from './admin/outcome.ts';
export type {
  DeletedRecords,
  DeleteRecordsRequest,
  EpochEndOffset,
  LeaderEpochRequest,
  OffsetResult,
  PartitionProducers,
  ProducerState,
} from './admin/partitions.ts';
export type { QuotaSettings } from './admin/quota-retries.ts';
export type { EntityQuotas, QuotaChange, QuotaEntity } from './admin/quotas.ts';
export type {
  ElectedLeader,
  ElectionKind,
  OngoingReassignment,
  Reassignment,
} from './admin/reassignments.ts';
export type { NewUser, User, UserCredential } from './admin/scram-users.ts';
export type {
  TieredBrokerDescription,
  TieredPartitionDescription,
  TieredStorageDescription,
  TieredStorageSettings,
} from './admin/tiered-storage.ts';
export type {
  CallSettings,
  ChangeSettings,
  CreatedTopic,
  NewPartitions,
  NewTopic,
  PartitionDescription,
  TopicCreationSettings,
  TopicDescription,
} from './admin/topics.ts';
export type { ClientLogger } from './base/client-log.ts';
export type { EndpointCredentials, SaslCredentials, TokenCredentials } from './base/credentials.ts';
export { PartitionError } from './base/errors.ts';
export type { Health, HealthOptions, HealthState } from './base/health.ts';
export {
  buffer,
  type Content,
  type ContentPlace,
  type Deserializer,
  json,
  type Serde,
  type Serializer,
  string,
} from './base/serializers.ts';
export type { StandardSchema } from './base/standard-schema.ts';
export type { SchemaInput, SchemaOutput } from './base/standard-types.ts';
export type { CommitPoint, OffsetToCommit } from './cluster/committed-offsets.ts';
export type { Isolation, ListOffsetsSettings } from './cluster/list-offsets.ts';
export type { BrokerInfo, PartitionInfo, TopicInfo } from './cluster/metadata-cache.ts';
export type { OffsetRequest, OffsetSpec } from './cluster/offset-request.ts';
export type {
  AssignorEncoding,
  ClassicAssignment,
  ClassicAssignor,
  JoinedMember,
  PartitionCounts,
  PartitionRacks,
  PreviousAssignment,
} from './consumer/assignors/assignor.ts';
export type { CloseOptions } from './consumer/consumer-core.ts';
export type { ConsumerEvents } from './consumer/consumer-events.ts';
export type { ConsumerOptions, OffsetReset, RebalanceCallback } from './consumer/consumer-options.ts';
export type { ReceivedBatch } from './consumer/delivery/received-batch.ts';
export type { ReceivedRecord } from './consumer/delivery/received-record.ts';
export type {
  ErrorHandlingOptions,
  ErrorKind,
  RunBatchesOptions,
  RunOptions,
} from './consumer/handlers/run-options.ts';
export type { ProducerOptions } from './producer/options.ts';
export type { Partitioner, PartitionerChoice } from './producer/partitioner.ts';
export type { ProducerCloseOptions, ProducerMetrics } from './producer/producer-core.ts';
export type { ProducerEvents } from './producer/producer-events.ts';
export type { Admin } from './public/admin/admin.ts';
export { Client, type ClientCloseOptions, type ClientOptions } from './public/client.ts';
export type { ConnectOptions } from './public/startup-check.ts';
export type { DeadLetterList, ListDeadLettersSettings, ListedDeadLetter } from './queue/admin/dead-letters.ts';
export type {
  CreateQueueOptions,
  JobCounts,
  JobFailure,
  QueueDescription,
  QueuePartition,
} from './queue/admin/queues.ts';
export type { DeadLetterPosition, RedriveRequest, RedriveResult } from './queue/admin/redrive-request.ts';
export type { Job, PostponeOptions } from './queue/job.ts';
export type {
  AddedJob,
  AddOptions,
  Backoff,
  FailedAttempt,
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
} from './queue/queue.ts';
export type { ProtobufEsFile, ProtobufEsSchema, ProtobufJsType } from './schemas/protobuf-types.ts';
export type { RegistryAuth, RegistryOptions } from './schemas/registry-options.ts';
export type { SchemaReference } from './schemas/registry-types.ts';
export type { InlineReference, JsonSchemaOptions, SchemaOptions } from './schemas/serde-settings.ts';
export {
  avro,
  type GeneratedProtobufOptions,
  jsonSchema,
  type ProtobufOptions,
  protobuf,
} from './schemas/serdes.ts';
export type { ReceiveSettings, ShareConsumer, ShareConsumerOptions } from './share/share-consumer.ts';
export type { RejectOptions, ReleaseOptions, ShareRecord } from './share/share-record.ts';
export type { ClientConsumerOptions, Consumer } from './typed/consumer.ts';
export type { BatchHandler, RecordHandler } from './typed/handler-runner.ts';
export type {
  ClientProducerOptions,
  DeliveryCallback,
  OutgoingRecord,
  Producer,
  Receipt,
  SendSettings,
  Transaction,
} from './typed/producer.ts';
