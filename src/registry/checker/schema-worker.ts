/** Entry point of the threads that thread-pool.ts starts. */
import { parentPort } from 'node:worker_threads';
import { keepInstallationInThread } from '../../base/installation.ts';
import { type Job, runJob } from './jobs.ts';

keepInstallationInThread();
parentPort!.on('message', (job: Job) => parentPort!.postMessage(runJob(job)));
parentPort!.postMessage('ready');
