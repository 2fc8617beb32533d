/** The metadata image of a quorum node. Records change it when they are committed. */

import { pushAll } from '../../../base/push-all.ts';
import type { Offset, Timestamp } from '../../../base/units.ts';
import * as batch from '../../../records/batch.ts';
import type { MetadataDelta } from '../../delta.ts';
import type { MetadataImage } from '../../image.ts';
import { applyRecords } from '../../image-builder.ts';
import { imageDifference } from '../../image-difference.ts';
import type { MetadataRecord } from '../../records.ts';
import { TransactionFilter, unpack } from '../metadata-batches.ts';
import type { LogBatch } from './log-batch.ts';

export interface ImageChange {
  readonly image: MetadataImage;
  readonly delta: MetadataDelta;
  /** The size of the records. */
  readonly bytes: number;
}

export class CommittedImage {
  #image: MetadataImage;
  #timestamp: Timestamp;
  /** Batches of the log that are not committed, as far as this node knows. */
  #uncommitted: LogBatch[] = [];
  #transactions = new TransactionFilter();

  constructor(image: MetadataImage, timestamp: Timestamp) {
    this.#image = image;
    this.#timestamp = timestamp;
  }

  get image(): MetadataImage {
    return this.#image;
  }

  /** Of the last record in the image. */
  get timestamp(): Timestamp {
    return this.#timestamp;
  }

  /** Whether the committed records end inside a transaction, whose records are not in the image yet. */
  get isInTransaction(): boolean {
    return this.#transactions.isOpen;
  }

  append(batches: readonly LogBatch[]): void {
    pushAll(this.#uncommitted, batches);
  }

  truncate(offset: Offset): void {
    this.#uncommitted = this.#uncommitted.filter(({ baseOffset }) => baseOffset < offset);
  }

  /** Applies the records below the high watermark. Throws SluiceError CORRUPT_METADATA or UNSUPPORTED_METADATA. */
  commit(highWatermark: Offset): ImageChange | undefined {
    const count = this.#uncommitted.findIndex(({ lastOffset }) => lastOffset >= highWatermark);
    const committed = this.#uncommitted.splice(0, count < 0 ? this.#uncommitted.length : count);
    const last = committed.at(-1);
    if (last === undefined) return undefined;
    const records: MetadataRecord[] = [];
    let size = 0;
    for (const { bytes, records: known } of committed) {
      size += bytes.length;
      if (batch.isControl(batch.attributes(bytes, 0))) continue;
      pushAll(records, this.#transactions.filter(known ?? unpack(bytes, 0)));
    }
    this.#timestamp = batch.maxTimestamp(last.bytes, 0);
    const { image, delta } = applyRecords(this.#image, records, last.lastOffset, last.epoch);
    this.#image = image;
    return { image, delta, bytes: size };
  }

  /** Continues with the image of a snapshot that has replaced the log. */
  replace(image: MetadataImage, timestamp: Timestamp): ImageChange {
    const delta = imageDifference(this.#image, image);
    this.#image = image;
    this.#timestamp = timestamp;
    this.#uncommitted = [];
    this.#transactions = new TransactionFilter();
    return { image, delta, bytes: 0 };
  }
}
