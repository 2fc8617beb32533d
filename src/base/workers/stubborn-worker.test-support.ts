/** A child process whose jobs do what their input says. */
import { sendToParent, serveParent } from './serve-parent.ts';

serveParent(({ input }: { readonly input: unknown }) => {
  const kept: unknown[] = [];
  while (input === 'grow') kept.push(new Array(10_000).fill(kept.length));
  if (input === 'allocate') kept.push(new Array(30_000_000).fill(0.5), new Array(30_000_000).fill(0.5));
  if (input === 'announce and hang') sendToParent({ output: process.pid });
  if (String(input).endsWith('hang')) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0);
  if (input === 'throw') throw new TypeError('no such job');
  const { pid, env, execArgv } = process;
  sendToParent({ output: input === 'describe' ? { pid, env: { ...env }, execArgv } : input });
});
