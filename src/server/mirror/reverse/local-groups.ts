/** Handles the local groups that have consumed the topics being failed back. */

import { describeGroup } from '../../../client/admin/describe-groups.ts';
import { commitGroupOffsets, type GroupOffset, groupOffsets } from '../../../client/admin/groups.ts';
import { allOrThrow } from '../../../client/admin/outcome.ts';
import type { Cluster } from '../../../client/cluster/cluster.ts';
import { sharePartitionsOf } from '../../../client/queue/admin/queue-counts.ts';
import { recoverWith, SluiceError } from '../../../common/base/errors.ts';
import { offsetFields } from '../../../common/base/exact-values.ts';
import { inParallel } from '../../../common/base/scheduling/semaphore.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { MAX_PARALLEL } from '../../backup/job.ts';
import { endOfProgress, exportProgress, importProgress, progressBelow } from '../../backup/parts/share-progress.ts';
import { listAllGroups } from '../../backup/save-settings.ts';
import { isOfClient } from '../follow/consumer-groups.ts';
import { groupsOf, isShareGroup, SESSIONS_EXPIRE } from '../follow/group-scope.ts';
import type { MirrorJob } from '../parts.ts';

/** Maps each topic to one of the groups whose members are currently consuming it. */
export async function activeReaders(job: MirrorJob): Promise<Map<string, string>> {
  const readers = new Map<string, string>();
  const active = (await allGroups(job)).filter(({ state }) => state !== 'Empty');
  await inParallel(active, { limit: MAX_PARALLEL, signal: job.signal }, async ({ id }, signal) => {
    const group = await describeGroup(job.local, id, { signal }).catch(recoverWith(undefined, 'GROUP_ID_NOT_FOUND'));
    for (const { topic } of group?.members.flatMap(({ assignment }) => assignment) ?? []) readers.set(topic, id);
  });
  return readers;
}

/** The groups that have local offsets for one of these topics, but no offsets for it on the source. */
export async function groupsOnlyHere(job: MirrorJob, topics: ReadonlySet<string>): Promise<string[]> {
  if (topics.size === 0) return [];
  const { groups: ofSource } = await groupsOf(job, job.source);
  const found = await inParallel(
    await allGroups(job),
    { limit: MAX_PARALLEL, signal: job.signal },
    async (group, signal) => {
      const topicsAt = async (cluster: Cluster): Promise<string[]> => {
        const reading: Promise<readonly TopicPartition[]> = isShareGroup(group)
          ? sharePartitionsOf(cluster, group.id)
          : groupOffsets(cluster, group.id, { signal });
        const read = await reading.catch(recoverWith([], 'GROUP_ID_NOT_FOUND', 'GROUP_AUTHORIZATION_FAILED'));
        return read.map(({ topic }) => topic).filter((topic) => topics.has(topic));
      };
      const here = await topicsAt(job.local);
      const there = new Set(here.length > 0 && ofSource.has(group.id) ? await topicsAt(job.source) : []);
      return here.every((topic) => there.has(topic)) ? [] : [group.id];
    },
  );
  return found.flat().sort();
}

/** Caps offsets at the truncation point. Higher offsets are reused for different records, which no group may skip. */
export async function rewindGroups(job: MirrorJob, cuts: ReadonlyMap<string, readonly Offset[]>): Promise<void> {
  const { local: cluster, signal } = job;
  const truncationOf = ({ topic, partition }: TopicPartition): Offset =>
    cuts.get(topic)?.[partition] ?? Number.POSITIVE_INFINITY;
  const rewindOffsets = async (id: string): Promise<void> => {
    const all = (await groupOffsets(cluster, id, { signal })).filter(({ topic }) => cuts.has(topic));
    // No record is ever assigned an offset beyond 2^53.
    const isAhead = (each: GroupOffset) => each.offset > truncationOf(each) && each.offset <= Number.MAX_SAFE_INTEGER;
    const ahead = all.filter(isAhead);
    const offsets = ahead.map((each) => ({ ...each, offset: truncationOf(each) }));
    if (offsets.length > 0) allOrThrow(await commitGroupOffsets(cluster, id, offsets, { signal }));
    // Recommit without the client tag, because from now on a client commit marks a group as local. A group with members
    // is already local.
    const others = all
      .filter((each) => !isAhead(each) && isOfClient(each))
      .map((each) => ({ ...each, ...offsetFields(each.offset) }));
    if (others.length > 0)
      await commitGroupOffsets(cluster, id, others, { signal })
        .then(allOrThrow)
        .catch(recoverWith(undefined, 'UNKNOWN_MEMBER_ID'));
  };
  const rewindProgress = async (id: string): Promise<void> => {
    const partitions = (await sharePartitionsOf(cluster, id)).filter(({ topic }) => cuts.has(topic));
    const { progress } = await exportProgress({ cluster, signal }, id, partitions);
    const rewound = progress
      .filter((each) => endOfProgress(each) > truncationOf(each))
      .map((each) => progressBelow(each, truncationOf(each)));
    if (rewound.length > 0) await importProgress({ cluster, signal }, id, rewound);
  };
  await inParallel(await allGroups(job), { limit: MAX_PARALLEL, signal }, async ({ id, type }) => {
    try {
      await (type.toLowerCase() === 'share' ? rewindProgress(id) : rewindOffsets(id));
    } catch (cause) {
      if (!(cause instanceof SluiceError)) throw cause;
      if (cause.code === 'GROUP_ID_NOT_FOUND') return;
      const remedy = `If ${id} has members on this cluster, stop them. ${SESSIONS_EXPIRE}`;
      throw new SluiceError(cause.code, `cannot rewind the offsets of group ${id}: ${cause.message}`, {
        cause,
        remedy,
      });
    }
  });
}

/** Rejects if the list may be incomplete. */
function allGroups({ local: cluster, signal }: MirrorJob) {
  return listAllGroups({ cluster, signal });
}
