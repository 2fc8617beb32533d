/**
 * Checks a log directory that no broker is using: every batch, index, snapshot, checkpoint and identity file. Reports
 * each problem and what the next startup does about it, and changes nothing. Holds only one batch and a small part of
 * each index in memory.
 */

import { basename, dirname } from 'node:path';
import { messageOf } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { formatCounted } from '../../../common/base/text/quantities.ts';
import { partitionName } from '../../../common/base/units.ts';
import { readOffsets } from '../base/checkpoint-file.ts';
import { CLEAN_SHUTDOWN_FILE } from '../base/clean-shutdown.ts';
import { lacksKafkaFiles } from '../base/foreign-folders.ts';
import {
  CACHE_DIRECTORY,
  HIGH_WATERMARK_FILE,
  isNestedBrokerDirectory,
  LOG_SUFFIX,
  parsePartitionDirectory,
  RECOVERY_POINT_FILE,
  START_OFFSET_FILE,
} from '../base/log-files.ts';
import { META_PROPERTIES_FILE, readMetaProperties } from '../base/meta-properties.ts';
import { partitionsToReplay } from '../journal/read-journal.ts';
import { type Finding, Findings, recoveryFrom, type Severity } from './finding.ts';
import { verifyMetadataSnapshots } from './verify-metadata-snapshots.ts';
import { type VerifiedLog, verifyPartition } from './verify-partition.ts';

export type { Finding, Severity } from './finding.ts';

export interface VerifyProgress {
  readonly partition: string;
  readonly doneBytes: number;
  readonly totalBytes: number;
}

export interface VerifyListeners {
  readonly onFinding: (finding: Finding) => void;
  readonly onProgress?: (progress: VerifyProgress) => void;
}

export interface VerifySummary {
  readonly partitions: number;
  /** How many of them were checked only below their recovery point. */
  readonly partlyChecked: number;
  readonly segments: number;
  readonly batches: number;
  readonly bytes: number;
  readonly findings: Readonly<Record<Severity, number>>;
}

const CLEANER_FILE = 'cleaner-offset-checkpoint';
const CHECKPOINTS = [RECOVERY_POINT_FILE, START_OFFSET_FILE, HIGH_WATERMARK_FILE, CLEANER_FILE] as const;
const WITHOUT_CHECKPOINT = {
  [RECOVERY_POINT_FILE]: ' and takes longer, because it reads the logs',
  [START_OFFSET_FILE]: ', so deleted records that are still in a segment can be read again; delete them again',
  [HIGH_WATERMARK_FILE]: ', so consumers may wait until the followers have fetched',
  [CLEANER_FILE]: ', so compaction restarts from the beginning of each log',
};
const METADATA_TOPIC = '__cluster_metadata';

type Offsets = ReadonlyMap<string, number>;

/**
 * Checks `directory`, which is either a log directory or one partition's directory. The caller must ensure that no
 * broker is using it. Rejects with system errors.
 */
export async function verifyDirectory(
  directory: string,
  listeners: VerifyListeners,
  fileSystem: FileSystem,
): Promise<VerifySummary> {
  const findings = new Findings(listeners.onFinding);
  const isPartition = fileSystem.list(directory).some(({ name }) => name.endsWith(LOG_SUFFIX));
  const logDirectory = isPartition ? dirname(directory) : directory;
  const pending = partitionsToReplay(logDirectory, fileSystem);
  if (isPartition) for (const name of pending) if (name !== basename(directory)) pending.delete(name);
  if (pending.size > 0) reportPendingReplay(logDirectory, pending, findings);
  const needsCheckpoints = !isPartition || pending.size > 0;
  const checkpoints = needsCheckpoints ? readCheckpoints(logDirectory, findings, fileSystem) : NO_CHECKPOINTS;
  const partitions = isPartition ? [directory] : partitionsIn(directory, checkpoints, findings, fileSystem);
  const cleanShutdown = !isPartition && fileSystem.exists(`${directory}/${CLEAN_SHUTDOWN_FILE}`);
  if (!isPartition) checkIdentity(directory, findings, fileSystem);
  const totalBytes = partitions.reduce((total, path) => total + segmentBytes(path, fileSystem), 0);
  const logs = new Map<string, VerifiedLog>();
  let doneBytes = 0;
  for (const path of partitions) {
    const name = basename(path);
    const onBytes = (bytes: number): void => {
      doneBytes += bytes;
      listeners.onProgress?.({ partition: name, doneBytes, totalBytes });
    };
    const recoveryPoint = checkpoints.get(RECOVERY_POINT_FILE)?.get(name) ?? 0;
    const cleanedTo = checkpoints.get(CLEANER_FILE)?.get(name);
    const startOffset = checkpoints.get(START_OFFSET_FILE)?.get(name) ?? 0;
    const checkBelow = pending.has(name) ? recoveryPoint : Number.POSITIVE_INFINITY;
    logs.set(
      name,
      await verifyPartition(
        { directory: path, cleanShutdown, recoveryPoint, startOffset, checkBelow, cleanedTo, onBytes },
        findings,
        fileSystem,
      ),
    );
    if (name.startsWith(METADATA_TOPIC)) verifyMetadataSnapshots(path, findings, fileSystem);
  }
  if (!isPartition) compareCheckpoints(directory, checkpoints, { logs, pending }, findings);
  findings.flush();
  const sum = (count: (log: VerifiedLog) => number): number => logs.values().reduce((n, log) => n + count(log), 0);
  return {
    partitions: logs.size,
    partlyChecked: pending.size,
    segments: sum(({ segments }) => segments),
    batches: sum(({ batches }) => batches),
    bytes: doneBytes,
    findings: findings.counts,
  };
}

const NO_CHECKPOINTS: ReadonlyMap<string, Offsets> = new Map();

function partitionsIn(
  directory: string,
  checkpoints: ReadonlyMap<string, Offsets>,
  findings: Findings,
  fileSystem: FileSystem,
): string[] {
  const paths: string[] = [];
  for (const { name, directory: isDirectory } of fileSystem.list(directory)) {
    if (!isDirectory || name === CACHE_DIRECTORY || isNestedBrokerDirectory(name)) continue;
    const path = `${directory}/${name}`;
    const named = parsePartitionDirectory(name)?.kind;
    const isListed = checkpoints.values().some((offsets) => offsets.has(name)) || name.startsWith(METADATA_TOPIC);
    const kind = named === 'live' && !isListed && lacksKafkaFiles(path, fileSystem) ? undefined : named;
    if (kind === 'live') paths.push(path);
    else if (kind === 'deleted') {
      const problem = 'a deleted partition has not been removed yet';
      findings.add({ severity: 'note', path, problem, recovery: 'the next startup removes it' });
    } else if (kind === 'future') {
      const problem = 'a move between log directories was interrupted';
      const recovery = 'keep it, because it may be the only copy; the next startup completes the move or removes it';
      findings.add({ severity: 'note', path, problem, recovery });
    } else {
      const problem = kind === undefined ? 'the directory is not a partition' : 'the directory is no longer used';
      findings.add({ severity: 'note', path, problem, recovery: 'a broker ignores it' });
    }
  }
  return paths.sort();
}

function segmentBytes(directory: string, fileSystem: FileSystem): number {
  let total = 0;
  for (const { name } of fileSystem.list(directory)) {
    if (name.endsWith(LOG_SUFFIX)) total += fileSystem.sizeOf(`${directory}/${name}`) ?? 0;
  }
  return total;
}

function readCheckpoints(directory: string, findings: Findings, fileSystem: FileSystem): ReadonlyMap<string, Offsets> {
  const checkpoints = new Map<string, Offsets>();
  for (const file of CHECKPOINTS) {
    const path = `${directory}/${file}`;
    try {
      const entries = readOffsets(path, fileSystem);
      checkpoints.set(file, new Map(entries.map((each) => [partitionName(each.topic, each.partition), each.offset])));
    } catch (error) {
      const recovery = `the next startup ignores it${WITHOUT_CHECKPOINT[file]}`;
      findings.add({ severity: 'warning', path, problem: messageOf(error), recovery: recoveryFrom(error, recovery) });
    }
  }
  return checkpoints;
}

function checkIdentity(directory: string, findings: Findings, fileSystem: FileSystem): void {
  const path = `${directory}/${META_PROPERTIES_FILE}`;
  try {
    const properties = readMetaProperties(directory, fileSystem);
    if (properties !== undefined) return;
    const problem = "the directory's cluster ID and node ID are unknown";
    findings.add({
      severity: 'warning',
      path,
      problem,
      recovery: 'the next broker that starts with this directory writes its own IDs',
    });
  } catch (error) {
    const recovery = "no broker can start with this file; restore it from another of the node's directories";
    findings.add({ severity: 'error', path, problem: messageOf(error), recovery: recoveryFrom(error, recovery) });
  }
}

function reportPendingReplay(directory: string, pending: ReadonlySet<string>, findings: Findings): void {
  findings.add({
    severity: 'note',
    path: directory,
    problem: `a replay of the journal is pending, so the records after the recovery point of ${formatCounted(pending.size, 'partition')} were not checked`,
    recovery:
      'the next startup replays the journal, and then truncates those logs if it finds a corrupt batch; start and stop the broker before another program opens this directory',
  });
}

function compareCheckpoints(
  directory: string,
  checkpoints: ReadonlyMap<string, Offsets>,
  { logs, pending }: { readonly logs: ReadonlyMap<string, VerifiedLog>; readonly pending: ReadonlySet<string> },
  findings: Findings,
): void {
  for (const [file, offsets] of checkpoints) {
    const path = `${directory}/${file}`;
    for (const [name, offset] of offsets) {
      const log = logs.get(name);
      if (log === undefined) {
        const problem = `${name} is not in this directory`;
        findings.add({ severity: 'note', path, problem, recovery: 'the next startup removes the entry' });
      } else if (offset > log.endOffset && (file === RECOVERY_POINT_FILE || !pending.has(name))) {
        const problem = `${name} is at offset ${offset}, beyond the log end offset ${log.endOffset}`;
        const recovery = 'records were lost, or the file is out of step with the log; the next startup trusts the log';
        findings.add({ severity: file === CLEANER_FILE ? 'warning' : 'error', path, offset, problem, recovery });
      }
    }
  }
}
