/** `GET /api/topics/NAME/picture?order=lag&page=2&group=billing`. The pages import this file, so it has only types. */

/** `problems`: those without a leader first, then those with the most replicas that are not in sync. */
export type PictureOrder = 'partition' | 'lag' | 'size' | 'problems';

/** One page of a topic's partitions. */
export interface TopicPicture {
  /** From 1. */
  readonly page: number;
  readonly pageSize: number;
  readonly partitionCount: number;
  readonly brokerCount: number;
  /** All groups of the topic that the user may describe, sorted. */
  readonly groups: readonly string[];
  /** Those of them that the partitions show. */
  readonly shownGroups: readonly string[];
  /** Those of the shown groups whose coordinator does not respond. */
  readonly unknownGroups: readonly string[];
  readonly partitions: readonly PartitionPicture[];
}

export interface PartitionPicture {
  readonly partition: number;
  readonly leader: number | null;
  /** Null if there is no leader, or if it does not respond. */
  readonly log: LogPicture | null;
  /** The preferred leader comes first. */
  readonly replicas: readonly ReplicaPicture[];
  readonly places: readonly GroupPlace[];
}

/** The leader's log. Ends are exclusive. */
export interface LogPicture {
  readonly start: number;
  /** Earlier records are only in the bucket. */
  readonly localStart: number;
  /** Null if nothing is in the bucket. */
  readonly bucketEnd: number | null;
  readonly highWatermark: number;
  readonly end: number;
  /** Those on the leader's disk; `starts` has only the newest. Null if the broker does not tell. */
  readonly segments: { readonly count: number; readonly starts: readonly number[] } | null;
}

export interface ReplicaPicture {
  readonly broker: number;
  /** `joining`: a reassignment still copies it. */
  readonly state: 'in-sync' | 'out-of-sync' | 'joining';
  readonly end: number | null;
}

export interface GroupPlace {
  readonly group: string;
  readonly isQueue: boolean;
  /** The committed offset, or the first unfinished record of a share group. */
  readonly offset: number;
  readonly lag: number | null;
}
