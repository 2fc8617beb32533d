/** Mirrors ACLs. Removes only the ACLs that the mirror itself created. */

import { type Acl, createAcls, deleteAcls, describeAcls, encodeAcl } from '../../../client/admin/acls.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith } from '../../../common/base/errors.ts';
import { inChunks, someOf } from '../../backup/job.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import type { MirrorJob } from '../parts.ts';
import { hashOf, MAX_PER_REQUEST, type Problems } from './problems.ts';
import { selectsTopic } from './source-topics.ts';

export async function followAcls(job: MirrorJob): Promise<Problems> {
  const { mirror, store, local, signal } = job;
  if (!mirror.acls) return [];
  const { source, present, listed, added, removed } = await compareAcls(job);
  // If the source has lost or hides its ACLs, keep the local ones.
  if (source.size === 0) return [];
  const during = new Set([...listed, ...added.keys()]);
  if (during.size > listed.size) await store.setList(mirror, 'copied-acls', during);
  // Order matters, and a failure aborts the round, so that no allow rule takes effect without the deny rules that limit
  // it.
  for (const acls of inOrder(added, ['deny', 'allow'])) allOrThrow(await createAcls(local, acls, { signal }));
  for (const acls of inOrder(removed, ['allow', 'deny'])) allOrThrow(await deleteAcls(local, acls, { signal }));
  const after = new Set([...during].filter((hash) => source.has(hash) || (present.has(hash) && !removed.has(hash))));
  if (after.size < during.size) await store.setList(mirror, 'copied-acls', after);
  return [];
}

export async function aclDifferences(job: MirrorJob): Promise<Problems> {
  if (!job.mirror.acls || job.mirror.isFinished) return [];
  const { source, added, removed } = await compareAcls(job);
  const remedy =
    source.size === 0
      ? 'The source lists no ACLs. Delete the ACLs on this cluster only if that is intended.'
      : 'ACL changes are synchronized within a minute.';
  return Object.entries({ 'missing on this cluster': added, 'deleted on the source': removed })
    .filter(([, acls]) => acls.size > 0)
    .map(([how, acls]) => ({ subject: 'ACLs', message: `${how}: ${someOf([...acls.values()].map(textOf))}`, remedy }));
}

function textOf({ permission, principal, operation, resourceType, resourceName }: Acl): string {
  return `${permission} ${principal} ${operation} on ${resourceType} ${resourceName}`;
}

async function compareAcls(job: MirrorJob) {
  const { mirror, store, local, signal } = job;
  const source = await byHash(job, await readAcls(job.source, signal));
  const present = await byHash(job, await readAcls(local, signal));
  const switched = [...job.image().topics.byName.keys()].filter(
    (name) => store.topic(name)?.origin?.mirrorId === mirror.id,
  );
  const listed = store.list(mirror, 'copied-acls');
  const added = new Map([...source].filter(([hash, acl]) => !present.has(hash) && isMirrored(job, acl)));
  // Keep the ACLs of topics that have been cut over, because operators clean up the source afterward.
  const removed = new Map(
    [...present].filter(
      ([hash, acl]) => listed.has(hash) && !source.has(hash) && !switched.some((name) => covers(acl, name)),
    ),
  );
  return { source, present, listed, added, removed };
}

/** Returns an empty list if the cluster has no authorizer. */
export function readAcls(cluster: Cluster, signal: AbortSignal): Promise<Acl[]> {
  return describeAcls(cluster, {}, { signal }).catch(recoverWith([], 'SECURITY_DISABLED'));
}

/** Skips vendor-specific resource types and operations, among others. */
function isMirrored({ mirror, store }: MirrorJob, acl: Acl): boolean {
  const { resourceType, resourceName: name, patternType } = acl;
  if (resourceType === 'cluster' || Object.values(encodeAcl(acl)).includes(undefined)) return false;
  if (resourceType !== 'topic' || patternType !== 'literal' || name === '*') return true;
  if (store.topic(name)?.origin?.mirrorId === mirror.id) return false;
  return acl.permission === 'deny' || selectsTopic(mirror, name);
}

function covers({ resourceType, resourceName, patternType }: Acl, topic: string): boolean {
  if (resourceType !== 'topic') return false;
  return patternType === 'prefixed' ? topic.startsWith(resourceName) : resourceName === topic;
}

async function byHash({ clock }: MirrorJob, acls: readonly Acl[]): Promise<Map<string, Acl>> {
  const entries = await TurnBudget.of(clock).map('comparing the ACLs of a mirror', acls, (acl) => {
    const { resourceType, resourceName, patternType, principal, host, operation, permission } = acl;
    const text = JSON.stringify([resourceType, resourceName, patternType, principal, host, operation, permission]);
    return [hashOf(text), acl] as const;
  });
  return new Map(entries);
}

function inOrder(acls: ReadonlyMap<string, Acl>, order: readonly Acl['permission'][]): Acl[][] {
  return order.flatMap((wanted) =>
    inChunks(
      [...acls.values()].filter(({ permission }) => permission === wanted),
      MAX_PER_REQUEST,
    ),
  );
}
