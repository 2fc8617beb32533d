import type { HandledRecord } from '../../../../client/consumer/handled-records.ts';
import { type Offset, partitionName } from '../../../../common/base/units.ts';

export interface WrittenRange {
  readonly first: Offset;
  readonly next: Offset;
}

/**
 * The records that a member wrote but could not commit, because it lost their partition while its output was blocked. They are
 * redelivered when it rejoins. Writing them again would block it again, so it would never get past them.
 */
export class WrittenRanges {
  readonly #ranges = new Map<string, WrittenRange>();

  /** Call when a batch ends, with the offset up to which it is written. */
  add(batch: HandledRecord, next: Offset): void {
    const key = keyOf(batch);
    const earlier = this.#ranges.get(key);
    if (!batch.window.assigned.isLost) {
      if (earlier !== undefined && next >= earlier.next) this.#ranges.delete(key);
    } else if (earlier !== undefined && batch.offset <= earlier.next && earlier.first <= next) {
      this.#ranges.set(key, { first: Math.min(batch.offset, earlier.first), next: Math.max(next, earlier.next) });
    } else this.#ranges.set(key, { first: batch.offset, next });
  }

  of(batch: HandledRecord): WrittenRange | undefined {
    return this.#ranges.get(keyOf(batch));
  }
}

function keyOf({ window: { assigned, position } }: HandledRecord): string {
  return `${partitionName(assigned.topic, assigned.partition)} ${position.topicId}`;
}
