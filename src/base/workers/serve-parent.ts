/** The child's side of limited-process.ts. */
import { writeFileSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { type KeptPackage, keepInstallationInChild } from '../process/installation.ts';

const PARENT_CHECK_MS = 500;

/** The only argument of the child, as JSON. */
export interface ChildSettings {
  readonly parentPid: number;
  readonly kept: KeptPackage | undefined;
}

/** Tells the parent that this process is ready, and passes on its messages. The process ends with the parent. */
export function serveParent<Incoming>(onMessage: (message: Incoming) => void): void {
  const { parentPid, kept } = JSON.parse(process.argv[2]!) as ChildSettings;
  if (kept !== undefined) keepInstallationInChild(kept);
  // A service manager may signal all processes. The parent finishes its requests first, and then ends this one.
  for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => undefined);
  // If the machine runs out of memory, Linux ends this process and not the broker.
  setForLinux('oom_score_adj', '1000');
  // A program that collects core dumps gets them despite their size limit. With this, they have no memory in them.
  setForLinux('coredump_filter', '0');
  watchParent(parentPid);
  process.on('message', (message) => onMessage(message as Incoming));
  sendToParent('ready');
}

export function sendToParent(message: unknown): void {
  process.send!(message);
}

/** An idle process ends when its channel closes. One that is in an endless loop needs another thread to notice. */
function watchParent(parentPid: number): void {
  const check = `process.ppid === ${parentPid} || process.kill(process.pid, 'SIGKILL')`;
  new Worker(`setInterval(() => ${check}, ${PARENT_CHECK_MS})`, { eval: true, execArgv: [] }).unref();
}

function setForLinux(name: string, value: string): void {
  try {
    writeFileSync(`/proc/self/${name}`, value, { flag: 'r+' });
  } catch {
    // This is another system, or a container forbids it.
  }
}
