/**
 * The least that Node must do for recorded Produce requests: parse them, check the checksum, assign offsets, append and respond.
 * It takes version 7 with one batch for one of four partitions. It has no topics, producers, indexes, limits or errors.
 *
 * usage: node minimal-broker.js DIRECTORY each|together     (one write per request, or per partition and read from the socket)
 * prints its port. It empties its files when a connection closes.
 */
import { ftruncateSync, openSync, writeSync } from 'node:fs';
import { type AddressInfo, createServer, Socket, type SocketConstructorOpts } from 'node:net';
import { join } from 'node:path';
import { crc32c } from '@node-rs/crc32';

const PARTITIONS = 4;
const BUFFER_BYTES = 1 << 20;
/** Positions in a record batch. */
const [CRC_AT, CRC_FROM, COUNT_AT] = [17, 21, 57];
/** Error, base offset, append time, start offset and throttle time. */
const RESULT_BYTES = 30;

interface Log {
  readonly fd: number;
  readonly staged: Buffer;
  stagedBytes: number;
  size: number;
  nextOffset: number;
}

const [directory, mode] = process.argv.slice(2) as [string, string];
const writesEach = mode === 'each';
const logs: Log[] = Array.from({ length: PARTITIONS }, (_, partition) => ({
  fd: openSync(join(directory, `${partition}.log`), 'w'),
  staged: Buffer.allocUnsafeSlow(BUFFER_BYTES),
  stagedBytes: 0,
  size: 0,
  nextOffset: 0,
}));
const output = Buffer.allocUnsafeSlow(BUFFER_BYTES);
const outputView = new DataView(output.buffer);

class Connection {
  readonly #fd: number;
  readonly #input = Buffer.allocUnsafeSlow(BUFFER_BYTES);
  readonly #view = new DataView(this.#input.buffer);
  #heldBytes = 0;

  /** Only a new socket can read into a buffer of its own, so it takes over the handle of the accepted one. */
  constructor(accepted: Socket) {
    const handle = (accepted as unknown as { _handle: { fd: number } })._handle;
    this.#fd = handle.fd;
    const onread = {
      buffer: () => this.#input.subarray(this.#heldBytes),
      callback: (bytes: number) => this.#read(bytes),
    };
    new Socket({ handle, onread } as unknown as SocketConstructorOpts).on('close', emptyLogs).resume();
  }

  #read(bytes: number): boolean {
    const view = this.#view;
    const held = this.#heldBytes + bytes;
    let frame = 0;
    let end = 0;
    while (held - frame >= 4 && held - frame - 4 >= view.getInt32(frame)) {
      end = this.#produce(frame, end);
      frame += 4 + view.getInt32(frame);
    }
    for (const log of logs) {
      if (log.stagedBytes > 0) log.size += writeSync(log.fd, log.staged, 0, log.stagedBytes, log.size);
      log.stagedBytes = 0;
    }
    if (end > 0) writeSync(this.#fd, output, 0, end);
    if (frame > 0 && frame < held) this.#input.copyWithin(0, frame, held);
    this.#heldBytes = held - frame;
    return true;
  }

  /** Puts the response at `start` of the output, and returns its end. */
  #produce(frame: number, start: number): number {
    const input = this.#input;
    const view = this.#view;
    // After the client id: a null transactional id, acks, timeout and the number of topics.
    const name = frame + 14 + view.getInt16(frame + 12) + 12;
    const nameBytes = 2 + view.getInt16(name);
    const partition = view.getInt32(name + nameBytes + 4);
    const batchBytes = view.getInt32(name + nameBytes + 8);
    const batch = name + nameBytes + 12;
    if (crc32c(input.subarray(batch + CRC_FROM, batch + batchBytes)) !== view.getUint32(batch + CRC_AT))
      throw new Error('corrupt batch');
    const log = logs[partition]!;
    const baseOffset = log.nextOffset;
    view.setUint32(batch + 4, baseOffset);
    log.nextOffset += view.getInt32(batch + COUNT_AT);
    if (writesEach) log.size += writeSync(log.fd, input, batch, batchBytes, log.size);
    else log.stagedBytes += input.copy(log.staged, log.stagedBytes, batch, batch + batchBytes);

    const result = start + 12 + nameBytes + 8;
    outputView.setInt32(start, result + RESULT_BYTES - start - 4);
    outputView.setInt32(start + 4, view.getInt32(frame + 8));
    outputView.setInt32(start + 8, 1);
    for (let at = 0; at < nameBytes; at++) output[start + 12 + at] = input[name + at]!;
    outputView.setInt32(result - 8, 1);
    outputView.setInt32(result - 4, partition);
    for (let at = 0; at < RESULT_BYTES; at += 2) outputView.setInt16(result + at, 0);
    outputView.setUint32(result + 6, baseOffset);
    return result + RESULT_BYTES;
  }
}

function emptyLogs(): void {
  for (const log of logs) {
    ftruncateSync(log.fd);
    log.size = 0;
    log.nextOffset = 0;
  }
}

const server = createServer({ pauseOnConnect: true, noDelay: true }, (accepted) => new Connection(accepted));
server.listen(0, '127.0.0.1', () => console.log(String((server.address() as AddressInfo).port)));
