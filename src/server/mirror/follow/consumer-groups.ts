/** Mirrors the committed offsets of one consumer group. */

import {
  allGroupOffsets,
  commitGroupOffsets,
  deleteGroupOffsets,
  type ListedGroup,
} from '../../../client/admin/groups.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { type Committed, exactOffsetOf, offsetFields } from '../../../common/base/exact-values.ts';
import type { TopicPartition } from '../../../common/base/units.ts';
import { nameOf } from '../../backup/job.ts';
import { type GroupScope, mayHaveMembers, type SyncResult } from './group-scope.ts';
import type { WrittenPositions } from './written-positions.ts';

/**
 * A mirrored group has no local members, so an unchanged offset would expire unless recommitted, possibly while the
 * source is down.
 */
const RENEW_MS = 3_600_000;

export interface Commit extends TopicPartition, Committed {
  readonly leaderEpoch: number;
  readonly metadata: string;
}

export async function readCommits(
  { job, topics, isLast }: Omit<GroupScope, 'ends'>,
  cluster: Cluster,
  id: string,
): Promise<Commit[]> {
  const settings = { signal: job.signal, requireStable: isLast };
  const all = await allGroupOffsets(cluster, id, settings).catch(recoverWith([], 'GROUP_ID_NOT_FOUND'));
  return all
    .filter(({ topic, offset }) => offset >= 0 && topics.has(topic))
    .map((each) => ({ ...each, ...offsetFields(each.offset) }));
}

/**
 * Caps offsets at the local log end. After a failover, new records are assigned offsets from there, and a group must
 * not skip them.
 */
export function capped(commits: readonly Commit[], ends: GroupScope['ends']): Commit[] {
  return commits.flatMap((each) => {
    const end = ends.get(nameOf(each));
    if (end === undefined) return [];
    // An offset beyond 2^53 is out of range on both clusters, so it is left as is.
    return [
      { ...each, offset: each.exactOffset === undefined ? Math.min(each.offset, end) : each.offset, leaderEpoch: -1 },
    ];
  });
}

interface GroupSync {
  /** The offsets committed on the source. */
  readonly commits: readonly Commit[];
  readonly written: WrittenPositions<Commit>;
  readonly own: ListedGroup | undefined;
}

export async function syncCommits(
  scope: GroupScope,
  id: string,
  { commits, written, own }: GroupSync,
): Promise<SyncResult> {
  const { job, ends, isLast } = scope;
  const { local, signal } = job;
  const wanted = capped(commits, ends);
  if (wanted.length === 0 && own === undefined) return 'copied';
  // A group that exists only on this cluster needs no entry in the list of local groups.
  const ifUsedHere = wanted.length === 0 ? 'copied' : 'local';
  if (mayHaveMembers(own)) return ifUsedHere;
  const present = await readCommits(scope, local, id);
  if (present.some(isOfClient) || written.hasMoved(present, commits, ({ offset }) => offset)) return ifUsedHere;
  const kept = new Set(commits.map(nameOf));
  const deleted = mirroredAmong(scope, present, written).filter((each) => !kept.has(nameOf(each)));
  if (deleted.length > 0) allOrThrow(await deleteGroupOffsets(local, id, deleted, { signal }));
  // The final round recommits everything, so that no offset expires right after the promotion.
  const now = job.clock.wallMs();
  const isRenewed = isLast || Math.abs(now - written.renewedAt) >= RENEW_MS;
  const changed = isRenewed ? wanted : lacking(wanted, present);
  await written.replace(wanted, signal, async () => {
    if (changed.length > 0) allOrThrow(await commitGroupOffsets(local, id, changed, { signal }));
  });
  if (isRenewed) written.renewedAt = now;
  if (isLast) await confirm(scope, id);
  return 'copied';
}

/**
 * Whether a client made the commit. The mirror commits leader epoch -1, and brokers store a different value for every
 * client commit.
 */
export function isOfClient({ leaderEpoch }: Pick<Commit, 'leaderEpoch'>): boolean {
  return leaderEpoch !== -1;
}

/**
 * The local commits that were mirrored from the source. A failback starts out with other commits, which the source may
 * never have had.
 */
export function mirroredAmong(
  { job, ends }: GroupScope,
  present: readonly Commit[],
  written: WrittenPositions<Commit> | undefined,
): Commit[] {
  if (present.some(isOfClient)) return [];
  return present.filter((each) => ends.has(nameOf(each)) && (!job.mirror.reverse || written?.hasMirrored(each)));
}

/**
 * Rereads the source as well, because consumers with manual partition assignment commit without being group members.
 */
async function confirm(scope: GroupScope, id: string): Promise<void> {
  const wanted = capped(await readCommits(scope, scope.job.source, id), scope.ends);
  const [other] = lacking(wanted, await readCommits(scope, scope.job.local, id));
  if (other === undefined) return;
  throw new SluiceError('POLICY_VIOLATION', `the group's offset for ${nameOf(other)} is still changing`, {
    remedy: "Stop the group's consumers, and retry the promotion.",
  });
}

function lacking(wanted: readonly Commit[], present: readonly Commit[]): Commit[] {
  const byKey = new Map(present.map((each) => [nameOf(each), each]));
  return wanted.filter((each) => {
    const own = byKey.get(nameOf(each));
    return (
      own === undefined ||
      exactOffsetOf(own) !== exactOffsetOf(each) ||
      own.metadata !== each.metadata ||
      isOfClient(own)
    );
  });
}
