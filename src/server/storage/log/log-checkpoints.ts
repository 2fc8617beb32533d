/**
 * Corrects the entries of this log in the checkpoint files of its log directory. `LogDirectory` writes these files, which
 * have the recovery point and the start offset of each log. After a crash, a recovery point that is too high would leave
 * damaged segments unchecked, and a start offset that is too high would drop records. So both are corrected before the next
 * append.
 */
import type { LogOffsets } from './log-offsets.ts';

/** What the owner of a log provides. The log calls these functions synchronously, in the operation that needs them. */
export interface LogListeners {
  /** An I/O error took the log offline. The disk may be faulty. */
  onFailure?: (error: Error) => void;
  /** The log was truncated, so its checkpoints are out of date. Resolves with whether the new recovery point is durable. */
  onTruncated?: () => Promise<boolean>;
  /** Writes the recovery point to its checkpoint before it returns. Throws the I/O error. */
  writeRecoveryPointNow?: () => void;
  /** Writes the start offset to its checkpoint before it returns. Throws the I/O error. */
  writeStartOffsetNow?: () => void;
  /** Writes the start offset to its checkpoint. Resolves with whether it is durable. */
  writeStartOffset?: () => Promise<boolean>;
  /** Writes the high watermark to its checkpoint. Resolves with whether it is durable. */
  writeHighWatermark?: () => Promise<boolean>;
}

export class LogCheckpoints {
  readonly listeners: LogListeners = {};
  readonly #offsets: LogOffsets;
  /** The start offset changed since it was written. */
  #isStartDirty = false;
  /** The checkpointed start offset may be above the log's. */
  #isStartTooHigh = false;
  /** The checkpointed recovery point may be above what is durable. */
  #isRecoveryPointTooHigh = false;

  constructor(offsets: LogOffsets) {
    this.#offsets = offsets;
  }

  startAdvanced(): void {
    this.#isStartDirty = true;
  }

  /** The log was truncated, or an earlier log of the same name may have left its entry. */
  startTooHigh(): void {
    this.#isStartDirty = true;
    this.#isStartTooHigh = true;
  }

  /** Recovery found that the log ends below the checkpointed recovery point. */
  recoveryPointTooHigh(): void {
    this.#isRecoveryPointTooHigh = true;
  }

  /** Whether crash recovery might drop records that are appended now. */
  get isStartTooHigh(): boolean {
    return this.#isStartTooHigh && this.listeners.writeStartOffset !== undefined;
  }

  get isRecoveryPointTooHigh(): boolean {
    return this.#isRecoveryPointTooHigh;
  }

  /** The checkpointed recovery point may be above the new end offset, and crash recovery must not use it. */
  async rewriteAfterTruncation(): Promise<void> {
    const written = this.listeners.onTruncated?.();
    if (written === undefined) return;
    const { truncations } = this.#offsets;
    this.#isRecoveryPointTooHigh = true;
    if ((await written) && truncations === this.#offsets.truncations) this.#isRecoveryPointTooHigh = false;
  }

  /** Writes the recovery point synchronously if the written one is too high. Throws the I/O error. */
  correctRecoveryPoint(): void {
    if (!this.#isRecoveryPointTooHigh) return;
    this.listeners.writeRecoveryPointNow?.();
    this.#isRecoveryPointTooHigh = false;
  }

  /** Writes the start offset synchronously if the written one is too high. Throws the I/O error. */
  correctStart(): void {
    if (this.#isStartTooHigh) this.listeners.writeStartOffsetNow?.();
    this.#isStartTooHigh = false;
  }

  /** Whether `writeStart` has work to do. */
  get isStartDirty(): boolean {
    return this.#isStartDirty && this.listeners.writeStartOffset !== undefined;
  }

  /** Resolves with whether the start offset is durable. It may have changed again meanwhile: see `isStartDirty`. */
  async writeStart(): Promise<boolean> {
    const { truncations } = this.#offsets;
    this.#isStartDirty = false;
    if (!(await this.listeners.writeStartOffset?.())) {
      this.#isStartDirty = true;
      return false;
    }
    if (truncations === this.#offsets.truncations) this.#isStartTooHigh = false;
    return true;
  }
}
