/**
 * Computes the counts of a share partition whose log has not been opened. No member has fetched from it since startup,
 * so the persisted state is up to date.
 */

import type { Clock } from '../../../common/base/clock.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import type { LeaderCounts } from '../../../common/protocol/apis/sluice-describe-queues.ts';
import type { ErrorCode } from '../../../common/protocol/error-codes.ts';
import {
  NO_START_OFFSET,
  type SharePartitionKey,
  type ShareStateStore,
  type StateBatch,
} from '../../coordinator/share/share-state-store.ts';
import type { UnopenedPartition } from '../../replication/replicas.ts';
import { type LogManager, readIdleLog } from '../../storage/logs.ts';
import { firstTimestampOf } from '../group-partition/read-batches.ts';
import { RecordState } from '../group-partition/record-ranges.ts';
import { storedEndOffset } from './share-window.ts';

interface Services {
  readonly clock: Clock;
  readonly logs: Pick<LogManager, 'peek'>;
  readonly shareStates: Pick<ShareStateStore, 'read' | 'readSummary'>;
}

const NO_JOBS = {
  waiting: 0,
  isWaitingExact: true,
  inProgress: 0,
  paused: 0,
  blocked: 0,
  archiving: 0,
  failedAttempts: 0,
  dead: 0,
  oldestTimestamp: -1,
  oldestWaitingTimestamp: -1,
  delayed: 0,
  nextDueMs: -1,
  delayProblem: null,
  deadLetterProblem: null,
  failures: [],
};

/** The maximum number of cached timestamps per partition. Each group needs at most two. */
const MAX_KNOWN_TIMES = 64;
const knownTimes = new WeakMap<UnopenedPartition, Map<Offset, Timestamp>>();

/** Returns undefined if the share partition must be loaded to write dead letters or repair its state. */
export async function readIdleCounts(
  services: Services,
  idle: UnopenedPartition,
  key: SharePartitionKey,
): Promise<LeaderCounts | ErrorCode | undefined> {
  const { startOffset: logStart, endOffset } = idle.summary!;
  const summary = await services.shareStates.readSummary(key);
  if (!summary.ok) return summary.errorCode;
  if (summary.startOffset === NO_START_OFFSET) return { ...NO_JOBS, startOffset: NO_START_OFFSET, endOffset };
  // Preserve the stored leader epoch: a later load uses it to determine which records the state refers to.
  const stored = await services.shareStates.read(key, summary.leaderEpoch);
  if (!stored.ok || storedEndOffset(stored) > endOffset) return undefined;
  if (stored.stateBatches.some(({ deliveryState }) => deliveryState === RecordState.archiving)) return undefined;
  const from = Math.max(stored.startOffset, logStart);
  const { firstWaiting, ...counts } = countStored(stored.stateBatches, {
    from,
    endOffset,
    nowMs: services.clock.wallMs(),
  });
  const timeAt = (offset: Offset) => (offset < endOffset ? firstTimestampAt(services, idle, offset) : -1);
  const [oldestTimestamp, oldestWaitingTimestamp] = [await timeAt(counts.startOffset), await timeAt(firstWaiting)];
  if (oldestTimestamp === undefined || oldestWaitingTimestamp === undefined) return undefined;
  return { ...NO_JOBS, ...counts, endOffset, oldestTimestamp, oldestWaitingTimestamp };
}

function countStored(
  batches: readonly StateBatch[],
  { from, endOffset, nowMs }: { readonly from: Offset; readonly endOffset: Offset; readonly nowMs: Timestamp },
) {
  const counts = { startOffset: from, firstWaiting: from, waiting: endOffset - from, paused: 0 };
  for (const { firstOffset, lastOffset, deliveryState, notBeforeMs = nowMs } of batches) {
    const [first, end] = [Math.max(firstOffset, from), lastOffset + 1];
    const isFinished = deliveryState !== RecordState.available;
    if (end <= first || (!isFinished && notBeforeMs <= nowMs)) continue;
    counts.waiting -= end - first;
    if (counts.firstWaiting === first) counts.firstWaiting = end;
    if (!isFinished) counts.paused += end - first;
    else if (counts.startOffset === first) counts.startOffset = end;
  }
  return counts;
}

async function firstTimestampAt(
  { logs }: Services,
  idle: UnopenedPartition,
  offset: Offset,
): Promise<Timestamp | undefined> {
  const times = knownTimes.getOrInsertComputed(idle, () => new Map<Offset, Timestamp>());
  if (times.has(offset)) return times.get(offset);
  const { batches } = (await logs.peek(idle.log, (log) => readIdleLog(log, { offset, maxBytes: 1 }))) ?? {};
  if (batches === undefined) return undefined;
  if (times.size >= MAX_KNOWN_TIMES) times.clear();
  times.set(offset, firstTimestampOf(batches, 0));
  return times.get(offset);
}
