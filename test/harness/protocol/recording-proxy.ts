/**
 * A TCP proxy that records all frames between clients and a broker, each with the API and version from the request header.
 * It forwards them unchanged, and can drop responses.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';

export interface RecordedFrame {
  readonly apiKey: number;
  readonly apiVersion: number;
  readonly direction: 'request' | 'response';
  /** The frame without its size field. */
  readonly bytes: Buffer;
}

export interface RecordingProxy {
  readonly port: number;
  /** Returns the frames since the last call. */
  takeFrames(): RecordedFrame[];
  close(): Promise<void>;
}

export interface ProxyOptions {
  readonly port: number;
  readonly brokerPort: number;
  /** Selects the responses that the client never gets. The connection stays open. */
  readonly drops?: (response: RecordedFrame) => boolean;
}

export function startRecordingProxy({ port, brokerPort, drops }: ProxyOptions): Promise<RecordingProxy> {
  let recorded: RecordedFrame[] = [];
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    const broker = connect({ port: brokerPort, host: '127.0.0.1' });
    /** The requests of this connection by correlation id. */
    const requestApis = new Map<number, { apiKey: number; apiVersion: number }>();
    forward(client, broker, (bytes) => {
      const api = { apiKey: bytes.readInt16BE(0), apiVersion: bytes.readInt16BE(2) };
      requestApis.set(bytes.readInt32BE(4), api);
      recorded.push({ ...api, direction: 'request', bytes });
      return true;
    });
    forward(broker, client, (bytes) => {
      const api = requestApis.get(bytes.readInt32BE(0));
      if (api === undefined) return true;
      const response: RecordedFrame = { ...api, direction: 'response', bytes };
      recorded.push(response);
      return drops?.(response) !== true;
    });
    for (const socket of [client, broker]) {
      sockets.add(socket);
      socket.on('close', () => sockets.delete(socket));
    }
  });
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen(port, '127.0.0.1', () => {
      resolve({
        port,
        takeFrames: () => {
          const taken = recorded;
          recorded = [];
          return taken;
        },
        close: () => closeServer(server, sockets),
      });
    });
  });
}

/** `passes` sees each frame, without its size field, before it is forwarded. */
function forward(from: Socket, to: Socket, passes: (bytes: Buffer) => boolean): void {
  let pending: Buffer = Buffer.alloc(0);
  from.on('data', (chunk: Buffer) => {
    pending = Buffer.concat([pending, chunk]);
    while (pending.length >= 4) {
      const end = 4 + pending.readInt32BE(0);
      if (pending.length < end) return;
      if (passes(pending.subarray(4, end))) to.write(pending.subarray(0, end));
      pending = pending.subarray(end);
    }
  });
  from.on('end', () => to.end());
  // If one side resets its connection, the other one is closed too.
  from.on('error', () => to.destroy());
}

function closeServer(server: Server, sockets: ReadonlySet<Socket>): Promise<void> {
  for (const socket of sockets) socket.destroy();
  return new Promise((resolve) => server.close(() => resolve()));
}
