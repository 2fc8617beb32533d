/** Distinguishes the group offsets that the mirror wrote from those committed by consumers on this cluster. */

import { SluiceError } from '../../../common/base/errors.ts';
import type { Timestamp, TopicPartition } from '../../../common/base/units.ts';
import { nameOf } from '../../backup/job.ts';

/** How many failed writes to remember. A write that failed may still take effect. */
const MAX_UNCONFIRMED = 8;

export class WrittenPositions<Position extends TopicPartition> {
  /** When all positions were last written, including unchanged ones. */
  renewedAt: Timestamp = 0;
  readonly #mayRewind: (topic: string) => boolean;
  /** The positions that each partition can have if only the mirror has written since the last round. */
  readonly #expected = new Map<string, readonly Position[]>();
  /** Positions of unknown origin that are ahead of the source. */
  readonly #held = new Set<string>();
  readonly #mirrored = new Set<string>();

  /**
   * `mayRewind` returns true for topics where the source is authoritative, whatever the group's initial local offsets
   * are.
   */
  constructor(mayRewind: (topic: string) => boolean) {
    this.#mayRewind = mayRewind;
  }

  /**
   * Whether something other than the mirror has moved the group. Throws if the group is ahead of the source for an
   * unknown reason: a local consumer may have advanced it, or it may have been rewound on the source. A wrong guess
   * would reprocess or skip records.
   */
  hasMoved(present: readonly Position[], source: readonly Position[], progressOf: (each: Position) => number): boolean {
    const wanted = new Map(source.map((each) => [nameOf(each), progressOf(each)]));
    let ahead: string | undefined;
    for (const each of present) {
      const [key, progress] = [nameOf(each), progressOf(each)];
      const [expected, goal] = [this.#expected.get(key), wanted.get(key)];
      if (progress !== goal && expected?.every((one) => progressOf(one) !== progress)) return true;
      if (expected === undefined) this.#expected.set(key, [each]);
      if (expected === undefined && !this.#mayRewind(each.topic)) this.#held.add(key);
      if (goal === undefined) continue;
      if (progress <= goal) this.#held.delete(key);
      if (this.#held.has(key)) ahead = `${key} (${progress} here, ${goal} on the source)`;
    }
    if (ahead === undefined) return false;
    throw new SluiceError('POLICY_VIOLATION', `the group is ahead on this cluster for ${ahead}`, {
      remedy:
        'If the source is correct, delete the group on this cluster. Otherwise, set the same offsets on the source.',
    });
  }

  hasMirrored(partition: TopicPartition): boolean {
    return this.#mirrored.has(nameOf(partition));
  }

  /** Records `positions` as the group's positions. `write` performs the actual update. */
  async replace(positions: readonly Position[], signal: AbortSignal, write: () => Promise<void>): Promise<void> {
    signal.throwIfAborted();
    for (const each of positions) {
      const [first = each, ...later] = this.#expected.get(nameOf(each)) ?? [];
      this.#expected.set(nameOf(each), [first, ...[...later, each].slice(-MAX_UNCONFIRMED)]);
      this.#held.delete(nameOf(each));
      this.#mirrored.add(nameOf(each));
    }
    await write();
    // The next revision's round may already have read the old positions.
    signal.throwIfAborted();
    for (const each of positions) this.#expected.set(nameOf(each), [each]);
  }
}
