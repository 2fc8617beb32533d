/** Scripted partitions and a client for `FetchedPartitions`. */
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { Deadlines } from '../../system/scheduling/deadlines.ts';
import { FetchedPartitions, type ReadRequest, releaseAll } from './fetch-partitions.ts';
import { type FetchParams, failedRead, type ReadLimits, type ReadResult } from './partition-fetch.ts';
import type { ReadableListener } from './partition-reader.ts';

export const FOLLOWER = { brokerId: 2, brokerEpoch: 20 };
const UNLIMITED_BYTES = 2 ** 30;

/** Each offset is a batch of one byte, so offsets and sizes are interchangeable. */
export class FakePartition {
  endOffset: number;
  readonly reads: ReadLimits[] = [];
  /** Whether each listener asked for uncommitted records. */
  readonly listeners = new Map<ReadableListener, boolean>();
  openRegions = 0;
  beforeRead: (() => unknown) | undefined;
  readonly log = { reader: { warm: (): Promise<void> | undefined => undefined } };
  readonly reader = {
    isIdleAt: ({ offset }) => offset === this.endOffset,
    onReadable: (listener: ReadableListener, { uncommitted = false } = {}) => {
      this.listeners.set(listener, uncommitted);
      return () => this.listeners.delete(listener);
    },
  };
  readonly #overrides: Partial<ReadResult>;

  constructor(endOffset = 0, overrides: Partial<ReadResult> = {}) {
    this.endOffset = endOffset;
    this.#overrides = overrides;
  }

  read({ offset }, _params: FetchParams, limits: ReadLimits): ReadResult {
    this.beforeRead?.();
    this.reads.push(limits);
    const availableBytes = this.endOffset - offset;
    const length = Math.min(availableBytes, Math.max(limits.maxBytes, limits.minOneBatch ? 1 : 0));
    if (length > 0) this.openRegions++;
    const records = length > 0 ? { file: {}, length, release: () => this.openRegions-- } : undefined;
    const offsets = { highWatermark: this.endOffset, lastStableOffset: this.endOffset };
    return { ...failedRead(ErrorCode.NONE), ...offsets, records, availableBytes, ...this.#overrides };
  }

  append(bytes: number, reportedBytes = bytes): void {
    this.endOffset += bytes;
    for (const listener of this.listeners.keys()) listener(reportedBytes);
  }

  /** Reads must load from the disk first. The returned function finishes the load. */
  evict(): () => void {
    const { promise: loaded, resolve: finish } = Promise.withResolvers<void>();
    this.log.reader.warm = () => loaded;
    return finish;
  }
}

class FakeConnection {
  cancelled = false;
  stopping = false;
  readonly callbacks = new Set<() => void>();

  onCancel(callback: () => void): () => void {
    this.callbacks.add(callback);
    return () => this.callbacks.delete(callback);
  }

  close(flag: 'cancelled' | 'stopping'): void {
    this[flag] = true;
    for (const callback of this.callbacks) callback();
  }
}

export class TestReader {
  readonly clock = new SimulatedClock();
  readonly partitions = new FetchedPartitions({
    ioBatch: IoBatch.of(this.clock),
    deadlines: new Deadlines(this.clock),
  });
  connection = new FakeConnection();

  add(source: FakePartition | ErrorCode, fetch = {}) {
    return this.partitions.add({ source, offset: 0, maxBytes: UNLIMITED_BYTES, ...fetch });
  }

  reconnect(): void {
    this.connection = new FakeConnection();
  }

  /** The returned object is filled when the request ends. `sizes` has the bytes of each partition that was not idle. */
  request(params: Partial<FetchParams> = {}, overrides: Partial<ReadRequest> = {}) {
    const response = { count: 0, sizes: undefined, error: undefined };
    this.partitions.read({
      params: { minBytes: 1, maxBytes: UNLIMITED_BYTES, maxWaitMs: 0, isolation: 'read_uncommitted', ...params },
      cancellation: this.connection,
      access: this,
      findPartition: ({ source }) => source,
      complete: () => {
        const results = this.partitions.active.map(({ result }) => result);
        releaseAll(results.filter(Boolean));
        response.sizes = results.map((result) => result && (result.records?.length ?? 0));
        response.count++;
      },
      fail: (error) => {
        response.error = error;
      },
      ...overrides,
    });
    return response;
  }
}
