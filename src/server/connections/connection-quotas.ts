/**
 * Limits the number of open connections in total, per listener and per address, and the rate of new connections. All
 * listeners of a process share one instance. As in Kafka's `ConnectionQuotas`, a new connection waits for another to
 * close if the broker or listener is full, and is rejected if its address has too many.
 */
import { assert } from '../../common/base/assert.ts';
import { type Clock, systemClock } from '../../common/base/clock.ts';
import { burstSeconds, type QuotaWindows } from '../../common/security/quotas/quota-windows.ts';
import { WindowedRate } from '../../common/security/quotas/windowed-rate.ts';
import { type RecentMap, recentMeters } from '../system/recent-map.ts';

/** Limits that a listener may have for itself. */
export interface ListenerQuotaConfig {
  /** `max.connections` */
  readonly maxConnections: number;
  /** `max.connection.creation.rate` */
  readonly maxCreationsPerSecond: number;
}

export interface ConnectionQuotaConfig extends ListenerQuotaConfig {
  /** `max.connections.per.ip` */
  readonly maxPerAddress: number;
  /** `max.connections.per.ip.overrides`, by address. */
  readonly overrides: ReadonlyMap<string, number>;
  /** `connection_creation_rate` by address. */
  readonly creationsPerAddress: ReadonlyMap<string, number>;
  /** `connection_creation_rate` of all other addresses. */
  readonly creationsPerOtherAddress: number;
  readonly windows: QuotaWindows;
  /** By name, for those that have limits of their own. */
  readonly listeners: ReadonlyMap<string, ListenerQuotaConfig>;
  /** Listeners that brokers and controllers use. The limits of the whole broker do not apply to them. */
  readonly protectedListeners: ReadonlySet<string>;
}

export interface NewConnection {
  readonly address: string;
  readonly listener: string;
  /** How many of this listener's connections may wait at once. Any more are rejected. */
  readonly maxWaiting: number;
  /** The connection counts as open from now on, until `release`. */
  accept(): void;
  /**
   * Closes the connection after `afterMs`. As in Kafka, the delay keeps clients above `connection_creation_rate` from
   * reconnecting at once.
   */
  reject(reason: string, afterMs?: number): void;
}

const UNLIMITED = 2_147_483_647;

export const UNLIMITED_CONNECTIONS: ConnectionQuotaConfig = {
  maxConnections: UNLIMITED,
  maxCreationsPerSecond: UNLIMITED,
  maxPerAddress: UNLIMITED,
  overrides: new Map(),
  creationsPerAddress: new Map(),
  creationsPerOtherAddress: UNLIMITED,
  windows: { count: 11, sizeMs: 1000 },
  listeners: new Map(),
  protectedListeners: new Set(),
};

export class ConnectionQuotas {
  #config: ConnectionQuotaConfig;
  readonly #perAddress = new Map<string, number>();
  readonly #perListener = new Map<string, number>();
  /** Oldest first. */
  readonly #waiting = new Set<NewConnection>();
  readonly #rate = new CreationRate();
  readonly #listenerRates = new Map<string, CreationRate>();
  readonly #addressRates: RecentMap<WindowedRate>;
  readonly #clock: Clock;
  #total = 0;

  constructor(config: Partial<ConnectionQuotaConfig>, { clock = systemClock }: { readonly clock?: Clock } = {}) {
    this.#config = { ...UNLIMITED_CONNECTIONS, ...config };
    this.#clock = clock;
    // The windows cannot change while the broker runs.
    const { windows } = this.#config;
    this.#addressRates = recentMeters(windows, () => new WindowedRate(windows));
  }

  /** Open connections, without those that wait. */
  get total(): number {
    return this.#total;
  }

  get config(): ConnectionQuotaConfig {
    return this.#config;
  }

  /** Accepts queued connections if the new limits allow it. Never closes a connection. */
  configure(config: Partial<ConnectionQuotaConfig>): void {
    this.#config = { ...UNLIMITED_CONNECTIONS, ...config };
    this.#acceptWaiting();
  }

  /**
   * Accepts or rejects a connection, either now or once a slot is free. Returns the limit that it is waiting for, if
   * any.
   */
  admit(connection: NewConnection): string | undefined {
    const reached = this.#reachedLimit(connection.listener);
    if (reached === undefined) {
      this.#acceptOrReject(connection);
      return undefined;
    }
    if (this.#countWaiting(connection.listener) >= connection.maxWaiting) {
      connection.reject(`${reached}, and ${connection.maxWaiting} more connections are already waiting`);
      return undefined;
    }
    this.#waiting.add(connection);
    return reached;
  }

  /** An accepted connection is closed. */
  release(address: string, listener: string): void {
    decrement(this.#perAddress, address);
    decrement(this.#perListener, listener);
    this.#total--;
    this.#acceptWaiting();
  }

  /** How long an accepted connection waits until its requests are served. */
  delayMs(listener: string, nowMs: number): number {
    const { maxCreationsPerSecond, listeners, protectedListeners, windows } = this.#config;
    const burstMs = 1000 * burstSeconds(windows);
    const brokerMs = protectedListeners.has(listener) ? 0 : this.#rate.delayMs(maxCreationsPerSecond, burstMs, nowMs);
    const own = listeners.get(listener);
    if (own === undefined) return brokerMs;
    const rate = this.#listenerRates.getOrInsertComputed(listener, () => new CreationRate());
    return Math.max(brokerMs, rate.delayMs(own.maxCreationsPerSecond, burstMs, nowMs));
  }

  /** Describes the limit that prevents another connection on this listener, if any. */
  #reachedLimit(listener: string): string | undefined {
    const { maxConnections, listeners, protectedListeners } = this.#config;
    const maxOnListener = listeners.get(listener)?.maxConnections ?? UNLIMITED;
    if ((this.#perListener.get(listener) ?? 0) >= maxOnListener) {
      return `listener ${listener} has reached max.connections=${maxOnListener}`;
    }
    if (this.#total >= maxConnections && !protectedListeners.has(listener)) {
      return `the broker has reached max.connections=${maxConnections}`;
    }
    return undefined;
  }

  #countWaiting(listener: string): number {
    let count = 0;
    for (const connection of this.#waiting) if (connection.listener === listener) count++;
    return count;
  }

  /**
   * `accept` and `reject` may close a connection at once and so call this again: each iteration checks the limits
   * again.
   */
  #acceptWaiting(): void {
    for (const connection of this.#waiting) {
      if (this.#reachedLimit(connection.listener) !== undefined) continue;
      this.#waiting.delete(connection);
      this.#acceptOrReject(connection);
    }
  }

  #acceptOrReject(connection: NewConnection): void {
    const { address, listener } = connection;
    const perSecond = this.#config.creationsPerAddress.get(address) ?? this.#config.creationsPerOtherAddress;
    const throttleMs = perSecond >= UNLIMITED ? 0 : this.#countCreation(address, perSecond);
    if (throttleMs > 0) {
      connection.reject(`its address has exceeded connection_creation_rate=${perSecond}`, throttleMs);
      return;
    }
    const fromAddress = this.#perAddress.get(address) ?? 0;
    const maxFromAddress = this.#config.overrides.get(address) ?? this.#config.maxPerAddress;
    if (fromAddress >= maxFromAddress) {
      connection.reject(`its address has reached max.connections.per.ip=${maxFromAddress}`);
      return;
    }
    this.#perAddress.set(address, fromAddress + 1);
    this.#perListener.set(listener, (this.#perListener.get(listener) ?? 0) + 1);
    this.#total++;
    connection.accept();
  }

  /**
   * Returns the delay before a connection above the rate is rejected. A rejected connection does not count toward the
   * rate.
   */
  #countCreation(address: string, perSecond: number): number {
    const nowMs = this.#clock.monotonicMs();
    const rate = this.#addressRates.get(address, nowMs);
    rate.add(1, nowMs);
    const throttleMs = rate.throttleMs(perSecond, nowMs);
    if (throttleMs > 0) rate.add(-1, nowMs);
    return Math.min(throttleMs, this.#config.windows.sizeMs);
  }
}

function decrement(counts: Map<string, number>, key: string): void {
  const count = counts.get(key);
  assert(count !== undefined, 'only an accepted connection is released');
  if (count === 1) counts.delete(key);
  else counts.set(key, count - 1);
}

/** Delays connections that exceed a rate. A burst of as many as the rate allows in `burstMs` is not delayed. */
class CreationRate {
  /** When the next connection would be due if all connections had arrived at the configured rate. */
  #dueMs = Number.NEGATIVE_INFINITY;

  delayMs(perSecond: number, burstMs: number, nowMs: number): number {
    if (perSecond >= UNLIMITED) return 0;
    // As in Kafka, a rate of 0 admits one connection per second.
    this.#dueMs = Math.max(this.#dueMs, nowMs) + 1000 / Math.max(1, perSecond);
    return Math.max(0, this.#dueMs - nowMs - burstMs);
  }
}
