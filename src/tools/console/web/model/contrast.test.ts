import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { projectRoot } from '../../../../../test/harness/system/paths.ts';

const tokens = readFileSync(join(projectRoot, 'src', 'tools', 'console', 'web', 'styles', 'tokens.css'), 'utf8');

/** The light and the dark value of each colour. */
const colours = new Map(
  Array.from(tokens.matchAll(/--([\w-]+): light-dark\((#\w{6}), (#\w{6})\)/g), ([, name, light, dark]) => [
    name!,
    { light: light!, dark: dark! },
  ]),
);

/** Relative luminance as WCAG defines it. */
function luminance(colour: string): number {
  const [red, green, blue] = [1, 3, 5].map((at) => {
    const value = Number.parseInt(colour.slice(at, at + 2), 16) / 255;
    return value <= 0.04045 ? value / 12.92 : ((value + 0.055) / 1.055) ** 2.4;
  });
  return 0.2126 * red! + 0.7152 * green! + 0.0722 * blue!;
}

function contrast(a: string, b: string): number {
  const [darker, lighter] = [luminance(a), luminance(b)].sort((x, y) => x - y);
  return (lighter! + 0.05) / (darker! + 0.05);
}

const BACKGROUNDS = ['page', 'side', 'raised', 'hover', 'selected'];
const PAIRS: readonly (readonly [string, readonly string[], number])[] = [
  ['text', [...BACKGROUNDS, 'good-back', 'warning-back', 'bad-back'], 4.5],
  ['quiet', BACKGROUNDS, 4.5],
  ['accent', BACKGROUNDS, 4.5],
  ['on-accent', ['accent'], 4.5],
  ['good', [...BACKGROUNDS, 'good-back'], 4.5],
  ['warning', [...BACKGROUNDS, 'warning-back'], 4.5],
  ['bad', [...BACKGROUNDS, 'bad-back'], 4.5],
  // Lines of charts and borders of controls.
  ['second', ['page'], 3],
  ['edge', ['page', 'raised', 'side'], 3],
];

test('text and controls have the contrast that WCAG AA requires, in both themes', () => {
  const faults: string[] = [];
  for (const [front, backs, least] of PAIRS) {
    for (const back of backs) {
      for (const theme of ['light', 'dark'] as const) {
        const found = contrast(colours.get(front)![theme], colours.get(back)![theme]);
        if (found < least) faults.push(`${front} on ${back}, ${theme}: ${found.toFixed(2)} instead of ${least}`);
      }
    }
  }
  assert.deepEqual(faults, []);
});
