/** Finds what a group has done under a leader without queues. Such a leader writes share state, and no facts. */
import type { LeaderEpoch } from '../../../common/base/units.ts';
import type { Seed } from '../../../common/protocol/state/job-facts.ts';
import type { ShareStateStore, StateBatch, StoredShareState } from '../../coordinator/share/share-state-store.ts';
import type { Partition } from '../../replication/partition.ts';
import { RecordState } from '../group-partition/record-ranges.ts';
import type { JobTable } from './ledger-types.ts';
import { isFinished, type Table } from './table.ts';

/** Of the finished jobs in a table's own copy. If ranges overlap, a share coordinator keeps the higher count. No job has more attempts. */
export const COPIED_DELIVERY_COUNT = 127;

interface Search {
  readonly source: Partition;
  readonly groupId: string;
  readonly table: Table;
  readonly lastFactEpoch: LeaderEpoch;
  readonly nowMs: number;
}

/** Undefined if the share state adds nothing to the table, and `unknown` if it cannot be read or trusted. Changes nothing. */
export async function findShareProgress(
  { source, groupId, table, lastFactEpoch, nowMs }: Search,
  states: Pick<ShareStateStore, 'read' | 'readSummary'>,
): Promise<Seed | 'unknown' | undefined> {
  const key = { groupId, topicId: source.topicId, partition: source.partition };
  const summary = await states.readSummary(key);
  if (!summary.ok) return 'unknown';
  // A state that has begun anew has the epoch 0, so its offsets may be those of records that the log has lost.
  if (summary.leaderEpoch === 0 && summary.startOffset > Math.max(table.startOffset, table.seed.startOffset))
    return 'unknown';
  if (summary.leaderEpoch <= lastFactEpoch) return undefined;
  // A read with this leader's epoch would hide from the next one who has written the state.
  const stored = await states.read(key, summary.leaderEpoch);
  if (!stored.ok || stored.stateEpoch !== summary.stateEpoch) return 'unknown';
  // If the log has lost its end since then, later offsets mean other jobs.
  const { endOffset } = source.log.endOffsetForEpoch(summary.leaderEpoch);
  const startOffset = Math.min(stored.startOffset, endOffset);
  const stateBatches = stored.stateBatches
    .filter(({ firstOffset, deliveryCount }) => firstOffset < endOffset && deliveryCount !== COPIED_DELIVERY_COUNT)
    .map((each) => ({ ...each, notBeforeMs: each.notBeforeMs ?? -1 }));
  if (!isAheadOf(table, { startOffset, stateBatches })) return undefined;
  // Jobs for later that a reset has kept lie below the start of the share state, and have not run.
  const atMs = table.startOffset < table.seed.startOffset ? table.seed.atMs : nowMs;
  const followsCopies = source.log.config.delaysDelivery === true;
  return { ...table.seed, startOffset, endOffset, atMs, followsCopies, stateBatches };
}

/** Whether the share state has finished or attempted a job, and the table has not. */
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
