/** A worker whose jobs do what their input says. */
import { serveJobs } from './serve-jobs.ts';

serveJobs((job: string | { readonly input: unknown }, { ask, transfer }) => {
  const input = typeof job === 'string' ? job : job.input;
  if (input === 'ask') return ask('question');
  if (input === 'exit') process.exit(3);
  if (input instanceof ArrayBuffer) transfer.push(input);
  const kept: unknown[] = [];
  while (input === 'grow') kept.push(new Array(10_000).fill(kept.length));
  if (input === 'allocate') kept.push(new Array(30_000_000).fill(0.5), new Array(30_000_000).fill(0.5));
  if (input === 'announce and hang') process.send!({ output: process.pid });
  if (String(input).endsWith('hang')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  if (input === 'throw') throw new TypeError('no such job');
  const { pid, env, execArgv } = process;
  return input === 'describe' ? { pid, env: { ...env }, execArgv } : input;
});
