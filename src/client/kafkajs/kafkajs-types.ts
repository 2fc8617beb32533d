/**
 * KafkaJS types for configuration, messages, offsets and groups. They keep the names and shapes that KafkaJS
 * applications use: fields are writable, and offsets and timestamps are strings.
 */
import type { Socket } from 'node:net';
import type { ConnectionOptions as TlsOptions } from 'node:tls';
import type { Cluster } from './kafkajs-cluster-types.ts';
import type { CompressionTypes } from './kafkajs-enum-types.ts';
import type { Logger, logCreator, logLevel } from './kafkajs-logger.ts';
import type {
  IHeaders,
  Message,
  PartitionMetadata,
  PartitionOffset,
  RetryOptions,
  TopicOffsets,
} from './kafkajs-record-types.ts';

export type * from './kafkajs-record-types.ts';

export type ValueOf<T> = T[keyof T];
export type Without<T, Other> = Partial<Record<Exclude<keyof T, keyof Other>, never>>;
export type XOR<A, B> = A | B extends object ? (A & Without<B, A>) | (B & Without<A, B>) : A | B;

export type BrokersFunction = () => string[] | Promise<string[]>;

export interface KafkaConfig {
  brokers: string[] | BrokersFunction;
  clientId?: string;
  ssl?: TlsOptions | boolean;
  sasl?: SASLOptions | Mechanism;
  connectionTimeout?: number;
  authenticationTimeout?: number;
  reauthenticationThreshold?: number;
  requestTimeout?: number;
  enforceRequestTimeout?: boolean;
  retry?: RetryOptions;
  socketFactory?: ISocketFactory;
  logLevel?: logLevel;
  logCreator?: logCreator;
}

export interface ISocketFactoryArgs {
  host: string;
  port: number;
  ssl: TlsOptions;
  onConnect: () => void;
}

export type ISocketFactory = (args: ISocketFactoryArgs) => Socket;

export interface OauthbearerProviderResponse {
  value: string;
}

export interface SASLMechanismOptionsMap {
  plain: { username: string; password: string };
  'scram-sha-256': { username: string; password: string };
  'scram-sha-512': { username: string; password: string };
  aws: { authorizationIdentity: string; accessKeyId: string; secretAccessKey: string; sessionToken?: string };
  oauthbearer: { oauthBearerProvider: () => Promise<OauthbearerProviderResponse> };
}

export type SASLMechanism = keyof SASLMechanismOptionsMap;
export type SASLMechanismOptions<Name> = Name extends SASLMechanism
  ? SASLMechanismOptionsMap[Name] & { mechanism: Name }
  : never;
export type SASLOptions = SASLMechanismOptions<SASLMechanism>;

export type Authenticator = { authenticate: () => Promise<void> };

export type SaslAuthenticationRequest = { encode: () => Buffer | Promise<Buffer> };

export type SaslAuthenticationResponse<ParseResult> = {
  decode: (rawResponse: Buffer) => Buffer | Promise<Buffer>;
  parse: (data: Buffer) => ParseResult;
};

export type SaslAuthenticateArgs<ParseResult> = {
  request: SaslAuthenticationRequest;
  response?: SaslAuthenticationResponse<ParseResult>;
};

export type AuthenticationProviderArgs = {
  host: string;
  port: number;
  logger: Logger;
  // biome-ignore lint/suspicious/noConfusingVoidType: kafkajs has this type
  saslAuthenticate: <ParseResult>(args: SaslAuthenticateArgs<ParseResult>) => Promise<ParseResult | void>;
};

export type Mechanism = {
  mechanism: string;
  authenticationProvider: (args: AuthenticationProviderArgs) => Authenticator;
};

export interface PartitionerArgs {
  topic: string;
  partitionMetadata: PartitionMetadata[];
  message: Message;
}

export type ICustomPartitioner = () => (args: PartitionerArgs) => number;
export type DefaultPartitioner = ICustomPartitioner;
export type LegacyPartitioner = ICustomPartitioner;

export interface ProducerConfig {
  createPartitioner?: ICustomPartitioner;
  retry?: RetryOptions;
  metadataMaxAge?: number;
  allowAutoTopicCreation?: boolean;
  idempotent?: boolean;
  transactionalId?: string;
  transactionTimeout?: number;
  maxInFlightRequests?: number;
}

export interface TopicMessages {
  topic: string;
  messages: Message[];
}

interface SendSettings {
  /** -1: all in-sync replicas (default), 1: the leader, 0: no acknowledgment. */
  acks?: number;
  timeout?: number;
  compression?: CompressionTypes;
}

export interface ProducerRecord extends TopicMessages, SendSettings {}

export interface ProducerBatch extends SendSettings {
  topicMessages?: TopicMessages[];
}

export type RecordMetadata = {
  topicName: string;
  partition: number;
  errorCode: number;
  offset?: string;
  timestamp?: string;
  baseOffset?: string;
  logAppendTime?: string;
  logStartOffset?: string;
};

/** The same union as in KafkaJS, so that messages can be passed to its types and back. The client delivers only `RecordBatchEntry`. */
export type KafkaMessage = MessageSetEntry | RecordBatchEntry;

/** A message in a format of Kafka before 0.11. */
export type MessageSetEntry = Omit<RecordBatchEntry, 'headers' | 'size'> & { size: number; headers?: never };

export type RecordBatchEntry = {
  key: Buffer | null;
  value: Buffer | null;
  timestamp: string;
  attributes: number;
  offset: string;
  headers: IHeaders;
  size?: never;
};

export interface ConsumerConfig {
  groupId: string;
  partitionAssigners?: PartitionAssigner[];
  metadataMaxAge?: number;
  sessionTimeout?: number;
  rebalanceTimeout?: number;
  heartbeatInterval?: number;
  maxBytesPerPartition?: number;
  minBytes?: number;
  maxBytes?: number;
  maxWaitTimeInMs?: number;
  retry?: RetryOptions & { restartOnFailure?: (error: Error) => Promise<boolean> };
  allowAutoTopicCreation?: boolean;
  maxInFlightRequests?: number;
  readUncommitted?: boolean;
  rackId?: string;
}

export type PartitionAssigner = (config: { cluster: Cluster; groupId: string; logger: Logger }) => Assigner;

export type Assigner = {
  name: string;
  version: number;
  /** Divides the partitions among the members. Only the leader of the group calls it. */
  assign(group: { members: GroupMember[]; topics: string[] }): Promise<GroupMemberAssignment[]>;
  /** The name and the metadata with which a member joins. */
  protocol(subscription: { topics: string[] }): GroupState;
};

export type Assignment = { [topic: string]: number[] };
export type GroupMember = { memberId: string; memberMetadata: Buffer };
export type GroupMemberAssignment = { memberId: string; memberAssignment: Buffer };
export type GroupState = { name: string; metadata: Buffer };

export type MemberMetadata = { version: number; topics: string[]; userData: Buffer };
export type MemberAssignment = { version: number; assignment: Assignment; userData: Buffer };

export interface ISerializer<T> {
  /** Writes the bytes of the group protocol. */
  encode(value: T): Buffer;
  /** Reads the bytes of the group protocol. */
  decode(buffer: Buffer): T | null;
}

export type MemberDescription = {
  clientHost: string;
  clientId: string;
  memberId: string;
  /** In the format that `AssignerProtocol.MemberAssignment` decodes. */
  memberAssignment: Buffer;
  memberMetadata: Buffer;
};

export type ConsumerGroupState = 'Unknown' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable' | 'Dead' | 'Empty';

export type GroupDescription = {
  errorCode?: number;
  groupId: string;
  members: MemberDescription[];
  protocol: string;
  protocolType: string;
  state: ConsumerGroupState;
};

export type GroupDescriptions = { groups: GroupDescription[] };
export type GroupOverview = { groupId: string; protocolType: string };

export type SeekEntry = PartitionOffset;
export type FetchOffsetsPartition = PartitionOffset & { metadata: string | null };

export interface Offsets {
  topics: TopicOffsets[];
}

export interface OffsetsByTopicPartition {
  topics: TopicOffsets[];
}

export type TopicPartition = { topic: string; partition: number };
export type TopicPartitionOffset = TopicPartition & { offset: string };
export type TopicPartitionOffsetAndMetadata = TopicPartitionOffset & { metadata?: string | null };

export type Batch = {
  topic: string;
  partition: number;
  highWatermark: string;
  messages: KafkaMessage[];
  /** Whether the batch has no messages. */
  isEmpty(): boolean;
  /** The first offset of the batch; null if it has none. */
  firstOffset(): string | null;
  /** The last offset of the batch. */
  lastOffset(): string;
  /** How many offsets of the partition follow `lastOffset`. */
  offsetLag(): string;
  /** How many offsets of the partition follow `firstOffset`. */
  offsetLagLow(): string;
};

export interface EachMessagePayload {
  topic: string;
  partition: number;
  message: KafkaMessage;
  /** Lets a slow handler keep its partitions. It can reject during a rebalance. */
  heartbeat(): Promise<void>;
  /** Pauses the partition and returns a function that resumes it. */
  pause(): () => void;
}

export interface EachBatchPayload {
  batch: Batch;
  /** Marks the messages up to and including this offset as processed. */
  resolveOffset(offset: string): void;
  /** Lets a slow handler keep its partitions. It can reject during a rebalance. */
  heartbeat(): Promise<void>;
  /** Pauses the partition and returns a function that resumes it. */
  pause(): () => void;
  /** Commits these offsets. Without an argument, it commits the resolved ones if a commit is due. */
  commitOffsetsIfNecessary(offsets?: Offsets): Promise<void>;
  /** The offsets that are resolved but not committed. */
  uncommittedOffsets(): OffsetsByTopicPartition;
  /** False once the consumer stops. */
  isRunning(): boolean;
  /** Whether the handler should drop the rest of the batch, as after a `seek`. */
  isStale(): boolean;
}

export type EachMessageHandler = (payload: EachMessagePayload) => Promise<void>;
export type EachBatchHandler = (payload: EachBatchPayload) => Promise<void>;
export type ConsumerEachMessagePayload = EachMessagePayload;
export type ConsumerEachBatchPayload = EachBatchPayload;

export type ConsumerRunConfig = {
  /** Whether to commit offsets automatically. Default true. */
  autoCommit?: boolean;
  autoCommitInterval?: number | null;
  autoCommitThreshold?: number | null;
  /** Default true: a batch counts as processed when `eachBatch` has returned. */
  eachBatchAutoResolve?: boolean;
  /** The number of partitions processed concurrently. Default 1. */
  partitionsConsumedConcurrently?: number;
  eachBatch?: EachBatchHandler;
  eachMessage?: EachMessageHandler;
};

export type ConsumerSubscribeTopic = { topic: string | RegExp; fromBeginning?: boolean };
export type ConsumerSubscribeTopics = { topics: (string | RegExp)[]; fromBeginning?: boolean };
