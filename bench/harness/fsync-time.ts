/** Measures what an fsync costs on this machine, which every result with fsync depends on. */
import { closeSync, fdatasyncSync, openSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { median } from './results.ts';

const SYNCS = 50;
const RECORD_BYTES = 500;

/** The median time to append a record to a file and to fsync it. */
export function measureSyncMs(directory: string): number {
  const [file, record] = [openSync(join(directory, 'synced'), 'a'), Buffer.alloc(RECORD_BYTES)];
  const times = Array.from({ length: SYNCS }, () => {
    const startedAt = performance.now();
    writeSync(file, record);
    fdatasyncSync(file);
    return performance.now() - startedAt;
  });
  closeSync(file);
  return median(times);
}
