/**
 * The memory budget of a broker process: one table that divides the container's memory limit among everything that grows with
 * the load. Each owner enforces its own limit, by backpressure, eviction or more passes. Explicit configs override their limit.
 * docs/reference/limits.md lists the limits that reject work, and links here for the others.
 */
import { totalmem } from 'node:os';
import { SluiceError } from '../../../common/base/errors.ts';
import { cgroupMemoryLimit } from './cgroup-memory.ts';

const KIB = 1024;
const MIB = 2 ** 20;
const UNLIMITED = Number.POSITIVE_INFINITY;

/** The smallest tested limit for one broker. */
export const MIN_BROKER_BYTES = 256 * MIB;
/** Node itself, compiled code, native libraries and one writer thread. */
export const RUNTIME_BYTES = 64 * MIB;
export const MAX_PROCESS_HEAP_BYTES = 256 * MIB;
/** Smaller buffers would only slow down a broker that is below the minimum anyway. */
const MIN_DIVIDED_BYTES = 96 * MIB;

/** Each limit is a percentage of the memory beyond RUNTIME_BYTES, up to the size that it has outside a container. */
const SHARES = {
  heapBytes: { percent: 40, max: UNLIMITED },
  /** The default of queued.max.request.bytes. */
  requestBytes: { percent: 8, max: 512 * MIB },
  /** Requests from other nodes. Replicated records are not among them, because they arrive in responses. */
  nodeRequestBytes: { percent: 2, max: 16 * MIB },
  /** Request buffers that a listener keeps for reuse. */
  idleFrameBytes: { percent: 4, max: 16 * MIB },
  /** Large requests and replicated records that writer threads read without a copy. None if memory is scarce. */
  sharedFrameBytes: { percent: 4, max: 16 * MIB },
  /** Batches that wait for the disk of one log directory. */
  writeBacklogBytes: { percent: 6, max: 64 * MIB },
  /** The next commit of one log directory's journal. */
  journalCommitBytes: { percent: 0.5, max: MIB },
  /** Caps the default of log.cleaner.dedupe.buffer.size. */
  dedupeBufferBytes: { percent: 5, max: UNLIMITED },
  /** For local segments, and again for remote ones. */
  indexCacheBytes: { percent: 3, max: 64 * MIB },
  /** The fetched batches of one search in the console. */
  searchBufferBytes: { percent: 0.5, max: 8 * MIB },
  /** A backup holds about three copies of each file that it writes. */
  backupFileBytes: { percent: 1, max: 16 * MIB },
  // The rest are held only briefly, and exceeding them fails a request. They may therefore borrow from the other shares.
  /** Caps the default of socket.request.max.bytes, because one request may exceed `requestBytes`. */
  largestRequestBytes: { percent: 30, max: UNLIMITED },
  /** The decompressed records of a produced batch. */
  decompressedBatchBytes: { percent: 30, max: 128 * MIB },
  /** The heap of a child process that checks schemas, validates records or filters them. */
  processHeapBytes: { percent: 40, max: MAX_PROCESS_HEAP_BYTES },
} as const;

/** The share for connections holds the buffers of this many connections that are all backed up at once. */
const CONNECTIONS = { percent: 20, backedUp: 300 };
/** Linux doubles the requested size of a socket buffer. Below its initial size, it would drop data that it has agreed to accept. */
const SOCKET_BUFFER = { min: 64 * KIB, max: 1024 * KIB, kernelFactor: 2 };
/**
 * A fixed socket buffer caps the throughput of distant clients, but the kernel can grow each buffer to several MiB. From
 * `minTotalBytes`, a limited number of connections may borrow that from the other shares.
 */
const UNCAPPED = { minTotalBytes: 1024 * MIB, bytesEach: 16 * MIB };
/** From one TLS record up to the size with the best throughput. */
const IO_CHUNK = { min: 16 * KIB, max: 256 * KIB, perSocketBuffer: 4 };

/** Each count is one per `bytesEach` of the limit, and at least one. Work beyond it is queued. */
const COUNTS = {
  /** For decompression, and again for tiered storage transfers. */
  recordThreads: { bytesEach: 256 * MIB, max: 4 },
  /** For schema checks, for record validation and for the console. */
  processesPerPool: { bytesEach: 1024 * MIB, max: 2 },
  /** Threads for background file operations, unless a disk hangs. */
  fileThreads: { bytesEach: 128 * MIB, max: UNLIMITED },
  /** The partitions that a backup copies at once. */
  backupCopies: { bytesEach: 256 * MIB, max: 4 },
  /** V8's young generation, in each worker thread and child process. */
  workerSemiSpaceMiB: { bytesEach: 256 * MIB, max: UNLIMITED },
} as const;

export interface MemoryLimits extends Readonly<Record<keyof typeof SHARES | keyof typeof COUNTS, number>> {
  /** This process's share of the container's limit. Infinity without a limit. */
  readonly totalBytes: number;
  /** Whether unused memory is released early, although that costs CPU time. */
  readonly isScarce: boolean;
  /** The default SO_RCVBUF and SO_SNDBUF of client connections. Undefined if there is enough memory to let the kernel tune them. */
  readonly socketBufferBytes: number | undefined;
  /** How many connections of a listener are exempt from `socketBufferBytes`. */
  readonly uncappedConnections: number;
  /** The most that a connection reads ahead or copies for one write. */
  readonly ioChunkBytes: number;
}

export function divideMemory(totalBytes: number, machineBytes: number): MemoryLimits {
  const percentBytes = Math.max(MIN_DIVIDED_BYTES, totalBytes - RUNTIME_BYTES) / 100;
  const shares = mapValues(SHARES, ({ percent, max }) => Math.min(max, Math.floor(percent * percentBytes)));
  const counts = mapValues(COUNTS, ({ bytesEach, max }) => Math.min(max, Math.floor(totalBytes / bytesEach) || 1));
  const connectionBytes = (CONNECTIONS.percent * percentBytes) / CONNECTIONS.backedUp;
  const socketBytes = Math.max(SOCKET_BUFFER.min, floorToPowerOfTwo(connectionBytes / SOCKET_BUFFER.kernelFactor));
  const isScarce = totalBytes < 2 * MIN_BROKER_BYTES;
  return {
    ...shares,
    ...counts,
    totalBytes,
    isScarce,
    sharedFrameBytes: isScarce ? 0 : shares.sharedFrameBytes,
    requestBytes: Math.min(shares.requestBytes, Math.floor(machineBytes / 8)),
    socketBufferBytes: socketBytes > SOCKET_BUFFER.max ? undefined : socketBytes,
    uncappedConnections: totalBytes < UNCAPPED.minTotalBytes ? 0 : Math.floor(totalBytes / UNCAPPED.bytesEach),
    ioChunkBytes: Math.min(IO_CHUNK.max, Math.max(IO_CHUNK.min, socketBytes / IO_CHUNK.perSocketBuffer)),
  };
}

function mapValues<Table extends object>(table: Table, map: (row: Table[keyof Table]) => number) {
  const entries = Object.entries(table).map(([name, row]) => [name, map(row)]);
  return Object.fromEntries(entries) as Record<keyof Table, number>;
}

function floorToPowerOfTwo(value: number): number {
  return 2 ** Math.floor(Math.log2(value));
}

/** The memory of each broker. The operator or `shareMemory` sets it, and further brokers and worker threads inherit it. */
const SHARE_VARIABLE = 'SLUICE_BROKER_MEMORY_BYTES';
let limits: MemoryLimits | undefined;

/** The limits of this process. Do not call it while modules load, because `shareMemory` may still change them. */
export function memoryLimits(): MemoryLimits {
  limits ??= divideMemory(statedBytes() ?? containerMemoryBytes(), totalmem());
  return limits;
}

function statedBytes(): number | undefined {
  const text = process.env[SHARE_VARIABLE];
  if (!text) return undefined;
  if (Number(text) > 0) return Number(text);
  throw new SluiceError('INVALID_CONFIG', `${SHARE_VARIABLE}=${text} is not a positive number`, {
    remedy: 'Give the limit in bytes, such as 536870912 for 512 MiB.',
  });
}

/** Divides the container's limit, less `reservedBytes`, among the brokers that start in this process and its children. */
export function shareMemory(brokers: number, reservedBytes = 0): void {
  if (statedBytes() !== undefined) return;
  const shareBytes = Math.max(1, Math.floor((containerMemoryBytes() - reservedBytes) / brokers));
  if (shareBytes !== UNLIMITED) process.env[SHARE_VARIABLE] = String(shareBytes);
  limits = undefined;
}

/** The memory limit of this process's container, or infinity if the machine's memory runs out first. */
export function containerMemoryBytes(): number {
  // Without a limit, Node returns 0, undefined or a huge number.
  const limitBytes = cgroupMemoryLimit() ?? (process.constrainedMemory() || UNLIMITED);
  return limitBytes < totalmem() ? limitBytes : UNLIMITED;
}
