/** Finds the offset up to which a local log can stay, because the source has continued it from there. */

import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import type { LogView } from '../../backup/leader-log.ts';
import { tieredTail } from '../conflicts.ts';
import { commonEnd } from '../copy/compare-logs.ts';

const SEARCH = { firstWidth: 256, growth: 2 };

export interface ForkedLogs extends TopicPartition {
  readonly local: LogView;
  readonly source: LogView;
  /** The first offset that the source did not copy from this cluster. */
  readonly switchedAt: Offset;
  /** The first offset on the disk of the local leader. */
  readonly diskStart: Offset;
  readonly isCompacted: boolean;
  readonly isQueue: boolean;
}

export interface Cut {
  /** Only this cluster has the records from here on. */
  readonly forkAt: Offset;
  readonly cutAt: Offset;
  /** The source cannot replace the local records below. 0 if there are none. */
  readonly lowest: Offset;
}

/** Rejects with a conflict if the log cannot be cut safely. */
export async function findCut(logs: ForkedLogs): Promise<Cut> {
  const { local, source } = logs;
  const forkAt = await findForkOffset(logs);
  if (forkAt === local.end) return { forkAt, cutAt: forkAt, lowest: 0 };
  const cutAt = Math.min(forkAt, await intactTo(logs));
  const lowest = Math.min(source.start, cutAt);
  if (lowest <= local.start) return { forkAt, cutAt, lowest: 0 };
  if (cutAt < logs.diskStart && lowest === cutAt) throw tieredTail(logs, cutAt);
  return { forkAt, cutAt, lowest };
}

/** The records that are cut may have been the reason to remove earlier ones, on any replica. */
async function intactTo({ local, source, isCompacted, isQueue }: ForkedLogs): Promise<Offset> {
  // A queue deletes what its latest snapshot replaces.
  if (isQueue && source.start < local.start) return batchStart(source, source.start);
  return isCompacted ? batchStart(local, local.start) : local.end;
}

/** Either side may have lost records around the switch, and given their offsets to others. */
async function findForkOffset({ local, source, switchedAt }: ForkedLogs): Promise<Offset> {
  const range = { from: Math.max(local.start, source.start), to: Math.min(switchedAt, local.end, source.end) };
  const { end } = await commonEnd({ source, local }, { ...SEARCH, ...range });
  return end === local.end || end < local.start ? end : batchStart(local, end);
}

/** Batches are copied whole, also one in which the log starts. */
async function batchStart({ read }: LogView, offset: Offset): Promise<Offset> {
  const first = await read(offset);
  return first.length === 0 ? offset : Math.min(offset, batch.baseOffset(first, 0));
}
