/** The effective settings of a share group: its own configs, falling back to the broker's. */
import type { BrokerConfig } from './broker-config.ts';
import { groupConfigValue, plainGroupValue } from './group-config.ts';
import { type OffsetReset, parseOffsetReset } from './offset-reset.ts';

export interface ShareGroupSettings {
  readonly sessionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly assignmentIntervalMs: number;
  readonly recordLockDurationMs: number;
  readonly deliveryCountLimit: number;
  readonly maxRecordLocks: number;
  readonly autoOffsetReset: OffsetReset;
  readonly isReadCommitted: boolean;
  readonly allowsRenewal: boolean;
  readonly retryBackoffMs: number;
  readonly retryBackoffMultiplier: number;
  readonly retryBackoffMaxMs: number;
  readonly hasKeyOrder: boolean;
  /** This setting and those below apply only to topics that are queues. */
  readonly queueAttempts: number;
  readonly isPaused: boolean;
  /** The maximum number of deliveries per `rateMs`, or 0 for no limit. */
  readonly rateMax: number;
  readonly rateMs: number;
}

/** `own` are the configs of the group. They are parsed on each call. */
export function shareGroupSettings(broker: BrokerConfig, own: ReadonlyMap<string, string>): ShareGroupSettings {
  const deliveryCountLimit = groupConfigValue(broker, own, 'share.delivery.count.limit');
  return {
    sessionTimeoutMs: groupConfigValue(broker, own, 'share.session.timeout.ms'),
    heartbeatIntervalMs: groupConfigValue(broker, own, 'share.heartbeat.interval.ms'),
    assignmentIntervalMs: groupConfigValue(broker, own, 'share.assignment.interval.ms'),
    recordLockDurationMs: groupConfigValue(broker, own, 'share.record.lock.duration.ms'),
    deliveryCountLimit,
    maxRecordLocks: groupConfigValue(broker, own, 'share.partition.max.record.locks'),
    autoOffsetReset: parseOffsetReset(plainGroupValue(own, 'share.auto.offset.reset')) ?? { kind: 'latest' },
    isReadCommitted: plainGroupValue(own, 'share.isolation.level') === 'read_committed',
    allowsRenewal: plainGroupValue(own, 'share.renew.acknowledge.enable'),
    retryBackoffMs: plainGroupValue(own, 'sluice.share.retry.backoff.ms'),
    retryBackoffMultiplier: plainGroupValue(own, 'sluice.share.retry.backoff.multiplier'),
    retryBackoffMaxMs: plainGroupValue(own, 'sluice.share.retry.backoff.max.ms'),
    hasKeyOrder: plainGroupValue(own, 'sluice.share.order') === 'key',
    queueAttempts: plainGroupValue(own, 'sluice.queue.attempts') ?? deliveryCountLimit,
    isPaused: plainGroupValue(own, 'sluice.queue.paused'),
    rateMax: plainGroupValue(own, 'sluice.queue.rate.max'),
    rateMs: plainGroupValue(own, 'sluice.queue.rate.ms'),
  };
}

const remembered = new WeakMap<ReadonlyMap<string, string>, { broker: BrokerConfig; settings: ShareGroupSettings }>();

/** A memoized version for the request path. Both arguments are immutable, so they can serve as the cache key. */
export function cachedShareGroupSettings(broker: BrokerConfig, own: ReadonlyMap<string, string>): ShareGroupSettings {
  const known = remembered.get(own);
  if (known?.broker === broker) return known.settings;
  const settings = shareGroupSettings(broker, own);
  remembered.set(own, { broker, settings });
  return settings;
}
