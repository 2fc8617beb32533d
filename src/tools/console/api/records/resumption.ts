/** Where a live view resumes after a stop or a lost connection. Performs no I/O. */
import type { Offset, Timestamp } from '../../../../common/base/units.ts';
import { formatStart, MAX_PINNED_PARTITIONS, type SearchStart } from './search-start.ts';

type Positions = ReadonlyMap<number, Offset>;

export class Resumption {
  readonly #earlier: Positions;
  readonly #initial: Positions;
  /** Whether a partition without a position has been added since the view began, so that all its records are new. */
  readonly #areOthersNew: boolean;
  /** A partition without a position resumes at this time. */
  readonly #since: Timestamp;

  /** `resumed` is the start of this request, unless it is the view's first. */
  constructor(resumed: SearchStart | undefined, initial: Positions, unavailable: readonly number[], now: Timestamp) {
    this.#earlier = resumed?.continued ?? new Map();
    this.#initial = new Map(initial);
    this.#areOthersNew = resumed?.base.at === 'oldest' || unavailable.every((each) => this.#earlier.has(each));
    this.#since = resumed?.base.at === 'time' ? resumed.base.time : now;
  }

  formatStart(positions: Positions): string {
    const all = [...new Map([...this.#earlier, ...positions])];
    if (this.#areOthersNew && all.length <= MAX_PINNED_PARTITIONS)
      return formatStart({ base: { at: 'oldest' }, continued: new Map(all) });
    const hasAdvanced = ([partition, offset]: [number, Offset]): number =>
      Number(this.#earlier.has(partition) || offset !== this.#initial.get(partition));
    const pinned = all.sort((a, b) => hasAdvanced(b) - hasAdvanced(a)).slice(0, MAX_PINNED_PARTITIONS);
    return formatStart({ base: { at: 'time', time: this.#since }, continued: new Map(pinned) });
  }
}
