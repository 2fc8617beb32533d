/** Creates the parts of a log. Each declares what it depends on, and the compiler lets it use only those created before it. */

import { type Offset, partitionName } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { LogConfig } from '../base/log-config.ts';
import { MissedBatches } from '../producers/missed-batches.ts';
import { ProducerStates } from '../producers/producer-state.ts';
import { SnapshotFiles } from '../producers/snapshot-files.ts';
import { TransactionVerifications } from '../producers/transaction-verification.ts';
import { IndexMemory } from '../segment/index-memory.ts';
import { OpenFiles } from '../segment/open-files.ts';
import { RecentWrites } from '../segment/recent-writes.ts';
import { TailMemory } from '../segment/tail-memory.ts';
import { Backfills } from './backfills.ts';
import { CompactionMark } from './compaction-mark.ts';
import { ConfigMarks } from './config-marks.ts';
import { GroupCommit } from './group-commit.ts';
import { LeaderEpochs } from './leader-epochs.ts';
import { LogCheckpoints } from './log-checkpoints.ts';
import type { LogContext, LogDependencies } from './log-context.ts';
import { LogDurability } from './log-durability.ts';
import { LogHealth } from './log-health.ts';
import { LogJournal } from './log-journal.ts';
import { LogOffsets } from './log-offsets.ts';
import { LogSegments } from './log-segments.ts';
import { LogSpace } from './log-space.ts';
import { LogWrites } from './log-writes.ts';
import { PartitionDirectory } from './partition-directory.ts';
import { PruningMark } from './pruning-mark.ts';
import { SegmentGaps } from './segment-gaps.ts';
import { SegmentRoller } from './segment-roller.ts';
import { StagedWrites } from './staged-writes.ts';
import { TruncationBarrier } from './truncation-barrier.ts';

export interface LogOptions {
  /** The partition's own directory. */
  readonly directory: string;
  readonly topic: string;
  readonly partition: number;
  readonly topicId?: Uuid | undefined;
  readonly config: LogConfig;
  /** producer.id.expiration.ms; default one day. */
  readonly producerIdExpirationMs?: number | undefined;
  /** Everything below is compacted, according to the cleaner's checkpoint; undefined if the log was never compacted. */
  readonly cleanedTo?: Offset | undefined;
}

/** Only the operations in `log/` and `recovery/` see these. */
export interface LogParts extends LogContext {
  readonly health: LogHealth;
  readonly segments: LogSegments;
  readonly staged: StagedWrites;
  readonly space: LogSpace;
  readonly journal: LogJournal;
  readonly barrier: TruncationBarrier;
  readonly durability: LogDurability;
  readonly commits: GroupCommit;
  readonly gaps: SegmentGaps;
  readonly backfills: Backfills;
  readonly roller: SegmentRoller;
  readonly writes: LogWrites;
  readonly marks: ConfigMarks;
  readonly pruningMark: PruningMark;
}

const MAX_OPEN_FILES = 256;
const MAX_INDEX_BYTES = 16 * 2 ** 20;

/** `fileNames` are the files that are in the directory. */
export function createParts(
  options: LogOptions,
  fileNames: readonly string[],
  dependencies: LogDependencies,
): LogParts {
  const context = createContext(options, fileNames, dependencies);
  const files = dependencies.files ?? new OpenFiles({ limit: MAX_OPEN_FILES }, dependencies);
  const indexes = dependencies.indexes ?? new IndexMemory({ limitBytes: MAX_INDEX_BYTES });
  const health = new LogHealth(context, (error) => {
    context.checkpoints.listeners.onFailure?.(error);
    writes.drop();
    writes.report();
  });
  // One object gains the parts, because a copy for each would cost every partition a kilobyte. Its type grows with it.
  const base = Object.assign(context, {
    health,
    files,
    indexes,
    pendingWrites: () => writes,
    flush: () => durability.flush(),
  });
  const stored = Object.assign(base, { segments: new LogSegments(base), staged: new StagedWrites(base) });
  const journaled = Object.assign(stored, { journal: new LogJournal(stored, fileNames) });
  const guarded = Object.assign(journaled, { barrier: new TruncationBarrier(journaled) });
  const durability: LogDurability = new LogDurability(guarded);
  const durable = Object.assign(guarded, { durability, space: new LogSpace(base) });
  const gapped = Object.assign(durable, {
    commits: new GroupCommit(durable),
    gaps: new SegmentGaps(durable, fileNames),
    backfills: new Backfills(stored, fileNames),
  });
  const rolled = Object.assign(gapped, { roller: new SegmentRoller(gapped) });
  const writes: LogWrites = new LogWrites(rolled);
  return Object.assign(rolled, {
    writes,
    marks: new ConfigMarks(base, fileNames),
    pruningMark: new PruningMark(base, fileNames),
  });
}

function createContext(options: LogOptions, fileNames: readonly string[], dependencies: LogDependencies): LogContext {
  const { topic, partition, topicId } = options;
  const { fileSystem, clock, random, budget, ioBatch, recordThreads, diskSpace, writer, waitingTails } = dependencies;
  const partitionDirectory = new PartitionDirectory(
    { path: options.directory, topicId, parent: dependencies.parentNames },
    fileSystem,
  );
  const offsets = new LogOffsets(new CompactionMark(partitionDirectory, fileNames, fileSystem), options.cleanedTo);
  const producers = new ProducerStates(options.producerIdExpirationMs);
  return {
    fileSystem,
    clock,
    random,
    budget,
    ioBatch,
    recordThreads,
    diskSpace,
    writer,
    waitingTails,
    fsyncWaits: dependencies.fsyncWaits,
    topic,
    partition,
    name: partitionName(topic, partition),
    logger: dependencies.logger.with({ topic, partition }),
    config: options.config,
    partitionDirectory,
    offsets,
    producers,
    checkpoints: new LogCheckpoints(offsets),
    epochs: new LeaderEpochs(partitionDirectory, fileSystem),
    snapshots: new SnapshotFiles({ partitionDirectory, names: fileNames }, fileSystem),
    missedBatches: new MissedBatches(producers),
    verifications: new TransactionVerifications(),
    recentWrites: new RecentWrites(dependencies.tailMemory ?? new TailMemory(), ioBatch),
  };
}

/** First offset that a consumer of committed records must not reach; undefined if there is none. */
export function firstUnstableOffset({
  offsets,
  producers,
}: Pick<LogContext, 'offsets' | 'producers'>): Offset | undefined {
  // Without other replicas, every marker is committed immediately.
  return offsets.replicatedTo === undefined ? producers.firstOpenOffset : producers.firstUnstableOffset;
}
