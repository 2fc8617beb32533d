import type { ResourceLimits } from 'node:worker_threads';

/**
 * Node gives a thread that reaches its limit 16 MiB more, in which to end. If one collection moves more than that out of the
 * young generation, V8 aborts the whole process. So the young generation must be well below that size.
 */
const YOUNG_GENERATION_MIB = 6;

/** Limits for a thread that may run out of memory without harm to the process. */
export function heapLimits(maxHeapMiB: number): ResourceLimits {
  return { maxOldGenerationSizeMb: maxHeapMiB, maxYoungGenerationSizeMb: YOUNG_GENERATION_MIB };
}
