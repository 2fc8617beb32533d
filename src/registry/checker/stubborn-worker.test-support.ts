/** A thread whose jobs do what their input says. */
import { parentPort } from 'node:worker_threads';
import type { Job } from './jobs.ts';

parentPort!.on('message', ({ input }: Job) => {
  const kept: unknown[] = [];
  while (input === 'grow') kept.push(new Array(10_000).fill(kept.length));
  if (input === 'hang') Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  if (input === 'exit') process.exit(1);
  parentPort!.postMessage({ output: input });
});
parentPort!.postMessage('ready');
