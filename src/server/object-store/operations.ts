/** What all stores share: how operations are aborted, and how the caller's file is read. */
import { SluiceError } from '../../common/base/errors.ts';
import { onAbort } from '../../common/base/scheduling/waiting.ts';
import type { FileRange } from './object-store.ts';

/** The running operations of a store. */
export class Operations {
  readonly #closed = new AbortController();

  /**
   * Rejects as soon as `signal` fires or the store closes, even if `work` hangs in a system call. `work` gets a signal
   * for both, whose reason is the error.
   */
  run<T>(signal: AbortSignal | undefined, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const controller = new AbortController();
      const abort = (): void => {
        const error = new SluiceError('ABORTED', 'the request to the object store was aborted');
        controller.abort(error);
        reject(error);
      };
      const detachers = [onAbort(this.#closed.signal, abort), signal && onAbort(signal, abort)];
      const detach = (): void => {
        for (const detacher of detachers) detacher?.();
      };
      if (controller.signal.aborted) return detach();
      work(controller.signal).finally(detach).then(resolve, reject);
    });
  }

  close(): void {
    this.#closed.abort();
  }
}

/** Fills `target` with the bytes of `source` from `offset` on. */
export async function readPiece(
  source: FileRange,
  offset: number,
  target: Buffer,
  signal: AbortSignal,
): Promise<Buffer> {
  // After an abort the caller may have closed the file, and its descriptor may belong to another one.
  signal.throwIfAborted();
  const count = await source.file.read(target, source.position + offset);
  signal.throwIfAborted();
  if (count === target.length) return target;
  throw new SluiceError('FILE_TRUNCATED', `${source.file.path} ends before byte ${source.position + source.length}`);
}
