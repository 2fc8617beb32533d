import { totalmem } from 'node:os';
import { getHeapStatistics } from 'node:v8';

/** The process ends if its objects need more than this. `--max-old-space-size` sets it. */
export function heapLimitBytes(): number {
  return getHeapStatistics().heap_size_limit;
}

/** The memory available to this process: that of the machine, or the limit of its container (cgroup) if that is lower. */
export function processMemoryBytes(
  { machineBytes, limitBytes } = { machineBytes: totalmem(), limitBytes: process.constrainedMemory() },
): number {
  // Without a limit, Node returns 0 or a number larger than the machine's memory.
  return limitBytes > 0 ? Math.min(machineBytes, limitBytes) : machineBytes;
}
