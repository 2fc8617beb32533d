/** Types of kafkajs that its other types build on: messages, partitions, offsets and retries. */

export interface RetryOptions {
  /** Longest pause between retries. Default 30000. */
  maxRetryTime?: number;
  /** Pause before the first retry. Default 300. */
  initialRetryTime?: number;
  /** Ignored: the random variation of pauses is fixed. */
  factor?: number;
  /** Ignored: the pause doubles with each retry. */
  multiplier?: number;
  /** Number of retries. Default 5. */
  retries?: number;
  restartOnFailure?: (error: Error) => Promise<boolean>;
}

export interface IHeaders {
  [key: string]: Buffer | string | (Buffer | string)[] | undefined;
}

export interface Message {
  key?: Buffer | string | null;
  value: Buffer | string | null;
  partition?: number;
  headers?: IHeaders;
  timestamp?: string;
}

export type PartitionMetadata = {
  partitionErrorCode: number;
  partitionId: number;
  leader: number;
  replicas: number[];
  isr: number[];
  offlineReplicas?: number[];
};

export interface PartitionOffset {
  partition: number;
  offset: string;
}

export interface TopicOffsets {
  topic: string;
  partitions: PartitionOffset[];
}

export type TopicPartitions = { topic: string; partitions: number[] };
