/** Requests without a client connection: those in another broker's envelope, and this broker's own. */

import { isFileRegion, readPart } from '../../../common/base/files/file-region.ts';
import { FRAME_PREFIX_BYTES } from '../../../common/network/frame-reader.ts';
import { joinParts } from '../../../common/protocol/codec.ts';
import { MIRROR_CLIENT_ID } from '../../config/mirrors.ts';
import type { Connection, RequestHandler } from '../../connections/connection.ts';
import { SessionSlots } from '../../connections/session-slots.ts';

const INTERNAL_ID = -1;

/** Responds to a request. Neither frame has a size prefix. Resolves to undefined if the request is malformed. */
export type FrameHandler = (frame: Buffer, connection: Connection) => Promise<Buffer | undefined>;

export function frameHandlerOf(dispatch: RequestHandler): FrameHandler {
  return async (frame, connection) => {
    const reply = await dispatch(frame, connection);
    if (typeof reply === 'string') return undefined;
    const parts = reply.some(isFileRegion) ? await Promise.all(reply.map(readPart)) : reply;
    return joinParts(parts).subarray(FRAME_PREFIX_BYTES);
  };
}

/** The connection of a client to another broker, which has forwarded its request over `connection`. It never closes. */
export function forwardedConnection(connection: Connection, remoteAddress: string): Connection {
  const { id, localPort, listenerName } = connection;
  return { ...internalConnection(), id, remoteAddress, localPort, listenerName };
}

export function isInternal({ id }: Pick<Connection, 'id'>): boolean {
  return id === INTERNAL_ID;
}

export function isFromMirror(connection: Connection, { clientId }: { readonly clientId: string | null }): boolean {
  return isInternal(connection) && clientId === MIRROR_CLIENT_ID;
}

/** The connection of requests that a broker sends to itself. It is authenticated and never closes. */
export function internalConnection(): Connection {
  return {
    id: INTERNAL_ID,
    remoteAddress: 'itself',
    remotePort: 0,
    localPort: 0,
    listenerName: 'itself',
    state: new SessionSlots(),
    authenticated: true,
    recycle: () => undefined,
    throttle: () => undefined,
    close: () => undefined,
    onClose: () => undefined,
    onPeerEnd: () => undefined,
    onStop: () => undefined,
  };
}
