/**
 * The rule for "level": the median of a figure in the last quarter of a run exceeds that in the second quarter by no more than
 * its tolerance. In the first quarter, logs and caches fill.
 */
import type { Metrics } from './measure.ts';

const KIB = 1024;
const MIB = 1024 * KIB;

/** In a shorter run, the retentions of `settings.ts` reach beyond the first quarter. */
export const MIN_MINUTES = 80;
const MIN_DROPPED_CODE_BYTES = 512 * KIB;

/** In two hours, the medians are an hour apart: 60 rounds, and about 15,000 records and jobs. */
const TOLERANCES = {
  heapBytes: () => 512 * KIB,
  // At a low rate, V8 finds functions to compile for hours.
  codeBytes: () => 2 * MIB,
  externalBytes: () => 512 * KIB,
  // Only this figure has native memory and other threads. It also has what the allocator keeps.
  residentBytes: (before) => 0.15 * before,
  descriptors: () => 4,
  diskBytes: (before) => 0.1 * before,
  files: (before) => 0.05 * before,
  // The history grows for two days, and no option shortens that. It may take 8 MiB a day.
  historyBytes: (_before, minutes) => (8 * MIB * minutes) / (24 * 60),
} satisfies Partial<Record<keyof Metrics, (before: number, minutes: number) => number>>;

export interface Level {
  readonly figure: keyof typeof TOLERANCES;
  readonly before: number;
  readonly after: number;
  readonly tolerance: number;
  readonly isLevel: boolean;
}

/** `samples` has one entry for each minute of a process. */
export function judgeLevels(samples: readonly Metrics[]): Level[] {
  const quarter = Math.ceil(samples.length / 4);
  return (Object.keys(TOLERANCES) as Level['figure'][]).map((figure) => {
    const values = figure === 'heapBytes' ? heapWithDroppedCode(samples) : samples.map((sample) => sample[figure]);
    const before = median(values.slice(quarter, 2 * quarter));
    const after = median(values.slice(-quarter));
    const tolerance = Math.floor(TOLERANCES[figure](before, samples.length / 2));
    return { figure, before, after, tolerance, isLevel: after - before <= tolerance };
  });
}

/**
 * After an hour or two, V8 drops the code that only the start has used. In that minute a node's heap falls by about 1.7 MiB,
 * which would hide a leak of that size. So this function adds the fall to the later samples.
 */
function heapWithDroppedCode(samples: readonly Metrics[]): number[] {
  let droppedBytes = 0;
  return samples.map(({ heapBytes, codeBytes }, index) => {
    const previous = samples[index - 1];
    if (previous !== undefined && previous.codeBytes - codeBytes >= MIN_DROPPED_CODE_BYTES)
      droppedBytes += Math.max(0, previous.heapBytes - heapBytes);
    return heapBytes + droppedBytes;
  });
}

function median(values: number[]): number {
  return values.sort((left, right) => left - right)[values.length >> 1] ?? Number.NaN;
}
