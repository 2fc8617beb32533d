/** What `consume` does about the open transactions that hide records from a `read_committed` read. */

import { formatPartitions } from '../../../../client/admin/availability.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import {
  awaitStableEnds,
  isCutShort,
  openTransactionsError,
  type StableEnd,
} from '../../../../client/consumer/fetching/stable-ends.ts';
import type { OffsetRange, ResolvedRange } from '../../input/offset-range.ts';
import { reportError } from '../../output/output.ts';
import type { SourceStatus } from './record-source.ts';

/**
 * Waits for the transactions within ranges that were resolved with `read_uncommitted`, and ends each range before a
 * transaction that stays open.
 */
export async function committedRanges(
  cluster: Cluster,
  wanted: readonly ResolvedRange[],
  spec: OffsetRange,
  waitMs: number | undefined,
): Promise<{ readonly ranges: readonly ResolvedRange[]; readonly cutShort: readonly StableEnd[] }> {
  const filled = wanted.filter(({ from, until, end }) => from < Math.min(until, end));
  const requests = filled.map((each) => ({ ...each, before: Math.min(each.until, each.end) }));
  const ends = await awaitStableEnds(cluster, requests, { waitMs });
  const endOf = new Map(filled.map((each, index) => [each, ends[index]!]));
  const readsToEnd = (spec.until?.at ?? 'end') === 'end';
  const ranges = wanted.map((range) => {
    const end = endOf.get(range);
    return end !== undefined && (readsToEnd || isCutShort(end))
      ? { ...range, until: end.offset, end: end.offset }
      : range;
  });
  return { ranges, cutShort: ends.filter(isCutShort) };
}

/** Sets the exit code. The records before the transaction are still a result. */
export function reportCutShort(ends: readonly StableEnd[]): void {
  reportError(openTransactionsError(ends, 'add --isolation read_uncommitted'));
}

/** For a read without an end, at the moment when it has nothing to print. */
export function describeHiddenRecords(status: SourceStatus): string | undefined {
  const hidden = status.state === 'joining' ? [] : status.lags.filter(({ hasHiddenRecords }) => hasHiddenRecords);
  return hidden.length === 0 ? undefined : `an open transaction hides newer records of ${formatPartitions(hidden)}`;
}
