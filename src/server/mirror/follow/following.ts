/** Synchronizes everything other than records with the source: topics, configs, groups, schemas and ACLs. */

import type { MirrorCalls, MirrorPlan } from '../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { nameOf } from '../../backup/job.ts';
import type { MirrorJob } from '../parts.ts';
import { followAcls } from './acls.ts';
import { groupObstacles } from './compare-groups.ts';
import { type GroupScope, groupScope } from './group-scope.ts';
import { GroupSyncer } from './groups.ts';
import { rejectionsOfGroupsAhead } from './groups-ahead.ts';
import { followStarts, followsStart } from './log-starts.ts';
import { Planner } from './plan.ts';
import { attempt, type Problems } from './problems.ts';
import { followSchemas, type OpenRegistry, releaseSchemas } from './schemas.ts';
import { followedTopics, partitionDifference, readSourceTopics, type SourceTopics } from './source-topics.ts';
import { followConfigs } from './topic-configs.ts';
import { followTopics } from './topics.ts';
import { Verification } from './verify.ts';

interface Dependencies {
  readonly openRegistry: OpenRegistry;
  /** A topic with no more replicas than this in the source gets this cluster's default replication factor. */
  readonly minReplicas: () => number;
}

interface Rounds {
  /** Changes if another coordinator has written a revision in the meantime. */
  readonly term: string;
  readonly revision: number;
  readonly groups: GroupSyncer;
  settingsDueMs: number;
  settingsProblems: Problems;
}

const SETTINGS_INTERVAL_MS = 30_000;

/**
 * Runs the sync rounds for all of a coordinator's mirrors, and keeps the in-memory state that carries over between
 * rounds.
 */
export class Following {
  readonly #dependencies: Dependencies;
  readonly #rounds = new Map<string, Rounds>();
  /** The notes of the mirror that finished last. They are kept because a failover cannot query the source. */
  #finalNotes: { readonly id: string; readonly notes: Problems } | undefined;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  plan(job: MirrorJob): Promise<MirrorPlan> {
    return new Planner(job).plan(this.#dependencies.openRegistry, this.#dependencies.minReplicas());
  }

  /** Runs one sync round. Rejects if the source is unreachable or is a different cluster. */
  follow(job: MirrorJob): Promise<Problems> {
    return job.oneRound.run(() => this.#round(job));
  }

  async #round(job: MirrorJob): Promise<Problems> {
    if (job.mirror.isFinished) return [];
    const rounds = this.#roundsOf(job);
    const source = await readSourceTopics(job);
    const ofTopics = await attempt(job, 'topics', () => followTopics(job, source, this.#dependencies.minReplicas()));
    const followed = followedTopics(job, source);
    const reports = followed.some((topic) => followsStart(job, topic)) ? await job.reports() : [];
    const scope = await groupScope(job, followed);
    const ofGroups = await attempt(job, 'groups', () => rounds.groups.sync(scope));
    if (job.clock.monotonicMs() >= rounds.settingsDueMs) {
      rounds.settingsProblems = await this.#followSettings(scope);
      rounds.settingsDueMs = job.clock.monotonicMs() + SETTINGS_INTERVAL_MS;
    }
    const ofStarts = await attempt(job, 'deleted records', () => followStarts(job, followed, reports));
    return [...ofTopics, ...ofGroups, ...ofStarts, ...rounds.settingsProblems];
  }

  /**
   * Finds groups that would skip or reprocess records if these topics were promoted now, and mismatched partition
   * counts.
   */
  async obstacles(job: MirrorJob, names: readonly string[], migratedGroups: readonly string[]): Promise<Problems> {
    const source = await readSourceTopics(job);
    const scope = await scopeOf(job, source, names, false);
    const ofTopics = [...scope.topics.values()].flatMap((topic) => partitionDifference(topic, source));
    const ofGroups = await attempt(job, 'groups', async () => [
      ...(await groupObstacles(scope)),
      ...(await rejectionsOfGroupsAhead(scope, migratedGroups)),
    ]);
    return [...ofTopics, ...ofGroups];
  }

  /** The groups that were ahead of the source in the last round. */
  notesOf({ name, id }: MirrorJob['mirror']): Problems {
    const rounds = this.#rounds.get(name);
    if (rounds?.term.startsWith(`${id} `)) return rounds.groups.notes;
    return this.#finalNotes?.id === id ? this.#finalNotes.notes : [];
  }

  /**
   * The monotonic time by which a consumer with manual partition assignment will commit again, if it is still running
   * on the source.
   */
  nextCommitDueMs({ mirror }: MirrorJob, group: string): number {
    return this.#rounds.get(mirror.name)?.groups.nextCommitDueMs(group) ?? -Infinity;
  }

  /** Runs the final round, which skips nothing and reads back what it wrote. Any problem rejects the promotion. */
  finish(job: MirrorJob, names: readonly string[]): Promise<Problems> {
    return job.oneRound.run(() => this.#lastRound(job, names));
  }

  async #lastRound(job: MirrorJob, names: readonly string[]): Promise<Problems> {
    const scope = await scopeOf(job, await readSourceTopics(job), names, true);
    const incomplete = names.flatMap((name) => whyIncomplete(scope, name));
    if (incomplete.length > 0) return incomplete;
    const ofSettings = await this.#followSettings(scope);
    return [...ofSettings, ...(await attempt(job, 'groups', () => this.#roundsOf(job).groups.sync(scope)))];
  }

  /**
   * Makes the registry writable again before the last topics become writable. Idempotent, and does not need the source.
   */
  release(job: MirrorJob): Promise<void> {
    this.#finalNotes = { id: job.mirror.id, notes: this.notesOf(job.mirror) };
    this.#rounds.delete(job.mirror.name);
    return releaseSchemas(job, this.#dependencies.openRegistry);
  }

  verify(job: MirrorJob, request: MirrorCalls['verify'][0]): Promise<MirrorCalls['verify'][1]> {
    return new Verification(job, request).run(this.#dependencies.openRegistry);
  }

  async #followSettings({ job, topics, isLast }: GroupScope): Promise<Problems> {
    return [
      ...(await attempt(job, 'configs', () => followConfigs(job, [...topics.values()]))),
      ...(await attempt(job, 'ACLs', () => followAcls(job))),
      ...(await attempt(job, 'schemas', () => followSchemas(job, this.#dependencies.openRegistry, isLast))),
    ];
  }

  #roundsOf(job: MirrorJob): Rounds {
    job.signal.throwIfAborted();
    const { name, id, revision, writerSince } = job.mirror;
    const term = `${id} ${writerSince}`;
    const former = this.#rounds.get(name);
    if (former?.term === term && former.revision === revision) return former;
    const groups = former?.term === term ? former.groups : new GroupSyncer(job);
    const rounds = { term, revision, groups, settingsDueMs: -Infinity, settingsProblems: [] };
    this.#rounds.set(name, rounds);
    return rounds;
  }
}

function scopeOf(job: MirrorJob, source: SourceTopics, names: readonly string[], isLast: boolean): Promise<GroupScope> {
  const wanted = new Set(names);
  return groupScope(
    job,
    followedTopics(job, source).filter(({ name }) => wanted.has(name)),
    isLast,
  );
}

/** Throws during a leader change, so that the step is retried. */
function whyIncomplete({ job, topics, ends }: GroupScope, topic: string): Problems {
  const count = topics.get(topic)?.partitions;
  if (count === undefined)
    return [
      {
        subject: topic,
        message: 'the topic was deleted or recreated on the source, or is no longer visible to the mirror',
        remedy: `To keep the mirrored records, run: sluice mirrors failover ${job.mirror.name} --topic ${topic}`,
      },
    ];
  for (let partition = 0; partition < count; partition++) {
    const key = nameOf({ topic, partition });
    if (!ends.has(key))
      throw new SluiceError('LEADER_NOT_AVAILABLE', `no leader has reported the end offset of ${key}`, {
        retriable: true,
      });
  }
  return [];
}
