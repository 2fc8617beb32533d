/** Remembers which test file opened a connection, because a socket that stays open does not tell. */
import { subscribe } from 'node:diagnostics_channel';
import type { Socket } from 'node:net';

/** Follows outgoing connections from now on. The result lists those that are open, each with its origin. */
export function followSockets(runningFile: () => string): () => string[] {
  const origins = new Map<Socket, string>();
  subscribe('net.client.socket', (message) => {
    const { socket } = message as { socket: Socket };
    origins.set(socket, runningFile());
    socket.once('close', () => origins.delete(socket));
  });
  return () =>
    [...origins].map(
      ([{ localPort, remotePort, bytesWritten, bytesRead }, file]) =>
        `${file} opened the connection from port ${localPort} to ${remotePort}: ` +
        `${bytesWritten} bytes written, ${bytesRead} read`,
    );
}
