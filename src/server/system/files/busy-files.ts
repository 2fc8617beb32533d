/**
 * On Windows, a file cannot be renamed or replaced while a virus scanner, the search indexer or a reader has it open.
 * This is usually brief.
 */

import { renameSync } from 'node:fs';
import { rename } from 'node:fs/promises';
import { systemErrorCode } from '../../../common/base/errors.ts';
import { setTimeout } from '../../../common/base/real-timers.ts';

const BACKOFF_STEPS_MS = process.platform === 'win32' ? [1, 5, 20, 50, 100, 300, 500] : [];
const BUSY_ERRORS: readonly (string | undefined)[] = ['EPERM', 'EACCES', 'EBUSY'];

export function renameWhenFree(from: string, to: string): void {
  for (let attempt = 0; ; attempt++) {
    try {
      renameSync(from, to);
      return;
    } catch (error) {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, backoffOrThrow(error, attempt));
    }
  }
}

export async function renameWhenFreeAsync(from: string, to: string): Promise<void> {
  for (let attempt = 0; ; attempt++) {
    try {
      return await rename(from, to);
    } catch (error) {
      await new Promise<void>((resolve) => setTimeout(resolve, backoffOrThrow(error, attempt)));
    }
  }
}

function backoffOrThrow(error: unknown, attempt: number): number {
  const backoffMs = BACKOFF_STEPS_MS[attempt];
  if (backoffMs === undefined || !BUSY_ERRORS.includes(systemErrorCode(error))) throw error;
  return backoffMs;
}
