/**
 * The loaded state of a share partition. Applies acknowledgements, lock expirations and session closures to the window.
 * Each change takes effect in memory immediately and is persisted afterwards. Three things wait for that write: the
 * response to the member, writing a dead letter, and delivering the next record with the same key.
 */

import { assert } from '../../../common/base/assert.ts';
import type { Clock } from '../../../common/base/clock.ts';
import type { Offset } from '../../../common/base/units.ts';
import { MAX_BACKOFF_MS } from '../../../common/protocol/apis/delivery-failure.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import { NO_DELIVERY_TIME, type StateBatch, type StoredShareState } from '../../coordinator/share/share-state-store.ts';
import type { StateLimit } from '../../system/state-limits.ts';
import type { ByteQuota } from '../byte-quota.ts';
import type { DeadLetterWriter, DeadRange } from '../dead-letters/dead-letters.ts';
import {
  type AcknowledgementBatch,
  AcknowledgeType,
  checkRenewal,
  forEachRun,
  notHeld,
  type ShareError,
  shareError,
} from '../group-partition/acknowledgement-batches.ts';
import { Alarm } from '../group-partition/alarm.ts';
import {
  backoffAfterMs,
  CLOSED,
  DISCONNECTED,
  EXPIRED,
  type Failure,
  failureOf,
} from '../group-partition/delivery-rules.ts';
import type { AcknowledgeOutcome, Member, SessionEnd } from '../group-partition/group-partition.ts';
import { FailureHistory } from '../group-partition/queue-counts.ts';
import { type OffsetRange, RecordState, sizeOf } from '../group-partition/record-ranges.ts';
import { KeyOrder } from './key-order.ts';
import { ShareWindow, type WindowRange } from './share-window.ts';
import { StateWriter, type StateWriterDependencies } from './state-writer.ts';
import { WindowMemory } from './window-memory.ts';

export interface DeliveriesDependencies extends StateWriterDependencies {
  readonly clock: Clock;
  readonly windowLimit: StateLimit;
  readonly settings: () => ShareGroupSettings;
  readonly hasDeadLetters: (cause: DeadRange['cause']) => boolean;
  readonly deadLetters: DeadLetterWriter;
}

export class Deliveries {
  readonly window: ShareWindow;
  readonly memory: WindowMemory;
  readonly writer: StateWriter;
  readonly stateEpoch: number;
  readonly history = new FailureHistory();
  readonly deadLetters: DeadLetterWriter;
  readonly #dependencies: DeliveriesDependencies;
  #keys: KeyOrder | undefined;
  /** A single timer for all lock and backoff deadlines. */
  readonly #alarm: Alarm;
  #isClosed = false;

  /** `startOffset` is the persisted start offset, if one exists. */
  constructor(stored: StoredShareState, startOffset: Offset, dependencies: DeliveriesDependencies) {
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, this.#expire);
    this.stateEpoch = stored.stateEpoch;
    this.deadLetters = dependencies.deadLetters;
    this.window = new ShareWindow(startOffset, stored.stateBatches, (batch) => this.#storedBackoff(batch));
    this.memory = new WindowMemory(this.window, dependencies.windowLimit);
    this.writer = new StateWriter(this.window, stored.startOffset, dependencies);
    const { deliveryCountLimit } = dependencies.settings();
    for (const range of this.window.select(RecordState.archiving)) {
      void this.#writeDeadLetters({
        ...range,
        cause: range.deliveryCount >= deliveryCountLimit ? 'delivery-limit' : 'rejected',
      });
    }
    this.#setTimer();
    void this.writer.store();
  }

  /**
   * Kafka's share coordinator drops the backoff deadline. In that case the group's backoff restarts, so that it cannot
   * end early.
   */
  #storedBackoff({ notBeforeMs = NO_DELIVERY_TIME, deliveryCount }: StateBatch): number {
    const { clock, settings } = this.#dependencies;
    const nowMs = clock.wallMs();
    const untilMs = notBeforeMs === NO_DELIVERY_TIME ? nowMs + backoffAfterMs(deliveryCount, settings()) : notBeforeMs;
    return untilMs > nowMs ? Math.min(untilMs, nowMs + MAX_BACKOFF_MS + 1) : 0;
  }

  /** Whether the partition can be unloaded without losing any state. */
  get isIdle(): boolean {
    const { acquired, archiving, paused } = RecordState;
    return this.writer.isIdle && [acquired, archiving, paused].every((state) => this.window.count(state) === 0);
  }

  /** Returns undefined unless the group uses per-key ordering. */
  keysFor({ hasKeyOrder }: ShareGroupSettings): KeyOrder | undefined {
    if (hasKeyOrder === (this.#keys !== undefined)) return this.#keys;
    const { window } = this;
    const keys = hasKeyOrder ? new KeyOrder() : undefined;
    this.#keys = keys;
    window.unblock({ firstOffset: window.startOffset, lastOffset: window.endOffset });
    const unblock = (offset: Offset): void => window.unblock({ firstOffset: offset, lastOffset: offset });
    window.onFinished =
      keys &&
      ((firstOffset, lastOffset) => this.writer.afterStored(() => keys.remove({ firstOffset, lastOffset }, unblock)));
    return keys;
  }

  /** Applies the batches atomically. They must have passed `checkBatches`. */
  acknowledge({ memberId, quota }: Member, batches: readonly AcknowledgementBatch[]): AcknowledgeOutcome {
    const settings = this.#dependencies.settings();
    for (const batch of batches) {
      const error = checkLocks(this.window, memberId, batch) ?? checkRenewal(batch, settings);
      if (error !== undefined) return error;
    }
    let onlyRenews = true;
    for (const batch of batches) {
      forEachRun(batch, (offsets, type) => {
        onlyRenews &&= type === AcknowledgeType.renew;
        this.#apply(offsets, type, batch, settings, quota);
      });
    }
    return onlyRenews ? undefined : this.writer.store();
  }

  #apply(
    offsets: OffsetRange,
    type: number,
    batch: AcknowledgementBatch,
    settings: ShareGroupSettings,
    quota: ByteQuota | undefined,
  ): void {
    const { window } = this;
    if (type === AcknowledgeType.accept) window.complete(offsets, RecordState.acknowledged);
    else if (type === AcknowledgeType.gap) window.complete(offsets, RecordState.archived);
    else if (type === AcknowledgeType.renew) window.renew(offsets, this.beginLock(settings));
    else if (type === AcknowledgeType.release && batch.unattempted === true) window.undoAcquire(offsets);
    else this.#fail(window.slice(offsets.firstOffset, offsets.lastOffset), failureOf(type, batch, quota));
  }

  /** Releases the locks of a member whose session has ended. */
  releaseAll({ memberId, quota }: Member, cause: SessionEnd): void {
    const held = this.window.select(RecordState.acquired, (range) => range.memberId === memberId);
    this.#fail(held, { ...(cause === 'closed' ? CLOSED : DISCONNECTED), quota });
    void this.writer.store();
  }

  /** Returns the expiration time of a lock acquired now, and schedules the timer for it. */
  beginLock({ recordLockDurationMs }: ShareGroupSettings): number {
    const untilMs = this.#dependencies.clock.monotonicMs() + recordLockDurationMs;
    this.#alarm.ringBy(untilMs);
    return untilMs;
  }

  close(error: ShareError): void {
    this.#isClosed = true;
    this.#alarm.close();
    this.memory.close();
    this.writer.close(error);
    this.deadLetters.close();
  }

  #fail(ranges: readonly WindowRange[], failure: Failure): void {
    const { clock } = this.#dependencies;
    const settings = this.#dependencies.settings();
    const nowMs = clock.wallMs();
    for (const range of ranges) {
      assert(range.state === RecordState.acquired, 'only acquired records can fail delivery');
      if (failure.kind !== 'returned') this.history.add(range, nowMs, failure.reason);
      if (failure.kind === 'rejected' || range.deliveryCount >= settings.deliveryCountLimit) {
        this.#giveUp(range, failure);
        continue;
      }
      const backoffMs = failure.pauseMs ?? backoffAfterMs(range.deliveryCount, settings);
      const isSuspect = failure.kind === 'unacknowledged' || (failure.kind === 'returned' && range.isSuspect);
      // Add 1 ms because the wall clock is truncated to whole milliseconds.
      this.window.release(range, backoffMs > 0 ? nowMs + backoffMs + 1 : 0, isSuspect);
      if (backoffMs > 0) this.#alarm.ringBy(clock.monotonicMs() + backoffMs + 1);
    }
  }

  #giveUp(range: WindowRange, { kind, reason, quota }: Failure): void {
    this.history.dead += sizeOf(range);
    const cause = kind === 'rejected' ? 'rejected' : 'delivery-limit';
    if (!this.#dependencies.hasDeadLetters(cause)) {
      this.window.complete(range, RecordState.archived);
      return;
    }
    this.window.complete(range, RecordState.archiving);
    const { firstOffset, lastOffset, deliveryCount } = range;
    this.writer.afterStored(
      () => void this.#writeDeadLetters({ firstOffset, lastOffset, deliveryCount, cause, reason, quota }),
    );
  }

  async #writeDeadLetters(range: DeadRange): Promise<void> {
    if (!(await this.deadLetters.write(range)) || this.#isClosed) return;
    const rest = this.window.count(RecordState.archiving) - sizeOf(range);
    this.window.archive(range);
    assert(this.window.count(RecordState.archiving) === rest, 'records stay until their dead letters are written');
    void this.writer.store();
    this.#dependencies.onProgress();
  }

  #setTimer(): void {
    const { clock } = this.#dependencies;
    const backoffEndMs = this.window.earliestMs(RecordState.paused) - clock.wallMs() + clock.monotonicMs();
    this.#alarm.ringBy(Math.min(this.window.earliestMs(RecordState.acquired), backoffEndMs));
  }

  readonly #expire = (): void => {
    const { window } = this;
    const { clock, onProgress } = this.#dependencies;
    const [monotonicMs, wallMs] = [clock.monotonicMs(), clock.wallMs()];
    for (const range of window.select(RecordState.paused, ({ untilMs }) => untilMs <= wallMs)) window.resume(range);
    this.#fail(
      window.select(RecordState.acquired, ({ untilMs }) => untilMs <= monotonicMs),
      EXPIRED,
    );
    this.#setTimer();
    void this.writer.store();
    onProgress();
  };
}

/** The member must hold all offsets, except those below the start offset. */
function checkLocks(window: ShareWindow, memberId: string, offsets: OffsetRange): ShareError | undefined {
  const { firstOffset, lastOffset } = offsets;
  if (lastOffset < window.startOffset) return undefined;
  if (lastOffset >= window.endOffset) {
    const isEmpty = window.startOffset === window.endOffset;
    const message = `Offset ${lastOffset} has not been delivered by this leader.`;
    return shareError(isEmpty ? ErrorCode.INVALID_RECORD_STATE : ErrorCode.INVALID_REQUEST, message);
  }
  const other = window.slice(firstOffset, lastOffset).find((range) => range.memberId !== memberId);
  return other && notHeld(other.firstOffset, other.state === RecordState.acquired);
}
