/** What has really happened in runs with tiered topics. A step that is drawn may find nothing to do, so effects are counted. */
const NAMES = [
  'begunCopies',
  'finishedCopies',
  'localDeletions',
  'remoteBatches',
  'remoteAbortedBatches',
  'remoteSearches',
  'evictions',
  'startsFromTier',
  'directoryMoves',
  'reassignments',
  'wipedDisks',
  'addedPartitions',
  'startsInTier',
  'retentionChanges',
  'expirations',
  'copyPauses',
  'lateTierings',
  'tieringsOff',
  'recreations',
  'rollingRestarts',
  'interruptedUploads',
  'uncleanElections',
  'outages',
  'operatorMistakes',
] as const;

export type TierCounts = Record<(typeof NAMES)[number], number>;

export function sumOfCounts(all: readonly TierCounts[] = []): TierCounts {
  return Object.fromEntries(NAMES.map((name) => [name, all.reduce((sum, each) => sum + each[name], 0)])) as TierCounts;
}
