/**
 * The cluster connection shared by producers, consumers and the admin client. It discovers brokers through the
 * bootstrap servers, caches metadata, pools connections and retries requests, like `NetworkClient` and `Metadata` in
 * Kafka's Java client.
 *
 * Every connection is verified against the cluster ID. The client switches to another cluster only if its options allow
 * it, no known broker is reachable, and a freshly resolved bootstrap address points to the other cluster.
 */

import { SluiceError } from '../../common/base/errors.ts';
import type { Backoff } from '../../common/base/scheduling/waiting.ts';
import type { BrokerId } from '../../common/base/units.ts';
import type { Uuid } from '../../common/base/uuid.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import type { Api, DecodedFields, EncodableFields, Fields } from '../../common/protocol/schema.ts';
import type { RequestBody } from '../base/api-types.ts';
import { type Endpoint, formatEndpoint, parseBootstrapServers } from '../base/bootstrap.ts';
import { ClientLog } from '../base/client-log.ts';
import { Contact } from '../base/contact.ts';
import { debug } from '../base/debug.ts';
import { brokerError, clientClosed, mayRetry, permanent, permanentBrokerError } from '../base/errors.ts';
import { firstSuccess } from '../base/first-success.ts';
import { type ClusterSettings, type ResolvedOptions, resolveClusterOptions } from '../base/options.ts';
import { OutageLog } from '../base/outage-log.ts';
import { type BrokerConnection, ping, type RequestOptions } from './broker-connection.ts';
import { ConnectionPool, MAIN_CONNECTION } from './connection-pool.ts';
import { type ClientDependencies, systemDependencies } from './dependencies.ts';
import {
  type BrokerInfo,
  type LeaderHint,
  MetadataCache,
  type MetadataResponse,
  type PartitionInfo,
  type TopicInfo,
} from './metadata-cache.ts';
import { rememberCluster, WrongPeerError, withClusterIdHint } from './peer-check.ts';
import { PendingOutput } from './pending-output.ts';
import { retryInTime } from './retry.ts';
import { judgeConnectFailure, lookupError } from './retry-policy.ts';
import { traceMetadata } from './trace-metadata.ts';
import {
  advertisedAddressUnreachable,
  type FailedAttempt,
  isAuthenticationFailure,
  isIssuerDown,
  issuerUnreachable,
  isUnreachable,
  noBrokerReachable,
} from './unreachable.ts';

/** Destination of a request: a broker by id, the controller, or any broker. */
export type Destination = BrokerId | 'controller' | 'any';

export interface RetryingOptions {
  readonly signal?: AbortSignal;
  /** Time limit for the operation with all its retries. Default: `operationTimeoutMs` of the cluster. */
  readonly timeoutMs?: number;
  /** Default: `connectRetries` of the cluster. */
  readonly connectRetries?: number;
  /** Default: the cluster's backoff. */
  readonly backoff?: Backoff;
  /** Called for each retriable failure. */
  readonly onFailure?: (error: SluiceError) => void;
  /** Work that the operation holds up, so that the log reports it if it takes long. See `Stall`. */
  readonly holdsUp?: { readonly action: string; readonly contact: Contact };
}

export interface TopicOptions extends RetryingOptions {
  /** Let the broker create the topic, if its settings allow it. */
  readonly create?: boolean;
  /** Raises the number of retries for a topic that does not exist and is not to be created. */
  readonly missingRetries?: number;
}

export interface CallOptions extends RequestOptions {
  readonly signal?: AbortSignal;
  readonly connectionName?: string;
}

/** How long an address is deprioritized after a failed connection attempt. */
const AVOID_FAILED_ADDRESS_MS = 10_000;
/**
 * When a broker is unreachable, metadata older than this is refreshed: the broker may have a new address or no longer
 * be the controller.
 */
const DOUBTED_METADATA_MS = 1000;
/** A topic that was just created may not have reached every broker, so an unknown one is requested several times. */
const MAX_TOPIC_REQUESTS = 3;
const MIN_RETRY_WINDOW_MS = 1000;
const DEFAULT_PATIENCE_MS = 2500;
/** With `skipsSlowBrokers`: when the next broker is tried, and for how long a response shows that a broker is alive. */
const SLOW_BROKER_MS = 500;

export class Cluster implements AsyncDisposable {
  readonly options: ResolvedOptions;
  readonly dependencies: ClientDependencies;
  readonly log: ClientLog;
  /** Tracks metadata requests. Only a component that is waiting for metadata reports their stall. */
  readonly metadataContact = new Contact();
  /** Called after the client has moved to another cluster. */
  readonly changeListeners = new Set<() => void>();
  readonly output = new PendingOutput();
  #outages: OutageLog | undefined;
  #hasMetadata = false;
  readonly #pool: ConnectionPool;
  readonly #cache = new MetadataCache();
  readonly #stop = new AbortController();
  /** Times of the last failed connections or stalled requests, by address. */
  readonly #failures = new Map<string, number>();
  /** Brokers whose last connection has failed. */
  readonly #unreachable = new Set<BrokerId>();
  #metadataRequestedMs = Number.NEGATIVE_INFINITY;
  /** Called for each retried failure, so that the application can show why an operation is slow. */
  onRetry: ((error: unknown) => void) | undefined;
  /** Reports that the client has moved to another cluster. */
  onClusterChanged: (message: string) => void = (message) => this.log.warn(message);
  /** The last failure that was retried. */
  lastFailure: SluiceError | undefined;
  /** How long a probe may go unanswered before the broker is omitted from partial results. */
  patienceMs: number = DEFAULT_PATIENCE_MS;
  /** For interactive tools: sends requests for any broker to one that has responded recently. */
  skipsSlowBrokers = false;
  #bootstrap: readonly Endpoint[];
  /** Whether to call `findBootstrapServers` before the next connection attempt. */
  #isBootstrapStale: boolean;
  #findingBootstrap: Promise<void> | undefined;
  #hasConnected = false;
  #generation = 0;
  /** Whether a connection to a bootstrap server may still be open. */
  #hasBootstrapped = false;
  readonly #respondedMs = new WeakMap<BrokerConnection, number>();

  constructor(options: ClusterSettings, dependencies: ClientDependencies = systemDependencies) {
    this.#isBootstrapStale = dependencies.findBootstrapServers !== undefined && options.bootstrapServers.length === 0;
    this.options = resolveClusterOptions(options, { needsBootstrap: !this.#isBootstrapStale });
    this.#bootstrap = this.options.bootstrap;
    this.#cache.clusterId = this.options.clusterId;
    this.dependencies = dependencies;
    this.log = new ClientLog(options.logger);
    this.#pool = new ConnectionPool(this.options.connection, dependencies, () => this.clusterId);
  }

  /** Set only for an application's `Client`. The KafkaJS API, the tools and the broker report failures in their own ways. */
  get outages(): OutageLog | undefined {
    return this.#outages;
  }

  logOutages(isOn: boolean): void {
    this.#outages?.close();
    this.#outages = isOn ? new OutageLog(this.dependencies.clock, this.log, () => this.#hasMetadata) : undefined;
  }

  /** When a failure stops counting because its request was evidently not retried. See `Contact.onFailure`. */
  retryDeadlineMs(): number {
    return this.dependencies.clock.monotonicMs() + Math.max(MIN_RETRY_WINDOW_MS, 2 * this.options.backoff.maxMs);
  }

  /** Fires when the cluster is closed. */
  get closing(): AbortSignal {
    return this.#stop.signal;
  }

  /** The backoff for a consumer's unlimited retries. */
  get loopBackoff(): Backoff {
    return this.options.backoff;
  }

  get clusterId(): string | null {
    return this.#cache.clusterId;
  }

  /** Increases when the client moves to another cluster. IDs from an earlier generation, such as producer IDs, are invalid. */
  get generation(): number {
    return this.#generation;
  }

  /** The brokers in the last metadata; empty before the first request. */
  get brokers(): readonly BrokerInfo[] {
    return [...this.#cache.brokers.values()];
  }

  /** The cached metadata of a topic; undefined if there is none or it is too old. */
  knownTopic(name: string): TopicInfo | undefined {
    return this.#cache.topic(name, this.dependencies.clock.monotonicMs() - this.options.metadataMaxAgeMs);
  }

  /**
   * The cached metadata of a topic, however old. It does not read the clock, so it is cheap enough to call for every
   * record.
   */
  lastKnownTopic(name: string): TopicInfo | undefined {
    return this.#cache.topic(name, -Infinity);
  }

  /** Removes a topic from the cache after an error that shows that its metadata is outdated. */
  forgetTopic(name: string): void {
    this.#cache.forget(name);
  }

  /**
   * Updates the leader of a partition from an error response (KIP-951). Returns false if the cache did not change, for
   * example because its leader epoch is at least as new.
   */
  learnLeader(hint: LeaderHint, endpoints: readonly BrokerInfo[]): boolean {
    const isNew = this.#cache.learnLeader(hint, endpoints);
    if (isNew) debug?.(`the leader of ${hint.topic}-${hint.partition} is now broker ${hint.leader}`);
    return isNew;
  }

  /** The topic with this id, from the cache or the cluster; undefined if no broker knows it (yet). Does not retry. */
  async topicWithId(id: Uuid): Promise<TopicInfo | undefined> {
    const known = this.#cache.topicWithId(id);
    if (known !== undefined) return known;
    await this.#requestMetadata({ topics: [{ topicId: id, name: null }] });
    return this.#cache.topicWithId(id);
  }

  /**
   * The metadata of a topic, from the cache or the cluster. With `create` it waits until the broker has created the
   * topic. Rejects with UNKNOWN_TOPIC_OR_PARTITION if it does not exist.
   */
  async topic(name: string, options: TopicOptions = {}): Promise<TopicInfo> {
    const known = this.knownTopic(name);
    if (known !== undefined) return known;
    const { create = false, missingRetries = 0 } = options;
    return this.retrying(options, (failures) => this.#lookUp(name, create, failures + 1, missingRetries));
  }

  async #lookUp(name: string, create: boolean, attempt: number, missingRetries = 0): Promise<TopicInfo> {
    const response = await this.fetchMetadata([name], create);
    const topic = response.topics.find((each) => each.name === name);
    const code = topic?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    const isLastAttempt = attempt >= MAX_TOPIC_REQUESTS && attempt > missingRetries;
    if (code === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && !create && isLastAttempt) {
      throw permanentBrokerError(code, `topic ${name}`);
    }
    if (code !== ErrorCode.NONE) throw lookupError(code, `topic ${name}`);
    const view = this.#cache.topic(name, 0);
    // Another call evicted the topic after the response arrived, because of a leader change.
    if (view === undefined) throw brokerError(ErrorCode.LEADER_NOT_AVAILABLE, `topic ${name}`);
    return view;
  }

  /** The metadata of a partition with a leader. Retries while there is none. */
  async leader(topic: string, partition: number, options?: RetryingOptions | AbortSignal): Promise<PartitionInfo> {
    return this.retrying(options, async (failures) => {
      // The cached metadata may be older than the partition.
      const view =
        this.knownTopic(topic)?.partitions[partition] ??
        (await this.#lookUp(topic, false, failures + 1)).partitions[partition];
      if (view === undefined) throw permanentBrokerError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `${topic}-${partition}`);
      if (view.leader < 0 || !this.#cache.brokers.has(view.leader)) {
        this.forgetTopic(topic);
        throw brokerError(ErrorCode.LEADER_NOT_AVAILABLE, `${topic}-${partition}`);
      }
      return view;
    });
  }

  /**
   * Requests the metadata of these topics, or of all if undefined, from any broker, and updates the cache. Does not
   * retry.
   */
  async fetchMetadata(names: readonly string[] | undefined, create = false): Promise<MetadataResponse> {
    const topics = names?.map((name) => ({ name })) ?? null;
    this.#metadataRequestedMs = this.dependencies.clock.monotonicMs();
    return this.#requestMetadata({ topics, allowAutoTopicCreation: create });
  }

  async #requestMetadata(body: RequestBody<typeof metadata>): Promise<MetadataResponse> {
    this.metadataContact.onAttempt(this.dependencies.clock.monotonicMs());
    try {
      return await this.#loadMetadata(body);
    } catch (error) {
      this.metadataContact.onFailure(error, this.retryDeadlineMs());
      throw error;
    }
  }

  async #loadMetadata(body: RequestBody<typeof metadata>, hasRebootstrapped = false): Promise<MetadataResponse> {
    const connection = await this.#anyBroker(MAIN_CONNECTION);
    const response = await connection.request(metadata, body);
    if (response.errorCode === ErrorCode.REBOOTSTRAP_REQUIRED) {
      // Concurrent requests get the same error, and must not discard each other's new connections.
      if (connection.usable || this.#cache.brokers.size > 0) this.#rebootstrap();
      if (!hasRebootstrapped) return this.#loadMetadata(body, true);
    }
    if (response.errorCode !== ErrorCode.NONE) throw lookupError(response.errorCode, 'cluster metadata');
    if (this.clusterId !== null && response.clusterId !== this.clusterId) {
      // The client has left that cluster since the request, or a gateway has replaced it. A new connection finds out which.
      if (connection.usable) this.#pool.retireAll();
      if (!hasRebootstrapped) return this.#loadMetadata(body, true);
      throw new WrongPeerError(
        connection.endpoint,
        `belongs to cluster ${response.clusterId}, not to ${this.clusterId}`,
      );
    }
    rememberCluster(this.dependencies.clock, connection.endpoint, response.clusterId);
    traceMetadata?.(this, response);
    this.#cache.apply(response, this.dependencies.clock.monotonicMs());
    this.#hasMetadata = true;
    this.metadataContact.onSuccess();
    return response;
  }

  /** Starts again from the bootstrap servers, as a gateway requests when the cluster behind it has changed (KIP-1102). */
  #rebootstrap(): void {
    this.#cache.clear();
    this.#pool.retireAll();
    this.#isBootstrapStale = true;
  }

  #followCluster(endpoint: Endpoint, clusterId: string | null): void {
    const former = this.clusterId;
    this.#generation++;
    this.#cache.clear();
    this.#cache.clusterId = clusterId;
    this.#pool.retireAll();
    this.#failures.clear();
    this.#unreachable.clear();
    this.onClusterChanged(
      `no broker of cluster ${former} is reachable, and bootstrap server ${formatEndpoint(endpoint)} now belongs to cluster ${clusterId}. The client continues with the new cluster.`,
    );
    for (const listener of this.changeListeners) listener();
  }

  async #findBootstrap(find: () => Promise<readonly string[]>): Promise<void> {
    this.#bootstrap = parseBootstrapServers(await find());
    this.#isBootstrapStale = false;
  }

  /** Sends a request and resolves with the response. Retries only after lost connections. */
  call<Req extends Fields, Res extends Fields>(
    destination: Destination,
    api: Api<Req, Res>,
    body: EncodableFields<Req>,
    options: CallOptions = {},
  ): Promise<DecodedFields<Res>> {
    return this.retrying(options.signal, async () => {
      const connection = await this.connection(destination, options.connectionName);
      return connection.request(api, body, options);
    });
  }

  /**
   * Calls `attempt` until it succeeds or fails with an error that is not retriable, within the operation timeout and
   * until the cluster is closed.
   */
  retrying<T>(
    options: RetryingOptions | AbortSignal | undefined,
    attempt: (failures: number) => Promise<T>,
  ): Promise<T> {
    const {
      signal,
      timeoutMs,
      connectRetries = this.options.connectRetries,
      backoff = this.options.backoff,
      onFailure,
      holdsUp,
    }: RetryingOptions = options instanceof AbortSignal ? { signal: options } : (options ?? {});
    let unreachable = 0;
    const limits = { timeoutMs: timeoutMs ?? this.options.operationTimeoutMs, backoff };
    const pendingAddresses = (): readonly string[] => this.#pool.pendingAddresses(MAIN_CONNECTION);
    const work = retryInTime(
      this.dependencies,
      { ...limits, signals: [signal, this.closing], pendingAddresses },
      async (failures) => {
        try {
          return await attempt(failures);
        } catch (error) {
          if ((isUnreachable(error) || isAuthenticationFailure(error)) && ++unreachable > connectRetries)
            throw permanent(error);
          if (error instanceof SluiceError && mayRetry(error)) {
            this.lastFailure = error;
            this.onRetry?.(error);
            onFailure?.(error);
            holdsUp?.contact.onFailure(error);
          }
          throw error;
        }
      },
    );
    if (holdsUp !== undefined) this.#outages?.watchCall(holdsUp.action, holdsUp.contact, work);
    return work.catch((error: unknown) => {
      throw this.closing.aborted && (signal === this.closing || !signal?.aborted) ? clientClosed() : error;
    });
  }

  /**
   * Loads the cluster's metadata, and connects to one broker at its advertised address. An address that hangs does not hold up
   * the others. Does not retry.
   */
  async connect(): Promise<void> {
    await this.#anyBroker(MAIN_CONNECTION, { skipsSlow: true });
    await this.fetchMetadata([]);
    let failure: unknown = brokerError(ErrorCode.BROKER_NOT_AVAILABLE, 'cluster metadata');
    const keepFailure = (error: unknown): never => {
      failure = error;
      throw error;
    };
    const attempts = this.brokers.map((broker) => ({
      run: () => this.#toBroker(broker, MAIN_CONNECTION).catch(keepFailure),
      onSlow: () => undefined,
    }));
    if (attempts.length === 0 || !(await firstSuccess(this.dependencies.clock, SLOW_BROKER_MS, attempts)))
      throw failure;
  }

  /** A connection to the destination. Does not retry. */
  async connection(destination: Destination, connectionName: string = MAIN_CONNECTION): Promise<BrokerConnection> {
    if (destination === 'any') return this.#anyBroker(connectionName);
    if (this.#cache.brokers.size === 0) await this.fetchMetadata([]);
    // If no broker responds, the attempt to connect reports that.
    else if (this.#doubtsAddressOf(destination)) await this.fetchMetadata([]).catch(() => undefined);
    const id = this.#idOf(destination);
    const broker = this.#cache.brokers.get(id);
    if (broker !== undefined) return this.#toBroker(broker, connectionName);
    if (destination === 'controller') return this.#anyBroker(connectionName);
    await this.fetchMetadata([]);
    const found = this.#cache.brokers.get(id);
    if (found === undefined) throw brokerError(ErrorCode.BROKER_NOT_AVAILABLE, `broker ${id}`);
    return this.#toBroker(found, connectionName);
  }

  #idOf(destination: BrokerId | 'controller'): BrokerId {
    return destination === 'controller' ? this.#cache.controllerId : destination;
  }

  #doubtsAddressOf(destination: BrokerId | 'controller'): boolean {
    if (!this.#unreachable.delete(this.#idOf(destination))) return false;
    return this.dependencies.clock.monotonicMs() - this.#metadataRequestedMs >= DOUBTED_METADATA_MS;
  }

  /** The open shared connections, which carry no long-running requests such as Fetch or JoinGroup. */
  openConnections(): readonly BrokerConnection[] {
    return this.#pool.openConnections(MAIN_CONNECTION);
  }

  #toBroker(broker: BrokerInfo, connectionName: string): Promise<BrokerConnection> {
    return this.#connect(broker.id, broker, connectionName).catch((error: unknown) => {
      this.#unreachable.add(broker.id);
      throw advertisedAddressUnreachable(broker.id, error);
    });
  }

  async #connect(id: BrokerId | 'bootstrap', endpoint: Endpoint, connectionName: string): Promise<BrokerConnection> {
    try {
      const connection = await this.#pool.get(id, endpoint, connectionName);
      this.#hasConnected = true;
      if (id === 'bootstrap') this.#hasBootstrapped = true;
      // Interactive tools keep the connection, because it may be the only one that responds.
      else if (this.#hasBootstrapped && !this.skipsSlowBrokers)
        this.#hasBootstrapped = !this.#pool.closeOthers(this.brokers);
      return connection;
    } catch (error) {
      const keepsFirstCluster = this.options.clusterId === null && !this.options.mayChangeCluster;
      if (keepsFirstCluster && error instanceof WrongPeerError) throw withClusterIdHint(endpoint, error);
      throw judgeConnectFailure(error, this.#hasConnected);
    }
  }

  /** Tries known brokers in random order, then the bootstrap servers. Addresses that failed recently come last. */
  async #anyBroker(
    connectionName: string,
    { mayChangeCluster = this.options.mayChangeCluster, skipsSlow = this.skipsSlowBrokers } = {},
  ): Promise<BrokerConnection> {
    if (this.closing.aborted) throw clientClosed();
    const { random, clock, findBootstrapServers } = this.dependencies;
    const isListCurrent = findBootstrapServers === undefined || this.#isBootstrapStale;
    const generation = this.#generation;
    if (this.#isBootstrapStale && findBootstrapServers !== undefined) {
      this.#findingBootstrap ??= this.#findBootstrap(findBootstrapServers).finally(() => {
        this.#findingBootstrap = undefined;
      });
      await this.#findingBootstrap;
    }
    const known = this.brokers
      .map((broker) => ({ id: broker.id as BrokerId | 'bootstrap', endpoint: broker, order: random.fraction() }))
      .sort((left, right) => left.order - right.order);
    const bootstrap = this.#bootstrap.map((endpoint) => ({ id: 'bootstrap' as const, endpoint, order: 0 }));
    const all = [...known, ...bootstrap];
    // Try recently failed addresses last, because a hung address costs every caller the full connection timeout.
    const avoided = all.filter(({ endpoint }) => this.#failedLately(endpoint));
    const attempts: FailedAttempt[] = [];
    const candidates = [...all.filter((each) => !avoided.includes(each)), ...avoided].map(({ id, endpoint }) => {
      const avoid = (): void => void this.#failures.set(formatEndpoint(endpoint), clock.monotonicMs());
      const run = async (): Promise<BrokerConnection> => {
        try {
          const connection = await this.#connect(id, endpoint, connectionName);
          if (this.skipsSlowBrokers && known.length > 1) await this.#checkResponds(connection);
          this.#failures.delete(formatEndpoint(endpoint));
          return connection;
        } catch (error) {
          avoid();
          attempts.push({ endpoint, error, isBootstrap: id === 'bootstrap' });
          throw error;
        }
      };
      return { run, onSlow: avoid };
    });
    if (skipsSlow) {
      const connection = await firstSuccess(clock, SLOW_BROKER_MS, candidates);
      if (connection !== undefined) return connection;
    } else {
      for (const { run } of candidates) {
        try {
          return await run();
        } catch (error) {
          if (this.closing.aborted || isIssuerDown(error)) break;
        }
      }
    }
    if (this.closing.aborted) throw clientClosed();
    this.#isBootstrapStale = true;
    const other = mayChangeCluster ? otherClusterAtBootstrap(attempts) : undefined;
    if (other === undefined) throw failureOf(attempts);
    // A list from a discovery function can be as stale as a cached address, so it is requested again first.
    if (!isListCurrent) return this.#anyBroker(connectionName, { skipsSlow });
    if (generation === this.#generation) this.#followCluster(other.endpoint, other.id);
    return this.#anyBroker(connectionName, { mayChangeCluster: false, skipsSlow });
  }

  /** An open connection is not enough, because connections to a hung broker stay open. */
  async #checkResponds(connection: BrokerConnection): Promise<void> {
    const { clock } = this.dependencies;
    if (clock.monotonicMs() - (this.#respondedMs.get(connection) ?? -Infinity) < SLOW_BROKER_MS) return;
    await ping(connection);
    this.#respondedMs.set(connection, clock.monotonicMs());
  }

  /** For a while, requests that any broker can serve go to this one only if no other is reachable. */
  avoidBroker(id: BrokerId): void {
    const broker = this.#cache.brokers.get(id);
    if (broker !== undefined) this.#failures.set(formatEndpoint(broker), this.dependencies.clock.monotonicMs());
  }

  #failedLately(endpoint: Endpoint): boolean {
    if (this.#failures.size === 0) return false;
    const failedMs = this.#failures.get(formatEndpoint(endpoint));
    return failedMs !== undefined && this.dependencies.clock.monotonicMs() - failedMs < AVOID_FAILED_ADDRESS_MS;
  }

  /** Closes all connections with this name, once it is no longer in use. */
  closeConnections(connectionName: string): Promise<void> {
    return this.#pool.closeConnections(connectionName);
  }

  /**
   * Closes all connections, at the latest after `timeoutMs`. Operations in progress fail with CLIENT_CLOSED.
   */
  async close(timeoutMs?: number): Promise<void> {
    this.#outages?.close();
    this.#stop.abort(clientClosed());
    await this.#pool.close(timeoutMs);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }
}

function otherClusterAtBootstrap(
  attempts: readonly FailedAttempt[],
): { readonly endpoint: Endpoint; readonly id: string | null } | undefined {
  for (const { endpoint, error, isBootstrap } of attempts) {
    if (isBootstrap && error instanceof WrongPeerError && error.resolvedCluster)
      return { endpoint, ...error.resolvedCluster };
  }
  return undefined;
}

function failureOf(attempts: readonly FailedAttempt[]): unknown {
  const errors = attempts.map(({ error }) => error);
  // If no error is retriable, a retry of the operation cannot help.
  if (!errors.some(mayRetry)) return errors[0];
  const outage = errors.find(isIssuerDown);
  if (outage !== undefined) return issuerUnreachable(outage);
  // Report a wrong password in preference to the authentication rate limit that it triggered.
  if (errors.every(isAuthenticationFailure)) return errors.find((error) => !error.retriable) ?? errors[0];
  return noBrokerReachable(attempts);
}
