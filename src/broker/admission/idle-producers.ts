/**
 * Forgets the idempotent producers that have been idle for the longest time, before new ones must be refused. Programs that
 * create a producer for each task would otherwise lock all new producers out until producer.id.expiration.ms has passed.
 */
import type { Clock, Timer } from '../../base/clock.ts';
import type { StateLimit } from '../../base/state-limits.ts';
import type { Log } from '../../storage/log/log.ts';
import { PRODUCER_BYTES } from './producer-refusal.ts';

const MINUTE_MS = 60_000;
/** By default, Java's producer retries a batch for two minutes, and librdkafka for five. */
const MIN_IDLE_MINUTES = 15;
/** New producers are refused from three quarters on. The difference is for those that arrive within a minute. */
const KEPT_SHARE = 0.5;

interface Dependencies {
  readonly logs: { all(): Iterable<Log> };
  readonly clock: Clock;
}

export function watchIdleProducers(limit: StateLimit, { logs, clock }: Dependencies): Timer {
  return clock.every(MINUTE_MS, () => {
    const countsByMinutes = new Map<number, number>();
    const count = (minutes: number): void => {
      if (minutes > MIN_IDLE_MINUTES) countsByMinutes.set(minutes, (countsByMinutes.get(minutes) ?? 0) + 1);
    };
    let excess = -(limit.limitBytes * KEPT_SHARE) / PRODUCER_BYTES;
    for (const log of logs.all()) {
      excess += log.producerCount;
      log.countIdleMinute(count);
    }
    if (excess <= 0 || countsByMinutes.size === 0) return;
    const minutes = minutesToForget(countsByMinutes, excess);
    for (const log of logs.all()) log.forgetIdleProducers(minutes);
    limit.reportShortage();
  });
}

/** The longest idle time that `excess` producers have reached, or the shortest one if there are fewer. */
function minutesToForget(countsByMinutes: ReadonlyMap<number, number>, excess: number): number {
  const longestFirst = [...countsByMinutes.keys()].sort((left, right) => right - left);
  let total = 0;
  for (const minutes of longestFirst) {
    total += countsByMinutes.get(minutes)!;
    if (total >= excess) return minutes;
  }
  return longestFirst.at(-1)!;
}
