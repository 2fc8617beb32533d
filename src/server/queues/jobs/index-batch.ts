/**
 * Indexes the records of a batch as jobs. The result depends only on the log and the table's seed, so replay is
 * deterministic.
 */

import { countWhile } from '../../../common/base/collections/binary-search.ts';
import type { Offset } from '../../../common/base/units.ts';
import { DEFAULT_PRIORITY } from '../../../common/protocol/apis/job-limits.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import type { Seed } from '../../../common/protocol/state/job-state-record.ts';
import * as batch from '../../../common/records/batch.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { crc32c } from '../../../common/records/crc32c.ts';
import { DELAYED_OFFSET_HEADER, holdsCopies } from '../../../common/records/delivery-time.ts';
import { type JobHeaders, jobHeadersOf } from '../../../common/records/job-headers.ts';
import { viewHeaders } from '../../../common/records/reader.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import type { InflationBudget } from '../delay/inflation-budget.ts';
import { RecordState } from '../group-partition/record-ranges.ts';
import { isCancelled } from './cancelled-jobs.ts';
import type { JobStatus } from './ledger-types.ts';
import { type Table, WAITING } from './table.ts';

/** The header of an unreadable batch can claim any record count. */
const MAX_UNREADABLE_JOBS = 10_000;
const NO_HEADERS: JobHeaders = { priority: DEFAULT_PRIORITY, attempts: 0 };

/** Adds the records from `table.indexedTo` onward, and advances that offset past the batch. */
export function indexBatch(table: Table, bytes: Buffer, at: number, budget: InflationBudget): void {
  const endOffset = batch.lastOffset(bytes, at) + 1;
  let next = Math.max(table.indexedTo, batch.baseOffset(bytes, at));
  table.indexedTo = endOffset;
  if (batch.isControl(batch.attributes(bytes, at))) return;
  const areCopies = holdsCopies(bytes, at);
  try {
    for (const cursor = budget.open(bytes, at); cursor.next();) {
      const { offset } = cursor;
      if (offset < next || offset >= endOffset) continue;
      if (!areCopies || !passToOriginal(table, cursor)) addJob(table, offset, jobHeadersOf(cursor), keyHashOf(cursor));
      next = offset + 1;
    }
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
    // These records predate the topic's conversion to a queue. Index them as jobs so that they fail visibly.
    const upTo = Math.min(endOffset, next + MAX_UNREADABLE_JOBS);
    for (; next < upTo; next++) addJob(table, next, NO_HEADERS, 0);
  }
}

function addJob(table: Table, offset: Offset, headers: JobHeaders, keyHash: number): void {
  const { seed } = table;
  const { dueMs } = headers;
  table.hasPlainDelay ||= dueMs !== undefined && isPlain(headers);
  let status = statusInSeed(seed, offset);
  // Share state marks a delayed record as finished and tracks its copy instead.
  if (dueMs !== undefined && (status === WAITING || seed.followsCopies || dueMs > seed.atMs)) {
    status = { state: JobState.waiting, attempts: 0, losses: 0, timeMs: dueMs };
  }
  if (status !== undefined && offset < seed.endOffset && isCancelled(seed, offset)) {
    status = { state: JobState.cancelled, attempts: 0, losses: 0, timeMs: seed.atMs };
  }
  if (offset < table.knownTo) table.applySeed(offset, status);
  else if (status !== undefined) table.add(offset, headers, keyHash, status);
}

/**
 * Applies a delayed record's copy to the original job. Returns false if the table did not index the original, in which
 * case the copy is the job.
 */
function passToOriginal(table: Table, copy: RecordCursor): boolean {
  const { seed } = table;
  const original = Number(String(viewHeaders(copy).findLast(({ key }) => key === DELAYED_OFFSET_HEADER)?.value));
  if (Number.isNaN(original) || original < seed.scanFrom) return false;
  if (!seed.followsCopies) return original >= seed.startOffset || copy.offset >= seed.endOffset;
  table.applySeed(original, statusInSeed(seed, copy.offset));
  return true;
}

/** Undefined if the job is finished. */
function statusInSeed({ startOffset, endOffset, stateBatches }: Seed, offset: Offset): JobStatus | undefined {
  if (offset >= endOffset) return WAITING;
  if (offset < startOffset) return undefined;
  const range = stateBatches[countWhile(stateBatches.length, (at) => stateBatches[at]!.lastOffset < offset)];
  if (range === undefined || range.firstOffset > offset) return WAITING;
  if (range.deliveryState !== RecordState.available && range.deliveryState !== RecordState.archiving) return undefined;
  const state = range.deliveryState === RecordState.available ? JobState.waiting : JobState.archiving;
  return { state, attempts: range.deliveryCount, losses: 0, timeMs: Math.max(0, range.notBeforeMs) };
}

function isPlain({ id, name, priority, attempts, backoff }: JobHeaders): boolean {
  return (id ?? name ?? backoff) === undefined && priority === DEFAULT_PRIORITY && attempts === 0;
}

function keyHashOf({ bytes, keyAt, keyLength }: RecordCursor): number {
  return keyLength < 0 ? 0 : crc32c(bytes, keyAt, keyAt + keyLength) | 0 || 1;
}
