/** What a log is given, and the plain state that its parts share. Each part picks the members that it depends on. */

import type { Clock } from '../../../common/base/clock.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import type { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import type { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { LogConfig } from '../base/log-config.ts';
import type { DirectoryNames } from '../files/directory-names.ts';
import type { DirectoryWriter } from '../files/directory-writer.ts';
import type { DiskSpace } from '../files/disk-space.ts';
import type { FsyncWaits } from '../files/fsync-waits.ts';
import type { MissedBatches } from '../producers/missed-batches.ts';
import type { ProducerStates } from '../producers/producer-state.ts';
import type { SnapshotFiles } from '../producers/snapshot-files.ts';
import type { TransactionVerifications } from '../producers/transaction-verification.ts';
import type { RecordThreads } from '../record-work/record-threads.ts';
import type { IndexMemory } from '../segment/index-memory.ts';
import type { OpenFiles } from '../segment/open-files.ts';
import type { RecentWrites } from '../segment/recent-writes.ts';
import type { TailMemory } from '../segment/tail-memory.ts';
import type { LeaderEpochs } from './leader-epochs.ts';
import type { LogCheckpoints } from './log-checkpoints.ts';
import type { LogOffsets } from './log-offsets.ts';
import type { PartitionDirectory } from './partition-directory.ts';
import type { WaitingTails } from './waiting-tails.ts';

export interface StorageDependencies {
  readonly fileSystem: FileSystem;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly random: Random;
  readonly budget: TurnBudget;
  readonly ioBatch: IoBatch;
  readonly recordThreads: RecordThreads;
}

export interface LogDependencies extends StorageDependencies {
  /** Shared by all logs of a process. The log creates its own if undefined. */
  readonly files?: OpenFiles;
  readonly indexes?: IndexMemory;
  readonly tailMemory?: TailMemory;
  /** Free space on the log's disk. If undefined, appends do not check for space first. */
  readonly diskSpace?: DiskSpace;
  /** The writer of the log's directory. If undefined, all writes run on the event loop. */
  readonly writer?: DirectoryWriter;
  readonly fsyncWaits?: FsyncWaits;
  /** The names in the log directory. The log creates its own if undefined. */
  readonly parentNames?: DirectoryNames;
  /** Shared by all logs of a broker, which take turns to save their dropped tails. */
  readonly waitingTails?: WaitingTails;
}

export interface LogContext
  extends Omit<LogDependencies, 'files' | 'indexes' | 'tailMemory' | 'parentNames'>,
    TopicPartition {
  /** `topic-partition` */
  readonly name: string;
  /** A config change replaces it, so read it at each use. */
  config: LogConfig;
  readonly partitionDirectory: PartitionDirectory;
  readonly offsets: LogOffsets;
  readonly checkpoints: LogCheckpoints;
  readonly epochs: LeaderEpochs;
  readonly producers: ProducerStates;
  readonly snapshots: SnapshotFiles;
  readonly missedBatches: MissedBatches;
  readonly verifications: TransactionVerifications;
  readonly recentWrites: RecentWrites;
}

export type Uses<Name extends keyof LogContext> = Readonly<Pick<LogContext, Name>>;
