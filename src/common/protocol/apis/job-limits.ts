/** The limits of jobs that clients and brokers both check. */

/** Of a job's id, a job's name and a schedule's name, in UTF-8. */
export const MAX_JOB_ID_BYTES = 256;
export const MAX_RESULT_BYTES: number = 64 * 1024;
export const MAX_PROGRESS_BYTES = 1024;
/** Ids or jobs in one request, and jobs in one page. */
export const MAX_JOBS_PER_REQUEST = 1000;
export const MAX_PAGE_BYTES: number = 4 * 1024 * 1024;
/** How long one request waits for a job to finish. */
export const MAX_JOB_WAIT_MS = 30_000;
/** A worker starts a job only within this time after it has asked for it. So a cancellation need not wait for the worker. */
export const START_WINDOW_MS = 1000;
/** `get` returns the latest ones. */
export const MAX_SHOWN_FAILURES = 10;
export const MAX_SCHEDULES = 1000;
export const MAX_SCHEDULE_BYTES: number = 16 * 1024;
export const MIN_EVERY_MS = 100;
export const MAX_ATTEMPTS = 100;
export const MAX_BACKOFF_MULTIPLIER = 100;

export const FIRST_PRIORITY = 1;
export const DEFAULT_PRIORITY = 5;
export const LAST_PRIORITY = 10;
