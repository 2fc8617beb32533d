/** The types of `Kafka` and what it creates. They are plain objects to a program, so that its tests can replace them. */
import type {
  AclEntry,
  AclFilter,
  AdminConfig,
  AlterConfigsOptions,
  AlterReassignmentsOptions,
  CreatePartitionsOptions,
  CreateTopicsOptions,
  DeleteAclResponse,
  DescribeAclResponse,
  DescribeConfigResponse,
  DescribeConfigsOptions,
  FetchOffsetsOptions,
  ITopicMetadata,
  ListPartitionReassignmentsResponse,
  ListReassignmentsOptions,
  ResetOffsetsOptions,
  SetOffsetsOptions,
  TopicNames,
  TopicOffsetsOptions,
  UntypedResponse,
} from './kafkajs-admin-types.ts';
import type { DeleteGroupsResult } from './kafkajs-errors.ts';
import type {
  AdminEvents,
  ConsumerEvents,
  ListenToAdmin,
  ListenToConsumer,
  ListenToProducer,
  ProducerEvents,
} from './kafkajs-event-types.ts';
import type { Logger } from './kafkajs-logger.ts';
import type {
  ConsumerConfig,
  ConsumerRunConfig,
  ConsumerSubscribeTopic,
  ConsumerSubscribeTopics,
  FetchOffsetsPartition,
  GroupDescription,
  GroupDescriptions,
  GroupOverview,
  KafkaConfig,
  Offsets,
  ProducerBatch,
  ProducerConfig,
  ProducerRecord,
  RecordMetadata,
  SeekEntry,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from './kafkajs-types.ts';

export interface Kafka {
  producer(config?: ProducerConfig): Producer;
  consumer(config: ConsumerConfig): Consumer;
  admin(config?: AdminConfig): Admin;
  logger(): Logger;
}

export type KafkaConstructor = new (config: KafkaConfig) => Kafka;

interface Connected {
  connect(): Promise<void>;
  disconnect(): Promise<void>;
  logger(): Logger;
}

interface Sender {
  /** Resolves with one entry for each partition that got records. */
  send(record: ProducerRecord): Promise<RecordMetadata[]>;
  sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]>;
}

export type Producer = Connected &
  Sender & {
    isIdempotent(): boolean;
    readonly events: ProducerEvents;
    on: ListenToProducer;
    transaction(): Promise<Transaction>;
  };

export type Transaction = Sender & {
  sendOffsets(offsets: Offsets & { consumerGroupId: string }): Promise<void>;
  commit(): Promise<void>;
  abort(): Promise<void>;
  isActive(): boolean;
};

/** A topic, or some of its partitions, to pause or resume. */
type PausedTopic = { topic: string; partitions?: number[] };

export type Consumer = Connected & {
  subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void>;
  stop(): Promise<void>;
  run(config?: ConsumerRunConfig): Promise<void>;
  commitOffsets(topicPartitions: TopicPartitionOffsetAndMetadata[]): Promise<void>;
  seek(topicPartitionOffset: TopicPartitionOffset): void;
  describeGroup(): Promise<GroupDescription>;
  pause(topics: PausedTopic[]): void;
  paused(): TopicPartitions[];
  resume(topics: PausedTopic[]): void;
  readonly events: ConsumerEvents;
  on: ListenToConsumer;
};

export type Admin = Connected & {
  listTopics(): Promise<string[]>;
  /** Resolves with false if one of the topics exists already. */
  createTopics(options: CreateTopicsOptions): Promise<boolean>;
  deleteTopics(options: TopicNames): Promise<void>;
  createPartitions(options: CreatePartitionsOptions): Promise<boolean>;
  fetchTopicMetadata(options?: { topics: string[] }): Promise<{ topics: ITopicMetadata[] }>;
  fetchOffsets(options: FetchOffsetsOptions): Promise<{ topic: string; partitions: FetchOffsetsPartition[] }[]>;
  fetchTopicOffsets(topic: string): Promise<(SeekEntry & { high: string; low: string })[]>;
  fetchTopicOffsetsByTimestamp(topic: string, timestamp?: number): Promise<SeekEntry[]>;
  describeCluster(): Promise<{
    brokers: { nodeId: number; host: string; port: number }[];
    controller: number | null;
    clusterId: string;
  }>;
  setOffsets(options: SetOffsetsOptions): Promise<void>;
  resetOffsets(options: ResetOffsetsOptions): Promise<void>;
  describeConfigs(options: DescribeConfigsOptions): Promise<DescribeConfigResponse>;
  alterConfigs(options: AlterConfigsOptions): Promise<UntypedResponse>;
  listGroups(): Promise<{ groups: GroupOverview[] }>;
  deleteGroups(groupIds: string[]): Promise<DeleteGroupsResult[]>;
  describeGroups(groupIds: string[]): Promise<GroupDescriptions>;
  describeAcls(filter: AclFilter): Promise<DescribeAclResponse>;
  deleteAcls(options: { filters: AclFilter[] }): Promise<DeleteAclResponse>;
  createAcls(options: { acl: AclEntry[] }): Promise<boolean>;
  deleteTopicRecords(options: TopicOffsetsOptions): Promise<void>;
  alterPartitionReassignments(options: AlterReassignmentsOptions): Promise<void>;
  listPartitionReassignments(options?: ListReassignmentsOptions): Promise<ListPartitionReassignmentsResponse>;
  readonly events: AdminEvents;
  on: ListenToAdmin;
};
