/**
 * An in-memory ZooKeeper ensemble that speaks the wire protocol over a simulated network and clock. Tests can stop and
 * suspend servers, drop connections with messages in flight, expire sessions and break the quorum. All servers share
 * the same state.
 */
import type { Clock, Timer } from '../../common/base/clock.ts';
import type { Random } from '../../common/base/random.ts';
import type { SocketListener, Transport, TransportSocket } from '../../common/network/transport.ts';
import { codeOfReason } from './errors.ts';
import { JuteReader } from './jute.ts';
import { type ConnectResponse, PASSWORD_BYTES, type WatchedPaths, XID } from './messages.ts';
import {
  connectResponse,
  notification,
  readConnect,
  readRequest,
  reply,
  type ServerRequest,
  writeMultiRejection,
  writeMultiResults,
  writeResult,
  writeStat,
} from './server-messages.test-support.ts';
import { Refused, type Transaction, ZnodeTree } from './znode-tree.test-support.ts';
import type { Operation, SessionId, WatchEvent } from './zookeeper.ts';

export interface SimulatedEnsembleOptions {
  /** Default 3. */
  readonly servers?: number;
  /** Minimum and maximum latency of a message in one direction. */
  readonly latencyMs?: readonly [number, number];
}

interface Session {
  readonly id: SessionId;
  readonly password: Buffer;
  readonly timeoutMs: number;
  lastContactMs: number;
  connection: ServerConnection | undefined;
}

const PORT = 2181;
const TICK_MS = 50;

export class SimulatedEnsemble {
  readonly tree = new ZnodeTree();
  /** The connect string for clients. */
  readonly connect: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly latencyMs: readonly [number, number];
  /** Called for each transaction. */
  onWrite: (operations: readonly Operation[]) => void = () => undefined;
  readonly #up: boolean[];
  readonly #hung = new Set<number>();
  readonly #cut = new Set<string>();
  readonly #connections = new Set<ServerConnection>();
  readonly #sessions = new Map<SessionId, Session>();
  readonly #ticker: Timer;
  #nextSession = 0x1000000000000n;

  constructor(options: SimulatedEnsembleOptions, dependencies: { readonly clock: Clock; readonly random: Random }) {
    const count = options.servers ?? 3;
    this.clock = dependencies.clock;
    this.random = dependencies.random;
    this.latencyMs = options.latencyMs ?? [0.2, 2];
    this.#up = Array.from({ length: count }, () => true);
    this.connect = this.#up.map((_, index) => `zk${index + 1}:${PORT}`).join(',');
    this.tree.beginEpoch();
    this.#ticker = this.clock.every(TICK_MS, () => this.#expireSilent());
  }

  close(): void {
    this.#ticker.cancel();
    for (const connection of [...this.#connections]) connection.drop();
  }

  get hasQuorum(): boolean {
    return this.#up.filter((up, index) => up && !this.#hung.has(index)).length * 2 > this.#up.length;
  }

  /** Returns the transport for the named client. */
  transport(client: string): Transport {
    return {
      listen: () => Promise.reject(new Error('clients of a simulated ensemble cannot listen')),
      connect: (address, listener) => {
        const server = Number(/^zk(\d+)$/.exec(address.host)?.[1]) - 1;
        const connection = new ServerConnection(this, { client, server }, listener);
        this.#connections.add(connection);
        return connection.socket;
      },
    };
  }

  killServer(server: number): void {
    const had = this.hasQuorum;
    this.#up[server] = false;
    this.#applyQuorumChange(had, server);
  }

  startServer(server: number): void {
    const had = this.hasQuorum;
    this.#up[server] = true;
    this.#applyQuorumChange(had);
  }

  /** The server's connections stay open but unresponsive until `resumeServer`. */
  hangServer(server: number): void {
    const had = this.hasQuorum;
    this.#hung.add(server);
    this.#applyQuorumChange(had);
  }

  resumeServer(server: number): void {
    const had = this.hasQuorum;
    this.#hung.delete(server);
    this.#applyQuorumChange(had);
    for (const connection of this.#connections) connection.flow();
  }

  /** Servers without a majority close all connections. A new leader gives all sessions their full timeout. */
  #applyQuorumChange(had: boolean, gone?: number): void {
    const has = this.hasQuorum;
    for (const connection of [...this.#connections]) {
      if (connection.server === gone || (!has && !this.#hung.has(connection.server))) connection.drop();
    }
    if (!has || had) return;
    this.tree.beginEpoch();
    for (const session of this.#sessions.values()) session.lastContactMs = this.clock.monotonicMs();
  }

  /** No messages pass between this client and the servers until `heal`. The connections stay open. */
  cut(client: string): void {
    this.#cut.add(client);
  }

  heal(client: string): void {
    this.#cut.delete(client);
    for (const connection of this.#connections) connection.flow();
  }

  /** Closes connections. Messages in transit may still arrive at the servers. */
  dropConnections(client?: string): void {
    for (const connection of [...this.#connections]) {
      if (client === undefined || connection.client === client) connection.drop();
    }
  }

  /** Expires the sessions of a client at once. */
  expireSessions(client: string): void {
    for (const session of [...this.#sessions.values()]) {
      if (session.connection?.client === client) this.expire(session.id);
    }
  }

  expire(id: SessionId): void {
    const session = this.#sessions.get(id);
    if (session === undefined) return;
    this.#sessions.delete(id);
    for (const path of this.tree.ephemerals(id)) this.#write([{ kind: 'delete', path }], id);
    session.connection?.drop();
  }

  #expireSilent(): void {
    if (!this.hasQuorum) return;
    const nowMs = this.clock.monotonicMs();
    for (const session of [...this.#sessions.values()]) {
      if (nowMs - session.lastContactMs > session.timeoutMs) this.expire(session.id);
    }
  }

  accepts(server: number): 'yes' | 'refuses' | 'closes' {
    if (this.#up[server] !== true) return 'refuses';
    return this.hasQuorum || this.#hung.has(server) ? 'yes' : 'closes';
  }

  /** Whether traffic can flow on the connection. */
  passes(connection: ServerConnection): boolean {
    return !this.#cut.has(connection.client) && !this.#hung.has(connection.server);
  }

  delayMs(): number {
    const [least, most] = this.latencyMs;
    return least + this.random.fraction() * (most - least);
  }

  knows(id: SessionId): boolean {
    return this.#sessions.has(id);
  }

  forget(connection: ServerConnection): void {
    this.#connections.delete(connection);
    const session = connection.session;
    if (session?.connection === connection) session.connection = undefined;
  }

  present(connection: ServerConnection, reader: JuteReader): ConnectResponse | undefined {
    const { lastZxid, timeoutMs, sessionId, password } = readConnect(reader);
    if (lastZxid > this.tree.zxid) return undefined;
    let session: Session | undefined;
    if (sessionId === 0n) {
      const id = this.#nextSession++;
      session = { id, password: this.random.bytes(PASSWORD_BYTES), timeoutMs, lastContactMs: 0, connection: undefined };
      this.#sessions.set(id, session);
    } else {
      session = this.#sessions.get(sessionId);
      if (session !== undefined && !session.password.equals(password)) session = undefined;
    }
    if (session === undefined) return { timeoutMs: 0, sessionId: 0n, password: Buffer.alloc(PASSWORD_BYTES) };
    session.connection?.drop();
    session.connection = connection;
    session.lastContactMs = this.clock.monotonicMs();
    connection.session = session;
    return { timeoutMs: session.timeoutMs, sessionId: session.id, password: session.password };
  }

  serve(connection: ServerConnection, reader: JuteReader): void {
    const session = connection.session!;
    session.lastContactMs = this.clock.monotonicMs();
    const xid = reader.int();
    const request = readRequest(reader, reader.int());
    const answer = this.#answer(connection, xid, request);
    connection.send(answer);
    if (request.kind === 'close') this.expire(session.id);
  }

  #answer(connection: ServerConnection, xid: number, request: ServerRequest): Buffer {
    const { zxid } = this.tree;
    switch (request.kind) {
      case 'ping':
      case 'auth':
      case 'close':
        return reply(xid, zxid).frame();
      case 'sync':
        return reply(xid, zxid).string(request.path).frame();
      case 'setWatches':
        this.#setWatches(connection, request.lastZxid, request.watched);
        return reply(XID.SET_WATCHES, zxid).frame();
      case 'write':
        return this.#answerWrite(connection, xid, request);
      default:
        return this.#answerRead(connection, xid, request);
    }
  }

  #answerRead(
    connection: ServerConnection,
    xid: number,
    { kind, path, watch }: Extract<ServerRequest, { kind: 'exists' | 'getData' | 'getChildren' }>,
  ): Buffer {
    const { zxid } = this.tree;
    const stat = this.tree.stat(path);
    const watched = kind === 'getChildren' ? connection.childWatches : connection.dataWatches;
    if (watch && (stat !== undefined || kind === 'exists')) watched.add(path);
    if (stat === undefined) return reply(xid, zxid, codeOfReason('NO_NODE')).frame();
    const writer = reply(xid, zxid);
    if (kind === 'getData') writer.buffer(this.tree.data(path)!);
    if (kind === 'getChildren') writer.vector(this.tree.children(path)!, (name) => writer.string(name));
    return writeStat(writer, stat).frame();
  }

  #answerWrite(
    connection: ServerConnection,
    xid: number,
    { multi, withStat, operations }: Extract<ServerRequest, { kind: 'write' }>,
  ): Buffer {
    try {
      const { zxid, results } = this.#write(operations, connection.session!.id);
      if (multi) return writeMultiResults(reply(xid, zxid), results).frame();
      const [result] = results;
      const writer = writeResult(reply(xid, zxid), result!);
      if (withStat && result?.kind === 'create') writeStat(writer, this.tree.stat(result.path)!);
      return writer.frame();
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      const { zxid } = this.tree;
      if (!multi) return reply(xid, zxid, codeOfReason(error.reason)).frame();
      return writeMultiRejection(reply(xid, zxid), operations.length, error).frame();
    }
  }

  /** Writes as an external client would, for example zkCli. */
  writeByHand(operations: readonly Operation[]): void {
    this.#write(operations, 0n);
  }

  #write(operations: readonly Operation[], session: SessionId): Transaction {
    const transaction = this.tree.transact(operations, { session, nowMs: this.clock.wallMs() });
    this.onWrite(operations);
    for (const event of transaction.events) {
      for (const connection of this.#connections) connection.tell(event);
    }
    return transaction;
  }

  /** Reports changes since `lastZxid` at once, and sets the other watches. */
  #setWatches(connection: ServerConnection, lastZxid: number, { data, absent, children }: WatchedPaths): void {
    for (const path of data) {
      const stat = this.tree.stat(path);
      if (stat === undefined) connection.send(notification({ type: 'deleted', path }));
      else if (stat.mzxid > lastZxid) connection.send(notification({ type: 'dataChanged', path }));
      else connection.dataWatches.add(path);
    }
    for (const path of absent) {
      if (this.tree.stat(path) !== undefined) connection.send(notification({ type: 'created', path }));
      else connection.dataWatches.add(path);
    }
    for (const path of children) {
      const stat = this.tree.stat(path);
      if (stat === undefined) connection.send(notification({ type: 'deleted', path }));
      else if (stat.pzxid > lastZxid) connection.send(notification({ type: 'childrenChanged', path }));
      else connection.childWatches.add(path);
    }
  }
}

interface InTransit {
  arrived: boolean;
  readonly deliver: () => void;
}

/** Both ends of a connection. Messages keep their order. */
class ServerConnection {
  readonly client: string;
  readonly server: number;
  readonly socket: TransportSocket;
  readonly dataWatches = new Set<string>();
  readonly childWatches = new Set<string>();
  session: Session | undefined;
  readonly #ensemble: SimulatedEnsemble;
  readonly #listener: SocketListener & { onConnect(): void };
  #toServer: InTransit[] = [];
  #toClient: InTransit[] = [];
  #hasConnectRequest = false;
  /** Whether the server or the client has closed its end. */
  #serverGone = false;
  #clientGone = false;

  constructor(
    ensemble: SimulatedEnsemble,
    { client, server }: { readonly client: string; readonly server: number },
    listener: SocketListener & { onConnect(): void },
  ) {
    this.#ensemble = ensemble;
    this.client = client;
    this.server = server;
    this.#listener = listener;
    this.socket = this.#makeSocket();
    this.#transmit(this.#toServer, () => {
      const accepts = ensemble.accepts(server);
      if (accepts === 'yes') this.#transmit(this.#toClient, () => this.#toListener(() => listener.onConnect()));
      else if (accepts === 'closes') this.drop();
      else this.#closeBothEnds(new Error(`connect ECONNREFUSED zk${server + 1}:${PORT}`));
    });
  }

  #makeSocket(): TransportSocket {
    const connection = this;
    return {
      remoteAddress: `zk${this.server + 1}`,
      remotePort: PORT,
      localPort: 0,
      writableLength: 0,
      get destroyed() {
        return connection.#clientGone;
      },
      descriptor: () => -1,
      write: (bytes) => {
        const copy = Buffer.from(bytes);
        if (!this.#clientGone) this.#transmit(this.#toServer, () => this.#arrive(copy));
        return true;
      },
      cork: () => undefined,
      uncork: () => undefined,
      pause: () => undefined,
      resume: () => undefined,
      end: () => this.#close(),
      destroy: () => this.#close(),
    };
  }

  /** Delivers messages in order after a delay, or when a cut connection is healed. */
  #transmit(queue: InTransit[], deliver: () => void): void {
    const message = { arrived: false, deliver };
    queue.push(message);
    this.#ensemble.clock.after(this.#ensemble.delayMs(), () => {
      message.arrived = true;
      this.flow();
    });
  }

  /** Delivers the messages that have arrived in order. */
  flow(): void {
    if (!this.#ensemble.passes(this)) return;
    while (this.#toServer[0]?.arrived === true) this.#toServer.shift()!.deliver();
    while (this.#toClient[0]?.arrived === true) this.#toClient.shift()!.deliver();
  }

  #arrive(frame: Buffer): void {
    if (this.#serverGone) return;
    const reader = new JuteReader(frame.subarray(4));
    if (this.#hasConnectRequest) {
      if (this.session !== undefined && this.#ensemble.knows(this.session.id)) this.#ensemble.serve(this, reader);
      return;
    }
    this.#hasConnectRequest = true;
    const answer = this.#ensemble.present(this, reader);
    if (answer === undefined) this.drop();
    else this.send(connectResponse(answer));
  }

  send(frame: Buffer): void {
    if (this.#serverGone) return;
    this.#transmit(this.#toClient, () => this.#toListener(() => this.#listener.onData(frame)));
  }

  /** Notifies the client of a watched change, once. */
  tell(event: WatchEvent): void {
    const { type, path } = event;
    const data = type !== 'childrenChanged' && this.dataWatches.delete(path);
    const children = (type === 'childrenChanged' || type === 'deleted') && this.childWatches.delete(path);
    if (data || children) this.send(notification(event));
  }

  #toListener(call: () => void): void {
    if (!this.#clientGone) call();
  }

  /** The client closes its end. A random prefix of its in-flight messages still arrives. */
  #close(): void {
    if (this.#clientGone) return;
    this.#clientGone = true;
    this.#toServer.length = this.#ensemble.random.below(this.#toServer.length + 1);
    this.#transmit(this.#toServer, () => this.#endServer());
    this.#ensemble.clock.after(0, () => this.#listener.onClose(undefined));
  }

  /**
   * The server or network drops the connection. A random prefix of the in-flight messages still arrives, but gets no
   * response.
   */
  drop(): void {
    if (this.#serverGone) return;
    const sent = this.#toServer;
    this.#toServer = [];
    this.#toClient = [];
    const arrives = this.#ensemble.passes(this) ? this.#ensemble.random.below(sent.length + 1) : 0;
    for (const { deliver } of sent.slice(0, arrives)) deliver();
    this.#endServer();
    this.#toClient = [];
    this.#transmit(this.#toClient, () => this.#closeBothEnds(undefined));
  }

  #endServer(): void {
    if (this.#serverGone) return;
    this.#serverGone = true;
    this.#ensemble.forget(this);
  }

  #closeBothEnds(error: Error | undefined): void {
    this.#endServer();
    if (this.#clientGone) return;
    this.#clientGone = true;
    this.#listener.onClose(error);
  }
}
