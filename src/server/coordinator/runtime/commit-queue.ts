/**
 * Queue of coordinator requests whose records are written but not committed yet. Records are committed when they are
 * below the high watermark and, if the topic sets `flush.messages`, flushed. Requests complete in write order.
 */
import type { Clock, Timer } from '../../../common/base/clock.ts';
import type { Offset } from '../../../common/base/units.ts';
import { type ErrorCode as Code, ErrorCode } from '../../../common/protocol/error-codes.ts';

/** Called exactly once: with NONE when everything is committed, otherwise with the reason. */
export type CommitListener = (errorCode: Code) => void;

interface PendingCommit {
  /** All offsets below this one must be committed. */
  readonly end: Offset;
  durable: boolean;
  readonly listener: CommitListener;
  readonly timer: Timer;
}

export class CommitQueue {
  readonly #clock: Clock;
  readonly #timeoutMs: () => number;
  readonly #highWatermark: () => Offset;
  #pending: PendingCommit[] = [];

  constructor(
    options: { readonly timeoutMs: () => number; readonly highWatermark: () => Offset },
    dependencies: { readonly clock: Clock },
  ) {
    this.#timeoutMs = options.timeoutMs;
    this.#highWatermark = options.highWatermark;
    this.#clock = dependencies.clock;
  }

  get length(): number {
    return this.#pending.length;
  }

  /**
   * Calls `listener` when all offsets below `end` are committed and `durable` has resolved, immediately if that is the
   * case already. The listener gets KAFKA_STORAGE_ERROR if `durable` rejects, and REQUEST_TIMED_OUT after the timeout.
   */
  add(end: Offset, durable: Promise<void> | undefined, listener: CommitListener): void {
    if (this.#pending.length === 0 && durable === undefined && this.#highWatermark() >= end) {
      listener(ErrorCode.NONE);
      return;
    }
    const entry: PendingCommit = {
      end,
      durable: durable === undefined,
      listener,
      timer: this.#clock.after(this.#timeoutMs(), () => this.#remove(entry, ErrorCode.REQUEST_TIMED_OUT)),
    };
    this.#pending.push(entry);
    durable?.then(
      () => {
        entry.durable = true;
        this.advance();
      },
      () => this.#remove(entry, ErrorCode.KAFKA_STORAGE_ERROR),
    );
  }

  /** Completes what is committed; called when the high watermark may have advanced. */
  advance(): void {
    const highWatermark = this.#highWatermark();
    let count = 0;
    while (count < this.#pending.length && isCommitted(this.#pending[count]!, highWatermark)) count++;
    if (count > 0) this.#complete(this.#pending.splice(0, count), ErrorCode.NONE);
  }

  /** Fails all pending requests, because this broker will not commit their records. */
  failAll(errorCode: Code): void {
    this.#complete(this.#pending.splice(0), errorCode);
  }

  #remove(entry: PendingCommit, errorCode: Code): void {
    const at = this.#pending.indexOf(entry);
    if (at < 0) return;
    this.#complete(this.#pending.splice(at, 1), errorCode);
    this.advance();
  }

  #complete(entries: readonly PendingCommit[], errorCode: Code): void {
    for (const { timer, listener } of entries) {
      timer.cancel();
      listener(errorCode);
    }
  }
}

function isCommitted({ durable, end }: PendingCommit, highWatermark: Offset): boolean {
  return durable && end <= highWatermark;
}
