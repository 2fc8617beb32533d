/** Writes bytes to a file or to standard output, with backpressure. */
import { createWriteStream } from 'node:fs';
import { SluiceError } from '../../../common/base/errors.ts';
import { STANDARD_STREAM } from './byte-source.ts';
import { fileProblem } from './file-problem.ts';

export interface ByteSink {
  /**
   * Returns undefined if the caller may write more at once. Otherwise the promise resolves when there is room again.
   * Rejects with OUTPUT_FAILED.
   */
  write(bytes: Uint8Array): Promise<void> | undefined;
  /** Resolves when everything is written; standard output stays open. */
  close(): Promise<void>;
}

/** Creates or truncates the file at `path`; `-` stands for standard output. */
export function createByteSink(path: string): ByteSink {
  if (path === STANDARD_STREAM)
    return { write: (bytes) => writeTo(process.stdout, bytes), close: async () => undefined };
  const stream = createWriteStream(path);
  let failure: SluiceError | undefined;
  stream.on('error', (error) => {
    failure ??= new SluiceError('OUTPUT_FAILED', `cannot write ${path}: ${fileProblem(error)}`, { cause: error });
  });
  return {
    write: (bytes) => {
      if (failure !== undefined) return Promise.reject(failure);
      return writeTo(stream, bytes);
    },
    close: async () => {
      if (failure === undefined) await new Promise<void>((resolve) => stream.end(resolve));
      if (failure !== undefined) throw failure;
    },
  };
}

function writeTo(stream: NodeJS.WritableStream, bytes: Uint8Array): Promise<void> | undefined {
  if (stream.write(bytes)) return undefined;
  return new Promise((resolve) => {
    const done = (): void => {
      stream.off('drain', done);
      stream.off('error', done);
      resolve();
    };
    stream.on('drain', done);
    stream.on('error', done);
  });
}
