/**
 * Metadata snapshots in Kafka's format. The file name is `<offset, 20 digits>-<epoch, 10 digits>.checkpoint`, where the
 * offset is the one after the snapshot's last record. The file contains a header control batch, the record batches and
 * a footer control batch. Its own offsets start at 0. A file without a footer is invalid. A crash cannot cause that,
 * because the file is written under a temporary name and then renamed.
 */

import { dirname, join } from 'node:path';
import { pushAll } from '../../../common/base/collections/push-all.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { LeaderEpoch, Offset, Timestamp } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum, wholeBatchBytes } from '../../../common/records/bounds.ts';
import { ControlType, controlTypeOf, quorumControlValue, readQuorumControl } from '../../../common/records/control.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { readRecords } from '../../../common/records/reader.ts';
import { isPermissionError, ownerRemedy } from '../../system/files/foreign-owner.ts';
import { emptyImage, type MetadataImage } from '../image.ts';
import { applyRecords } from '../image-builder.ts';
import { recordsOf } from '../image-records.ts';
import { encodeRecord, type MetadataRecord } from '../records.ts';
import { controlBatch, controlRecords, pack, unpack } from './metadata-batches.ts';
import {
  collectControlRecords,
  NO_CONTROL_RECORDS,
  orderedControlRecords,
  type QuorumControlRecords,
} from './quorum-control-records.ts';

export interface SnapshotId {
  /** The offset after the last record in the snapshot. */
  readonly offset: Offset;
  /** The epoch of the last record in the snapshot. */
  readonly epoch: LeaderEpoch;
}

const FILE_NAME = /^(\d{20})-(\d{10})\.checkpoint$/;
/** How many records are encoded before yielding to the event loop. */
const MAX_RECORDS_PER_TURN = 250;
const BATCH_BYTES = 2 ** 20;

export function snapshotFileName({ offset, epoch }: SnapshotId): string {
  return `${String(offset).padStart(20, '0')}-${String(epoch).padStart(10, '0')}.checkpoint`;
}

/** The snapshots in a directory, newest first. */
export function listSnapshots(directory: string, fileSystem: FileSystem): SnapshotId[] {
  const ids: SnapshotId[] = [];
  for (const { name } of fileSystem.list(directory)) {
    const match = FILE_NAME.exec(name);
    if (match !== null) ids.push({ offset: Number(match[1]), epoch: Number(match[2]) });
  }
  return ids.sort((left, right) => right.offset - left.offset || right.epoch - left.epoch);
}

export function removeSnapshot(directory: string, id: SnapshotId, fileSystem: FileSystem): void {
  fileSystem.remove(join(directory, snapshotFileName(id)));
}

/** Encodes an image as a snapshot. Awaits `pause` regularly, so that other work can run. */
export async function encodeSnapshot(
  { image, quorumRecords }: { readonly image: MetadataImage; readonly quorumRecords: QuorumControlRecords },
  times: { readonly nowMs: Timestamp; readonly lastContainedMs: Timestamp },
  pause: () => Promise<void>,
): Promise<Buffer> {
  const position = { epoch: image.epoch, timestamp: times.nowMs };
  const header = quorumControlValue(ControlType.SNAPSHOT_HEADER, {
    version: 0,
    lastContainedLogTimestamp: times.lastContainedMs,
  });
  const opening = [{ type: ControlType.SNAPSHOT_HEADER, value: header }, ...orderedControlRecords(quorumRecords)];
  const parts = [controlRecords(opening, { ...position, baseOffset: 0 })];
  let offset = opening.length;
  let values: Buffer[] = [];
  const finishBatches = (): void => {
    const { bytes, records } = pack(values, { ...position, baseOffset: offset }, BATCH_BYTES);
    parts.push(bytes);
    offset += records;
    values = [];
  };
  for (const record of recordsOf(image)) {
    values.push(encodeRecord(record));
    if (values.length < MAX_RECORDS_PER_TURN) continue;
    finishBatches();
    await pause();
  }
  finishBatches();
  parts.push(controlBatch(ControlType.SNAPSHOT_FOOTER, { version: 0 }, { ...position, baseOffset: offset }));
  return Buffer.concat(parts);
}

export interface LoadedSnapshot {
  readonly image: MetadataImage;
  readonly lastContainedMs: Timestamp;
  readonly quorumRecords: QuorumControlRecords;
}

/**
 * Reads a snapshot. Throws SluiceError CORRUPT_METADATA if it is damaged, or UNSUPPORTED_METADATA if a newer release
 * wrote it.
 */
export function loadSnapshot(
  options: { readonly directory: string; readonly id: SnapshotId; readonly clusterId: string },
  fileSystem: FileSystem,
): LoadedSnapshot {
  const { directory, id, clusterId } = options;
  const path = join(directory, snapshotFileName(id));
  try {
    return decodeSnapshot(fileSystem.readFile(path), id, clusterId);
  } catch (error) {
    if (error instanceof SluiceError && error.code === 'UNSUPPORTED_METADATA') throw error;
    throw new SluiceError('CORRUPT_METADATA', `${path} cannot be read: ${messageOf(error)}`, { cause: error });
  }
}

/**
 * Loads the newest readable snapshot of `ids`, which are in the order of `listSnapshots`. An older snapshot gives the
 * same image after more of the log is replayed. If no snapshot is readable, the image is empty.
 */
export function loadNewestSnapshot(
  options: { readonly directory: string; readonly ids: readonly SnapshotId[]; readonly clusterId: string },
  { fileSystem, logger }: { readonly fileSystem: FileSystem; readonly logger: Logger },
): LoadedSnapshot {
  const { directory, ids, clusterId } = options;
  for (const id of ids) {
    try {
      return loadSnapshot({ directory, id, clusterId }, fileSystem);
    } catch (error) {
      if (!(error instanceof SluiceError) || error.code !== 'CORRUPT_METADATA') throw error;
      if (isPermissionError(error.cause)) {
        logger.warn('Cannot read a metadata snapshot, using an older one', {
          error: error.message,
          remedy: ownerRemedy(error),
        });
        continue;
      }
      logger.warn('Metadata snapshot is damaged, using an older one', { error: error.message });
      const path = join(directory, snapshotFileName(id));
      fileSystem.rename(path, `${path}.damaged`);
    }
  }
  return { image: emptyImage(clusterId), lastContainedMs: 0, quorumRecords: NO_CONTROL_RECORDS };
}

/**
 * Loads the initial records written by `kafka-storage format`, if any. Older Kafka releases put them in this file next
 * to the metadata log directory. Throws like `loadSnapshot`.
 */
export function loadBootstrapFile(logDirectory: string, fileSystem: FileSystem): MetadataRecord[] {
  const path = join(dirname(logDirectory), 'bootstrap.checkpoint');
  try {
    return readBatches(fileSystem.readFile(path)).records;
  } catch (error) {
    if (systemErrorCode(error) === 'ENOENT') return [];
    if (error instanceof SluiceError && error.code === 'UNSUPPORTED_METADATA') throw error;
    throw new SluiceError('CORRUPT_METADATA', `${path} cannot be read: ${messageOf(error)}`, { cause: error });
  }
}

/** Decodes the content of a snapshot. Throws CorruptRecords, or SluiceError as `loadSnapshot` does. */
export function decodeSnapshot(bytes: Buffer, id: SnapshotId, clusterId: string): LoadedSnapshot {
  const { records, lastContainedMs, quorumRecords } = readBatches(bytes);
  const { image } = applyRecords(emptyImage(clusterId), records, id.offset - 1, id.epoch);
  return { image, lastContainedMs, quorumRecords };
}

function readBatches(bytes: Buffer): {
  readonly records: ReturnType<typeof unpack>;
  readonly lastContainedMs: Timestamp;
  readonly quorumRecords: QuorumControlRecords;
} {
  const records: ReturnType<typeof unpack> = [];
  let lastContainedMs: Timestamp | undefined;
  let footer = false;
  let quorumRecords = NO_CONTROL_RECORDS;
  for (let at = 0; at < bytes.length;) {
    const size = wholeBatchBytes(bytes, at);
    if (size <= 0 || !matchesChecksum(bytes, at)) throw new CorruptRecords(`no valid batch at byte ${at}`);
    if (footer) throw new CorruptRecords('there are batches after the footer');
    if (batch.isControl(batch.attributes(bytes, at))) {
      quorumRecords = collectControlRecords(quorumRecords, bytes, at);
      for (const { key, value } of readRecords(bytes, at)) {
        const type = controlTypeOf(key);
        if (type === ControlType.SNAPSHOT_FOOTER) footer = true;
        if (type === ControlType.SNAPSHOT_HEADER) {
          lastContainedMs = readQuorumControl(type, value).lastContainedLogTimestamp;
        }
      }
    } else pushAll(records, unpack(bytes, at));
    at += size;
  }
  if (lastContainedMs === undefined || !footer) throw new CorruptRecords('the header or the footer is missing');
  return { records, lastContainedMs, quorumRecords };
}
