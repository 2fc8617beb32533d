/** What the modules above replication may do with a partition. Requests of clients use `ServedPartition`. */
import type { ArchivedLog, ReadableLog } from '../storage/log/log-roles.ts';
import type { Partition } from './partition.ts';

type Role = Pick<Partition, 'state' | 'isLeader' | 'leadership' | 'checkLeaderEpoch' | 'onLeadershipChange'>;
type Offsets = Pick<
  Partition,
  'startOffset' | 'highWatermark' | 'lastStableOffset' | 'lookUpOffset' | 'endOffsetForEpoch'
>;
type Reads = Pick<Partition, 'readRecords' | 'warm' | 'load' | 'onReadable'>;

export interface ReadablePartition extends Pick<Partition, 'topic' | 'partition' | 'topicId'>, Role, Offsets, Reads {
  readonly log: ReadableLog;
}

/** For those who keep their own state in a partition. */
export type WritablePartition = ReadablePartition &
  Pick<Partition, 'append' | 'commitOutcome' | 'awaitCommit' | 'onDropped' | 'effectiveMinIsr' | 'deleteRecords'>;

/** For those who keep its older records elsewhere. */
export interface ArchivedPartition
  extends ReadablePartition,
    Pick<Partition, 'remote' | 'findTierStart' | 'findTierCut' | 'onLoaded'> {
  readonly log: ArchivedLog;
}
