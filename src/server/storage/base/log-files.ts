/** Names of the files and directories in a log directory, as Kafka writes them. */
import type { Offset, TopicPartition } from '../../../common/base/units.ts';

export const LOG_SUFFIX = '.log';
export const OFFSET_INDEX_SUFFIX = '.index';
export const TIME_INDEX_SUFFIX = '.timeindex';
export const TRANSACTION_INDEX_SUFFIX = '.txnindex';
export const SNAPSHOT_SUFFIX = '.snapshot';
/** Removed after file.delete.delay.ms, or by the next startup. */
export const DELETED_SUFFIX = '.deleted';
export const CLEANED_SUFFIX = '.cleaned';
export const SWAP_SUFFIX = '.swap';

export const LEADER_EPOCH_FILE = 'leader-epoch-checkpoint';
export const PARTITION_METADATA_FILE = 'partition.metadata';
export const RECOVERY_POINT_FILE = 'recovery-point-offset-checkpoint';
export const START_OFFSET_FILE = 'log-start-offset-checkpoint';
export const CLEANER_FILE = 'cleaner-offset-checkpoint';
export const HIGH_WATERMARK_FILE = 'replication-offset-checkpoint';
/** The last abort marker of each segment, so that startup detects a transaction index that is missing or truncated. */
export const ABORTS_FILE = 'sluice-aborts-checkpoint';
/** A log directory's journal. It exists only while a broker runs, and after a crash. A name with a number could be a partition's. */
export const JOURNAL_FILES = ['sluice-journal-a', 'sluice-journal-b'] as const;
/** An empty file in a partition's directory, which its journal entries name. */
export const JOURNAL_TOKEN_PREFIX = 'sluice-journal-';
export const CACHE_DIRECTORY = 'remote-log-index-cache';

const DELETED_DIRECTORY_SUFFIX = '-delete';
const STRAY_DIRECTORY_SUFFIX = '-stray';
const FUTURE_DIRECTORY_SUFFIX = '-future';
const DIRECTORY_SUFFIXES = {
  deleted: DELETED_DIRECTORY_SUFFIX,
  stray: STRAY_DIRECTORY_SUFFIX,
  future: FUTURE_DIRECTORY_SUFFIX,
} as const;
const OFFSET_DIGITS = 20;
/** Limit of common file systems. */
export const MAX_NAME_LENGTH = 255;

/** The files of a segment. */
export const SEGMENT_SUFFIXES = [LOG_SUFFIX, OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX, TRANSACTION_INDEX_SUFFIX] as const;

/** `<20 digits><suffix>`. */
export function offsetFileName(offset: Offset, suffix: string): string {
  return String(offset).padStart(OFFSET_DIGITS, '0') + suffix;
}

/** The offset in a name such as `00000000000000000042.log`, or undefined if the name is not `<digits><suffix>`. */
export function offsetOfFileName(name: string, suffix: string): Offset | undefined {
  if (!name.endsWith(suffix)) return undefined;
  const digits = name.slice(0, name.length - suffix.length);
  if (!/^\d+$/.test(digits)) return undefined;
  const offset = Number(digits);
  return Number.isSafeInteger(offset) ? offset : undefined;
}

/** Whether this entry of a log directory holds the data of another broker, as with `sluice start --container --brokers N`. */
export function isNestedBrokerDirectory(name: string): boolean {
  return /^-\d+$/.test(name);
}

export type DirectoryKind = 'live' | 'deleted' | 'stray' | 'future';

/** Parses the name of a directory in a log directory. Undefined if it is not a partition's. */
export function parsePartitionDirectory(
  name: string,
): { kind: DirectoryKind; partition: TopicPartition; id: string | undefined } | undefined {
  const renamed = /^(.+-\d+)\.([^.]+?)(-delete|-stray|-future)$/.exec(name);
  const kind = renamed === null ? 'live' : kindOf(renamed[3]!);
  const parts = /^(.+)-(\d+)$/.exec(renamed === null ? name : renamed[1]!);
  if (parts === null) return undefined;
  return { kind, partition: { topic: parts[1]!, partition: Number(parts[2]) }, id: renamed?.[2] };
}

/** `.`, an id of 32 digits and `-future`. */
const MAX_SUFFIX_LENGTH = 1 + 32 + DELETED_DIRECTORY_SUFFIX.length;

/** Whether `renamedDirectoryName` shortens the topic, so that the name does not identify the partition. */
export function isNameShortened({ topic, partition }: TopicPartition): boolean {
  return topic.length + `-${partition}`.length + MAX_SUFFIX_LENGTH > MAX_NAME_LENGTH;
}

function kindOf(suffix: string): DirectoryKind {
  if (suffix === DELETED_DIRECTORY_SUFFIX) return 'deleted';
  return suffix === FUTURE_DIRECTORY_SUFFIX ? 'future' : 'stray';
}

/**
 * Name of a partition's directory that is not (or no longer) its log: `<topic>-<partition>.<id>-delete`, or with
 * another suffix. A long topic is shortened so that the name has at most 255 characters.
 */
export function renamedDirectoryName(
  { topic, partition }: TopicPartition,
  { kind, id }: { readonly kind: Exclude<DirectoryKind, 'live'>; readonly id: string },
): string {
  const end = `-${partition}.${id}${DIRECTORY_SUFFIXES[kind]}`;
  return topic.slice(0, MAX_NAME_LENGTH - end.length) + end;
}

/** The offsets in the names that consist of `prefix` and a number, in ascending order. */
export function offsetsAfterPrefix(fileNames: readonly string[], prefix: string): Offset[] {
  return fileNames
    .filter((name) => name.startsWith(prefix))
    .map((name) => Number(name.slice(prefix.length)))
    .filter(Number.isSafeInteger)
    .sort((left, right) => left - right);
}
