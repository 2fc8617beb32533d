/**
 * Limits an HTTP server's connections without letting one client lock others out. At the limit, the server does not
 * reject the new connection, which may be a health check. Instead, it evicts the least recently used connection of the
 * address that has the most. This handles idle connections, unfinished TLS handshakes, slow headers, slow bodies and
 * slow readers alike.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Clock, Timer } from '../../common/base/clock.ts';

export const MAX_CONNECTIONS = 256;
/** Only half of the connections can be exempt from eviction, so there is always room for new ones. */
const MAX_KEPT_CONNECTIONS = MAX_CONNECTIONS / 2;
/** The time a client has to send the headers of its next request, including the TLS handshake and any unread body. */
export const REQUEST_WAIT_MS = 10_000;
const MAX_PIPELINED_REQUESTS = 16;

interface OpenConnection {
  readonly socket: Socket;
  readonly address: string;
  requests: number;
  timer: Timer | undefined;
}

export class HttpConnections {
  readonly #clock: Pick<Clock, 'after'>;
  /** Keyed by address and port, which a TLS socket shares with its underlying TCP socket. In LRU order. */
  readonly #open = new Map<string, OpenConnection>();
  readonly #kept = new Set<OpenConnection>();

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  /** `socket` is a TCP socket that was just accepted. */
  add(socket: Socket): void {
    if (this.#open.size >= MAX_CONNECTIONS) this.#freeCapacity();
    const key = keyOf(socket);
    const connection: OpenConnection = { socket, address: socket.remoteAddress ?? '', requests: 0, timer: undefined };
    // Keys only collide for sockets that have already been reset.
    this.#open.get(key)?.socket.destroy();
    this.#open.set(key, connection);
    this.#awaitRequest(connection);
    socket.once('close', () => {
      connection.timer?.cancel();
      this.#kept.delete(connection);
      if (this.#open.get(key) === connection) this.#open.delete(key);
    });
  }

  /**
   * Returns a function that exempts the connection from eviction until the response ends, for long-running user
   * requests. Returns undefined if the connection is closed, in which case the request must not be handled.
   */
  begin({ socket }: IncomingMessage, response: ServerResponse): (() => void) | undefined {
    const key = keyOf(socket);
    const connection = this.#open.get(key);
    if (connection === undefined || ++connection.requests > MAX_PIPELINED_REQUESTS) {
      socket.destroy();
      return undefined;
    }
    connection.timer?.cancel();
    this.#open.delete(key);
    this.#open.set(key, connection);
    let isOver = false;
    response.once('close', () => {
      isOver = true;
      this.#kept.delete(connection);
      if (--connection.requests === 0 && !connection.socket.destroyed) this.#awaitRequest(connection);
    });
    return () => {
      if (!isOver && !connection.socket.destroyed && this.#kept.size < MAX_KEPT_CONNECTIONS) this.#kept.add(connection);
    };
  }

  #awaitRequest(connection: OpenConnection): void {
    const options = { keepsProcessAlive: false };
    connection.timer = this.#clock.after(REQUEST_WAIT_MS, () => connection.socket.destroy(), options);
  }

  #freeCapacity(): void {
    const candidates = [...this.#open].filter(([, connection]) => !this.#kept.has(connection));
    const counts = new Map<string, number>();
    for (const [, { address }] of candidates) counts.set(address, (counts.get(address) ?? 0) + 1);
    const most = Math.max(...counts.values());
    const [key, { socket }] = candidates.find(([, { address }]) => counts.get(address) === most)!;
    this.#open.delete(key);
    socket.destroy();
  }

  closeAll(): void {
    for (const { socket } of this.#open.values()) socket.destroy();
  }
}

function keyOf({ remoteAddress, remotePort, localAddress }: Socket): string {
  return `${remoteAddress} ${remotePort} ${localAddress}`;
}
