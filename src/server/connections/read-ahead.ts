/**
 * Reads parts of files into the page cache on the thread pool, so that `sendfile` does not block the event loop. Only a
 * few reads run at a time, because the log needs the thread pool for fsync.
 */
import type { FileHandle } from '../../common/base/files/file-system.ts';
import { Semaphore } from '../../common/base/scheduling/semaphore.ts';

const MAX_BYTES = 1024 * 1024;
/** Half of libuv's default pool. */
const MAX_CONCURRENT_READS = 2;

/** All reads write to this buffer, which is never read: only the page cache matters. */
let discarded: Buffer | undefined;
const reads = new Semaphore(MAX_CONCURRENT_READS);

/** Reads up to 1 MiB at `position`. Rejects with the system's error. */
export function readAhead(file: FileHandle, position: number, length: number): Promise<void> {
  return reads.run(async () => {
    discarded ??= Buffer.allocUnsafeSlow(MAX_BYTES);
    await file.read(discarded.subarray(0, Math.min(length, MAX_BYTES)), position);
  });
}
