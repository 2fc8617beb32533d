/**
 * Throttles a client that is above a quota: no further request of its connection is read until the throttle time has passed.
 * The response is not delayed, and contains the rest of that time (KIP-219).
 */
import type { Connection } from '../../network/connection.ts';
import { CLOSE, NO_REPLY, type Outcome } from '../requests/handler.ts';
import type { RequestUsage } from './client-quotas.ts';

/** If only responses throttled, a client could pipeline any number of requests behind one that waits. */
export function throttleOnArrival(connection: Connection, usage: RequestUsage, throttleMs: number): void {
  if (throttleMs === 0) return;
  usage.noteThrottle(throttleMs);
  connection.throttle(throttleMs);
}

export function throttleResponse(
  connection: Connection,
  usage: RequestUsage,
  outcome: Outcome<unknown>,
): Outcome<unknown> {
  if (outcome === CLOSE || outcome === NO_REPLY) return outcome;
  const handlerThrottleMs = (outcome as { readonly throttleTimeMs?: number }).throttleTimeMs ?? 0;
  const throttleTimeMs = Math.max(handlerThrottleMs, usage.countTime(), usage.remainingThrottleMs);
  if (throttleTimeMs === 0) return outcome;
  connection.throttle(throttleTimeMs);
  return { ...(outcome as object), throttleTimeMs };
}
