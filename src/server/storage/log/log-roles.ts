/** What each kind of user may do with a log. Only its owner has the whole `Log`. */
import type { Log } from './log.ts';

type Identity = 'topic' | 'partition' | 'topicId' | 'directory' | 'config';
type Bounds = 'startOffset' | 'localStartOffset' | 'endOffset' | 'nextOffset' | 'size' | 'endOffsetForEpoch';
type Commits = 'highWatermark' | 'lastStableOffset' | 'recoveryPoint';

/** Changes nothing. */
export interface ReadableLog
  extends Pick<Log, Identity | Bounds | Commits | 'offline' | 'failure' | 'writer' | 'reader'> {
  readonly epochs: Omit<Log['epochs'], 'prepend'>;
  readonly writes: Pick<Log['writes'], 'pending' | 'hasJob'>;
}

/** Copies the log of a leader. */
export type FollowerLog = ReadableLog &
  Pick<Log, 'appender' | 'upkeep' | 'updateHighWatermark' | 'truncateTo' | 'truncateFullyAndStartAt'>;

/** Copies closed segments elsewhere, and deletes the oldest ones. */
export type ArchivedLog = ReadableLog &
  Pick<Log, 'upkeep' | 'epochs' | 'truncations' | 'flush' | 'isAttached' | 'dropAssumedTier'>;
