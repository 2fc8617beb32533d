/** What each kind of user may do with a log. Only its owner has the whole `Log`. */
import type { Log } from './log.ts';

type Identity = Pick<Log, 'topic' | 'partition' | 'topicId' | 'directory' | 'config'>;
type Bounds = Pick<Log, 'startOffset' | 'localStartOffset' | 'endOffset' | 'nextOffset' | 'size'>;
type Commits = Pick<Log, 'highWatermark' | 'lastStableOffset' | 'recoveryPoint'>;
type Epochs = Pick<Log, 'epochStarts' | 'epochOf' | 'endOffsetForEpoch'>;
type Health = Pick<Log, 'offline' | 'failure' | 'isStalled' | 'isHanging'>;

/** Changes nothing. */
export type ReadableLog = Identity & Bounds & Commits & Epochs & Health & Pick<Log, 'read' | 'warm' | 'pendingWrite'>;

/** Copies the log of a leader. */
export type FollowerLog = ReadableLog &
  Pick<Log, 'appendAsFollower' | 'updateHighWatermark' | 'advanceStartOffset'> &
  Pick<Log, 'isWriting' | 'truncateTo' | 'truncateFullyAndStartAt'>;

/** Copies closed segments elsewhere, and deletes the oldest ones. */
export type ArchivedLog = ReadableLog &
  Pick<
    Log,
    | 'abortedTransactions'
    | 'latestEpoch'
    | 'segmentSummaries'
    | 'closedSegment'
    | 'truncations'
    | 'flush'
    | 'isAttached'
    | 'prependEpochs'
    | 'dropAssumedTier'
  > &
  Pick<Log, 'markTiered' | 'tieredTo' | 'locallyExpiredTo' | 'retainedFrom'> &
  Pick<Log, 'applyRetention' | 'advanceStartOffset' | 'persistStartOffset'>;
