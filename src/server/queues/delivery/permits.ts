/**
 * Enforces a queue's rate limit. The leader of partition 0 counts the deliveries of all partitions, and the other
 * leaders request permits from it.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { Fifo } from '../../../common/base/collections/fifo.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Uuid } from '../../../common/base/uuid.ts';
import { JobAction, JobState, sluiceJobs } from '../../../common/protocol/apis/sluice-jobs.ts';
import { ErrorCode, errorName } from '../../../common/protocol/error-codes.ts';
import type { ShareGroupSettings } from '../../config/share-group-settings.ts';
import type { SharePartitionKey } from '../../coordinator/share/share-state-store.ts';
import { NO_LEADER } from '../../metadata/image.ts';
import type { Partition } from '../../replication/partition.ts';
import type { Replicas } from '../../replication/replicas.ts';
import type { LeadersDependencies } from '../../replication/routing/leaders.ts';
import { Alarm } from '../group-partition/alarm.ts';
import type { Ledger, Ledgers } from '../jobs/ledger-types.ts';

export interface PermitsDependencies extends Pick<LeadersDependencies, 'clock' | 'image' | 'brokers'> {
  readonly random: Random;
  readonly replicas: Pick<Replicas, 'findById'>;
  readonly ledgers: Ledgers;
  readonly settingsOf: (groupId: string) => ShareGroupSettings;
}

export interface Grant {
  readonly count: number;
  /** How long to wait before asking again, if `count` is less than requested. */
  readonly waitMs: number;
  readonly failure?: string;
}

/** The wait is capped because the limit may be raised in the meantime. */
const MAX_WAIT_MS = 1000;
/** Without jitter, partitions on the same broker as partition 0 would always ask first and starve the others. */
const MAX_JITTER_MS = 20;
/** A permit counts from the time it is granted, so it must expire rather than be saved up for a burst. */
const PERMIT_LIFE_MS = 100;
const MAX_WINDOW_ENTRIES = 1000;
const REQUEST = { connectionClass: 'permits', timeoutMs: 5000 } as const;
const NOT_NOW: Grant = { count: 0, waitMs: 100 };

export class Permits {
  readonly #dependencies: PermitsDependencies;
  readonly #windows = new WeakMap<Ledger, Map<string, RateWindow>>();

  constructor(dependencies: PermitsDependencies) {
    this.#dependencies = dependencies;
  }

  /** Grants nothing unless this broker leads partition 0. A negative `wanted` returns permits granted `ageMs` ago. */
  take(topicId: Uuid, groupId: string, wanted: number, ageMs = 0): Grant {
    const { ledgers, settingsOf, clock, random } = this.#dependencies;
    const settings = settingsOf(groupId);
    const source = this.#firstPartition(topicId);
    const ledger = source && ledgers.of(source);
    // If no limit is configured, either this broker or the requester has stale metadata.
    if (ledger === undefined || ledger instanceof Promise || settings.rateMax === 0) return NOT_NOW;
    const windows = this.#windows.get(ledger) ?? new Map<string, RateWindow>();
    const window = windows.get(groupId) ?? recentDeliveries(ledger, groupId, settings, clock);
    this.#windows.set(ledger, windows.set(groupId, window));
    if (wanted < 0) window.remove(-wanted, clock.monotonicMs() - ageMs);
    const { count, waitMs } = window.take(wanted, clock.monotonicMs(), settings);
    if (count >= wanted) return { count, waitMs: 0 };
    const jitterMs = random.fraction() * Math.min(MAX_JITTER_MS, settings.rateMs / 10);
    return { count, waitMs: Math.ceil(Math.min(waitMs, MAX_WAIT_MS) + jitterMs) };
  }

  supplyFor({ topicId, groupId }: SharePartitionKey, wake: () => void): PermitSupply {
    const { clock, settingsOf } = this.#dependencies;
    const ask = (wanted: number, ageMs = 0) =>
      this.#firstPartition(topicId) === undefined
        ? this.#askLeader(topicId, groupId, wanted, ageMs)
        : this.take(topicId, groupId, wanted, ageMs);
    return new PermitSupply({ clock, ask, wake, hasLimit: () => settingsOf(groupId).rateMax > 0 });
  }

  #firstPartition(topicId: Uuid): Partition | undefined {
    const source = this.#dependencies.replicas.findById(topicId, 0);
    return typeof source !== 'number' && source.isLeader ? source : undefined;
  }

  async #askLeader(topicId: Uuid, groupId: string, limit: number, maxWaitMs: number): Promise<Grant> {
    const { image, brokers } = this.#dependencies;
    const topic = image().topics.byId.get(topicId);
    const leader = topic?.partitions[0]?.leader ?? NO_LEADER;
    if (topic === undefined || leader === NO_LEADER) return { ...NOT_NOW, failure: 'partition 0 has no leader' };
    try {
      const request = {
        topic: topic.name,
        partition: 0,
        groupId,
        action: JobAction.permits,
        ids: [],
        limit,
        maxWaitMs,
      };
      const { errorCode, count, waitMs } = await brokers.request(leader, sluiceJobs, request, REQUEST);
      if (errorCode === ErrorCode.NONE) return { count, waitMs };
      return { ...NOT_NOW, failure: `broker ${leader} returned ${errorName(errorCode)}` };
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
      return { ...NOT_NOW, failure: error.message };
    }
  }
}

interface SupplyDependencies {
  readonly clock: Clock;
  readonly hasLimit: () => boolean;
  readonly ask: (wanted: number, ageMs?: number) => Grant | Promise<Grant>;
  readonly wake: () => void;
}

/** The permits of one partition. */
export class PermitSupply {
  /** The failure of the last permit request, if any. */
  failure: string | undefined;
  readonly #dependencies: SupplyDependencies;
  readonly #alarm: Alarm;
  #count = 0;
  #validUntilMs = 0;
  #mayAsk = true;
  #isAsking = false;
  /** Unused permits by grant time. They are returned at the end of the event loop turn. */
  readonly #unused = new Map<number, number>();

  constructor(dependencies: SupplyDependencies) {
    this.#dependencies = dependencies;
    this.#alarm = new Alarm(dependencies.clock, () => {
      this.#mayAsk = true;
      dependencies.wake();
    });
  }

  /** `wake` is called when permits can be requested again. */
  get isExhausted(): boolean {
    return !this.#mayAsk && this.#count === 0 && this.#dependencies.hasLimit();
  }

  /** Returns how many of the `wanted` jobs may be delivered now. */
  available(wanted: number): number {
    const { clock, hasLimit, ask, wake } = this.#dependencies;
    if (!hasLimit()) return wanted;
    if (this.#count > 0 && clock.monotonicMs() > this.#validUntilMs) {
      this.giveBack(this.#count, this.#validUntilMs - PERMIT_LIFE_MS);
      this.#count = 0;
    }
    if (this.#count === 0 && this.#mayAsk && !this.#isAsking) {
      this.#mayAsk = false;
      this.#isAsking = true;
      const grant = ask(wanted);
      if (grant instanceof Promise) void grant.then((granted) => this.#receive(granted)).then(wake);
      else this.#receive(grant);
    }
    return Math.min(wanted, this.#count);
  }

  use(count: number): void {
    this.#count = Math.max(0, this.#count - count);
  }

  /** Returns unused permits, because only jobs that start count toward the limit. */
  giveBack(count: number, grantedMs: number): void {
    if (!this.#dependencies.hasLimit()) return;
    if (this.#unused.size === 0) this.#dependencies.clock.afterTurn(() => void this.#returnUnused());
    this.#unused.set(grantedMs, (this.#unused.get(grantedMs) ?? 0) + count);
  }

  async #returnUnused(): Promise<void> {
    const { clock, ask } = this.#dependencies;
    const unused = [...this.#unused];
    this.#unused.clear();
    await Promise.all(unused.map(([atMs, count]) => ask(-count, Math.floor(clock.monotonicMs() - atMs))));
    if (!this.#isAsking) this.#alarm.ringIn(0);
  }

  close(): void {
    this.#alarm.close();
  }

  #receive({ count, waitMs, failure }: Grant): void {
    this.#isAsking = false;
    this.failure = failure;
    this.#count = count;
    this.#validUntilMs = this.#dependencies.clock.monotonicMs() + PERMIT_LIFE_MS;
    this.#mayAsk = count > 0 && waitMs === 0;
    if (!this.#mayAsk) this.#alarm.ringIn(waitMs);
  }
}

/** A sliding window. Deliveries that are close in time share an entry, which is stamped with the latest of them. */
class RateWindow {
  readonly #entries = new Fifo<{ sinceMs: number; atMs: number; count: number }>();
  #newest = { sinceMs: Number.NEGATIVE_INFINITY, atMs: 0, count: 0 };
  #total = 0;

  take(wanted: number, nowMs: number, { rateMax, rateMs }: ShareGroupSettings): Grant {
    const entries = this.#entries;
    while (entries.first !== undefined && entries.first.atMs + rateMs <= nowMs) this.#total -= entries.shift()!.count;
    const count = Math.max(0, Math.min(wanted, rateMax - this.#total));
    if (count > 0) this.add(count, nowMs, rateMs);
    return { count, waitMs: (entries.first?.atMs ?? nowMs) + rateMs - nowMs };
  }

  /**
   * Removes permits from the newest entries up to `grantedMs`. Entries that have left the window no longer count
   * anyway.
   */
  remove(count: number, grantedMs: number): void {
    let left = count;
    for (const entry of this.#entries.toArray().reverse()) {
      const removed = entry.sinceMs <= grantedMs + 1 ? Math.min(left, entry.count) : 0;
      entry.count -= removed;
      this.#total -= removed;
      left -= removed;
    }
  }

  add(count: number, atMs: number, rateMs: number): void {
    if (this.#entries.length === 0 || atMs - this.#newest.sinceMs > rateMs / MAX_WINDOW_ENTRIES) {
      this.#newest = { sinceMs: atMs, atMs, count: 0 };
      this.#entries.push(this.#newest);
    }
    this.#newest.atMs = atMs;
    this.#newest.count += count;
    this.#total += count;
  }
}

/** Rebuilds the window on a new leader from the running and finished jobs in its own partition. */
function recentDeliveries(ledger: Ledger, groupId: string, { rateMs }: ShareGroupSettings, clock: Clock): RateWindow {
  const [wallMs, nowMs] = [clock.wallMs(), clock.monotonicMs()];
  const times: number[] = [];
  for (const { state, timeMs } of new Map(ledger.tables()).get(groupId)?.rows(0) ?? []) {
    const wasDelivered = state !== JobState.waiting && state !== JobState.cancelled;
    if (wasDelivered && timeMs > wallMs - rateMs) times.push(nowMs - Math.max(0, wallMs - timeMs));
  }
  const window = new RateWindow();
  for (const atMs of Float64Array.from(times).sort()) window.add(1, atMs, rateMs);
  return window;
}
