/**
 * For clients of a6113bd7. Before their first job for later, they turn on delayed delivery unless they read that it is on. That
 * needs a right and excludes tiering, and a queue keeps delivery times anyway. So they read `true` as the default of a queue.
 */
import { DELAYED_DELIVERY_CONFIG, isQueue } from '../../../common/config-names/queues.ts';
import type { ConfigEntry } from '../../config/describe.ts';

/** The version is the same in later builds, so those set `knowsQueues` in the request. 2df36557 does not yet. */
export function isClientBeforeQueues(software: { name: string; version: string } | undefined, knowsQueues: boolean) {
  return !knowsQueues && software?.name === 'sluice' && software.version === '0.1.0';
}

export function withAssumedDelays(entries: ConfigEntry[], own: ReadonlyMap<string, string>): ConfigEntry[] {
  if (!isQueue(own) || own.has(DELAYED_DELIVERY_CONFIG)) return entries;
  return entries.map((entry) => (entry.name === DELAYED_DELIVERY_CONFIG ? { ...entry, value: 'true' } : entry));
}
