/** Reads CPU time and memory of a process from /proc, which only Linux has. */
import { readFileSync } from 'node:fs';

/** USER_HZ, which is 100 on all common Linux systems. */
const TICKS_PER_SECOND = 100;

/** Seconds. */
export interface CpuTime {
  readonly user: number;
  readonly system: number;
}

/** User and system time of all threads. */
export function cpuSeconds(pid: number): number {
  const { user, system } = cpuTime([pid]);
  return user + system;
}

/** Returns a function that tells how much CPU time the processes have used since this call. */
export function watchCpu(pids: readonly number[]): () => CpuTime {
  const before = cpuTime(pids);
  return () => {
    const { user, system } = cpuTime(pids);
    return { user: user - before.user, system: system - before.system };
  };
}

function cpuTime(pids: readonly number[]): CpuTime {
  let [user, system] = [0, 0];
  for (const pid of pids) {
    const fields = statFields(pid);
    user += Number(fields[11]) / TICKS_PER_SECOND;
    system += Number(fields[12]) / TICKS_PER_SECOND;
  }
  return { user, system };
}

/** User and system time of the children of this process that have ended. */
export function endedChildrenCpuSeconds(): number {
  const fields = statFields(process.pid);
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

/** User and system time of a process and all its descendants, including those that have ended. */
export function treeCpuSeconds(pid: number): number {
  const ticks = statFields(pid)
    .slice(11, 15)
    .reduce((sum, field) => sum + Number(field), 0);
  return childrenOf(pid).reduce((sum, child) => sum + treeCpuSeconds(child), ticks / TICKS_PER_SECOND);
}

function statFields(pid: number): string[] {
  const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
  // The name of the command is in parentheses and may contain spaces.
  return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
}

/** Running child processes. */
export function childrenOf(pid: number): number[] {
  return readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim().split(' ').filter(Boolean).map(Number);
}

/** Resident memory in MiB: the current value and the maximum so far. */
export function residentMebibytes(pid: number): { readonly now: number; readonly peak: number } {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const read = (name: string) => Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]) / 1024;
  return { now: read('VmRSS'), peak: read('VmHWM') };
}

/** Returns a function that tells how long the main thread has run since this call, and how long it has waited for a core. */
export function watchCoreWaits(pid: number): () => { readonly runMs: number; readonly waitMs: number } {
  const read = () => readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ').map(Number);
  const before = read();
  return () => {
    const [runMs, waitMs] = read().map((nanoseconds, index) => Math.round((nanoseconds - before[index]!) / 1e6));
    return { runMs: runMs!, waitMs: waitMs! };
  };
}
