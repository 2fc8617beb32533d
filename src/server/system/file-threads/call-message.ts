/** Serializes file calls and their results for transfer between threads. */
import { rmSync, statfsSync } from 'node:fs';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { disk, fileOfDescriptor } from '../files/disk.ts';
import { volumeSize } from '../files/volume-size.ts';
import { type CallResult, type FileCall, type HandleCall, type PathCall, performCall } from './file-call.ts';

export type CallMessage = PathCall | (HandleCall & { readonly file: { readonly path: string; readonly fd: number } });

export interface ResultMessage {
  /** A cloned error would lose its code. */
  readonly failure?: { readonly message: string };
  readonly value?: unknown;
}

/** Workers share the libuv thread pool with the event loop, so they must not use it. */
const blockingDisk: FileSystem = {
  ...disk,
  removeTree: async (path) => rmSync(path, { recursive: true, force: true }),
  volume: async (path) => volumeSize(statfsSync(path)),
};

export function encodeCall(call: FileCall): CallMessage {
  return 'file' in call ? { ...call, file: { path: call.file.path, fd: call.file.fd } } : call;
}

/** Returns a promise only for calls that are asynchronous in `FileSystem`. It never rejects. */
export function performMessage(message: CallMessage): ResultMessage | Promise<ResultMessage> {
  const call = 'file' in message ? { ...message, file: fileOfDescriptor(message.file.path, message.file.fd) } : message;
  try {
    const value = performCall(call, blockingDisk);
    return value instanceof Promise ? value.then((value) => ({ value }), encodeFailure) : { value };
  } catch (error) {
    return encodeFailure(error as Error);
  }
}

function encodeFailure(error: Error): ResultMessage {
  return { failure: { ...error, message: error.message } };
}

export function decodeResult({ failure, value }: ResultMessage): CallResult {
  return failure === undefined ? { value } : { error: Object.assign(new Error(failure.message), failure) };
}
