/**
 * Retries a dead job, or runs a job that is not yet due. A dead job is appended again, with a header that preserves its
 * ID. Its finished row cannot be reused, because a replay may have evicted the row and retention does not wait for it.
 */
import type { Offset } from '../../../common/base/units.ts';
import { JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { JOB_ADDED_HEADER, jobHeadersOf, retriedHeaders } from '../../../common/records/job-headers.ts';
import { viewRecord } from '../../../common/records/reader.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import { ALL_REPLICAS } from '../../replication/leader/acknowledgements.ts';
import { type AppendRejected, rejectAppend } from '../../storage/logs.ts';
import { BEHIND, FULL } from './add-jobs.ts';
import type { JobLedger } from './job-ledger.ts';
import type { JobQueries } from './job-queries.ts';
import { JobReader } from './job-reader.ts';
import { retriedId } from './table.ts';

export interface Retried {
  readonly count: 0 | 1;
  /** The number of bytes appended to the log. */
  readonly bytes: number;
}

const NOT_RETRIED: Retried = { count: 0, bytes: 0 };
const DELETED = rejectAppend(
  ErrorCode.INVALID_REQUEST,
  `retention has deleted the job's record. Redrive its dead letter with "sluice queues redrive"`,
);

/** The result is valid only once the ledger has committed. Rejects if the log cannot be read. */
export async function retryJob(
  ledger: JobLedger,
  queries: JobQueries,
  id: string,
  offset: Offset,
): Promise<Retried | AppendRejected> {
  const { source, state, clock, writer, unindexedIds } = ledger;
  const found = queries.findRetriable(id, offset);
  if (found === undefined) return NOT_RETRIED;
  if (found.row.state === JobState.waiting) {
    const before = ledger.stateRecordBytes;
    found.table.makeDue(found.row, clock.wallMs());
    return { count: 1, bytes: ledger.stateRecordBytes - before };
  }
  const cursor = await new JobReader(ledger).record(offset);
  if (cursor === undefined) return DELETED;
  writer.writePending();
  if (ledger.isClosed || state.lowest('indexedTo') < ledger.idsKnownAt) return BEHIND;
  const { id: ownId, retried } = jobHeadersOf(cursor);
  const firstOffset = retried?.firstOffset ?? offset;
  // During the read, another request may have retried the job, or added one with its id.
  if (queries.findRetriable(ownId ?? `${source.partition}-${firstOffset}`, offset) === undefined) return NOT_RETRIED;
  if (!state.all.values().every((table) => state.hasCapacity(table, unindexedIds.size + 1))) return FULL;
  const bytes = batchOf(cursor, clock.wallMs());
  // Append as the coordinator, because the job may have fit within the topic's size limit only when compressed.
  const outcome = source.append(bytes, { origin: 'coordinator' }, ALL_REPLICAS);
  if (!outcome.ok) return outcome;
  // A failed write or flush closes the ledger.
  outcome.durable?.catch(() => undefined);
  unindexedIds.set(ownId ?? retriedId(firstOffset), outcome.firstOffset);
  return { count: 1, bytes: bytes.length };
}

/** Preserves the original timestamp in a header, because it is part of the job's uid. */
function batchOf(cursor: RecordCursor, timestamp: number): Buffer {
  const { addedMs, dueMs } = jobHeadersOf(cursor);
  const { key, value, headers: own } = viewRecord(cursor);
  const headers = retriedHeaders(own, cursor.offset);
  if (addedMs === undefined)
    headers.push({ key: JOB_ADDED_HEADER, value: Buffer.from(`${dueMs ?? cursor.timestamp}`) });
  return buildBatch({ records: [{ key, value, headers, timestamp }] });
}
