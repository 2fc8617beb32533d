/**
 * Finds corrupt or lost transaction indexes and rebuilds them from the batches of their segment. That needs the producers as
 * they were at the segment's start, because a transaction can begin many segments before its marker.
 */
import type { Offset } from '../../../common/base/units.ts';
import type { LogState } from '../log/log-state.ts';
import { BatchCursor, nextBatchAsync } from '../segment/batch-cursor.ts';
import type { Segment } from '../segment/segment.ts';
import { bytesToApply, producersAt } from './producer-replay.ts';
import type { ProducerStates } from './producer-state.ts';
import type { AbortedTransaction } from './transaction-index.ts';

/** Checks the first segments of a log, whose batches recovery trusts. */
export async function checkTransactionIndexes(
  log: LogState,
  segments: readonly Segment[],
  withAborts: ReadonlySet<Offset>,
): Promise<void> {
  // Without snapshots, each segment would otherwise replay all those before it.
  let replayed: { readonly end: Offset; readonly producers: ProducerStates } | undefined;
  for (const [position, segment] of segments.entries()) {
    const index = segment.transactionIndex;
    const end = log.segments.all[position + 1]?.baseOffset ?? Number.MAX_SAFE_INTEGER;
    if (index.isBlank) {
      // No file means that nothing was aborted, unless a checkpoint says otherwise or the other indexes are lost too.
      if (segment.hasIndexes && !withAborts.has(segment.baseOffset)) continue;
    } else {
      await index.file.loadAsync();
      if (index.isPlausible(end)) continue;
    }
    const producers: ProducerStates =
      replayed?.end === segment.baseOffset ? replayed.producers : await producersAt(log, segment.baseOffset);
    const aborted = await readAborted(segment, producers);
    replayed = { end, producers };
    if (index.isBlank && aborted.length === 0) continue;
    log.logger.warn('Rebuilding the transaction index of a segment', { segment: segment.baseOffset });
    await index.replace(aborted, log.fileSystem);
  }
}

/** Applies the batches of the segment to `producers`. Rejects with the system's error. */
async function readAborted(segment: Segment, producers: ProducerStates): Promise<AbortedTransaction[]> {
  const aborted: AbortedTransaction[] = [];
  const cursor = new BatchCursor({ from: 0, to: segment.size, windowBytes: 2 ** 18, need: bytesToApply });
  const file = segment.borrow();
  try {
    while (await nextBatchAsync(cursor, file)) {
      const completed = producers.apply(cursor.bytes, cursor.at);
      if (completed?.aborted === true) aborted.push(completed);
    }
  } finally {
    segment.file.giveBack();
  }
  return aborted;
}
