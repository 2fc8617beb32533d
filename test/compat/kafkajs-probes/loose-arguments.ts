/** Replaces the values in valid arguments by those that programs in plain JavaScript pass. */
import type { Loose } from './probe.ts';

export type Path = readonly string[];

const REPLACEMENTS: Readonly<Record<string, (valid: unknown) => unknown>> = {
  undefined: () => undefined,
  null: () => null,
  0: () => 0,
  1: () => 1,
  false: () => false,
  NaN: () => Number.NaN,
  'empty text': () => '',
  'a word': () => 'word',
  'an object': () => ({}),
  'an empty list': () => [],
  text: (valid) => String(valid),
  'a number': (valid) => Number(valid),
};

/** The loose values for each type: a missing value, the same value in another type, and a wrong type. */
function replacementsFor(valid: unknown): readonly string[] {
  if (typeof valid === 'number') return ['undefined', 'null', '0', 'text', 'NaN'];
  if (typeof valid === 'boolean') return ['undefined', 'null', '0', '1', 'text'];
  if (typeof valid === 'string' && /^\d+$/.test(valid)) return ['undefined', 'null', '0', 'a number', 'a word'];
  if (typeof valid === 'string') return ['undefined', 'null', 'empty text', '1', 'an object'];
  if (Array.isArray(valid)) return ['undefined', 'null', 'an empty list', 'a word'];
  return ['undefined', 'null', 'an object', 'false'];
}

export interface Variation {
  readonly path: Path;
  readonly replacement: string;
}

/** Every loose value at every place in the argument. */
export function variationsOf(valid: unknown, path: Path = []): Variation[] {
  const own = replacementsFor(valid).map((replacement) => ({ path, replacement }));
  if (typeof valid !== 'object' || valid === null) return own;
  return [...own, ...Object.entries(valid).flatMap(([key, each]) => variationsOf(each, [...path, key]))];
}

export function varied(valid: Loose, { path: [key, ...path], replacement }: Variation): unknown {
  if (key === undefined) return REPLACEMENTS[replacement]!(valid);
  return Object.assign(Array.isArray(valid) ? [...valid] : { ...valid }, {
    [key]: varied(valid[key], { path, replacement }),
  });
}
