/** The thread of record-threads.ts. */

import { systemClock } from '../../../common/base/clock.ts';
import { serveJobs } from '../../system/workers/serve-jobs.ts';
import { type JobResult, type RecordJob, runJob } from './record-jobs.ts';

/** The event loop comes first, but producers wait for this work too. */
const NICENESS = 3;

serveJobs<RecordJob>(
  (job, { transfer }): JobResult => {
    const startMs = systemClock.monotonicMs();
    const result = { ...runJob(job), threadMs: systemClock.monotonicMs() - startMs };
    if (result.converted === undefined) return result;
    // Its memory may be a part of Node's pool.
    const converted = new Uint8Array(result.converted);
    transfer.push(converted.buffer);
    return { ...result, converted };
  },
  { niceness: NICENESS },
);
