/** The value of a job state batch in a queue's log, after its version. See docs/internals/job-ledger.md. */
import { STATE_BATCH } from '../apis/state-batch.ts';
import { array, bool, bytes, type Decoded, int8, int16, int32, int64, message, string, struct } from '../schema.ts';

const OPTIONAL = { nullable: '0+', default: null } as const;

/**
 * Null for the unnamed table. Empty for the group named after the topic, so that a copy of the topic can be renamed.
 */
const group = string('0+', { nullable: '0+' });
const holder = struct('0+', { memberId: string('0+'), principal: string('0+') }, OPTIONAL);

/** The jobs that a group had finished when its table was created or reset. */
const SEED = {
  /** The table has seen no records below this offset. */
  scanFrom: int64('0+'),
  startOffset: int64('0+'),
  /** The seed does not cover records from this offset onward. */
  endOffset: int64('0+'),
  atMs: int64('0+'),
  /** A delayed record has the state of its copy. */
  followsCopies: bool('0+'),
  stateBatches: array('0+', STATE_BATCH),
  /** Jobs that had already been cancelled for all groups, in ascending order. */
  cancelled: array('0+', { firstOffset: int64('0+'), lastOffset: int64('0+') }, { tag: 0 }),
};

const SCHEDULE = {
  name: string('0+'),
  cron: string('0+', OPTIONAL),
  timeZone: string('0+', OPTIONAL),
  everyMs: int64('0+'),
  /** Only occurrences after this time create a job. */
  lastMs: int64('0+'),
  /** A batch of one record. Null removes the schedule. */
  record: bytes('0+', OPTIONAL),
  /** The client that last declared the schedule. Null if it was stored by a release that predates this field. */
  owner: struct('0+', { principal: string('0+'), host: string('0+'), clientId: string('0+') }, { ...OPTIONAL, tag: 0 }),
  skipIfUnfinished: bool('0+', { default: false, tag: 1 }),
  /** The offset of the schedule's latest job, or -1. */
  lastOffset: int64('0+', { default: -1, tag: 2 }),
};

export const TableEvent = { changes: 0, begin: 1, takeUnnamed: 2, reset: 3, forget: 4, catchUp: 5 } as const;

export const jobStateRecord = message('JobFacts', '0', '0+', {
  /** The first part of the latest complete snapshot, or -1. */
  snapshotOffset: int64('0+'),
  tables: array('0+', {
    group,
    event: int8('0+'),
    seed: struct('0+', SEED, OPTIONAL),
    /** The table must have indexed the log up to this offset before this entry applies. */
    indexedTo: int64('0+'),
    /** The member that holds the running jobs in `changes`. */
    holder,
    changes: array('0+', {
      firstOffset: int64('0+'),
      count: int32('0+'),
      state: int8('0+'),
      attempts: int16('0+'),
      losses: int16('0+'),
      timeMs: int64('0+'),
      reason: string('0+', OPTIONAL),
      progress: bytes('0+', OPTIONAL),
      result: bytes('0+', OPTIONAL),
      /** Both accompany `reason`. `earlierReason` is the offset of the record with the previous reason, or 0. */
      stack: string('0+', { ...OPTIONAL, tag: 0 }),
      earlierReason: int64('0+', { default: 0, tag: 1 }),
    }),
  }),
  schedules: array('0+', SCHEDULE),
  snapshotPart: struct(
    '0+',
    {
      /** The offset of the snapshot's first part. The snapshot covers the state before this offset. */
      firstOffset: int64('0+'),
      isLast: bool('0+'),
      retainFrom: int64('0+'),
      /** Each item sets one field. Pages and locks belong to the preceding table. */
      items: array('0+', {
        table: struct(
          '0+',
          {
            group,
            seed: struct('0+', SEED),
            indexedTo: int64('0+'),
            knownTo: int64('0+'),
            isAbandoned: bool('0+', { tag: 0 }),
          },
          OPTIONAL,
        ),
        /** Little-endian. An all-zero column is stored as empty. */
        page: struct('0+', { columns: array('0+', bytes('0+')) }, OPTIONAL),
        lock: struct('0+', { offset: int64('0+'), holder }, OPTIONAL),
        schedule: struct('0+', SCHEDULE, OPTIONAL),
      }),
    },
    OPTIONAL,
  ),
});

export type JobStateRecord = Decoded<typeof jobStateRecord>;
export type TableEntry = JobStateRecord['tables'][number];
export type ChangeEntry = TableEntry['changes'][number];
export type Seed = NonNullable<TableEntry['seed']>;
export type ScheduleEntry = JobStateRecord['schedules'][number];
export type ScheduleOwner = NonNullable<ScheduleEntry['owner']>;
export type SnapshotItem = Partial<NonNullable<JobStateRecord['snapshotPart']>['items'][number]>;
