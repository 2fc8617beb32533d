/** The worker's side of worker-pool.ts, in a thread or a child process. */

import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { parentPort, Worker } from 'node:worker_threads';
import { systemClock } from '../../../common/base/clock.ts';
import { SluiceError } from '../../../common/base/errors.ts';
import { onAbort } from '../../../common/base/scheduling/waiting.ts';
import { GarbageLimit } from '../process/garbage-limit.ts';
import { type KeptPackage, keepInstallationInChild, keepInstallationInThread } from '../process/installation.ts';
import { type FromWorker, type Outcome, outcomeOf, outputOf, type ToWorker } from './messages.ts';

const PARENT_CHECK_MS = 500;

/** The only argument of a child process, as JSON. */
export interface ChildSettings {
  readonly parentPid: number;
  readonly kept: KeptPackage | undefined;
}

export interface RunningJob {
  readonly signal: AbortSignal;
  /** Calls the job's `respond` in the parent. Rejects with ABORTED if the job is aborted or has ended. */
  readonly ask: <Response>(question: unknown) => Promise<Response>;
  /** The job adds the result buffers that should be transferred instead of copied. */
  readonly transfer: ArrayBuffer[];
}

const ABORTED = new SluiceError('ABORTED', 'the job was aborted');
const running = new Map<number, AbortController>();
const questions = new Map<number, (outcome: Outcome) => void>();
let nextQuestion = 0;
/** A child process has a heap limit instead. */
const garbage = parentPort === null ? undefined : new GarbageLimit();

export function serveJobs<Input>(
  work: (input: Input, job: RunningJob) => unknown,
  { niceness, onClose }: { readonly niceness?: number; readonly onClose?: () => void } = {},
): void {
  if (niceness !== undefined) lowerPriority(niceness);
  if (parentPort === null) prepareProcess();
  else keepInstallationInThread();
  // A job such as a backup runs for minutes.
  garbage?.watch(systemClock);
  (parentPort ?? process).on('message', (message: ToWorker) => {
    if ('input' in message) void run(message.job, (job) => work(message.input as Input, job));
    else if ('question' in message) questions.get(message.question)?.(message);
    else if ('abort' in message) running.get(message.abort)?.abort(ABORTED);
    else {
      for (const job of running.values()) job.abort(ABORTED);
      onClose?.();
      parentPort?.close();
    }
  });
}

async function run(job: number, work: (job: RunningJob) => unknown): Promise<void> {
  const controller = new AbortController();
  const transfer: ArrayBuffer[] = [];
  running.set(job, controller);
  const outcome = await outcomeOf(() => work({ signal: controller.signal, transfer, ask: (input) => ask(job, input) }));
  running.delete(job);
  send({ job, ...outcome }, transfer);
  garbage?.check();
}

async function ask<Response>(job: number, input: unknown): Promise<Response> {
  const signal = running.get(job)?.signal;
  if (signal === undefined || signal.aborted) throw ABORTED;
  const question = nextQuestion++;
  send({ job, question, input });
  const detach = onAbort(signal, () => questions.get(question)!({ error: ABORTED }));
  const outcome = await new Promise<Outcome>((resolve) => questions.set(question, resolve));
  detach();
  questions.delete(question);
  return outputOf(outcome) as Response;
}

function send(message: FromWorker, transfer: ArrayBuffer[] = []): void {
  if (parentPort === null) process.send!(message);
  else parentPort.postMessage(message, transfer);
}

function lowerPriority(niceness: number): void {
  try {
    // Other systems would change the priority of the whole process.
    if (process.platform === 'linux') setPriority(0, niceness);
  } catch {
    // The process has a lower priority already, or may not change it.
  }
}

/** Tells the parent that this process is ready. The process ends with the parent. */
function prepareProcess(): void {
  const { parentPid, kept } = JSON.parse(process.argv[2]!) as ChildSettings;
  if (kept !== undefined) keepInstallationInChild(kept);
  // A service manager may signal all processes. The parent finishes its requests first, and then ends this one.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => undefined);
  // If the machine runs out of memory, the OOM killer picks this process instead of the broker.
  setForLinux('oom_score_adj', '1000');
  // Core dump collectors ignore the size limit. This filter leaves all memory out of the dump.
  setForLinux('coredump_filter', '0');
  watchParent(parentPid);
  process.send!('ready');
}

/** An idle process ends when its channel closes. One that is in an endless loop needs another thread to notice. */
function watchParent(parentPid: number): void {
  const check = `process.ppid === ${parentPid} || process.kill(process.pid, 'SIGKILL')`;
  new Worker(`setInterval(() => ${check}, ${PARENT_CHECK_MS})`, { eval: true, execArgv: [] }).unref();
}

function setForLinux(name: string, value: string): void {
  if (process.platform !== 'linux') return;
  try {
    writeFileSync(`/proc/self/${name}`, value, { flag: 'r+' });
  } catch {
    // A container may forbid it.
  }
}
