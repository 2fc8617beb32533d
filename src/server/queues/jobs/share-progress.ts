/** Finds the progress that a group made under a leader without queue support, which writes only share state. */
import type { LeaderEpoch } from '../../../common/base/units.ts';
import type { Seed } from '../../../common/protocol/state/job-state-record.ts';
import type { ShareStateStore, StateBatch, StoredShareState } from '../../coordinator/share/share-state-store.ts';
import type { Partition } from '../../replication/partition.ts';
import { RecordState } from '../group-partition/record-ranges.ts';
import type { JobTable } from './ledger-types.ts';
import { isFinished, type Table } from './table.ts';

/**
 * The delivery count of finished jobs in a table's own checkpoint. It exceeds any real attempt count, because a share
 * coordinator keeps the higher count where ranges overlap.
 */
export const COPIED_DELIVERY_COUNT = 127;

interface Search {
  readonly source: Partition;
  readonly groupId: string;
  readonly table: Table;
  readonly lastStateRecordEpoch: LeaderEpoch;
  readonly nowMs: number;
}

/**
 * Returns undefined if the share state adds nothing to the table, and `unknown` if it cannot be read or trusted. Has no
 * side effects.
 */
export async function findShareProgress(
  { source, groupId, table, lastStateRecordEpoch, nowMs }: Search,
  states: Pick<ShareStateStore, 'read' | 'readSummary'>,
): Promise<Seed | 'unknown' | undefined> {
  const key = { groupId, topicId: source.topicId, partition: source.partition };
  const summary = await states.readSummary(key);
  if (!summary.ok) return 'unknown';
  // Reinitialized state has epoch 0, so its offsets may refer to records that the log has since lost.
  if (summary.leaderEpoch === 0 && summary.startOffset > Math.max(table.startOffset, table.seed.startOffset))
    return 'unknown';
  if (summary.leaderEpoch <= lastStateRecordEpoch) return undefined;
  // Reading with this leader's epoch would overwrite the stored epoch, hiding from the next leader who wrote the state.
  const stored = await states.read(key, summary.leaderEpoch);
  if (!stored.ok || stored.stateEpoch !== summary.stateEpoch) return 'unknown';
  // If the log has been truncated since then, later offsets refer to different jobs.
  const { endOffset } = source.log.endOffsetForEpoch(summary.leaderEpoch);
  const startOffset = Math.min(stored.startOffset, endOffset);
  const stateBatches = stored.stateBatches
    .filter(({ firstOffset, deliveryCount }) => firstOffset < endOffset && deliveryCount !== COPIED_DELIVERY_COUNT)
    .map((each) => ({ ...each, notBeforeMs: each.notBeforeMs ?? -1 }));
  if (!isAheadOf(table, { startOffset, stateBatches })) return undefined;
  // Delayed jobs that survived a reset lie below the share state's start offset, but have not run.
  const atMs = table.startOffset < table.seed.startOffset ? table.seed.atMs : nowMs;
  const followsCopies = source.log.config.delaysDelivery === true;
  return { ...table.seed, startOffset, endOffset, atMs, followsCopies, stateBatches };
}

/** Whether the share state records a completion or an attempt that the table does not. */
export function isAheadOf(table: JobTable, stored: Omit<StoredShareState, 'stateEpoch'>): boolean {
  return stored.startOffset > table.startOffset || stored.stateBatches.some((range) => isRangeAhead(table, range));
}

function isRangeAhead(table: JobTable, { firstOffset, lastOffset, deliveryState, deliveryCount }: StateBatch): boolean {
  if (lastOffset >= table.indexedTo) return true;
  const hasFinished = deliveryState !== RecordState.available && deliveryState !== RecordState.archiving;
  for (const { offset, state, attempts } of table.rows(firstOffset)) {
    if (offset > lastOffset) break;
    if (!isFinished(state) && (hasFinished || deliveryCount > attempts)) return true;
  }
  return false;
}
