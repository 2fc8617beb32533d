/**
 * Checks one partition's directory: segments, producer snapshots, leader epochs, topic ID and leftover temporary files.
 */
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Offset } from '../../../common/base/units.ts';
import { readEpochs } from '../base/checkpoint-file.ts';
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  LEADER_EPOCH_FILE,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  offsetOfFileName,
  SNAPSHOT_SUFFIX,
  SWAP_SUFFIX,
  TIME_INDEX_SUFFIX,
  TRANSACTION_INDEX_SUFFIX,
} from '../base/log-files.ts';
import { readPartitionMetadata } from '../base/partition-metadata.ts';
import { storedGapLimits } from '../log/segment-gaps.ts';
import { NO_OFFSET, type ProducerEntry } from '../producers/producer-entry.ts';
import { decodeSnapshot } from '../producers/producer-snapshot.ts';
import { ProducerStates } from '../producers/producer-state.ts';
import { type Findings, recoveryFrom } from './finding.ts';
import { type LogProgress, verifySegment } from './verify-segment.ts';

export interface PartitionContext {
  readonly directory: string;
  /** The last broker shut down cleanly. */
  readonly cleanShutdown: boolean;
  readonly recoveryPoint: Offset;
  /** From the checkpoint. The first segment may still have batches below it. */
  readonly startOffset: Offset;
  /** The recovery point if a replay of the journal will rewrite what follows it, and otherwise Infinity. */
  readonly checkBelow: Offset;
  readonly cleanedTo?: Offset | undefined;
  readonly onBytes: (bytes: number) => void;
}

/** A log as found on disk, against which the checkpoints are compared. */
export interface VerifiedLog {
  readonly firstOffset: Offset;
  readonly endOffset: Offset;
  readonly segments: number;
  readonly batches: number;
}

/** A range of missing offsets between two segments. */
interface Gap {
  readonly from: Offset;
  readonly to: Offset;
  readonly checkedAtStart: boolean;
}

const INDEX_SUFFIXES = [OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX, TRANSACTION_INDEX_SUFFIX];

export async function verifyPartition(
  context: PartitionContext,
  findings: Findings,
  fileSystem: FileSystem,
): Promise<VerifiedLog> {
  const { directory, checkBelow } = context;
  const names = fileSystem.list(directory).flatMap(({ name, directory: nested }) => (nested ? [] : [name]));
  const bases = offsetsIn(names, LOG_SUFFIX);
  const snapshots = new Set(offsetsIn(names, SNAPSHOT_SUFFIX).filter((offset) => offset <= checkBelow));
  reportUnfinishedFiles(names, directory, findings);
  checkIdentity(directory, findings, fileSystem);
  const [first = 0] = bases;
  const log: LogProgress = {
    next: first,
    epoch: -1,
    hasGaps: first > 0,
    showsCompaction: false,
    producers: new ProducerStates(),
    epochStarts: [],
    batches: 0,
  };
  const checkSnapshot = (offset: Offset): void => {
    if (!snapshots.delete(offset)) return;
    const path = `${directory}/${offsetFileName(offset, SNAPSHOT_SUFFIX)}`;
    const entries = readSnapshot(path, findings, fileSystem);
    if (entries === undefined) return;
    if (log.batches === 0) log.producers.reset(offset, entries);
    else compareProducers(path, entries, { log, first }, findings);
  };
  const resumeOffset = [...snapshots].findLast((offset) => offset <= context.recoveryPoint) ?? 0;
  const gaps: Gap[] = [];
  for (const [index, baseOffset] of bases.entries()) {
    if (baseOffset >= checkBelow) {
      log.next = Math.max(log.next, checkBelow);
      break;
    }
    const nextBase = bases[index + 1];
    checkSnapshot(baseOffset);
    const checkedAtStart = !context.cleanShutdown && (nextBase === undefined || nextBase > context.recoveryPoint);
    const { onBytes } = context;
    await verifySegment(
      { directory, baseOffset, nextBase, checkedAtStart, resumeOffset, checkBelow, onBytes },
      log,
      findings,
      fileSystem,
    );
    const from = Math.max(log.next, baseOffset);
    if (nextBase !== undefined && from < Math.min(nextBase, checkBelow))
      gaps.push({ from, to: nextBase, checkedAtStart });
  }
  const recorded = storedGapLimits(names).at(-1);
  const mayBeCompacted = log.showsCompaction || context.cleanedTo !== undefined;
  const knownTo = Math.max(recorded ?? (mayBeCompacted ? Number.POSITIVE_INFINITY : 0), context.cleanedTo ?? 0);
  for (const gap of gaps) if (gap.to > knownTo) reportGap(directory, gap, findings);
  checkSnapshot(log.next);
  // Snapshots within the log's offset range are normal, and come from background flushes.
  for (const offset of [...snapshots].filter((each) => each < first || each > log.next))
    reportStraySnapshot(`${directory}/${offsetFileName(offset, SNAPSHOT_SUFFIX)}`, findings);
  checkEpochs(context, log, findings, fileSystem);
  findings.flush();
  return { firstOffset: first, endOffset: log.next, segments: bases.length, batches: log.batches };
}

function reportGap(path: string, { from, to, checkedAtStart }: Gap, findings: Findings): void {
  const problem = `offsets ${from} to ${to - 1} are missing between two segments, and compaction does not explain the gap`;
  const recovery = checkedAtStart
    ? `the next startup may truncate the log to offset ${from} and set the later segments aside`
    : 'consumers skip them; restore them from another replica';
  findings.add({ severity: 'warning', path, offset: from, problem, recovery });
}

function offsetsIn(names: readonly string[], suffix: string): Offset[] {
  return names.flatMap((name) => offsetOfFileName(name, suffix) ?? []).sort((left, right) => left - right);
}

function reportUnfinishedFiles(names: readonly string[], directory: string, findings: Findings): void {
  const present = new Set(names);
  for (const name of names) {
    const path = `${directory}/${name}`;
    const note = (problem: string, recovery: string): void => {
      findings.add({ severity: 'note', path, problem, recovery });
    };
    if (name.endsWith(DELETED_SUFFIX)) note('a deleted file has not been removed yet', 'the next startup removes it');
    if (name.endsWith(CLEANED_SUFFIX)) note('a compaction was interrupted', 'the next startup removes it');
    if (name.endsWith(SWAP_SUFFIX)) note('a compaction was interrupted', 'the next startup completes or reverts it');
    for (const suffix of INDEX_SUFFIXES) {
      const base = offsetOfFileName(name, suffix);
      if (base === undefined || present.has(offsetFileName(base, LOG_SUFFIX))) continue;
      findings.add({
        severity: 'warning',
        path,
        problem: 'the index has no corresponding segment',
        recovery: 'the next startup removes it',
      });
    }
  }
}

function reportStraySnapshot(path: string, findings: Findings): void {
  const problem = "the producer snapshot is outside the log's offset range";
  findings.add({ severity: 'note', path, problem, recovery: 'the next startup removes it' });
}

function checkIdentity(directory: string, findings: Findings, fileSystem: FileSystem): void {
  try {
    readPartitionMetadata(directory, fileSystem);
  } catch (error) {
    const recovery =
      "the partition will be offline after the next startup; write the cluster's topic ID to the file, or remove the file";
    findings.add({
      severity: 'error',
      path: `${directory}/partition.metadata`,
      problem: messageOf(error),
      recovery: recoveryFrom(error, recovery),
    });
  }
}

function readSnapshot(path: string, findings: Findings, fileSystem: FileSystem): ProducerEntry[] | undefined {
  const entries = decodeSnapshot(fileSystem.readFile(path));
  if (entries !== undefined) return entries;
  const problem = 'the producer snapshot is corrupt: its length, version or checksum is wrong';
  const recovery = 'the next startup removes it and rebuilds the state from an older snapshot and the later batches';
  findings.add({ severity: 'warning', path, problem, recovery });
  return undefined;
}

/** A snapshot may legitimately omit producers that have expired, and include others whose records were deleted. */
function compareProducers(
  path: string,
  entries: readonly ProducerEntry[],
  { log, first }: { readonly log: LogProgress; readonly first: Offset },
  findings: Findings,
): void {
  const recovery = 'the next startup may use it; remove the file, which is not needed';
  const report = (problem: string): void => findings.add({ severity: 'error', path, problem, recovery });
  const stored = new Map(entries.map((entry) => [entry.producerId, entry]));
  for (const actual of log.producers.entries.values()) {
    const saved = stored.get(actual.producerId);
    const last = actual.batches.at(-1);
    if (saved === undefined) {
      if (actual.transactionStart !== NO_OFFSET)
        report(`the open transaction of producer ${actual.producerId} is missing`);
    } else if (saved.epoch !== actual.epoch || saved.lastSequence !== actual.lastSequence) {
      const found = `epoch ${saved.epoch} and sequence ${saved.lastSequence}`;
      report(
        `producer ${actual.producerId} has epoch ${actual.epoch} and sequence ${actual.lastSequence}, not ${found}`,
      );
    } else if (last !== undefined && saved.batches.at(-1)?.lastOffset !== last.lastOffset) {
      report(
        `the last batch of producer ${actual.producerId} ends at offset ${last.lastOffset}, not ${saved.batches.at(-1)?.lastOffset}`,
      );
    } else if (saved.transactionStart !== actual.transactionStart && saved.transactionStart >= first) {
      report(
        `the transaction of producer ${actual.producerId} began at ${actual.transactionStart}, not ${saved.transactionStart}`,
      );
    } else if (actual.transactionStart !== NO_OFFSET && saved.transactionStart === NO_OFFSET) {
      report(`the transaction of producer ${actual.producerId} from ${actual.transactionStart} is open`);
    }
  }
}

function checkEpochs(context: PartitionContext, log: LogProgress, findings: Findings, fileSystem: FileSystem): void {
  const { directory, cleanShutdown, recoveryPoint, startOffset, checkBelow } = context;
  const path = `${directory}/${LEADER_EPOCH_FILE}`;
  const recovery = 'remove the file, and the next startup rebuilds the epochs from the batches';
  try {
    const entries = readEpochs(path, fileSystem);
    for (const [index, entry] of entries.entries()) {
      const before = entries[index - 1];
      if (before === undefined || (entry.epoch > before.epoch && entry.startOffset > before.startOffset)) continue;
      findings.add({ severity: 'warning', path, problem: `epoch ${entry.epoch} is not in ascending order`, recovery });
    }
    for (const { epoch, offset } of log.epochStarts) {
      // Only a flush writes the file, and recovery reads the later epochs from the batches.
      if (!cleanShutdown && offset >= recoveryPoint) continue;
      // The file drops the epochs of deleted records.
      if (offset < startOffset) continue;
      const known = entries.find((entry) => entry.epoch === epoch);
      // The first epoch begins at the log's start offset.
      if (known !== undefined && (known.startOffset <= offset || known === entries[0])) continue;
      const inFile = known === undefined ? 'and is not in the file' : `not at ${known.startOffset}`;
      findings.add({ severity: 'warning', path, problem: `epoch ${epoch} begins at ${offset}, ${inFile}`, recovery });
    }
    const last = entries.at(-1);
    if (last !== undefined && last.startOffset > log.next && log.next < checkBelow) {
      const problem = `epoch ${last.epoch} begins at ${last.startOffset}, after the end of the log at ${log.next}`;
      findings.add({ severity: 'warning', path, problem, recovery: 'the next startup removes the entry' });
    }
  } catch (error) {
    findings.add({ severity: 'warning', path, problem: messageOf(error), recovery: recoveryFrom(error, recovery) });
  }
}
