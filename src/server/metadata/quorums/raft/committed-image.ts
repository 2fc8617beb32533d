/** The metadata image of a quorum node. Records change it when they are committed. */

import { BoundedMap } from '../../../../common/base/collections/bounded-map.ts';
import { pushAll } from '../../../../common/base/collections/push-all.ts';
import type { BrokerId, Offset, Timestamp } from '../../../../common/base/units.ts';
import type { Uuid } from '../../../../common/base/uuid.ts';
import * as batch from '../../../../common/records/batch.ts';
import type { MetadataDelta } from '../../delta.ts';
import type { MetadataImage } from '../../image.ts';
import { applyRecords } from '../../image-builder.ts';
import { imageDifference } from '../../image-difference.ts';
import { METADATA_VERSION_FEATURE, type MetadataRecord } from '../../records.ts';
import { type SecurityImage, withSecurityRecords } from '../../security-image.ts';
import { TransactionFilter, unpack } from '../metadata-batches.ts';
import { Absence } from './absence.ts';
import type { LogBatch } from './log-batch.ts';

export interface ImageChange {
  readonly image: MetadataImage;
  readonly delta: MetadataDelta;
  /** The size of the records. */
  readonly bytes: number;
}

const MAX_REMOVED_TOPICS = 10_000;

export class CommittedImage {
  /** That of the broker on this node. */
  readonly absence: Absence | undefined;
  #image: MetadataImage;
  #timestamp: Timestamp;
  /** Batches of the log that are not committed, as far as this node knows. */
  #uncommitted: LogBatch[] = [];
  #transactions = new TransactionFilter();
  /** The result of `latestSecurity`, and the last batch with records that it includes. */
  #latest: { readonly security: SecurityImage; readonly last: LogBatch } | undefined;
  readonly #removedTopics = new BoundedMap<Uuid, true>(MAX_REMOVED_TOPICS);

  constructor(image: MetadataImage, timestamp: Timestamp, nodeId?: BrokerId) {
    this.absence = nodeId === undefined ? undefined : new Absence(nodeId, image);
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

  /** Whether a record that this node has applied removes the topic. A snapshot only lacks it. */
  hasRemoved(topicId: Uuid): boolean {
    return this.#removedTopics.has(topicId);
  }

  /** The users and ACLs at the end of the log. Undefined if the log has no metadata. Throws like `commit`. */
  latestSecurity(): SecurityImage | undefined {
    const last = this.#uncommitted.findLast(hasRecords);
    if (last === undefined)
      return this.#image.features.has(METADATA_VERSION_FEATURE) ? this.#image.security : undefined;
    if (this.#latest?.last !== last) {
      this.#latest = { last, security: withSecurityRecords(this.#image.security, this.#uncommittedRecords()) };
    }
    return this.#latest.security;
  }

  *#uncommittedRecords(): Generator<MetadataRecord> {
    for (const each of this.#uncommitted) if (hasRecords(each)) yield* each.records ?? unpack(each.bytes, 0);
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
    this.#latest = undefined;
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
    for (const record of records) {
      if (record.kind === 'removeTopic') this.#removedTopics.set(record.value.topicId, true);
      this.absence?.apply(record);
    }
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

function hasRecords({ bytes }: LogBatch): boolean {
  return !batch.isControl(batch.attributes(bytes, 0));
}
