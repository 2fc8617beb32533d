/**
 * Runs decisions one after the other against the image that results when all earlier ones have committed. So a decision
 * sees records that are still being written: of two requests to create the same topic, the second fails at once. It
 * does not wait for them, so many requests share one disk sync. A response is sent only after everything that the
 * decision depended on is committed.
 */

import { SluiceError } from '../base/errors.ts';
import type { MetadataImage } from '../metadata/image.ts';
import { applyRecords } from '../metadata/image-builder.ts';
import { recordsFor } from '../metadata/metadata-version.ts';
import type { MetadataQuorum } from '../metadata/quorum.ts';
import type { MetadataRecord } from '../metadata/records.ts';

/** The records to write, and the response when they are committed. */
export interface Decision<Result> {
  readonly records: readonly MetadataRecord[];
  readonly result: Result;
}

export type DecisionQuorum = Pick<MetadataQuorum, 'image' | 'isActiveController' | 'append'>;

export class PendingImage {
  readonly #quorum: DecisionQuorum;
  /** The committed image with all records in flight applied. Undefined if there are none. */
  #image: MetadataImage | undefined;
  #inFlight = 0;
  /** Raised when a write fails, because all writes in flight fail with it. */
  #generation = 0;
  #lastCommit: Promise<unknown> = Promise.resolve();

  constructor(quorum: DecisionQuorum) {
    this.#quorum = quorum;
  }

  /**
   * Calls `decide` at once. Rejects with SluiceError NOT_CONTROLLER or METADATA_WRITE_FAILED. The records may then have
   * been written or not.
   */
  async run<Result>(decide: (image: MetadataImage) => Decision<Result>): Promise<Result> {
    if (!this.#quorum.isActiveController()) {
      throw new SluiceError('NOT_CONTROLLER', 'this broker is not the active controller', { retriable: true });
    }
    const image = this.#image ?? this.#quorum.image();
    const { records, result } = decide(image);
    if (records.length > 0) this.#write(image, recordsFor(image, records));
    await this.#lastCommit;
    return result;
  }

  #write(image: MetadataImage, records: readonly MetadataRecord[]): void {
    this.#image = applyRecords(image, records, image.offset + records.length, image.epoch).image;
    this.#inFlight++;
    const generation = this.#generation;
    const commit = this.#quorum.append(records).then(
      () => this.#settled(generation, true),
      (error: unknown) => {
        this.#settled(generation, false);
        throw error;
      },
    );
    // `run` handles the rejection. This handler is for the case that nothing awaits `run`, which would end the process.
    commit.catch(() => undefined);
    this.#lastCommit = commit;
  }

  #settled(generation: number, committed: boolean): void {
    if (generation !== this.#generation) return;
    this.#inFlight--;
    if (committed && this.#inFlight > 0) return;
    // Either all writes have committed, or all writes in flight fail, so the image of the quorum is the current state.
    this.#image = undefined;
    if (committed) return;
    this.#generation++;
    this.#inFlight = 0;
    this.#lastCommit = Promise.resolve();
  }
}
