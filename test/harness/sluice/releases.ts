/** The commit of each release, oldest first. test/released has the data that each of them stored. */
export const RELEASES = [
  '786f72c',
  '78167f8',
  'a6113bd7',
  '2df36557',
  'b27b31ee',
  'ec63572a',
  'ef652a76',
  '27687cb0',
  'e35df83c8',
  'b6e24e7b3',
  '055e6e255',
  'a16edcb4f',
  '3288ea703',
  'c7b9f306a',
] as const;

export type Release = (typeof RELEASES)[number];

/** The only release that may run in one cluster with this version. */
export const PREVIOUS_RELEASE: Release = RELEASES.at(-1)!;

/** Returns `first` and every later release. */
export function releasesSince(first: Release): Release[] {
  return RELEASES.slice(RELEASES.indexOf(first));
}
