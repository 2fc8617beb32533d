/**
 * The records that wait for the disk of one log directory, and the producers that wait because of them. The limits follow the
 * measured speed of the disk, so that the backlog is short in time too.
 */

/** With so many bytes, followers stop fetching. If the disk is stalled, appends are refused. */
export const MAX_QUEUED_BYTES = 64 * 2 ** 20;
/** With so many bytes, large requests wait before their append. The rest is left to followers and small requests. */
export const MAX_ADMITTED_BYTES = MAX_QUEUED_BYTES / 2;
export const MAX_ROUND_BYTES = 2 * 2 ** 20;
const MIN_ROUND_BYTES = 256 * 1024;
/** A quiet log waits for the running round. */
const ROUND_MS = 50;
/** Producers pause when the backlog is enough for so many rounds. */
const MAX_UNPAUSED_ROUNDS = 4;
/** The speed is that of the last writes with about so many bytes. */
const MEASURED_BYTES = 8 * 2 ** 20;
/** Waiting requests get this share of the disk even if followers keep the backlog full. */
const MIN_ADMITTED_SHARE = 0.25;

export class WriteBacklog {
  bytes = 0;
  #measuredBytes = 0;
  #measuredMs = 0;
  #earnedBytes = 0;
  readonly #pauses = new Set<{ readonly isWritten: () => boolean; readonly resolve: () => void }>();
  /** In the order of their arrival. */
  readonly #admissions = new Set<{ readonly bytes: number; readonly resolve: () => void }>();

  /** A round takes no more jobs when it has so many bytes. */
  get roundBytes(): number {
    if (this.#measuredMs === 0) return MAX_ROUND_BYTES;
    return Math.max(MIN_ROUND_BYTES, Math.min(MAX_ROUND_BYTES, (ROUND_MS * this.#measuredBytes) / this.#measuredMs));
  }

  get isLong(): boolean {
    return this.bytes > MAX_UNPAUSED_ROUNDS * this.roundBytes;
  }

  get hasRoom(): boolean {
    return this.bytes < MAX_ADMITTED_BYTES && this.#admissions.size === 0;
  }

  noteWrite(bytes: number, durationMs: number): void {
    const kept = Math.max(0, 1 - bytes / MEASURED_BYTES);
    this.#measuredBytes = kept * this.#measuredBytes + bytes;
    this.#measuredMs = kept * this.#measuredMs + durationMs;
    if (this.#admissions.size > 0) this.#earnedBytes += MIN_ADMITTED_SHARE * bytes;
  }

  /** Resolves when the producer's own records are written, or the backlog is short. */
  pause(isWritten: () => boolean): Promise<void> {
    return new Promise((resolve) => this.#pauses.add({ isWritten, resolve }));
  }

  /** Resolves when so many bytes may be appended. */
  admit(bytes: number): Promise<void> {
    return new Promise((resolve) => this.#admissions.add({ bytes, resolve }));
  }

  /** Ends the waits that are over, or all of them. */
  wake({ all }: { readonly all: boolean }): void {
    for (const pause of this.#pauses) {
      if (!all && this.isLong && !pause.isWritten()) continue;
      this.#pauses.delete(pause);
      pause.resolve();
    }
    let roomBytes = MAX_ADMITTED_BYTES - this.bytes;
    for (const admission of this.#admissions) {
      if (!all && roomBytes <= 0 && this.#earnedBytes < admission.bytes) return;
      roomBytes -= admission.bytes;
      this.#earnedBytes = Math.max(0, this.#earnedBytes - admission.bytes);
      this.#admissions.delete(admission);
      admission.resolve();
    }
  }
}
