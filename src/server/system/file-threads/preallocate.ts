/**
 * Allocates disk blocks ahead of the appends to a large file. Otherwise ext4 reserves each 4 KiB block separately, which is about a
 * seventh of a broker's CPU time under bulk load. The size and content of the file do not change, so failures are ignored.
 */
import { type StatsFs, statfsSync } from 'node:fs';
import { openFfi } from '../process/ffi.ts';

export const PREALLOCATED_BYTES: number = 8 * 2 ** 20;
/** Unused blocks stay allocated until the file is truncated or deleted. This limits them to 6% of its size. */
export const MIN_FILE_BYTES: number = 16 * PREALLOCATED_BYTES;
/** On a disk that is filling up, the space belongs to actual writes. */
const MIN_FREE_BYTES = 4 * 2 ** 30;
/** XFS preallocates by itself, and on Btrfs preallocation disables compression. */
const EXT4_SUPER_MAGIC = 0xef53;
const FALLOC_FL_KEEP_SIZE = 1;

export interface PreallocationCalls {
  statfs(directory: string): Pick<StatsFs, 'type' | 'bavail' | 'bsize'>;
  allocate(fd: number, position: number, length: number): void;
}

export type Preallocate = (fd: number, position: number, length: number) => void;

/** Returns a function to call before each append. It can wait for the disk, so it must not run on the event loop. */
export function preallocatorFor(directory: string, calls: PreallocationCalls = systemCalls()): Preallocate {
  return (fd, position, length) => {
    const boundary = Math.ceil(position / PREALLOCATED_BYTES) * PREALLOCATED_BYTES;
    if (boundary >= position + length || boundary < MIN_FILE_BYTES) return;
    try {
      const { type, bavail, bsize } = calls.statfs(directory);
      if (type === EXT4_SUPER_MAGIC && bavail * bsize >= MIN_FREE_BYTES)
        calls.allocate(fd, boundary, PREALLOCATED_BYTES);
    } catch {
      // If the disk has failed, the append reports it.
    }
  };
}

/** Loads the native library on first use, because records wait while the writer thread starts. */
function systemCalls(): PreallocationCalls {
  let fallocate: ((...values: number[]) => unknown) | undefined;
  return {
    statfs: (directory) => statfsSync(directory),
    allocate(fd, position, length) {
      fallocate ??= openFfi((koffi) => koffi.load(null).func('fallocate', 'int', ['int', 'int', 'int64_t', 'int64_t']));
      fallocate ??= () => undefined;
      fallocate(fd, FALLOC_FL_KEEP_SIZE, position, length);
    },
  };
}
