/**
 * Pushes the metrics of one producer or consumer to a broker that subscribes to them (KIP-714), like Kafka's
 * `ClientTelemetryReporter`. It must not affect the application: it only uses connections that are already open, its
 * timer does not keep the process alive, and it never reports errors.
 */
import type { Timer } from '../../common/base/clock.ts';
import { type Backoff, backoffMs } from '../../common/base/scheduling/waiting.ts';
import type { Timestamp } from '../../common/base/units.ts';
import { type Uuid, ZERO_UUID } from '../../common/base/uuid.ts';
import { getTelemetrySubscriptions } from '../../common/protocol/apis/get-telemetry-subscriptions.ts';
import { pushTelemetry } from '../../common/protocol/apis/push-telemetry.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { CODECS } from '../../common/records/compression/codec-numbers.ts';
import type { BrokerConnection } from '../cluster/broker-connection.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { type Metric, writeMetrics } from './otlp-writer.ts';
import type { MetricsSource } from './standard-metrics.ts';

/** `firstMs` also delays the first request, so short-lived applications send none. The backoff doubles per failure. */
const BACKOFF: Backoff = { firstMs: 1000, maxMs: 30_000 };
/** Kafka's default and minimum of `interval.ms`. */
const DEFAULT_INTERVAL_MS = 300_000;
const MIN_INTERVAL_MS = 100;
/** Brokers reject early pushes, and Node.js timers can fire a millisecond early. */
const TIMER_MARGIN_MS = 5;
const ALL_METRICS = '*';
/** After these errors, the broker would reject every later request too. */
const FINAL_ERRORS: readonly number[] = [
  ErrorCode.INVALID_REQUEST,
  ErrorCode.INVALID_RECORD,
  ErrorCode.UNSUPPORTED_VERSION,
];

interface Subscription {
  readonly id: number;
  readonly prefixes: readonly string[];
  readonly isDelta: boolean;
  readonly maxBytes: number;
}

interface Sample<Counters> {
  readonly counters: Counters;
  readonly atMs: number;
  readonly at: Timestamp;
}

/** The part of a cluster that the pusher uses. */
export type PushTarget = Pick<Cluster, 'dependencies' | 'openConnections' | 'closing'>;

export class MetricsPusher<Counters extends Record<keyof Counters, number>> {
  readonly #cluster: PushTarget;
  readonly #source: MetricsSource<Counters>;
  readonly #first: Sample<Counters>;
  #last: Sample<Counters>;
  #instanceId: Uuid = ZERO_UUID;
  /** Undefined while the broker requests no metrics. */
  #subscription: Subscription | undefined;
  #intervalMs = DEFAULT_INTERVAL_MS;
  #failures = 0;
  #connection: BrokerConnection | undefined;
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(cluster: PushTarget, source: MetricsSource<Counters>) {
    this.#cluster = cluster;
    this.#source = source;
    this.#first = this.#sample();
    this.#last = this.#first;
    this.#schedule(BACKOFF.firstMs);
  }

  /** Sends a final push without waiting for the response. */
  stop(): void {
    if (this.#isStopped) return;
    this.#isStopped = true;
    this.#timer?.cancel();
    if (this.#subscription === undefined || this.#connection?.usable !== true) return;
    this.#push(this.#connection, this.#subscription).catch(() => undefined);
  }

  #schedule(delayMs: number): void {
    if (this.#isStopped || this.#cluster.closing.aborted) return;
    const run = async (): Promise<void> => this.#schedule(await this.#exchange().catch(() => this.#nextDelayMs()));
    this.#timer = this.#cluster.dependencies.clock.after(delayMs + TIMER_MARGIN_MS, run, { keepsProcessAlive: false });
  }

  #nextDelayMs(): number {
    const delayMs = backoffMs(BACKOFF, ++this.#failures);
    return delayMs;
  }

  /** Sends the request that is due, and resolves with the time until the next one. */
  async #exchange(): Promise<number> {
    // Stick to one broker, which holds this client's state. Kafka serves these APIs only if it has a metrics plugin.
    if (this.#connection?.usable !== true) {
      this.#connection = this.#cluster.openConnections().find(({ versions }) => versions.serves(pushTelemetry));
    }
    if (this.#connection === undefined) return this.#nextDelayMs();
    if (this.#subscription === undefined) return this.#subscribe(this.#connection);
    const errorCode = await this.#push(this.#connection, this.#subscription);
    if (errorCode !== ErrorCode.NONE) return this.#onError(errorCode);
    this.#failures = 0;
    return this.#intervalMs;
  }

  async #subscribe(connection: BrokerConnection): Promise<number> {
    const response = await connection.request(getTelemetrySubscriptions, { clientInstanceId: this.#instanceId });
    if (response.errorCode !== ErrorCode.NONE) return this.#onError(response.errorCode);
    const { clientInstanceId, pushIntervalMs, requestedMetrics: prefixes } = response;
    if (clientInstanceId !== ZERO_UUID) this.#instanceId = clientInstanceId;
    this.#intervalMs = pushIntervalMs > 0 ? Math.max(MIN_INTERVAL_MS, pushIntervalMs) : DEFAULT_INTERVAL_MS;
    if (prefixes.length === 0) return this.#intervalMs;
    const { subscriptionId: id, deltaTemporality: isDelta, telemetryMaxBytes: maxBytes } = response;
    this.#subscription = { id, prefixes, isDelta, maxBytes };
    // Jitter spreads out the pushes of clients that start together.
    return this.#intervalMs * (0.5 + this.#cluster.dependencies.random.fraction());
  }

  #onError(errorCode: number): number {
    this.#subscription = undefined;
    if (FINAL_ERRORS.includes(errorCode)) this.#isStopped = true;
    return errorCode === ErrorCode.UNKNOWN_SUBSCRIPTION_ID ? 0 : this.#intervalMs;
  }

  /** Pushes uncompressed, because all metrics together take less than 2 KB. */
  async #push(connection: BrokerConnection, subscription: Subscription): Promise<number> {
    const metrics = writeMetrics(this.#measure(subscription), this.#last.at);
    if (metrics.length > subscription.maxBytes) return ErrorCode.TELEMETRY_TOO_LARGE;
    const response = await connection.request(pushTelemetry, {
      clientInstanceId: this.#instanceId,
      subscriptionId: subscription.id,
      terminating: this.#isStopped,
      compressionType: CODECS.none,
      metrics,
    });
    return response.errorCode;
  }

  /** Returns the requested metrics, and begins the next interval. */
  #measure({ prefixes, isDelta }: Subscription): Metric[] {
    const { prefix, totals } = this.#source;
    const [before, now] = [this.#last, this.#sample()];
    this.#last = now;
    const riseSince = (start: Sample<Counters>, name: keyof Counters) => now.counters[name] - start.counters[name];
    const gauges = this.#source.gauges(
      (name) => riseSince(before, name),
      (now.atMs - before.atMs) / 1000,
      now.counters,
    );
    const start = isDelta ? before : this.#first;
    const sum = { since: start.at, isDelta };
    return [
      ...Object.entries(gauges).map(([name, value]) => ({ name: prefix + name, value })),
      ...Object.entries(totals).map(([name, each]) => ({ name: prefix + name, value: riseSince(start, each), sum })),
    ].filter(
      ({ name, value }) =>
        Number.isFinite(value) && prefixes.some((wanted) => wanted === ALL_METRICS || name.startsWith(wanted)),
    );
  }

  #sample(): Sample<Counters> {
    const { clock } = this.#cluster.dependencies;
    return { counters: this.#source.read(), atMs: clock.monotonicMs(), at: clock.wallMs() };
  }
}
