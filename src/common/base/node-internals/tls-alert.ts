/**
 * Sends a TLS alert to a client whose certificate is rejected. The Java client reports an alert as an authentication
 * failure, but retries forever if the connection simply closes.
 *
 * Node lets OpenSSL accept every certificate and verifies it after the handshake, so OpenSSL sends no alert by itself.
 * If Node lacks one of the internals below, the client is disconnected without an alert.
 */

import type { Socket } from 'node:net';
import type { Server, TLSSocket } from 'node:tls';
import { setImmediate } from '../real-timers.ts';

interface SocketInternals {
  _rejectUnauthorized: boolean;
  /** `receive` passes bytes to OpenSSL as if the peer had sent them. */
  readonly _handle?: { receive?(bytes: Buffer): void } | null;
}

/** Constants from RFC 5246. */
const RECORD_TYPE = { alert: 21, handshake: 22 } as const;
const ALERT = { certificateExpired: 45, certificateUnknown: 46 } as const;
const FATAL = 2;

/** Closes the connection. Call it from the `secureConnection` event. `accepted` is the socket that `socket` wraps. */
export function rejectCertificate(socket: TLSSocket, accepted: Socket): void {
  socket.on('error', () => socket.destroy());
  if (socket.getProtocol() !== 'TLSv1.3') {
    // Node has not sent the server's ChangeCipherSpec and Finished yet, so the client still expects unencrypted records.
    const isExpired = String(socket.authorizationError) === 'CERT_HAS_EXPIRED';
    accepted.write(
      plainRecord(RECORD_TYPE.alert, FATAL, isExpired ? ALERT.certificateExpired : ALERT.certificateUnknown),
    );
    socket.destroy();
    return;
  }
  // In TLS 1.3 the alert must be encrypted, which only OpenSSL can do. Feeding it a plaintext record makes it send
  // unexpected_message. It is busy with the handshake until the end of this event loop iteration.
  setImmediate(() => {
    (socket as unknown as SocketInternals)._handle?.receive?.(plainRecord(RECORD_TYPE.handshake, 0));
    socket.destroy();
  });
}

/**
 * Makes a server with `rejectUnauthorized` pass clients with an invalid certificate to the `secureConnection` listener,
 * which must reject them. The option stays on so that OpenSSL still rejects clients without a certificate.
 */
export function deferRejection(server: Server): void {
  // This is the only event that exposes the socket during every handshake.
  server.on('keylog', (_line, socket) => {
    (socket as unknown as SocketInternals)._rejectUnauthorized = false;
  });
}

function plainRecord(type: number, ...content: number[]): Buffer {
  return Buffer.from([type, 3, 3, 0, content.length, ...content]);
}
