/**
 * A contiguous run of a partition's segments. Its summary is always in memory, but its entries only while they are in
 * use.
 */

import { unpooled } from '../../../common/base/bytes/unpooled.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import { compareText } from '../../../common/base/text/compare-text.ts';
import type { Offset } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import {
  backfillField,
  type RemoteSegment,
  RemoteSegmentState,
  type TopicIdPartition,
} from '../../storage/remote-objects.ts';
import type { Block, CatalogFile } from './catalog-file.ts';

export interface Entry {
  readonly segment: RemoteSegment;
  /** The offset of the record that added the segment. */
  readonly recordOffset: Offset;
}

/** The sort key of segments. */
export type SegmentKey = Pick<RemoteSegment, 'startOffset' | 'segmentId'>;

export function compareKeys(left: SegmentKey, right: SegmentKey): number {
  return left.startOffset - right.startOffset || compareText(left.segmentId, right.segmentId);
}

export interface PageSummary {
  readonly first: SegmentKey;
  readonly maxEndOffset: Offset;
  /** Finished uploads cover every offset from the start of the first segment up to this one. */
  readonly coveredTo: Offset;
  /** Covers only finished uploads, as does `mayHaveAborts`. */
  readonly maxTimestamp: number;
  readonly mayHaveAborts: boolean;
  readonly minRecordOffset: Offset;
  readonly finishedCount: number;
  readonly finishedBytes: number;
  readonly unfinishedCount: number;
}

export interface SavedPage {
  readonly summary: PageSummary;
  readonly block: Block;
}

/** About 6 MB. */
const MAX_CACHED_SEGMENTS = 16_384;

/** An LRU cache of the entries of saved pages. There is one per broker. */
export class PageCache extends BoundedMap<Page, readonly Entry[]> {
  constructor(maxSegments = MAX_CACHED_SEGMENTS) {
    super(Infinity, { maxWeight: maxSegments, weightOf: ({ length }) => length });
  }

  get segments(): number {
    return this.weight;
  }
}

export interface PageStorage {
  readonly file: CatalogFile;
  readonly cache: PageCache;
  /** The pages that are only in memory. */
  readonly unsaved: Set<Page>;
}

/** A page is immutable. A change replaces it with a new page. */
export class Page {
  readonly summary: PageSummary;
  /** Undefined until the page is saved. */
  block: Block | undefined;
  readonly #partition: TopicIdPartition;
  readonly #storage: PageStorage;
  #unsavedEntries: readonly Entry[] | undefined;
  /** A one-character hash of each segment ID, built after a lookup has read the page without finding a match. */
  #idHashes: string | undefined;

  constructor(partition: TopicIdPartition, storage: PageStorage, content: SavedPage | readonly Entry[]) {
    this.#partition = partition;
    this.#storage = storage;
    if ('block' in content) {
      this.summary = content.summary;
      this.block = content.block;
    } else {
      this.summary = summarize(content);
      this.#unsavedEntries = content;
      storage.unsaved.add(this);
    }
  }

  /** Throws DamagedCatalog. */
  entries(): readonly Entry[] {
    if (this.#unsavedEntries !== undefined) return this.#unsavedEntries;
    const { cache, file } = this.#storage;
    const entries = cache.get(this) ?? decodeEntries(this.#partition, file.read(this.block!));
    cache.set(this, entries);
    return entries;
  }

  /**
   * An update carries only the segment ID. Once the head of the topic has been deleted, many updates refer to IDs that
   * are in no page.
   */
  findById(segmentId: Uuid): Entry | undefined {
    if (this.#idHashes?.includes(hashOf(segmentId)) === false) return undefined;
    const entries = this.entries();
    const found = entries.find(({ segment }) => segment.segmentId === segmentId);
    if (found === undefined) this.#idHashes ??= entries.map(({ segment }) => hashOf(segment.segmentId)).join('');
    return found;
  }

  /** Throws system errors, in which case the page stays in memory. */
  save(): void {
    const entries = this.#unsavedEntries!;
    this.block = this.#storage.file.append(encodeEntries(entries));
    this.#unsavedEntries = undefined;
    this.#storage.unsaved.delete(this);
    this.#storage.cache.set(this, entries);
  }

  discard(): void {
    this.#storage.unsaved.delete(this);
    this.#storage.cache.delete(this);
  }
}

function hashOf(id: Uuid): string {
  let hash = 0;
  for (let at = 0; at < id.length; at++) hash = (hash * 67 + id.charCodeAt(at)) % 65_521;
  return String.fromCharCode(hash);
}

function summarize(entries: readonly Entry[]): PageSummary {
  const { startOffset, segmentId } = entries[0]!.segment;
  let maxEndOffset = -1;
  let minRecordOffset = Number.POSITIVE_INFINITY;
  let coveredTo = startOffset;
  let maxTimestamp = -1;
  let mayHaveAborts = false;
  let finishedCount = 0;
  let finishedBytes = 0;
  for (const { segment, recordOffset } of entries) {
    maxEndOffset = Math.max(maxEndOffset, segment.endOffset);
    minRecordOffset = Math.min(minRecordOffset, recordOffset);
    if (segment.state !== RemoteSegmentState.COPY_SEGMENT_FINISHED) continue;
    if (segment.startOffset <= coveredTo) coveredTo = Math.max(coveredTo, segment.endOffset + 1);
    maxTimestamp = Math.max(maxTimestamp, segment.maxTimestampMs);
    mayHaveAborts ||= !segment.isTransactionIndexEmpty;
    finishedCount++;
    finishedBytes += segment.sizeBytes;
  }
  const first = { startOffset, segmentId };
  const unfinishedCount = entries.length - finishedCount;
  return {
    first,
    maxEndOffset,
    coveredTo,
    maxTimestamp,
    mayHaveAborts,
    minRecordOffset,
    finishedCount,
    finishedBytes,
    unfinishedCount,
  };
}

type Row = [
  recordOffset: Offset,
  segmentId: Uuid,
  startOffset: Offset,
  endOffset: Offset,
  maxTimestampMs: number,
  brokerId: number,
  eventTimestampMs: number,
  leaderEpochs: [epoch: number, startOffset: Offset][],
  sizeBytes: number,
  customMetadata: string | null,
  isTransactionIndexEmpty: boolean,
  state: RemoteSegmentState,
  backfillMs?: number,
];

function encodeEntries(entries: readonly Entry[]): Buffer {
  const rows = entries.map(
    ({ segment, recordOffset }): Row => [
      recordOffset,
      segment.segmentId,
      segment.startOffset,
      segment.endOffset,
      segment.maxTimestampMs,
      segment.brokerId,
      segment.eventTimestampMs,
      segment.leaderEpochs.map(({ epoch, startOffset }) => [epoch, startOffset]),
      segment.sizeBytes,
      segment.customMetadata?.toString('base64') ?? null,
      segment.isTransactionIndexEmpty,
      segment.state,
      segment.backfillMs ?? -1,
    ],
  );
  return Buffer.from(JSON.stringify(rows));
}

function decodeEntries({ topic, topicId, partition }: TopicIdPartition, bytes: Buffer): Entry[] {
  return (JSON.parse(bytes.toString()) as Row[]).map((row) => ({
    recordOffset: row[0],
    segment: {
      topic,
      topicId,
      partition,
      segmentId: row[1],
      startOffset: row[2],
      endOffset: row[3],
      maxTimestampMs: row[4],
      brokerId: row[5],
      eventTimestampMs: row[6],
      leaderEpochs: row[7].map(([epoch, startOffset]) => ({ epoch, startOffset })),
      sizeBytes: row[8],
      customMetadata: row[9] === null ? null : unpooled(Buffer.from(row[9], 'base64')),
      isTransactionIndexEmpty: row[10],
      state: row[11],
      ...backfillField(row[12]),
    },
  }));
}
