/**
 * Opens the logs found on disk at startup. After a clean shutdown it leaves idle logs unopened, and their directory's
 * `LogOpener` loads them on demand. Open logs are owned by the host.
 */

import { messageOf, SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import { partitionName, type TopicPartition } from '../../../common/base/units.ts';
import { failureOf } from '../../system/problem.ts';
import type { LogConfig } from '../base/log-config.ts';
import { duplicatePartition } from '../base/storage-errors.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import type { Log } from '../log/log.ts';
import { type OpenLogOptions, openLog } from '../recovery/open-log.ts';
import type { DirectoryContent, LogDirectory } from './log-directory.ts';
import { ABSENT, type LogEntries } from './log-entries.ts';
import type { LateOpening, LogManagerDependencies, LogManagerOptions } from './log-manager-options.ts';
import { LATE_LOADS_PER_DIRECTORY, type LoadPurpose, LogOpener } from './log-opener.ts';
import { isPlain, type StoredOffsets, type UnopenedLog } from './unopened-log.ts';

const LOADS_PER_DIRECTORY = 4;
/** How many unopened logs are checked at startup, so that a small broker reports any corruption before it serves. */
const MAX_CHECKS_AT_START = 64;
/** The metadata log is in the same directory, but another module owns it. */
const METADATA_TOPIC = '__cluster_metadata';

export interface LoaderHost {
  readonly directories: readonly LogDirectory[];
  logDependencies(directory: LogDirectory): Parameters<typeof openLog>[1];
  readonly entries: LogEntries;
  /** Whether the directory stays online after one log hit this error. */
  failsAlone(directory: LogDirectory, error: unknown): boolean;
  onOpened(directory: LogDirectory, log: Log): void;
  /** An unopened log is now open, or offline if `log` is undefined. */
  onUnopenedEnd(directory: LogDirectory, unopened: UnopenedLog, log?: Log): void;
}

export class LogLoader {
  readonly #options: LogManagerOptions;
  readonly #host: LoaderHost;
  readonly #logger: Logger;
  readonly #openers: ReadonlyMap<LogDirectory, LogOpener>;
  #lateOpening: LateOpening | undefined;
  #isCancelled = false;

  constructor(options: LogManagerOptions, host: LoaderHost, dependencies: LogManagerDependencies) {
    this.#options = options;
    this.#host = host;
    this.#logger = dependencies.logger;
    this.#openers = new Map(host.directories.map((each) => [each, this.#createOpener(each, dependencies)]));
  }

  /** Call before `load`, if the last shutdown was clean in every directory. */
  allowLateOpening(): void {
    this.#lateOpening = this.#options.lateOpening?.();
  }

  /** Makes `load` resolve once it has finished the logs that are in progress. */
  cancel(): void {
    this.#isCancelled = true;
  }

  get isCancelled(): boolean {
    return this.#isCancelled;
  }

  /**
   * Rejects if a log is in two directories, or if file descriptors run out. Other errors take a log or the directory
   * offline.
   */
  async load(directory: LogDirectory, content: DirectoryContent): Promise<void> {
    const { highWatermarks, live } = content;
    const total = live.length;
    const cleanShutdown = directory.wasCleanShutdown;
    if (total > 0) this.#logger.info('Loading logs', { directory: directory.path, total, cleanShutdown });
    const configs = new Map<string, LogConfig>();
    const configOf = (topic: string, hasStoredStart: boolean): LogConfig =>
      hasStoredStart
        ? configs.getOrInsertComputed(`${topic}/stored`, () => this.#options.configOf(topic, true))
        : configs.getOrInsertComputed(topic, () => this.#options.configOf(topic, false));
    const needed = live.filter((each) => !this.#leaveUnopened(directory, each, content, configOf));
    let loaded = total - needed.length;
    const limit = this.#options.loadsPerDirectory ?? LOADS_PER_DIRECTORY;
    await inParallel(needed, { limit }, async ({ name, partition }) => {
      if (partition.topic === METADATA_TOPIC || !directory.online || this.#isCancelled) return;
      const stored = storedOffsetsOf(name, content);
      const config = configOf(partition.topic, stored.startOffset !== undefined);
      try {
        if (directory.replayFailures.has(name)) throw directory.replayFailures.get(name);
        const options = { config, cleanShutdown, highWatermark: highWatermarks.get(name) };
        const log = await this.#openLog(directory, { ...partition, ...stored }, options);
        this.#rejectDuplicate(directory, name);
        this.#host.onOpened(directory, log);
      } catch (error) {
        if (error instanceof SluiceError && error.code === 'DUPLICATE_PARTITION') throw error;
        if (isOutOfDescriptors(error)) throw error;
        this.#failLoad(directory, partition, error);
      }
      this.#options.onProgress?.({ directory: directory.path, loaded: ++loaded, total });
    });
    await inParallel([...directory.unopened.values()].slice(0, MAX_CHECKS_AT_START), { limit }, async (unopened) => {
      if (!this.#isCancelled) await this.openerOf(directory).check(unopened);
    });
    if (this.#isCancelled) return;
    if (!cleanShutdown) await directory.makeDurable(limit);
    directory.loaded = directory.online;
    if (!directory.online) directory.contentUnknown = directory.logs.size < total;
  }

  /** Returns false if the log must be opened at startup. */
  #leaveUnopened(
    directory: LogDirectory,
    { name, partition: id }: DirectoryContent['live'][number],
    content: DirectoryContent,
    configOf: LogManagerOptions['configOf'],
  ): boolean {
    const topicId = this.#lateOpening?.topicIdOf(id);
    if (topicId === undefined || !directory.online) return false;
    const { recoveryPoint, startOffset, cleanedTo, abortMarkers } = storedOffsetsOf(name, content);
    const config = configOf(id.topic, startOffset !== undefined);
    if (content.highWatermarks.get(name) !== recoveryPoint || !isPlain(config)) return false;
    this.#rejectDuplicate(directory, name);
    const log = {
      topic: id.topic,
      partition: id.partition,
      topicId,
      recoveryPoint,
      startOffset,
      cleanedTo,
      abortMarkers,
      configAtStart: config,
      config,
      summary: undefined,
    };
    this.#host.entries.enter(name, { kind: 'unopened', directory, log });
    return true;
  }

  #rejectDuplicate(directory: LogDirectory, name: string): void {
    const other = this.#host.entries.in('open', name) ?? this.#host.entries.in('unopened', name);
    if (other !== undefined) throw duplicatePartition(name, other.directory.path, directory.path);
  }

  #openLog(
    directory: LogDirectory,
    { topic, partition, recoveryPoint, startOffset, cleanedTo, abortMarkers }: TopicPartition & StoredOffsets,
    { config, cleanShutdown, highWatermark }: Pick<OpenLogOptions, 'config' | 'cleanShutdown' | 'highWatermark'>,
  ): Promise<Log> {
    const { producerIdExpirationMs } = this.#options;
    return openLog(
      {
        directory: `${directory.path}/${partitionName(topic, partition)}`,
        topic,
        partition,
        config,
        producerIdExpirationMs,
        recoveryPoint,
        startOffset,
        cleanedTo,
        abortMarkers,
        highWatermark,
        cleanShutdown: cleanShutdown === true,
        // Startup fsyncs all logs together.
        durableLater: !directory.wasCleanShutdown,
      },
      this.#host.logDependencies(directory),
    );
  }

  #failLoad(directory: LogDirectory, { topic, partition }: TopicPartition, error: unknown): void {
    const name = partitionName(topic, partition);
    const isUnidentified = error instanceof SluiceError && error.code === 'CORRUPT_PARTITION_METADATA';
    if (!isUnidentified && !directory.replayFailures.has(name) && !this.#host.failsAlone(directory, error)) {
      directory.fail(error, `load ${directory.path}/${name}`);
      return;
    }
    this.#logger.error('A partition is offline', { name, error: messageOf(error), remedy: failureOf(error).remedy });
    directory.unloaded.set(name, { topic, partition });
    // Its recovery is unfinished, so the next startup must not skip that.
    if (!isUnidentified) directory.isSuspect = true;
    this.#host.entries.note(name, { failure: error });
  }

  #createOpener(directory: LogDirectory, dependencies: LogManagerDependencies): LogOpener {
    return new LogOpener(
      directory,
      {
        prefetch: (path, what) => (directory.loaded ? dependencies.fileSystem.prefetch?.(path, what) : undefined),
        load: (unopened, { cleanShutdown }) =>
          this.#openLog(directory, unopened, { config: unopened.configAtStart, cleanShutdown }),
        mustStayOpen: (log) => this.#lateOpening!.mustStayOpen(log),
        onOpened: (unopened, log) => this.#host.onUnopenedEnd(directory, unopened, log),
        onFailed: (unopened, error) => this.#failUnopened(directory, unopened, error),
      },
      dependencies,
    );
  }

  /** Call when a directory has failed. */
  failIn(directory: LogDirectory, error: unknown): void {
    for (const unopened of [...directory.unopened.values()]) this.#failUnopened(directory, unopened, error);
  }

  #failUnopened(directory: LogDirectory, unopened: UnopenedLog, error: unknown): void {
    const { topic, partition } = unopened;
    const name = partitionName(topic, partition);
    if (directory.unopened.get(name) !== unopened) return;
    this.#host.entries.enter(name, ABSENT);
    directory.unloaded.set(name, { topic, partition });
    if (directory.online) this.#failLoad(directory, unopened, error);
    this.#host.onUnopenedEnd(directory, unopened);
    if (directory.online && directory.loaded) this.#options.onLogFailure?.();
  }

  /** Each caller queues only a few loads at a time, so that a small request can overtake a large one. */
  loadLate(partitions: readonly TopicPartition[], purpose: LoadPurpose): Promise<unknown> {
    const names = partitions.map(({ topic, partition }) => partitionName(topic, partition));
    const loads = Array.from(this.#openers, ([directory, opener]) => {
      const own = names.flatMap((name) => directory.unopened.get(name) ?? []);
      return inParallel(own, { limit: LATE_LOADS_PER_DIRECTORY }, (unopened) =>
        purpose === 'check' ? opener.check(unopened) : opener.open(unopened, purpose),
      );
    });
    return Promise.all(loads);
  }

  checkAll(): Promise<unknown> {
    return Promise.all(Array.from(this.#openers.values(), (opener) => opener.checkAll()));
  }

  openerOf(directory: LogDirectory): LogOpener {
    return this.#openers.get(directory)!;
  }

  close(): Promise<unknown> {
    return Promise.all(Array.from(this.#openers.values(), (opener) => opener.close()));
  }
}

function storedOffsetsOf(name: string, content: DirectoryContent): StoredOffsets {
  return {
    recoveryPoint: content.recoveryPoints.get(name) ?? 0,
    startOffset: content.startOffsets.get(name),
    cleanedTo: content.cleanedTo.get(name),
    abortMarkers: content.abortMarkers.get(name),
  };
}
