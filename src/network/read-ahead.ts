/**
 * Reads parts of files into the page cache on the thread pool, so that `sendfile` does not block the event loop. Only a
 * few reads run at a time, because the log needs the thread pool for fsync.
 */
import type { FileHandle } from '../base/files/file-system.ts';

const MAX_BYTES = 1024 * 1024;
/** Half of libuv's default pool. */
const MAX_CONCURRENT_READS = 2;

/** All reads write to this buffer, which is never read: only the page cache matters. */
let discarded: Buffer | undefined;
let running = 0;
const waiting: (() => void)[] = [];

/** Reads up to 1 MiB at `position`. Rejects with the system's error. */
export async function readAhead(file: FileHandle, position: number, length: number): Promise<void> {
  if (running >= MAX_CONCURRENT_READS) await new Promise<void>((resolve) => waiting.push(resolve));
  else running++;
  try {
    discarded ??= Buffer.allocUnsafeSlow(MAX_BYTES);
    await file.read(discarded.subarray(0, Math.min(length, MAX_BYTES)), position);
  } finally {
    // The next waiting read takes over this place, so `running` does not change.
    const next = waiting.shift();
    if (next === undefined) running--;
    else next();
  }
}
