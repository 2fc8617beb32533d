/**
 * Warnings for what Avro's rules accept but can fail or alter values: invalid defaults, decimals that do not mean what
 * they say, and types whose meaning changes.
 */

import { clipText } from '../../base/text/clip-text.ts';
import { MAX_INCOMPATIBILITIES } from '../limits.ts';
import { matchingFields } from './compare.ts';
import { branchesFor, describeMeaning, isReadable, isResolvable } from './conversions.ts';
import { decimalTextInDefault, defaultRemedy, hasInvalidDefault } from './defaults.ts';
import { logicalTypeOf } from './logical-types.ts';
import { type AvroType, describeType, type Field, innerTypes, isNamed } from './types.ts';

/** The search stops silently after this many steps, because a warning must not fail a registration. */
const MAX_STEPS = 500_000;

const IGNORED_DECIMAL =
  'The precision or scale of the decimal is not valid, so its values are plain bytes. Write both as numbers without quotes, with a scale of at most the precision.';

interface Pair {
  readonly path: string;
  readonly proposed: AvroType;
  readonly earlier: AvroType;
}

export function avroWarnings(proposed: AvroType, earlier: AvroType | undefined): string[] {
  const lines: string[] = [];
  for (const found of [fieldProblems(proposed), earlier === undefined ? [] : changedMeanings(proposed, earlier)]) {
    for (const line of found) if (lines.push(line) >= MAX_INCOMPATIBILITIES) return lines;
  }
  return lines;
}

/** The loop also visits types that are added while it runs. */
function* fieldProblems(root: AvroType): Generator<string> {
  if (hasIgnoredDecimal(root)) yield `value: ${IGNORED_DECIMAL}`;
  const types = new Set([root]);
  for (const type of types) {
    for (const inner of innerTypes(type)) types.add(inner);
    if (type.kind !== 'record') continue;
    for (const field of type.fields) {
      if (hasIgnoredDecimal(field.type)) yield `${type.name}.${field.name}: ${IGNORED_DECIMAL}`;
      const problem = defaultProblem(field);
      if (problem !== undefined) yield `${type.name}.${field.name}: ${problem}`;
    }
  }
}

function defaultProblem(field: Field): string | undefined {
  if (hasInvalidDefault(field))
    return `The default is not a valid ${describeType(field.type)}, so a record that needs it fails. ${defaultRemedy(field)}`;
  const text = decimalTextInDefault(field);
  if (text === undefined) return undefined;
  const remedy = /null/i.test(text)
    ? 'Write null without quotes.'
    : String.raw`Write the bytes of the unscaled number, such as "\u0000" for zero.`;
  return `Avro takes the characters of the default "${clipText(text)}" as the bytes of a decimal, which gives another value. ${remedy}`;
}

/** Does not look into records, whose fields are reported by their own names. */
function hasIgnoredDecimal(type: AvroType): boolean {
  if (type.kind === 'record') return false;
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return innerTypes(type).some(hasIgnoredDecimal);
  return type.properties.get('logicalType') === 'decimal' && logicalTypeOf(type) === undefined;
}

function* changedMeanings(root: AvroType, earlierRoot: AvroType): Generator<string> {
  const pairs: Pair[] = [{ path: isNamed(root) ? root.name : 'value', proposed: root, earlier: earlierRoot }];
  const seen = new Map<AvroType, Set<AvroType>>();
  let steps = 0;
  for (const pair of pairs) {
    const { path, proposed, earlier } = pair;
    if (seen.get(proposed)?.has(earlier)) continue;
    seen.set(proposed, (seen.get(proposed) ?? new Set<AvroType>()).add(earlier));
    steps += proposed.kind === 'union' ? proposed.branches.length : 0;
    if (steps + pairs.length > MAX_STEPS) return;
    for (const inner of innerPairs(pair)) pairs.push(inner);
    // Under FORWARD, the earlier schema is the reader.
    const effect = isResolvable(proposed, earlier) ? effectOf(proposed, earlier) : effectOf(earlier, proposed);
    if (effect === undefined) continue;
    yield `${clipText(path)}: The type changes from ${describeMeaning(earlier)} to ${describeMeaning(proposed)}. ${effect}`;
  }
}

function innerPairs({ path, proposed, earlier }: Pair): Pair[] {
  if (earlier.kind === 'union') return earlier.branches.map((branch) => ({ path, proposed, earlier: branch }));
  if (proposed.kind === 'union') {
    const branch = branchesFor(proposed, earlier)[0] ?? proposed.branches.find((each) => isResolvable(earlier, each));
    return branch === undefined ? [] : [{ path, proposed: branch, earlier }];
  }
  if (proposed.kind === 'array' && earlier.kind === 'array')
    return [{ path: `${path}[]`, proposed: proposed.items, earlier: earlier.items }];
  if (proposed.kind === 'map' && earlier.kind === 'map')
    return [{ path: `${path}{}`, proposed: proposed.values, earlier: earlier.values }];
  if (proposed.kind !== 'record' || earlier.kind !== 'record' || !isResolvable(proposed, earlier)) return [];
  return proposed.fields.flatMap((field) =>
    matchingFields(field, earlier).map(({ type }) => ({
      path: `${path}.${field.name}`,
      proposed: field.type,
      earlier: type,
    })),
  );
}

function effectOf(reader: AvroType, writer: AvroType): string | undefined {
  if (!isResolvable(reader, writer)) return undefined;
  const others = 'Other clients may read wrong values. Add another field instead.';
  if (!isReadable(reader, writer)) return `Sluice's consumers reject values of the other version. ${others}`;
  const [to, from] = [logicalTypeOf(reader), logicalTypeOf(writer)];
  if ((to === undefined) !== (from === undefined))
    return 'Stored values are not converted, so check that their unit is the same.';
  const mayChange = ['int float', 'long float', 'long double', 'bytes string'].includes(
    `${writer.kind} ${reader.kind}`,
  );
  if (to?.digits === from?.digits && !mayChange) return undefined;
  return `Sluice's consumers convert values of the other version, and reject those that would change. ${others}`;
}
