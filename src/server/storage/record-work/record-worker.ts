/** Entry point of the worker thread of record-threads.ts. */

import { systemClock } from '../../../common/base/clock.ts';
import { freeMemory } from '../../../common/records/compression/free-output.ts';
import { serveJobs } from '../../system/workers/serve-jobs.ts';
import { type JobResult, type RecordJob, runJob } from './record-jobs.ts';

/** Slightly below the event loop's priority, because producers also wait for this work. */
const NICENESS = 3;

serveJobs<RecordJob>(
  async (job, { transfer }): Promise<JobResult> => {
    // Node frees the collected output of native codecs on the event loop, which does not turn between jobs that arrive back to back.
    await new Promise<void>((resolve) => systemClock.afterTurn(resolve));
    const startMs = systemClock.monotonicMs();
    const result = { ...runJob(job), threadMs: systemClock.monotonicMs() - startMs };
    // Copy it, because its memory may belong to Node's buffer pool or to the job.
    const converted = result.converted && new Uint8Array(result.converted);
    if (converted !== undefined) transfer.push(converted.buffer);
    freeMemory(job.batch.buffer);
    return { ...result, converted };
  },
  { niceness: NICENESS },
);
