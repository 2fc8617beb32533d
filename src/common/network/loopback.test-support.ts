/** Helpers for the tests of this module: a clock, a logger that records messages, and plain TCP clients. */
import { connect, type Socket } from 'node:net';
import type { FileRegion } from '../base/files/file-region.ts';
import type { FileHandle } from '../base/files/file-system.ts';
import type { LogFields, Logger } from '../base/logging/logger.ts';
import { SimulatedClock } from '../base/simulated-clock.test-support.ts';
import { nodeTransport, type SocketListener, type Transport } from './transport.ts';

/** For real sockets: time is simulated, but a turn ends with that of the event loop. */
export class RealTurnClock extends SimulatedClock {
  override afterTurn(callback: () => void): void {
    setImmediate(callback);
  }
}

export interface LogLine {
  readonly level: string;
  readonly message: string;
  readonly fields: LogFields;
}

export function recordingLogger(): Logger & { lines: LogLine[]; warnings(): LogLine[] } {
  const lines: LogLine[] = [];
  const record =
    (level: string) =>
    (message: string, fields: LogFields = {}): void =>
      void lines.push({ level, message, fields });
  const logger = {
    lines,
    warnings: () => lines.filter((line) => line.level === 'warn' || line.level === 'error'),
    debug: record('debug'),
    info: record('info'),
    warn: record('warn'),
    error: record('error'),
    with: () => logger,
  };
  return logger;
}

/** Adds the length prefix of a frame. */
export function framed(body: Uint8Array | string): Buffer {
  const bytes = Buffer.from(body as string);
  const frame = Buffer.alloc(4 + bytes.length);
  frame.writeInt32BE(bytes.length, 0);
  bytes.copy(frame, 4);
  return frame;
}

/** A client that records everything that it receives. */
export class RawClient {
  readonly socket: Socket;
  readonly #chunks: Buffer[] = [];
  #received = 0;
  ended = false;
  closed = false;
  error: Error | undefined;

  constructor(port: number, localAddress?: string) {
    this.socket = connect({ port, host: '127.0.0.1', localAddress, noDelay: true });
    this.socket.on('data', (chunk: Buffer) => {
      this.#chunks.push(chunk);
      this.#received += chunk.length;
    });
    this.socket.on('end', () => {
      this.ended = true;
    });
    this.socket.on('close', () => {
      this.closed = true;
    });
    this.socket.on('error', (error) => {
      this.error = error;
    });
  }

  get received(): number {
    return this.#received;
  }

  bytes(): Buffer {
    return Buffer.concat(this.#chunks);
  }

  /** The contents of all frames that have arrived completely. */
  frames(): Buffer[] {
    const all = this.bytes();
    const frames: Buffer[] = [];
    for (let at = 0; at + 4 <= all.length && at + 4 + all.readInt32BE(at) <= all.length;) {
      frames.push(all.subarray(at + 4, at + 4 + all.readInt32BE(at)));
      at += 4 + all.readInt32BE(at);
    }
    return frames;
  }
}

/** The real transport, but it counts the bytes that its sockets have delivered. */
export function countingTransport(): Transport & { readonly receivedBytes: number } {
  let receivedBytes = 0;
  const counted = (listener: SocketListener): SocketListener => ({
    onData: (chunk) => {
      const { length } = chunk;
      listener.onData(chunk);
      receivedBytes += length;
    },
    ...(listener.readInto !== undefined && { readInto: () => listener.readInto!() }),
    onEnd: () => listener.onEnd(),
    onDrain: () => listener.onDrain(),
    onClose: (error) => listener.onClose(error),
  });
  return {
    get receivedBytes() {
      return receivedBytes;
    },
    listen: (address, server) =>
      nodeTransport.listen(address, {
        admit: (remoteAddress, decide) => server.admit(remoteAddress, decide),
        onGone: (remoteAddress) => server.onGone(remoteAddress),
        onSocket: (socket) => counted(server.onSocket(socket)),
        onAcceptError: (error) => server.onAcceptError(error),
      }),
    connect: (address, listener) =>
      nodeTransport.connect(address, { ...counted(listener), onConnect: () => listener.onConnect() }),
  };
}

/** Waits for a short time, in which something must not happen. */
export function sleep(ms = 60): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Creates file regions and counts how often they are released. */
export class RegionCounter {
  created = 0;
  released = 0;
  releasedTwice = 0;

  region(file: FileHandle, position: number, length: number): FileRegion {
    this.created++;
    let done = false;
    return {
      file,
      position,
      length,
      release: () => {
        if (done) this.releasedTwice++;
        done = true;
        this.released++;
      },
    };
  }
}

/** Bytes that are different at every position. */
export function patternBytes(length: number, seed = 1): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  let state = seed >>> 0;
  for (let at = 0; at + 4 <= length; at += 4) {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    bytes.writeUInt32LE(state, at);
  }
  for (let at = length - (length % 4); at < length; at++) bytes[at] = at & 0xff;
  return bytes;
}
