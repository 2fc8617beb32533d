/**
 * A partition as request handlers see it. They know neither its log nor where its records are, so an implementation may
 * write after `append` has returned, and read from memory. Kafka's UnifiedLog and Redpanda's partition_proxy have this role.
 */
import type { Int64 } from '../../common/base/bytes/int64.ts';
import type { LeaderEpoch, Offset, TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import type { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { TopicPolicy } from '../state/config-policies.ts';
import type { EpochEnd } from '../storage/log/leader-epochs.ts';
import type { WritePressure } from '../storage/log/log-writes.ts';
import type { AppendOutcome, AppendRefused, LeaderAppendOptions } from '../storage/log/prepare-append.ts';
import type { ActiveProducer } from '../storage/producers/producer-state.ts';
import type { VerificationRequest } from '../storage/producers/transaction-verification.ts';
import type { CostlyBatch } from '../storage/record-work/record-cost.ts';
import type { CommitWait } from './commit-waits.ts';
import type { OffsetLookup } from './offset-lookup.ts';
import type { FetchParams, Isolation, PartitionFetch, ReadLimits, ReadResult } from './partition-fetch.ts';
import type { ClientTraffic } from './statistics.ts';

export interface ServedPartition extends TopicPartition {
  readonly startOffset: Offset;
  /** The first offset that is not committed. Consumers read the records below it. */
  readonly highWatermark: Offset;
  /** The first offset of an open transaction, or the high watermark. `read_committed` consumers read the records below it. */
  readonly lastStableOffset: Offset;
  readonly traffic: ClientTraffic;
  readonly policy: TopicPolicy;
  readonly pressure: WritePressure;
  /** The log has refused the first batches of more producers than it remembers. */
  readonly hasForgottenRefusals: boolean;

  /**
   * Checks the batches and assigns their offsets before it returns, so records are in the order of the calls. With
   * `requiredAcks` -1 it fails if fewer than min.insync.replicas are in sync.
   * The write may follow later, from a copy: the caller can use `batches` again at once.
   */
  append(batches: Buffer, options: AppendOptions, requiredAcks: number): AppendOutcome;
  /** Undefined if `append` would not unpack, read or compress the records of this batch of a client. */
  costOf(batch: Buffer): CostlyBatch | undefined;
  /**
   * Appends the batches of a backup at their own offsets, and skips those that the log has. While a topic is being restored,
   * nothing else appends to it. `lastOffset` of the result is that of the log.
   */
  restore(batches: Buffer, options: RestoreOptions): AppendOutcome;
  /** `batches` were refused for now, before `append`. No later ones of their producer may overtake them. */
  expectRetry(batches: Buffer): void;
  /** The response to a producer with acks=1 for records below `requiredOffset`; undefined until they are written. */
  writeOutcome(requiredOffset: Offset): ErrorCode | undefined;
  /** Settles `wait` when `writeOutcome`, which must be undefined now, has a result. */
  awaitWrite(wait: CommitWait): void;
  /** The response to a producer with acks=all for records below `requiredOffset`; undefined until they are committed. */
  commitOutcome(requiredOffset: Offset): ErrorCode | undefined;
  /** Settles `wait` when `commitOutcome`, which must be undefined now, has a result. */
  awaitCommit(wait: CommitWait): void;
  stopAwaiting(wait: CommitWait): void;
  /** Call before a producer begins a transaction (KIP-890), and append with the result. */
  beginVerification(request: VerificationRequest): Verified | AppendRefused;
  /** Whether an append of this producer would make the log remember one more. */
  wouldAddProducer(producerId: number): boolean;
  activeProducers(): readonly ActiveProducer[];

  /** Loads what a `read` at `offset` would have to wait for from the disk. Undefined if there is nothing to load. Never rejects. */
  warm(offset: Offset): Promise<void> | undefined;
  /** Like `warm`, but also waits for remote storage, as long as a fetch would. The records may be missing even then. */
  load(offset: Offset, options?: { readonly collectAborted?: boolean }): Promise<void> | undefined;
  /** Finds the records that answer a fetch. Those in remote storage become readable when they are downloaded. */
  read(fetch: PartitionFetch, params: FetchParams, limits: ReadLimits): ReadResult;
  /** Whether a follower at this position has all records, and all of them are committed. */
  isIdleAt(fetch: PartitionFetch): boolean;
  /** Calls `listener` when records become readable or are removed, or the leader changes, until the returned function is called. */
  onReadable(listener: ReadableListener, options?: { readonly uncommitted?: boolean }): () => void;

  /**
   * Answers ListOffsets. `timestamp` may be one of `ListOffsetsTimestamp`. Followers read up to `log_end`. Returns
   * OFFSET_NOT_AVAILABLE if the answer is above the high watermark of a new leader, whose true high watermark may be higher.
   * A search in remote storage ends with REQUEST_TIMED_OUT after `timeoutMs`, or after the broker's limit if that is not positive.
   */
  lookUpOffset(
    timestamp: Int64,
    isolation: Isolation | 'log_end',
    timeoutMs?: number,
  ): Promise<OffsetLookup | ErrorCode>;
  endOffsetForEpoch(epoch: LeaderEpoch): EpochEnd;
  /**
   * Moves the start up to `offset`, or to the high watermark if it is -1. Resolves when the new start is on disk and the
   * followers have deleted the records, too.
   */
  deleteRecords(offset: Offset, timeoutMs: number): Promise<Deletion>;

  /** Returns an error if the client expects another leader epoch (KIP-320), or if this broker may not respond. */
  checkLeaderEpoch(currentLeaderEpoch: LeaderEpoch, options?: { readonly allowsFollowers?: boolean }): ErrorCode;
  /** Calls `listener` after each new leader epoch, and when the partition is removed or goes offline. */
  onLeadershipChange(listener: LeadershipListener): () => void;
}

export interface ServedPartitions {
  /** Returns the partition, or the error to send to the client. */
  find(topic: string, partition: number): ServedPartition | ErrorCode;
  /** Like `find`, but does not confuse a deleted topic with a new one of the same name. */
  findById(topicId: Uuid, partition: number): ServedPartition | ErrorCode;
}

export type AppendOptions = Omit<LeaderAppendOptions, 'leaderEpoch'>;
/** The id must be that of the topic's policy. No request can set `mirrorId`, so only this broker's mirror writes to a copy. */
export type RestoreOptions = ({ readonly restoreId: string } | { readonly mirrorId: string }) & {
  readonly previousEndOffset: Offset;
};
export type Verified = NonNullable<AppendOptions['verification']>;
/** Called with the number of bytes that became readable, or with infinity if it is unknown. */
export type ReadableListener = (bytes: number) => void;
export type LeadershipListener = (isLeader: boolean, leaderEpoch: LeaderEpoch) => void;
export type Deletion = { readonly errorCode: ErrorCode; readonly lowWatermark: Offset };
