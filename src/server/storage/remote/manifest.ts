/**
 * A remote segment's manifest and its concatenated index object, in the format of Aiven's Kafka plugin. The plugin
 * rejects unknown fields, except under `remoteLogSegmentMetadata`, which it never reads, so Sluice stores its
 * additional fields there.
 */
import { SluiceError } from '../../../common/base/errors.ts';
import { crc32c } from '../../../common/records/crc32c.ts';
import type { EpochStart } from '../base/checkpoint-file.ts';
import { objectName } from './object-names.ts';
import { backfillField, type RemoteSegment, type RemoteSegmentName, RemoteSegmentState } from './remote-segment.ts';

/** In the order in which they appear in the `.indexes` object. */
export const INDEX_KINDS = ['offset', 'timestamp', 'producerSnapshot', 'leaderEpoch', 'transaction'] as const;
export type IndexKind = (typeof INDEX_KINDS)[number];

/** The contents of a segment's index files. */
export interface SegmentIndexes {
  readonly offset: Buffer;
  readonly timestamp: Buffer;
  /** The producer state after the segment's last batch. */
  readonly producerSnapshot: Buffer;
  /** A `leader-epoch-checkpoint` with all epochs from the start of the partition to the end of the segment. */
  readonly leaderEpoch: Buffer;
  /** Null if the segment has no such file. */
  readonly transaction: Buffer | null;
}

/** The location of an index within the `.indexes` object. */
export interface IndexRange {
  readonly position: number;
  readonly size: number;
  /** Undefined if Apache Kafka uploaded the segment. */
  readonly crc32c: number | undefined;
}

export interface Manifest {
  /** The segment as its manifest describes it, in the state COPY_SEGMENT_FINISHED. */
  readonly segment: RemoteSegment;
  /** A missing transaction index has size 0. */
  readonly indexes: Readonly<Record<IndexKind, IndexRange>>;
}

/** A manifest lists the segment's leader epochs and, if the plugin compressed it, its chunks. */
export const MAX_MANIFEST_BYTES = 4 * 2 ** 20;
/** An index is held in memory in full. This is enough for a snapshot of five million producers. */
export const MAX_INDEX_BYTES = 256 * 2 ** 20;
/** Kafka downloads a segment in chunks of this size, which the plugin's documentation recommends. */
const CHUNK_BYTES = 4 * 2 ** 20;
const MAX_INT32 = 2 ** 31 - 1;

/** The content of the `.indexes` object. */
export function joinIndexes(indexes: SegmentIndexes): Buffer {
  return Buffer.concat(INDEX_KINDS.flatMap((kind) => indexes[kind] ?? []));
}

export function encodeManifest(segment: RemoteSegment, indexes: SegmentIndexes): Buffer {
  const segmentIndexes: Record<string, { position: number; size: number } | null> = {};
  const checksums: Record<string, number> = {};
  let position = 0;
  for (const kind of INDEX_KINDS) {
    const bytes = indexes[kind];
    segmentIndexes[kind] = bytes === null ? null : { position, size: bytes.length };
    if (bytes !== null) checksums[kind] = crc32c(bytes, 0, bytes.length);
    position += bytes?.length ?? 0;
  }
  const { topicId, topic, partition, sizeBytes } = segment;
  const manifest = {
    version: '1',
    chunkIndex: {
      type: 'fixed',
      originalChunkSize: CHUNK_BYTES,
      originalFileSize: sizeBytes,
      transformedChunkSize: CHUNK_BYTES,
      finalTransformedChunkSize: sizeBytes === 0 ? 0 : ((sizeBytes - 1) % CHUNK_BYTES) + 1,
    },
    segmentIndexes,
    compression: false,
    remoteLogSegmentMetadata: {
      remoteLogSegmentId: {
        topicIdPartition: { topicId, topicPartition: { topic, partition } },
        id: segment.segmentId,
      },
      startOffset: segment.startOffset,
      endOffset: segment.endOffset,
      maxTimestampMs: segment.maxTimestampMs,
      brokerId: segment.brokerId,
      eventTimestampMs: segment.eventTimestampMs,
      segmentLeaderEpochs: Object.fromEntries(segment.leaderEpochs.map((each) => [each.epoch, each.startOffset])),
      sluiceIndexChecksums: checksums,
      sluiceBackfillMs: segment.backfillMs,
    },
  };
  return Buffer.from(JSON.stringify(manifest));
}

/**
 * Throws a SluiceError: OBJECT_DAMAGED, or UNSUPPORTED_REMOTE_SEGMENT if the plugin compressed or encrypted the
 * segment.
 */
export function decodeManifest(name: RemoteSegmentName, bytes: Buffer): Manifest {
  const root = new Field(objectName(name, 'rsm-manifest'), '', parseJson(name, bytes));
  rejectUnsupported(root);
  const metadata = root.get('remoteLogSegmentMetadata');
  const ranges = INDEX_KINDS.map((kind) => {
    const range = root.get('segmentIndexes').get(kind);
    const checksum = metadata.get('sluiceIndexChecksums').get(kind);
    const crc32c = checksum.value === undefined ? undefined : checksum.integer(0, 2 ** 32 - 1);
    if (kind === 'transaction' && range.value === null) return [kind, { position: 0, size: 0, crc32c }];
    const position = range.get('position').integer(0, MAX_INT32);
    return [kind, { position, size: range.get('size').integer(0, MAX_INDEX_BYTES), crc32c }];
  });
  const indexes = Object.fromEntries(ranges) as Manifest['indexes'];
  const { topicId, topic, partition, segmentId, startOffset } = name;
  metadata.get('remoteLogSegmentId').get('id').expect(segmentId);
  metadata.get('startOffset').expect(startOffset);
  const endOffset = metadata.get('endOffset').integer(startOffset, Number.MAX_SAFE_INTEGER);
  const backfill = metadata.get('sluiceBackfillMs');
  const segment: RemoteSegment = {
    topicId,
    topic,
    partition,
    segmentId,
    startOffset,
    endOffset,
    maxTimestampMs: metadata.get('maxTimestampMs').integer(-(2 ** 63), 2 ** 63),
    ...backfillField(backfill.value === undefined ? -1 : backfill.integer(0, Number.MAX_SAFE_INTEGER)),
    brokerId: metadata.get('brokerId').integer(-1, MAX_INT32),
    eventTimestampMs: metadata.get('eventTimestampMs').integer(-1, Number.MAX_SAFE_INTEGER),
    leaderEpochs: epochsOf(metadata.get('segmentLeaderEpochs')),
    sizeBytes: root.get('chunkIndex').get('originalFileSize').integer(0, MAX_INT32),
    customMetadata: null,
    isTransactionIndexEmpty: indexes.transaction.size === 0,
    state: RemoteSegmentState.COPY_SEGMENT_FINISHED,
  };
  return { segment, indexes };
}

export function corruptObject(key: string, problem: string): SluiceError {
  return new SluiceError('OBJECT_DAMAGED', `The object ${key} is corrupt: ${problem}`, {
    remedy: 'Restore the object from an earlier version or from a copy of the bucket.',
  });
}

function parseJson(name: RemoteSegmentName, bytes: Buffer): unknown {
  try {
    return JSON.parse(bytes.toString('utf8'));
  } catch {
    throw corruptObject(objectName(name, 'rsm-manifest'), 'it is not valid JSON');
  }
}

function rejectUnsupported(root: Field): void {
  const reject = (feature: string, option: string): never => {
    const message = `${root.key} was written with ${feature} enabled in Aiven's plugin (${option}), which Sluice does not support`;
    const remedy = `Disable ${option}, and keep this topic on Apache Kafka until these segments have expired.`;
    throw new SluiceError('UNSUPPORTED_REMOTE_SEGMENT', message, { remedy });
  };
  root.get('version').expect('1');
  if (root.get('encryption').value != null) reject('encryption', 'rsm.config.encryption.enabled');
  if (root.get('compression').value === true) reject('compression', 'rsm.config.compression.enabled');
  root.get('compression').expect(false);
  root.get('chunkIndex').get('type').expect('fixed');
}

function epochsOf(field: Field): EpochStart[] {
  const names = typeof field.value === 'object' && field.value !== null ? Object.keys(field.value) : [];
  if (names.length === 0 || names.some((name) => !/^\d{1,10}$/.test(name))) throw field.invalid();
  return names
    .map((name) => ({ epoch: Number(name), startOffset: field.get(name).integer(0, Number.MAX_SAFE_INTEGER) }))
    .sort((left, right) => left.epoch - right.epoch);
}

/** A value in a manifest, which may be missing or of any type. */
class Field {
  readonly key: string;
  readonly value: unknown;
  readonly #path: string;

  constructor(key: string, path: string, value: unknown) {
    this.key = key;
    this.value = value;
    this.#path = path;
  }

  get(name: string): Field {
    const value = (this.value as Record<string, unknown> | null | undefined)?.[name];
    return new Field(this.key, this.#path === '' ? name : `${this.#path}.${name}`, value);
  }

  integer(min: number, max: number): number {
    const { value } = this;
    if (typeof value !== 'number' || !Number.isInteger(value) || value < min || value > max) throw this.invalid();
    return value;
  }

  expect(expected: string | number | boolean): void {
    if (this.value !== expected) throw corruptObject(this.key, `${this.#path} is not ${JSON.stringify(expected)}`);
  }

  invalid(): SluiceError {
    return corruptObject(this.key, `${this.#path} is missing or invalid`);
  }
}
