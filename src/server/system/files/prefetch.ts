/** Brings the small files of a directory into the kernel's caches, so that synchronous reads do not wait for a slow disk. */
import { open, readdir, stat } from 'node:fs/promises';

/** In a log, the names that sort last are those of the active segment, its snapshot and the small text files. */
const MAX_READ_FILES = 8;
const TAIL_BYTES = 32 * 1024;

export async function prefetch(directory: string, what: 'names' | 'files'): Promise<void> {
  try {
    const names = await readdir(directory);
    if (what === 'names') return;
    for (const [index, name] of names.sort().reverse().entries()) {
      const { size } = await stat(`${directory}/${name}`);
      if (index < MAX_READ_FILES && size > 0) await readTail(`${directory}/${name}`, size);
    }
  } catch {
    // The read that follows gets the same error, and reports it.
  }
}

async function readTail(path: string, size: number): Promise<void> {
  const bytes = Math.min(size, TAIL_BYTES);
  await using file = await open(path, 'r');
  await file.read(Buffer.allocUnsafe(bytes), 0, bytes, size - bytes);
}
