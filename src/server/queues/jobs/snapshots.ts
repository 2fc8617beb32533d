/**
 * Writes snapshots of a ledger's state to its log, which bounds recovery time and lets retention delete older records.
 */

import type { Offset } from '../../../common/base/units.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { SnapshotItem } from '../../../common/protocol/state/job-state-record.ts';
import { retainedSinceMs } from '../../storage/logs.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { FULL_BATCH_BYTES } from './job-state-writer.ts';
import type { LedgerParts } from './ledger-parts.ts';

export interface SnapshotSummary {
  readonly bytes: number;
  /** A replay from this snapshot needs no earlier record. */
  readonly retainFrom: Offset;
}

export const JOBS_HOLD = 'jobs';
const MIN_GROWTH_BYTES = 16 * 2 ** 20;
const GROWTH_PER_SNAPSHOT_BYTE = 2;
/** Bounds a new leader's backward search for a job state record, which points to the snapshot. */
const MAX_BYTES_WITHOUT_STATE_RECORD = 2 ** 20;
/** Rate-limits snapshots that are written only to unblock retention. */
const RELEASE_BYTES_PER_MS = 100;
const ITEM_BYTES = 100;
/** A snapshot with this many rows fits in the reserved disk space. */
const MAX_ROWS_ON_FULL_DISK = 5000;

export class Snapshots {
  readonly #ledger: LedgerParts;
  #last: SnapshotSummary = { bytes: 0, retainFrom: 0 };
  #heldFrom: Offset = 0;
  #seenAtSnapshot = 0;
  #seenAtStateRecord = 0;
  #nextReleaseMs = 0;
  #writing: Promise<ErrorCode> | undefined;

  constructor(ledger: LedgerParts) {
    this.#ledger = ledger;
  }

  /** Advances the retention hold to a committed snapshot once it has been flushed to disk. */
  async adopt(snapshot: SnapshotSummary): Promise<ErrorCode> {
    const ledger = this.#ledger;
    this.#last = snapshot;
    try {
      await ledger.source.log.flush();
    } catch {
      return ErrorCode.KAFKA_STORAGE_ERROR;
    }
    if (ledger.isClosed) return ErrorCode.NOT_LEADER_OR_FOLLOWER;
    this.#heldFrom = snapshot.retainFrom;
    this.holdUnfinished();
    return ErrorCode.NONE;
  }

  /**
   * Moves the retention hold back after a reset or for a new group, whose unfinished jobs the last snapshot did not
   * need.
   */
  holdUnfinished(): void {
    const { source, state, isClosed } = this.#ledger;
    if (isClosed) return;
    const startOffset = state.lowest('startOffset');
    this.#last = { ...this.#last, retainFrom: Math.min(this.#last.retainFrom, startOffset) };
    this.#heldFrom = Math.min(this.#heldFrom, startOffset);
    source.log.maintenance.retainFrom(JOBS_HOLD, this.#heldFrom);
  }

  noteStateRecord(): void {
    this.#seenAtStateRecord = this.#ledger.state.seenBytes;
  }

  writeIfGrown(): void {
    const { state, writer, source } = this.#ledger;
    if (this.#writing !== undefined || source.log.space.isFull) return;
    const limitBytes = Math.max(MIN_GROWTH_BYTES, GROWTH_PER_SNAPSHOT_BYTE * this.#last.bytes);
    const isDeleted = writer.snapshotOffset >= 0 && writer.snapshotOffset < source.startOffset;
    if (isDeleted || state.seenBytes - this.#seenAtSnapshot >= limitBytes) void this.write();
    else if (writer.snapshotOffset >= 0 && state.seenBytes - this.#seenAtStateRecord >= MAX_BYTES_WITHOUT_STATE_RECORD)
      writer.append({});
  }

  /** Writes a snapshot if an old snapshot is all that prevents an expired segment's deletion. Throws on log errors. */
  releaseExpired(): void {
    const { source, clock, state, writer } = this.#ledger;
    if (this.#writing !== undefined || clock.monotonicMs() < this.#nextReleaseMs) return;
    const { log } = source;
    const heldFrom = Math.max(this.#last.retainFrom, log.startOffset);
    const startOffset = state.lowest('startOffset');
    if (startOffset <= heldFrom) return;
    const isCurrent = heldFrom === writer.snapshotOffset && state.seenBytes === this.#seenAtSnapshot;
    const expiredTo = this.#expiredTo(heldFrom, isCurrent);
    if (expiredTo === undefined || startOffset < expiredTo || state.lowest('resultsFrom') < expiredTo) return;
    if (log.space.isFull && expiredTo <= writer.snapshotOffset) {
      // The last snapshot plus the later state records are equivalent to a new snapshot, which may not fit on the disk.
      const retainFrom = Math.min(writer.snapshotOffset, startOffset, state.lowest('resultsFrom'));
      void this.#inTurn(async () => (await writer.committed()) || this.adopt({ ...this.#last, retainFrom }));
      return;
    }
    const rows = state.all.values().reduce((sum, { size }) => sum + size, 0);
    if (!log.space.allowsClaimedWrites || (log.space.isFull && rows > MAX_ROWS_ON_FULL_DISK)) return;
    this.#nextReleaseMs = clock.monotonicMs() + this.#last.bytes / RELEASE_BYTES_PER_MS;
    writer.writeAll();
    // Roll the log first, because a snapshot in the old segment would keep it from expiring.
    if (expiredTo >= log.endOffset) log.maintenance.roll();
    void this.write();
  }

  /**
   * Returns the end offset of the segment that contains `offset`, if retention may delete it. A segment that holds only
   * an up-to-date snapshot is kept.
   */
  #expiredTo(offset: Offset, isCurrentSnapshot: boolean): Offset | undefined {
    const { log } = this.#ledger.source;
    const { retentionMs, retentionBytes } = log.config;
    if (retentionMs < 0 && retentionBytes < 0) return undefined;
    // Only tiered storage knows the age of remote segments.
    if (offset < log.localStartOffset) return isCurrentSnapshot ? undefined : offset + 1;
    const segments = log.maintenance.segmentSummaries().filter(({ nextOffset }) => nextOffset > offset);
    const [first] = segments;
    if (first === undefined || (isCurrentSnapshot && first.baseOffset === offset)) return undefined;
    const laterBytes = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, -first.sizeBytes);
    const isTooOld = retentionMs >= 0 && this.#ledger.clock.wallMs() - retainedSinceMs(first) > retentionMs;
    return isTooOld || (retentionBytes >= 0 && laterBytes >= retentionBytes) ? first.nextOffset : undefined;
  }

  /** Resolves when a snapshot with all changes so far is committed and flushed. */
  write(): Promise<ErrorCode> {
    return this.#inTurn(() => this.#write());
  }

  async #inTurn(work: () => Promise<ErrorCode>): Promise<ErrorCode> {
    while (this.#writing !== undefined) await this.#writing;
    this.#writing = work().finally(() => {
      this.#writing = undefined;
    });
    return this.#writing;
  }

  async #write(): Promise<ErrorCode> {
    const { source, clock, state, writer, schedules } = this.#ledger;
    writer.writeAll();
    state.evict();
    const firstOffset = source.log.nextOffset;
    const retainFrom = Math.min(firstOffset, state.lowest('startOffset'), state.lowest('resultsFrom'));
    const { parts, bytes } = inParts([...state.all.values(), schedules].flatMap((each) => [...each.save()]));
    this.#seenAtSnapshot = this.#seenAtStateRecord = state.seenBytes;
    for (;;) {
      const items = parts.shift()!;
      const isLast = parts.length === 0;
      writer.writePending();
      if (isLast) writer.snapshotOffset = firstOffset;
      writer.append({ snapshotPart: { firstOffset, isLast, retainFrom, items } });
      const errorCode = await writer.committed();
      if (errorCode !== ErrorCode.NONE) return errorCode;
      if (isLast) return this.adopt({ bytes, retainFrom });
      await TurnBudget.of(clock).next('a snapshot of jobs');
    }
  }
}

function inParts(items: readonly SnapshotItem[]): { readonly parts: SnapshotItem[][]; readonly bytes: number } {
  const parts: SnapshotItem[][] = [];
  let bytes = 0;
  let fullAt = 0;
  for (const item of items) {
    if (bytes >= fullAt) {
      parts.push([]);
      fullAt = bytes + FULL_BATCH_BYTES;
    }
    parts.at(-1)!.push(item);
    bytes += ITEM_BYTES * (1 + (item.table?.seed.stateBatches.length ?? 0)) + (item.schedule?.record?.length ?? 0);
    const { principal = '', host = '', clientId = '' } = item.schedule?.owner ?? {};
    bytes += principal.length + host.length + clientId.length;
    for (const column of item.page?.columns ?? []) bytes += column.length;
  }
  return { parts, bytes };
}
