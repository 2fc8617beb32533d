/**
 * Distinguishes a damaged metadata log from an incomplete last write. An incomplete write was never acknowledged, and
 * recovery removes it. But if there are valid batches after a damaged one, committed records are lost, and removing the
 * rest would silently delete all later topics.
 */
import { join } from 'node:path';
import { SluiceError } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Offset } from '../../../common/base/units.ts';
import * as batch from '../../../common/records/batch.ts';
import { matchesChecksum, wholeBatchBytes } from '../../../common/records/bounds.ts';
import { LOG_SUFFIX } from '../../storage/log/log-files.ts';

/** Throws SluiceError METADATA_DAMAGED. Reads all segments, which are few because snapshots replace old ones. */
export function checkMetadataLog(directory: string, fileSystem: FileSystem): void {
  const segments = fileSystem
    .list(directory)
    .map(({ name }) => name)
    .filter((name) => name.endsWith(LOG_SUFFIX))
    .sort();
  segments.forEach((name, index) => {
    const path = join(directory, name);
    const bytes = fileSystem.readFile(path);
    const { position, lastOffset } = findValidPart(bytes);
    if (position === bytes.length) return;
    const isLast = index === segments.length - 1;
    if (!isLast || hasLaterBatch(bytes, position + 1, lastOffset)) throw damaged(path, position);
  });
}

function findValidPart(bytes: Buffer): { readonly position: number; readonly lastOffset: Offset } {
  let position = 0;
  let lastOffset = -1;
  while (isBatch(bytes, position)) {
    lastOffset = batch.lastOffset(bytes, position);
    position += batch.batchBytes(bytes, position);
  }
  return { position, lastOffset };
}

function isBatch(bytes: Buffer, at: number): boolean {
  if (bytes.length - at < batch.BATCH_HEADER_BYTES || batch.magic(bytes, at) !== batch.MAGIC_V2) return false;
  return wholeBatchBytes(bytes, at) > 0 && matchesChecksum(bytes, at);
}

/** Tries every position, because the length of the damaged batch may be wrong. */
function hasLaterBatch(bytes: Buffer, from: number, lastOffset: Offset): boolean {
  for (let at = from; at + batch.BATCH_HEADER_BYTES <= bytes.length; at++) {
    if (isBatch(bytes, at) && batch.baseOffset(bytes, at) > lastOffset) return true;
  }
  return false;
}

function damaged(path: string, position: number): SluiceError {
  return new SluiceError(
    'METADATA_DAMAGED',
    `the metadata log ${path} is damaged at byte ${position}, with valid records after that`,
    {
      remedy:
        'Restore the file from a backup. To continue without this and all later records, which may lose topics, ' +
        `truncate it: truncate -s ${position} ${path}`,
    },
  );
}
