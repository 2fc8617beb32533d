/**
 * The representation of union values. A value is bare if its JavaScript or JSON type identifies the branch, as in
 * `["null", "string"]`. Otherwise it is wrapped in an object that names the branch: `{"shop.Refund": {…}}`.
 */

import { isBytes } from '../../base/bytes/is-bytes.ts';
import { isInstant } from '../../base/instant.ts';
import { ExactNumber } from '../exact-json.ts';
import { logicalTypeOf } from './logical-types.ts';
import { type AvroType, branchName, type UnionType, type ValueStyle } from './types.ts';

export type Shape = 'null' | 'boolean' | 'number' | 'bigint' | 'string' | 'Buffer' | 'Date' | 'array' | 'object';

export interface UnionLayout {
  /** The index of the branch that a value of this shape belongs to. The other branches are wrapped. */
  readonly bare: ReadonlyMap<Shape, number>;
  readonly wrapped: ReadonlySet<AvroType>;
  readonly indexByName: ReadonlyMap<string, number>;
  /** JSON writes NaN and Infinity as strings, so they are wrapped if another branch has strings. */
  readonly wrapsNonFinite: boolean;
}

const layouts = { program: new WeakMap<UnionType, UnionLayout>(), json: new WeakMap<UnionType, UnionLayout>() };

export function layoutOf(union: UnionType, style: ValueStyle): UnionLayout {
  let layout = layouts[style].get(union);
  if (layout === undefined) {
    layout = findLayout(union, style);
    layouts[style].set(union, layout);
  }
  return layout;
}

function findLayout({ branches }: UnionType, style: ValueStyle): UnionLayout {
  const shapes = branches.map((branch) => shapeOfType(branch, style));
  const bare = new Map(shapes.map((shape, index) => [shape, index]));
  const shared = shapes.filter((shape, index) => bare.get(shape) !== index);
  const wrapsNonFinite =
    style === 'json' && bare.has('string') && branches.some(({ kind }) => kind === 'float' || kind === 'double');
  for (const shape of shared) bare.delete(shape);
  // A wrapper is an object too.
  if (shared.length > 0 || wrapsNonFinite) bare.delete('object');
  return {
    bare,
    wrapped: new Set(branches.filter((_, index) => !bare.has(shapes[index]!))),
    indexByName: new Map(branches.map((branch, index) => [branchName(branch), index])),
    wrapsNonFinite,
  };
}

export function shapeOfType(type: AvroType, style: ValueStyle): Shape {
  const logical = logicalTypeOf(type);
  const shape = style === 'json' ? logical?.jsonType : logical?.programType;
  if (shape !== undefined) return shape;
  switch (type.kind) {
    case 'int':
    case 'float':
    case 'double':
      return 'number';
    case 'long':
      return style === 'json' ? 'number' : 'bigint';
    case 'bytes':
    case 'fixed':
      return style === 'json' ? 'string' : 'Buffer';
    case 'enum':
      return 'string';
    case 'record':
    case 'map':
    case 'union':
      return 'object';
    default:
      return type.kind;
  }
}

export function shapeOfValue(value: unknown, style: ValueStyle): Shape | undefined {
  const type = typeof value;
  if (value === null || value === undefined) return 'null';
  if (type === 'boolean' || type === 'number' || type === 'string') return type;
  if (type === 'bigint') return style === 'json' ? 'number' : type;
  if (type !== 'object') return undefined;
  if (value instanceof ExactNumber) return 'number';
  if (isBytes(value)) return 'Buffer';
  if (value instanceof Date || isInstant(value)) return 'Date';
  return Array.isArray(value) ? 'array' : 'object';
}
