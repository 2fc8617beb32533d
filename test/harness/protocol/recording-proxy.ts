/**
 * A TCP proxy that records all frames between clients and a broker, each with the API and version from the request header.
 * It forwards all bytes unchanged.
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
}

export function startRecordingProxy({ port, brokerPort }: ProxyOptions): Promise<RecordingProxy> {
  let recorded: RecordedFrame[] = [];
  const sockets = new Set<Socket>();
  const server = createServer((client) => {
    const broker = connect({ port: brokerPort, host: '127.0.0.1' });
    /** The requests of this connection by correlation id. */
    const requestApis = new Map<number, { apiKey: number; apiVersion: number }>();
    const requests = frameSplitter((bytes) => {
      const api = { apiKey: bytes.readInt16BE(0), apiVersion: bytes.readInt16BE(2) };
      requestApis.set(bytes.readInt32BE(4), api);
      recorded.push({ ...api, direction: 'request', bytes });
    });
    const responses = frameSplitter((bytes) => {
      const api = requestApis.get(bytes.readInt32BE(0));
      if (api !== undefined) recorded.push({ ...api, direction: 'response', bytes });
    });
    forward(client, broker, requests);
    forward(broker, client, responses);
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

function forward(from: Socket, to: Socket, observe: (chunk: Buffer) => void): void {
  from.on('data', (chunk: Buffer) => {
    // The frame is recorded before it is forwarded, so that its response cannot be recorded first.
    observe(chunk);
    to.write(chunk);
  });
  from.on('end', () => to.end());
  // If one side resets its connection, the other one is closed too.
  from.on('error', () => to.destroy());
}

function frameSplitter(onFrame: (bytes: Buffer) => void): (chunk: Buffer) => void {
  let pending: Buffer = Buffer.alloc(0);
  return (chunk) => {
    pending = pending.length === 0 ? chunk : Buffer.concat([pending, chunk]);
    while (pending.length >= 4) {
      const end = 4 + pending.readInt32BE(0);
      if (pending.length < end) return;
      onFrame(Buffer.from(pending.subarray(4, end)));
      pending = pending.subarray(end);
    }
  };
}

function closeServer(server: Server, sockets: ReadonlySet<Socket>): Promise<void> {
  for (const socket of sockets) socket.destroy();
  return new Promise((resolve) => server.close(() => resolve()));
}
