import type { SchemaNode } from '../schema-node.ts';
import type { Budget } from '../validator.ts';

interface Outline {
  /** Everything but the subschemas and the annotations. */
  readonly text: string;
  readonly subschemas: readonly (SchemaNode | undefined)[];
}

/**
 * Tests whether two schemas are structurally identical. An unchanged schema needs no further proof of compatibility.
 */
export class SameSchema {
  readonly #budget: Budget;
  readonly #outlines = new Map<SchemaNode, Outline>();
  readonly #known = new Map<string, boolean>();

  constructor(budget: Budget) {
    this.#budget = budget;
  }

  test(first: SchemaNode, second: SchemaNode): boolean {
    const pairs = new Map<string, { a: SchemaNode; b: SchemaNode; parent?: string }>();
    pairs.set(`${first.id} ${second.id}`, { a: first, b: second });
    for (const [key, { a, b }] of pairs) {
      this.#budget.spend(1);
      const known = a === b || this.#known.get(key);
      if (known) continue;
      const [x, y] = [this.#outline(a), this.#outline(b)];
      if (known === false || x.text !== y.text) {
        for (let up: string | undefined = key; up !== undefined; up = pairs.get(up)!.parent) this.#known.set(up, false);
        return false;
      }
      this.#budget.spend(x.subschemas.length / 4);
      for (const [index, inner] of x.subschemas.entries()) {
        const other = y.subschemas[index];
        if (!inner || !other) continue;
        const innerKey = `${inner.id} ${other.id}`;
        if (!pairs.has(innerKey)) pairs.set(innerKey, { a: inner, b: other, parent: key });
      }
    }
    for (const key of pairs.keys()) this.#known.set(key, true);
    return true;
  }

  #outline(node: SchemaNode): Outline {
    return this.#outlines.getOrInsertComputed(node, () => outlineOf(node));
  }
}

function outlineOf(node: SchemaNode): Outline {
  const names = [...node.properties.keys()].sort();
  const { test, met, unmet } = node.condition ?? {};
  const lists: (readonly (SchemaNode | undefined)[] | undefined)[] = [
    names.map((name) => node.properties.get(name)),
    node.patternProperties.map(([, schema]) => schema),
    [...node.dependentSchemas.values()],
    node.prefixItems,
    node.allOf,
    node.anyOf,
    node.oneOf,
  ];
  const single = [
    [node.items, node.contains, node.unevaluatedItems],
    [node.additionalProperties, node.unevaluatedProperties, node.propertyNames],
    [node.not, test, met, unmet],
  ].flat();
  const text = JSON.stringify([
    [node.kinds, node.values && [...node.values.keys()].sort()],
    [node.minimum, node.maximum, node.multipleOf, node.length, node.pattern?.source],
    [node.itemCount, node.containsCount, node.containsEvaluates, node.uniqueItems],
    [node.propertyCount, names, node.patternProperties.map(([pattern]) => pattern.source)],
    [node.required.toSorted(), [...node.dependentRequired], [...node.dependentSchemas.keys()]],
    [lists.map((list) => list?.length), single.map((schema) => (schema ? 1 : 0))],
  ]);
  return { text, subschemas: [...single, ...lists.flatMap((list) => list ?? [])] };
}
