import type { MirrorPartition } from '../../../client/admin/mirror-types.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';

const MAX_SAMPLES = 32;
const UNKNOWN_AFTER_MS = 10_000;

/** The offsets that the source had at a time, or later. -1 if unknown. */
export interface SourceSample {
  readonly at: Timestamp;
  readonly start: Offset;
  readonly stable: Offset;
  readonly end: Offset;
}

/** How far a copy is behind its source. */
export class Lag {
  latest: SourceSample | undefined;
  /** The latest sample whose records are all committed here. */
  complete: SourceSample | undefined;
  /** Of the last copied batch. */
  lastTimestamp: Timestamp | undefined;
  #pending: SourceSample[] = [];

  /** Only for a source that is known to continue the local log. */
  add(sample: SourceSample): void {
    this.latest = sample;
    if (this.#pending.at(-1)?.end === sample.end) this.#pending.pop();
    if (this.#pending.length >= MAX_SAMPLES) this.#dropClosest();
    this.#pending.push(sample);
  }

  /** Keeps the samples spread over the time of the lag. */
  #dropClosest(): void {
    const pending = this.#pending;
    const spanAround = (index: number): number => pending[index + 1]!.at - pending[index - 1]!.at;
    let closest = 1;
    for (let index = 2; index < pending.length - 1; index++)
      if (spanAround(index) < spanAround(closest)) closest = index;
    pending.splice(closest, 1);
  }

  /** The source may have lost what is not copied yet. */
  forgetPending(): void {
    this.#pending = [];
  }

  commit(highWatermark: Offset): void {
    while (this.#pending.length > 0 && this.#pending[0]!.end <= highWatermark) this.complete = this.#pending.shift();
  }

  measure(highWatermark: Offset, now: Timestamp): Pick<MirrorPartition, 'lagRecords' | 'lagSeconds'> {
    const { latest } = this;
    if (latest === undefined || now - latest.at > UNKNOWN_AFTER_MS) return { lagRecords: null, lagSeconds: null };
    const lagRecords = Math.max(0, latest.end - highWatermark);
    const since = lagRecords === 0 ? now : (this.complete?.at ?? this.lastTimestamp ?? this.#pending[0]?.at);
    return { lagRecords, lagSeconds: since === undefined ? null : Math.max(0, now - since) / 1000 };
  }
}
