/** Options and dependencies of `LogManager`. */

import type { BrokerId, Offset, TopicPartition } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { FileThreads } from '../../system/file-threads/file-call.ts';
import type { StartWriteThread } from '../../system/file-threads/write-thread.ts';
import type { LogConfig } from '../base/log-config.ts';
import type { CleaningEngine } from '../cleaner/cleaning-engine.ts';
import type { CleanerSettings } from '../cleaner/log-cleaner.ts';
import type { WriterThreadMode } from '../files/directory-writer.ts';
import type { JournalLimits } from '../journal/journal-files.ts';
import type { Log } from '../log/log.ts';
import type { StorageDependencies } from '../log/log-context.ts';
import type { MovingLog } from './log-moves.ts';
import type { TaskTimes } from './log-tasks.ts';
import type { UnopenedLog } from './unopened-log.ts';

export interface LogManagerOptions extends TaskTimes {
  /** Paths of the log directories (`log.dirs`). */
  readonly directories: readonly string[];
  /** The metadata log's directory. It gets its own threads even if it is not one of `directories`. */
  readonly metadataDirectory?: string;
  readonly nodeId: BrokerId;
  /** Default: the id in the directories, or a new one. */
  readonly clusterId?: string;
  /**
   * Topic config for the logs loaded at startup. `hasStoredStart` is true if the checkpoint has the log's start offset.
   */
  readonly configOf: (topic: string, hasStoredStart: boolean) => LogConfig;
  /**
   * Whether a log belongs to no partition of this broker. See `setAsideStrays`.
   */
  readonly isStray?: (log: StoredLog) => boolean;
  /** Whether the metadata assigns a partition to this broker. If it does not, a folder with its name may belong to another program. */
  readonly isInMetadata?: (partition: TopicPartition) => boolean;
  /** Called once, after a clean shutdown. If it is absent or returns undefined, startup opens all logs. */
  readonly lateOpening?: () => LateOpening | undefined;
  /** The directory id in the partition's metadata. It decides which log to use if two directories have one. */
  readonly assignedDirectory?: (partition: TopicPartition) => Uuid | undefined;
  /** What to write to replication-offset-checkpoint; default the log's `highWatermark`. */
  readonly highWatermarkOf?: (log: Log) => Offset | undefined;
  /** Called when one log goes offline while its directory stays online. */
  readonly onLogFailure?: () => void;
  /**
   * False if the controller cannot be told about a single failed log. The whole directory then fails, so that another
   * replica becomes leader.
   */
  readonly canFailAlone?: () => boolean;
  /** A directory failed. Its logs return KAFKA_STORAGE_ERROR from now on. */
  readonly onDirectoryFailure?: (path: string, error: Error) => void;
  readonly onProgress?: (progress: OpenProgress) => void;
  /** Directories that get no new logs if there are others (`cordoned.log.dirs`). Called for each new log. */
  readonly cordonedDirectories?: () => readonly string[];
  /** Whether a partition has no leader because a directory of this broker is missing. */
  readonly awaitsDirectory?: () => boolean;
  /** `producer.id.expiration.ms`. Read at each use, so it may be a getter. */
  readonly producerIdExpirationMs?: number;
  /** How many logs of one directory are loaded in parallel. */
  readonly loadsPerDirectory?: number;
  /** Settings of compaction. Called before each compaction. */
  readonly cleaner?: () => CleanerSettings;
  /** Runs the CPU work of compaction; default in this thread. */
  readonly cleaningEngine?: () => CleaningEngine;
  /** Fraction of time that this process is busy, from 0 to 1. Compaction slows down when it is high. */
  readonly busyShare?: () => number;
  /** A partition was moved to another directory. `log` is its log from now on. */
  readonly onMoved?: (log: Log) => void;
  /** Limit for moves between directories. Called often, so that a change applies soon. */
  readonly moveBytesPerSecond?: () => number | undefined;
  /** With at least this many logs, a directory syncs its volume instead of each log, at startup and shutdown. */
  readonly minLogsInBulk?: number;
  /** Default `auto`. */
  readonly writerThread?: WriterThreadMode;
  readonly journalLimits?: JournalLimits | undefined;
  readonly maxOpenFiles?: number;
  readonly maxIndexBytes?: number;
}

export type StoredLog = Pick<Log, 'topic' | 'partition' | 'topicId'>;

export interface LateOpening {
  /** The topic id of a partition. Undefined if the partition's log must be opened at startup. */
  topicIdOf(partition: TopicPartition): Uuid | undefined;
  /** Whether the log must stay open even if no request needs it. */
  mustStayOpen(log: Log): boolean;
}

export interface OpenProgress {
  readonly directory: string;
  readonly loaded: number;
  readonly total: number;
}

export interface LogManagerDependencies extends StorageDependencies {
  /** Without it, all logs write on the event loop. */
  readonly startWriteThread?: StartWriteThread | undefined;
  /**
   * Runs all other file operations of a directory that has a writer thread. Without it, they run on the event loop and
   * in Node's thread pool.
   */
  readonly fileThreads?: FileThreads | undefined;
}

/** One log directory, for DescribeLogDirs and metrics. */
export interface LogDirectoryState {
  readonly path: string;
  /** Undefined if the directory failed before its id was read. */
  readonly id: Uuid | undefined;
  /** Previous ids of this directory, if it was found to be an outdated copy. */
  readonly formerIds?: readonly Uuid[] | undefined;
  readonly online: boolean;
  readonly failure: Error | undefined;
  /** The directory rejects records until the disk has free space. */
  readonly isFull?: boolean;
  /** A write has made no progress for some seconds. */
  readonly isStalled?: boolean;
  readonly logs: readonly Log[];
  /** The logs that are not open yet, by partition name. An entry is removed when its log is opened. */
  readonly unopened: ReadonlyMap<string, UnopenedLog>;
  /** Copies of logs that are being moved to this directory. */
  readonly futures: readonly MovingLog[];
}
