/** The number of processor cores that this process may use. */
import { existsSync, readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';

const CGROUPS = '/sys/fs/cgroup';

/** Takes the affinity of the process into account, and its limit in a container or under systemd (`cpu.max`). */
export function availableCores(): number {
  return Math.min(availableParallelism(), coresOfLimit(cpuLimit()));
}

/** Converts the content of `cpu.max` (`QUOTA PERIOD`) to cores, rounded up. Infinity if there is no quota. */
export function coresOfLimit(text: string | undefined): number {
  const [quota, period] = (text ?? '').trim().split(' ').map(Number);
  const cores = Math.ceil(quota! / period!);
  return cores >= 1 ? cores : Number.POSITIVE_INFINITY;
}

/** Undefined if there is none, or on systems without version 2 of control groups. */
function cpuLimit(): string | undefined {
  try {
    const group = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1];
    const file = join(CGROUPS, group ?? '', 'cpu.max');
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  } catch {
    return undefined;
  }
}
