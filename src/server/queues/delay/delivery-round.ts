/**
 * One pass over the index by the leader, which copies the records that are due and refreshes the summaries it has read.
 */
import type { Clock } from '../../../common/base/clock.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import type { WritablePartition } from '../../replication/partition-roles.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { CopyWriter } from './copies.ts';
import { forEachDelayed } from './delayed-records.ts';
import { type DeliveryProgress, isDelivered } from './delivery-progress.ts';
import { visitBatches } from './visit-batches.ts';
import { Stretch, type WaitingIndex } from './waiting-index.ts';

export interface RoundDependencies {
  readonly partition: WritablePartition;
  readonly index: WaitingIndex;
  readonly clock: Clock;
  /** Throws if the leader epoch in which the round began has ended. */
  checkLeader(): void;
  /** Resolves when the copies are committed, and rejects otherwise. */
  append(copies: Buffer): Promise<void>;
}

/** Copies are appended and committed in chunks of about this size. */
const APPEND_BYTES = 512 * 1024;

export class DeliveryRound {
  readonly #dependencies: RoundDependencies;
  readonly #nowMs: Timestamp;
  /** Records in or after an open transaction are deferred to a later round. */
  readonly #endOffset: Offset;
  readonly #progress: DeliveryProgress;
  readonly #copies: CopyWriter;
  /** Updated summaries by position in the index. They become valid once the copies are committed. */
  readonly #renewed = new Map<number, Stretch>();
  #readCount = 0;
  #copiedCount = 0;
  #busyMs = 0;
  /** The last read exhausted the decompression budget for one event loop turn. */
  #isSpent = false;

  constructor(nowMs: Timestamp, dependencies: RoundDependencies) {
    const { partition, index } = dependencies;
    this.#dependencies = dependencies;
    this.#nowMs = nowMs;
    this.#endOffset = Math.min(index.endOffset, partition.lastStableOffset);
    this.#progress = index.progress;
    this.#copies = new CopyWriter(index.progress, nowMs, partition.log.config.maxMessageBytes);
  }

  /** The time spent reading records that were not due. */
  get wastedMs(): number {
    return this.#busyMs * (1 - this.#copiedCount / Math.max(1, this.#readCount));
  }

  async run(): Promise<void> {
    const { index, clock } = this.#dependencies;
    const { stretches } = index;
    const turn = TurnBudget.of(clock);
    for (let at = 0; at < stretches.length && stretches[at]!.firstOffset < this.#endOffset; at++) {
      const { firstOffset, endOffset, firstDueMs, position } = stretches[at]!;
      if (firstDueMs > this.#nowMs) continue;
      const rest = new Stretch(position);
      for (let from = firstOffset; from < endOffset;) {
        const warming = this.#dependencies.partition.reader.load(from, { collectAborted: true });
        if (warming !== undefined) await warming;
        from = this.#copyDue(from, endOffset, rest);
        if (this.#copies.bytes >= APPEND_BYTES) await this.#commit();
        if (this.#isSpent || turn.isSpent()) await turn.next('delivering delayed records');
      }
      this.#renewed.set(at, rest);
    }
    await this.#commit();
    index.addRound({ endOffset: this.#endOffset, dueMs: this.#nowMs });
  }

  /** Returns the offset at which to continue. */
  #copyDue(from: Offset, upTo: Offset, rest: Stretch): Offset {
    const { partition, clock, checkLeader } = this.#dependencies;
    checkLeader();
    const { log } = partition;
    const startMs = clock.monotonicMs();
    const next = visitBatches(partition, { from, upTo, skipsAborted: true }, (bytes, at, budget) => {
      const batchEndOffset = batch.lastOffset(bytes, at) + 1;
      this.#readCount += batch.recordCount(bytes, at);
      forEachDelayed(bytes, at, budget, (cursor, dueMs) => {
        const { offset } = cursor;
        if (offset < from || offset < log.startOffset || isDelivered(this.#progress, offset, dueMs)) return;
        if (dueMs > this.#nowMs || offset >= this.#endOffset) {
          rest.add(offset, dueMs, batchEndOffset);
        } else {
          this.#copies.add(cursor, dueMs);
          this.#copiedCount++;
        }
      });
      this.#isSpent = budget.isSpent;
      return this.#copies.bytes < APPEND_BYTES;
    });
    this.#busyMs += clock.monotonicMs() - startMs;
    return next;
  }

  async #commit(): Promise<void> {
    const { index, checkLeader, append } = this.#dependencies;
    checkLeader();
    if (this.#copies.bytes > 0) await append(this.#copies.take());
    for (const [at, stretch] of this.#renewed) index.replace(at, stretch);
    this.#renewed.clear();
  }
}
