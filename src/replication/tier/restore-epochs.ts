/**
 * After the loss of `leader-epoch-checkpoint`, recovery finds only the epochs of the local segments. Without the earlier ones, a
 * replica cannot tell which remote segments are its own. The catalog has them, as far as its segments agree with each other.
 */
import { epochInSegment } from '../../storage/remote/remote-segment.ts';
import type { TieredReplica } from './tiered-replica.ts';

const MAX_SEGMENTS_PER_TURN = 256;

/** Returns true if there may be more to restore. */
export function restoreEpochs({ partition: { log }, catalog }: TieredReplica): boolean {
  for (let step = 0; step < MAX_SEGMENTS_PER_TURN; step++) {
    const [first] = log.epochStarts;
    if (first === undefined || first.startOffset <= log.startOffset || !catalog.isLoaded) return false;
    const offset = first.startOffset - 1;
    const segments = catalog.covering(offset).filter((each) => epochInSegment(each, offset) <= first.epoch);
    if (new Set(segments.map((each) => epochInSegment(each, offset))).size !== 1) return false;
    const earlier = segments[0]!.leaderEpochs.filter(({ startOffset }) => startOffset <= offset);
    if (earlier.length === 0) return false;
    log.prependEpochs(earlier);
  }
  return true;
}
