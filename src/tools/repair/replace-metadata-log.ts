/**
 * Replaces a node's metadata log with a single snapshot in which the node is the only voter. The new log is written
 * under a temporary name and renamed into place, and the old log is moved aside.
 */

import { hostname } from 'node:os';
import { basename, join } from 'node:path';
import { assert } from '../../common/base/assert.ts';
import type { FileSystem } from '../../common/base/files/file-system.ts';
import type { LeaderEpoch, Offset } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import type { BrokerConfig } from '../../server/config/broker-config.ts';
import { controllerChoice, usesZooKeeper } from '../../server/config/controller-quorum.ts';
import { advertisedControllerListeners } from '../../server/config/listeners.ts';
import { EPOCH_GAP, type MetadataImage } from '../../server/metadata/image.ts';
import { METADATA_TOPIC, metadataLogDirectory, protectMetadata } from '../../server/metadata/quorums/metadata-log.ts';
import { writeQuorumState } from '../../server/metadata/quorums/quorum-state.ts';
import { SUPPORTED_KRAFT_VERSIONS } from '../../server/metadata/quorums/raft/leadership.ts';
import { changeRecord } from '../../server/metadata/quorums/raft/log-batch.ts';
import type { Voter } from '../../server/metadata/quorums/raft/voters.ts';
import { encodeSnapshot, snapshotFileName } from '../../server/metadata/quorums/snapshot-file.ts';
import { makeDurableDirectory } from '../../server/system/files/durable-directory.ts';
import { readMetadataLog, type StoredMetadata } from './read-metadata-log.ts';
import { assignMetadataDirectory, type RepairDependencies, type StoppedNode, setAside } from './stopped-node.ts';

/**
 * Other nodes may have seen higher offsets and epochs than this one. The new log starts far beyond them, so that no
 * offset or broker epoch is reused and every other node has to load the snapshot.
 */
const OFFSET_GAP = 1_000_000;
/** Sluice and Kafka ignore a directory with this name. */
const UNFINISHED = `${METADATA_TOPIC}-0.unfinished-stray`;

export interface NewMetadata {
  readonly clusterId: string;
  readonly image: MetadataImage;
  readonly position: LogPosition;
  /** Whether the voter set is stored in the log, which allows other controllers to join. */
  readonly hasVoterRecords: boolean;
}

export interface LogPosition {
  readonly offset: Offset;
  readonly epoch: LeaderEpoch;
}

/** Returns a starting offset and epoch beyond all of these logs. */
export function positionAfter(logs: readonly StoredMetadata[]): LogPosition {
  return {
    offset: Math.max(0, ...logs.map(({ endOffset }) => endOffset)) + OFFSET_GAP,
    epoch: Math.max(0, ...logs.map(({ latestEpoch }) => latestEpoch)) + EPOCH_GAP,
  };
}

/**
 * Reads the node's metadata. After a crash between the two renames in `replaceMetadataLog`, it is found under the
 * temporary name.
 */
export function readLocalMetadata(
  { metadataDirectory }: StoppedNode,
  fileSystem: FileSystem,
): StoredMetadata | undefined {
  return (
    readMetadataLog(metadataLogDirectory(metadataDirectory), fileSystem) ??
    readMetadataLog(join(metadataDirectory, UNFINISHED), fileSystem)
  );
}

/** Returns the new path of the former log, if there was one. */
export async function replaceMetadataLog(
  node: StoppedNode,
  { clusterId, image, position, hasVoterRecords }: NewMetadata,
  dependencies: RepairDependencies,
): Promise<string | undefined> {
  const { fileSystem, clock } = dependencies;
  const directory = node.metadataDirectory;
  assert(
    position.offset > image.offset + 1 && position.epoch > image.epoch,
    'a new metadata log begins after its image',
  );
  const directoryId = assignMetadataDirectory(node, clusterId, dependencies);
  const unfinished = join(directory, UNFINISHED);
  if (fileSystem.exists(unfinished)) {
    // It may be the source of `image`, which must survive another crash.
    if (readLocalMetadata(node, fileSystem)?.path === unfinished) install(directory, dependencies);
    else setAside({ directory, name: UNFINISHED, topic: METADATA_TOPIC, partition: 0 }, dependencies);
  }
  makeDurableDirectory(unfinished, fileSystem);
  protectMetadata(directory, fileSystem);
  const state = { leaderId: -1, leaderEpoch: position.epoch, votedId: -1, votedDirectoryId: ZERO_UUID };
  writeQuorumState(unfinished, state, { voters: hasVoterRecords ? undefined : [node.nodeId] }, fileSystem);
  const changes = hasVoterRecords ? [{ kraftVersion: 1 }, { voters: [localVoter(node, directoryId)] }] : [];
  const quorumRecords = new Map(changes.map(changeRecord).map(({ type, value }) => [type, value]));
  const nowMs = clock.wallMs();
  const snapshot = await encodeSnapshot(
    { image: { ...image, offset: position.offset - 1, epoch: position.epoch }, quorumRecords },
    { nowMs, lastContainedMs: nowMs },
    () => Promise.resolve(),
  );
  fileSystem.replaceFile(join(unfinished, snapshotFileName(position)), snapshot);
  return install(directory, dependencies);
}

function install(directory: string, dependencies: RepairDependencies): string | undefined {
  const former = setMetadataLogAside(directory, dependencies);
  dependencies.fileSystem.rename(join(directory, UNFINISHED), metadataLogDirectory(directory));
  dependencies.fileSystem.syncDirectory(directory);
  return former;
}

/** Returns the new path of the metadata log in `directory`, or undefined if there is none. */
export function setMetadataLogAside(directory: string, dependencies: RepairDependencies): string | undefined {
  const path = metadataLogDirectory(directory);
  if (!dependencies.fileSystem.exists(path)) return undefined;
  return setAside({ directory, name: basename(path), topic: METADATA_TOPIC, partition: 0 }, dependencies);
}

/** The role that the configuration assigns to the node. `only` means that it is the only controller. */
export function roleOf(config: BrokerConfig): 'only' | 'controller' | 'broker' | 'zookeeper' {
  if (usesZooKeeper(config)) return 'zookeeper';
  const result = controllerChoice(config);
  if (!result.ok) return 'broker';
  const { choice } = result;
  if (choice.kind !== 'quorum') return choice.kind === 'self' ? 'only' : 'broker';
  if (!choice.isController) return 'broker';
  return choice.voters.length + choice.servers.length > 1 ? 'controller' : 'only';
}

/** The leader later rewrites its endpoints if they differ from these. */
function localVoter({ nodeId, config }: StoppedNode, directoryId: Uuid): Voter {
  const advertised = advertisedControllerListeners(config, hostname());
  const endpoints = (advertised.ok ? advertised.endpoints : []).map(({ listener: name, host, port }) => {
    return { name, host, port };
  });
  return { id: nodeId, directoryId, endpoints, kraftVersions: SUPPORTED_KRAFT_VERSIONS };
}
