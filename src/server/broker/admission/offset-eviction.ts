/**
 * Bounds the memory of offsets that never expire. Once groups use half of their limit, it deletes stale offsets and the groups that
 * have no others, oldest first. New groups are rejected only at three quarters, so stale offsets do not keep them out.
 */
import type { Timestamp } from '../../../common/base/units.ts';
import { evictStaleOffsets, staleOffsetsOf } from '../../coordinator/group/offsets/expiry.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { Feature } from '../features/feature.ts';
import type { BrokerServices } from '../services.ts';
import { groupBytes } from './group-memory.ts';

type Services = Pick<BrokerServices, 'clock' | 'config' | 'groups' | 'logger' | 'stateLimits'>;

interface StaleGroup {
  readonly groupId: string;
  readonly sinceMs: Timestamp;
}

const START_SHARE = 0.5;
/** Lower than the start, so that each new group does not cause a scan of all groups. */
const END_SHARE = 0.45;
/** After a scan that did not free enough, requests wait this long before they cause another. */
const SCAN_BACKOFF_MS = 10_000;
/** The writes of this many groups are in flight at once. */
const MAX_WRITES = 200;
const MAX_NAMED_GROUPS = 10;
const ACTIVITY = 'evicting stale offsets';

export class OffsetEviction implements Feature {
  readonly #services: Services;
  #isRunning = false;
  #nextScanMs = Number.NEGATIVE_INFINITY;

  constructor(services: Services) {
    this.#services = services;
    services.stateLimits.groups.onGrowth(() => this.#startIfDue());
  }

  /** Groups also grow without requests, when a coordinator loads them, and their limit shrinks as other state grows. */
  async inspect(): Promise<void> {
    this.#startIfDue();
  }

  #startIfDue(): void {
    const { clock, config, logger } = this.#services;
    if (this.#isRunning || this.#bytesAbove(START_SHARE) < 0 || clock.monotonicMs() < this.#nextScanMs) return;
    if (config().hasExplicitValue('offsets.retention.minutes')) return;
    this.#isRunning = true;
    void this.#evict()
      .catch((error: unknown) => logger.error('Cannot delete stale offsets', { error: String(error) }))
      .then(() => {
        this.#isRunning = false;
      });
  }

  #bytesAbove(share: number): number {
    const limit = this.#services.stateLimits.groups;
    return limit.usedBytes - share * limit.limitFor('high');
  }

  async #evict(): Promise<void> {
    const { clock, logger } = this.#services;
    const budget = TurnBudget.of(clock);
    // The request that caused this may be about to use a stale group.
    await budget.next(ACTIVITY);
    const stale = await this.#findStaleGroups(budget);
    const evicted: string[] = [];
    let excessBytes = this.#bytesAbove(END_SHARE);
    const onFreed = (bytes: number): void => {
      excessBytes -= bytes;
    };
    for (let next = 0; next < stale.length && excessBytes > 0;) {
      const writes: Promise<string[]>[] = [];
      do writes.push(this.#evictGroup(stale[next++]!.groupId, onFreed));
      while (next < stale.length && excessBytes > 0 && writes.length < MAX_WRITES && !budget.isSpent());
      evicted.push(...(await Promise.all(writes)).flat());
      if (budget.isSpent()) await budget.next(ACTIVITY);
    }
    if (excessBytes > 0) this.#nextScanMs = clock.monotonicMs() + SCAN_BACKOFF_MS;
    if (evicted.length === 0) return;
    logger.warn('Deleted offsets that were unused for seven days, because groups use half of their memory limit', {
      groups: evicted.length,
      oldest: evicted.slice(0, MAX_NAMED_GROUPS).join(', '),
      remedy: 'To keep more offsets, delete unneeded groups or raise --max-old-space-size in NODE_OPTIONS.',
    });
  }

  /** Oldest first. */
  async #findStaleGroups(budget: TurnBudget): Promise<StaleGroup[]> {
    const stale: StaleGroup[] = [];
    for (const { context } of this.#services.groups.states()) {
      await budget.map(ACTIVITY, [...context.groups.values()], (group) => {
        const sinceMs = staleOffsetsOf(context, group).reduce((latest, each) => Math.max(latest, each.sinceMs), -1);
        if (sinceMs >= 0) stale.push({ groupId: group.groupId, sinceMs });
      });
    }
    return stale.sort((left, right) => left.sinceMs - right.sinceMs);
  }

  /** Decides again, because the group may have come back since the scan. Resolves with its id if it has lost offsets. */
  #evictGroup(groupId: string, onFreed: (bytes: number) => void): Promise<string[]> {
    const { groups, stateLimits } = this.#services;
    const bytes = (): number => groupBytes(groups.activeStateOf(groupId)?.context, groupId);
    const bytesBefore = bytes();
    // A shard that is loading would apply the write later, when it no longer counts toward the excess.
    if (bytesBefore === 0) return Promise.resolve([]);
    const written = groups.write<string[]>(
      groupId,
      ({ context }) => {
        const records = evictStaleOffsets(context, groupId);
        return { records, reply: records.length === 0 ? [] : [groupId] };
      },
      // After a timeout, the records are still in the log.
      () => (bytes() < bytesBefore ? [groupId] : []),
    );
    const freedBytes = bytesBefore - bytes();
    stateLimits.groups.release(freedBytes);
    onFreed(freedBytes);
    return written;
  }
}
