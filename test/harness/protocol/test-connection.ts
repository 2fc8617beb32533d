/**
 * A connection that sends requests and returns decoded responses. Unlike `Channel` it can also send malformed frames, and
 * it reports a closed connection or a timeout as a result instead of an error.
 */
import { connect, type Socket } from 'node:net';
import { decodeResponseFrame, encodeRequestFrame } from '../../../src/common/protocol/frames.ts';
import type { Api, Field, Fields } from '../../../src/common/protocol/schema.ts';
import { includesVersion } from '../../../src/common/protocol/versions.ts';

/** A decoded message or a part of one. */
export type Body = Record<string, unknown>;

/** The connection was closed, or no response arrived before the timeout. */
type NoResponse = { readonly kind: 'closed' } | { readonly kind: 'timeout' };

export type RequestResult = { readonly kind: 'response'; readonly body: Body } | NoResponse;

/** `frame` does not include the length. */
export type ReadResult = { readonly kind: 'frame'; readonly frame: Buffer } | NoResponse;

type PendingRead = (result: ReadResult) => void;

const RESPONSE_TIMEOUT_MS = 60_000;
const CLIENT_ID = 'test';

export class TestConnection {
  readonly #address: { readonly port: number; readonly host: string };
  #socket: Socket | undefined;
  #receivedBytes: Buffer = Buffer.alloc(0);
  #receivedFrames: Buffer[] = [];
  #pendingReads: PendingRead[] = [];
  #correlationId = 0;

  constructor(port: number, host = '127.0.0.1') {
    this.#address = { port, host };
  }

  get isOpen(): boolean {
    return this.#socket !== undefined;
  }

  /** Opens the connection if it is not open. */
  async connect(): Promise<void> {
    if (this.#socket !== undefined) return;
    const socket = connect(this.#address);
    this.#receivedBytes = Buffer.alloc(0);
    this.#receivedFrames = [];
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    socket.setNoDelay(true);
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => this.#receive(chunk));
    // After an error, such as a reset, the socket emits `close`.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      if (this.#socket !== socket) return;
      this.#socket = undefined;
      for (const finish of this.#pendingReads.splice(0)) finish({ kind: 'closed' });
    });
  }

  #receive(chunk: Buffer): void {
    this.#receivedBytes = this.#receivedBytes.length === 0 ? chunk : Buffer.concat([this.#receivedBytes, chunk]);
    for (;;) {
      if (this.#receivedBytes.length < 4) return;
      const end = 4 + this.#receivedBytes.readInt32BE(0);
      if (this.#receivedBytes.length < end) return;
      const frame = this.#receivedBytes.subarray(4, end);
      this.#receivedBytes = this.#receivedBytes.subarray(end);
      const finishRead = this.#pendingReads.shift();
      if (finishRead === undefined) this.#receivedFrames.push(frame);
      else finishRead({ kind: 'frame', frame });
    }
  }

  /** Sends the bytes unchanged, over a new connection if the last one was closed. */
  async write(bytes: Uint8Array): Promise<void> {
    await this.connect();
    this.#socket!.write(bytes);
  }

  /** Returns the next frame. Concurrent calls get frames in the order of the calls. */
  read(timeoutMs: number = RESPONSE_TIMEOUT_MS): Promise<ReadResult> {
    const frame = this.#receivedFrames.shift();
    if (frame !== undefined) return Promise.resolve({ kind: 'frame', frame });
    if (this.#socket === undefined) return Promise.resolve({ kind: 'closed' });
    return new Promise((resolve) => {
      const finish: PendingRead = (result) => {
        clearTimeout(timer);
        resolve(result);
      };
      const timer = setTimeout(() => {
        this.#pendingReads = this.#pendingReads.filter((each) => each !== finish);
        resolve({ kind: 'timeout' });
      }, timeoutMs);
      this.#pendingReads.push(finish);
    });
  }

  /** Encodes a request. Fields of `body` that the version does not have are omitted. */
  encode(api: Api, version: number, body: Body): Buffer {
    this.#correlationId += 1;
    const header = { correlationId: this.#correlationId, clientId: CLIENT_ID };
    return Buffer.concat(encodeRequestFrame(api, version, header, fitToVersion(api.request.fields, version, body)));
  }

  /** Sends a request and returns its response, or why there is none. */
  async send(api: Api, version: number, body: Body, timeoutMs?: number): Promise<RequestResult> {
    await this.write(this.encode(api, version, body));
    const result = await this.read(timeoutMs);
    // If the response arrives later, it must not be taken for the response to the next request.
    if (result.kind === 'timeout') this.close();
    return decodeResult(api, version, result);
  }

  /** Like `send`, but rejects if there is no response. */
  async request(api: Api, version: number, body: Body, timeoutMs?: number): Promise<Body> {
    const result = await this.send(api, version, body, timeoutMs);
    if (result.kind !== 'response') throw new Error(`no response to ${api.name} version ${version}: ${result.kind}`);
    return result.body;
  }

  /** Returns a separate connection to the same address. */
  clone(): TestConnection {
    return new TestConnection(this.#address.port, this.#address.host);
  }

  /** Half-closes the connection. */
  end(): void {
    this.#socket?.end();
  }

  close(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    socket?.destroy();
    for (const finish of this.#pendingReads.splice(0)) finish({ kind: 'closed' });
  }
}

export function decodeResult(api: Api, version: number, result: ReadResult): RequestResult {
  if (result.kind !== 'frame') return result;
  return { kind: 'response', body: decodeResponseFrame(api, version, result.frame).body as Body };
}

/** Removes the fields that `version` does not have, at any depth, so that one body serves all versions of an API. */
export function fitToVersion(fields: Fields, version: number, body: Body): Body {
  const kept: Body = {};
  for (const [name, value] of Object.entries(body)) {
    const field = fields[name];
    if (field === undefined) throw new Error(`there is no field ${name}`);
    if (includesVersion(field.versions, version)) kept[name] = fitValue(field, version, value);
  }
  return kept;
}

function fitValue(field: Field, version: number, value: unknown): unknown {
  if (value === null || value === undefined) return value;
  if (field.kind === 'struct') return fitToVersion(field.fields!, version, value as Body);
  if (field.kind !== 'array') return value;
  return (value as unknown[]).map((element) => fitValue(field.element!, version, element));
}
