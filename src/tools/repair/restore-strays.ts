/**
 * Restores logs that a node renamed to `-stray`, for example because it started without its metadata. Such a startup
 * also creates a second metadata log, so the plan first finds the metadata log that matches the stored logs.
 */

import { dirname } from 'node:path';
import { assert } from '../../common/base/assert.ts';
import { SluiceError } from '../../common/base/errors.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import { formatBytes } from '../../common/base/text/quantities.ts';
import { type Offset, partitionName } from '../../common/base/units.ts';
import { eligibleLeaderRecords } from '../../server/controller/eligible-leaders.ts';
import { defaultBootstrapRecords } from '../../server/metadata/bootstrap-records.ts';
import { emptyImage, type MetadataImage } from '../../server/metadata/image.ts';
import { applyRecords } from '../../server/metadata/image-builder.ts';
import { metadataLogDirectory } from '../../server/metadata/quorums/metadata-log.ts';
import {
  CLEANER_FILE,
  encodeOffsets,
  HIGH_WATERMARK_FILE,
  hasMirrorMark,
  partitionsToReplay,
  RECOVERY_POINT_FILE,
  readOffsets,
  renamedDirectoryName,
  START_OFFSET_FILE,
  takeCleanShutdown,
} from '../../server/storage/formats.ts';
import { readMetadataLog, type StoredMetadata } from './read-metadata-log.ts';
import { findLostTopics, type RebuiltTopic, withTopics } from './rebuilt-topics.ts';
import {
  type NewMetadata,
  positionAfter,
  readLocalMetadata,
  replaceMetadataLog,
  roleOf,
  setMetadataLogAside,
} from './replace-metadata-log.ts';
import { cannotRepair, type RepairDependencies, type StoppedNode, setAside } from './stopped-node.ts';
import { findLogs, type StoredLog, totalBytes } from './stored-logs.ts';
import { planRestorations, type Restoration, type StrayChoices, type StrayStep } from './stray-plan.ts';
import { findTieredTopics } from './tiered-topics.ts';

export interface RestoreOptions extends StrayChoices {
  /** Whether to recreate topics that are missing from the metadata. */
  readonly rebuildMetadata: boolean;
  /** Whether rebuilding may make mirrored topics writable. */
  readonly endMirrors?: boolean;
}

export interface StrayPlan {
  /** The metadata log whose topics account for the most stored data. */
  readonly metadata: StoredMetadata | undefined;
  /** Metadata logs that are set aside. */
  readonly otherMetadata: readonly StoredMetadata[];
  /** Undefined if the node keeps its metadata log. */
  readonly newMetadata: NewMetadata | undefined;
  readonly rebuiltTopics: readonly RebuiltTopic[];
  readonly steps: readonly StrayStep[];
  /** Steps that may resurrect records removed by DeleteRecords. */
  readonly undeleting: readonly StrayStep[];
}

const CHECKPOINT_FILES = [RECOVERY_POINT_FILE, START_OFFSET_FILE, HIGH_WATERMARK_FILE, CLEANER_FILE];
const COPY_BYTES = 2 ** 20;
/** Marks the directory name of an incomplete copy. */
const COPY_ID = 'copying';

/** Has no side effects. Throws CANNOT_REPAIR, or an error from reading the metadata log. */
export function planStrays(node: StoppedNode, options: RestoreOptions, dependencies: RepairDependencies): StrayPlan {
  const { fileSystem } = dependencies;
  const { clusterId } = node;
  if (clusterId === undefined) {
    const remedy = 'Check --config or --data-dir, and that the disks are mounted.';
    throw cannotRepair(`${node.metadataDirectory} is not the data directory of a node`, remedy);
  }
  const logs = findLogs(node.directories, { onlyStrays: false }, fileSystem).filter((log) => !isUnfinishedCopy(log));
  const candidates = metadataLogsOf(node, fileSystem);
  const knownBytes = ({ image }: StoredMetadata): number =>
    totalBytes(logs.filter(({ topicId }) => topicId !== undefined && image.topics.byId.has(topicId)));
  // On a tie, as on a node without records, prefer the log with more topics, and then the configured log.
  const [metadata, ...otherMetadata] = [...candidates].sort((left, right) => {
    return knownBytes(right) - knownBytes(left) || right.image.topics.byId.size - left.image.topics.byId.size;
  });
  const base = options.rebuildMetadata ? imageToRebuild(node, metadata) : undefined;
  const rebuiltTopics =
    base === undefined ? [] : findLostTopics(logs, base, options, findTieredTopics(logs, fileSystem));
  if (rebuiltTopics.length > 0 && options.endMirrors !== true) rejectMirrors(node, fileSystem);
  const image = base === undefined ? metadata?.image : withTopics(base, rebuiltTopics, node, dependencies);
  const isInPlace = metadata?.path === metadataLogDirectory(node.metadataDirectory);
  const newMetadata =
    image === undefined || (isInPlace && rebuiltTopics.length === 0)
      ? undefined
      : { clusterId, image, position: positionAfter(candidates), hasVoterRecords: metadata?.hasVoterRecords ?? false };
  const steps = planRestorations(logs, { image, nodeId: node.nodeId }, options);
  rejectPendingReplay(steps, fileSystem);
  const undeleting = steps.filter((step) => step.action !== 'leave' && mayUndelete(step, fileSystem));
  return { metadata, otherMetadata, newMetadata, rebuiltTopics, steps, undeleting };
}

/** Replay ignores a log that was set aside, so that log would lose the records that are only in the journal. */
function rejectPendingReplay(steps: readonly StrayStep[], fileSystem: FileSystem): void {
  const displaced = steps.flatMap((step) => (step.action === 'leave' ? [] : step.displaced));
  for (const [directory, logs] of Map.groupBy(displaced, (log) => log.directory)) {
    const pending = partitionsToReplay(directory, fileSystem);
    const log = logs.find(({ name }) => pending.has(name));
    if (log === undefined) continue;
    throw cannotRepair(
      `${directory}/${log.name} would be set aside, but its latest records may be only in the journal`,
      'Start the node and stop it cleanly, which replays the journal. Then run this command again.',
    );
  }
}

/**
 * Apache Kafka and earlier Sluice releases do not store a start offset with a stray log, and a stored offset does not
 * reflect later deletions.
 */
function mayUndelete({ stray, displaced }: Restoration, fileSystem: FileSystem): boolean {
  if (stray.bytes === 0) return false;
  const start = storedStartOffset(stray, fileSystem);
  if (start === undefined) return true;
  return displaced.some((log) => log.topicId === stray.topicId && liveStartOffset(log, fileSystem) > start);
}

function storedStartOffset({ directory, name }: StoredLog, fileSystem: FileSystem): Offset | undefined {
  return readCheckpoint(`${directory}/${name}/${START_OFFSET_FILE}`, fileSystem)[0]?.offset;
}

/** An interrupted run may have moved the entry from the checkpoint of the log directory into the log. */
function liveStartOffset(log: StoredLog, fileSystem: FileSystem): Offset {
  const entry = readCheckpoint(`${log.directory}/${START_OFFSET_FILE}`, fileSystem).find(
    ({ topic, partition }) => topic === log.topic && partition === log.partition,
  );
  return entry?.offset ?? storedStartOffset(log, fileSystem) ?? log.firstOffset;
}

/** The logs do not record which of them were mirrored, so any mirror on the node blocks the rebuild. */
function rejectMirrors({ directories }: StoppedNode, fileSystem: FileSystem): void {
  if (!directories.some((directory) => hasMirrorMark(directory, fileSystem))) return;
  throw cannotRepair(
    'this node has had a mirror: rebuilt topics stop following the source, become writable, and abort any open mirrored transactions',
    'Add --end-mirrors to accept that. To resume mirroring afterwards, delete those topics and recreate the mirror.',
  );
}

/** Only a sole voter's metadata log may be replaced. Other nodes get theirs from the leader. */
function metadataLogsOf(node: StoppedNode, fileSystem: FileSystem): StoredMetadata[] {
  const role = roleOf(node.config);
  if (role === 'zookeeper') return [];
  const own = readLocalMetadata(node, fileSystem);
  if (role !== 'only') return own?.path === metadataLogDirectory(node.metadataDirectory) ? [own] : [];
  const others = node.directories
    .filter((directory) => directory !== node.metadataDirectory)
    .map((directory) => readMetadataLog(metadataLogDirectory(directory), fileSystem));
  const all = [own, ...others].filter((log) => log !== undefined);
  const shared = all.find(({ voters }) => voters.some((id) => id !== node.nodeId));
  if (shared === undefined) return all;
  throw cannotRepair(
    `${shared.path} belongs to the controllers ${shared.voters.join(', ')}, but the configuration does not list them`,
    "Pass the node's configuration with --config.",
  );
}

function imageToRebuild({ config, nodeId }: StoppedNode, metadata: StoredMetadata | undefined): MetadataImage {
  const hasOthers = [...(metadata?.image.brokers.keys() ?? [])].some((id) => id !== nodeId);
  if (roleOf(config) !== 'only' || hasOthers) {
    throw cannotRepair(
      '--rebuild-metadata needs a single node, because the logs do not record where other replicas are',
      'In a cluster, use the metadata of another node: sluice cluster recover-quorum.',
    );
  }
  if (metadata !== undefined) return metadata.image;
  return applyRecords(emptyImage(''), [...defaultBootstrapRecords(), ...eligibleLeaderRecords(config)], 0, 0).image;
}

/** Installs the metadata first, so that a node can never start with a restored log whose topic is missing. */
export async function restoreStrays(
  node: StoppedNode,
  plan: StrayPlan,
  dependencies: RepairDependencies,
): Promise<void> {
  const { fileSystem } = dependencies;
  const restorations = plan.steps.filter((step) => step.action !== 'leave');
  const names = new Set(restorations.map(({ target }) => partitionName(target.topic, target.partition)));
  assert(names.size === restorations.length, 'a partition gets one stray log at most');
  const staysInPlace = plan.metadata === undefined || dirname(plan.metadata.path) === node.metadataDirectory;
  assert(staysInPlace || plan.newMetadata !== undefined, 'the chosen metadata is set aside only after it was copied');
  checkSpace(restorations, fileSystem);
  if (plan.newMetadata !== undefined) await replaceMetadataLog(node, plan.newMetadata, dependencies);
  for (const log of [plan.metadata, ...plan.otherMetadata]) {
    const directory = log === undefined ? node.metadataDirectory : dirname(log.path);
    if (directory !== node.metadataDirectory) setMetadataLogAside(directory, dependencies);
  }
  const touched = new Set(
    restorations.flatMap(({ stray, displaced }) => [stray, ...displaced].map((log) => log.directory)),
  );
  for (const log of restorations.flatMap(({ displaced }) => displaced).filter(({ isBlank }) => !isBlank)) {
    const entry = { ...log, offset: liveStartOffset(log, fileSystem) };
    writeCheckpoint(`${log.directory}/${log.name}/${START_OFFSET_FILE}`, [entry], fileSystem);
  }
  for (const directory of touched) forgetPartitions(directory, names, fileSystem);
  for (const restoration of restorations) await restore(restoration, dependencies);
}

function checkSpace(restorations: readonly Restoration[], fileSystem: FileSystem): void {
  const copied = restorations.filter(({ action }) => action === 'copy').map(({ stray }) => stray);
  for (const directory of new Set(copied.map((log) => log.directory))) {
    const needed = totalBytes(copied.filter((log) => log.directory === directory));
    if (needed <= fileSystem.usableBytes(directory)) continue;
    const remedy = 'Free up disk space, or restore one topic at a time with --only.';
    throw cannotRepair(`${directory} has no space for copies of ${formatBytes(needed)}`, remedy);
  }
}

/**
 * The checkpoints describe the displaced logs. Removing their entries forces full recovery of the restored logs at the
 * next startup.
 */
function forgetPartitions(directory: string, names: ReadonlySet<string>, fileSystem: FileSystem): void {
  takeCleanShutdown(directory, fileSystem);
  for (const file of CHECKPOINT_FILES) {
    const path = `${directory}/${file}`;
    const entries = readCheckpoint(path, fileSystem);
    const kept = entries.filter(({ topic, partition }) => !names.has(partitionName(topic, partition)));
    if (kept.length < entries.length) writeCheckpoint(path, kept, fileSystem);
  }
}

/** Ignores a corrupt checkpoint, as broker startup does. */
function readCheckpoint(path: string, fileSystem: FileSystem): ReturnType<typeof readOffsets> {
  try {
    return readOffsets(path, fileSystem);
  } catch (error) {
    if (!(error instanceof SluiceError) || error.code !== 'CORRUPT_CHECKPOINT') throw error;
    return [];
  }
}

/** The node must be able to read it even after a repair with sudo. The log directory keeps other accounts out. */
function writeCheckpoint(path: string, entries: Parameters<typeof encodeOffsets>[0], fileSystem: FileSystem): void {
  fileSystem.replaceFile(path, encodeOffsets(entries), 0o644);
}

async function restore(
  { action, stray, target, displaced }: Restoration,
  dependencies: RepairDependencies,
): Promise<void> {
  const { fileSystem } = dependencies;
  const { directory } = stray;
  let source = `${directory}/${stray.name}`;
  if (action === 'copy') {
    const copy = `${directory}/${renamedDirectoryName(target, { kind: 'stray', id: COPY_ID })}`;
    await fileSystem.removeTree(copy);
    copyFiles(source, copy, fileSystem);
    source = copy;
  }
  for (const log of displaced) setAside(log, dependencies);
  const path = `${directory}/${partitionName(target.topic, target.partition)}`;
  const [start] = readCheckpoint(`${source}/${START_OFFSET_FILE}`, fileSystem);
  if (start !== undefined) {
    // Without the start offset, deleted records would reappear and tiered records would not.
    const checkpoint = `${directory}/${START_OFFSET_FILE}`;
    const entries = [...readCheckpoint(checkpoint, fileSystem), { ...target, offset: start.offset }];
    writeCheckpoint(checkpoint, entries, fileSystem);
  }
  fileSystem.rename(source, path);
  fileSystem.syncDirectory(directory);
  if (start !== undefined) fileSystem.remove(`${path}/${START_OFFSET_FILE}`);
}

function isUnfinishedCopy({ name }: StoredLog): boolean {
  return name.endsWith(`.${COPY_ID}-stray`);
}

function copyFiles(from: string, to: string, fileSystem: FileSystem): void {
  fileSystem.makeDirectory(to);
  const chunk = Buffer.allocUnsafe(COPY_BYTES);
  for (const { name } of fileSystem.list(from).filter(({ directory }) => !directory)) {
    const source = fileSystem.openReadOnly(`${from}/${name}`);
    const target = fileSystem.open(`${to}/${name}`);
    try {
      const size = source.size();
      for (let at = 0; at < size; at += COPY_BYTES)
        target.writeSync([chunk.subarray(0, source.readSync(chunk, at))], at);
      target.syncNow();
    } finally {
      source.close();
      target.close();
    }
    // Retention uses this time for records without timestamps.
    fileSystem.setModifiedMs(target.path, fileSystem.modifiedMs(source.path));
  }
  fileSystem.syncDirectory(to);
}
