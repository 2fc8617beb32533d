/**
 * Sends all requests of this node to other nodes. It keeps connections by address and connection class, opens them on
 * first use, and sends each request in the highest version that the peer serves. It does not retry.
 */
import type { Clock } from '../../../common/base/clock.ts';
import { formatEndpoint } from '../../../common/base/endpoint.ts';
import { withTimeout } from '../../../common/base/scheduling/waiting.ts';
import type { Api, DecodedFields, Fields } from '../../../common/protocol/schema.ts';
import { CONNECTION_CLASSES, type ConnectionClass } from './connection-classes.ts';
import type { NodeConnection, PeerVersions, RequestBody } from './node-connection.ts';
import {
  type Address,
  type Attempt,
  type LinkFailure,
  type NodeAddress,
  NodeConnector,
  type NodeConnectorDependencies,
  type NodeConnectorOptions,
  unreachable,
} from './node-connector.ts';

export interface NodeRequestOptions {
  readonly connectionClass: ConnectionClass;
  /** Includes the time to connect and authenticate. Default: `requestTimeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /** Requests with the same key arrive in the order of the calls. */
  readonly orderKey?: object;
}

export interface ConnectOptions {
  /** For TCP, TLS, SASL and ApiVersions together. The DNS lookup does not count. */
  readonly timeoutMs?: number;
}

/** Sends requests to nodes identified by one kind of target, such as broker IDs or controller addresses. */
export interface Nodes<Target> {
  /**
   * Rejects with a SluiceError. After REQUEST_TIMED_OUT, BROKER_DISCONNECTED and MALFORMED_RESPONSE, the peer may have executed
   * the request. BROKER_UNREACHABLE means that it was not sent; see `isRefused`.
   */
  request<Req extends Fields, Res extends Fields>(
    to: Target,
    api: Api<Req, Res>,
    body: RequestBody<Req>,
    options: NodeRequestOptions,
  ): Promise<DecodedFields<Res>>;
  /** Opens a connection that only the caller uses, for a fetch session or a probe. The caller closes it. */
  connect(to: Target, options?: ConnectOptions): Promise<NodeConnection>;
  /** The versions of a node, if a connection class has an open connection to it. */
  versionsOf(to: Target): PeerVersions | undefined;
  /**
   * Closes the connections of these classes. Their requests reject with CHANNEL_CLOSED, and later ones connect again.
   */
  disconnect(classes: readonly ConnectionClass[]): void;
}

interface SharedConnection {
  readonly attempt: Attempt;
  /** Undefined while it is being opened. */
  connection: NodeConnection | undefined;
  /** The `orderKey` of each request that is in flight or waits for the connection. */
  readonly requests: (object | undefined)[];
}

/**
 * Kafka's socket.connection.setup.timeout.ms. TLS and SCRAM take about eight round trips, so on a slow link an attempt must
 * outlive the request that started it.
 */
const SETUP_TIMEOUT_MS = 10_000;

export class NodeClient implements Nodes<NodeAddress> {
  readonly #requestTimeoutMs: number;
  readonly #clock: Clock;
  readonly #connector: NodeConnector;
  /** By connection class, then by listener and address. */
  readonly #connectionsByClass = new Map<ConnectionClass, Map<string, Set<SharedConnection>>>();

  constructor(options: NodeConnectorOptions, dependencies: NodeConnectorDependencies) {
    this.#requestTimeoutMs = options.requestTimeoutMs;
    this.#clock = dependencies.clock;
    this.#connector = new NodeConnector(options, dependencies);
  }

  async request<Req extends Fields, Res extends Fields>(
    to: NodeAddress,
    api: Api<Req, Res>,
    body: RequestBody<Req>,
    options: NodeRequestOptions,
  ): Promise<DecodedFields<Res>> {
    const { orderKey, timeoutMs = this.#requestTimeoutMs } = options;
    const shared = this.#choose(to, options);
    shared.requests.push(orderKey);
    try {
      let { connection } = shared;
      let remainingMs = timeoutMs;
      if (connection === undefined) {
        const startMs = this.#clock.monotonicMs();
        connection = await this.#untilOpen(to, shared, timeoutMs);
        remainingMs = Math.max(1, Math.round(timeoutMs - (this.#clock.monotonicMs() - startMs)));
      }
      const response = await connection.request(api, body, { timeoutMs: remainingMs });
      this.#connector.recordResponse(to);
      return response;
    } finally {
      shared.requests.splice(shared.requests.indexOf(orderKey), 1);
    }
  }

  /** Prefers an idle connection, then a new one, then the one with the fewest requests. */
  #choose(to: NodeAddress, { connectionClass, orderKey }: NodeRequestOptions): SharedConnection {
    const key = keyOf(to);
    let best: SharedConnection | undefined;
    let count = 0;
    for (const shared of this.#connectionsByClass.get(connectionClass)?.get(key) ?? []) {
      if (shared.connection?.open === false) continue;
      if (orderKey !== undefined && shared.requests.includes(orderKey)) return shared;
      if (best === undefined || shared.requests.length < best.requests.length) best = shared;
      count++;
    }
    if (
      best !== undefined &&
      (best.requests.length === 0 || count >= CONNECTION_CLASSES[connectionClass].maxConnections)
    )
      return best;
    return this.#add(to, connectionClass, key);
  }

  #add(to: NodeAddress, connectionClass: ConnectionClass, key: string): SharedConnection {
    const byAddress = this.#connectionsByClass.get(connectionClass) ?? new Map<string, Set<SharedConnection>>();
    const connections = byAddress.get(key) ?? new Set();
    this.#connectionsByClass.set(connectionClass, byAddress.set(key, connections));
    const forget = (): void => {
      if (connections.delete(shared) && connections.size === 0) byAddress.delete(key);
    };
    const attempt = this.#connector.open(to, SETUP_TIMEOUT_MS, forget);
    const shared: SharedConnection = { attempt, connection: undefined, requests: [] };
    connections.add(shared);
    attempt.connection.then((connection) => {
      shared.connection = connection;
    }, forget);
    return shared;
  }

  /** The attempt continues if the request times out, so that a retry can use it. */
  #untilOpen(to: Address, { attempt }: SharedConnection, timeoutMs: number): Promise<NodeConnection> {
    return withTimeout(this.#clock, timeoutMs, attempt.connection, () => {
      throw unreachable(to, `no answer within ${timeoutMs} ms`);
    });
  }

  connect(to: NodeAddress, { timeoutMs = SETUP_TIMEOUT_MS }: ConnectOptions = {}): Promise<NodeConnection> {
    return this.#connector.open(to, timeoutMs).connection;
  }

  versionsOf(to: NodeAddress): PeerVersions | undefined {
    const key = keyOf(to);
    for (const byAddress of this.#connectionsByClass.values()) {
      for (const { connection } of byAddress.get(key) ?? []) if (connection?.open === true) return connection.versions;
    }
    return undefined;
  }

  disconnect(classes: readonly ConnectionClass[]): void {
    for (const connectionClass of classes) {
      const all = [...(this.#connectionsByClass.get(connectionClass)?.values() ?? [])].flatMap((connections) => [
        ...connections,
      ]);
      this.#connectionsByClass.delete(connectionClass);
      for (const { attempt } of all) {
        attempt.stop();
        attempt.connection.then((connection) => connection.close()).catch(() => undefined);
      }
    }
  }

  /** Why the last attempt to reach this address failed. Undefined if it has responded since, or nothing has failed. */
  problemWith(address: Address): LinkFailure | undefined {
    return this.#connector.problemWith(address);
  }

  /** Whether `ip` is certainly not a stale address of `host`: no DNS is involved, or a connection led there moments ago. */
  isKnownAt(host: string, ip: string): boolean {
    return this.#connector.isKnownAt(host, ip);
  }

  /** Closes the connections to `host` that lead to a stale IP address. */
  closeConnections(host: string, isStale: (ip: string) => boolean): void {
    this.#connector.closeConnections(host, isStale);
  }

  /** The same connections for other kinds of targets. If `addressOf` throws, the call fails with its error. */
  by<Target>(addressOf: (target: Target) => NodeAddress): Nodes<Target> {
    return {
      request: async (to, api, body, options) => this.request(addressOf(to), api, body, options),
      connect: async (to, options) => this.connect(addressOf(to), options),
      versionsOf: (to) => this.versionsOf(addressOf(to)),
      disconnect: (classes) => this.disconnect(classes),
    };
  }

  /** The nodes whose addresses belong to this listener. */
  atListener(listener: string): Nodes<Address> {
    return this.by(({ host, port }) => ({ host, port, listener }));
  }

  /** Makes the calls that wait for a connection reject with CHANNEL_CLOSED. */
  stopAttempts(): void {
    this.#connector.stopAttempts();
  }

  /** Closes all connections, including those from `connect`. Later calls reject with CHANNEL_CLOSED. */
  close(): void {
    this.#connector.close();
  }
}

function keyOf(address: NodeAddress): string {
  return `${address.listener} ${formatEndpoint(address)}`;
}
