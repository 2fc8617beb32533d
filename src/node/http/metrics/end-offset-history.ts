/**
 * Remembers when the ends of partitions were at which offsets. A record is about as old as the time since the end of its
 * partition passed it.
 */
import type { Offset, Timestamp } from '../../../base/units.ts';

interface Observation {
  readonly endOffset: Offset;
  /** When the end was first seen at or after `endOffset`. */
  readonly atMs: Timestamp;
}

const MAX_OBSERVATIONS = 120;

export class EndOffsetHistory {
  readonly #observations = new Map<string, Observation[]>();

  record(topic: string, partition: number, endOffset: Offset, nowMs: Timestamp): void {
    const key = `${topic}-${partition}`;
    const known = this.#observations.get(key);
    if (known === undefined || endOffset < known.at(-1)!.endOffset) {
      this.#observations.set(key, [{ endOffset, atMs: nowMs }]);
      return;
    }
    if (endOffset === known.at(-1)!.endOffset) return;
    known.push({ endOffset, atMs: nowMs });
    if (known.length > MAX_OBSERVATIONS) known.splice(leastUseful(known), 1);
  }

  forgetDeletedTopics(exists: (topic: string) => boolean): void {
    for (const key of this.#observations.keys()) {
      if (!exists(key.slice(0, key.lastIndexOf('-')))) this.#observations.delete(key);
    }
  }

  /** Undefined if the end is unknown. */
  recordsAfter(topic: string, partition: number, offset: Offset): number | undefined {
    const last = this.#observations.get(`${topic}-${partition}`)?.at(-1);
    return last === undefined ? undefined : Math.max(0, last.endOffset - offset);
  }

  /**
   * The age of the record at `offset` in seconds; 0 if there is none. A lower bound if the record predates the first
   * observation.
   */
  ageOf(topic: string, partition: number, offset: Offset, nowMs: Timestamp): number | undefined {
    const known = this.#observations.get(`${topic}-${partition}`);
    if (known === undefined) return undefined;
    const passed = known.find(({ endOffset }) => endOffset > offset);
    return passed === undefined ? 0 : Math.max(0, (nowMs - passed.atMs) / 1000);
  }
}

/** The index of the observation without which the ages change least, in relation to how old they are. */
function leastUseful(observations: readonly Observation[]): number {
  const nowMs = observations.at(-1)!.atMs;
  const errorWithout = (index: number): number => {
    const [before, at, after] = observations.slice(index - 1, index + 2) as [Observation, Observation, Observation];
    return (after.atMs - before.atMs) / (nowMs - at.atMs);
  };
  let least = 1;
  for (let index = 2; index < observations.length - 1; index++) {
    if (errorWithout(index) < errorWithout(least)) least = index;
  }
  return least;
}
