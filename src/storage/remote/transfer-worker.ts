/**
 * Entry point of the threads that transfer-threads.ts starts. Local reads and all writes block this thread, because Node's thread pool
 * would do them with normal priority.
 */
import { setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { SpareBuffers } from '../../base/bytes/spare-buffers.ts';
import { systemClock } from '../../base/clock.ts';
import { messageOf, SluiceError, systemErrorCode } from '../../base/errors.ts';
import { disk } from '../../base/files/disk.ts';
import { keepInstallationInThread } from '../../base/process/installation.ts';
import type { ObjectStore } from '../../object-store/object-store.ts';
import { type ObjectStoreOptions, openObjectStore } from '../../object-store/open-object-store.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import type { EpochStart } from '../directories/checkpoint-file.ts';
import { intactBytes } from '../segment/intact-bytes.ts';
import { type CheckedRange, type CheckedSegment, checkAndWrite, downloadBytes, RangeCheck } from './range-check.ts';
import type { SegmentRange } from './segment-layout.ts';

export type StoreAddress = { readonly url: string } & Pick<
  ObjectStoreOptions,
  'endpoint' | 'region' | 'pathStyle' | 'credentials' | 'env'
>;

export interface RangeDownload {
  readonly url: string;
  readonly key: string;
  readonly segment: Omit<CheckedSegment, 'epochAt'>;
  readonly epochs: readonly EpochStart[];
  readonly range: SegmentRange;
  /** An empty file. */
  readonly path: string;
}

/** Files go by path: after an abort, the sender's descriptor may belong to another file. */
export type TransferJob =
  | { readonly kind: 'check'; readonly path: string; readonly length: number }
  | {
      readonly kind: 'put';
      readonly path: string;
      readonly length: number;
      readonly key: string;
      readonly hasObjects: boolean;
    }
  | ({ readonly kind: 'download' } & RangeDownload);

export type TransferCall =
  | { readonly kind: 'start'; readonly id: number; readonly job: TransferJob }
  | { readonly kind: 'continue' | 'abort'; readonly id: number }
  | { readonly kind: 'close' };

/** Threads pass only the message of an error. */
export interface TransferFailure {
  readonly message: string;
  readonly code: string | undefined;
  readonly isCorrupt: boolean;
  /** Undefined unless it is a SluiceError. */
  readonly details: { readonly retriable: boolean; readonly remedy?: string } | undefined;
}

/** After `throttle`, the job waits for `continue`. */
export type TransferReport = { readonly id: number } & (
  | { readonly kind: 'throttle'; readonly bytes: number }
  | { readonly kind: 'done'; readonly result: unknown }
  | { readonly kind: 'failed'; readonly failure: TransferFailure }
);

/** On a busy processor the thread gets a tenth of the time of a normal thread, so other clients win and transfers go on. */
const NICENESS = 10;
/** The limit of the rate is asked for this much at once, because each message takes time from the event loop. */
const THROTTLE_BYTES = 8 * 2 ** 20;

const port = parentPort!;
const address = workerData as StoreAddress;
const running = new Map<number, { readonly aborted: AbortController; readonly throttled: (() => void)[] }>();
/** The broker's store, and those of attached topics. */
const stores = new Map<string, ObjectStore>();
const buffers = new SpareBuffers();
let hasObjects = false;

keepInstallationInThread();
lowerPriority();

port.on('message', (call: TransferCall) => {
  if (call.kind === 'start') void run(call.id, call.job);
  else if (call.kind === 'close') close();
  else if (call.kind === 'abort') running.get(call.id)?.aborted.abort();
  else running.get(call.id)?.throttled.shift()?.();
});

async function run(id: number, job: TransferJob): Promise<void> {
  const aborted = new AbortController();
  const throttled: (() => void)[] = [];
  const ask = async (bytes: number): Promise<void> => {
    if (!running.has(id)) return;
    report({ kind: 'throttle', id, bytes });
    await new Promise<void>((resolve) => throttled.push(resolve));
  };
  running.set(id, { aborted, throttled });
  try {
    const result = await (job.kind === 'download' ? download(job, aborted.signal) : upload(job, aborted.signal, ask));
    report({ kind: 'done', id, result });
  } catch (error) {
    report({ kind: 'failed', id, failure: describe(error) });
  } finally {
    running.delete(id);
    // An aborted upload must go on to remove what it has written.
    for (const resume of throttled) resume();
  }
}

async function upload(
  job: Exclude<TransferJob, RangeDownload>,
  signal: AbortSignal,
  ask: (bytes: number) => Promise<void>,
) {
  const { path, length } = job;
  let [sentBytes, allowedBytes] = [0, 0];
  const throttle = async (bytes: number): Promise<void> => {
    sentBytes += bytes;
    if (sentBytes <= allowedBytes) return;
    const wanted = Math.max(sentBytes - allowedBytes, Math.min(THROTTLE_BYTES, length - allowedBytes));
    allowedBytes += wanted;
    await ask(wanted);
  };
  const file = disk.openReadOnly(path);
  file.read = (target, position) => {
    const count = file.readSync(target, position);
    // The other jobs of this thread get their turn.
    return new Promise((resolve) => systemClock.afterTurn(() => resolve(count)));
  };
  try {
    if (job.kind === 'check') return await intactBytes(file, length, signal);
    hasObjects = job.hasObjects;
    return await storeAt(address.url).put(job.key, { file, position: 0, length }, { signal, throttle });
  } finally {
    file.close();
  }
}

async function download(
  { url, key, segment, epochs, range, path }: RangeDownload,
  signal: AbortSignal,
): Promise<CheckedRange> {
  hasObjects = true;
  const memory = buffers.take(downloadBytes(segment, range));
  const bytes = await storeAt(url).read(key, { position: range.position, length: memory.length }, signal, memory);
  const epochAt = (offset: number) => epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1;
  // A Buffer arrives as a Uint8Array.
  const check = new RangeCheck({ ...segment, epochAt }, { ...range, entries: Buffer.from(range.entries) }, bytes);
  const file = disk.openExisting(path);
  try {
    const write = (piece: Buffer, position: number) => file.writeSync([piece], position);
    const checked = await checkAndWrite(check, write, async () => signal.throwIfAborted());
    buffers.giveBack(memory);
    return checked;
  } finally {
    file.close();
  }
}

function storeAt(url: string): ObjectStore {
  const store = stores.get(url) ?? openObjectStore(url, { ...address, hasObjects: () => hasObjects, mayBlock: true });
  stores.set(url, store);
  return store;
}

/** The thread ends when its aborted uploads have cleaned up. */
function close(): void {
  for (const { aborted } of running.values()) aborted.abort();
  for (const store of stores.values()) store.close();
  port.close();
}

function report(message: TransferReport): void {
  port.postMessage(message);
}

function describe(error: unknown): TransferFailure {
  const details =
    error instanceof SluiceError
      ? { retriable: error.retriable, ...(error.remedy !== undefined && { remedy: error.remedy }) }
      : undefined;
  return {
    message: messageOf(error),
    code: systemErrorCode(error),
    isCorrupt: error instanceof CorruptRecords,
    details,
  };
}

function lowerPriority(): void {
  try {
    // Other systems would change the priority of the whole process.
    if (process.platform === 'linux') setPriority(0, NICENESS);
  } catch {
    // The process has a lower priority already, or may not change it.
  }
}
