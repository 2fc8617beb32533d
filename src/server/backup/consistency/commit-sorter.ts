/**
 * Decides which commits fall after a consistency point. A transaction is included if any of its markers is below the
 * consistency point's end offsets.
 */
import type { Offset, ProducerId } from '../../../common/base/units.ts';
import type { Commit } from './commits.ts';

/** Keyed by partition name. */
export type Ends = ReadonlyMap<string, { readonly offset: Offset }>;
type NamedCommit = Commit & { readonly name: string };

/** The gap assumed to follow a producer's last marker. */
const LAST_GAP_MS = 25;

export class CommitSorter {
  readonly #before: Ends;
  readonly #point: Ends;
  readonly #after: Ends;
  readonly #producers = new Map<ProducerId, { early: NamedCommit[]; late: NamedCommit[] }>();

  /**
   * A transaction with a marker below `before` has all of its markers below `point`. A transaction with a marker below
   * `point` has all of its records below `after`.
   */
  constructor(before: Ends, point: Ends, after: Ends) {
    this.#before = before;
    this.#point = point;
    this.#after = after;
  }

  add(name: string, commit: Commit): void {
    if (isBelow(this.#before, name, commit.offset)) return;
    const { early, late } = this.#producers.getOrInsertComputed(commit.producerId, () => ({ early: [], late: [] }));
    (isBelow(this.#point, name, commit.offset) ? early : late).push({ ...commit, name });
  }

  get hasCommits(): boolean {
    return this.#producers.size > 0;
  }

  /** `undone` holds marker offsets by partition. `isCertain` is false if the decision relied on marker timestamps. */
  sort(): { undone: Map<string, Offset[]>; isCertain: boolean } {
    const undone = new Map<string, Offset[]>();
    let isCertain = true;
    for (const { early, late } of this.#producers.values()) {
      const epoch = early.reduce((most, each) => Math.max(most, each.epoch), -1);
      const rest = late.filter((each) => each.epoch > epoch || (each.epoch === epoch && !each.hasOwnEpoch));
      const unclear = rest.filter(
        ({ name, firstOffset, ...each }) =>
          each.epoch === epoch && isBelow(this.#after, name, firstOffset) && early.some((other) => other.name !== name),
      );
      if (unclear.length > 0) isCertain = false;
      const counted = beforeGap(early, rest, unclear);
      for (const commit of rest) if (!counted.includes(commit)) undone.getOrInsert(commit.name, []).push(commit.offset);
    }
    return { undone, isCertain };
  }
}

/**
 * A transaction's markers are written together, so the first long gap between a producer's markers ends the
 * transaction.
 */
function beforeGap(early: readonly Commit[], late: readonly Commit[], unclear: readonly Commit[]): Commit[] {
  const sorted = late.toSorted((left, right) => left.timestamp - right.timestamp);
  let time = early.reduce((most, each) => Math.max(most, each.timestamp), 0);
  const gaps: number[] = [];
  for (const commit of [...sorted, undefined]) {
    gaps.push(commit === undefined ? LAST_GAP_MS : Math.max(0, commit.timestamp - time));
    if (commit === undefined || !unclear.includes(commit)) break;
    time = Math.max(time, commit.timestamp);
  }
  const longest = Math.max(...gaps);
  return sorted.slice(
    0,
    gaps.findIndex((gap) => gap >= Math.min(longest, Math.max(longest / 2, LAST_GAP_MS))),
  );
}

function isBelow(ends: Ends, name: string, offset: Offset): boolean {
  return offset < (ends.get(name)?.offset ?? 0);
}
