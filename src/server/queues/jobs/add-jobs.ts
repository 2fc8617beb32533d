/** Appends the jobs in a batch whose IDs are not duplicates. The check and the append happen in one event loop turn. */
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import { MAX_JOBS_PER_REQUEST } from '../../../common/protocol/apis/job-limits.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum, wholeBatchBytes } from '../../../common/records/bounds.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { jobHeadersOf } from '../../../common/records/job-headers.ts';
import { openRecords, readRecords } from '../../../common/records/reader.ts';
import { ALL_REPLICAS } from '../../replication/leader/acknowledgements.ts';
import { type AppendRejected, rejectAppend } from '../../storage/logs.ts';
import { hashId } from './id-index.ts';
import type { JobLedger } from './job-ledger.ts';
import { JobReader } from './job-reader.ts';
import { isFinished } from './table.ts';

export interface NewJobs {
  /** Null to only check whether `probeIds` exist. */
  readonly records: Buffer | null;
  readonly probeIds: readonly string[];
  readonly retryAgeMs: number;
}

export interface AddedJob {
  readonly offset: Offset;
  /** -1 for a duplicate, until `readTimestamps` fills it in. */
  timestamp: Timestamp;
  readonly isDuplicate: boolean;
}

interface SentJob {
  readonly id: string | undefined;
  readonly dueMs: Timestamp | undefined;
  readonly timestamp: Timestamp;
}

/** Unindexed IDs can accumulate, because an open transaction blocks the indexing of later jobs. */
const MAX_UNINDEXED_IDS = 100_000;
export const FULL: AppendRejected = rejectAppend(
  ErrorCode.POLICY_VIOLATION,
  "the queue is full: it has reached sluice.queue.max.jobs or the broker's memory limit",
);
export const BEHIND: AppendRejected = rejectAppend(
  ErrorCode.LEADER_NOT_AVAILABLE,
  'the leader is still indexing job IDs',
);

/** The result is valid only once the ledger has committed. */
export function addJobs(ledger: JobLedger, { records, probeIds, retryAgeMs }: NewJobs): AddedJob[] | AppendRejected {
  const { source, state, unindexedIds } = ledger;
  // Write pending changes first, so that in every log prefix a job finishes before its ID is reused.
  ledger.writer.writePending();
  if (ledger.isClosed) return BEHIND;
  const tables = [...state.all.values()];
  if (state.lowest('indexedTo') < ledger.idsKnownAt || unindexedIds.size > MAX_UNINDEXED_IDS) {
    return tables.some(({ isFull }) => isFull) ? FULL : BEHIND;
  }
  const find = duplicateFinder(ledger, retryAgeMs);
  if (records === null) return probeIds.map((id) => known(find(id) ?? -1));
  const sent = jobsIn(records);
  if (!Array.isArray(sent)) return sent;
  const newIds = new Map<string, Offset>();
  const { nextOffset } = source.log;
  let count = 0;
  const jobs = sent.map(({ id, dueMs, timestamp }) => {
    const existing = id === undefined ? undefined : (newIds.get(id) ?? find(id));
    if (existing !== undefined) return known(existing);
    if (id !== undefined) newIds.set(id, nextOffset + count);
    return { offset: nextOffset + count++, timestamp: dueMs ?? timestamp, isDuplicate: false };
  });
  if (count === 0) return jobs;
  if (!tables.every((table) => state.hasCapacity(table, unindexedIds.size + count))) return FULL;
  const outcome = source.append(
    count < jobs.length ? withoutDuplicates(records, jobs) : records,
    { origin: 'client' },
    ALL_REPLICAS,
  );
  if (!outcome.ok) return outcome;
  // The high watermark waits for this flush, and a failed flush closes the ledger.
  outcome.durable?.catch(() => undefined);
  for (const [id, offset] of newIds) unindexedIds.set(id, offset);
  if (retryAgeMs > 0 && newIds.size > 0) reportForgottenIds(ledger, retryAgeMs);
  if (outcome.appendTimeMs < 0) return jobs;
  return jobs.map((job, at) =>
    job.isDuplicate ? job : { ...job, timestamp: sent[at]!.dueMs ?? outcome.appendTimeMs },
  );
}

/** Only warns, because rejecting the request would not help: the client could only resend the jobs or lose them. */
function reportForgottenIds(ledger: JobLedger, retryAgeMs: number): void {
  for (const table of ledger.state.all.values()) {
    if (table.forgottenIdMs === undefined || table.forgottenIdMs < ledger.clock.wallMs() - retryAgeMs) continue;
    table.forgottenIdMs = undefined;
    ledger.warn("A retried request is older than the queue's retained job IDs; its jobs may run twice", {
      retryAgeMs,
    });
  }
}

/** The timestamp stays -1 for a duplicate whose record has been deleted. */
export async function readTimestamps(ledger: JobLedger, duplicates: readonly AddedJob[]): Promise<void> {
  const reader = new JobReader(ledger);
  for (const job of duplicates.toSorted((a, b) => a.offset - b.offset)) {
    const record = await reader.record(job.offset);
    if (record === undefined) continue;
    const { addedMs, dueMs } = jobHeadersOf(record);
    job.timestamp = addedMs ?? dueMs ?? record.timestamp;
  }
}

function known(offset: Offset): AddedJob {
  return { offset, timestamp: -1, isDuplicate: offset >= 0 };
}

function duplicateFinder(
  { state, source, unindexedIds, clock }: JobLedger,
  retryAgeMs: number,
): (id: string) => Offset | undefined {
  const keptMs = Math.max(state.limits.keepIdsMs, retryAgeMs);
  const keptFromMs = keptMs > 0 ? clock.wallMs() - keptMs : Infinity;
  // The queue's default group decides. Otherwise a group that was used only once would retain every ID forever.
  const own = state.all.get(state.nameOf(source.topic));
  return (id) => {
    const unindexed = unindexedIds.get(id);
    if (unindexed !== undefined) return unindexed;
    const hash = hashId(id);
    for (const table of state.all.values()) {
      const row = table.rowWithId(hash);
      if (row === undefined || (own !== undefined && table !== own && row.offset < own.indexedTo)) continue;
      if (!isFinished(row.state) || row.timeMs >= keptFromMs) return row.offset;
    }
    return undefined;
  };
}

function jobsIn(records: Buffer): SentJob[] | AppendRejected {
  if (
    records.length === 0 ||
    wholeBatchBytes(records, 0) !== records.length ||
    batch.magic(records, 0) !== batch.MAGIC_V2 ||
    !matchesChecksum(records, 0)
  ) {
    return rejectAppend(ErrorCode.INVALID_RECORD, 'the jobs must be sent as one complete batch with a valid checksum');
  }
  if (batch.producerId(records, 0) !== batch.NO_PRODUCER_ID || batch.recordCount(records, 0) > MAX_JOBS_PER_REQUEST) {
    return rejectAppend(
      ErrorCode.INVALID_RECORD,
      `the batch must not have a producer ID or contain more than ${MAX_JOBS_PER_REQUEST} jobs`,
    );
  }
  const jobs: SentJob[] = [];
  try {
    for (const cursor = openRecords(records, 0); cursor.next();) {
      const { id, dueMs } = jobHeadersOf(cursor);
      jobs.push({ id, dueMs, timestamp: cursor.timestamp });
    }
  } catch (error) {
    if (!(error instanceof CorruptRecords)) throw error;
    return rejectAppend(ErrorCode.INVALID_RECORD, `the records cannot be read: ${error.message}`);
  }
  return jobs;
}

function withoutDuplicates(sent: Buffer, jobs: readonly AddedJob[]): Buffer {
  const records = [...readRecords(sent, 0)].filter((_, at) => !jobs[at]!.isDuplicate);
  return buildBatch({ records, codec: batch.codecOf(batch.attributes(sent, 0)) });
}
