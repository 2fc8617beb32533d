/** A log directory may share its volume with other programs, whose folders can be named like partitions, such as `backup-20260101`. */
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { LEADER_EPOCH_FILE, MAX_NAME_LENGTH, PARTITION_METADATA_FILE } from './log-files.ts';

/** Segments, indexes and snapshots, with any suffix that a deletion or a compaction adds. */
const OFFSET_FILE = /^\d{20}[.-]/;
const NAME_PREFIXES = [PARTITION_METADATA_FILE, LEADER_EPOCH_FILE];
/** The marker files that `SLUICE_STATE` lists for a partition. An operator's `sluice-data.tar.gz` is not one. */
const MARKER_FILE = /^sluice-(has|gaps-below|compacted-to|pruned|remainder-of|backfill|journal)-/;

/** Whether the folder has no file that Kafka or Sluice keeps for a partition. False if it cannot be read, because it might have one. */
export function lacksKafkaFiles(path: string, fileSystem: FileSystem): boolean {
  try {
    return !fileSystem.list(path).some(({ name, directory }) => !directory && isKafkaFile(name));
  } catch {
    return false;
  }
}

function isKafkaFile(name: string): boolean {
  return OFFSET_FILE.test(name) || MARKER_FILE.test(name) || NAME_PREFIXES.some((prefix) => name.startsWith(prefix));
}

/** A name that is not that of a partition, within the 255 characters that file systems allow. */
export function setAsideFolderName(name: string, id: string): string {
  const end = `.${id}-aside`;
  return name.slice(0, MAX_NAME_LENGTH - end.length) + end;
}
