import type * as Threads from 'node:worker_threads';
import { messageOf } from '../../base/errors.ts';
import { loadPackage } from '../../base/load-package.ts';
import { storeUnavailable } from '../object-store.ts';

/** Too short for a file of its own, which would have to be bundled and kept across upgrades. */
const PROGRAM = `
const { parentPort } = require('node:worker_threads');
const { createHash } = require('node:crypto');
parentPort.on('message', ({ memory, length }) => {
  const md5 = createHash('md5').update(new Uint8Array(memory, 0, length)).digest('base64');
  parentPort.postMessage({ memory, md5 }, [memory]);
});`;

export interface Hashed {
  readonly memory: ArrayBuffer;
  readonly md5: string;
}

/** MD5 takes about 2 ms for each MiB, more than all else in an upload, and Node has no asynchronous form of it. */
export class Md5Thread {
  #worker: Threads.Worker | undefined;
  #waiting: { resolve(result: Hashed): void; reject(error: Error): void }[] = [];

  /** `memory` moves to the thread without a copy, and comes back in the result. */
  hash(memory: ArrayBuffer, length: number): Promise<Hashed> {
    return new Promise((resolve, reject) => {
      this.#worker ??= this.#start();
      this.#worker.ref();
      this.#worker.postMessage({ memory, length }, [memory]);
      this.#waiting.push({ resolve, reject });
    });
  }

  close(): void {
    void this.#worker?.terminate();
  }

  #start(): Threads.Worker {
    const { Worker } = loadPackage('node:worker_threads') as typeof Threads;
    const worker = new Worker(PROGRAM, { eval: true, execArgv: [] });
    let reason = 'it was stopped';
    worker.on('message', (result: Hashed) => {
      this.#waiting.shift()?.resolve(result);
      if (this.#waiting.length === 0) worker.unref();
    });
    worker.on('error', (error) => {
      reason = messageOf(error);
    });
    worker.on('exit', () => {
      this.#worker = undefined;
      for (const { reject } of this.#waiting.splice(0))
        reject(storeUnavailable(`the thread for checksums ended: ${reason}`));
    });
    return worker;
  }
}
