/**
 * Keeps a registry from giving out the ids of a saved one, also those of deleted schemas. Its API cannot set the next id, so a
 * merge imports a placeholder with a higher id, and deletes it again.
 */
import type { ClusterJob } from '../../backup/job.ts';
import { describeAll } from '../../backup/save-settings.ts';
import type { StoredVersion } from '../../client/schemas/registry-contents.ts';
import { SCHEMA_IDS_OPTION } from '../../config/system-topics.ts';
import { MAX_SCHEMA_ID, type RegistryState } from '../store/registry-state.ts';
import { contextOf, DEFAULT_CONTEXT, qualify } from '../store/subjects.ts';

const SUBJECT = 'sluice-reserved-ids';
/** More schemas than a registry is likely to get between two backups. */
const SKIPPED_IDS = 1000;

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

/** Only the metadata of the old cluster knows the ids after the backup. Programs rely on the next id, so a person decides to skip some. */
export async function noteLaterIds(job: ClusterJob, saved: RegistryState): Promise<void> {
  const nextId = saved.nextId(DEFAULT_CONTEXT);
  const [brokers] = await describeAll(job, 'broker', [{ name: '' }]);
  if (nextId === 1 || brokers!.entries.some(({ name, value }) => name === SCHEMA_IDS_OPTION && value)) return;
  const skip = `${SCHEMA_IDS_OPTION}=${DEFAULT_CONTEXT}:${Math.min(nextId + SKIPPED_IDS, MAX_SCHEMA_ID)}`;
  job.note(
    `New schemas get the ids from ${nextId} on. If the old cluster gave those out after the backup, records elsewhere would get another meaning. To skip them, run this before you start producers: sluice config alter broker --set ${skip}`,
  );
}
