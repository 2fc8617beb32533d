/** Results of admin operations that contain offsets. `Admin` returns them with `bigint`s. */
import type { LeaderEpoch, Timestamp, TopicPartition } from '../../base/units.ts';
import type { VersionRange } from '../../protocol/versions.ts';
import type { GroupMember } from '../admin/describe-groups.ts';
import type { BrokerInfo } from '../metadata-cache.ts';

/** Answer to an `OffsetRequest`. */
export interface OffsetResult extends TopicPartition {
  /** -1n if no record matches. */
  readonly offset: bigint;
  /** Timestamp of the record; -1 if the request was for an end of the log, or if no record matches. */
  readonly timestamp: Timestamp;
  readonly leaderEpoch: LeaderEpoch;
}

export interface DeleteRecordsRequest extends TopicPartition {
  /** The first offset to keep; `'latest'` deletes all records. */
  readonly before: bigint | 'latest';
}

export interface DeletedRecords extends TopicPartition {
  /** The new start of the log. */
  readonly start: bigint;
}

/** An idempotent or transactional producer, as the leader of a partition knows it. */
export interface ProducerState {
  readonly producerId: number;
  readonly producerEpoch: number;
  /** -1 before the first batch. */
  readonly lastSequence: number;
  readonly lastTimestamp: Timestamp;
  readonly coordinatorEpoch: number;
  /** First offset of the open transaction; -1n without one. */
  readonly transactionStart: bigint;
}

export interface PartitionProducers extends TopicPartition {
  readonly producers: readonly ProducerState[];
}

/** Where the records of a leader epoch end. */
export interface EpochEndOffset extends TopicPartition {
  /** The last epoch up to the requested one that has records; -1 if there is none. */
  readonly leaderEpoch: LeaderEpoch;
  /** The offset after the last record of that epoch; -1n if there is none. */
  readonly endOffset: bigint;
}

export interface GroupOffset extends TopicPartition {
  /** The next record to read. */
  readonly offset: bigint;
  /** -1 if the consumer did not commit one. */
  readonly leaderEpoch: LeaderEpoch;
  /** Text that the program committed with the offset. */
  readonly metadata: string;
}

export interface NewGroupOffset extends TopicPartition {
  readonly offset: bigint;
  readonly metadata?: string;
}

/** How far a group is behind in one partition. */
export interface PartitionLag extends TopicPartition {
  /** The committed offset; undefined if there is none. */
  readonly current: bigint | undefined;
  /** End of the log; undefined if the topic does not exist any more. */
  readonly end: bigint | undefined;
  /** Number of offsets from `current` to `end`; undefined if either is undefined. */
  readonly lag: number | undefined;
  /** The member that reads the partition; undefined if there is none, or if several members of a share group read it. */
  readonly member: GroupMember | undefined;
}

/** The API versions and features that a broker supports. */
export interface BrokerVersions {
  readonly broker: BrokerInfo;
  readonly versions: {
    /** By API key. */
    readonly ranges: ReadonlyMap<number, VersionRange>;
    /** Finalized features of the cluster. */
    readonly features: readonly { readonly name: string; readonly level: number }[];
    /** Feature levels that the broker supports. */
    readonly supportedFeatures: readonly (VersionRange & { readonly name: string })[];
  };
}
