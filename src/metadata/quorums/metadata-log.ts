/** Opens the log `__cluster_metadata-0` and replays it into an image. */
import { join } from 'node:path';
import { assert } from '../../base/assert.ts';
import { SluiceError } from '../../base/errors.ts';
import { pushAll } from '../../base/push-all.ts';
import type { Offset, Timestamp } from '../../base/units.ts';
import { partitionName } from '../../base/units.ts';
import { METADATA_TOPIC_UUID } from '../../base/uuid.ts';
import * as batch from '../../records/batch.ts';
import { wholeBatchBytes } from '../../records/bounds.ts';
import type { Log, LogDependencies } from '../../storage/log/log.ts';
import { defaultLogConfig, type LogConfig } from '../../storage/log/log-config.ts';
import { openLog } from '../../storage/log/open-log.ts';
import type { MetadataImage } from '../image.ts';
import { applyRecords } from '../image-builder.ts';
import type { MetadataRecord } from '../records.ts';
import { checkMetadataLog } from './check-metadata-log.ts';
import { MAX_BATCH_BYTES, TransactionFilter, unpack } from './metadata-batches.ts';
import { collectControlRecords, type QuorumControlRecords } from './quorum-control-records.ts';

export const METADATA_TOPIC = '__cluster_metadata';
const READ_BYTES = 4 * 2 ** 20;
/** Records that are applied at a time during replay. */
const MAX_REPLAYED_RECORDS = 20_000;

/** The directory of the log in metadata.log.dir. */
export function metadataLogDirectory(metadataDirectory: string): string {
  return join(metadataDirectory, partitionName(METADATA_TOPIC, 0));
}

export interface MetadataLogOptions {
  /** See `metadataLogDirectory`. */
  readonly directory: string;
  readonly segmentBytes: number;
  readonly segmentMs: number;
  /** Records before this offset are in the newest snapshot. */
  readonly recoveryPoint: Offset;
}

/**
 * Opens the log, or creates it at `recoveryPoint`. Removes an incomplete last write. Rejects with SluiceError
 * METADATA_DAMAGED if there is other damage.
 */
export async function openMetadataLog(options: MetadataLogOptions, dependencies: LogDependencies): Promise<Log> {
  const { directory, segmentBytes, segmentMs, recoveryPoint } = options;
  const { fileSystem } = dependencies;
  checkMetadataLog(directory, fileSystem);
  const hasSegments = fileSystem.list(directory).some(({ name }) => name.endsWith('.log'));
  const log = await openLog(
    {
      directory,
      topic: METADATA_TOPIC,
      partition: 0,
      config: metadataLogConfig({ segmentBytes, segmentMs }),
      recoveryPoint,
      startOffset: hasSegments ? 0 : recoveryPoint,
    },
    dependencies,
  );
  if (log.topicId === undefined) log.partitionDirectory.setTopicId(METADATA_TOPIC_UUID);
  return log;
}

/** Records are deleted only after a snapshot, never because of their age or size. */
function metadataLogConfig(limits: { readonly segmentBytes: number; readonly segmentMs: number }): LogConfig {
  return {
    ...defaultLogConfig,
    ...limits,
    maxMessageBytes: 2 * MAX_BATCH_BYTES,
    retentionMs: -1,
    retentionBytes: -1,
  };
}

export interface Replayed {
  readonly image: MetadataImage;
  /** Of the last batch. */
  readonly timestamp: Timestamp;
  /** Bytes of log that were applied. */
  readonly bytes: number;
  /** Whether the log ends inside a transaction. */
  readonly openTransaction: boolean;
  readonly quorumRecords: QuorumControlRecords;
}

/** Applies all records after the image. Rejects with SluiceError CORRUPT_METADATA or UNSUPPORTED_METADATA. */
export async function replayLog(
  log: Log,
  from: { readonly image: MetadataImage; readonly timestamp: Timestamp; readonly quorumRecords: QuorumControlRecords },
): Promise<Replayed> {
  const transactions = new TransactionFilter();
  let { image, timestamp, quorumRecords } = from;
  let pending: MetadataRecord[] = [];
  let epoch = image.epoch;
  let next = image.offset + 1;
  let appliedBytes = 0;
  const apply = (): void => {
    ({ image } = applyRecords(image, pending, next - 1, epoch));
    pending = [];
  };
  while (next < log.endOffset) {
    const bytes = await readBatches(log, next);
    for (let at = 0; ; ) {
      const size = wholeBatchBytes(bytes, at);
      if (size <= 0) {
        assert(at > 0, 'a read of the log begins with a whole batch');
        break;
      }
      if (batch.lastOffset(bytes, at) >= next) {
        if (batch.isControl(batch.attributes(bytes, at)))
          quorumRecords = collectControlRecords(quorumRecords, bytes, at);
        else pushAll(pending, transactions.filter(unpack(bytes, at)));
        next = batch.lastOffset(bytes, at) + 1;
        epoch = batch.leaderEpoch(bytes, at);
        timestamp = batch.maxTimestamp(bytes, at);
        appliedBytes += size;
      }
      at += size;
    }
    if (pending.length >= MAX_REPLAYED_RECORDS) apply();
  }
  apply();
  return { image, timestamp, bytes: appliedBytes, openTransaction: transactions.isOpen, quorumRecords };
}

/** Reads at least one batch. The first one can begin before `offset`. Rejects with SluiceError CORRUPT_METADATA. */
export async function readBatches(log: Log, offset: Offset, maxBytes = READ_BYTES): Promise<Buffer> {
  const outcome = log.read(offset, { maxBytes, minOneBatch: true, upTo: log.endOffset });
  if (!outcome.ok || outcome.region === undefined) {
    throw new SluiceError('CORRUPT_METADATA', `the metadata log cannot be read at offset ${offset}`);
  }
  const { region } = outcome;
  try {
    const bytes = Buffer.allocUnsafe(region.length);
    await region.file.read(bytes, region.position);
    return bytes;
  } finally {
    region.release();
  }
}
