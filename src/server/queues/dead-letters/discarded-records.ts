/** Reports the groups that discard failed records, because they cannot have a default dead-letter topic. */
import type { Clock } from '../../../common/base/clock.ts';
import { BoundedMap } from '../../../common/base/collections/bounded-map.ts';
import type { Problem, ProblemKind } from '../../system/problem.ts';

const DISCARDED: ProblemKind = {
  check: 'dead-letters-discarded',
  severity: 'warning',
  summary: 'Share groups discard records that reach the delivery limit',
  remedy:
    "Fix the reported cause. To discard such records on purpose, set the group's errors.deadletterqueue.topic.name to the empty value.",
  hasRemedyInMessage: true,
};

const MAX_GROUPS = 1000;
/** The cause may never be fixed, as when the group is no longer used. */
const MAX_AGE_MS = 86_400_000;

export interface Discard {
  readonly message: string;
  readonly isFixed: () => boolean;
}

export class DiscardedRecords {
  readonly #clock: Clock;
  readonly #byGroup = new BoundedMap<string, Discard & { readonly atMs: number }>(MAX_GROUPS);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(groupId: string, discard: Discard): void {
    this.#byGroup.set(groupId, { ...discard, atMs: this.#clock.monotonicMs() });
  }

  *problems(): Iterable<Problem> {
    for (const [group, { message, isFixed, atMs }] of this.#byGroup) {
      if (this.#clock.monotonicMs() - atMs > MAX_AGE_MS || isFixed()) this.#byGroup.delete(group);
      else yield { kind: DISCARDED, subject: `group ${group}`, failure: { message }, fields: { group } };
    }
  }
}
