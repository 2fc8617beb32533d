/** Performs server-side TLS handshakes on accepted sockets. */

import type { Socket } from 'node:net';
import { createServer, type Server, type TLSSocket, type TlsOptions } from 'node:tls';
import { nextTick, systemClock, type Timer } from '../base/clock.ts';
import { deferRejection, rejectCertificate } from '../base/node-internals/tls-alert.ts';
import { acceptedSocket, applyPartialTrust } from '../base/node-internals/tls-server.ts';
import { certificateSubject } from '../security/tls/distinguished-name.ts';
import { clientCertificateFailure, HANDSHAKE_TIMEOUT, handshakeFailure } from './tls-failure.ts';

export interface HandshakeListener {
  /** Decides when to respond to a client's first message, which takes a millisecond or more. Default: at once. */
  readonly schedule?: ((respond: () => Promise<void>) => void) | undefined;
  onSecure(socket: TLSSocket): void;
  /** `accepted` is closed afterwards. */
  onFailure(accepted: Socket, reason: string): void;
}

const NODE_TIMEOUT_MS = 120_000;

export class TlsAcceptor {
  readonly #listener: HandshakeListener;
  /** Maps each socket to the callback for the end of its handshake. */
  readonly #handshaking = new Map<Socket, () => void>();
  readonly #timeoutMs: number;
  #server: Server;

  constructor(options: TlsOptions, listener: HandshakeListener) {
    this.#listener = listener;
    this.#timeoutMs = options.handshakeTimeout ?? NODE_TIMEOUT_MS;
    this.#server = this.#createServer(options);
  }

  /**
   * Applies to new connections. `setSecureContext` would not change whether clients need a certificate. Sessions of the
   * old server cannot be resumed, so every client passes the new checks.
   */
  configure(options: TlsOptions): void {
    this.#server = this.#createServer(options);
  }

  accept(socket: Socket, onEnd: () => void = () => undefined): void {
    // A client that disconnects during the handshake must free its connection slot at once, not at the handshake
    // timeout.
    socket.allowHalfOpen = false;
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#end(socket));
    this.#handshaking.set(socket, onEnd);
    const { schedule = (respond) => void respond() } = this.#listener;
    const timer = systemClock.after(this.#timeoutMs, () => {
      this.#listener.onFailure(socket, HANDSHAKE_TIMEOUT);
      socket.destroy();
    });
    socket.once('close', () => timer.cancel());
    socket.once('readable', () =>
      socket.readableLength > 0 ? schedule(() => this.#respond(socket, timer)) : socket.destroy(),
    );
  }

  async #respond(socket: Socket, timer: Timer): Promise<void> {
    if (socket.destroyed) return;
    // From here on, Node.js enforces the timeout.
    timer.cancel();
    this.#server.emit('connection', socket);
    // Node passes the bytes that have arrived to OpenSSL in the next tick.
    await new Promise<void>((resolve) => nextTick(resolve));
  }

  /** Ends the pending handshakes. */
  close(): void {
    for (const socket of [...this.#handshaking.keys()]) socket.destroy();
  }

  #accepted(socket: TLSSocket): Socket {
    return acceptedSocket(socket, this.#handshaking.keys());
  }

  #end(socket: Socket): void {
    this.#handshaking.get(socket)?.();
    this.#handshaking.delete(socket);
  }

  #createServer(options: TlsOptions): Server {
    const server = createTlsServer(options);
    server.on('tlsClientError', (error, socket) => this.#reject(socket, handshakeFailure(error, socket)));
    const isRequired = options.requestCert === true && options.rejectUnauthorized !== false;
    if (isRequired) deferRejection(server);
    server.on('secureConnection', (socket) => {
      // Even if a client certificate is optional, an invalid one is rejected.
      const isChecked = isRequired || (options.requestCert === true && subjectOf(socket) !== undefined);
      if (isChecked && !socket.authorized) {
        this.#listener.onFailure(this.#accepted(socket), clientCertificateFailure(socket));
        return rejectCertificate(socket, this.#accepted(socket));
      }
      this.#end(this.#accepted(socket));
      socket.allowHalfOpen = true;
      this.#listener.onSecure(socket);
    });
    return server;
  }

  #reject(socket: TLSSocket, reason: string | undefined): void {
    if (reason !== undefined) this.#listener.onFailure(this.#accepted(socket), reason);
    // After a timeout, Node leaves the connection open.
    socket.destroy();
  }
}

/** Creates a server that does not listen. Sockets are passed to it as `connection` events. */
export function createTlsServer(options: TlsOptions): Server {
  const server = createServer({ ...options, allowHalfOpen: true });
  applyPartialTrust(server, options);
  return server;
}

/** The subject as Java writes it. Undefined without a certificate, and empty for one with only alternative names. */
export function subjectOf(socket: TLSSocket): string | undefined {
  const certificate = socket.getPeerX509Certificate();
  return certificate === undefined ? undefined : certificateSubject(certificate.raw);
}
