/** A process without free file descriptors cannot open a file. That says nothing about the disk, and nothing was changed. */
import type { Clock } from '../../base/clock.ts';
import { systemErrorCode } from '../../base/errors.ts';
import type { FileHandle, FileSystem } from '../../base/files/file-system.ts';
import { sleep } from '../../base/scheduling/waiting.ts';

const RETRY_MS = 100;
/** For a truncation: the last segments with their indexes, a producer snapshot and the directory. */
const DESCRIPTORS_FOR_CHANGE = 24;
/** Kept open during the change, because other threads and processes can take the free ones. */
const SPARE_DESCRIPTORS = 12;

export function isOutOfDescriptors(error: unknown): boolean {
  const code = systemErrorCode(error);
  return code === 'EMFILE' || code === 'ENFILE';
}

/** Repeats `work` while it lacks descriptors and `mayRetry` agrees. */
export async function retryForDescriptors(
  clock: Clock,
  work: () => Promise<void>,
  mayRetry: (error: unknown) => boolean,
): Promise<void> {
  for (;;) {
    try {
      return await work();
    } catch (error) {
      if (!isOutOfDescriptors(error)) throw error;
      await sleep(clock, RETRY_MS);
      if (!mayRetry(error)) throw error;
    }
  }
}

/** Runs a step, and again with one more spare descriptor as long as it lacks some. */
export type Repeat = <Value>(step: () => Value) => Value;

/** Runs a change that cannot stop halfway. Throws the system's error before it if descriptors are short. `path` is any file. */
export function withSpareDescriptors(fileSystem: FileSystem, path: string, change: (repeat: Repeat) => void): void {
  const spares: FileHandle[] = [];
  const repeat: Repeat = (step) => {
    try {
      return step();
    } catch (error) {
      if (!isOutOfDescriptors(error) || spares.length === 0) throw error;
      spares.pop()!.close();
      return repeat(step);
    }
  };
  try {
    while (spares.length < DESCRIPTORS_FOR_CHANGE && fileSystem.exists(path))
      spares.push(fileSystem.openReadOnly(path));
    for (const file of spares.splice(SPARE_DESCRIPTORS)) file.close();
    change(repeat);
  } finally {
    for (const file of spares) file.close();
  }
}
