import type { MirrorPartition } from '../../../client/admin/mirror-types.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';

const MAX_SAMPLES = 32;
const UNKNOWN_AFTER_MS = 10_000;

/** The source's offsets, observed at or after the time `at`. An unknown offset is -1. */
export interface SourceSample {
  readonly at: Timestamp;
  readonly start: Offset;
  readonly stable: Offset;
  readonly end: Offset;
}

/** Tracks how far a mirrored partition is behind its source. */
export class Lag {
  latest: SourceSample | undefined;
  /** The latest sample whose records are all committed locally. */
  complete: SourceSample | undefined;
  /** The timestamp of the last mirrored batch. */
  lastTimestamp: Timestamp | undefined;
  #pending: SourceSample[] = [];

  /** Call this only when the local log is known to be a prefix of the source's log. */
  add(sample: SourceSample): void {
    this.latest = sample;
    if (this.#pending.at(-1)?.end === sample.end) this.#pending.pop();
    if (this.#pending.length >= MAX_SAMPLES) this.#dropClosest();
    this.#pending.push(sample);
  }

  /** Drops the sample closest to its neighbors, so that the rest stay spread across the lag period. */
  #dropClosest(): void {
    const pending = this.#pending;
    const spanAround = (index: number): number => pending[index + 1]!.at - pending[index - 1]!.at;
    let closest = 1;
    for (let index = 2; index < pending.length - 1; index++)
      if (spanAround(index) < spanAround(closest)) closest = index;
    pending.splice(closest, 1);
  }

  /** Called when the source may have lost records that have not been mirrored yet. */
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
