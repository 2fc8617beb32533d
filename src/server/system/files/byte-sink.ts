/** Writes bytes to a file or to standard output, with backpressure. */
import { accessSync, constants, fstatSync, statSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { dirname } from 'node:path';
import { SluiceError, systemErrorCode } from '../../../common/base/errors.ts';
import { STANDARD_STREAM } from './byte-source.ts';
import { fileProblem } from './file-problem.ts';
import { FileReplacement } from './file-replacement.ts';

const STDOUT = 1;
/** The process that has this descriptor would keep writing to the old file after a replacement. */
const OPEN_DESCRIPTOR = /^\/(?:dev\/(?:stdout|stderr|fd\/\d+)|proc\/\w+\/fd\/\d+)$/;

export interface ByteSink {
  /** Resolves when the operating system has taken the bytes. Rejects with OUTPUT_FAILED. */
  write(bytes: Uint8Array): Promise<void>;
  /** Resolves when everything is written; standard output stays open. */
  close(): Promise<void>;
  /** Set if the bytes replace a file only at `close`. Removes those that have not replaced it. */
  readonly discard?: () => Promise<void>;
}

/** The reader of standard output has closed it, as `| head` does. */
export class OutputClosedError extends SluiceError {
  constructor() {
    super('OUTPUT_FAILED', 'the output was closed');
  }
}

/**
 * Writes to the file at `path`; `-` stands for standard output. The file is created or truncated by the first `write` or by
 * `close`, so a command that fails before it has output leaves the file as it was. Throws OUTPUT_FAILED if it is not writable.
 *
 * With `replacesAtClose`, an existing regular file stays as it is until `close`.
 */
export function createByteSink(path: string, { replacesAtClose = false } = {}): ByteSink {
  if (path === STANDARD_STREAM) return { write: writeToStandardOutput, close: async () => undefined };
  const failure = (cause: unknown): SluiceError =>
    new SluiceError('OUTPUT_FAILED', `cannot write ${path}: ${fileProblem(cause)}`, { cause });
  try {
    checkWritable(path);
  } catch (error) {
    throw failure(error);
  }
  const isReplaced =
    replacesAtClose && !OPEN_DESCRIPTOR.test(path) && statSync(path, { throwIfNoEntry: false })?.isFile() === true;
  let replacement: FileReplacement | undefined;
  const openFile = async (): Promise<FileHandle> => {
    if (isReplaced) replacement = await FileReplacement.open(path);
    return replacement?.handle ?? open(path, 'w');
  };
  let file: Promise<FileHandle> | undefined;
  /** Writes run in order, and after a failure all later ones reject too. */
  let written: Promise<void> = Promise.resolve();
  const enqueue = (step: (handle: FileHandle) => Promise<void>): Promise<void> => {
    file ??= openFile();
    written = Promise.all([file, written]).then(([handle]) => step(handle));
    return written.catch((error: unknown) => Promise.reject(failure(error)));
  };
  return {
    write: (bytes) => enqueue((handle) => handle.writeFile(bytes)),
    close: () => enqueue((handle) => replacement?.commit() ?? handle.close()),
    ...(isReplaced && { discard: () => Promise.allSettled([written]).then(() => replacement?.close()) }),
  };
}

/** Whether the path is a pipe, a socket or a device, whose writes may wait for a reader. Call it after `createByteSink`. */
export function hasReader(path: string): boolean {
  const status = path === STANDARD_STREAM ? fstatSync(STDOUT) : statSync(path, { throwIfNoEntry: false });
  return status?.isFile() === false;
}

function checkWritable(path: string): void {
  const status = statSync(path, { throwIfNoEntry: false });
  if (status?.isDirectory()) throw Object.assign(new Error(`${path} is a directory`), { code: 'EISDIR' });
  accessSync(status === undefined ? dirname(path) : path, constants.W_OK);
}

function writeToStandardOutput(bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    process.stdout.write(bytes, (cause) => {
      if (!cause) return resolve();
      if (systemErrorCode(cause) === 'EPIPE') return reject(new OutputClosedError());
      reject(new SluiceError('OUTPUT_FAILED', `cannot write the output: ${cause.message}`, { cause }));
    });
  });
}
