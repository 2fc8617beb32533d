/**
 * Owns all logs of a broker across its log directories, like Kafka's LogManager: startup and shutdown, creating,
 * deleting and moving logs, and periodic tasks. `replication/` decides which partitions this broker hosts.
 */

import { assert } from '../../../common/base/assert.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Random } from '../../../common/base/random.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { newUuid, type Uuid } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { TIER_MARK } from '../../state/earlier-releases/rejected-directories.ts';
import { ownerRemedy } from '../../system/files/foreign-owner.ts';
import { memoryLimits } from '../../system/process/memory-limits.ts';
import { openFileLimit } from '../../system/process/process-limits.ts';
import { type LastRegistration, NO_BROKER_EPOCH } from '../base/clean-shutdown.ts';
import type { LogConfig } from '../base/log-config.ts';
import { HIGH_WATERMARK_FILE, isNameShortened, renamedDirectoryName, START_OFFSET_FILE } from '../base/log-files.ts';
import { directoryConflict, setMark } from '../base/meta-properties.ts';
import { noLogDirectory, sameNameOnDisk, storageFailed, tooManyOpenFiles } from '../base/storage-errors.ts';
import { InlineEngine } from '../cleaner/cleaning-engine.ts';
import { defaultCleanerSettings, LogCleaner } from '../cleaner/log-cleaner.ts';
import type { ReplicaProgress } from '../cleaner/removal-limits.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import { DirectoryFiles } from '../files/directory-files.ts';
import { DirectoryWriter, HANG_MS } from '../files/directory-writer.ts';
import { isFullDisk } from '../files/disk-space.ts';
import type { FsyncWaits } from '../files/fsync-waits.ts';
import { routeFiles } from '../files/route-files.ts';
import type { Log } from '../log/log.ts';
import type { LogDependencies } from '../log/log-context.ts';
import { WaitingTails } from '../log/waiting-tails.ts';
import { createLog } from '../recovery/open-log.ts';
import { IndexMemory } from '../segment/index-memory.ts';
import { OpenFiles } from '../segment/open-files.ts';
import { TailMemory } from '../segment/tail-memory.ts';
import { DelayedRemovals } from './delayed-removals.ts';
import { renameDuplicates } from './duplicate-logs.ts';
import { FormerLogs, formerLogId } from './former-logs.ts';
import { beginIncarnation, newestBrokerEpoch, storedIncarnationIds } from './incarnations.ts';
import { type InterruptedMove, settleInterruptedMoves } from './interrupted-moves.ts';
import { type DirectoryContent, emptiest, LogDirectory, METADATA_LOG } from './log-directory.ts';
import { ABSENT, LogEntries } from './log-entries.ts';
import { type LoaderHost, LogLoader } from './log-loader.ts';
import type { LogDirectoryState, LogManagerDependencies, LogManagerOptions } from './log-manager-options.ts';
import { LogMoves } from './log-moves.ts';
import type { OpenPurpose } from './log-opener.ts';
import { startLogTasks } from './log-tasks.ts';
import { strayBytes } from './stray-bytes.ts';
import type { UnopenedLog } from './unopened-log.ts';

const CLOSES_PER_DIRECTORY = 16;
const ID_BYTES = 16;

export class LogManager {
  /** The broker's current incarnation id, followed by the known earlier ones. Empty before `beginIncarnation`. */
  incarnationIds: readonly string[] = [];
  /** How far a partition is compacted on other brokers. Replication sets it. Never rejects. */
  askOtherReplicas: (partition: TopicPartition) => Promise<readonly ReplicaProgress[]> = async () => [];
  /** Called when a log is no longer unopened: it is now open, offline or deleted. */
  readonly openListeners: ((partition: TopicPartition) => void)[] = [];
  readonly formerLogs: FormerLogs;
  readonly #options: LogManagerOptions;
  readonly #fileSystem: FileSystem;
  readonly #shared: LogDependencies;
  readonly #logger: Logger;
  readonly #random: Random;
  readonly #files: OpenFiles;
  readonly #directories: LogDirectory[];
  readonly #entries = new LogEntries();
  readonly #loader: LogLoader;
  readonly #waitingTails = new WaitingTails();
  /** Set once the metadata is new enough to identify strays. */
  #isRemoved: ((log: Log) => boolean) | undefined;
  readonly #reservesDeviceNames: boolean;
  #clusterId: string | undefined;
  #stopTasks: (() => void) | undefined;
  /** Detects a hang of the metadata log's disk. */
  #metadataWriter: DirectoryWriter | undefined;
  #cleaner: LogCleaner | undefined;
  readonly #removals: DelayedRemovals;
  readonly #moves: LogMoves;

  constructor(options: LogManagerOptions, dependencies: LogManagerDependencies) {
    assert(options.directories.length > 0, 'a broker has a log directory');
    this.#options = options;
    this.#reservesDeviceNames = dependencies.fileSystem.reservesDeviceNames === true;
    this.#logger = dependencies.logger;
    this.#random = dependencies.random;
    const indexes = new IndexMemory({ limitBytes: options.maxIndexBytes ?? memoryLimits().indexCacheBytes });
    this.#directories = options.directories.map(
      (path) =>
        new LogDirectory(
          {
            path,
            minLogsInBulk: options.minLogsInBulk,
            journalLimits: options.journalLimits,
            writerThread: options.writerThread ?? 'auto',
            isAlone: options.directories.length === 1,
            onFailure: (directory, error) => {
              this.#moves.failIn(directory, error);
              this.#loader.failIn(directory, error);
              options.onDirectoryFailure?.(directory.path, error);
            },
            futureLogOf: (directory, name) =>
              this.#moves.destinationOf(name) === directory ? this.#moves.futureOf(name) : undefined,
          },
          dependencies,
        ),
    );
    this.#loader = this.#createLoader(dependencies);
    const files = [...this.#directories.map((each) => each.files), this.#metadataFiles(dependencies)];
    this.#fileSystem = routeFiles(
      files.filter((each) => each !== undefined),
      dependencies.fileSystem,
    );
    const routed = { ...dependencies, fileSystem: this.#fileSystem };
    this.#files = new OpenFiles({ limit: options.maxOpenFiles ?? openFileLimit(dependencies.fileSystem) }, routed);
    this.#shared = { ...routed, files: this.#files, indexes, tailMemory: new TailMemory() };
    this.#removals = new DelayedRemovals(routed);
    this.formerLogs = new FormerLogs({ ...routed, removals: this.#removals });
    this.#moves = new LogMoves(
      {
        host: {
          createFutureLog: (log, path, startOffset) => this.#createFutureLog(log, path, startOffset),
          replace: (current, future, destination) => this.#replace(current, future, destination),
          removeLater: (path, delayMs) => this.#removals.remove(path, delayMs),
        },
        bytesPerSecond: options.moveBytesPerSecond ?? (() => undefined),
      },
      routed,
    );
  }

  /**
   * The metadata log never queues behind a change to another log, because on a full disk its records are what deletes
   * topics and shortens retention. If one of its own changes fails, the next append or flush reports that to the
   * quorum.
   */
  #metadataFiles(dependencies: LogManagerDependencies): DirectoryFiles | undefined {
    const { fileThreads, fileSystem, clock, startWriteThread } = dependencies;
    const { metadataDirectory: path, writerThread } = this.#options;
    if (path === undefined || fileThreads === undefined || writerThread === 'never') return undefined;
    if (startWriteThread === undefined) return undefined;
    const host = this.#directories.find((directory) => directory.path === path);
    const files = new DirectoryFiles(
      {
        path,
        subdirectory: host && METADATA_LOG,
        wantsThreads: () => this.#stopTasks !== undefined && (host?.writer.isActive ?? true),
        isDiskFull: () => host?.reserve.isFull === true,
        onActivity: () => this.#metadataWriter?.watch(),
        onTransientError: (error) => {
          if (isFullDisk(error)) host?.reserve.noteFull();
        },
        onFailure: (error) => host?.fail(error, 'write the metadata log'),
      },
      { fileThreads, fileSystem, clock },
    );
    if (host !== undefined) host.metadataFiles = files;
    const onHang = (error: Error): void => {
      files.stop(error);
      this.#metadataWriter?.stop();
    };
    this.#metadataWriter = new DirectoryWriter({ path, mode: 'always', isAlone: false, files, onHang }, dependencies);
    return files;
  }

  /** For everything that uses files in the log directories or the metadata directory. */
  get fileSystem(): FileSystem {
    return this.#fileSystem;
  }

  get onlineDirectories(): string[] {
    return this.#directories.filter(({ online }) => online).map(({ path }) => path);
  }

  get waitingTails(): Pick<WaitingTails, 'pausedLogs' | 'names'> {
    return this.#waitingTails;
  }

  get hasStalledDirectory(): boolean {
    return this.#directories.some(({ writer }) => writer.isStalled);
  }

  /** The cluster that the directories belong to. Known after `assignIdentity`. */
  get clusterId(): string {
    assert(this.#clusterId !== undefined, 'the cluster id is known once the log directories are open');
    return this.#clusterId;
  }

  /** Broker epoch of the last shutdown if it was clean in every directory, otherwise -1 (KIP-966). */
  get previousBrokerEpoch(): number {
    const epochs = new Set(this.#directories.map((directory) => directory.previousBrokerEpoch));
    const [epoch = NO_BROKER_EPOCH] = epochs;
    return epochs.size === 1 ? epoch : NO_BROKER_EPOCH;
  }

  /**
   * Call before the broker registers. `last` is its last registration. Returns the epoch of its last clean shutdown, or
   * -1.
   */
  beginIncarnation(incarnationId: Uuid, last: LastRegistration | undefined): number {
    const dependencies = { fileSystem: this.#fileSystem, logger: this.#logger, newId: () => newUuid(this.#random) };
    const stored = storedIncarnationIds(this.#directories, this.#fileSystem);
    this.incarnationIds = [...new Set([incarnationId, last?.incarnationId ?? incarnationId, ...stored])];
    const epoch = beginIncarnation({ incarnationId, last }, this.#directories, dependencies);
    // The controller must not learn of an id that a crash could roll back.
    for (const { files } of this.#directories) files?.changes.wait(HANG_MS);
    return epoch;
  }

  /** The newest registration that a directory knows of, or -1. Call after `load`. */
  newestBrokerEpoch(): number {
    return newestBrokerEpoch(this.#directories, this.#fileSystem);
  }

  /** Calls `lock`, `assignIdentity` and `load`. New directories get a new cluster id, unless the options have one. */
  async open(): Promise<void> {
    this.lock();
    const known = this.#directories.find(({ properties }) => properties?.clusterId !== undefined)?.properties;
    this.assignIdentity(this.#options.clusterId ?? known?.clusterId ?? newUuid(this.#random));
    await this.load();
  }

  /**
   * Locks the directories. Call before anything reads or writes in them. A directory with an I/O error goes offline. Throws
   * a SluiceError if another process uses one, or if all are offline.
   */
  lock(): void {
    try {
      this.#claimDirectories();
    } catch (error) {
      this.#abandon();
      throw error;
    }
  }

  /** Writes the identity to new directories. Throws a SluiceError if one belongs to another cluster or node. */
  assignIdentity(clusterId: string): void {
    const { nodeId } = this.#options;
    const online = this.#directories.filter((directory) => directory.online);
    const conflict = directoryConflict(online, { nodeId, clusterId });
    if (conflict !== undefined) {
      this.#abandon();
      throw conflict;
    }
    this.#clusterId = clusterId;
    for (const directory of online) {
      const identity = { clusterId, nodeId, directoryId: directory.properties?.directoryId ?? newUuid(this.#random) };
      this.#guard(directory, 'write meta.properties', () => directory.completeIdentity(identity));
    }
  }

  /** Call before a log can offload local segments to tiered storage. Pass false only if no log here is tiered. */
  setTierMark(isMarked: boolean): void {
    for (const directory of this.#directories.filter(({ online }) => online))
      this.#guard(directory, 'write meta.properties', () =>
        setMark(directory.path, TIER_MARK, isMarked, this.#fileSystem),
      );
  }

  /** Releases the reserve of this log directory, because another module could not write there. */
  noteFull(path: string): void {
    this.#directories.find((directory) => directory.path === path)?.reserve.noteFull();
  }

  /**
   * Loads all logs. Call after `assignIdentity`. Rejects with a SluiceError if all directories are offline or one log is in two.
   */
  async load(): Promise<void> {
    let movesToRestart: readonly InterruptedMove[] = [];
    try {
      const read = this.#readContents();
      await this.#replayJournals(read);
      const allOnline = this.#directories.every((directory) => directory.online);
      const settled = settleInterruptedMoves(
        read,
        { allOnline },
        { fileSystem: this.#fileSystem, logger: this.#logger },
      );
      for (const path of settled.obsoleteCopies) this.#removals.remove(path, 0);
      movesToRestart = settled.movesToRestart;
      const contents = renameDuplicates(
        settled.contents,
        {
          assignedDirectory: this.#options.assignedDirectory ?? (() => undefined),
          newId: () => this.#random.bytes(ID_BYTES).toString('hex'),
        },
        { fileSystem: this.#fileSystem, logger: this.#logger },
      );
      if (this.previousBrokerEpoch !== NO_BROKER_EPOCH) this.#loader.allowLateOpening();
      await inParallel([...contents], { limit: contents.size }, ([directory, content]) =>
        this.#load(directory, content),
      );
      for (const { partition } of movesToRestart) await this.openLate([partition]);
      this.#assertSomeOnline();
      if (this.#loader.isCancelled) throw new SluiceError('START_CANCELLED', 'loading the logs was cancelled');
    } catch (error) {
      if (this.#loader.isCancelled) for (const directory of this.#directories) directory.keepCleanShutdown();
      this.#abandon();
      throw isOutOfDescriptors(error) ? tooManyOpenFiles('load the logs', error) : error;
    }
    this.#stopTasks = startLogTasks(
      {
        directories: this.#directories,
        openerOf: (directory) => this.#loader.openerOf(directory),
        highWatermarkOf: this.#options.highWatermarkOf,
        producerIdExpirationMs: () => this.#options.producerIdExpirationMs,
      },
      this.#options,
      this.#shared,
    );
    this.#startCleaner();
    for (const { partition, destination } of movesToRestart) this.move(partition, destination.path);
  }

  /** Makes a running `load` reject with START_CANCELLED once it has finished the logs that are in progress. */
  cancelLoad(): void {
    this.#loader.cancel();
  }

  #startCleaner(): void {
    const { cleaner, cleaningEngine } = this.#options;
    this.#cleaner = new LogCleaner(
      {
        settings: cleaner ?? (() => defaultCleanerSettings),
        busyShare: this.#options.busyShare,
        awaitsHighWatermarks: this.#options.highWatermarkOf !== undefined,
        engine: cleaningEngine ?? (() => new InlineEngine(this.#shared.budget)),
        // Skip logs whose writes are blocked: their directory is about to be renamed.
        logs: () => [...this.all()].filter((log) => !log.writer?.isStalled && log.handover.blocked === undefined),
        otherReplicas: async (log) => [
          ...(await this.askOtherReplicas(log)),
          { cleanedTo: this.cleanedTo(log), reason: 'the log is moving to another directory' },
        ],
        onCleaned: async (log) => {
          await this.#entries.in('open', log.name)?.directory.checkpointCleaned();
        },
      },
      this.#shared,
    );
    this.#cleaner.start();
  }

  #abandon(): void {
    for (const directory of this.#directories) directory.abandon();
  }

  #claimDirectories(): void {
    for (const directory of this.#directories) {
      this.#guard(directory, 'open the log directory', () => directory.claim());
      if (!directory.online) directory.contentUnknown = true;
    }
    this.#assertSomeOnline();
  }

  /** Runs `run`. An I/O error takes only this directory offline. */
  #guard(directory: LogDirectory, doing: string, run: () => void): void {
    try {
      run();
    } catch (error) {
      if (systemErrorCode(error) === undefined || error instanceof SluiceError) throw error;
      if (isOutOfDescriptors(error)) throw tooManyOpenFiles(`${doing} (${directory.path})`, error);
      directory.fail(error, doing);
    }
  }

  #assertSomeOnline(): void {
    if (this.#directories.some((directory) => directory.online)) return;
    throw noLogDirectory(this.#directories);
  }

  #readContents(): Map<LogDirectory, DirectoryContent> {
    const contents = new Map<LogDirectory, DirectoryContent>();
    const { isInMetadata = () => false } = this.#options;
    for (const directory of this.#directories) {
      if (!directory.online) continue;
      this.#guard(
        directory,
        'read the log directory',
        () => void contents.set(directory, directory.readContent(isInMetadata)),
      );
      if (!directory.online) directory.contentUnknown = true;
    }
    return contents;
  }

  /** Removes the directories from `contents` whose journal cannot be read. */
  async #replayJournals(contents: Map<LogDirectory, DirectoryContent>): Promise<void> {
    await inParallel([...contents.keys()], { limit: contents.size }, async (directory) => {
      await directory.replayJournal();
      if (directory.online) return;
      directory.contentUnknown = true;
      contents.delete(directory);
    });
  }

  #load(directory: LogDirectory, content: DirectoryContent): Promise<void> {
    const { highWatermarks, deleted } = content;
    for (const [name, offset] of highWatermarks) this.#entries.note(name, { highWatermark: offset });
    for (const name of directory.straysAtStart.splice(0)) this.formerLogs.add(`${directory.path}/${name}`);
    // A deleted log may be the only evidence that a future log in an offline directory is complete.
    if (this.#directories.every(({ online }) => online))
      for (const { name } of deleted) this.#removals.remove(`${directory.path}/${name}`, 0);
    return this.#loader.load(directory, content);
  }

  #createLoader(dependencies: LogManagerDependencies): LogLoader {
    const host: LoaderHost = {
      directories: this.#directories,
      logDependencies: (directory) => this.#logDependencies(directory),
      entries: this.#entries,
      failsAlone: (directory, error) => this.#failsAlone(directory, error),
      onOpened: (directory, log) => this.#register(directory, log),
      onUnopenedEnd: (directory, unopened, log) => this.#endUnopened(directory, unopened, log),
    };
    return new LogLoader(this.#options, host, dependencies);
  }

  #endUnopened(directory: LogDirectory, unopened: UnopenedLog, log?: Log): void {
    const { isSuspect, isObsolete } = unopened;
    if (log !== undefined) this.#register(directory, log);
    if (log !== undefined && (isSuspect || log.topicId !== unopened.topicId)) this.#setAsideIfStray(directory, log);
    if (isObsolete) this.delete(unopened);
    for (const listener of this.openListeners) listener(unopened);
  }

  /** A log that exists, but for which `get` returns nothing until `openLate` has opened it. */
  unopened({ topic, partition }: TopicPartition): UnopenedLog | undefined {
    return this.#entries.in('unopened', partitionName(topic, partition))?.log;
  }

  /** Resolves when none of these logs is unopened, or the broker stops. It stays pending while a disk hangs. */
  openLate(partitions: readonly TopicPartition[], purpose: OpenPurpose = 'background'): Promise<unknown> {
    return this.#loader.loadLate(partitions, purpose);
  }

  /** Like `openLate`, but idle logs are only summarized and stay unopened. Default: all logs. */
  checkUnopened(partitions?: readonly TopicPartition[]): Promise<unknown> {
    return partitions === undefined ? this.#loader.checkAll() : this.#loader.loadLate(partitions, 'check');
  }

  /** Reads an unopened log, and leaves it unopened. Undefined if it is not unopened anymore. */
  async peek<Result>(unopened: UnopenedLog, read: (log: Log) => Promise<Result>): Promise<Result | undefined> {
    const directory = this.#entries.in('unopened', partitionName(unopened.topic, unopened.partition))?.directory;
    return directory && this.#loader.openerOf(directory).peek(unopened, read);
  }

  #failsAlone(directory: LogDirectory, error: unknown): boolean {
    return directory.survives(error) && this.#options.canFailAlone?.() !== false;
  }

  #noteOffline(name: string, error: unknown): void {
    const isKnown = this.#entries.all.get(name)?.failure !== undefined;
    this.#entries.note(name, { failure: error });
    if (!isKnown) this.#options.onLogFailure?.();
  }

  get offlineLogs(): ReadonlyMap<string, unknown> {
    const failures = new Map<string, unknown>();
    for (const [name, { failure }] of this.#entries.all) if (failure !== undefined) failures.set(name, failure);
    return failures;
  }

  hasFailed({ topic, partition }: TopicPartition): boolean {
    return this.#entries.all.get(partitionName(topic, partition))?.failure !== undefined;
  }

  /** Restrictions that the file systems place on topic names. Known after `assignIdentity`. */
  nameRules(): { readonly ignoresCase: boolean; readonly reservesDeviceNames: boolean } {
    return {
      ignoresCase: this.#directories.some((each) => each.ignoresCase),
      reservesDeviceNames: this.#reservesDeviceNames,
    };
  }

  /**
   * Renames the directories of logs that belong to no partition of this broker. Call this only when the metadata is at
   * least as new as that of the previous run, or logs of new topics would be renamed. Deletes the logs whose removal is
   * recorded in the metadata.
   */
  setAsideStrays(isRemoved: (log: Log) => boolean = () => false): void {
    this.#isRemoved = isRemoved;
    for (const log of [...this.all()]) this.#setAsideIfStray(this.#entries.in('open', log.name)!.directory, log);
    for (const directory of this.#directories) {
      for (const unopened of directory.unopened.values()) {
        if (this.#options.isStray?.(unopened) !== true) continue;
        unopened.isSuspect = true;
        void this.#loader.openerOf(directory).open(unopened);
      }
    }
  }

  #setAsideIfStray(directory: LogDirectory, log: Log): void {
    if (this.#isRemoved === undefined || this.#options.isStray?.(log) !== true) return;
    if (this.#isRemoved(log)) {
      this.#rename(directory, log, 'deleted');
      return;
    }
    this.#logger.warn('Renaming a log that belongs to no topic on this broker', {
      directory: `${directory.path}/${log.name}*-stray`,
      topicId: log.topicId,
      remedy:
        'This is expected if the topic was deleted or the replica was moved. If not, see sluice log restore-strays.',
    });
    this.#rename(directory, log, 'stray');
  }

  #logDependencies(directory: LogDirectory | undefined): LogDependencies {
    return {
      ...this.#shared,
      diskSpace: directory?.reserve,
      writer: directory?.writer,
      fsyncWaits: directory?.fsyncWaits,
      parentNames: directory?.names,
      waitingTails: this.#waitingTails,
    };
  }

  #register(directory: LogDirectory, log: Log): void {
    log.hosting.listeners.onFailure = (error) => {
      if (this.#failsAlone(directory, error)) this.#noteOffline(log.name, error);
      else directory.fail(error, `use ${log.name}`);
    };
    log.hosting.listeners.writeHighWatermark = () => this.#checkpointHighWatermarks(directory);
    this.#entries.enter(log.name, { kind: 'open', directory, log });
  }

  /** The log of a partition, or undefined if there is none or it is unopened. The log may be offline. */
  get({ topic, partition }: TopicPartition): Log | undefined {
    return this.#entries.in('open', partitionName(topic, partition))?.log;
  }

  get files(): OpenFiles {
    return this.#files;
  }

  /** Without the unopened logs. */
  *all(): Iterable<Log> {
    for (const { state } of this.#entries.all.values()) if (state.kind === 'open') yield state.log;
  }

  /** Path of the log directory that has a partition's log. */
  directoryOf({ topic, partition }: TopicPartition): string | undefined {
    const name = partitionName(topic, partition);
    return (this.#entries.in('open', name)?.directory ?? this.#entries.in('unopened', name)?.directory)?.path;
  }

  /** The high watermark that was in replication-offset-checkpoint at startup. */
  checkpointedHighWatermark({ topic, partition }: TopicPartition): Offset | undefined {
    return this.#entries.all.get(partitionName(topic, partition))?.highWatermark;
  }

  /** Whether this partition has no log, not even in a directory whose content is unknown. */
  isAbsent(id: TopicPartition): boolean {
    const name = partitionName(id.topic, id.partition);
    const isUnknown = this.#directories.some(({ contentUnknown, unloaded }) => contentUnknown || unloaded.has(name));
    return !isUnknown && this.directoryOf(id) === undefined;
  }

  /**
   * Returns the log of a partition. If there is none, creates it in the directory with the fewest logs. Renames a log
   * of a deleted topic with the same name. `isNew` means that the partition was just assigned to this broker. Otherwise
   * its log may be in an offline directory, and then none is created. Throws SluiceError STORAGE_FAILED.
   */
  getOrCreate(id: TopicPartition, topicId: Uuid, config: LogConfig, { isNew = false }: { isNew?: boolean } = {}): Log {
    const name = partitionName(id.topic, id.partition);
    assert(this.#entries.in('unopened', name) === undefined, 'no log is created in the place of an unopened one');
    const known = this.#entries.in('open', name);
    if (known !== undefined) {
      if (known.log.topicId === undefined) known.log.setTopicId(topicId);
      if (known.log.topicId === topicId) return known.log;
      this.#logger.warn('Renaming the log of a deleted topic with the same name', {
        name,
        topicId: known.log.topicId,
      });
      this.#rename(known.directory, known.log, 'stray');
    }
    if (!isNew && this.#directories.some((directory) => directory.contentUnknown)) {
      throw storageFailed(`${name} may be in a log directory that is offline`);
    }
    this.#entries.in('leftover', name)?.retryRename();
    // A new log must not replace one that is still on disk.
    if (this.#entries.in('leftover', name)) throw storageFailed(`an earlier log of ${name} cannot be renamed`);
    if (this.#directories.some(({ unloaded }) => unloaded.has(name))) {
      const failure = this.#entries.all.get(name)?.failure;
      const cause = failure ?? 'its log directory is offline';
      throw storageFailed(`the log ${name} could not be loaded: ${messageOf(cause)}`, failure);
    }
    const preferred = this.#entries.all.get(name)?.preferred;
    const directory = preferred?.online === true ? preferred : this.#emptiest(isNew);
    try {
      const { producerIdExpirationMs } = this.#options;
      const { topic, partition } = id;
      const other = directory.logInPlaceOf(id);
      if (other !== undefined) throw sameNameOnDisk(topic, other.topic, directory.path);
      const newId = (): string => this.#random.bytes(ID_BYTES).toString('hex');
      for (const each of this.#directories)
        each.setAsideForeignFolder(name, { getsLog: each === directory, id: newId });
      const log = createLog(
        { directory: `${directory.path}/${name}`, topic, partition, topicId, config, producerIdExpirationMs },
        this.#logDependencies(directory),
      );
      this.#entries.note(name, { highWatermark: undefined, preferred: undefined, failure: undefined });
      this.#register(directory, log);
      // After a crash, the checkpoint entry of an earlier log with this name would mark uncommitted records as
      // committed.
      for (const each of this.#directories)
        if (each.loaded && each.mayList(HIGH_WATERMARK_FILE, log)) void this.#checkpointHighWatermarks(each);
      if (directory.mayList(START_OFFSET_FILE, log)) log.hosting.replaceEarlierStart();
      return log;
    } catch (error) {
      if (directory.survives(error)) this.#noteOffline(name, error);
      else directory.noteError(error, `create the log ${name}`);
      throw storageFailed(`the log ${name} cannot be created`, error);
    }
  }

  #checkpointHighWatermarks(directory: LogDirectory): Promise<boolean> {
    return directory.checkpointHighWatermarks(this.#options.highWatermarkOf ?? ((log) => log.highWatermark));
  }

  #emptiest(isNew: boolean): LogDirectory {
    const cordoned = new Set(this.#options.cordonedDirectories?.());
    // If a missing directory is mounted again, it replaces the new directory at that path and hides the logs in it.
    const substitutes = this.#directories.filter((directory) => directory.isNew || directory.logCount === 0);
    if (isNew && substitutes.length > 0 && this.#options.awaitsDirectory?.() === true) {
      for (const { path } of substitutes) cordoned.add(path);
    }
    const responding = this.#directories.filter(({ writer }) => !writer.isStalled);
    // If all directories are cordoned, a partition that was assigned to this broker still needs one.
    const best =
      emptiest(responding.filter(({ path }) => !cordoned.has(path))) ??
      emptiest(responding) ??
      emptiest(this.#directories);
    if (best === undefined) throw storageFailed('every log directory is offline');
    return best;
  }

  /**
   * Deletes a partition's log. Its files are removed after file.delete.delay.ms, and in-flight responses that read from
   * them still complete. Returns false if there is none.
   */
  delete({ topic, partition }: TopicPartition): boolean {
    const name = partitionName(topic, partition);
    if (this.#deleteUnopened(name)) return true;
    const known = this.#entries.in('open', name);
    this.#entries.note(name, { failure: undefined });
    if (known !== undefined) this.#rename(known.directory, known.log, 'deleted');
    for (const directory of this.#directories) {
      if (!directory.unloaded.delete(name)) continue;
      // Its topic id was never read, so it may have the records of another topic.
      const to = this.#renamedPath(directory, { topic, partition }, 'stray');
      this.#entries.note(name, { highWatermark: undefined });
      this.#freeName(directory, { name, from: `${directory.path}/${name}`, to }, () => directory.updateCheckpoints());
    }
    return known !== undefined;
  }

  /**
   * Renames an open log that differs from its leader's from `offset` on, and returns its path as one of the `formerLogs`. The
   * partition's next log is created in the same log directory, or in the one to which the log was moving.
   */
  setAside({ topic, partition }: TopicPartition, offset: Offset): string {
    const name = partitionName(topic, partition);
    const known = this.#entries.in('open', name);
    assert(known !== undefined, 'only an open log is set aside');
    this.#entries.note(name, { preferred: this.#moves.destinationOf(name) ?? known.directory });
    this.#rename(known.directory, known.log, 'stray', formerLogId(known.log, offset, this.#random));
    return known.log.directory;
  }

  /** Returns false if there is none. */
  #deleteUnopened(name: string): boolean {
    const state = this.#entries.in('unopened', name);
    if (state === undefined) return false;
    const { directory, log: unopened } = state;
    const opener = this.#loader.openerOf(directory);
    // Until it is checked, it may have the records of another topic.
    if (unopened.summary === undefined || opener.isLoading(unopened)) {
      unopened.isObsolete = true;
      void opener.open(unopened);
      return true;
    }
    this.#entries.enter(name, ABSENT, { highWatermark: undefined });
    const to = this.#renamedPath(directory, unopened, 'deleted');
    this.#freeName(directory, { name, from: `${directory.path}/${name}`, to }, () => {
      this.#removals.remove(to, unopened.config.fileDeleteDelayMs);
      directory.updateCheckpoints();
    });
    return true;
  }

  #rename(directory: LogDirectory, log: Log, kind: 'deleted' | 'stray', id?: string): void {
    const { name } = log;
    this.#moves.cancel(name);
    this.#entries.enter(name, ABSENT, { highWatermark: undefined, failure: undefined });
    const unsaved = kind === 'deleted' ? log.tails.beforeDeletion(() => !this.#removals.isStopped) : undefined;
    const path = unsaved?.path ?? this.#renamedPath(directory, log, kind, id);
    const from = log.directory;
    try {
      if (kind === 'stray') log.hosting.prepareSetAside();
      if (kind === 'stray') directory.storeStartOffsetIn(log);
    } catch (error) {
      directory.notePartitionError(error, `prepare ${name} to be set aside`);
    }
    log.hosting.noteRenamed(path);
    log.abandon();
    this.#freeName(directory, { name, from, to: path }, () => {
      if (unsaved !== undefined) void unsaved.saveAndRemove();
      else if (kind === 'deleted') this.#removals.remove(path, log.config.fileDeleteDelayMs);
      else this.formerLogs.add(path);
      directory.updateCheckpointsOf(log);
    });
  }

  #renamedPath(
    directory: LogDirectory,
    partition: TopicPartition,
    kind: 'deleted' | 'stray',
    id = this.#random.bytes(ID_BYTES).toString('hex'),
  ): string {
    return `${directory.path}/${renamedDirectoryName(partition, { kind, id })}`;
  }

  /**
   * If the rename fails, as on Windows while another process has a file open, it is retried when the name is needed.
   */
  #freeName(
    directory: LogDirectory,
    move: Readonly<Record<'name' | 'from' | 'to', string>>,
    onRenamed: () => void,
  ): void {
    const { name, from, to } = move;
    if (this.#entries.in('leftover', name)) this.#entries.enter(name, ABSENT);
    try {
      this.#fileSystem.rename(from, to);
    } catch (error) {
      directory.notePartitionError(error, `rename ${from}`);
      if (!directory.online) return;
      if (systemErrorCode(error) !== 'ENOENT') {
        this.#entries.enter(name, { kind: 'leftover', retryRename: () => this.#freeName(directory, move, onRenamed) });
        return;
      }
    }
    onRenamed();
  }

  /**
   * Moves a partition's log to another log directory while it is used, for AlterReplicaLogDirs. If the partition has no
   * log yet, returns REPLICA_NOT_AVAILABLE and creates the log in that directory later. Open an unopened log first.
   */
  move(id: TopicPartition, path: string): ErrorCode {
    const destination = this.#directories.find((directory) => directory.path === path);
    if (destination === undefined) return ErrorCode.LOG_DIR_NOT_FOUND;
    if (!destination.online) return ErrorCode.KAFKA_STORAGE_ERROR;
    const name = partitionName(id.topic, id.partition);
    if (this.#entries.in('unopened', name) !== undefined) return ErrorCode.KAFKA_STORAGE_ERROR;
    const known = this.#entries.in('open', name);
    if (known === undefined) {
      this.#entries.note(name, { preferred: destination });
      return ErrorCode.REPLICA_NOT_AVAILABLE;
    }
    const { log, directory } = known;
    // If the topic name is too long, the name of the copy's directory would not identify it.
    if (log.failure !== undefined || isNameShortened(log) || destination.logInPlaceOf(log) !== undefined)
      return ErrorCode.KAFKA_STORAGE_ERROR;
    if (directory === destination) {
      this.#moves.cancel(name);
      return ErrorCode.NONE;
    }
    if (this.#moves.destinationOf(name) === destination) return ErrorCode.NONE;
    try {
      this.#moves.begin(log, directory, destination);
    } catch (error) {
      if (systemErrorCode(error) === undefined) throw error;
      destination.notePartitionError(error, `move ${name} to this directory`);
      return ErrorCode.KAFKA_STORAGE_ERROR;
    }
    return ErrorCode.NONE;
  }

  #createFutureLog(log: Log, directory: string, startOffset: Offset): Log {
    const { topic, partition, topicId, config } = log;
    const { cleanedTo } = log.hosting;
    const { producerIdExpirationMs } = this.#options;
    const options = { directory, topic, partition, topicId, config, producerIdExpirationMs, startOffset, cleanedTo };
    const destination = this.#directories.find(({ path }) => directory.startsWith(`${path}/`));
    return createLog(options, this.#logDependencies(destination));
  }

  #replace(current: Log, future: Log, destination: LogDirectory): void {
    const source = this.#entries.in('open', current.name)!.directory;
    current.hosting.listeners.onFailure = undefined;
    this.#register(destination, future);
    for (const directory of [source, destination]) directory.updateCheckpointsOf(future);
    this.#options.onMoved?.(future);
  }

  directories(): LogDirectoryState[] {
    return this.#directories.map((directory) => ({
      path: directory.path,
      id: directory.id,
      formerIds: directory.properties?.formerIds,
      online: directory.online,
      failure: directory.failure,
      isFull: directory.reserve.isFull,
      isStalled: directory.writer.isStalled,
      logs: [...directory.logs.values()],
      unopened: directory.unopened,
      futures: this.#moves.into(directory),
    }));
  }

  /** By the path of each online directory. */
  fsyncWaits(): (readonly [string, Readonly<Omit<FsyncWaits, 'record'>>])[] {
    return this.#directories.filter(({ online }) => online).map(({ path, fsyncWaits }) => [path, fsyncWaits]);
  }

  /** The offset below which both the partition's log and its future log, if it is being moved, are compacted. */
  cleanedTo(partition: TopicPartition): Offset {
    const log = this.get(partition);
    if (log === undefined) return 0;
    const future = this.#moves.futureOf(log.name) ?? log;
    return Math.min(log.compaction.firstDirtyOffset, future.compaction.firstDirtyOffset);
  }

  /** Undefined until the logs are loaded. */
  get cleaner(): Readonly<Omit<LogCleaner, 'start' | 'close' | 'cleanAll'>> | undefined {
    return this.#cleaner;
  }

  /** Size and free space of a log directory's volume. Rejects with the I/O error. */
  volume(path: string): Promise<{ totalBytes: number; usableBytes: number }> {
    return this.#fileSystem.volume(path);
  }

  /** The size of the stray logs in a log directory. Rejects with the I/O error. */
  strayBytes(path: string): Promise<number> {
    return strayBytes(path, this.#fileSystem, this.#shared.budget);
  }

  /**
   * Makes everything durable and records a clean shutdown, so that the next startup need not check the logs. Never
   * rejects.
   */
  async close({ brokerEpoch = NO_BROKER_EPOCH }: { brokerEpoch?: number } = {}): Promise<void> {
    this.#stopTasks?.();
    for (const { writer } of this.#directories) writer.beginClose();
    this.#metadataWriter?.beginClose();
    await Promise.all([this.#cleaner?.close(), this.#loader.close()]);
    await this.#moves.stop();
    this.#removals.stop();
    await Promise.all(this.#directories.map((directory) => this.#closeDirectory(directory, brokerEpoch)));
    await this.#metadataWriter?.drain();
    this.#metadataWriter?.stop();
    this.#entries.forgetOpen();
  }

  async #closeDirectory(directory: LogDirectory, brokerEpoch: number): Promise<void> {
    for (const log of directory.logs.values()) log.writes.start();
    const journalStopped = directory.journal.files.stop();
    await directory.writer.drain();
    const logs = [...directory.logs.values()];
    if (!directory.online || !directory.loaded) {
      // If startup was cancelled, the checkpoints on disk list logs that were not loaded, so do not overwrite them.
      directory.abandon();
      return;
    }
    await journalStopped;
    await this.#checkpointHighWatermarks(directory);
    await directory.syncInBulk({ closing: true });
    let clean = directory.loaded && directory.online && !directory.isSuspect;
    await inParallel(logs, { limit: CLOSES_PER_DIRECTORY }, async (log) => {
      try {
        await log.close();
      } catch (error) {
        clean = false;
        this.#logger.warn('Closing a log failed', {
          log: log.directory,
          error: messageOf(error),
          remedy: ownerRemedy(error),
        });
      }
    });
    if (directory.online && !(await directory.journal.files.deleteUnneeded())) clean = false;
    await directory.checkpointAborts();
    await directory.checkpointRecoveryPoints();
    await directory.checkpointStartOffsets();
    // A broker that stops before it registers has changed nothing since its last clean shutdown.
    const epoch = brokerEpoch === NO_BROKER_EPOCH ? directory.previousBrokerEpoch : brokerEpoch;
    if (clean && directory.online) directory.markClean(epoch);
    await directory.writer.drain();
    directory.release();
  }
}
