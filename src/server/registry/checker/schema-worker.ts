/** Entry point of the processes that schema-checker.ts starts. */
import { serveJobs } from '../../system/workers/serve-jobs.ts';
import { runJob } from './jobs.ts';

serveJobs(runJob);
