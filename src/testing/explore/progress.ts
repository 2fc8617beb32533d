/** Tracks the service's progress in one run, based on what the brokers and proxies observe. */

import { systemClock } from '../../common/base/clock.ts';
import { sleep } from '../../common/base/scheduling/waiting.ts';
import { partitionName } from '../../common/base/units.ts';
import { committedOffsetOf } from '../faults/commits.ts';
import type { RecordRange } from '../faults/point.ts';
import type { Recoveries } from '../faults/recoveries.ts';
import { findGroup, isSettled } from '../groups.ts';
import type { RunningCluster } from '../running-cluster.ts';
import type { Proxies } from './proxy/proxies.ts';

/** A service that has no known work left is idle after this time. */
export const IDLE_MS = 100;
/** How much longer than its quiet time `settle` waits for a service that is never idle. */
const MAX_BUSY_MS = 1000;
/** Time for a new process to start and join its groups. */
const MAX_JOIN_MS = 10_000;
const STEP_MS = 10;
/** A longer step means that this process was stalled, and probably the service too. */
const MAX_STEP_MS = 25;

export class Progress {
  /** The longest time from a delivery to its commit. */
  commitDelayMs = 0;
  /** The records that were delivered or written. */
  records = 0;
  readonly #cluster: RunningCluster;
  readonly #proxies: Proxies;
  readonly #recoveries: Recoveries;
  /** By partition and consumer group, the records from the first delivery to the end of the last. */
  readonly #delivered = new Map<string, RecordRange>();
  readonly #lastDeliveryMs = new Map<string, number>();
  #events = 0;

  constructor(cluster: RunningCluster, proxies: Proxies, recoveries: Recoveries) {
    this.#cluster = cluster;
    this.#proxies = proxies;
    this.#recoveries = recoveries;
  }

  /** The consumer groups that have received records and not committed them. */
  get busyGroups(): string[] {
    return [...new Set(this.uncommitted.map(({ group }) => group!))];
  }

  get delivered(): RecordRange[] {
    return [...this.#delivered.values()];
  }

  get uncommitted(): RecordRange[] {
    return this.delivered
      .map((range) => ({ ...range, from: Math.max(range.from, committedOffsetOf(this.#cluster, range)) }))
      .filter(({ from, to }) => from < to);
  }

  /** The consumer groups that have received records. */
  get groups(): string[] {
    return [...this.#lastDeliveryMs.keys()];
  }

  get isCaughtUp(): boolean {
    return this.busyGroups.length === 0;
  }

  get isIdle(): boolean {
    return this.isCaughtUp && !this.#proxies.isBusy;
  }

  onActivity(): void {
    this.#events++;
  }

  onRecords(ranges: readonly RecordRange[]): void {
    for (const range of ranges) {
      const { topic, partition, group, from, to } = range;
      this.onActivity();
      this.records += to - from;
      if (group === undefined || findGroup(this.#cluster, group)?.group.type === 'share') continue;
      const key = `${partitionName(topic, partition)} ${group}`;
      this.#delivered.set(key, { ...range, from: Math.min(from, this.#delivered.get(key)?.from ?? from) });
      this.#lastDeliveryMs.set(group, systemClock.monotonicMs());
    }
  }

  onCommit(group: string): void {
    if (!this.busyGroups.includes(group)) return;
    this.onActivity();
    this.commitDelayMs = Math.max(this.commitDelayMs, systemClock.monotonicMs() - this.#lastDeliveryMs.get(group)!);
  }

  /** Waits until the service has done what it can. Known work that makes no progress gets `patienceMs`. */
  settle(patienceMs: number): Promise<void> {
    const quietMs = () => (this.isIdle ? IDLE_MS : patienceMs);
    return this.untilQuiet(quietMs, patienceMs + MAX_BUSY_MS);
  }

  /** Waits until the groups with unfinished records have members, or the service exits. Resolves to false on a timeout. */
  untilJoined(hasExited = () => false): Promise<boolean> {
    const hasJoined = (id: string) => {
      const group = findGroup(this.#cluster, id)?.group;
      return group !== undefined && !group.isEmpty && isSettled(group);
    };
    return this.#recoveries.within(MAX_JOIN_MS, () => hasExited() || this.busyGroups.every(hasJoined));
  }

  /** Waits until nothing has happened for `quietMs`, but at most `maxMs`. */
  async untilQuiet(quietMs: () => number, maxMs: number): Promise<void> {
    for (let waitedMs = 0, idleMs = 0; idleMs < quietMs() && waitedMs < maxMs && !this.#recoveries.hasEnded;) {
      const [events, startedMs] = [this.#events, systemClock.monotonicMs()];
      await sleep(systemClock, STEP_MS);
      const stepMs = Math.min(MAX_STEP_MS, systemClock.monotonicMs() - startedMs);
      waitedMs += stepMs;
      idleMs = events === this.#events ? idleMs + stepMs : 0;
    }
  }
}
