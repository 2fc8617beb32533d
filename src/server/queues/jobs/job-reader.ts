/** Reads the data that a table keeps only on disk: job records and job details. Each reader serves one request. */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset } from '../../../common/base/units.ts';
import { type DescribedJob, JobState } from '../../../common/protocol/apis/sluice-jobs.ts';
import { errorName } from '../../../common/protocol/error-codes.ts';
import type { ChangeEntry, JobStateRecord } from '../../../common/protocol/state/job-state-record.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum } from '../../../common/records/bounds.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { jobStateIn } from '../../../common/records/job-state-batch.ts';
import { openRecords } from '../../../common/records/reader.ts';
import type { RecordCursor } from '../../../common/records/record-cursor.ts';
import { loadBatches } from '../../replication/reads/load-batches.ts';
import type { LedgerParts } from './ledger-parts.ts';
import type { JobDetails } from './ledger-types.ts';
import { DETAILS, type Detail, type Table } from './table.ts';

const MAX_BYTES_IN_TURN = 2 ** 20;

export class JobReader {
  readonly #ledger: LedgerParts;
  #jobs: { readonly cursor: RecordCursor; readonly lastOffset: Offset } | undefined;
  #stateRecord: { readonly offset: Offset; readonly stateRecord: JobStateRecord | undefined } | undefined;
  #bytesInTurn = 0;

  constructor(ledger: LedgerParts) {
    this.#ledger = ledger;
  }

  /** A cursor at the job, valid until the next call. Undefined if the record is deleted. Ascending offsets are fastest. */
  async record(offset: Offset): Promise<RecordCursor | undefined> {
    if (this.#jobs === undefined || offset < this.#jobs.cursor.offset || offset > this.#jobs.lastOffset) {
      const bytes = await this.#batchWith(offset);
      if (bytes === undefined) return undefined;
      this.#jobs = { cursor: openRecords(bytes, 0), lastOffset: batch.lastOffset(bytes, 0) };
      this.#jobs.cursor.next();
      this.#bytesInTurn += this.#jobs.cursor.bytes.length;
    }
    const { cursor } = this.#jobs;
    while (cursor.offset < offset) if (!cursor.next()) break;
    return cursor.offset === offset ? cursor : undefined;
  }

  /**
   * Captures the current location of a job's details. The returned function reads them, even if the row has since
   * changed or been evicted.
   */
  locateDetails(table: Table, offset: Offset): () => JobDetails | Promise<JobDetails> {
    this.#ledger.writer.writePending();
    const stateRecordOffsets = DETAILS.map((detail) => table.stateRecordWith(detail, offset));
    if (stateRecordOffsets.every((stateRecordOffset) => stateRecordOffset === 0)) return () => ({});
    return async () => {
      const details: JobDetails = {};
      for (const [at, detail] of DETAILS.entries()) {
        if (stateRecordOffsets[at] === 0) continue;
        const change = await this.#changeWith(detail, table, offset, stateRecordOffsets[at]!);
        if (change !== undefined) Object.assign(details, { [detail]: change[detail] });
        // An empty result means that the result was not retained.
        else if (detail === 'result') details.result = Buffer.alloc(0);
        if (detail === 'reason' && change?.stack) details.stack = change.stack;
      }
      return details;
    };
  }

  /** Like `locateDetails`, for the most recent failures. Each state record with a reason links to the previous one. */
  locateFailures(table: Table, offset: Offset, limit: number): () => Promise<DescribedJob['failures']> {
    let stateRecordOffset = table.stateRecordWith('reason', offset);
    return async () => {
      const failures: DescribedJob['failures'][number][] = [];
      for (let left = limit; left > 0 && stateRecordOffset > 0; left--) {
        const change = await this.#changeWith('reason', table, offset, stateRecordOffset);
        if (change === undefined) break;
        const { state, attempts: attempt, reason, stack } = change;
        if (state !== JobState.cancelled) failures.unshift({ attempt: Math.max(1, attempt), reason: reason!, stack });
        stateRecordOffset = change.earlierReason;
      }
      return failures;
    };
  }

  async #changeWith(
    detail: Detail,
    table: Table,
    offset: Offset,
    stateRecordOffset: Offset,
  ): Promise<ChangeEntry | undefined> {
    const entries = (await this.#stateRecordAt(stateRecordOffset))?.tables ?? [];
    // The table may have had a different group name when the record was written.
    const own = entries.filter(({ group }) => group === table.group);
    return (own.length > 0 ? own : entries)
      .flatMap(({ changes }) => changes)
      .findLast(
        (each) => each[detail] !== null && each.firstOffset <= offset && offset < each.firstOffset + each.count,
      );
  }

  async #stateRecordAt(offset: Offset): Promise<JobStateRecord | undefined> {
    if (this.#stateRecord?.offset !== offset) {
      const bytes = await this.#batchWith(offset);
      this.#stateRecord = { offset, stateRecord: bytes && jobStateIn(bytes, 0) };
    }
    return this.#stateRecord.stateRecord;
  }

  async #batchWith(offset: Offset): Promise<Buffer | undefined> {
    const { source } = this.#ledger;
    if (offset >= source.log.endOffset) await source.log.writes.pending();
    if (this.#bytesInTurn < MAX_BYTES_IN_TURN && !this.#ledger.isClosed) await source.reader.load(offset);
    else {
      this.#bytesInTurn = 0;
      await this.#ledger.prepareRead(offset);
    }
    if (offset < source.startOffset) return undefined;
    const read = source.reader.readRecords(
      offset,
      { maxBytes: 1, minOneBatch: true, upTo: source.log.endOffset },
      false,
    );
    if (!read.ok) throw new SluiceError(errorName(read.errorCode), read.message);
    const records = read.copy ?? read.region;
    if (records === undefined) return undefined;
    const bytes = Buffer.from(loadBatches(records));
    if (bytes.length === 0 || !matchesChecksum(bytes, 0))
      throw new CorruptRecords(`the batch at offset ${offset} is corrupt`);
    this.#bytesInTurn += bytes.length;
    return bytes;
  }
}
