/** Finds the failback truncation offset: the offset up to which the local log matches the source and can be kept. */

import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import type { LogView } from '../../backup/leader-log.ts';
import { tieredTail } from '../conflicts.ts';
import { commonEnd } from '../fetch/compare-logs.ts';

const SEARCH = { firstWidth: 256, growth: 2 };

export interface ForkedLogs extends TopicPartition {
  readonly local: LogView;
  readonly source: LogView;
  /** The first offset that the source did not mirror from this cluster. */
  readonly switchedAt: Offset;
  /** The local log start offset on this cluster's leader. */
  readonly diskStart: Offset;
  readonly isCompacted: boolean;
  readonly isQueue: boolean;
}

export interface TruncationPoint {
  /** The divergence point. Records from this offset onward exist only on this cluster. */
  readonly forkAt: Offset;
  readonly cutAt: Offset;
  /** The source cannot replace local records below this offset. 0 if there are no such records. */
  readonly lowest: Offset;
}

/** Rejects with a conflict if the log cannot be truncated safely. */
export async function findTruncationPoint(logs: ForkedLogs): Promise<TruncationPoint> {
  const { local, source } = logs;
  const forkAt = await findForkOffset(logs);
  if (forkAt === local.end) return { forkAt, cutAt: forkAt, lowest: 0 };
  const cutAt = Math.min(forkAt, await intactTo(logs));
  const lowest = Math.min(source.start, cutAt);
  if (lowest <= local.start) return { forkAt, cutAt, lowest: 0 };
  if (cutAt < logs.diskStart && lowest === cutAt) throw tieredTail(logs, cutAt);
  return { forkAt, cutAt, lowest };
}

/**
 * Returns the offset up to which the log is known to be intact. Any replica may have removed earlier records because
 * the records to be truncated superseded them.
 */
async function intactTo({ local, source, isCompacted, isQueue }: ForkedLogs): Promise<Offset> {
  // A queue deletes the records that its latest snapshot supersedes.
  if (isQueue && source.start < local.start) return batchStart(source, source.start);
  return isCompacted ? batchStart(local, local.start) : local.end;
}

/** Compares records, because either cluster may have lost some around the cutover and reused their offsets. */
async function findForkOffset({ local, source, switchedAt }: ForkedLogs): Promise<Offset> {
  const range = { from: Math.max(local.start, source.start), to: Math.min(switchedAt, local.end, source.end) };
  const { end } = await commonEnd({ source, local }, { ...SEARCH, ...range });
  return end === local.end || end < local.start ? end : batchStart(local, end);
}

/** Batches are mirrored whole, even if the log start offset is in the middle of one. */
async function batchStart({ read }: LogView, offset: Offset): Promise<Offset> {
  const first = await read(offset);
  return first.length === 0 ? offset : Math.min(offset, batch.baseOffset(first, 0));
}
