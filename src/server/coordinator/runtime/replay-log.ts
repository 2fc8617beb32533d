/**
 * Replays a coordinator's partition from start to end without blocking the event loop. It stops when there is nothing
 * left to read instead of at the last known offset, because compaction may have removed the last records.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { readPart } from '../../../common/base/files/file-region.ts';
import type { Offset, ProducerId } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { PARTIAL, wholeBatchBytes } from '../../../common/records/bounds.ts';
import { ControlType, controlTypeOf } from '../../../common/records/control.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { type RecordView, readRecords } from '../../../common/records/reader.ts';
import type { ReadableLog } from '../../storage/logs.ts';
import type { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { RecordPosition } from './shard-state.ts';

const ACTIVITY = 'loading a coordinator';
/** Larger reads are no faster, and their buffers live long enough to reach the old generation, which frees them late. */
export const MAX_CHUNK_BYTES = 256 * 1024;
const NO_RECORDS: readonly RecordView[] = [];

export interface LogVisitor {
  record(key: Buffer | null, value: Buffer | null, position: RecordPosition, headers: RecordView['headers']): void;
  endTransaction(producerId: ProducerId, committed: boolean, offset: Offset): void;
}

export interface ReplayOptions {
  /** Bytes to read at a time, up to MAX_CHUNK_BYTES; a larger batch is read completely. */
  readonly chunkBytes: number;
  /** Called after each wait; the replay stops if it returns false. */
  readonly shouldContinue: () => boolean;
  readonly budget: TurnBudget;
}

/**
 * Passes every record of `log` to `visitor`. Returns the number of records, or undefined if the caller stopped the
 * replay. Rejects with CorruptRecords, with STORAGE_FAILED, or with the error of the file system.
 */
export function replayLog(log: ReadableLog, visitor: LogVisitor, options: ReplayOptions): Promise<number | undefined> {
  return log.reader.withoutCompaction(() => replayBatches(log, visitor, options));
}

async function replayBatches(
  log: ReadableLog,
  visitor: LogVisitor,
  options: ReplayOptions,
): Promise<number | undefined> {
  const maxBytes = Math.min(options.chunkBytes, MAX_CHUNK_BYTES);
  const openTransactions = new Set<ProducerId>();
  let offset: Offset = log.startOffset;
  let records = 0;
  while (offset < log.endOffset) {
    await log.reader.warm(offset);
    if (!options.shouldContinue()) return undefined;
    const outcome = log.reader.read(offset, { maxBytes, minOneBatch: true, upTo: log.endOffset });
    if (!outcome.ok) throw readError(offset, outcome);
    if (outcome.region === undefined) break;
    const chunk = await readPart(outcome.region);
    if (!options.shouldContinue()) return undefined;
    for (let at = 0; at < chunk.length;) {
      const size = wholeBatchBytes(chunk, at);
      // The last batch of a chunk may be incomplete. The next chunk then starts with it.
      if (size === PARTIAL && at > 0) break;
      if (size <= 0) throw new CorruptRecords(`no complete batch at offset ${offset}`);
      for (const record of trackTransaction(openTransactions, chunk, at) ? readRecords(chunk, at) : NO_RECORDS) {
        // The first batch may start before the requested offset.
        if (record.offset < offset) continue;
        if (options.budget.isSpent()) {
          await options.budget.next(ACTIVITY, 'urgent');
          if (!options.shouldContinue()) return undefined;
        }
        visit(visitor, log.partition, record, chunk, at);
        records++;
      }
      offset = Math.max(offset, batch.lastOffset(chunk, at) + 1);
      at += size;
    }
    if (options.budget.isSpent()) await options.budget.next(ACTIVITY, 'urgent');
    if (!options.shouldContinue()) return undefined;
  }
  return records;
}

function readError(offset: Offset, cause: { readonly errorCode: ErrorCode; readonly message: string }): Error {
  const message = `cannot read the log at offset ${offset}: ${cause.message}`;
  return cause.errorCode === ErrorCode.KAFKA_STORAGE_ERROR
    ? new SluiceError('STORAGE_FAILED', message)
    : new CorruptRecords(message);
}

/**
 * Returns false for a marker whose transaction's records compaction has removed, so that it need not be decoded. While
 * a replica is down, the log retains all such markers.
 */
function trackTransaction(open: Set<ProducerId>, bytes: Buffer, at: number): boolean {
  const bits = batch.attributes(bytes, at);
  if (batch.isControl(bits)) return batch.recordCount(bytes, at) > 0 && open.delete(batch.producerId(bytes, at));
  if (batch.isTransactional(bits)) open.add(batch.producerId(bytes, at));
  return true;
}

/** Passes a record of the batch at `at` to `visitor`. */
function visit(visitor: LogVisitor, partition: number, record: RecordView, bytes: Buffer, at: number): void {
  const { offset, key, value, headers } = record;
  const bits = batch.attributes(bytes, at);
  if (!batch.isControl(bits)) {
    const producerId = batch.isTransactional(bits) ? batch.producerId(bytes, at) : batch.NO_PRODUCER_ID;
    visitor.record(key, value, { offset, producerId, partition, leaderEpoch: batch.leaderEpoch(bytes, at) }, headers);
    return;
  }
  const type = controlTypeOf(key);
  if (type === ControlType.COMMIT || type === ControlType.ABORT) {
    visitor.endTransaction(batch.producerId(bytes, at), type === ControlType.COMMIT, offset);
  }
}
