import assert from 'node:assert/strict';
import { test } from 'node:test';
import { judgeLevels } from './levels.ts';
import type { Metrics } from './measure.ts';

const STEADY: Metrics = {
  heapBytes: 20e6,
  codeBytes: 10e6,
  externalBytes: 10e6,
  residentBytes: 100e6,
  descriptors: 700,
  cpuMs: 0,
  diskBytes: 1.5e6,
  files: 300,
  historyBytes: 0,
};

/** The figures that are not level in two hours, if `extra` is added to one of them. */
function growing(metric: keyof Metrics, extra: (minute: number) => number): string[] {
  const samples = Array.from({ length: 120 }, (_, minute) => ({ ...STEADY, [metric]: STEADY[metric] + extra(minute) }));
  return judgeLevels(samples).flatMap((level) => (level.isLevel ? [] : level.figure));
}

for (const [metric, perMinute] of [
  ['heapBytes', 9000],
  ['codeBytes', 40_000],
  ['externalBytes', 9000],
  ['residentBytes', 300_000],
  ['descriptors', 0.1],
  ['diskBytes', 3000],
  ['files', 0.5],
  ['historyBytes', 6000],
] as const) {
  test(`a leak of ${perMinute} ${metric} per minute is detected`, () => {
    assert.deepEqual(
      growing(metric, (minute) => minute * perMinute),
      [metric],
    );
  });
}

test('growth in the first quarter, a sawtooth, a late spike and a decline all count as stable', () => {
  const shapes: ((minute: number) => number)[] = [
    (minute) => Math.min(minute, 30) * 1e6,
    (minute) => (minute % 5) * 1e6,
    (minute) => (minute > 115 ? 1e8 : 0),
    (minute) => -minute * 1e5,
  ];
  for (const shape of shapes) assert.deepEqual(growing('heapBytes', shape), [], String(shape));
});

test('a sawtooth does not mask a leak', () => {
  assert.deepEqual(
    growing('heapBytes', (minute) => (minute % 5) * 1e6 + minute * 9000),
    ['heapBytes'],
  );
});

test('a leak is still found if V8 drops unused code during the run', () => {
  const isHeapLevel = (leakBytes: number): boolean => {
    const samples = Array.from({ length: 120 }, (_, minute) => ({
      ...STEADY,
      heapBytes: STEADY.heapBytes + minute * leakBytes - (minute >= 55 ? 1.8e6 : 0),
      codeBytes: STEADY.codeBytes - (minute >= 55 ? 1.1e6 : 0),
    }));
    return judgeLevels(samples).find(({ figure }) => figure === 'heapBytes')!.isLevel;
  };
  assert.deepEqual([isHeapLevel(0), isHeapLevel(9000)], [true, false]);
});

test('a run without samples does not count as stable', () => {
  assert.ok(judgeLevels([]).every(({ isLevel }) => !isLevel));
});
