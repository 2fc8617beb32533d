/**
 * A simulated network with TCP connections between named hosts. This file contains hosts, links with their faults, and
 * listening ports; network-socket.ts contains the connections. All delays come from one Random.
 *
 * Like TCP, a link sends lost segments again when it works again, so programs notice a network partition only by their
 * own timeouts.
 */
import type { Random } from '../../src/common/base/random.ts';
import type { SimulatedClock } from '../../src/common/base/simulated-clock.test-support.ts';
import type { ResolveListener } from '../../src/common/network/host-resolver.ts';
import type { ServerListener, Transport, TransportServer } from '../../src/common/network/transport.ts';
import { SimulatedDns } from './dns.ts';
import {
  type NetworkProcess,
  type Packet,
  SimulatedSocket,
  type SocketNetwork,
  systemError,
} from './network-socket.ts';

/** The connection from one host to another, in one direction. */
export interface Link {
  readonly from: string;
  readonly to: string;
  readonly latencyMs: number;
  /** Whether everything sent over the link is lost. */
  blocked: boolean;
  /** Selects packets that are lost, like a firewall rule or an MTU mismatch. */
  drops?: ((packet: Packet) => boolean) | undefined;
  /** Additional latency. */
  extraMs: number;
  bytesPerMs: number;
  /** Sockets that have to send their segments again when the link works again. */
  readonly stalled: Set<SimulatedSocket>;
}

export interface SimulatedNetworkOptions {
  readonly clock: SimulatedClock;
  readonly random: Random;
  /** Called for every part of a stream that arrives. */
  readonly onArrival?: (from: string, to: string, bytes: Buffer) => void;
}

interface PortListener {
  readonly process: NetworkProcess;
  readonly listener: ServerListener;
}

const FAST_BYTES_PER_MS = 100_000;
const LOOPBACK_NAMES: ReadonlySet<string> = new Set(['127.0.0.1', '::1', 'localhost']);
const FIRST_EPHEMERAL_PORT = 32_768;
/** The longest time until a lost segment is sent again. */
const MAX_RESEND_MS = 400;
const FIRST_SYN_RETRY_MS = 1000;

export class SimulatedNetwork implements SocketNetwork {
  narrowWindowBytes = 8192;
  onWrite: SocketNetwork['onWrite'];
  readonly dns = new SimulatedDns();
  readonly clock: SimulatedClock;
  readonly random: Random;
  readonly onArrival: (from: string, to: string, bytes: Buffer) => void;
  readonly #links: Link[] = [];
  /** By sender and receiver. */
  readonly #linksByHost = new Map<string, Map<string, Link>>();
  /** The address of each server, by the name of its host. */
  readonly #addresses = new Map<string, string>();
  readonly #disconnectedHosts = new Set<string>();
  readonly #portListeners = new Map<string, PortListener>();
  /** Sockets of running processes. */
  readonly #sockets = new Set<SimulatedSocket>();
  #nextPort = FIRST_EPHEMERAL_PORT;

  constructor({ clock, random, onArrival }: SimulatedNetworkOptions) {
    this.clock = clock;
    this.random = random;
    this.onArrival = onArrival ?? (() => undefined);
  }

  get sockets(): ReadonlySet<SimulatedSocket> {
    return this.#sockets;
  }

  addHost(host: string): void {
    this.setAddress(host, host);
  }

  /** Other servers then no longer find the host at its former address. Clients still find it by its name. */
  setAddress(host: string, address: string): void {
    this.#addresses.set(host, address);
  }

  #resolve(from: string, address: string): string | undefined {
    if (LOOPBACK_NAMES.has(address)) return from;
    for (const [host, own] of this.#addresses) if (own === address) return host;
    return this.#addresses.has(address) && !this.#addresses.has(from) ? address : undefined;
  }

  link(from: string, to: string): Link {
    let link = this.#linksByHost.get(from)?.get(to);
    if (link === undefined) {
      const latencyMs = from === to ? 0.02 : 0.05 + 0.5 * this.random.fraction();
      link = { from, to, latencyMs, blocked: false, extraMs: 0, bytesPerMs: FAST_BYTES_PER_MS, stalled: new Set() };
      this.#links.push(link);
      this.#linksByHost.set(from, (this.#linksByHost.get(from) ?? new Map()).set(to, link));
    }
    return link;
  }

  /** Whether something that is sent now arrives. */
  passes(from: string, to: string, packet?: Packet): boolean {
    if (this.#disconnectedHosts.has(from) || this.#disconnectedHosts.has(to)) return false;
    const { blocked, drops } = this.link(from, to);
    return !blocked && !(packet !== undefined && drops?.(packet));
  }

  /** Replaces the packet filter of a link. */
  filter(from: string, to: string, drops: Link['drops']): void {
    const link = this.link(from, to);
    link.drops = drops;
    this.#resend(link);
  }

  delayMs(from: string, to: string, bytes: number): number {
    const { latencyMs, extraMs, bytesPerMs } = this.link(from, to);
    return (latencyMs + extraMs) * (1 + this.random.fraction()) + bytes / bytesPerMs;
  }

  block(from: string, to: string): void {
    this.link(from, to).blocked = true;
  }

  unblock(from: string, to: string): void {
    const link = this.link(from, to);
    link.blocked = false;
    this.#resend(link);
  }

  slow(from: string, to: string, extraMs: number): void {
    this.link(from, to).extraMs = extraMs;
  }

  /** Restores all links. Disconnected hosts stay disconnected. */
  heal(): void {
    this.dns.heal();
    for (const link of this.#links) {
      if (link.drops !== undefined) this.filter(link.from, link.to, undefined);
      link.extraMs = 0;
      link.bytesPerMs = FAST_BYTES_PER_MS;
      if (link.blocked) this.unblock(link.from, link.to);
    }
  }

  #resend(link: Link): void {
    const stalled = [...link.stalled];
    link.stalled.clear();
    for (const socket of stalled) socket.resend(this.random.fraction() * MAX_RESEND_MS);
  }

  /** Called when a process was killed: its kernel closes the connections, so peers notice it. */
  kill(process: NetworkProcess): void {
    this.#stopListening(process);
    for (const socket of this.#socketsOf(process)) socket.closeByKernel();
  }

  /**
   * Disconnects a host without any notice to its peers, and closes all its sockets. Until `connectHost`, it answers
   * nothing.
   */
  disconnectHost(host: string): void {
    this.#disconnectedHosts.add(host);
    for (const { process } of [...this.#portListeners.values()])
      if (process.host === host) this.#stopListening(process);
    for (const socket of [...this.#sockets]) if (socket.process.host === host) socket.closeSilently();
  }

  /** Connects a host again. It does not know its earlier connections. */
  connectHost(host: string): void {
    this.#disconnectedHosts.delete(host);
    for (const link of this.#links) if (link.from === host || link.to === host) this.#resend(link);
  }

  /** Resets one connection of a host, as a firewall would. Returns false if there is none. */
  resetConnection(host: string): boolean {
    const candidates = [...this.#sockets].filter((socket) => socket.isOpen && socket.process.host === host);
    if (candidates.length === 0) return false;
    const socket = candidates[this.random.below(candidates.length)]!;
    socket.peer?.onReset();
    socket.onReset();
    return true;
  }

  #stopListening(process: NetworkProcess): void {
    for (const [address, listening] of this.#portListeners) {
      if (listening.process === process) this.#portListeners.delete(address);
    }
  }

  #socketsOf(process: NetworkProcess): SimulatedSocket[] {
    return [...this.#sockets].filter((socket) => socket.process === process);
  }

  transportOf(process: NetworkProcess): Transport {
    const resolver = this.dns.resolverOf(process, this.clock, (name) => this.#resolve(process.host, name));
    return {
      resolver,
      listen: async (address, listener) => this.#listen(process, address.port, listener),
      connect: (address, listener) => {
        const socket = new SimulatedSocket(this, process, {
          remoteHost: address.host,
          remotePort: address.port,
          localPort: this.#nextPort++,
        });
        socket.listener = listener;
        this.#sockets.add(socket);
        listener.onPhase?.('dns');
        const onOutcome: ResolveListener = (outcome) => {
          if (!socket.isConnecting) return;
          if (outcome instanceof Error) return socket.fail(outcome);
          listener.onPhase?.('tcp');
          socket.remoteAddress = outcome.addresses[0]!.address;
          socket.usesCachedAddress = outcome.isCached;
          this.#openConnection(socket, FIRST_SYN_RETRY_MS, () => {
            listener.onConnect();
            if (outcome.isCached)
              socket.onGone = resolver.verify(address.host, socket.remoteAddress, () => socket.destroy());
          });
        };
        resolver.resolve(address.host, onOutcome, address);
        return socket;
      },
    };
  }

  #listen(process: NetworkProcess, requestedPort: number, listener: ServerListener): TransportServer {
    const port = requestedPort === 0 ? this.#nextPort++ : requestedPort;
    const address = `${process.host}:${port}`;
    if (this.#portListeners.has(address)) throw systemError('EADDRINUSE', address);
    const listening = { process, listener };
    this.#portListeners.set(address, listening);
    const close = (): void => {
      if (this.#portListeners.get(address) === listening) this.#portListeners.delete(address);
    };
    return { port, close };
  }

  /** Opens the connection, and tries again later if the host does not answer. */
  #openConnection(socket: SimulatedSocket, retryMs: number, onConnect: () => void): void {
    const { host: from } = socket.process;
    const to = socket.remoteAddress;
    if (!socket.isConnecting) return;
    this.clock.after(this.delayMs(from, to, 0), () => {
      if (!socket.isConnecting) return;
      if (!this.passes(from, to, { port: socket.remotePort, bytes: 0 }) || !this.passes(to, from)) {
        this.clock.after(retryMs, () => this.#openConnection(socket, 2 * retryMs, onConnect));
        return;
      }
      const listening = this.#portListeners.get(`${to}:${socket.remotePort}`);
      if (listening === undefined) {
        this.clock.after(this.delayMs(to, from, 0), () => socket.fail(systemError('ECONNREFUSED', to)));
        return;
      }
      const accepted = new SimulatedSocket(this, listening.process, {
        remoteHost: from,
        remotePort: socket.localPort,
        localPort: socket.remotePort,
      });
      this.#sockets.add(accepted);
      accepted.peer = socket;
      socket.peer = accepted;
      // The kernel accepts the connection even if the process is suspended.
      listening.process.run(() => this.#accept(accepted, listening.listener));
      this.clock.after(this.delayMs(to, from, 0), () => socket.connected(onConnect));
    });
  }

  #accept(socket: SimulatedSocket, listener: ServerListener): void {
    if (!socket.isOpen) return;
    const { remoteAddress } = socket;
    listener.admit(remoteAddress, (isAdmitted) => {
      if (!isAdmitted) socket.destroy();
      else if (socket.destroyed) listener.onGone(remoteAddress);
      else {
        socket.onGone = () => listener.onGone(remoteAddress);
        socket.accepted(listener.onSocket(socket));
      }
    });
  }

  forget(socket: SimulatedSocket): void {
    this.#sockets.delete(socket);
  }
}
