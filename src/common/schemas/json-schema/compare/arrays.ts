/** Compatibility rules for arrays. */
import { NEVER, type Range, type SchemaNode } from '../schema-node.ts';
import type { Comparer } from './comparer.ts';
import { at, type Finding, rejected, tighter } from './findings.ts';
import { compareCounts } from './scalars.ts';
import { type ItemRule, itemRulesOf, type Written } from './written.ts';

export function* compareArrays(reader: SchemaNode, written: Written, comparer: Comparer): Generator<Finding> {
  const rules = written.itemRules;
  const { min, max: maxItems } = written.range((node) => node.itemCount);
  const max = rules.reduce(
    (most, rule) => (rule.items === NEVER ? Math.min(most, rule.prefixItems.length) : most),
    maxItems,
  );
  yield* compareCounts(reader.itemCount, { min, max }, 'Items', 'items');
  if (reader.uniqueItems && max > 1 && !written.nodes.some((node) => node.uniqueItems)) {
    yield tighter('UNIQUE_ITEMS_ADDED', 'uniqueItems', 'unique items');
  }
  for (const rule of itemRulesOf(reader, 'reader', comparer.budget)) yield* compareItems(rule, rules, max, comparer);
  if (reader.contains && !keepsContains(reader.contains, reader.containsCount, written, comparer)) {
    yield tighter('CONTAINS_NARROWED', 'contains', 'a number of items that match "contains"');
  }
}

function* compareItems(reader: ItemRule, rules: ItemRule[], maxItems: number, comparer: Comparer): Generator<Finding> {
  const tupleLength = rules.reduce((most, rule) => Math.max(most, rule.prefixItems.length), reader.prefixItems.length);
  // The position after the longest tuple represents all later positions.
  for (let index = 0; index <= tupleLength && index < maxItems; index++) {
    comparer.budget.spend(rules.length);
    const schema = reader.prefixItems[index] ?? reader.items;
    if (schema === undefined) return;
    const item = comparer.written(rules.flatMap((rule) => rule.prefixItems[index] ?? rule.items ?? []));
    const findings = comparer.compare(schema, item);
    if (findings.length === 0) continue;
    const step = index < tupleLength ? `[${index}]` : '[]';
    if (schema === NEVER) {
      const rule = index < tupleLength ? 'ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL' : 'ADDITIONAL_ITEMS_REMOVED';
      yield* at(step, [rejected(rule, `an item at index ${index}`)]);
    } else if (index < reader.prefixItems.length && item.nodes.length === 0) {
      yield* at(step, [rejected('ITEM_ADDED_TO_OPEN_CONTENT_MODEL', `items of any kind at index ${index}`)]);
    } else {
      yield* at(step, findings);
    }
  }
}

function keepsContains(schema: SchemaNode, count: Range, written: Written, comparer: Comparer): boolean {
  const includes = (outer: SchemaNode, inner: SchemaNode) =>
    comparer.compare(outer, comparer.written([inner])).length === 0;
  const { nodes } = written;
  return (
    (count.min === 0 ||
      nodes.some((node) => node.contains && node.containsCount.min >= count.min && includes(schema, node.contains))) &&
    (count.max >= written.range((node) => node.itemCount).max ||
      nodes.some((node) => node.contains && node.containsCount.max <= count.max && includes(node.contains, schema)))
  );
}
