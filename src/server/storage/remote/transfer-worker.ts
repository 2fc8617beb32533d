/**
 * The entry point of the threads that transfer-threads.ts starts. Local reads and all writes are synchronous, because
 * Node's thread pool would run them at normal priority.
 */

import { workerData } from 'node:worker_threads';
import { SpareBuffers } from '../../../common/base/bytes/spare-buffers.ts';
import { systemClock } from '../../../common/base/clock.ts';
import type { ObjectStore } from '../../object-store/object-store.ts';
import { type ObjectStoreOptions, openObjectStore } from '../../object-store/open-object-store.ts';
import { disk } from '../../system/files/disk.ts';
import { type RunningJob, serveJobs } from '../../system/workers/serve-jobs.ts';
import type { EpochStart } from '../base/checkpoint-file.ts';
import { intactBytes } from '../segment/batch-cursor.ts';
import { type CheckedRange, type CheckedSegment, checkAndWrite, downloadBytes, RangeCheck } from './range-check.ts';
import type { SegmentRange } from './segment-layout.ts';

export type StoreAddress = { readonly url: string } & Pick<
  ObjectStoreOptions,
  'endpoint' | 'region' | 'pathStyle' | 'credentials' | 'env' | 'encryption' | 'kmsKeyId' | 'storageClass'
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

/** Files are passed by path, because after an abort the sender's descriptor may be reused for another file. */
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

/**
 * On a busy CPU, the thread gets a tenth of a normal thread's time, so other clients take priority but transfers still
 * progress.
 */
const NICENESS = 10;
/** Quota is requested in chunks of this size, because each message costs time on the event loop. */
const THROTTLE_BYTES = 8 * 2 ** 20;

const address = workerData as StoreAddress;
/** The broker's store, and those of attached topics. */
const stores = new Map<string, ObjectStore>();
const buffers = new SpareBuffers();
let hasObjects = false;

serveJobs(run, { niceness: NICENESS, onClose: closeStores });

function run(job: TransferJob, running: RunningJob): Promise<unknown> {
  return job.kind === 'download' ? download(job, running.signal) : upload(job, running);
}

async function upload(job: Exclude<TransferJob, RangeDownload>, { signal, ask }: RunningJob) {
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
    // Yield to this thread's other jobs.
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
  return stores.getOrInsertComputed(url, () =>
    openObjectStore(url, { ...address, hasObjects: () => hasObjects, mayBlock: true }),
  );
}

function closeStores(): void {
  for (const store of stores.values()) store.close();
}
