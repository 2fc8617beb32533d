/** File system calls represented as data, so that another thread can execute them. */

import type { FileHandle, FileRange, FileSystem } from '../../../common/base/files/file-system.ts';
import { readAndDiscardSync } from '../files/read-ahead.ts';
import { copyRangeSync } from './copy-range.ts';
import { fillFile } from './fill-file.ts';

export type PathCall = { readonly path: string } & (
  | { readonly kind: 'create' | 'makeDirectory' | 'remove' | 'removeTree' | 'syncDirectory' | 'volume' }
  /** Does nothing. */
  | { readonly kind: 'ping' }
  | { readonly kind: 'rename'; readonly to: string }
  | { readonly kind: 'setModified'; readonly timeMs: number }
  | { readonly kind: 'replace'; readonly bytes: Uint8Array; readonly mode: number | undefined }
  /** Writes a whole file and fsyncs it. */
  | { readonly kind: 'store'; readonly bytes: Uint8Array }
  | { readonly kind: 'fill'; readonly keptBytes: number; readonly spareBytes: number }
  | ({ readonly kind: 'copy' } & FileRange)
);

export type Edit =
  | { readonly kind: 'write'; readonly bytes: Uint8Array; readonly position: number }
  | { readonly kind: 'truncate'; readonly length: number };

export type HandleCall =
  | Edit
  | { readonly kind: 'sync' | 'close' }
  | { readonly kind: 'read' | 'readAhead'; readonly position: number; readonly length: number };

export type FileCall = PathCall | (HandleCall & { readonly file: FileHandle });

export interface CallResult {
  /** The system's error. */
  readonly error?: Error;
  readonly value?: unknown;
}

export interface RunningCall {
  /** Blocks until the call has finished and `onDone` was called, or for `timeoutMs`. */
  wait(timeoutMs: number): void;
}

/** A hung call never prevents another from starting, so callers must limit how many they start. */
export interface FileThreads {
  /** Does not call `onDone` before it returns. */
  start(call: FileCall, onDone: (result: CallResult) => void): RunningCall;
  /** For calls that the event loop does not wait for. Rejects with the system's error. */
  run(call: FileCall): Promise<unknown>;
  /** False while callers should execute their calls on their own thread. */
  isEnabled?(): boolean;
}

export function enabledWhen(threads: FileThreads, isEnabled: () => boolean): FileThreads {
  return { start: (call, onDone) => threads.start(call, onDone), run: (call) => threads.run(call), isEnabled };
}

export function performCall(call: FileCall, fileSystem: FileSystem): unknown {
  switch (call.kind) {
    case 'ping':
      return undefined;
    case 'create':
      return fileSystem.open(call.path).close();
    case 'rename':
      return fileSystem.rename(call.path, call.to);
    case 'setModified':
      return fileSystem.setModifiedMs(call.path, call.timeMs);
    case 'replace':
      return removeIfFailed(`${call.path}.tmp`, fileSystem, () =>
        fileSystem.replaceFile(call.path, call.bytes, call.mode),
      );
    case 'store':
      return removeIfFailed(call.path, fileSystem, () => store(call.path, call.bytes, fileSystem));
    case 'fill':
      return fillFile(call, fileSystem);
    case 'copy':
      return copyRangeSync(call, fileSystem);
    case 'write':
      return call.file.writeSync([call.bytes], call.position);
    case 'truncate':
      return call.file.truncateSync(call.length);
    case 'sync':
      return call.file.syncNow();
    case 'close':
      return call.file.close();
    case 'read': {
      const bytes = Buffer.allocUnsafeSlow(call.length);
      return bytes.subarray(0, call.file.readSync(bytes, call.position));
    }
    case 'readAhead':
      return readAndDiscardSync(call.file, call.position, call.length);
    default:
      return fileSystem[call.kind](call.path);
  }
}

/** An incomplete file would consume the space that has just been freed on a full disk. */
function removeIfFailed(path: string, fileSystem: FileSystem, write: () => void): void {
  try {
    write();
  } catch (error) {
    fileSystem.remove(path);
    throw error;
  }
}

function store(path: string, bytes: Uint8Array, fileSystem: FileSystem): void {
  fileSystem.remove(path);
  const file = fileSystem.open(path);
  try {
    file.writeSync([bytes], 0);
    file.syncNow();
  } finally {
    file.close();
  }
}
