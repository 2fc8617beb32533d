/** Lets a program open the connections, with the `socketFactory` of kafkajs. */
import type { Transport } from '../../network/transport.ts';
import { nodeTransport, useSocket } from '../../network/transport.ts';
import type { ISocketFactory } from './kafkajs-types.ts';

export function transportOf(socketFactory: ISocketFactory): Transport {
  return {
    listen: nodeTransport.listen,
    connect: ({ host, port, tls }, listener) => {
      // kafkajs passes null without TLS, although its type says otherwise.
      const args = { host, port, ssl: tls ?? null!, onConnect: () => listener.onConnect() };
      const socket = socketFactory(args);
      // Factories that connect through a tunnel emit only 'error' on a failure, without closing the socket.
      socket.once('error', (error) => socket.destroy(error));
      return useSocket(socket, listener);
    },
  };
}
