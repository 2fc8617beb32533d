/** What happens here to the schemas that the source has deleted permanently. */
import { inContextOf } from '../../../client/schemas/load-schema.ts';
import type { StoredVersion } from '../../../client/schemas/registry-contents.ts';
import type { SubjectVersion } from '../../../client/schemas/registry-types.ts';

/** Each list has a version before those that it refers to. */
export interface Deletions {
  readonly soft: readonly StoredVersion[];
  readonly permanent: readonly StoredVersion[];
}

/**
 * The source may only hide a subject from this login, and mirrored records may need its schemas. So the ids stay readable,
 * unless the source uses the number of the version again.
 */
export function planDeletions(source: readonly StoredVersion[], copied: readonly StoredVersion[]): Deletions {
  const wanted = new Map(source.map((each) => [nameOf(each), each]));
  const outdated = copied
    .filter((each) => {
      const found = wanted.get(nameOf(each));
      return found?.id !== each.id || (each.deleted && !found.deleted);
    })
    .sort((one, other) => one.id - other.id);
  const removed = new Map<string, StoredVersion>();
  for (const each of outdated) {
    const losesReference = each.references.some((one) => removed.has(nameOf(inContextOf(each.subject, one))));
    if (losesReference || wanted.has(nameOf(each))) removed.set(nameOf(each), each);
  }
  return { soft: outdated.filter(({ deleted }) => !deleted).reverse(), permanent: [...removed.values()].reverse() };
}

/** The subjects of the source that have no other versions here. */
export function subjectsOfSource(source: readonly StoredVersion[], local: readonly StoredVersion[]): Set<string> {
  const ids = new Map(source.map((each) => [nameOf(each), each.id]));
  const subjects = new Set(source.map(({ subject }) => subject));
  for (const each of local) if (ids.get(nameOf(each)) !== each.id) subjects.delete(each.subject);
  return subjects;
}

function nameOf({ subject, version }: SubjectVersion): string {
  return `${subject.replace(/^:\.:/, '')} ${version}`;
}
