/**
 * Lets a thread send requests to its own broker without a socket, because a single node may have no credentials for its
 * own listeners.
 */
import { nextTick } from '../../../common/base/clock.ts';
import { FRAME_PREFIX_BYTES } from '../../../common/network/frame-reader.ts';
import type { Transport } from '../../../common/network/transport.ts';

/** `handle` takes and returns frames without their length, and undefined to close the connection. */
export function localTransport(handle: (frame: Uint8Array) => Promise<Uint8Array | undefined>): Transport {
  return {
    listen: () => Promise.reject(new Error('this transport only connects')),
    connect({ host, port }, listener) {
      let [unsent, responded] = [Buffer.alloc(0), Promise.resolve()];
      const destroy = (): void => {
        if (!socket.destroyed) nextTick(() => listener.onClose(undefined));
        socket.destroyed = true;
      };
      const exchange = async (frame: Uint8Array): Promise<void> => {
        const response = await handle(frame);
        if (response === undefined || socket.destroyed) return destroy();
        const prefix = Buffer.alloc(FRAME_PREFIX_BYTES);
        prefix.writeInt32BE(response.length);
        listener.onData(Buffer.concat([prefix, response]));
      };
      const write = (bytes: Uint8Array): boolean => {
        unsent = Buffer.concat([unsent, bytes]);
        while (unsent.length >= FRAME_PREFIX_BYTES && unsent.length >= FRAME_PREFIX_BYTES + unsent.readInt32BE(0)) {
          const frame = unsent.subarray(FRAME_PREFIX_BYTES, FRAME_PREFIX_BYTES + unsent.readInt32BE(0));
          unsent = unsent.subarray(FRAME_PREFIX_BYTES + frame.length);
          responded = responded.then(() => exchange(frame)).catch(destroy);
        }
        return true;
      };
      const nothing = (): void => undefined;
      const socket = {
        remoteAddress: host,
        remotePort: port,
        localPort: 0,
        writableLength: 0,
        destroyed: false,
        descriptor: () => -1,
        write,
        cork: nothing,
        uncork: nothing,
        pause: nothing,
        resume: nothing,
        end: destroy,
        destroy,
      };
      nextTick(() => listener.onConnect());
      return socket;
    },
  };
}
