/** Names the option to add or change when the options of `consume` select no records, whatever the topics contain. */
import { groupOffsets } from '../../../../client/admin/groups.ts';
import type { Cluster } from '../../../../client/cluster/cluster.ts';
import { systemClock } from '../../../../common/base/clock.ts';
import { recoverWith } from '../../../../common/base/errors.ts';
import { type OffsetRange, whyEmptyRange } from '../../input/offset-range.ts';

const AT_END = 'reading starts at the end of the log, where --exit stops';

export function whyEmptySelection(range: OffsetRange | undefined, exit: boolean): string | undefined {
  if (range === undefined)
    return exit ? `${AT_END}; add --from-beginning, or --offset -10 for the latest records` : undefined;
  const atEnd = `${AT_END}; use --from-beginning instead, or an earlier --offset such as -10`;
  return whyEmptyRange(range, systemClock.wallMs(), exit ? atEnd : undefined);
}

/** For a member that stops at the log end. Call it before the member can commit. */
export async function whyEmptyForGroup(
  cluster: Cluster,
  group: string,
  topics: RegExp | readonly string[],
  startsAtEnd: boolean,
): Promise<string | undefined> {
  const offsets = await groupOffsets(cluster, group).catch(recoverWith(undefined));
  const isSubscribed = (topic: string) => (topics instanceof RegExp ? topics.test(topic) : topics.includes(topic));
  if (offsets?.some(({ topic }) => isSubscribed(topic))) {
    return startsAtEnd
      ? undefined
      : 'committed offsets override --from-beginning and --offset; omit --group, or rewind the group with sluice groups reset-offsets';
  }
  if (offsets === undefined || !startsAtEnd) return undefined;
  return `the group had no committed offsets, so ${AT_END}; start a new group with --from-beginning, or rewind this one with sluice groups reset-offsets`;
}
