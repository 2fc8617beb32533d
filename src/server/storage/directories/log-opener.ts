/**
 * Loads the unopened logs of one directory while the broker serves, a few at a time.
 *
 *     unchecked ──check──▶ checked ──open──▶ open        A check loads the log like `open`, and closes it again
 *         └──────open, or a check that finds anything──▶ open, or offline        if it is idle.
 */

import type { Clock } from '../../../common/base/clock.ts';
import { mark } from '../../../common/base/marks.ts';
import { inParallel, Semaphore } from '../../../common/base/scheduling/semaphore.ts';
import { sleep, withTimeout } from '../../../common/base/scheduling/waiting.ts';
import { partitionName } from '../../../common/base/units.ts';
import type { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { storageFailed } from '../base/storage-errors.ts';
import { isOutOfDescriptors } from '../files/descriptor-shortage.ts';
import type { Log } from '../log/log.ts';
import type { StorageDependencies } from '../log/log-context.ts';
import type { LogDirectory } from './log-directory.ts';
import { summaryIfIdle, type UnopenedLog } from './unopened-log.ts';

/** A hung disk ties up at most this many threads of Node's pool. */
export const LATE_LOADS_PER_DIRECTORY = 2;
/**
 * Prefetching the files doubles the CPU cost of a load, so it starts only after two slow loads in a row and lasts for a
 * limited number of loads.
 */
const SLOW_LOAD_MS = 4;
const PREFETCHES_AFTER_SLOW_LOADS = 64;
const RETRY_MS = 100;
const MAX_CLOSE_MS = 5000;

export interface OpenerHost {
  /** Waits, off the event loop, until the files are likely to be in the kernel's caches. Never rejects. */
  prefetch(path: string, what: 'names' | 'files'): Promise<void> | undefined;
  /** Rejects like `openLog`. */
  load(unopened: UnopenedLog, options: { readonly cleanShutdown: boolean }): Promise<Log>;
  mustStayOpen(log: Log): boolean;
  /** Exactly one of these two callbacks ends the life of an unopened log. */
  onOpened(unopened: UnopenedLog, log: Log): void;
  onFailed(unopened: UnopenedLog, error: unknown): void;
}

/** Why a log is loaded, most urgent first. A client is waiting for a `request` load, but not for a `background` one. */
const PURPOSES = ['request', 'check', 'background'] as const;
export type LoadPurpose = (typeof PURPOSES)[number];
export type OpenPurpose = Exclude<LoadPurpose, 'check'>;

interface Load {
  readonly unopened: UnopenedLog;
  staysOpen: boolean;
  readonly peeks: ((log: Log) => Promise<void>)[];
  readonly done: Promise<void>;
  /** Resolves `done` with the result of the load. Undefined once the load has started. */
  follow: ((run: Promise<void>) => void) | undefined;
}

export class LogOpener {
  readonly #directory: LogDirectory;
  readonly #host: OpenerHost;
  readonly #clock: Clock;
  readonly #budget: TurnBudget;
  readonly #places = new Semaphore(LATE_LOADS_PER_DIRECTORY);
  readonly #loads = new Map<UnopenedLog, Load>();
  readonly #waiting: Record<LoadPurpose, Set<Load>> = { request: new Set(), check: new Set(), background: new Set() };
  #checking: Promise<unknown> | undefined;
  #wasSlow = false;
  #prefetchesLeft = 0;
  #state: 'running' | 'closing' | 'closed' = 'running';

  constructor(directory: LogDirectory, host: OpenerHost, { clock, budget }: StorageDependencies) {
    this.#budget = budget;
    this.#directory = directory;
    this.#host = host;
    this.#clock = clock;
  }

  /** Resolves when the log is open or offline, or the broker stops. */
  open(unopened: UnopenedLog, purpose: OpenPurpose = 'background'): Promise<void> {
    return this.#begin(unopened, purpose);
  }

  async check(unopened: UnopenedLog): Promise<void> {
    if (unopened.summary === undefined) await this.#begin(unopened, 'check');
  }

  /** A check during which `read` may use the log. Undefined if the log is open or offline afterwards, or the broker stops. */
  async peek<Result>(unopened: UnopenedLog, read: (log: Log) => Promise<Result>): Promise<Result | undefined> {
    let result: Result | undefined;
    const done = this.#begin(unopened, 'check');
    const load = this.#loads.get(unopened);
    load?.peeks.push(async (log) => {
      try {
        result = await read(log);
      } catch {
        // Keep the log open, so that it reports the error itself.
        load.staysOpen = true;
      }
      if (log.failure !== undefined) throw log.failure;
    });
    await done;
    return unopened.summary === undefined ? undefined : result;
  }

  /** Checks one log at a time, which leaves a slot free for the logs that requests are waiting for. */
  checkAll(): Promise<unknown> {
    this.#checking ??= inParallel([...this.#directory.unopened.values()], { limit: 1 }, (each) => this.check(each));
    return this.#checking;
  }

  isLoading(unopened: UnopenedLog): boolean {
    return this.#loads.has(unopened);
  }

  #begin(unopened: UnopenedLog, purpose: LoadPurpose): Promise<void> {
    const staysOpen = purpose !== 'check';
    const known = this.#loads.get(unopened);
    if (known !== undefined) {
      known.staysOpen ||= staysOpen;
      if (known.follow !== undefined) this.#waiting[purpose].add(known);
      return known.done;
    }
    const isCurrent = this.#directory.unopened.get(partitionName(unopened.topic, unopened.partition)) === unopened;
    if (!isCurrent || this.#state !== 'running') return Promise.resolve();
    const { promise: done, resolve: follow } = Promise.withResolvers<void>();
    const load: Load = { unopened, staysOpen, peeks: [], done, follow };
    this.#loads.set(unopened, load);
    this.#waiting[purpose].add(load);
    void this.#places.run(() => this.#runMostUrgent());
    return done;
  }

  /** Each load acquires one slot, so there is always a waiting load. Failures are reported only through its `done`. */
  #runMostUrgent(): Promise<void> {
    const queues = PURPOSES.map((purpose) => this.#waiting[purpose]);
    const load = queues
      .find(({ size }) => size > 0)!
      .values()
      .next().value!;
    for (const queue of queues) queue.delete(load);
    const { follow } = load;
    load.follow = undefined;
    const run = this.#run(load.unopened, load);
    follow!(run);
    return run.catch(() => undefined);
  }

  async #run(unopened: UnopenedLog, load: Load): Promise<void> {
    let log: Log | undefined;
    try {
      log = await this.#load(unopened);
      if (log === undefined) return;
      for (const peek of load.peeks) if (!load.staysOpen && this.#state === 'running') await peek(log);
      if (this.#state === 'closed') return log.abandon();
      if (!this.#directory.online) throw this.#directory.failure;
      // Readers would skip the records of a segment that is gone.
      if (log.size !== (unopened.summary?.size ?? log.size))
        throw storageFailed(`the segments in ${log.directory} have changed while the broker ran`);
      unopened.summary = load.staysOpen || this.#host.mustStayOpen(log) ? undefined : summaryIfIdle(log, unopened);
    } catch (error) {
      log?.abandon();
      // Running out of file descriptors fails startup.
      if (isOutOfDescriptors(error) && !this.#directory.loaded) throw error;
      if (this.#state !== 'closed') this.#host.onFailed(unopened, error);
      return;
    } finally {
      this.#loads.delete(unopened);
    }
    if (unopened.summary !== undefined) return log.abandon();
    mark('log is opened late');
    this.#host.onOpened(unopened, log);
  }

  /** Waits while the disk is stalled or file descriptors are exhausted. Undefined if the broker stops first. */
  async #load(unopened: UnopenedLog): Promise<Log | undefined> {
    const directory = this.#directory;
    const isUsable = (): boolean => directory.online && !directory.writer.isStalled;
    for (let cleanShutdown = true; ; await sleep(this.#clock, RETRY_MS)) {
      if (isUsable()) await this.#prefetch(unopened);
      if (this.#budget.isSpent()) await this.#budget.next('opening logs');
      if (this.#state === 'closed') return undefined;
      if (!directory.online) throw directory.failure;
      try {
        if (isUsable()) return await this.#timed(() => this.#host.load(unopened, { cleanShutdown }));
      } catch (error) {
        if (!isOutOfDescriptors(error) || !directory.loaded) throw error;
        // A repair may be unfinished, so neither the next attempt nor the next startup trusts the files.
        cleanShutdown = false;
        directory.isSuspect = true;
      }
      if (this.#state !== 'running') return undefined;
    }
  }

  #prefetch({ topic, partition }: UnopenedLog): Promise<void> | undefined {
    const path = `${this.#directory.path}/${partitionName(topic, partition)}`;
    return this.#host.prefetch(path, this.#prefetchesLeft-- > 0 ? 'files' : 'names');
  }

  /** Times only the initial synchronous part. The rest would include other work on the event loop. */
  #timed(load: () => Promise<Log>): Promise<Log> {
    const beganMs = this.#clock.monotonicMs();
    const loading = load();
    const isSlow = this.#clock.monotonicMs() - beganMs >= SLOW_LOAD_MS;
    if (isSlow && this.#wasSlow) this.#prefetchesLeft = PREFETCHES_AFTER_SLOW_LOADS;
    this.#wasSlow = isSlow;
    return loading;
  }

  /** Finishes the loads that were requested, because some of them precede a deletion. */
  async close(): Promise<void> {
    this.#state = 'closing';
    const loads = Array.from(this.#loads.values(), ({ done }) => done);
    if (loads.length > 0) await withTimeout(this.#clock, MAX_CLOSE_MS, Promise.all(loads));
    this.#state = 'closed';
    // One of them may be in the middle of a repair.
    if (this.#loads.size > 0) this.#directory.isSuspect = true;
  }
}
