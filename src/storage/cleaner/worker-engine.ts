/**
 * Runs compaction in a worker thread, so that it does not block produce and fetch requests. Buffers are transferred,
 * not copied. The first compaction starts the thread; `close` ends it.
 */

import { fileURLToPath } from 'node:url';
import { Worker } from 'node:worker_threads';
import { messageOf, SluiceError } from '../../base/errors.ts';
import { installedPath, openInstallation } from '../../base/process/installation.ts';
import type { Offset } from '../../base/units.ts';
import { CorruptRecords } from '../../records/corrupt-records.ts';
import type { AbortedTransaction } from '../producers/transaction-index.ts';
import type { Chunk, CleaningEngine, FilteredChunk, IndexedChunk, PassSummary } from './cleaning-engine.ts';
import type { PassOptions, RetainedProducer } from './cleaning-pass.ts';
import type { CleaningCall, CleaningResult } from './cleaning-worker.ts';

/** False in a CommonJS bundle of another program, which does not contain the file of the worker. */
export const hasWorkerFile = import.meta.url !== undefined;

/** Code of the error if the thread ended. The log that it worked on is not to blame. */
export const ENGINE_ENDED = 'CLEANER_ENDED';

interface PendingCall {
  readonly resolve: (result: CleaningResult) => void;
  readonly reject: (error: unknown) => void;
}

export class WorkerEngine implements CleaningEngine {
  #worker: Worker | undefined;
  #pending: PendingCall | undefined;
  /** Memory for the result of the next `filter`. */
  #output: Buffer | undefined;

  async begin(options: PassOptions): Promise<void> {
    this.#worker ??= this.#start();
    await this.#call({ step: 'begin', options });
  }

  async index({ bytes, length }: Chunk): Promise<IndexedChunk> {
    const result = await this.#call({ step: 'index', bytes: arrayOf(bytes), length }, [bytes]);
    return { bytes: bufferOf(result.bytes!), full: result.full!, latest: result.latest! };
  }

  async indexedUpTo(offset: Offset): Promise<void> {
    await this.#call({ step: 'indexedUpTo', offset });
  }

  async beginFilter(aborted: readonly AbortedTransaction[]): Promise<void> {
    await this.#call({ step: 'beginFilter', aborted });
  }

  async beginGroup(producers: readonly RetainedProducer[]): Promise<void> {
    await this.#call({ step: 'beginGroup', producers });
  }

  async filter({ bytes, length }: Chunk): Promise<FilteredChunk> {
    const output = this.#output;
    this.#output = undefined;
    const call: CleaningCall = { step: 'filter', bytes: arrayOf(bytes), length, output: output && arrayOf(output) };
    const result = await this.#call(call, output === undefined ? [bytes] : [bytes, output]);
    const kept = bufferOf(result.kept!);
    this.#output = kept;
    return { bytes: bufferOf(result.bytes!), kept, keptBytes: result.keptBytes!, transactions: result.transactions! };
  }

  async end(): Promise<PassSummary> {
    return (await this.#call({ step: 'end' })).summary!;
  }

  async close(): Promise<void> {
    const worker = this.#worker;
    this.#worker = undefined;
    this.#output = undefined;
    this.#fail(new SluiceError(ENGINE_ENDED, 'the compaction thread was closed'));
    await worker?.terminate();
  }

  async #call(call: CleaningCall, transferred: readonly Buffer[] = []): Promise<CleaningResult> {
    const worker = this.#worker;
    // Only `begin` starts a thread. If the thread ended, its compaction must not continue in another one.
    if (worker === undefined) throw new SluiceError(ENGINE_ENDED, 'the compaction thread was closed');
    const result = await new Promise<CleaningResult>((resolve, reject) => {
      this.#pending = { resolve, reject };
      worker.postMessage(
        call,
        transferred.map((buffer) => arrayOf(buffer)),
      );
    });
    if (result.error === undefined) return result;
    if (result.corrupt === true) throw new CorruptRecords(result.error);
    throw new SluiceError('CLEANER_FAILED', result.error);
  }

  #start(): Worker {
    // The worker's file has the same extension as this one: `.ts` when run from source, `.js` when built.
    const extension = import.meta.url.slice(import.meta.url.lastIndexOf('.'));
    openInstallation();
    const worker = new Worker(installedPath(fileURLToPath(new URL(`./cleaning-worker${extension}`, import.meta.url))));
    worker.on('message', (result: CleaningResult) => {
      const pending = this.#pending;
      this.#pending = undefined;
      pending?.resolve(result);
    });
    const ended = (error: unknown): void => {
      if (this.#worker !== worker) return;
      this.#worker = undefined;
      this.#fail(new SluiceError(ENGINE_ENDED, `the compaction thread ended: ${messageOf(error)}`));
    };
    worker.on('error', ended);
    worker.on('exit', (code) => ended(new Error(`exit code ${code}`)));
    return worker;
  }

  #fail(error: Error): void {
    const pending = this.#pending;
    this.#pending = undefined;
    pending?.reject(error);
  }
}

/** Only for buffers that own their memory, such as those of `allocUnsafeSlow`. */
function arrayOf(bytes: Buffer): ArrayBuffer {
  return bytes.buffer as ArrayBuffer;
}

function bufferOf(array: ArrayBuffer): Buffer {
  return Buffer.from(array);
}
