/**
 * Moves logs to other log directories. The copy of a log is in `<topic>-<partition>.<id>-future`. It replaces the log
 * in three steps, each durable before the next, so that a crash leaves one of these states:
 *
 *   t-0 and t-0.<id>-future          The copy is incomplete. Startup removes it and restarts the move.
 *   t-0.<id>-delete, t-0.<id>-future The copy is complete. Startup renames it to t-0.
 *   t-0.<id>-delete and t-0          The move is complete.
 *   t-0 in the new directory         The old files are removed, too.
 */

import { resolve } from 'node:path';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import type { Offset } from '../../../common/base/units.ts';
import { ByteRate } from '../../system/scheduling/byte-rate.ts';
import { renamedDirectoryName } from '../base/log-files.ts';
import type { Log } from '../log/log.ts';
import type { StorageDependencies } from '../log/log-context.ts';
import type { LogDirectory } from './log-directory.ts';
import { firstOffsetToCopy, LogMove, messageWithCause } from './log-move.ts';

/** What `LogManager` does for moves. */
export interface MoveHost {
  /** Creates an empty log of the same partition and configuration at `path`. Throws the I/O error. */
  createFutureLog(log: Log, path: string, startOffset: Offset): Log;
  /** `future` is the partition's log from now on. */
  replace(current: Log, future: Log, destination: LogDirectory): void;
  /** Removes a directory after a delay. */
  removeLater(path: string, delayMs: number): void;
}

interface Entry {
  readonly move: LogMove;
  readonly id: string;
  readonly source: LogDirectory;
  readonly destination: LogDirectory;
  readonly done: Promise<void>;
}

/** A copy, for DescribeLogDirs. */
export interface MovingLog {
  readonly log: Log;
  readonly lag: number;
}

const ID_BYTES = 16;
const WAITS_PER_SECOND = 10;

export class LogMoves {
  readonly #host: MoveHost;
  readonly #bytesPerSecond: () => number | undefined;
  readonly #fileSystem: FileSystem;
  readonly #logger: Logger;
  readonly #dependencies: StorageDependencies;
  readonly #throttle: ByteRate;
  /** Keyed by partition name. */
  readonly #entries = new Map<string, Entry>();
  /** Pending renames of copies that are already in use but do not have the log's name yet. */
  readonly #renames = new Set<Promise<void>>();
  #isStopped = false;

  constructor(
    options: { readonly host: MoveHost; readonly bytesPerSecond: () => number | undefined },
    dependencies: StorageDependencies,
  ) {
    this.#host = options.host;
    this.#bytesPerSecond = options.bytesPerSecond;
    this.#fileSystem = dependencies.fileSystem;
    this.#logger = dependencies.logger;
    this.#dependencies = dependencies;
    this.#throttle = new ByteRate(dependencies.clock, () => options.bytesPerSecond() ?? Infinity);
  }

  /** The copies that are being made in a directory. */
  into(directory: LogDirectory): MovingLog[] {
    return [...this.#entries.values()]
      .filter(({ destination }) => destination === directory)
      .map(({ move }) => ({ log: move.future, lag: move.lag }));
  }

  /** The copy that is being made of a partition's log, or undefined. */
  futureOf(name: string): Log | undefined {
    return this.#entries.get(name)?.move.future;
  }

  /** The directory that a partition's log is being moved to, or undefined. */
  destinationOf(name: string): LogDirectory | undefined {
    return this.#entries.get(name)?.destination;
  }

  /** Begins a move. Cancels a move of the same log to another directory. Throws the I/O error. */
  begin(log: Log, source: LogDirectory, destination: LogDirectory): void {
    const { name } = log;
    this.cancel(name);
    const id = this.#dependencies.random.bytes(ID_BYTES).toString('hex');
    const path = `${destination.path}/${renamedDirectoryName(log, { kind: 'future', id })}`;
    const future = this.#host.createFutureLog(log, path, firstOffsetToCopy(log));
    future.hosting.listeners.onFailure = (error) => {
      if (!destination.survives(error)) destination.fail(error, `copy ${name} to this directory`);
    };
    const move = new LogMove({
      current: log,
      future,
      throttle: (bytes) => (this.#bytesPerSecond() === undefined ? undefined : this.#wait(bytes)),
      writeCheckpoints: () => destination.checkpointFutureLog(future),
      clock: this.#dependencies.clock,
      logger: this.#logger,
    });
    this.#logger.info('Moving a log to another directory', { log: log.directory, to: destination.path });
    const entry = { move, id, source, destination };
    const done = move
      .run(() => this.#switch(name, entry))
      .catch((error: unknown) => (move.isCancelled ? undefined : this.#failed(name, entry, error)));
    this.#entries.set(name, { ...entry, done });
  }

  /** Splits the wait into short steps, so that a changed limit applies soon. */
  async #wait(bytes: number): Promise<void> {
    for (let left = bytes; left > 0;) {
      const limit = this.#bytesPerSecond();
      if (limit === undefined) return;
      const part = Math.min(left, Math.max(1, limit / WAITS_PER_SECOND));
      await this.#throttle.spend(part);
      left -= part;
    }
  }

  /** Replaces the log with its completed copy. */
  #switch(name: string, { move, id, source, destination }: Omit<Entry, 'done'>): void {
    const { current, future } = move;
    const old = `${source.path}/${renamedDirectoryName(current, { kind: 'deleted', id })}`;
    let pending: Promise<void> | undefined;
    this.#fileSystem.rename(current.directory, old);
    try {
      this.#fileSystem.syncDirectory(source.path);
      pending = this.#fileSystem.pendingChanges?.(old);
      if (pending === undefined) this.#renameFutureLog(future, destination);
    } catch (error) {
      this.#restoreName(name, old);
      throw error;
    }
    if (pending !== undefined) {
      const renamed = this.#renameFutureLogAfter(pending, future, destination).then(() => {
        this.#renames.delete(renamed);
        // A failed copy was not renamed. Without the old log, the next startup would remove the copy.
        if (future.failure === undefined) this.#removeOld(current, destination);
      });
      this.#renames.add(renamed);
      // Until the rename of the old log is on disk, startup after a crash would remove the copy.
      future.handover.blockWritesUntil(renamed);
    }
    current.hosting.noteRenamed(old);
    this.#entries.delete(name);
    destination.futureLogs.delete(future);
    move.handOver();
    this.#host.replace(current, future, destination);
    this.#logger.info('Moved a log to another directory', { log: `${destination.path}/${name}`, from: source.path });
    if (pending === undefined) this.#removeOld(current, destination);
  }

  #renameFutureLog(future: Log, destination: LogDirectory): void {
    const path = `${destination.path}/${future.name}`;
    this.#fileSystem.rename(future.directory, path);
    future.hosting.noteRenamed(path);
  }

  async #renameFutureLogAfter(pending: Promise<void>, future: Log, destination: LogDirectory): Promise<void> {
    const { flushes, hosting, name } = future;
    await pending;
    while (flushes.pending() !== undefined) await flushes.pending();
    try {
      if (hosting.health.isOnline) this.#renameFutureLog(future, destination);
    } catch (error) {
      hosting.health.fail(error as Error, `complete the move of ${name}`);
    }
  }

  /** Until the rename of the copy is on disk, only the old directory tells recovery that the copy is complete. */
  #removeOld(old: Log, destination: LogDirectory): void {
    try {
      this.#fileSystem.syncDirectory(destination.path);
    } catch (error) {
      destination.noteError(error, `make the move of ${old.directory} durable`);
    }
    void Promise.resolve(destination.files?.changes.after(destination.files.path)).then(() => {
      const failure = destination.files?.changes.failureOf(resolve(destination.path, old.name));
      if (destination.online && failure === undefined && !this.#isStopped)
        this.#host.removeLater(old.directory, old.config.fileDeleteDelayMs);
    });
  }

  /** If the log cannot be renamed back, the next startup deletes it, so the copy must be kept. */
  #restoreName(name: string, old: string): void {
    const { move, source } = this.#entries.get(name)!;
    try {
      this.#fileSystem.rename(old, move.current.directory);
      this.#fileSystem.syncDirectory(source.path);
    } catch (error) {
      this.#entries.delete(name);
      move.future.abandon();
      source.fail(error as Error, `undo the move of ${name}`);
    }
  }

  #failed(name: string, { move, destination }: Omit<Entry, 'done'>, error: unknown): void {
    this.#logger.warn('Cannot move a log; it remains in its current log directory', {
      log: move.current.directory,
      destination: destination.path,
      error: messageWithCause(error),
    });
    if (this.#entries.get(name)?.move === move) this.cancel(name);
  }

  /** Ends the moves from and to a directory that has failed, because they may wait for its disk. */
  failIn(directory: LogDirectory, error: Error): void {
    for (const [name, entry] of this.#entries) {
      if (entry.source === directory || entry.destination === directory) this.#failed(name, entry, error);
    }
  }

  /** Cancels a move and removes the copy. Returns false if there is none. */
  cancel(name: string): boolean {
    const entry = this.#entries.get(name);
    if (entry === undefined) return false;
    this.#entries.delete(name);
    const { move, destination } = entry;
    move.cancel();
    move.future.abandon();
    destination.futureLogs.delete(move.future);
    destination.updateCheckpointsOf(move.future);
    const remove = (): void => {
      if (destination.online) this.#host.removeLater(move.future.directory, 0);
    };
    // A flush creates files. If they kept the directory from being removed, the next startup would begin the move
    // again.
    const flushes = move.future.flushes.pending();
    if (flushes === undefined) remove();
    else void flushes.then(remove);
    return true;
  }

  /** Stops all moves. They are restarted at the next startup. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    const entries = [...this.#entries.values()];
    this.#entries.clear();
    for (const { move } of entries) move.cancel();
    await Promise.all([...entries.map(({ done }) => done), ...this.#renames]);
    for (const { move, destination } of entries) {
      move.future.abandon();
      destination.futureLogs.delete(move.future);
    }
  }
}
