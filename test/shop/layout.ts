/** The layouts on which the shop runs. The first value of each dimension is the default. */
import assert from 'node:assert/strict';
import { DIMENSIONS } from '../harness/cluster/layouts.ts';
import { RELEASES } from '../harness/sluice/releases.ts';

/** The oldest first. */
export const VERSIONS = [...RELEASES, 'current'] as const;
export type Version = (typeof VERSIONS)[number];

const VALUES = {
  nodes: ['combined', 'single', 'dedicated', 'zookeeper'],
  directories: DIMENSIONS.directories,
  security: ['secured', 'open'],
  store: ['directory', 'minio'],
} as const;

type Dimension = keyof typeof VALUES;
export type Layout = { readonly [Name in Dimension]: (typeof VALUES)[Name][number] };
/** The values with which an action makes sense. */
export type LayoutNeeds = { readonly [Name in Dimension]?: readonly Layout[Name][] };

export const REPLICATED = { nodes: ['combined', 'dedicated', 'zookeeper'] } as const;
export const SINGLE = { nodes: ['single'] } as const;

/** `wanted` is a list such as `dedicated,minio`. What the action needs comes first, so no action is ever skipped. */
export function chooseLayout(needs: LayoutNeeds = {}, wanted = process.env['SLUICE_SHOP'] ?? ''): Layout {
  const words = wanted.split(',').filter(Boolean);
  const known: readonly string[] = Object.values(VALUES).flat();
  for (const word of words) assert.ok(known.includes(word), `${word} is none of ${known.join(', ')}`);
  const chosen = Object.entries(VALUES).map(([name, all]) => {
    const possible: readonly string[] = needs[name as Dimension] ?? all;
    return [name, possible.find((value) => words.includes(value)) ?? possible[0]];
  });
  return Object.fromEntries(chosen) as Layout;
}
