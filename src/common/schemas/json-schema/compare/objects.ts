/** Compatibility rules for objects. */
import { clipText } from '../../../base/text/clip-text.ts';
import type { Pattern } from '../pattern.ts';
import { ALWAYS, NEVER, type SchemaNode } from '../schema-node.ts';
import { propertyStep } from '../values.ts';
import type { Comparer } from './comparer.ts';
import { at, CLOSED_OBJECT, type Finding, OPEN_OBJECT, REQUIRED, rejected, tighter } from './findings.ts';
import { compareCounts } from './scalars.ts';
import { isClosed, OF_KIND, type PropertyRule, propertyRulesOf, schemasOfProperty, type Written } from './written.ts';

export function* compareObjects(reader: SchemaNode, written: Written, comparer: Comparer): Generator<Finding> {
  for (const name of reader.required) if (!written.required.has(name)) yield* at(propertyStep(name), [REQUIRED]);
  for (const rule of propertyRulesOf(reader, 'reader', comparer.budget)) {
    yield* compareDeclared(rule, written, comparer);
    yield* compareUndeclared(rule, written, comparer);
  }
  const closed = written.propertyRules.find(isClosed);
  const { min, max } = written.range((node) => node.propertyCount);
  const count = { min: Math.max(min, written.required.size), max: Math.min(max, closed?.properties.size ?? max) };
  yield* compareCounts(reader.propertyCount, count, 'Properties', 'properties');
  const { propertyNames } = reader;
  if (propertyNames && !closed?.properties.keys().every((name) => comparer.accepts(propertyNames, name))) {
    const names = comparer.written([OF_KIND.string, ...written.all((node) => node.propertyNames)]);
    yield* at('.<names>', comparer.compare(propertyNames, names));
  }
  yield* compareDependencies(reader, written, comparer);
}

/** Compares the properties that either schema declares. */
function* compareDeclared(reader: PropertyRule, written: Written, comparer: Comparer): Generator<Finding> {
  const writerNames = new Set(written.propertyRules.flatMap((rule) => [...rule.properties.keys()]));
  for (const name of new Set([...reader.properties.keys(), ...writerNames])) {
    for (const schema of schemasOfProperty(reader, name, 'reader', comparer.budget)) {
      const value = written.property(name);
      const findings = comparer.compare(schema, value);
      if (findings.length === 0) continue;
      const step = propertyStep(clipText(name));
      if (!writerNames.has(name) && isUnrestricted(value, comparer)) {
        if (!comparer.isLenient) yield* at(step, [OPEN_OBJECT]);
      } else {
        yield* at(step, schema === NEVER && !reader.properties.has(name) ? [CLOSED_OBJECT] : findings);
      }
    }
  }
}

function isUnrestricted(value: Written, comparer: Comparer): boolean {
  const anything = comparer.written([]);
  return value.nodes.every((node) => comparer.compare(node, anything).length === 0);
}

/** Compares the properties that only patterns and `additionalProperties` describe. */
function* compareUndeclared(reader: PropertyRule, written: Written, comparer: Comparer): Generator<Finding> {
  for (const [pattern, schema] of reader.patternProperties) {
    const same = written.propertyRules.flatMap((rule) =>
      rule.patternProperties.flatMap(([other, each]) => (other.source === pattern.source ? each : [])),
    );
    const findings =
      same.length > 0
        ? comparer.compare(schema, comparer.written(same))
        : compareWithOthers(schema, written, (other) => canOverlap(pattern, other), comparer);
    yield* at(`[/${clipText(pattern.source)}/]`, findings);
  }
  const schema = reader.additionalProperties;
  if (schema === undefined) return;
  const sources = new Set(reader.patternProperties.map(([pattern]) => pattern.source));
  const findings = compareWithOthers(schema, written, (other) => !sources.has(other.source), comparer);
  if (findings.length > 0 && schema === NEVER) yield rejected('ADDITIONAL_PROPERTIES_REMOVED', 'undeclared properties');
  else yield* at('.*', findings);
}

/**
 * Each writer rule covers all undeclared properties, so one rule that is compatible with the reader's schema is enough.
 */
function compareWithOthers(
  schema: SchemaNode,
  written: Written,
  isRelevant: (pattern: Pattern) => boolean,
  comparer: Comparer,
): readonly Finding[] {
  let findings = comparer.compare(schema, comparer.written([]));
  for (const { patternProperties, additionalProperties = ALWAYS } of written.propertyRules) {
    comparer.budget.spend(1 + patternProperties.length);
    if (findings.length === 0) break;
    if (additionalProperties === ALWAYS) continue;
    const schemas = patternProperties.flatMap(([pattern, each]) => (isRelevant(pattern) ? each : []));
    findings = [...schemas, additionalProperties].flatMap((each) => comparer.compare(schema, comparer.written([each])));
  }
  return findings;
}

function canOverlap(a: Pattern, b: Pattern): boolean {
  return a.prefix.startsWith(b.prefix) || b.prefix.startsWith(a.prefix);
}

function* compareDependencies(reader: SchemaNode, written: Written, comparer: Comparer): Generator<Finding> {
  const canOccur = (name: string) => written.property(name).kinds.length > 0;
  for (const [name, others] of reader.dependentRequired) {
    if (!canOccur(name)) continue;
    const present = new Set([name, ...written.all((node) => node.dependentRequired.get(name)).flat()]);
    for (const other of others) {
      if (written.required.has(other) || present.has(other)) continue;
      const finding = tighter('DEPENDENCY_ADDED', 'dependencies', `this property together with ${clipText(name)}`);
      yield* at(propertyStep(other), [finding]);
    }
  }
  for (const [name, schema] of reader.dependentSchemas) {
    if (!canOccur(name)) continue;
    yield* comparer.compare(
      schema,
      written.and(OF_KIND.object, ...written.all((node) => node.dependentSchemas.get(name))),
    );
  }
}
