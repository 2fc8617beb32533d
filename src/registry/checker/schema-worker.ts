/** Entry point of the processes that process-pool.ts starts. */
import { sendToParent, serveParent } from '../../base/workers/serve-parent.ts';
import { type Job, runJob } from './jobs.ts';

serveParent((job: Job) => sendToParent(runJob(job)));
