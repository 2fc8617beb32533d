/** Faults of Sluice that the shop shows today. A part that passes, or fails in another way, fails its test. */

export interface ExpectedFailure {
  readonly why: string;
  readonly actions: readonly string[];
  /** The parts of the check that fail, with their messages. */
  readonly parts: Readonly<Record<string, RegExp>>;
}

const SILENT = { doctor: /^no problems found/ };

export const EXPECTED_FAILURES: readonly ExpectedFailure[] = [
  // Backups and buckets

  // Queues
  {
    why: 'Retention deletes unfinished jobs, unless a delayed job holds it back.',
    actions: ['8 days pass', '40 days pass'],
    parts: { 'queue invoices': /^missing jobs: waiting-\w+$/, ...SILENT },
  },
  {
    why: 'Once the delayed job is delivered, retention deletes the unfinished jobs before it.',
    actions: ['40 days pass'],
    parts: { 'queue emails': /^missing jobs: paused-\w+, waiting-\w+$/ },
  },
  {
    why: 'New jobs get offsets that the group counts as finished.',
    actions: ['the power fails, and takes the end of a queue but not its progress'],
    parts: { 'queue invoices': /^missing jobs: new-\w+$/, ...SILENT },
  },
  {
    why: 'The documented rights do not let a worker set up the topic for dead letters, so it drops failed jobs.',
    actions: ['a worker with the documented rights sets up a queue'],
    parts: { 'queue parcels': /^the queue has no topic for dead letters/, ...SILENT },
  },
];
