/**
 * A consumer that assigns its partitions itself, as Flink and Spark do, is no member of its group. Only its commits show that it
 * still runs at the source.
 */

import type { ListedGroup } from '../../../client/admin/groups.ts';
import type { Offset, TopicPartition } from '../../../common/base/units.ts';
import { nameOf } from '../../backup/job.ts';
import type { LocalTopic, MirrorJob } from '../parts.ts';
import { readCommits } from './consumer-groups.ts';
import { groupsOf, isShareGroup, mayHaveMembers, titleOf } from './group-scope.ts';
import { attemptEach, hasCode, isDenied, type Problems } from './problems.ts';

type Position = TopicPartition & { readonly offset: Offset };
/** By group. */
export type SourceCommits = ReadonlyMap<string, readonly Position[]>;

/** Two commits may be those of an operator, or of a command that has ended. */
const CHANGES_OF_A_RHYTHM = 3;
/** Rounds see a commit some seconds late, and checkpoints vary. */
const INTERVAL_MARGIN = 1.5;

/** The groups of this cluster count too, because a source may list only those with members. */
export async function readSourceCommits(
  job: MirrorJob,
  topics: readonly LocalTopic[],
): Promise<{ commits: SourceCommits; problems: Problems }> {
  const scope = { job, topics: new Map(topics.map((topic) => [topic.name, topic])), isLast: false };
  const [source, local] = await Promise.all([groupsOf(job, job.source), groupsOf(job, job.local)]);
  const groups = [...new Map([...local.groups, ...source.groups]).values()].filter((group) => !isShareGroup(group));
  const commits = new Map<string, readonly Position[]>();
  const failures = await attemptEach(job, groups, titleOf, async ({ id }) => {
    try {
      commits.set(id, await readCommits(scope, job.source, id));
    } catch (error) {
      if (source.groups.has(id) || !(isDenied(error) || hasCode(error, 'UNSUPPORTED_VERSION'))) throw error;
    }
    return [];
  });
  return { commits, problems: [...source.problems, ...failures] };
}

/** One position for each group that has committed another offset. Offsets that have expired or were deleted do not count. */
export function movedGroups(before: SourceCommits, after: SourceCommits): (Position & { readonly id: string })[] {
  return [...after].flatMap(([id, positions]) => {
    const former = new Map(before.get(id)?.map((each) => [nameOf(each), each.offset]));
    const moved = positions.find((each) => former.get(nameOf(each)) !== each.offset);
    return moved === undefined ? [] : [{ ...moved, id }];
  });
}

/** Learns from the rounds how often a group without members commits. */
export class CommitRhythm {
  #offsets: string | undefined;
  #changesMs: number[] = [];

  observe(group: ListedGroup, commits: readonly Position[], nowMs: number): void {
    const offsets = commits
      .map((each) => `${nameOf(each)}:${each.offset}`)
      .sort()
      .join();
    // Brokers that list no state still list no protocol for such a group.
    if (mayHaveMembers(group) && group.protocolType !== '') this.#changesMs = [];
    else if (this.#offsets !== undefined && offsets !== this.#offsets)
      this.#changesMs = [...this.#changesMs, nowMs].slice(-CHANGES_OF_A_RHYTHM);
    this.#offsets = offsets;
  }

  /** If the consumer still runs, it commits again by then. */
  get dueMs(): number {
    if (this.#changesMs.length < CHANGES_OF_A_RHYTHM) return -Infinity;
    const intervals = this.#changesMs.slice(1).map((time, at) => time - this.#changesMs[at]!);
    return this.#changesMs.at(-1)! + INTERVAL_MARGIN * Math.max(...intervals);
  }
}
