/**
 * Collects the metrics of clients (KIP-714). An administrator defines subscriptions. A client asks which metrics the broker wants,
 * and sends them at the interval of the subscription. The broker keeps the last values of each client.
 */
import { heapBytesOf } from '../../../common/base/bytes/heap-bytes.ts';
import type { Clock } from '../../../common/base/clock.ts';
import { javaAddressText } from '../../../common/base/ip-address.ts';
import type { Random } from '../../../common/base/random.ts';
import type { Timestamp } from '../../../common/base/units.ts';
import { newUuid, type Uuid, ZERO_UUID } from '../../../common/base/uuid.ts';
import type { GetTelemetrySubscriptionsResponse } from '../../../common/protocol/apis/get-telemetry-subscriptions.ts';
import type { PushTelemetryRequest } from '../../../common/protocol/apis/push-telemetry.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { CODECS, decompress } from '../../../common/records/compression/codecs.ts';
import { CorruptRecords } from '../../../common/records/corrupt-records.ts';
import { crc32c } from '../../../common/records/crc32c.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import {
  type ClientAttribute,
  type MetricsSubscription,
  metricsSubscription,
} from '../../config/client-metrics-config.ts';
import type { Connection } from '../../connections/connection.ts';
import { sessionKey } from '../../connections/session-slots.ts';
import { type MetadataImage, RESOURCE_TYPE, resourceOfConfigKey } from '../../metadata/image.ts';
import { noStateLimit, type StateLimit } from '../../system/state-limits.ts';
import { MalformedMetrics, type MetricPoint, readMetrics } from './otlp-metrics.ts';

export interface ClientSoftware {
  readonly name: string;
  readonly version: string;
}

/** The software name and version that the client sent in ApiVersions. */
export const CLIENT_SOFTWARE = sessionKey<ClientSoftware>('client software');

export interface MeasuredClient {
  readonly instanceId: Uuid;
  readonly clientId: string;
  readonly address: string;
  readonly port: number;
  readonly software: ClientSoftware | undefined;
  /** When the last metrics arrived; undefined if none did. */
  readonly measuredAt: Timestamp | undefined;
  /** Client-level metrics by name, such as `org.apache.kafka.producer.request.latency.avg`. */
  readonly metrics: ReadonlyMap<string, number>;
}

interface Instance {
  client: MeasuredClient;
  /** The instances whose last request came over the same connection. */
  siblings: Set<Uuid> | undefined;
  bytes: number;
  subscription: ClientSubscription;
  /** The version of the configured subscriptions from which `subscription` was derived. */
  version: number;
  lastGetMs: number;
  lastPushMs: number;
  lastRequestMs: number;
  isTerminating: boolean;
  lastError: ErrorCode;
}

interface ClientSubscription {
  readonly id: number;
  readonly metrics: readonly string[];
  readonly intervalMs: number;
}

export interface ClientMetricsDependencies {
  readonly clock: Clock;
  readonly random: Random;
  readonly config: () => BrokerConfig;
  readonly image: () => MetadataImage;
  readonly memory?: StateLimit;
}

/** The same limit as in Kafka. The least recently active client is evicted first. */
const MAX_CLIENTS = 16_384;
const MIN_EXPIRY_MS = 60_000;
const MISSED_INTERVALS = 3;
const DEFAULT_INTERVAL_MS = 5 * 60 * 1000;
const ALL_METRICS = '*';
/** Kafka's order. Clients choose the first one that they support. */
const ACCEPTED_CODECS = [CODECS.zstd, CODECS.lz4, CODECS.gzip, CODECS.snappy];
const MAX_METRICS_PER_CLIENT = 100;
const INSTANCE_BYTES = 500;
const INSTANCES = sessionKey<Set<Uuid>>('client instances');
const PREFIX = 'org.apache.kafka.';
/** The only attribute allowed on a client-level metric, as opposed to a per-broker, per-topic or per-partition one. */
const CLIENT_ID_ATTRIBUTE = 'client_id';

export class ClientMetrics {
  readonly #dependencies: ClientMetricsDependencies;
  /** In the order of their last requests. */
  readonly #instances = new Map<Uuid, Instance>();
  readonly #memory: StateLimit;
  #configs: MetadataImage['configs'] | undefined;
  #subscriptionText = '';
  #subscriptions: readonly MetricsSubscription[] = [];
  /** Incremented whenever a subscription changes. */
  #version = 0;

  constructor(dependencies: ClientMetricsDependencies) {
    this.#dependencies = dependencies;
    this.#memory = dependencies.memory ?? noStateLimit(dependencies.clock);
  }

  /** The recently active clients. */
  clients(): MeasuredClient[] {
    this.#expire();
    return Array.from(this.#instances.values(), ({ client }) => client);
  }

  subscribe(instanceId: Uuid, clientId: string | null, connection: Connection): GetTelemetrySubscriptionsResponse {
    const id = instanceId === ZERO_UUID ? newUuid(this.#dependencies.random) : instanceId;
    const instance = this.#instance(id, clientId, connection);
    const nowMs = this.#dependencies.clock.monotonicMs();
    const isDue = nowMs - Math.max(instance.lastGetMs, instance.lastPushMs) >= instance.subscription.intervalMs;
    if (isDue) instance.lastGetMs = nowMs;
    // After these errors, the client must fetch its subscription again immediately.
    const mayRepeat =
      instance.lastError === ErrorCode.UNKNOWN_SUBSCRIPTION_ID ||
      instance.lastError === ErrorCode.UNSUPPORTED_COMPRESSION_TYPE;
    if (!isDue && !mayRepeat) return rejection(ErrorCode.THROTTLING_QUOTA_EXCEEDED);
    instance.lastError = ErrorCode.NONE;
    const { id: subscriptionId, metrics, intervalMs } = instance.subscription;
    return {
      errorCode: ErrorCode.NONE,
      clientInstanceId: id,
      subscriptionId,
      acceptedCompressionTypes: ACCEPTED_CODECS,
      pushIntervalMs: intervalMs,
      telemetryMaxBytes: this.#maxBytes,
      // Only the last values are kept, so clients must send cumulative sums, not deltas.
      deltaTemporality: false,
      requestedMetrics: [...metrics],
    };
  }

  /** Returns the error code for the client. */
  push(request: PushTelemetryRequest, clientId: string | null, connection: Connection): ErrorCode {
    const { clientInstanceId, terminating } = request;
    if (clientInstanceId === ZERO_UUID) return ErrorCode.INVALID_REQUEST;
    const instance = this.#instance(clientInstanceId, clientId, connection);
    const error = this.#pushError(instance, request) ?? this.#keep(instance, request);
    instance.lastError = error;
    instance.isTerminating = terminating;
    return error;
  }

  #pushError(instance: Instance, request: PushTelemetryRequest): ErrorCode | undefined {
    if (instance.isTerminating) return ErrorCode.INVALID_REQUEST;
    const nowMs = this.#dependencies.clock.monotonicMs();
    // The first push may immediately follow the subscription, because clients add jitter to it.
    const isDue =
      instance.lastGetMs > instance.lastPushMs || nowMs - instance.lastPushMs >= instance.subscription.intervalMs;
    if (isDue) instance.lastPushMs = nowMs;
    else if (!request.terminating) return ErrorCode.THROTTLING_QUOTA_EXCEEDED;
    if (request.subscriptionId !== instance.subscription.id) return ErrorCode.UNKNOWN_SUBSCRIPTION_ID;
    const codec = request.compressionType;
    if (codec !== CODECS.none && !ACCEPTED_CODECS.some((each) => each === codec)) {
      return ErrorCode.UNSUPPORTED_COMPRESSION_TYPE;
    }
    return request.metrics.length > this.#maxBytes ? ErrorCode.TELEMETRY_TOO_LARGE : undefined;
  }

  #keep(instance: Instance, { compressionType, metrics: compressed }: PushTelemetryRequest): ErrorCode {
    if (compressed.length === 0) return ErrorCode.NONE;
    let points: readonly MetricPoint[];
    try {
      points = readMetrics(decompress(compressionType, compressed, this.#maxBytes));
    } catch (error) {
      if (error instanceof CorruptRecords || error instanceof MalformedMetrics) return ErrorCode.INVALID_RECORD;
      throw error;
    }
    const metrics = new Map(
      points
        .filter(isClientLevelMetric)
        .slice(0, MAX_METRICS_PER_CLIENT)
        .map(({ name, value }) => [name, value]),
    );
    instance.client = { ...instance.client, metrics, measuredAt: this.#dependencies.clock.wallMs() };
    this.#count(instance);
    return ErrorCode.NONE;
  }

  get #maxBytes(): number {
    return this.#dependencies.config().get('telemetry.max.bytes');
  }

  /**
   * Returns the instance with its current subscription, creating it if needed: a client may switch brokers between
   * requests.
   */
  #instance(id: Uuid, clientId: string | null, connection: Connection): Instance {
    this.#readSubscriptions();
    this.#expire();
    const known = this.#instances.get(id);
    const instance = known?.version === this.#version ? known : this.#newInstance(id, clientId, connection, known);
    instance.lastRequestMs = this.#dependencies.clock.monotonicMs();
    this.#forget(id);
    this.#instances.set(id, instance);
    this.#count(instance);
    const siblings = connection.state.get(INSTANCES);
    instance.siblings = (siblings ?? new Set<Uuid>()).add(id);
    if (siblings === undefined) this.#forgetOnClose(connection, instance.siblings);
    return instance;
  }

  #forgetOnClose(connection: Connection, ids: Set<Uuid>): void {
    connection.state.set(INSTANCES, ids);
    connection.onClose(() => {
      for (const id of ids) this.#forget(id);
    });
  }

  #count(instance: Instance): void {
    if (this.#instances.get(instance.client.instanceId) !== instance) return;
    this.#memory.release(instance.bytes);
    instance.bytes = INSTANCE_BYTES + heapBytesOf(instance.client);
    this.#memory.take(instance.bytes);
  }

  #newInstance(id: Uuid, clientId: string | null, connection: Connection, known: Instance | undefined): Instance {
    const software = connection.state.get(CLIENT_SOFTWARE);
    const { remoteAddress: address, remotePort: port } = connection;
    const client = { instanceId: id, clientId: clientId ?? '', address, port, software };
    const subscription = this.#subscriptionOf(client);
    return {
      client: { measuredAt: undefined, metrics: new Map(), ...known?.client, ...client },
      siblings: undefined,
      bytes: 0,
      subscription,
      version: this.#version,
      lastGetMs: -Infinity,
      lastPushMs: -Infinity,
      lastRequestMs: 0,
      isTerminating: false,
      lastError: ErrorCode.NONE,
    };
  }

  #subscriptionOf(
    client: Pick<MeasuredClient, 'instanceId' | 'clientId' | 'address' | 'port' | 'software'>,
  ): ClientSubscription {
    const attributes: Readonly<Record<ClientAttribute, string | undefined>> = {
      client_instance_id: client.instanceId,
      client_id: client.clientId,
      client_software_name: client.software?.name,
      client_software_version: client.software?.version,
      client_source_address: javaAddressText(client.address),
      client_source_port: String(client.port),
    };
    const matching = this.#subscriptions.filter(({ match }) =>
      [...match].every(([name, pattern]) => attributes[name] !== undefined && pattern.test(attributes[name])),
    );
    const names = new Set(matching.flatMap(({ metrics }) => metrics));
    const metrics = names.has(ALL_METRICS) ? [ALL_METRICS] : [...names].sort();
    const intervalMs = Math.min(DEFAULT_INTERVAL_MS, ...matching.map((each) => each.intervalMs));
    const text = Buffer.from(`${client.instanceId} ${intervalMs} ${metrics.join()}`);
    return { id: crc32c(text, 0, text.length) | 0, metrics, intervalMs };
  }

  #readSubscriptions(): void {
    const { configs } = this.#dependencies.image();
    if (configs === this.#configs) return;
    this.#configs = configs;
    const entries = [...configs].filter(
      ([key]) => resourceOfConfigKey(key).resourceType === RESOURCE_TYPE.CLIENT_METRICS,
    );
    const text = JSON.stringify(entries.map(([key, values]) => [key, [...values]]));
    if (text === this.#subscriptionText) return;
    this.#subscriptionText = text;
    this.#subscriptions = entries.map(([, values]) => metricsSubscription(values));
    this.#version++;
  }

  #expire(): void {
    const nowMs = this.#dependencies.clock.monotonicMs();
    for (const [id, { lastRequestMs, subscription }] of this.#instances) {
      const isOld = nowMs - lastRequestMs > Math.max(MIN_EXPIRY_MS, MISSED_INTERVALS * subscription.intervalMs);
      if (!this.#memory.hasCapacity(0, 'high')) this.#memory.reportShortage();
      else if (!isOld && this.#instances.size < MAX_CLIENTS) return;
      this.#forget(id);
    }
  }

  #forget(id: Uuid): void {
    const instance = this.#instances.get(id);
    if (instance === undefined) return;
    this.#memory.release(instance.bytes);
    instance.bytes = 0;
    instance.siblings?.delete(id);
    this.#instances.delete(id);
  }
}

function rejection(errorCode: ErrorCode): GetTelemetrySubscriptionsResponse {
  return {
    errorCode,
    clientInstanceId: ZERO_UUID,
    subscriptionId: 0,
    acceptedCompressionTypes: [],
    pushIntervalMs: 0,
    telemetryMaxBytes: 0,
    deltaTemporality: false,
    requestedMetrics: [],
  };
}

function isClientLevelMetric({ name, value, attributes }: MetricPoint): boolean {
  if (!name.startsWith(PREFIX) || !Number.isFinite(value)) return false;
  return attributes.size === 0 || (attributes.size === 1 && attributes.has(CLIENT_ID_ATTRIBUTE));
}
