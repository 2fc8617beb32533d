/**
 * Reports offset commits on the source after a promotion. The promotion itself cannot detect a consumer that uses
 * manual partition assignment and commits rarely.
 */

import type { MirrorProblem } from '../../../client/admin/mirror-types.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { matchesAny, nameOf } from '../../backup/job.ts';
import { titleOf } from '../follow/group-scope.ts';
import type { Problems } from '../follow/problems.ts';
import { movedGroups, readSourceCommits, type SourceCommits } from '../follow/source-commits.ts';
import { readSourceTopics } from '../follow/source-topics.ts';
import type { LocalTopic } from '../parts.ts';
import type { Job } from './job.ts';
import { endOfCheck, isMirroredBack } from './late-writes.ts';

export class LateCommits {
  readonly #job: Job;
  #last: SourceCommits | undefined;
  /** Keyed by group ID. */
  readonly #found = new Map<string, MirrorProblem>();

  constructor(job: Job) {
    this.#job = job;
  }

  /** A former source is expected to disappear, so operational errors are ignored and earlier findings are kept. */
  async find(): Promise<Problems> {
    const { store, mirror } = this.#job;
    const promoted = store
      .allTopics()
      .filter(({ state, origin }) => !state && origin?.mirrorId === mirror.id && origin.kind === 'promote')
      .filter(({ name }) => !matchesAny(mirror.exclude, name));
    try {
      if (promoted.length > 0) await this.#look(promoted);
    } catch (error) {
      if (!(error instanceof SluiceError)) throw error;
    }
    return [...this.#found.values()];
  }

  async #look(promoted: readonly LocalTopic[]): Promise<void> {
    const job = this.#job;
    // Rejects if the address now belongs to a different cluster.
    await readSourceTopics(job);
    const { commits, problems } = await readSourceCommits(job, promoted);
    // The baseline must be complete, or a group missing from it would later appear to have committed.
    if (this.#last === undefined && problems.length > 0) return;
    for (const moved of movedGroups(this.#last ?? commits, commits)) {
      if (await isMirroredBack(job, promoted.find(({ name }) => name === moved.topic)!)) continue;
      const message = `the group committed offset ${moved.offset} for ${nameOf(moved)} on the source after the promotion, so it may reprocess records on this cluster`;
      this.#found.set(moved.id, {
        subject: titleOf(moved),
        message,
        remedy: `Stop the group's consumers on the source. ${endOfCheck(job, moved.topic)}`,
      });
    }
    this.#last = new Map([...(this.#last ?? []), ...commits]);
  }
}
