/**
 * Coverage marks let a test prove that it reached a rare branch: see `reaches` in marks.test-support.ts. The idea comes
 * from TigerBeetle's marks.zig.
 */
export type Mark =
  | 'leader resigns during an append'
  | 'voting rights cannot be stored'
  | 'node runs already'
  | 'log is created late'
  | 'log is opened late'
  | 'journal file is freed'
  | 'journal restores batches'
  | 'replica is rebuilt'
  | 'former leader denies a position'
  | 'coordinator has a new address';

/** How many times this thread has hit each mark. */
export const markCounts = new Map<Mark, number>();

/** Call it only on a branch that normal operation does not take. */
export function mark(name: Mark): void {
  markCounts.set(name, (markCounts.get(name) ?? 0) + 1);
}
