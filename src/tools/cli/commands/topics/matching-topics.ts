import type { Admin } from '../../../../client/public/admin/admin.ts';
import type { NameSelection } from '../../input/name-selection.ts';

/** The topics that the patterns of a destructive command select. Unless `mayMatchNothing`, each pattern must match one. */
export async function matchingTopics(
  admin: Admin,
  selection: NameSelection,
  { mayMatchNothing = false } = {},
): Promise<string[]> {
  // Brokers do not mark `_schemas` and the topics of other tools as internal.
  const own = (await admin.listTopics()).filter(({ name, internal }) => !internal && !name.startsWith('_'));
  return selection.require(
    own.map(({ name }) => name),
    mayMatchNothing ? undefined : 'UNKNOWN_TOPIC_OR_PARTITION',
  );
}
