/** Merges the dead letters of several partitions into pages. A cursor lists where each partition's remainder ends: `0:17,2:5`. */
import { SluiceError } from '../../../common/base/errors.ts';
import type { Offset, Timestamp } from '../../../common/base/units.ts';

interface Letter {
  readonly offset: bigint;
  readonly timestamp: Timestamp;
}

interface Searched<L extends Letter> {
  readonly partition: number;
  /** By descending offset. */
  readonly letters: readonly L[];
  /** Where the search has stopped, unless it has reached the beginning. */
  readonly unreadEnd: Offset | undefined;
}

/** Keeps the order within each partition even if its timestamps do not ascend, so that one offset describes the remainder. */
export function newestPage<L extends Letter>(partitions: readonly Searched<L>[], limit: number) {
  const stacks = partitions.map((each) => ({ ...each, letters: each.letters.toReversed() }));
  const letters: L[] = [];
  while (letters.length < limit) {
    let newest: L[] | undefined;
    for (const { letters: stack } of stacks) {
      if (stack.length > 0 && (newest === undefined || stack.at(-1)!.timestamp > newest.at(-1)!.timestamp))
        newest = stack;
    }
    if (newest === undefined) break;
    letters.push(newest.pop()!);
  }
  const ends = stacks.flatMap(({ partition, letters: left, unreadEnd }) => {
    const end = left.length > 0 ? left.at(-1)!.offset + 1n : unreadEnd;
    return end === undefined ? [] : `${partition}:${end}`;
  });
  return { letters, cursor: ends.length > 0 ? ends.join() : undefined };
}

export function parseCursor(cursor: string): Map<number, Offset> {
  return new Map(
    cursor.split(',').map((part) => {
      const [, partition, end] = /^(\d{1,9}):(\d{1,15})$/.exec(part) ?? [];
      if (end === undefined) throw new SluiceError('INVALID_ARGUMENT', 'cursor must be the cursor of an earlier page');
      return [Number(partition), Number(end)];
    }),
  );
}
