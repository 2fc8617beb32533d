/**
 * TCP and TLS as a dependency, so that tests can replace them with a simulated network. `nodeTransport` is the real
 * implementation.
 */

import { connect as connectSocket, createServer, isIP, type Server, type Socket } from 'node:net';
import { type ConnectionOptions, connect as secureConnect, TLSSocket, type TlsOptions } from 'node:tls';
import { assert } from '../base/assert.ts';
import { nextTick } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { KEEP_ALIVE } from '../base/keep-alive.ts';
import { checkListenPermission } from '../base/node-flags.ts';
import { adoptSocket } from '../base/node-internals/adopt-socket.ts';
import { allowSharedMemory } from '../base/node-internals/shared-memory-reads.ts';
import { descriptorOf, writeToSocket } from '../base/node-internals/socket-descriptor.ts';
import { applyOnRead, DirectTlsWriter, type ReadOptions } from '../base/node-internals/tls-internals.ts';
import { checkBind } from './check-bind.ts';
import { firstRead, SHARED_READ_BYTES, sharedRead } from './frame-reader.ts';
import { HostConnector } from './host-connector.ts';
import { type HostResolver, type ResolveOptions, systemResolver } from './host-resolver.ts';
import { rejectShadowedPort } from './shadowed-port.ts';
import { type HandshakeListener, subjectOf, TlsAcceptor } from './tls-acceptor.ts';
import { TlsReader } from './tls-reader.ts';

/** Events of a socket. `onClose` is called at most once, and always last. */
export interface SocketListener {
  /** The chunk is valid only until `onData` returns, because the next read may reuse its memory. */
  onData(chunk: Buffer): void;
  /**
   * Returns the memory for the next read; called after `onData`. If it returns undefined, the socket reads into
   * memory that all connections share. Simulated sockets always pass their own chunks. Unless it is part of `sharedRead`, the memory must
   * belong to this connection until it is full, because a TLS socket fills it without asking again.
   */
  readInto?(): Buffer | undefined;
  /** The peer has closed its sending side. It can still receive. */
  onEnd(): void;
  /** After `write` has returned false: all bytes were passed to the kernel. */
  onDrain(): void;
  /** The socket is closed. `error` is undefined if it was closed normally. */
  onClose(error: Error | undefined): void;
}

export interface TransportSocket {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localPort: number;
  /** Written bytes that the kernel has not taken yet. */
  readonly writableLength: number;
  readonly destroyed: boolean;
  /** Whether this outgoing connection leads to a cached address, because DNS was slow or down. */
  readonly usesCachedAddress?: boolean;
  /** The subject of the client's certificate, if it has sent a valid one. */
  readonly peerSubject?: string | undefined;
  /**
   * The descriptor for `sendfile`, which may be used while `writableLength` is 0. -1 if there is none (TLS,
   * simulation).
   */
  descriptor(): number;
  /** The descriptor for socket options, even with TLS. -1 if there is none. */
  tcpDescriptor?(): number;
  /**
   * Writes bytes. Returns false if the caller should wait for `onDrain`. `flushed` is called when the kernel has taken
   * them.
   */
  write(bytes: Uint8Array, flushed?: (error?: Error | null) => void): boolean;
  /**
   * Passes `length` bytes from `start` on straight to the kernel, if nothing is queued. Returns how many it has taken; the caller
   * writes the rest. Keeps no reference to the bytes.
   */
  writeNow?(bytes: Uint8Array, start: number, length: number): number;
  /** Writes between `cork` and `uncork` are combined into one system call. */
  cork(): void;
  uncork(): void;
  /** With TLS, the remaining records of the current read still arrive. */
  pause(): void;
  resume(): void;
  /** Closes the sending side after all queued bytes. */
  end(): void;
  /** Closes the socket and discards queued bytes. */
  destroy(): void;
}

export interface ListenAddress {
  readonly host: string;
  readonly port: number;
  readonly backlog: number;
  /** Certificates, if the listener uses TLS. */
  readonly tls?: TlsOptions | undefined;
}

export interface ServerListener {
  /**
   * Decides about a new connection: `decide(true)` serves it, `decide(false)` closes it. It can be called later. Until
   * then nothing is read from the connection, as if it were still in the backlog of the kernel.
   */
  admit(remoteAddress: string, decide: (isAdmitted: boolean) => void): void;
  /** An accepted connection is closed. `onSocket` was not called for it if its TLS handshake failed. */
  onGone(remoteAddress: string): void;
  /** A TLS handshake begins. Returns the function to call when it ends, or undefined to close the connection. */
  onHandshake?(remoteAddress: string, destroy: () => void): (() => void) | undefined;
  readonly scheduleHandshake?: HandshakeListener['schedule'];
  /** A client and this server did not agree on TLS, or do not accept each other's certificate. */
  onHandshakeError?(remoteAddress: string, reason: string): void;
  /** A connection is ready. Returns the listener for its events. */
  onSocket(socket: TransportSocket): SocketListener;
  /** A connection could not be accepted, for example without free descriptors. The server continues. */
  onAcceptError(error: Error): void;
}

export interface TransportServer {
  readonly port: number;
  /** The descriptor for socket options. Absent or -1 if there is none. */
  readonly descriptor?: number;
  /** Stops accepting connections. Open connections are not affected. */
  close(): void;
  /** Uses other certificates and options for new connections. */
  setTls?(options: TlsOptions): void;
}

export interface ConnectAddress extends ResolveOptions {
  readonly host: string;
  readonly port: number;
  /** Trusted certificates and the client's own, if the peer uses TLS. */
  readonly tls?: ConnectionOptions | undefined;
}

export type ConnectPhase = 'dns' | 'tcp' | 'tls';

export interface ConnectListener extends SocketListener {
  /** An attempt starts in the `tcp` phase. May be called before `connect` returns. */
  onPhase?(phase: ConnectPhase): void;
  onConnect(): void;
}

export interface Transport {
  /** The resolver that `connect` uses. */
  readonly resolver?: HostResolver | undefined;
  /** Rejects with the system's error (`EADDRINUSE`, `EACCES`, ...). */
  listen(address: ListenAddress, listener: ServerListener): Promise<TransportServer>;
  /** Rejects as `listen` would now, without opening the port. Default: only `listen` finds out. */
  checkAddress?(address: ListenAddress): Promise<void>;
  /**
   * Starts to connect. Calls `onConnect` when the connection is ready (with TLS after the handshake), or `onClose` with
   * the reason.
   */
  connect(address: ConnectAddress, listener: ConnectListener): TransportSocket;
}

/** The same transport, whose outgoing connections all use TLS. */
export function withTls(transport: Transport, tls: ConnectionOptions): Transport {
  return {
    listen: (address, listener) => transport.listen(address, listener),
    connect: (address, listener) => transport.connect({ ...address, tls }, listener),
  };
}

/** IPv6 sockets show IPv4 clients with this prefix. */
const MAPPED_IPV4 = '::ffff:';

function plainAddress(address: string | undefined): string {
  if (address === undefined) return 'unknown';
  return address.startsWith(MAPPED_IPV4) ? address.slice(MAPPED_IPV4.length) : address;
}

class NodeSocket implements TransportSocket {
  readonly remoteAddress: string;
  readonly remotePort: number;
  readonly localPort: number;
  readonly #socket: Socket;
  readonly #encrypted: boolean;
  readonly peerSubject: string | undefined;
  /** Cached because asking Node.js is a native call. Valid while the socket is writable. */
  #writtenDescriptor: number | undefined;
  #tlsWriter: DirectTlsWriter | undefined;

  constructor(socket: Socket, encrypted: boolean) {
    this.#socket = socket;
    this.#encrypted = encrypted;
    this.remoteAddress = plainAddress(socket.remoteAddress);
    this.remotePort = socket.remotePort ?? 0;
    this.localPort = socket.localPort ?? 0;
    this.peerSubject = socket instanceof TLSSocket && socket.authorized ? subjectOf(socket) : undefined;
  }

  /** After the TLS handshake, reads and writes bypass the stream wherever Node.js allows it. */
  bypassStream(listener: SocketListener): void {
    const reader = new TlsReader(this.#socket, {
      nextMemory: () => memoryFor(listener),
      isShared: (memory) => memory.buffer === sharedMemory,
      onData: (chunk) => listener.onData(chunk),
    });
    applyOnRead(this.#socket, allowSharedMemory(reader));
    this.#tlsWriter = DirectTlsWriter.of(this.#socket);
  }

  get writableLength(): number {
    return this.#socket.writableLength + (this.#tlsWriter?.unsentBytes() ?? 0);
  }

  get destroyed(): boolean {
    return this.#socket.destroyed;
  }

  descriptor(): number {
    return this.#encrypted ? -1 : descriptorOf(this.#socket);
  }

  tcpDescriptor(): number {
    return descriptorOf(this.#socket);
  }

  write(bytes: Uint8Array, flushed?: (error?: Error | null) => void): boolean {
    this.#tlsWriter?.holdStream();
    return this.#socket.write(bytes, flushed);
  }

  writeNow(bytes: Uint8Array, start: number, length: number): number {
    if (this.#socket.writableLength > 0 || !this.#socket.writable) return 0;
    if (this.#tlsWriter !== undefined) return this.#tlsWriter.write(bytes, start, length);
    this.#writtenDescriptor ??= this.descriptor();
    return this.#writtenDescriptor < 0 ? 0 : writeToSocket(this.#writtenDescriptor, bytes, start, length);
  }

  cork(): void {
    this.#socket.cork();
  }

  uncork(): void {
    this.#socket.uncork();
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    this.#socket.resume();
  }

  end(): void {
    (this.#tlsWriter ?? this.#socket).end();
  }

  destroy(): void {
    this.#socket.destroy();
  }
}

export { SHARED_READ_BYTES };

const sharedMemory = sharedRead.buffer;

function memoryFor(listener: SocketListener | undefined): Buffer {
  // The first read of an accepted socket is prepared before it has a listener.
  const memory = listener === undefined ? firstRead : listener.readInto?.();
  return memory === undefined || memory.length === 0 ? sharedRead : memory;
}

/**
 * Reads without allocating memory. By default, Node allocates 64 KiB for every read, and collecting that garbage costs
 * more than the rest of the broker's work.
 */
function readingInto(listener: () => SocketListener | undefined): ReadOptions {
  return allowSharedMemory({
    buffer: () => memoryFor(listener()),
    callback: (count, memory) => {
      const bytes = memory as Buffer;
      listener()?.onData(count === bytes.length ? bytes : bytes.subarray(0, count));
      return true;
    },
  });
}

/** `data` selects `data` events instead of `readingInto`. */
function attach(socket: Socket, listener: SocketListener, { data }: { readonly data: boolean }): void {
  let failure: Error | undefined;
  if (data) socket.on('data', (chunk: Buffer) => listener.onData(chunk));
  socket.resume();
  socket.on('end', () => {
    // The socket also ends after a TLS alert. In that case, `onClose` reports the reason.
    if (failure === undefined) listener.onEnd();
  });
  socket.on('drain', () => listener.onDrain());
  socket.on('error', (error) => {
    failure = error;
  });
  socket.on('close', () => listener.onClose(failure));
}

async function bindAddress(host: string): Promise<string> {
  checkListenPermission();
  return host === '' || isIP(host) !== 0 ? host : (await systemResolver.addressesOf(host))[0]!;
}

async function listen(address: ListenAddress, listener: ServerListener): Promise<TransportServer> {
  const host = await bindAddress(address.host);
  await rejectShadowedPort(host, address.port);
  // A failed handshake also closes the socket, which calls `onGone`.
  const secure =
    address.tls &&
    new TlsAcceptor(address.tls, {
      schedule: listener.scheduleHandshake,
      onSecure: (socket) => {
        const served = new NodeSocket(socket, true);
        const receiver = listener.onSocket(served);
        attach(socket, receiver, { data: true });
        served.bypassStream(receiver);
      },
      onFailure: (socket, reason) => listener.onHandshakeError?.(plainAddress(socket.remoteAddress), reason),
    });
  /** Sockets that the listener has not decided about. */
  const undecided = new Set<Socket>();
  const serve = (accepted: Socket, remoteAddress: string): void => {
    let receiver: SocketListener | undefined;
    const onread = readingInto(() => receiver);
    const adopted = secure === undefined ? adoptSocket(accepted, onread) : undefined;
    const socket = adopted ?? accepted;
    socket.once('close', () => listener.onGone(remoteAddress));
    if (secure === undefined) {
      receiver = listener.onSocket(new NodeSocket(socket, false));
      attach(socket, receiver, { data: adopted === undefined });
      return;
    }
    const onEnd =
      listener.onHandshake === undefined
        ? () => undefined
        : listener.onHandshake(remoteAddress, () => socket.destroy());
    if (onEnd === undefined) socket.destroy();
    else secure.accept(socket, onEnd);
  };
  // allowHalfOpen: a client that has closed its sending side still gets its responses. pauseOnConnect: nothing is read
  // before the decision.
  const options = { allowHalfOpen: true, noDelay: true, ...KEEP_ALIVE, pauseOnConnect: true };
  const server = createServer(options, (accepted) => {
    const remoteAddress = plainAddress(accepted.remoteAddress);
    undecided.add(accepted);
    listener.admit(remoteAddress, (isAdmitted) => {
      undecided.delete(accepted);
      if (!isAdmitted) accepted.destroy();
      else if (accepted.destroyed) listener.onGone(remoteAddress);
      else serve(accepted, remoteAddress);
    });
  });
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port: address.port, backlog: address.backlog }, () => {
      server.off('error', reject);
      server.on('error', (error) => listener.onAcceptError(error));
      const close = (): void => {
        server.close();
        for (const socket of [...undecided]) socket.destroy();
        secure?.close();
      };
      resolve({
        port: portOf(server),
        descriptor: descriptorOf(server),
        close,
        setTls: (options) => secure?.configure(options),
      });
    });
  });
}

async function checkAddress({ host, port, tls }: ListenAddress): Promise<void> {
  if (tls !== undefined) new TlsAcceptor(tls, { onSecure: () => undefined, onFailure: () => undefined }).close();
  const address = await bindAddress(host);
  await rejectShadowedPort(address, port);
  await checkBind(address, port);
}

function portOf(server: Server): number {
  const bound = server.address();
  return bound !== null && typeof bound === 'object' ? bound.port : 0;
}

/** The server name for SNI, which must not be an address. */
export function serverName(host: string): string | undefined {
  return isIP(host) === 0 ? host.replace(/\.$/, '') : undefined;
}

/** Node.js rejected a client's TLS options, such as a key that is not PEM text. */
export class TlsOptionsError extends Error {}

/** A client connection. It has a socket as soon as one of the host's addresses has accepted. */
class OutgoingSocket implements TransportSocket {
  readonly #address: ConnectAddress;
  readonly #listener: ConnectListener;
  readonly #connector: HostConnector | undefined;
  #socket: NodeSocket | undefined;
  #isOver = false;

  constructor(address: ConnectAddress, listener: ConnectListener) {
    this.#address = address;
    this.#listener = listener;
    const { host, port, tls } = address;
    if (tls?.socket !== undefined || tls?.path !== undefined) {
      // The caller's TLS options provide a socket or the path of a Unix socket, so no address is looked up.
      this.#secure({ ...tls, port });
      return;
    }
    const to = { ...tls, port, noDelay: true, ...KEEP_ALIVE };
    const open = (each: string): Socket =>
      connectSocket({ ...to, host: each, ...(tls === undefined ? { onread: readingInto(() => listener) } : {}) });
    const onFailure = (error: Error | undefined): void => {
      this.#isOver = true;
      listener.onClose(error);
    };
    this.#connector = new HostConnector(
      { host, open, lookup: tls?.lookup, verifiesPeer: address.verifiesPeer },
      {
        onPhase: (phase) => listener.onPhase?.(phase),
        onConnect: (socket) => {
          if (tls === undefined) return this.#use(socket);
          try {
            this.#secure({ ...tls, socket });
          } catch (cause) {
            socket.destroy();
            onFailure(new TlsOptionsError(messageOf(cause), { cause }));
          }
        },
        onFailure,
      },
    );
  }

  #use(socket: Socket): void {
    this.#socket = new NodeSocket(socket, false);
    attach(socket, this.#listener, { data: false });
    this.#listener.onConnect();
  }

  #secure(options: ConnectionOptions): void {
    const { host } = this.#address;
    this.#listener.onPhase?.('tls');
    // Without `servername`, Node sends no SNI. It checks the certificate for this name, or for the address.
    const secure = secureConnect({ ...options, host, servername: options.servername ?? serverName(host) });
    options.socket?.on('error', (error) => secure.destroy(error));
    const socket = new NodeSocket(secure, true);
    this.#socket = socket;
    attach(secure, this.#listener, { data: true });
    secure.once('secureConnect', () => {
      // A caller-provided socket can be any stream, and may deliver bytes while another socket's bytes are still in
      // use.
      if (this.#connector !== undefined) socket.bypassStream(this.#listener);
      this.#listener.onConnect();
    });
  }

  get remoteAddress(): string {
    return this.#socket?.remoteAddress ?? 'unknown';
  }

  get usesCachedAddress(): boolean {
    return this.#connector?.isCached === true;
  }

  get remotePort(): number {
    return this.#socket?.remotePort ?? 0;
  }

  get localPort(): number {
    return this.#socket?.localPort ?? 0;
  }

  get writableLength(): number {
    return this.#socket?.writableLength ?? 0;
  }

  get destroyed(): boolean {
    return this.#socket?.destroyed ?? this.#isOver;
  }

  descriptor(): number {
    return this.#socket?.descriptor() ?? -1;
  }

  write(bytes: Uint8Array, flushed?: (error?: Error | null) => void): boolean {
    assert(this.#socket !== undefined, 'nothing is written before the connection is made');
    return this.#socket.write(bytes, flushed);
  }

  writeNow(bytes: Uint8Array, start: number, length: number): number {
    return this.#socket?.writeNow(bytes, start, length) ?? 0;
  }

  cork(): void {
    this.#socket?.cork();
  }

  uncork(): void {
    this.#socket?.uncork();
  }

  pause(): void {
    this.#socket?.pause();
  }

  resume(): void {
    this.#socket?.resume();
  }

  end(): void {
    if (this.#socket === undefined) this.destroy();
    else this.#socket.end();
  }

  destroy(): void {
    if (this.#socket !== undefined) this.#socket.destroy();
    else if (!this.#isOver) {
      this.#isOver = true;
      this.#connector?.cancel();
      nextTick(() => this.#listener.onClose(undefined));
    }
  }
}

/** Passes the events of a socket that the application opened to `listener`, except the `connect` event. */
export function useSocket(socket: Socket, listener: SocketListener): TransportSocket {
  attach(socket, listener, { data: true });
  return new NodeSocket(socket, true);
}

export const nodeTransport: Transport = {
  resolver: systemResolver,
  listen,
  checkAddress,
  connect: (address, listener) => new OutgoingSocket(address, listener),
};
