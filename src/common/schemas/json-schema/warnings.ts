/**
 * Warnings about parts of a schema that have no effect. They are not errors, because other registries contain such
 * schemas.
 */
import { clipText } from '../../base/text/clip-text.ts';
import type { SchemaGraph } from './build-nodes.ts';
import { STRING_FORMATS } from './string-formats.ts';
import { Budget, TooMuchWork, Validator } from './validator.ts';

const MAX_WARNINGS = 20;
/** The total for all defaults of a schema. */
const MAX_STEPS = 200_000;

export const PATTERN_REMEDY = 'Write it without backreferences, inner lookaheads and counts above 1000.';

export interface UncheckedPattern {
  readonly path: string;
  readonly source: string;
}

/** The patterns that validation skips, because they cannot run in linear time. */
export function uncheckedPatternsOf({ places }: SchemaGraph): UncheckedPattern[] {
  return places.flatMap(({ node, path }) =>
    [node.pattern, ...node.patternProperties.map(([each]) => each)].flatMap((pattern) =>
      pattern === undefined || pattern.canRun ? [] : [{ path, source: pattern.source }],
    ),
  );
}

export function warningsOf(graph: SchemaGraph, checksFormats: boolean): string[] {
  const { places, ignored } = graph;
  const lines = [...ignored];
  for (const { path, source } of uncheckedPatternsOf(graph))
    lines.push(
      `${clipText(path)}: the pattern ${clipText(source)} is not checked, so topics that validate payloads reject the values that it applies to. ${PATTERN_REMEDY}`,
    );
  for (const { node, path } of places) {
    if (checksFormats && node.format !== undefined && !STRING_FORMATS.has(node.format)) {
      lines.push(`${clipText(path)}: the format ${clipText(node.format)} is not checked. Add a pattern or bounds.`);
    }
  }
  const all = [...lines, ...wrongDefaults(places)];
  return all.length > MAX_WARNINGS
    ? [...all.slice(0, MAX_WARNINGS), `There are ${all.length - MAX_WARNINGS} more warnings.`]
    : all;
}

function* wrongDefaults(places: SchemaGraph['places']): Iterable<string> {
  const validator = new Validator(new Budget(MAX_STEPS));
  try {
    for (const { node, path, byDefault } of places) {
      const failure = byDefault === undefined ? undefined : validator.check(node, byDefault);
      if (failure)
        yield `${clipText(`${path}.default${failure.path}`)} ${failure.problem()}. Correct or remove the default.`;
    }
  } catch (error) {
    if (!(error instanceof TooMuchWork || error instanceof RangeError)) throw error;
    yield 'Some defaults were not checked, because the schema is too complex.';
  }
}
