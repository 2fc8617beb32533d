/** A node's directories: reads their state, locks them, and writes the node's identity to them. */

import { assert } from '../../../common/base/assert.ts';
import { SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import type { DirectoryLock, FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import type { BrokerId } from '../../../common/base/units.ts';
import { newUuid, type Uuid } from '../../../common/base/uuid.ts';
import { logDirectories } from '../../broker/log-options.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { METADATA_TOPIC, metadataLogDirectory, protectMetadata } from '../../metadata/quorums/metadata-log.ts';
import { isFormatted, readStoredLog } from '../../metadata/quorums/raft/stored-log.ts';
import {
  INCARNATIONS_FILE,
  lacksKafkaFiles,
  parsePartitionDirectory,
  RECOVERY_POINT_FILE,
  readMetaProperties,
  writeMetaProperties,
} from '../../storage/formats.ts';
import type { LogManager } from '../../storage/logs.ts';
import { makeDurableDirectory } from '../../system/files/durable-directory.ts';
import type { DirectoryState } from './identity.ts';
import { unreadableMetadata } from './startup-errors.ts';

/** The directory that contains `__cluster_metadata-0`. */
export function metadataDirectory(config: BrokerConfig): string {
  return config.get('metadata.log.dir') ?? logDirectories(config)[0]!;
}

/** The log directories and the directory of the metadata log. */
export function nodeDirectories(config: BrokerConfig): string[] {
  return [...new Set([...logDirectories(config), metadataDirectory(config)])];
}

/** Changes nothing. Throws a SluiceError if `meta.properties` or `quorum-state` is corrupt. */
export function readDirectories(config: BrokerConfig, fileSystem: FileSystem): DirectoryState[] {
  const home = metadataDirectory(config);
  return nodeDirectories(config).map((path) => {
    const nothing = { path, isForMetadata: path === home, properties: undefined, metadataLog: undefined };
    const empty = { ...nothing, failure: undefined, isUsed: false, isFormatted: false };
    try {
      return fileSystem.exists(path) ? { ...empty, ...readContent(path, fileSystem) } : empty;
    } catch (error) {
      if (!isSystemError(error)) throw error;
      return { ...empty, failure: error };
    }
  });
}

function readContent(path: string, fileSystem: FileSystem): Partial<DirectoryState> {
  const isUsed = fileSystem.list(path).some(({ name, directory }) => {
    if (!directory) return name === INCARNATIONS_FILE || name === RECOVERY_POINT_FILE;
    if (parsePartitionDirectory(name) === undefined || name.startsWith(METADATA_TOPIC)) return false;
    return !lacksKafkaFiles(`${path}/${name}`, fileSystem);
  });
  const logDirectory = metadataLogDirectory(path);
  return {
    properties: readMetaProperties(path, fileSystem),
    isUsed,
    isFormatted: isFormatted(logDirectory, fileSystem),
    metadataLog: readStoredLog(logDirectory, fileSystem),
  };
}

function isSystemError(error: unknown): error is Error {
  return systemErrorCode(error) !== undefined && !(error instanceof SluiceError);
}

export interface NodeDirectoriesDependencies {
  readonly logs: LogManager;
  readonly fileSystem: FileSystem;
  readonly random: Random;
}

export class NodeDirectories {
  /** See `metadataDirectory`. */
  readonly metadataPath: string;
  readonly #config: BrokerConfig;
  readonly #nodeId: BrokerId;
  readonly #dependencies: NodeDirectoriesDependencies;
  #lock: DirectoryLock | undefined;
  #assignedClusterId: string | undefined;

  constructor(config: BrokerConfig, nodeId: BrokerId, dependencies: NodeDirectoriesDependencies) {
    this.metadataPath = metadataDirectory(config);
    this.#config = config;
    this.#nodeId = nodeId;
    this.#dependencies = dependencies;
  }

  get #hasDedicatedMetadataDirectory(): boolean {
    return !logDirectories(this.#config).includes(this.metadataPath);
  }

  /** Locks all directories and returns their state. Throws a SluiceError. */
  lock({ withMetadata }: { readonly withMetadata: boolean }): DirectoryState[] {
    const { logs, fileSystem } = this.#dependencies;
    logs.lock();
    if (withMetadata && this.#hasDedicatedMetadataDirectory) {
      this.#lock = this.inMetadataDirectory(() => {
        makeDurableDirectory(this.metadataPath, fileSystem);
        return fileSystem.lock(this.metadataPath);
      });
    }
    for (const path of nodeDirectories(this.#config)) protectMetadata(path, fileSystem);
    const failures = new Map(logs.directories().map(({ path, failure }) => [path, failure]));
    return readDirectories(this.#config, fileSystem).map((state) => ({
      ...state,
      failure: failures.get(state.path) ?? state.failure,
    }));
  }

  /** Assigns the log directories to this node and cluster. Returns the first one's ID if it is online. */
  assignLogs(clusterId: string): Uuid | undefined {
    const { logs } = this.#dependencies;
    logs.assignIdentity(clusterId);
    this.#assignedClusterId = clusterId;
    return logs.directories()[0]?.id;
  }

  /** Does the same for the directory of the metadata log, and returns its id. */
  assignMetadata(clusterId: string): Uuid {
    assert(this.#assignedClusterId === clusterId, 'the log directories have accepted the cluster id first');
    const { logs, fileSystem, random } = this.#dependencies;
    const path = this.metadataPath;
    const failure = logs.directories().find((directory) => directory.path === path)?.failure;
    if (failure !== undefined) throw unreadableMetadata(path, failure);
    return this.inMetadataDirectory(() => {
      const known = readMetaProperties(path, fileSystem)?.directoryId;
      if (known !== undefined) return known;
      const directoryId = newUuid(random);
      writeMetaProperties(path, { clusterId, nodeId: this.#nodeId, directoryId }, fileSystem);
      return directoryId;
    });
  }

  /**
   * Keeps other accounts on the machine from reading records past the ACLs. Call it once the node has accepted the
   * directories as its own, so that a mistyped path is not changed.
   */
  closeToOthers(logger: Logger): void {
    const { logs, fileSystem } = this.#dependencies;
    const offline = logs.directories().flatMap(({ path, online }) => (online ? [] : [path]));
    for (const path of nodeDirectories(this.#config)) {
      if (!offline.includes(path) && fileSystem.closeToOthers?.(path) === true)
        logger.info('Removed the access of other accounts to a log directory; its group keeps access', { path });
    }
  }

  /** Converts a system error into a SluiceError with a remedy. */
  inMetadataDirectory<Result>(action: () => Result): Result {
    try {
      return action();
    } catch (error) {
      throw isSystemError(error) ? unreadableMetadata(this.metadataPath, error) : error;
    }
  }

  /** Releases the directory of the metadata log. The log manager releases the others. */
  release(): void {
    this.#lock?.release();
    this.#lock = undefined;
  }
}
