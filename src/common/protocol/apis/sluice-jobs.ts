/** A Sluice-specific API for a partition's jobs and schedules. See docs/internals/job-ledger.md. */
import {
  api,
  array,
  bool,
  bytes,
  type Decoded,
  type DecodedFields,
  int8,
  int16,
  int32,
  int64,
  message,
  string,
  struct,
} from '../schema.ts';

/**
 * Job tables store only the first six states. Responses show `archiving` as `dead`. A waiting job that is not yet due
 * is shown as `retrying` if it has been attempted, and as `delayed` otherwise.
 */
export const JobState = {
  waiting: 0,
  running: 1,
  archiving: 2,
  done: 3,
  dead: 4,
  cancelled: 5,
  delayed: 6,
  retrying: 7,
} as const;
export type JobState = (typeof JobState)[keyof typeof JobState];

export const JobAction = {
  /** Returns the known jobs among `ids` in `jobs`, each under the ID that was requested. */
  get: 0,
  /** Returns up to `limit` jobs in `state`, starting at `offset`. The response's `offset` is the next page, or -1. */
  list: 1,
  /**
   * Like `get`, but omits records and waits until one of `ids` is finished or unknown, or another request arrives on
   * the connection.
   */
  wait: 2,
  schedules: 3,
  /** `count` is the number of `ids` that were cancelled. For `waitMs`, a worker may still start one of them. */
  cancel: 4,
  /** `count` is 1 if the schedule has `skipIfUnfinished`. */
  schedule: 5,
  /** `ids` are names of schedules, and `count` is the number that were removed. */
  unschedule: 6,
  /** This action and the next three are used only by brokers. */
  summary: 7,
  reset: 8,
  forget: 9,
  /** A negative `limit` returns permits that were granted `maxWaitMs` ago. */
  permits: 10,
  /** For a restore: rewinds the group to the state it had when the log ended at `offset`. */
  rewind: 11,
  /** `counts` has the number of jobs in each `JobState`. */
  counts: 12,
  /**
   * Reruns a dead job, or runs one that is not yet due. Applies to the first of `ids`, provided that the job is still
   * at `offset`. On success, `count` is 1.
   */
  retry: 13,
} as const;
export type JobAction = (typeof JobAction)[keyof typeof JobAction];

const NULLABLE = { nullable: '0+', default: null } as const;

const SCHEDULE = {
  name: string('0+'),
  cron: string('0+', NULLABLE),
  timeZone: string('0+', NULLABLE),
  /** 0 with `cron`. */
  everyMs: int64('0+', { default: 0 }),
  skipIfUnfinished: bool('0+', { default: false, tag: 1 }),
};

const request = message('SluiceJobsRequest', '0', '0+', {
  topic: string('0+'),
  partition: int32('0+'),
  groupId: string('0+'),
  action: int8('0+'),
  /** An ID such as `0-17` identifies a job by its position. */
  ids: array('0+', string('0+')),
  state: int8('0+', { default: 0 }),
  offset: int64('0+', { default: 0 }),
  limit: int32('0+', { default: 0 }),
  maxWaitMs: int32('0+', { default: 0 }),
  /** `record` is a single-record batch. */
  schedule: struct('0+', { ...SCHEDULE, record: bytes('0+') }, NULLABLE),
});

const JOB = {
  id: string('0+', NULLABLE),
  offset: int64('0+'),
  state: int8('0+'),
  /** The number of attempts that have started. */
  attempts: int16('0+'),
  priority: int8('0+'),
  /** When the job is due (0 for immediately), or when it started or finished. */
  timeMs: int64('0+'),
  reason: string('0+', NULLABLE),
  progress: bytes('0+', NULLABLE),
  /** Null if the handler returned nothing, and empty if its result was not stored. */
  result: bytes('0+', NULLABLE),
  /** A single-record batch, or null if the record has been deleted. */
  record: bytes('0+', NULLABLE),
  /** Oldest first. `list` returns only the latest failure. */
  failures: array('0+', { attempt: int16('0+'), reason: string('0+'), stack: string('0+', NULLABLE) }, { tag: 0 }),
};

const response = message('SluiceJobsResponse', '0', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', NULLABLE),
  jobs: array('0+', JOB),
  schedules: array('0+', {
    ...SCHEDULE,
    nextMs: int64('0+'),
    /** Why the schedule is not creating jobs, if its user's permissions or quota are the cause. */
    problem: string('0+', { ...NULLABLE, tag: 0 }),
    /** A checksum that changes with the job's value or headers. 0 from a broker that does not report it. */
    jobCrc: int64('0+', { default: 0, tag: 2 }),
  }),
  offset: int64('0+', { default: -1 }),
  count: int64('0+', { default: 0 }),
  waitMs: int32('0+', { default: 0 }),
  counts: array('0+', int64('0+'), { tag: 0 }),
});

export const sluiceJobs = api({ key: 0x5362, name: 'SluiceJobs', request, response });

export type SluiceJobsRequest = Decoded<typeof request>;
export type SluiceJobsResponse = Decoded<typeof response>;
export type DescribedJob = DecodedFields<typeof JOB>;

/** The read-only actions that do not wait for a job. */
export const JOB_LOOKUPS: readonly unknown[] = [JobAction.get, JobAction.list, JobAction.counts, JobAction.schedules];
