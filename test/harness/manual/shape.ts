/** Compares what a command printed with what the manual shows. */
import assert from 'node:assert/strict';

/** Values that vary between runs. Other numbers, such as counts and offsets, must match exactly. */
const VARYING: readonly (readonly [RegExp, string])[] = [
  [/(?<![\w-])(?=[\w-]*[A-Z])(?=[\w-]*[a-z])[\w-]{22}(?![\w-])/g, 'ID'],
  [/\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b/g, 'ID'],
  [/\b\d{4}-\d\d-\d\d[T ]\d\d:\d\d(?::\d\d)?(?:\.\d+)?Z?|\b\d{8}T[\d.]+Z/g, 'TIME'],
  [/\b(localhost|127\.0\.0\.1):\d+/g, '$1:PORT'],
  [/\b\d[\d,.]* ?(?:[KMG]i?B|B)\b/g, 'SIZE'],
  [/\b\d[\d,.]* ?(?:ms|s|min|h)\b/g, 'DURATION'],
  [/\b\d[\d,.]*(?= ?%| \w+\/s\b)|\b\d{10,}\b/g, 'NUMBER'],
];

function shapesOf(text: string): string[] {
  return VARYING.reduce((shape, [pattern, name]) => shape.replace(pattern, name), text)
    .split('\n')
    .map((line) => line.trim().replaceAll(/\s+/g, ' '))
    .filter((line) => line !== '');
}

/**
 * Each documented line must match a printed line. Order is ignored, because records from different partitions can
 * arrive in any order. The manual may omit lines, and `...` matches any text.
 */
export function assertShape(printed: string, shown: string): void {
  const left = shapesOf(printed);
  for (const line of shapesOf(shown).filter((each) => each !== '...')) {
    const parts = line.split('...').map(RegExp.escape);
    const index = left.findIndex((each) => new RegExp(`^${parts.join('.*')}$`).test(each));
    assert.notEqual(index, -1, `the manual shows\n${line}\nbut the output is\n${printed}`);
    left.splice(index, 1);
  }
}
