/**
 * One directory of `log.dirs`: its lock, identity, checkpoints, journal and logs. A disk error takes this directory and all its
 * logs offline, but no other directory. `LogManager` decides which directory a partition uses.
 */

import { assert } from '../../../common/base/assert.ts';
import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { DirectoryLock, FileSystem, Volume } from '../../../common/base/files/file-system.ts';
import type { LogFields, Logger } from '../../../common/base/logging/logger.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { type Offset, partitionName, type TopicPartition } from '../../../common/base/units.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import type { FileThreads } from '../../system/file-threads/file-call.ts';
import { makeDurableDirectory } from '../../system/files/durable-directory.ts';
import { ownerRemedy } from '../../system/files/foreign-owner.ts';
import type { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import {
  encodeOffsetLines,
  encodeOffsets,
  type OffsetLines,
  type PartitionOffset,
  readOffsets,
} from '../base/checkpoint-file.ts';
import { CLEAN_SHUTDOWN_FILE, NO_BROKER_EPOCH, takeCleanShutdown, writeCleanShutdown } from '../base/clean-shutdown.ts';
import { lacksKafkaFiles, setAsideFolderName } from '../base/foreign-folders.ts';
import {
  ABORTS_FILE,
  CACHE_DIRECTORY,
  CLEANER_FILE,
  HIGH_WATERMARK_FILE,
  isNestedBrokerDirectory,
  parsePartitionDirectory,
  RECOVERY_POINT_FILE,
  START_OFFSET_FILE,
} from '../base/log-files.ts';
import {
  type DirectoryIdentity,
  META_PROPERTIES_FILE,
  type MetaProperties,
  readMetaProperties,
  writeMetaProperties,
} from '../base/meta-properties.ts';
import { concernsOnePartition } from '../base/storage-errors.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import { DirectoryFiles } from '../files/directory-files.ts';
import { DirectoryNames } from '../files/directory-names.ts';
import { DirectoryWriter, type DirectoryWriterDependencies, type WriterThreadMode } from '../files/directory-writer.ts';
import { DiskReserve } from '../files/disk-reserve.ts';
import { isFullDisk } from '../files/disk-space.ts';
import { FsyncWaits } from '../files/fsync-waits.ts';
import { routeFiles } from '../files/route-files.ts';
import { Journal } from '../journal/journal.ts';
import { DEFAULT_JOURNAL_LIMITS, type JournalLimits } from '../journal/journal-files.ts';
import { partitionsWithEntries } from '../journal/read-journal.ts';
import { replayJournal } from '../journal/replay-journal.ts';
import { SAVING_ID_PREFIX } from '../log/dropped-tail.ts';
import type { Log } from '../log/log.ts';
import type { StorageDependencies } from '../log/log-context.ts';
import { makeDurable } from '../recovery/open-log.ts';
import { MIN_LOGS_IN_BULK, syncInBulk } from './sync-in-bulk.ts';
import type { UnopenedLog } from './unopened-log.ts';

type OffsetsOf = (log: Log) => Offset | readonly Offset[] | undefined;

/** What a directory contains at startup. The maps are checkpoints, by partition name. */
export interface DirectoryContent {
  readonly recoveryPoints: ReadonlyMap<string, Offset>;
  readonly startOffsets: ReadonlyMap<string, Offset>;
  readonly highWatermarks: ReadonlyMap<string, Offset>;
  readonly cleanedTo: ReadonlyMap<string, Offset>;
  readonly abortMarkers: ReadonlyMap<string, readonly Offset[]>;
  /** Directories of partitions. */
  readonly live: readonly { readonly name: string; readonly partition: TopicPartition }[];
  /** Directories of deleted partitions that the last process had not removed yet. */
  readonly deleted: readonly { readonly name: string; readonly id: string | undefined }[];
  /** Copies of logs that were being moved here from another directory. */
  readonly futures: readonly { readonly name: string; readonly id: string; readonly partition: TopicPartition }[];
}

const MAX_FORMER_IDS = 32;
const MAX_LOGGED_NAMES = 20;
export const METADATA_LOG = '__cluster_metadata-0';

export class LogDirectory {
  readonly path: string;
  readonly #logs = new Map<string, Log>();
  /** The logs whose offsets or config have changed. `BackgroundFlush` removes those for which it has nothing to do. */
  readonly changedLogs = new Set<Log>();
  #hasNewHighWatermarks = true;
  /** Future logs whose move is about to complete. They are included in the checkpoints. */
  readonly futureLogs = new Set<Log>();
  /** Logs that could not be loaded here, and keep their checkpoint entries. Another directory may have one of the same name. */
  readonly unloaded = new Map<string, TopicPartition>();
  readonly #unopened = new Map<string, UnopenedLog>();
  /** The encoded checkpoint entries of the unopened logs, keyed by file name. */
  readonly #unopenedLines = new Map<string, OffsetLines>();
  /** The checkpoints at startup, by file name. */
  readonly #offsetsAtStart = new Map<string, ReadonlyMap<string, Offset>>();
  /** The names of the stray logs that startup found. */
  readonly straysAtStart: string[] = [];
  /** The files of the metadata log, if it is in this directory. */
  metadataFiles: DirectoryFiles | undefined;
  properties: MetaProperties | undefined;
  /** Why the directory is offline. */
  failure: Error | undefined;
  /** The directory failed before its logs were listed, so it may hold a log of any partition. */
  contentUnknown = false;
  /** It had no `meta.properties` at startup, so nothing was ever stored in it. */
  isNew = false;
  wasCleanShutdown = false;
  previousBrokerEpoch = NO_BROKER_EPOCH;
  /** A write to this volume failed and may have belonged to a log, so the next startup must recover the logs. */
  isSuspect = false;
  /** Whether all logs were loaded. A clean shutdown may be recorded only if they were. */
  loaded = false;
  readonly #fileSystem: FileSystem;
  readonly #budget: TurnBudget;
  readonly #minLogsInBulk: number;
  readonly #logger: Logger;
  readonly #onFailure: (directory: LogDirectory, error: Error) => void;
  /**
   * The last write of each checkpoint file. `content` is set once the write is durable or queued as a pending change.
   */
  readonly #written = new Map<string, { content?: Buffer }>();
  /** Keyed by file name: the write that has not begun yet, and the last one that was requested. */
  readonly #waiting = new Map<string, Promise<boolean>>();
  readonly #running = new Map<string, Promise<boolean>>();
  readonly reserve: DiskReserve;
  readonly writer: DirectoryWriter;
  readonly names: DirectoryNames;
  readonly journal: Journal;
  readonly fsyncWaits = new FsyncWaits();
  /** The I/O errors of the logs whose records startup could not restore from the journal, by partition name. */
  replayFailures: ReadonlyMap<string, unknown> = new Map();
  /** Undefined if there are no file threads. */
  readonly files: DirectoryFiles | undefined;
  /** The names of the copies of dropped tails that a crash has interrupted. */
  readonly #interruptedSaves: string[] = [];
  /** The folders of other programs that startup found, and whose names look like those of partitions. */
  readonly #foreignFolders = new Set<string>();
  #hasAborts = false;
  #lock: DirectoryLock | undefined;
  #volume: Volume | undefined;

  constructor(
    options: {
      readonly path: string;
      readonly minLogsInBulk?: number;
      readonly journalLimits?: JournalLimits | undefined;
      readonly writerThread: WriterThreadMode;
      /** The broker has no other log directory. */
      readonly isAlone: boolean;
      readonly onFailure: (directory: LogDirectory, error: Error) => void;
      /** Returns the future log that a move is creating for a partition in this directory. */
      readonly futureLogOf: (directory: LogDirectory, name: string) => Log | undefined;
    },
    dependencies: StorageDependencies & DirectoryWriterDependencies & { readonly fileThreads?: FileThreads },
  ) {
    this.path = options.path;
    this.#minLogsInBulk = options.minLogsInBulk ?? MIN_LOGS_IN_BULK;
    this.#onFailure = options.onFailure;
    this.#budget = dependencies.budget;
    this.#logger = dependencies.logger.with({ directory: options.path });
    const { path, writerThread: mode, isAlone } = options;
    const { fileThreads } = dependencies;
    const files =
      fileThreads &&
      new DirectoryFiles(
        {
          path,
          // No clients are served during startup, which is faster without threads.
          wantsThreads: () => this.loaded && this.writer.isActive,
          isDiskFull: () => this.reserve.isFull,
          onActivity: () => this.writer.watch(),
          onTransientError: (error) => {
            if (isFullDisk(error)) this.reserve.noteFull();
          },
          onFailure: (error) => this.#giveUp(error),
          partitions: {
            survives: (error, name) => name !== METADATA_LOG && this.survives(error),
            onFailure: (error, name) => this.#giveUpPartition(error, name, options.futureLogOf(this, name)),
          },
        },
        { ...dependencies, fileThreads },
      );
    this.files = files;
    this.#fileSystem = routeFiles(files === undefined ? [] : [files], dependencies.fileSystem);
    this.writer = new DirectoryWriter(
      { path, mode, isAlone, files, onHang: (error) => this.#giveUp(error) },
      { ...dependencies, logger: this.#logger },
    );
    this.reserve = new DiskReserve(path, {
      ...dependencies,
      logger: this.#logger,
      writer: this.writer,
      files,
      offlineCount: () => this.unloaded.size,
    });
    this.names = new DirectoryNames(path, this.#fileSystem);
    this.journal = new Journal(path, options.journalLimits ?? DEFAULT_JOURNAL_LIMITS, {
      ...dependencies,
      fileSystem: this.#fileSystem,
      logger: this.#logger,
      space: this.reserve,
      names: this.names,
      slots: this.writer.flushSlots,
    });
  }

  get online(): boolean {
    return this.failure === undefined;
  }

  /** Keyed by partition name. */
  get logs(): ReadonlyMap<string, Log> {
    return this.#logs;
  }

  addLog(log: Log): void {
    this.#logs.set(log.name, log);
    log.hosting.journal.attach(this.journal);
    const { listeners } = log.hosting;
    listeners.onTruncated = () => {
      const written = this.checkpointRecoveryPoints();
      if (log.hosting.cleanedTo !== undefined) void this.checkpointCleaned();
      return written;
    };
    listeners.writeRecoveryPointNow = () => this.#writeNow(RECOVERY_POINT_FILE, ({ recoveryPoint }) => recoveryPoint);
    listeners.writeStartOffsetNow = () => this.#writeNow(START_OFFSET_FILE, startOffsetToWrite);
    listeners.writeStartOffset = () => this.checkpointStartOffsets();
    const noteChange = (): void => {
      this.changedLogs.add(log);
      this.#hasNewHighWatermarks = true;
    };
    log.hosting.onChange(noteChange);
    if (this.#interruptedSaves.length > 0) log.tails.settleInterrupted(this.#interruptedSaves);
    noteChange();
  }

  removeLog(log: Log): void {
    this.#logs.delete(log.name);
    log.hosting.journal.detach();
    log.hosting.onChange(undefined);
    this.changedLogs.delete(log);
    this.#hasNewHighWatermarks = true;
  }

  /** Keyed by partition name. They keep their entries in the checkpoints. */
  get unopened(): ReadonlyMap<string, UnopenedLog> {
    return this.#unopened;
  }

  addUnopened(name: string, log: UnopenedLog): void {
    this.#unopened.set(name, log);
    if (this.#unopenedLines.size > 0) this.#unopenedLines.clear();
  }

  removeUnopened(name: string): void {
    this.#unopened.delete(name);
    this.#hasNewHighWatermarks = true;
    this.#unopenedLines.clear();
  }

  get logCount(): number {
    return this.logs.size + this.#unopened.size;
  }

  /** The id with which the broker registers this directory. */
  get id(): Uuid | undefined {
    return this.properties?.replicaDirectoryId ?? this.properties?.directoryId;
  }

  /** Locks the directory and reads its identity. Throws SluiceError DIRECTORY_LOCKED, or the I/O error. */
  claim(): void {
    makeDurableDirectory(this.path, this.#fileSystem);
    this.#lock = this.#fileSystem.lock(this.path);
    this.reserve.begin();
    this.#volume = this.#fileSystem.openVolume(this.path);
    this.properties = readMetaProperties(this.path, this.#fileSystem);
    this.isNew = this.properties === undefined;
  }

  /**
   * This depends on the volume, not on the OS: a container may mount a macOS directory. Valid once `meta.properties`
   * exists.
   */
  get ignoresCase(): boolean {
    return this.online && this.#fileSystem.exists(`${this.path}/${META_PROPERTIES_FILE.toUpperCase()}`);
  }

  /** The log of another topic whose directory name collides with this partition's on a case-insensitive volume. */
  logInPlaceOf({ topic, partition }: TopicPartition): TopicPartition | undefined {
    if (!this.ignoresCase) return undefined;
    const folded = topic.toLowerCase();
    return [...this.logs.values(), ...this.#unopened.values()].find(
      (log) => log.partition === partition && log.topic !== topic && log.topic.toLowerCase() === folded,
    );
  }

  /** Writes the identity if a part of it is missing. */
  completeIdentity(identity: DirectoryIdentity): void {
    const known = this.properties;
    if (known?.directoryId !== undefined && known.clusterId !== undefined && known.nodeId !== undefined) return;
    writeMetaProperties(this.path, identity, this.#fileSystem);
    this.properties = identity;
  }

  /**
   * Gives an outdated copy, such as a restored backup, a new id, so that its replicas do not count as complete. If the
   * directory holds the metadata log, `directory.id` is kept, because it also identifies a voter.
   */
  replaceId(id: Uuid): void {
    const { clusterId, nodeId, directoryId } = this.properties ?? {};
    if (clusterId === undefined || nodeId === undefined || directoryId === undefined) return;
    const formerIds = [this.id!, ...(this.properties?.formerIds ?? [])].slice(0, MAX_FORMER_IDS);
    const identity = this.#fileSystem.exists(`${this.path}/${METADATA_LOG}`)
      ? { clusterId, nodeId, directoryId, replicaDirectoryId: id, formerIds }
      : { clusterId, nodeId, directoryId: id, formerIds };
    writeMetaProperties(this.path, identity, this.#fileSystem);
    this.properties = identity;
  }

  /** Removes the clean-shutdown marker and lists the directory. `isInMetadata` tells whether this broker has a partition. Throws the I/O error. */
  readContent(isInMetadata: (partition: TopicPartition) => boolean): DirectoryContent {
    if (this.#fileSystem.exists(`${this.path}/${CLEAN_SHUTDOWN_FILE}`)) this.#warnOfOutdatedJournal();
    const brokerEpoch = takeCleanShutdown(this.path, this.#fileSystem);
    this.wasCleanShutdown = brokerEpoch !== undefined;
    this.previousBrokerEpoch = brokerEpoch ?? NO_BROKER_EPOCH;
    const live: { name: string; partition: TopicPartition }[] = [];
    const deleted: { name: string; id: string | undefined }[] = [];
    const deletedNames = new Set<string>();
    const futures: { name: string; id: string; partition: TopicPartition }[] = [];
    for (const entry of this.#fileSystem.list(this.path)) {
      if (!entry.directory) continue;
      if (entry.name === CACHE_DIRECTORY || isNestedBrokerDirectory(entry.name)) continue;
      const parsed = parsePartitionDirectory(entry.name);
      if (parsed?.kind === 'live') live.push({ name: entry.name, partition: parsed.partition });
      else if (parsed?.kind === 'deleted') {
        deleted.push({ name: entry.name, id: parsed.id });
        deletedNames.add(partitionName(parsed.partition.topic, parsed.partition.partition));
      } else if (parsed?.kind === 'future') futures.push({ ...parsed, name: entry.name, id: parsed.id ?? '' });
      else if (parsed === undefined) this.#logger.warn('Ignoring a directory that is not a log', { name: entry.name });
      else if (parsed.id?.startsWith(SAVING_ID_PREFIX) === true) this.#interruptedSaves.push(entry.name);
      else if (!entry.name.startsWith(METADATA_LOG)) {
        this.straysAtStart.push(entry.name);
        this.#logger.warn('Ignoring a stray log', {
          name: entry.name,
          remedy: 'See sluice log restore-strays.',
        });
      }
    }
    const checkpoints = {
      recoveryPoints: this.#readOffsets(RECOVERY_POINT_FILE),
      startOffsets: this.#readOffsets(START_OFFSET_FILE),
      highWatermarks: new Map(this.#readOffsets(HIGH_WATERMARK_FILE)),
      cleanedTo: this.#readOffsets(CLEANER_FILE),
      abortMarkers: this.#readAborts(),
    };
    // A deletion can be durable before the checkpoint. Its stale entry would make the log of a recreated topic look lost.
    for (const name of deletedNames.difference(new Set(live.map(({ name }) => name))))
      checkpoints.highWatermarks.delete(name);
    const offsetsByName = Object.values(checkpoints);
    for (const { name, partition } of live) {
      if (name === METADATA_LOG || offsetsByName.some((offsets) => offsets.has(name)) || isInMetadata(partition))
        continue;
      if (!lacksKafkaFiles(`${this.path}/${name}`, this.#fileSystem)) continue;
      this.#foreignFolders.add(name);
      this.#logger.warn('Ignoring a directory that is not a log', { name });
    }
    return { ...checkpoints, live: live.filter(({ name }) => !this.#foreignFolders.has(name)), deleted, futures };
  }

  #warnOfOutdatedJournal(): void {
    const warn = (fields: LogFields): void =>
      this.#logger.warn('Deleting an outdated journal; acknowledged records may be lost', {
        ...fields,
        remedy:
          'Kafka or a version without a journal has used this directory after a crash. If that was a power failure, restore the last records before it from another source.',
      });
    try {
      const names = partitionsWithEntries(this.path, this.#fileSystem);
      if (names.size > 0) warn({ logs: names.size, names: [...names].slice(0, MAX_LOGGED_NAMES).join(', ') });
    } catch (error) {
      warn({ error: messageOf(error) });
    }
  }

  /** Call after `readContent`, before anything opens or renames a log. Rejects only if file descriptors run out. */
  async replayJournal(): Promise<void> {
    assert(this.logCount === 0, 'the journal is replayed before any log is loaded');
    try {
      this.replayFailures = await replayJournal(this.path, {
        fileSystem: this.#fileSystem,
        logger: this.#logger,
        volume: this.#volume!,
        minSegmentsInBulk: this.#minLogsInBulk,
      });
    } catch (error) {
      if (isOutOfDescriptors(error)) throw error;
      this.fail(error, 'replay the journal');
    }
  }

  /**
   * Renames another program's folder if a new partition has its name. That matters even if the log will be in another directory, because
   * the next startup would take the folder for a second log. Throws the I/O error.
   */
  setAsideForeignFolder(name: string, { getsLog, id }: { readonly getsLog: boolean; id(): string }): void {
    const folder = `${this.path}/${name}`;
    if (!this.online || !(getsLog || this.#foreignFolders.has(name)) || !this.#fileSystem.exists(folder)) return;
    if (!lacksKafkaFiles(folder, this.#fileSystem) || (getsLog && this.#fileSystem.list(folder).length === 0)) return;
    const renamed = `${this.path}/${setAsideFolderName(name, id())}`;
    this.#fileSystem.rename(folder, renamed);
    this.#foreignFolders.delete(name);
    this.#logger.warn('Renamed a folder that is not a log, because a new partition needs its name', {
      folder,
      renamed,
    });
  }

  /**
   * Treats a corrupt checkpoint as empty. Without recovery points, startup only takes longer, because recovery reads
   * the logs from their start.
   */
  #readEntries(file: string): [string, Offset][] {
    try {
      const entries = readOffsets(`${this.path}/${file}`, this.#fileSystem);
      return entries.map(({ topic, partition, offset }) => [partitionName(topic, partition), offset]);
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      this.#logger.warn('Ignoring a corrupt checkpoint', { error: error.message });
      return [];
    }
  }

  #readOffsets(file: string): ReadonlyMap<string, Offset> {
    const offsets = new Map(this.#readEntries(file));
    this.#offsetsAtStart.set(file, offsets);
    return offsets;
  }

  #readAborts(): ReadonlyMap<string, readonly Offset[]> {
    const segments = new Map<string, Offset[]>();
    for (const [name, offset] of this.#readEntries(ABORTS_FILE)) segments.getOrInsert(name, []).push(offset);
    this.#hasAborts = segments.size > 0;
    return segments;
  }

  /** Writes nothing in a directory that has never had an aborted transaction. */
  async checkpointAborts(): Promise<void> {
    this.#hasAborts ||= this.logs.values().some((log) => abortMarkers(log).length > 0);
    if (this.#hasAborts) await this.#checkpoint(ABORTS_FILE, abortMarkers);
  }

  checkpointRecoveryPoints(): Promise<boolean> {
    return this.#checkpoint(RECOVERY_POINT_FILE, (log) => log.recoveryPoint);
  }

  checkpointStartOffsets(): Promise<boolean> {
    return this.#checkpoint(START_OFFSET_FILE, startOffsetToWrite);
  }

  /**
   * Writes the start offset into the directory of a stray log, because the checkpoints of the directory drop its entry.
   * `restore-strays` needs that offset to keep deleted records deleted. Throws the I/O error.
   */
  storeStartOffsetIn(log: Log): void {
    const { topic, partition, startOffset: offset } = log;
    if (log.endOffset === 0) return;
    this.#fileSystem.replaceFile(
      `${log.directory}/${START_OFFSET_FILE}`,
      encodeOffsets([{ topic, partition, offset }]),
    );
  }

  /** Call after an entry of `unloaded` or `unopened` was removed. */
  updateCheckpoints(): void {
    this.#hasNewHighWatermarks = true;
    void this.checkpointRecoveryPoints();
    void this.checkpointStartOffsets();
    void this.checkpointCleaned();
  }

  /** Call after `log` was added or removed. */
  updateCheckpointsOf(log: Log): void {
    void this.checkpointRecoveryPoints();
    // Few logs are listed in this file, but encoding it visits all of them, which would dominate the cost of deleting
    // thousands of logs.
    if (this.#isListed(START_OFFSET_FILE, log) !== false || startOffsetToWrite(log) !== undefined)
      void this.checkpointStartOffsets();
    if (log.hosting.cleanedTo !== undefined) void this.checkpointCleaned();
  }

  /** Undefined before the first write, and during a write. */
  #isListed(file: string, { topic, partition }: Log): boolean | undefined {
    return this.#written.get(file)?.content?.includes(`\n${topic} ${partition} `);
  }

  /** Whether this checkpoint on disk may have an entry for the name of `log`. */
  mayList(file: string, log: Log): boolean {
    if (this.#written.has(file)) return this.#isListed(file, log) !== false;
    return this.#offsetsAtStart.get(file)?.has(log.name) === true;
  }

  #writeNow(file: string, offsetOf: (log: Log) => Offset | undefined): void {
    const content = this.#encode(file, offsetOf);
    if (this.#written.get(file)?.content?.equals(content)) return;
    this.#written.delete(file);
    this.#fileSystem.replaceFile(`${this.path}/${file}`, content);
    this.#written.set(file, { content });
  }

  checkpointCleaned(): Promise<boolean> {
    return this.#checkpoint(CLEANER_FILE, (log) => log.hosting.cleanedTo);
  }

  /** Also overwrites the entries that an earlier log of the same partition may have left. */
  async checkpointFutureLog(future: Log): Promise<boolean> {
    this.futureLogs.add(future);
    const writes = [this.checkpointRecoveryPoints(), this.checkpointStartOffsets(), this.checkpointCleaned()];
    return !(await Promise.all(writes)).includes(false);
  }

  /** False if `checkpointHighWatermarks` would write the same content again. */
  get hasNewHighWatermarks(): boolean {
    return this.#hasNewHighWatermarks;
  }

  async checkpointHighWatermarks(offsetOf: (log: Log) => Offset | undefined): Promise<boolean> {
    this.#hasNewHighWatermarks = false;
    const isDurable = await this.#checkpoint(HIGH_WATERMARK_FILE, (log) =>
      this.futureLogs.has(log) ? undefined : offsetOf(log),
    );
    if (!isDurable) this.#hasNewHighWatermarks = true;
    return isDurable;
  }

  /**
   * Writes a checkpoint file with the offsets that the logs have when the write begins. Resolves with whether it is
   * durable. All requests during one write share the next one.
   */
  #checkpoint(file: string, offsetOf: OffsetsOf): Promise<boolean> {
    const known = this.#waiting.get(file);
    if (known !== undefined) return known;
    const begin = (): Promise<boolean> => {
      this.#waiting.delete(file);
      return this.#write(file, offsetOf);
    };
    const waiting = (this.#running.get(file) ?? Promise.resolve(true)).then(begin);
    this.#waiting.set(file, waiting);
    this.#running.set(file, waiting);
    return waiting;
  }

  async #write(file: string, offsetOf: OffsetsOf): Promise<boolean> {
    if (!this.online) return false;
    const content = this.#encode(file, offsetOf);
    if (this.#written.get(file)?.content?.equals(content)) {
      if (this.files?.isBehind === true) await this.files.changes.after(this.files.path);
      return this.files?.changes.failure === undefined;
    }
    const write: { content?: Buffer } = {};
    this.#written.set(file, write);
    try {
      await this.#fileSystem.replaceFileAsync(`${this.path}/${file}`, content);
      write.content = content;
      return true;
    } catch (error) {
      this.noteError(error, `write ${file}`);
      return false;
    }
  }

  #encode(file: string, offsetOf: OffsetsOf): Buffer {
    const entries: PartitionOffset[] = [];
    for (const log of [...this.logs.values(), ...this.futureLogs]) {
      const found = offsetOf(log) ?? [];
      for (const offset of typeof found === 'number' ? [found] : found)
        entries.push({ topic: log.topic, partition: log.partition, offset });
    }
    for (const [name, partition] of this.unloaded) {
      const offset = this.#offsetsAtStart.get(file)?.get(name);
      if (offset !== undefined) entries.push({ ...partition, offset });
    }
    const unopened = this.#unopenedLines.getOrInsertComputed(file, () => this.#encodeUnopened(file));
    return encodeOffsets(entries, unopened);
  }

  #encodeUnopened(file: string): OffsetLines {
    const entries: PartitionOffset[] = [];
    const stored = this.#offsetsAtStart.get(file);
    for (const [name, { topic, partition, abortMarkers }] of this.#unopened) {
      const found = (file === ABORTS_FILE ? abortMarkers : stored?.get(name)) ?? [];
      for (const offset of typeof found === 'number' ? [found] : found) entries.push({ topic, partition, offset });
    }
    return encodeOffsetLines(entries);
  }

  /** Call after an unclean shutdown before the logs are used, because their files may be in the page cache only. */
  async makeDurable(logsAtOnce: number): Promise<void> {
    await this.syncInBulk({ closing: false });
    if (!this.online) return;
    await inParallel([...this.logs.values()], { limit: logsAtOnce }, (log) =>
      makeDurable(log).catch((error: unknown) => {
        if (!this.survives(error)) this.fail(error, 'make the logs durable');
      }),
    );
  }

  /** Makes the logs durable together, so that their own flushes have little to do. There must be no appends meanwhile. */
  async syncInBulk({ closing }: { readonly closing: boolean }): Promise<void> {
    const volume = this.#volume;
    if (!this.online || volume === undefined) return;
    try {
      const logs = [...this.logs.values()].filter(({ offline }) => !offline);
      await syncInBulk(logs, { closing, minLogs: this.#minLogsInBulk }, { volume, budget: this.#budget });
    } catch (error) {
      // The error may concern another process's file. If it concerns a log, that log's flush reports it again, unless
      // the OS reports each error only once. So the next startup must recover the logs.
      this.isSuspect = true;
      this.#logger.warn('Syncing the volume failed; syncing each log instead', { error: messageOf(error) });
    }
  }

  /**
   * Whether the other logs can continue after one log hit this error. They cannot if the whole directory is missing or
   * inaccessible.
   */
  survives(error: unknown): boolean {
    return (
      this.online && concernsOnePartition(error) && this.#fileSystem.exists(`${this.path}/${META_PROPERTIES_FILE}`)
    );
  }

  /** Like `noteError`, for work on one partition. */
  notePartitionError(error: unknown, doing: string): void {
    if (this.survives(error))
      this.#logger.warn(`Cannot ${doing}`, { error: messageOf(error), remedy: ownerRemedy(error) });
    else this.noteError(error, doing);
  }

  /** Takes the directory offline, unless the error is transient, in which case the next checkpoint retries. */
  noteError(error: unknown, doing: string): void {
    if (isFullDisk(error) || isOutOfDescriptors(error)) {
      if (isFullDisk(error)) this.reserve.noteFull();
      this.#logger.warn(`Cannot ${doing}`, { error: messageOf(error) });
    } else {
      this.fail(error, doing);
    }
  }

  /** Takes the directory and its logs offline. */
  fail(cause: unknown, doing: string): void {
    if (this.failure !== undefined) return;
    const error = cause instanceof Error ? cause : new Error(messageOf(cause));
    this.failure = error;
    this.#logger.error(`Cannot ${doing}; the log directory is offline`, {
      error: error.message,
      remedy: ownerRemedy(error, this.path),
    });
    for (const log of this.logs.values()) log.hosting.health.fail(error, 'use the log directory');
    void this.journal.files.stop();
    this.writer.stop();
    this.#onFailure(this, error);
  }

  #giveUp(error: Error): void {
    this.files?.stop(error);
    this.fail(error, 'write to the disk');
  }

  #giveUpPartition(error: Error, name: string, copy: Log | undefined): void {
    this.isSuspect = true;
    this.#logger.error('A file operation failed for a partition', {
      name,
      error: error.message,
      remedy:
        ownerRemedy(error) ??
        'Fix the cause and restart the broker. Until then, this directory cannot host the partition.',
    });
    for (const log of [this.logs.get(name), copy]) if (log) log.hosting.health.fail(error, 'change its files');
    void this.checkpointStartOffsets();
  }

  /** Records a clean shutdown for the next startup. Call after all logs are closed and the checkpoints are written. */
  markClean(brokerEpoch: number): void {
    try {
      writeCleanShutdown(this.path, brokerEpoch, this.#fileSystem);
    } catch (error) {
      this.#logger.warn('Cannot record the clean shutdown; the next startup will run log recovery', {
        error: messageOf(error),
        remedy: ownerRemedy(error),
      });
    }
  }

  /** Call after a cancelled startup. If it modified no log, the next startup can skip recovery. */
  keepCleanShutdown(): void {
    if (!this.online || this.loaded || !this.wasCleanShutdown || this.isSuspect) return;
    const isChanged = this.logs.values().some(({ flushes }) => flushes.isUnsynced);
    if (!isChanged) this.markClean(this.previousBrokerEpoch);
  }

  /** Closes the directory and its logs without writing anything. */
  abandon(): void {
    for (const log of this.logs.values()) log.abandon();
    this.release();
  }

  release(): void {
    this.#volume?.close();
    this.#volume = undefined;
    void this.journal.files.stop();
    this.writer.stop();
    // A hung write can still reach the disk, so keep the directory locked until it returns.
    const unlock = (): void => {
      this.#lock?.release();
      this.#lock = undefined;
    };
    const after = (files: DirectoryFiles | undefined, call: () => void): void =>
      files === undefined ? call() : files.changes.afterLast(call);
    this.writer.afterRound(() => after(this.files, () => after(this.metadataFiles, unlock)));
  }
}

const startOffsetToWrite = ({ hosting }: Log) => hosting.startOffsetToWrite;
const abortMarkers = ({ hosting }: Log) => hosting.abortMarkers();

/** The usable directory with the fewest logs. */
export function emptiest(directories: readonly LogDirectory[]): LogDirectory | undefined {
  let best: LogDirectory | undefined;
  for (const directory of directories) {
    if (directory.online && (best === undefined || directory.logCount < best.logCount)) best = directory;
  }
  return best;
}
