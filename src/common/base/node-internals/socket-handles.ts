/**
 * Observes the TCP sockets that any library in this process creates. The channel `net.client.socket` is not enough: a
 * socket hides its peer until its `connect` event, and a server in the same process can accept the connection before that.
 */
import { type AsyncHook, createHook } from 'node:async_hooks';

export interface SocketHandle {
  /** Both fill in `address`, unless the socket is not connected. */
  getsockname?(address: { port?: number }): number;
  getpeername?(address: { port?: number }): number;
}

/** While the hook is enabled, `onHandle` runs in the async context of the code that creates the socket. */
export function socketHook(onHandle: (handle: SocketHandle) => void): AsyncHook {
  return createHook({
    init(_id, type, _trigger, resource) {
      if (type === 'TCPWRAP') onHandle(resource);
    },
  });
}

export function connects(handle: SocketHandle, fromPort: number, toPort: number): boolean {
  const [own, peer]: { port?: number }[] = [{}, {}];
  handle.getsockname?.(own!);
  if (own!.port !== fromPort) return false;
  handle.getpeername?.(peer!);
  return peer!.port === toPort;
}
