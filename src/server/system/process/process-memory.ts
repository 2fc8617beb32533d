import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';
import { containerMemoryBytes, memoryLimits } from './memory-limits.ts';

/** The heap that long-lived objects may fill: `--max-old-space-size` if it is set, or else the heap's share of the memory budget. */
export function heapBudgetBytes(
  flags = [process.env['NODE_OPTIONS'], ...process.execArgv].join(' '),
  shareBytes = memoryLimits().heapBytes,
): number {
  // V8's limit includes the young generation, which keeps nothing for long.
  const oldMiB = Number(/.*--max[-_]old[-_]space[-_]size=(\d+)/.exec(flags)?.[1]);
  return Math.min(getHeapStatistics().heap_size_limit, oldMiB * 2 ** 20 || shareBytes);
}

/** Like `heapBudgetBytes`, but regardless of the memory budget. */
export function heapLimitBytes(): number {
  return heapBudgetBytes(undefined, Number.POSITIVE_INFINITY);
}

/** The memory available to this process: that of the machine, or the limit of its container (cgroup) if that is lower. */
export function processMemoryBytes(): number {
  return Math.min(totalmem(), containerMemoryBytes());
}
