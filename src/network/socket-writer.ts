/**
 * Writes responses to a socket in order. Buffers are combined into few system calls, and send-file.ts sends
 * file regions. Small regions are read into memory and sent together with the bytes before them, so that a consumer at the
 * end of the log is woken only once per response. Owns the parts from `enqueue` until they are sent or `abort` is
 * called.
 */
import { type FileRegion, isFileRegion, type ReplyPart } from '../base/file-region.ts';
import type { Libc } from '../base/libc.ts';
import { RegionSender, type RegionSenderOptions, type SendStatistics } from './send-file.ts';
import type { TransportSocket } from './transport.ts';

export interface SocketWriterOptions extends Omit<RegionSenderOptions, 'onReady'> {
  /** Bytes were sent, so the queue may be shorter or empty. */
  onProgress(): void;
}

/** Up to this size, reading a region is cheaper than another system call and packet. */
const SMALL_REGION_BYTES = 16 * 1024;
/** Maximum size of the regions that are read for one write. */
const MAX_READ_BYTES = 256 * 1024;
/** Up to this average size, copying buffers together is cheaper than passing each of them through the socket's queue. */
const MAX_JOINED_PART_BYTES = 1024;

export class SocketWriter {
  readonly #socket: TransportSocket;
  readonly #libc: Libc | undefined;
  readonly #statistics: SendStatistics;
  readonly #regions: RegionSender;
  readonly #onProgress: () => void;
  readonly #advance = (): void => this.#continue();
  readonly #written = (): void => {
    this.#pendingCallbacks--;
    this.#continue();
  };
  #parts: ReplyPart[] = [];
  #head = 0;
  #waitingBytes = 0;
  #running = false;
  #aborted = false;
  /** Writes whose completion calls `#written`. */
  #pendingCallbacks = 0;

  constructor(options: SocketWriterOptions) {
    this.#socket = options.socket;
    this.#libc = options.libc;
    this.#statistics = options.statistics;
    this.#onProgress = options.onProgress;
    this.#regions = new RegionSender({
      socket: options.socket,
      libc: options.libc,
      statistics: options.statistics,
      onReady: this.#advance,
      onFailure: options.onFailure,
    });
  }

  /** Enqueued bytes that the kernel has not taken yet. */
  get queuedBytes(): number {
    return this.#waitingBytes + this.#regions.remainingBytes + this.#socket.writableLength;
  }

  /** Whether everything was passed to the socket, which may still have unsent bytes. */
  get idle(): boolean {
    return this.#head === this.#parts.length && !this.#regions.busy;
  }

  /** Adds a response. `flush` writes it. */
  enqueue(parts: readonly ReplyPart[]): void {
    for (const part of parts) {
      this.#waitingBytes += part.length;
      this.#parts.push(part);
    }
  }

  flush(): void {
    if (this.#running || this.#aborted) return;
    this.#running = true;
    while (!this.#aborted) {
      if (this.#regions.busy) {
        if (this.#regions.step() === 'waiting') break;
      } else if (this.#head === this.#parts.length) {
        break;
      } else this.#next();
    }
    this.#running = false;
  }

  /** Releases all regions after the socket was closed. */
  abort(): void {
    if (this.#aborted) return;
    this.#aborted = true;
    this.#regions.abort();
    for (let index = this.#head; index < this.#parts.length; index++) {
      const part = this.#parts[index]!;
      if (isFileRegion(part)) part.release();
    }
    this.#parts = [];
    this.#head = 0;
    this.#waitingBytes = 0;
  }

  #continue(): void {
    this.flush();
    if (!this.#aborted) this.#onProgress();
  }

  /** Sends the region at the head of the queue, or all buffers up to the next large region. */
  #next(): void {
    let end = this.#head;
    for (let readBytes = 0; end < this.#parts.length; end++) {
      const part = this.#parts[end]!;
      if (!isFileRegion(part)) continue;
      readBytes += part.length;
      if (readBytes > MAX_READ_BYTES) break;
      const bytes = this.#readSmall(part);
      if (bytes === undefined) break;
      this.#parts[end] = bytes;
    }
    if (end > this.#head) this.#writeBuffers(end);
    else this.#startRegion(this.#parts[end] as FileRegion);
  }

  #startRegion(region: FileRegion): void {
    this.#head++;
    this.#waitingBytes -= region.length;
    this.#regions.start(region);
    this.#compact();
    // Bytes of an earlier flush are still queued without a callback. An empty write after them has one.
    if (this.#socket.writableLength > 0 && this.#pendingCallbacks === 0) this.#write(NOTHING, true);
  }

  /** Reads and releases a small region if it is in the page cache and the socket is not full. */
  #readSmall(region: FileRegion): Uint8Array | undefined {
    const { file, position, length } = region;
    if (length > SMALL_REGION_BYTES || this.#libc === undefined || file.fd < 0) return undefined;
    if (this.#socket.writableLength > 0 || !this.#libc.isResident(file.fd, position, length)) return undefined;
    const bytes = Buffer.allocUnsafe(length);
    try {
      if (file.readSync(bytes, position) < length) return undefined;
    } catch {
      // Leave it in the queue: sending it fails as well and closes the connection.
      return undefined;
    }
    this.#statistics.copiedBytes += length;
    region.release();
    return bytes;
  }

  /**
   * A write before a region needs a callback to continue with the region if the kernel does not take all bytes at once.
   * Without a region, the queue of the socket is enough.
   */
  #writeBuffers(end: number): void {
    const needsCallback = end < this.#parts.length;
    if (end - this.#head > 1) this.#joinSmall(end);
    const several = end - this.#head > 1;
    if (several) this.#socket.cork();
    for (let index = this.#head; index < end; index++) {
      const bytes = this.#parts[index] as Uint8Array;
      this.#waitingBytes -= bytes.length;
      this.#write(bytes, needsCallback && index === end - 1);
    }
    this.#head = end;
    this.#compact();
    if (several) this.#socket.uncork();
  }

  /** Replaces the buffers up to `end` by a single one, if they are small. */
  #joinSmall(end: number): void {
    let bytes = 0;
    for (let index = this.#head; index < end; index++) bytes += this.#parts[index]!.length;
    if (bytes > MAX_JOINED_PART_BYTES * (end - this.#head)) return;
    this.#parts[end - 1] = Buffer.concat(this.#parts.slice(this.#head, end) as Uint8Array[], bytes);
    this.#head = end - 1;
  }

  #write(bytes: Uint8Array, needsCallback: boolean): void {
    if (needsCallback) this.#pendingCallbacks++;
    this.#socket.write(bytes, needsCallback ? this.#written : undefined);
  }

  #compact(): void {
    if (this.#head < this.#parts.length && this.#head < COMPACT_AT) return;
    if (this.#head === this.#parts.length) this.#parts.length = 0;
    else this.#parts.splice(0, this.#head);
    this.#head = 0;
  }
}

const COMPACT_AT = 256;
const NOTHING = new Uint8Array(0);
