/**
 * A follower learns where an epoch begins from its first batch, which compaction may have removed. As a later leader, it would
 * then report too high an end for the epoch before, and another replica would keep divergent records. Kafka accepts that.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import type { LeaderEpoch } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { FollowedPartition } from './followed-partition.ts';
import type { LeaderOffsets } from './leader-offsets.ts';

/** Asks the leader where the log's epochs after `knownEpoch` begin. If it cannot say, the offsets from the batches stay. */
export async function copyEpochStarts(
  followed: FollowedPartition,
  knownEpoch: LeaderEpoch,
  leader: LeaderOffsets,
): Promise<void> {
  const { log } = followed.partition;
  try {
    for (let epoch = log.epochs.latest; epoch > Math.max(0, knownEpoch);) {
      const previous = await leader.endOf(epoch - 1);
      if (previous.errorCode !== ErrorCode.NONE || previous.offset < 0 || !followed.isCurrent) break;
      if (!log.epochs.backdate(epoch, Math.max(previous.offset, log.startOffset))) break;
      epoch = Math.min(previous.epoch, epoch - 1);
    }
    void log.flush();
  } catch (error) {
    // The next fetch reports a broken connection.
    if (!(error instanceof SluiceError)) throw error;
  }
}
