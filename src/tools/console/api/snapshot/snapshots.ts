/**
 * Caches a cluster snapshot and refreshes it in the background while the console is in use. Lists of thousands of
 * topics are served immediately, and an idle console costs nothing.
 */
import type { Clock, Timer } from '../../../../common/base/clock.ts';
import { Sleeper } from '../../../../common/base/scheduling/waiting.ts';
import { measureWork } from '../work-time.ts';
import type { ClusterSnapshot } from './cluster-snapshot.ts';
import type { SnapshotReader } from './snapshot-reader.ts';

const MIN_INTERVAL_MS = 4000;
/** The second snapshot comes sooner, because rates need two. */
const FIRST_INTERVAL_MS = 1000;
/** The refresh interval scales with the work that a snapshot takes, which limits refreshing to about 1% of a core. */
const INTERVAL_PER_MS = 100;
/** Any time beyond this per partition or group is attributed to other work on a busy machine. */
const MAX_WORK_MS_PER_ITEM = 0.25;
const MAX_INTERVAL_MS = 60_000;
/** Older snapshots are not reused, so lags and sizes are unknown until they are read again. */
const MAX_REUSED_AGE_MS = 2 * MAX_INTERVAL_MS;
/** An open page polls every few seconds. */
const IDLE_AFTER_MS = 30_000;
/** After this long, respond with a snapshot in which only the brokers and topics are fresh. */
const MAX_WAIT_MS = 150;
/**
 * With this many topics, reading the details would delay the first response, so they are deferred until it has been
 * sent.
 */
const MANY_TOPICS = 1000;
const DETAILS_DELAY_MS = 1000;

interface Listed {
  readonly snapshot: ClusterSnapshot;
  /** The number of changes that it includes. */
  readonly changes: number;
}

export class Snapshots {
  readonly #reader: Pick<SnapshotReader, 'readTopics' | 'readDetails'>;
  readonly #clock: Clock;
  /** The most recent complete snapshot. */
  #complete: ClusterSnapshot | undefined;
  /** The brokers and topics of the last refresh, with details of an earlier one. Undefined if the cluster did not respond. */
  #listed: Promise<Listed | undefined> = Promise.resolve(undefined);
  #refreshing: Promise<void> | undefined;
  #timer: Timer | undefined;
  /** False once the background refreshes have stopped or failed, and until the next refresh is complete. */
  #isKeptFresh = false;
  #usedAtMs = 0;
  /** Lets `readComplete` cut short the delay before the details are read. */
  readonly #sleeper = new Sleeper();
  #waiting = 0;
  /** Counts the changes that this console has made. */
  #changes = 0;
  /** The number of changes that `#complete` includes. */
  #included = -1;
  #isClosed = false;

  constructor(reader: Pick<SnapshotReader, 'readTopics' | 'readDetails'>, clock: Clock) {
    this.#reader = reader;
    this.#clock = clock;
  }

  /**
   * Resolves immediately while the console is in use. If the details are slow to read, the first snapshot, and the
   * first one after a change, may have only fresh brokers and topics.
   */
  read(): Promise<ClusterSnapshot> {
    return this.#read({ waits: false });
  }

  /** Also waits for offsets, sizes and groups. */
  async readComplete(): Promise<ClusterSnapshot> {
    this.#waiting++;
    this.#sleeper.wake();
    try {
      return await this.#read({ waits: true });
    } finally {
      this.#waiting--;
    }
  }

  /** Whether `readComplete` resolves at once. */
  get isCurrent(): boolean {
    return this.#isKeptFresh && this.#included === this.#changes;
  }

  /**
   * Prefetches a snapshot for the next request once the current response has been sent. Errors are left for that
   * request to report.
   */
  prepare(): void {
    this.#clock.after(DETAILS_DELAY_MS, () => void this.readComplete().catch(() => undefined), {
      keepsProcessAlive: false,
    });
  }

  async #read({ waits }: { readonly waits: boolean }): Promise<ClusterSnapshot> {
    this.#usedAtMs = this.#clock.monotonicMs();
    if (this.isCurrent) return this.#complete!;
    const changes = this.#changes;
    while (!this.#isClosed && (this.#included < changes || !this.#isKeptFresh)) {
      const refreshing = this.#refresh();
      if (!waits && !(await this.#withinLimit(refreshing))) {
        const listed = await this.#listed;
        if (listed !== undefined && listed.changes >= changes) return listed.snapshot;
      }
      await refreshing;
    }
    return this.#complete!;
  }

  /** Call this after modifying the cluster, so that the next snapshot reflects the change. */
  changed(): void {
    this.#changes++;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #withinLimit(refreshing: Promise<void>): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const timer = this.#clock.after(MAX_WAIT_MS, () => resolve(false), { keepsProcessAlive: false });
      refreshing.then(() => resolve(true), reject).finally(() => timer.cancel());
      void this.#listed.then((listed) => {
        if (listed !== undefined && hasManyTopics(listed.snapshot)) resolve(false);
      });
    });
  }

  /** Joins a refresh that is in progress. Rejects if the cluster does not respond. */
  #refresh(): Promise<void> {
    this.#refreshing ??= this.#readSnapshot().finally(() => {
      this.#isKeptFresh = this.#timer !== undefined;
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  async #readSnapshot(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    const startedMs = this.#clock.monotonicMs();
    const workSoFarMs = measureWork(this.#clock);
    const changes = this.#changes;
    const isOld = this.#complete !== undefined && startedMs - this.#complete.readAtMs > MAX_REUSED_AGE_MS;
    const previous = isOld ? undefined : this.#complete;
    const listing = this.#reader.readTopics(previous);
    this.#listed = listing.then(
      (snapshot) => ({ snapshot, changes }),
      () => undefined,
    );
    const listed = await listing;
    if (previous === undefined && hasManyTopics(listed) && this.#waiting === 0)
      await this.#sleeper.sleep(this.#clock, DETAILS_DELAY_MS, { keepsProcessAlive: false });
    this.#complete = await this.#reader.readDetails(listed, { previous, isChanged: changes > this.#included });
    this.#included = changes;
    // Waiting for a broker costs no CPU, and during an outage the pages must stay current.
    const tookMs = listed.silent.size > 0 ? 0 : workSoFarMs();
    const workMs = Math.min(tookMs, countItems(this.#complete) * MAX_WORK_MS_PER_ITEM);
    const intervalMs = previous === undefined ? FIRST_INTERVAL_MS : Math.max(MIN_INTERVAL_MS, workMs * INTERVAL_PER_MS);
    this.#schedule(Math.min(MAX_INTERVAL_MS, intervalMs));
  }

  #schedule(intervalMs: number): void {
    if (this.#isClosed) return;
    const next = (): void => {
      this.#timer = undefined;
      this.#isKeptFresh = this.#clock.monotonicMs() - this.#usedAtMs <= IDLE_AFTER_MS;
      // The next request reports the failure.
      if (this.#isKeptFresh) this.#refresh().catch(() => undefined);
    };
    this.#timer = this.#clock.after(intervalMs, next, { keepsProcessAlive: false });
  }
}

function countItems({ topics, groups }: ClusterSnapshot): number {
  let count = 0;
  for (const { ends } of topics.values()) count += ends.length;
  for (const { partitions } of groups?.values() ?? []) count += 1 + partitions.length;
  return count;
}

function hasManyTopics({ topics }: ClusterSnapshot): boolean {
  return topics.size >= MANY_TOPICS;
}
