/**
 * Keeps a registry from giving out the ids of a saved one, also those of deleted schemas. Its API cannot set the next id, so a
 * merge imports a placeholder with a higher id, and deletes it again.
 */
import type { StoredVersion } from '../../client/schemas/registry-contents.ts';
import { MAX_SCHEMA_ID, type RegistryState } from '../store/registry-state.ts';
import { contextOf, qualify } from '../store/subjects.ts';

const SUBJECT = 'sluice-reserved-ids';

/** Includes those that an interrupted merge has left. */
export function placeholders(
  saved: RegistryState,
  target: RegistryState,
  imported: readonly StoredVersion[],
): StoredVersion[] {
  return saved.contexts().flatMap((context) => {
    const subject = qualify(context, SUBJECT);
    const left = target.version(subject, 1);
    const id = left?.id ?? saved.nextId(context);
    const isCovered =
      target.nextId(context) >= id ||
      imported.some((each) => contextOf(each.subject) === context && each.id === id - 1);
    if (left === undefined && (isCovered || id > MAX_SCHEMA_ID)) return [];
    const schema = JSON.stringify({ type: 'fixed', name: `Reserved${id}`, size: 1 });
    return [{ subject, version: 1, id, schemaType: 'AVRO', schema, references: [], deleted: true }];
  });
}
