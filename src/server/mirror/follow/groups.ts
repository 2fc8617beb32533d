/** Mirrors each group's offsets until consumers on this cluster start using the group. */
import type { ListedGroup } from '../../../client/admin/groups.ts';
import { isQueue } from '../../../common/config-names/queues.ts';
import type { ShareProgress } from '../../../common/protocol/apis/sluice-export-progress.ts';
import { topicConfigsOf } from '../../metadata/image.ts';
import type { MirrorJob } from '../parts.ts';
import { positionsOf, whyBehind } from './compare-groups.ts';
import { type Commit, mirroredAmong, readCommits, syncCommits } from './consumer-groups.ts';
import {
  type GroupScope,
  groupsOf,
  isLocal,
  isShareGroup,
  mayHaveMembers,
  type SyncResult,
  titleOf,
} from './group-scope.ts';
import { noteIfAhead, readPositions } from './groups-ahead.ts';
import { attemptEach, hasCode, hashOf, isDenied, type Problems } from './problems.ts';
import { followDeletedProgress, readProgress, syncGroupConfigs, syncProgress } from './share-groups.ts';
import { CommitRhythm } from './source-commits.ts';
import { WrittenPositions } from './written-positions.ts';

interface Written {
  readonly commits: WrittenPositions<Commit>;
  readonly progress: WrittenPositions<ShareProgress>;
  readonly rhythm: CommitRhythm;
}

/** Holds one mirror's group sync state, until another coordinator takes over. */
export class GroupSyncer {
  readonly #written = new Map<string, Written>();
  /**
   * Whether each group is local, keyed by hash, for changes not yet in the metadata. They are persisted before any
   * group is synchronized.
   */
  readonly #unstored = new Map<string, boolean>();
  #notes: Problems = [];
  readonly #mayRewind: (topic: string) => boolean;

  constructor({ mirror, store }: MirrorJob) {
    const followed = store
      .topicsOf(mirror)
      .filter(({ state }) => state?.phase !== 'saving' && state?.phase !== 'cutting');
    const inherited = new Set(followed.map(({ name }) => name));
    // A failback starts with the offsets from before the cutover, so the source may rewind them.
    this.#mayRewind = (topic) => mirror.reverse && !inherited.has(topic);
  }

  async sync(scope: GroupScope): Promise<Problems> {
    const { job, topics, isLast } = scope;
    if (topics.size === 0) {
      this.#notes = [];
      return [];
    }
    await this.#storeLocalGroups(job);
    const [source, local] = await Promise.all([groupsOf(job, job.source), groupsOf(job, job.local)]);
    const all = new Map([...local.groups, ...source.groups]);
    for (const id of this.#written.keys()) if (!all.has(id)) this.#written.delete(id);
    const notes: Problems[] = [];
    const watch = async (own: ListedGroup | undefined): Promise<void> => {
      // Skip the final round: a partial promotion reads only the commits for its own topics.
      if (own === undefined || isLast) return;
      notes.push(noteIfAhead(scope, own, await readPositions(scope, own)));
    };
    // A queue's share group is named after the queue, and has configs even before its first worker starts.
    const configured = new Set([...topics.keys()].filter((name) => isQueue(topicConfigsOf(job.image(), name))));
    const ofGroups = await attemptEach(job, [...all.values()], titleOf, async (group) => {
      const own = local.groups.get(group.id);
      try {
        if (isLocal(job, group.id)) await watch(own);
        // ListGroups silently omits a group whose coordinator is changing, so the source is also queried for unlisted
        // groups that were mirrored.
        if (!isLast && !source.groups.has(group.id) && !(await this.#hasMirroredCommits(scope, group))) return [];
        if (isLocal(job, group.id)) {
          const isDeleted = own === undefined && (await positionsOf(scope, job.local, group)).length === 0;
          if (!isDeleted) return await whyBehind(scope, group);
          this.#unstored.set(hashOf(group.id), false);
        }
        if ((await this.#syncGroup(scope, group, own, configured)) === 'local') {
          this.#unstored.set(hashOf(group.id), true);
          job.logger.info('Stopped mirroring offsets for a group that is in use on this cluster', { group: group.id });
          await watch(own);
        }
      } catch (error) {
        if (source.groups.has(group.id) || !(isDenied(error) || hasCode(error, 'UNSUPPORTED_VERSION'))) throw error;
      }
      return [];
    });
    if (!isLast) this.#notes = notes.flat();
    await this.#storeLocalGroups(job);
    const ofConfigs = await attemptEach(
      job,
      [...configured],
      (id) => titleOf({ id }),
      (id) => syncGroupConfigs(scope, id, isLocal(job, id)),
    );
    return [...source.problems, ...local.problems, ...ofGroups, ...ofConfigs];
  }

  /** The groups that were ahead of the source in the last round. */
  get notes(): Problems {
    return this.#notes;
  }

  nextCommitDueMs(id: string): number {
    return this.#written.get(id)?.rhythm.dueMs ?? -Infinity;
  }

  async #hasMirroredCommits(scope: GroupScope, group: ListedGroup): Promise<boolean> {
    if (mayHaveMembers(group) || isLocal(scope.job, group.id)) return false;
    const written = this.#written.get(group.id);
    if (isShareGroup(group)) return written !== undefined;
    return mirroredAmong(scope, await readCommits(scope, scope.job.local, group.id), written?.commits).length > 0;
  }

  /** If the group is a share group that consumes these topics, also adds it to `configured`. */
  async #syncGroup(
    scope: GroupScope,
    group: ListedGroup,
    own: ListedGroup | undefined,
    configured: Set<string>,
  ): Promise<SyncResult> {
    const { id } = group;
    const written = this.#written.getOrInsertComputed(id, () => ({
      commits: new WrittenPositions<Commit>(this.#mayRewind),
      progress: new WrittenPositions<ShareProgress>(this.#mayRewind),
      rhythm: new CommitRhythm(),
    }));
    try {
      if (!isShareGroup(group)) {
        const commits = await readCommits(scope, scope.job.source, id);
        // Skip the final round: a partial promotion reads only the commits for its own topics.
        if (!scope.isLast) written.rhythm.observe(group, commits, scope.job.clock.monotonicMs());
        return await syncCommits(scope, id, { commits, written: written.commits, own });
      }
      const { progress } = await readProgress(scope, scope.job.source, id);
      const hasMembers = mayHaveMembers(own);
      if (own !== undefined && !hasMembers) await followDeletedProgress(scope, id, progress, written.progress);
      if (progress.length === 0) return 'copied';
      configured.add(id);
      return hasMembers ? 'local' : await syncProgress(scope, id, progress, written.progress);
    } catch (error) {
      // A member has joined since the groups were listed.
      if (hasCode(error, 'UNKNOWN_MEMBER_ID', 'NON_EMPTY_GROUP')) return 'local';
      throw error;
    }
  }

  async #storeLocalGroups({ store, mirror }: MirrorJob): Promise<void> {
    if (this.#unstored.size === 0) return;
    const hashes = [...store.list(mirror, 'local-groups'), ...this.#unstored.keys()];
    await store.setList(mirror, 'local-groups', new Set(hashes.filter((hash) => this.#unstored.get(hash) !== false)));
    this.#unstored.clear();
  }
}
