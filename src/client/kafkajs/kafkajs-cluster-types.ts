/** Types of the cluster and the brokers that kafkajs passes to custom partition assigners. */
import type {
  ListPartitionReassignmentsResponse,
  PartitionReassignment,
  UntypedResponse,
} from './kafkajs-admin-types.ts';
import type { CompressionTypes } from './kafkajs-enum-types.ts';
import type { Message, PartitionMetadata, TopicOffsets, TopicPartitions } from './kafkajs-record-types.ts';

export interface CoordinatorMetadata {
  errorCode: number;
  coordinator: { nodeId: number; host: string; port: number };
}

/** Where to look up an offset: at an end of the log, or at a time. */
type OffsetTarget =
  { fromBeginning: boolean; fromTimestamp?: never } | { fromTimestamp: number; fromBeginning?: never };

export type Cluster = {
  /** The IDs of the known brokers. As in KafkaJS, they are strings at runtime despite the declared type. */
  getNodeIds(): number[];
  /** Requests the brokers and all topics. */
  metadata(): Promise<BrokerMetadata>;
  /** Does nothing, because the consumer owns the connections. */
  removeBroker(options: { host: string; port: number }): void;
  /** Requests the metadata of these topics, now and with each refresh. */
  addMultipleTargetTopics(topics: string[]): Promise<void>;
  /** Whether any broker is known. */
  isConnected(): boolean;
  /** Connects to the cluster. */
  connect(): Promise<void>;
  /** Does nothing, because the consumer owns the connections. */
  disconnect(): Promise<void>;
  /** Requests the metadata of the added topics. */
  refreshMetadata(): Promise<void>;
  /** The same as `refreshMetadata`. */
  refreshMetadataIfNecessary(): Promise<void>;
  /** Requests the metadata of this topic, now and with each refresh. */
  addTargetTopic(topic: string): Promise<void>;
  /** The broker with this ID. Rejects with KafkaJSBrokerNotFound. */
  findBroker(node: { nodeId: string }): Promise<Broker>;
  /** The broker that the metadata names as the controller. */
  findControllerBroker(): Promise<Broker>;
  /** The partitions of a topic; empty if the topic is unknown. It sends no request. */
  findTopicPartitionMetadata(topic: string): PartitionMetadata[];
  /** Groups these partitions by the ID of their leader. */
  findLeaderForPartitions(topic: string, partitions: number[]): { [leader: string]: number[] };
  /** The broker that coordinates a group. */
  findGroupCoordinator(group: { groupId: string }): Promise<Broker>;
  /** The ID and the address of a group's coordinator. */
  findGroupCoordinatorMetadata(group: { groupId: string }): Promise<CoordinatorMetadata>;
  /** Returns -2 for the start of a log, and -1 for its end. */
  defaultOffset(config: { fromBeginning: boolean }): number;
  /** Looks up the earliest or latest offset, or the first offset at or after a timestamp. */
  fetchTopicsOffset(
    topics: ({ topic: string; partitions: { partition: number }[] } & OffsetTarget)[],
  ): Promise<TopicOffsets[]>;
};

export interface BrokerMetadata {
  brokers: { nodeId: number; host: string; port: number; rack?: string }[];
  topicMetadata: { topicErrorCode: number; topic: string; partitionMetadata: PartitionMetadata[] }[];
}

export interface ApiVersions {
  [apiKey: number]: { minVersion: number; maxVersion: number };
}

export type ConsumerGroup = { groupId: string; generationId: number; memberId: string; coordinator: Broker };

export type Broker = {
  /** Always true, because connections are opened on demand. */
  isConnected(): boolean;
  /** Connects to this broker. */
  connect(): Promise<void>;
  /** Does nothing, because the consumer owns the connections. */
  disconnect(): Promise<void>;
  /** Declared for type compatibility only. This method does not exist at runtime. */
  apiVersions(): Promise<ApiVersions>;
  /** Requests the brokers and these topics, or all topics if the list is empty. */
  metadata(topics: string[]): Promise<BrokerMetadata>;
  /** The state and the members of each group. */
  describeGroups: (options: { groupIds: string[] }) => Promise<UntypedResponse>;
  /** Declared for type compatibility only. This method does not exist at runtime. */
  offsetCommit(request: {
    groupId: string;
    groupGenerationId: number;
    memberId: string;
    retentionTime?: number;
    topics: TopicOffsets[];
  }): Promise<UntypedResponse>;
  /** The committed offsets of a group; -1 for a partition without one. */
  offsetFetch(request: { groupId: string; topics: TopicOffsets[] }): Promise<{ responses: TopicOffsets[] }>;
  /** Declared for type compatibility only. This method does not exist at runtime. */
  fetch(request: {
    replicaId?: number;
    isolationLevel?: number;
    maxWaitTime?: number;
    minBytes?: number;
    maxBytes?: number;
    topics: { topic: string; partitions: { partition: number; fetchOffset: string; maxBytes: number }[] }[];
    rackId?: string;
  }): Promise<UntypedResponse>;
  /** Declared for type compatibility only. This method does not exist at runtime. */
  produce(request: {
    topicData: {
      topic: string;
      partitions: { partition: number; firstSequence?: number; messages: Message[] }[];
    }[];
    transactionalId?: string;
    producerId?: number;
    producerEpoch?: number;
    acks?: number;
    timeout?: number;
    compression?: CompressionTypes;
  }): Promise<UntypedResponse>;
  /** Declared for type compatibility only. This method does not exist at runtime. */
  alterPartitionReassignments(request: { topics: PartitionReassignment[]; timeout?: number }): Promise<UntypedResponse>;
  /** Declared for type compatibility only. This method does not exist at runtime. */
  listPartitionReassignments(request: {
    topics?: TopicPartitions[];
    timeout?: number;
  }): Promise<ListPartitionReassignmentsResponse>;
};
