/** Scans log directories for live and stray partition logs, without modifying them. */

import { SluiceError } from '../../common/base/errors.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import type { Offset, TopicPartition } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { METADATA_TOPIC } from '../../server/metadata/quorums/metadata-log.ts';
import {
  LOG_SUFFIX,
  offsetOfFileName,
  parsePartitionDirectory,
  readPartitionMetadata,
} from '../../server/storage/formats.ts';

export interface StoredLog extends TopicPartition {
  /** The log directory. */
  readonly directory: string;
  readonly name: string;
  readonly isStray: boolean;
  /** Undefined if `partition.metadata` is missing or corrupt. A copy of truncated records has none. */
  readonly topicId: Uuid | undefined;
  /** The size of its segments. */
  readonly bytes: number;
  /**
   * True if the log has never held a record. A log whose records have all expired is not blank, because it retains its
   * offsets.
   */
  readonly isBlank: boolean;
  /** The base offset of its first segment. */
  readonly firstOffset: Offset;
}

/** Returns the logs sorted by topic and partition, excluding the metadata log. */
export function findLogs(
  directories: readonly string[],
  { onlyStrays }: { readonly onlyStrays: boolean },
  fileSystem: FileSystem,
): StoredLog[] {
  const logs: StoredLog[] = [];
  for (const directory of directories) {
    for (const { name, directory: isDirectory } of fileSystem.list(directory)) {
      const parsed = isDirectory ? parsePartitionDirectory(name) : undefined;
      if (parsed === undefined || parsed.partition.topic === METADATA_TOPIC) continue;
      const isStray = parsed.kind === 'stray';
      if (!isStray && (onlyStrays || parsed.kind !== 'live')) continue;
      logs.push({ ...parsed.partition, directory, name, isStray, ...contentOf(`${directory}/${name}`, fileSystem) });
    }
  }
  return logs.sort(
    (left, right) =>
      compare(left.topic, right.topic) || left.partition - right.partition || compare(left.name, right.name),
  );
}

function compare(left: string, right: string): number {
  return Number(left > right) - Number(left < right);
}

function contentOf(
  path: string,
  fileSystem: FileSystem,
): Pick<StoredLog, 'topicId' | 'bytes' | 'isBlank' | 'firstOffset'> {
  let bytes = 0;
  let hasOffsets = false;
  let firstOffset: Offset | undefined;
  for (const { name } of fileSystem.list(path)) {
    const baseOffset = offsetOfFileName(name, LOG_SUFFIX);
    if (baseOffset === undefined) continue;
    bytes += fileSystem.sizeOf(`${path}/${name}`) ?? 0;
    hasOffsets ||= baseOffset > 0;
    firstOffset = Math.min(firstOffset ?? baseOffset, baseOffset);
  }
  return {
    topicId: topicIdIn(path, fileSystem),
    bytes,
    isBlank: bytes === 0 && !hasOffsets,
    firstOffset: firstOffset ?? 0,
  };
}

function topicIdIn(path: string, fileSystem: FileSystem): Uuid | undefined {
  try {
    return readPartitionMetadata(path, fileSystem);
  } catch (error) {
    if (error instanceof SluiceError && error.code === 'CORRUPT_PARTITION_METADATA') return undefined;
    throw error;
  }
}

export function totalBytes(logs: readonly StoredLog[]): number {
  return logs.reduce((sum, { bytes }) => sum + bytes, 0);
}
