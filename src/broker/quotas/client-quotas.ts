/**
 * Measures what clients use of their quotas, and how long to throttle those above a quota. As in Kafka, each broker
 * measures only what its own clients use there. The quotas are in the metadata.
 */
import type { Clock } from '../../base/clock.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { PartitionQuota } from '../../controller/partition-quota.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { type Quota, type QuotaClient, QuotaLimits } from '../../security/quotas/quota-limits.ts';
import { QuotaName } from '../../security/quotas/quota-names.ts';
import { burstSeconds, type QuotaWindows } from '../../security/quotas/quota-windows.ts';
import { type RecentMap, recentMeters } from '../../security/quotas/recent-map.ts';
import { TokenBucket } from '../../security/quotas/token-bucket.ts';
import { WindowedRate } from '../../security/quotas/windowed-rate.ts';

type QuotaImage = MetadataImage['security']['clientQuotas'];

export class ClientQuotas {
  readonly clock: Clock;
  readonly produce: MeasuredQuota<WindowedRate>;
  readonly fetch: MeasuredQuota<WindowedRate>;
  readonly requestTime: MeasuredQuota<WindowedRate>;
  readonly mutations: MeasuredQuota<TokenBucket>;
  readonly windows: QuotaWindows;
  readonly #image: () => MetadataImage;
  #quotas: QuotaImage | undefined;
  #isActive = false;

  /** These options cannot change while the broker runs. */
  constructor(config: BrokerConfig, dependencies: { readonly clock: Clock; readonly image: () => MetadataImage }) {
    this.clock = dependencies.clock;
    this.#image = dependencies.image;
    this.windows = clientQuotaWindows(config);
    const mutationWindows = {
      count: config.get('controller.quota.window.num'),
      sizeMs: config.get('controller.quota.window.size.seconds') * 1000,
    };
    const rates = () => recentMeters(this.windows, () => new WindowedRate(this.windows));
    this.produce = new MeasuredQuota(QuotaName.produce, rates());
    this.fetch = new MeasuredQuota(QuotaName.fetch, rates());
    this.requestTime = new MeasuredQuota(QuotaName.requestTime, rates());
    const buckets = recentMeters(mutationWindows, () => new TokenBucket(mutationWindows));
    this.mutations = new MeasuredQuota(QuotaName.mutations, buckets);
  }

  /** False if no client has a quota, which is the normal case. Then nothing needs to be measured. */
  get isActive(): boolean {
    const { clientQuotas } = this.#image().security;
    if (clientQuotas !== this.#quotas) this.#load(clientQuotas);
    return this.#isActive;
  }

  #load(quotas: QuotaImage): void {
    this.#quotas = quotas;
    const all = [this.produce, this.fetch, this.requestTime, this.mutations];
    for (const each of all) each.load(quotas.values());
    this.#isActive = all.some(({ isEmpty }) => !isEmpty);
  }
}

export function clientQuotaWindows(config: BrokerConfig): QuotaWindows {
  return { count: config.get('quota.window.num'), sizeMs: config.get('quota.window.size.seconds') * 1000 };
}

interface Measured<Meter> {
  readonly meter: Meter;
  readonly perSecond: number;
}

/** One kind of quota, with what each client has used of it. */
class MeasuredQuota<Meter> {
  readonly #name: string;
  readonly #meters: RecentMap<Meter>;
  #limits: QuotaLimits;

  constructor(name: string, meters: RecentMap<Meter>) {
    this.#name = name;
    this.#meters = meters;
    this.#limits = new QuotaLimits([], name);
  }

  get isEmpty(): boolean {
    return this.#limits.isEmpty;
  }

  load(quotas: Iterable<Quota>): void {
    this.#limits = new QuotaLimits(quotas, this.#name);
  }

  /** Undefined if the client has no quota of this kind. */
  find(client: QuotaClient, nowMs: number): Measured<Meter> | undefined {
    const limit = this.#limits.find(client);
    return limit === undefined ? undefined : { meter: this.#meters.get(limit.key, nowMs), perSecond: limit.perSecond };
  }
}

/** What one request uses of the quotas of its client. The methods return the throttle time in milliseconds. */
export class RequestUsage {
  readonly #client: QuotaClient;
  readonly #quotas: ClientQuotas;
  readonly #startedMs: number;
  #workMs: number | undefined;
  #isTimeCounted = false;
  #isExempt = false;
  #throttledUntilMs = 0;

  constructor(client: QuotaClient, quotas: ClientQuotas) {
    this.#client = client;
    this.#quotas = quotas;
    this.#startedMs = quotas.clock.monotonicMs();
  }

  /** Stops measuring processing time. Later waits do not count against the request quota. */
  endWork(): void {
    this.#workMs ??= this.#quotas.clock.monotonicMs() - this.#startedMs;
  }

  /** Notes a throttle time that has begun before the response. */
  noteThrottle(throttleMs: number): void {
    this.#throttledUntilMs = Math.max(this.#throttledUntilMs, this.#quotas.clock.monotonicMs() + throttleMs);
  }

  get remainingThrottleMs(): number {
    return Math.max(0, Math.ceil(this.#throttledUntilMs - this.#quotas.clock.monotonicMs()));
  }

  /** Counts the time of the event loop that the request has used, once. As in Kafka, a late response gets the throttle time of that moment. */
  countTime(): number {
    if (this.#isExempt) return 0;
    this.endWork();
    const percentOfSecond = this.#isTimeCounted ? 0 : this.#workMs! / 10;
    this.#isTimeCounted = true;
    return Math.min(this.#quotas.windows.sizeMs, this.#count(this.#quotas.requestTime, percentOfSecond));
  }

  /** The request comes from another broker, which has no quota. */
  exempt(): void {
    this.#isExempt = true;
  }

  countProduced(bytes: number): number {
    return this.#count(this.#quotas.produce, bytes);
  }

  /** Counts nothing if the client is throttled, because it then gets an empty response. */
  countFetched(bytes: number): number {
    const throttleMs = Math.max(this.#count(this.#quotas.fetch, bytes), this.countTime(), this.remainingThrottleMs);
    if (throttleMs > 0) this.#count(this.#quotas.fetch, -bytes);
    return throttleMs;
  }

  /** For records that a member of a share group has locked. It gets them even if it is throttled, or their locks would expire. */
  countAcquired(bytes: number): number {
    return this.#count(this.#quotas.fetch, bytes);
  }

  /** A response above this size would always exceed the quota. */
  get maxFetchBytes(): number {
    const found = this.#quotas.fetch.find(this.#client, this.#quotas.clock.monotonicMs());
    return found === undefined
      ? Number.POSITIVE_INFINITY
      : Math.floor(found.perSecond * burstSeconds(this.#quotas.windows));
  }

  /** With `isStrict`, changes above the quota are refused. Otherwise the client is only throttled. */
  mutationQuota(isStrict: boolean): MutationQuota {
    const { mutations, clock } = this.#quotas;
    return new MutationQuota({ isStrict, measured: mutations.find(this.#client, clock.monotonicMs()) }, { clock });
  }

  #count(quota: MeasuredQuota<WindowedRate>, amount: number): number {
    const nowMs = this.#quotas.clock.monotonicMs();
    const found = quota.find(this.#client, nowMs);
    if (found === undefined) return 0;
    found.meter.add(amount, nowMs);
    return found.meter.throttleMs(found.perSecond, nowMs);
  }
}

export class MutationQuota implements PartitionQuota {
  readonly #isStrict: boolean;
  readonly #measured: Measured<TokenBucket> | undefined;
  readonly #clock: Clock;
  #throttledUntilMs = 0;

  constructor(
    options: { readonly isStrict: boolean; readonly measured: Measured<TokenBucket> | undefined },
    dependencies: { readonly clock: Clock },
  ) {
    this.#isStrict = options.isStrict;
    this.#measured = options.measured;
    this.#clock = dependencies.clock;
  }

  admit(partitions: number): boolean {
    if (this.#measured === undefined) return true;
    const { meter, perSecond } = this.#measured;
    const nowMs = this.#clock.monotonicMs();
    const isAdmitted = !this.#isStrict || meter.throttleMs(perSecond, nowMs) === 0;
    if (isAdmitted) meter.take(partitions, perSecond, nowMs);
    if (!isAdmitted || !this.#isStrict) this.#throttledUntilMs = nowMs + meter.throttleMs(perSecond, nowMs);
    return isAdmitted;
  }

  /** The remaining throttle time. */
  get throttleMs(): number {
    return Math.max(0, Math.round(this.#throttledUntilMs - this.#clock.monotonicMs()));
  }
}
