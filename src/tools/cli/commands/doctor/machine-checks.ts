/** Checks whether this machine is suitable for a broker. */
import { systemClock } from '../../../../common/base/clock.ts';
import { loadIsal } from '../../../../common/records/crc32c.ts';
import { disk } from '../../../../server/system/files/disk.ts';
import { libc } from '../../../../server/system/process/libc.ts';
import { processMemoryBytes } from '../../../../server/system/process/process-memory.ts';
import type { Findings } from '../../../inspect/checks/findings.ts';
import { formatBytes } from '../../output/progress.ts';

/** A broker uses half of its file descriptors for log files and the rest for connections. */
const MIN_DESCRIPTORS = 8192;
const MIN_FREE_MEMORY_BYTES = 256 * 2 ** 20;
/** From the schedule in nodejs/Release. Newer lines get no note. */
const NODE_END_OF_LIFE: Readonly<Record<number, string>> = { 26: '2029-04-30' };

export interface Machine {
  readonly nodeVersion: string;
  /** False on Bun and Deno, which report the version of Node that they imitate. */
  readonly isNode: boolean;
  /** Today, as `YYYY-MM-DD` in UTC. */
  readonly date: string;
  readonly platform: string;
  /** Whether koffi is installed, which gives access to system calls. */
  readonly hasLibc: boolean;
  readonly usesPermissionModel: boolean;
  readonly hasIsal: boolean;
  /** The soft limit of open files; undefined if the platform does not report it. */
  readonly descriptors: number | undefined;
  readonly memory: { readonly free: number; readonly total: number };
}

export function thisMachine(): Machine {
  return {
    nodeVersion: process.versions.node,
    isNode: !('bun' in process.versions || 'deno' in process.versions),
    date: new Date(systemClock.wallMs()).toISOString().slice(0, 10),
    platform: process.platform,
    hasLibc: libc !== undefined,
    usesPermissionModel: process.permission !== undefined,
    hasIsal: loadIsal(),
    descriptors: descriptorLimit(),
    memory: { free: process.availableMemory(), total: processMemoryBytes() },
  };
}

function descriptorLimit(): number | undefined {
  const path = '/proc/self/limits';
  if (process.platform !== 'linux' || !disk.exists(path)) return undefined;
  const limit = /^Max open files\s+(\d+|unlimited)/m.exec(disk.readFile(path).toString())?.[1];
  if (limit === undefined) return undefined;
  return limit === 'unlimited' ? Number.POSITIVE_INFINITY : Number(limit);
}

export function checkMachine(machine: Machine, findings: Findings): void {
  const { nodeVersion, platform, hasLibc, descriptors, memory } = machine;
  const major = Number.parseInt(nodeVersion, 10);
  findings.ok('node', `Node ${nodeVersion}`);
  const endOfLife = machine.isNode ? NODE_END_OF_LIFE[major] : undefined;
  if (endOfLife !== undefined && endOfLife < machine.date) {
    const message = `Node ${major} reached its end of life on ${endOfLife}, and no longer gets security fixes`;
    findings.note('node-end-of-life', message, 'Upgrade to a current LTS release of Node.');
  }
  if (hasLibc) findings.ok('native', 'koffi is installed: brokers on this machine can use sendfile and file locks');
  else if (platform === 'linux') {
    findings.warning(
      'native',
      'koffi is not available: a broker on this machine sends records more slowly, because it cannot use sendfile',
      machine.usesPermissionModel
        ? 'Run Node without --permission, which blocks native addons.'
        : 'Install with optional dependencies (npm install --include=optional), and unset SLUICE_NO_FFI.',
    );
  } else findings.note('native', `on ${platform}, brokers are slower than on Linux: they cannot use sendfile`, null);
  if (machine.hasIsal) findings.ok('checksums', 'ISA-L is installed: brokers on this machine use its fast checksums');
  else if (hasLibc) {
    findings.note(
      'checksums',
      'ISA-L is not installed: a broker on this machine needs more CPU to checksum large batches',
      'Install the package libisal2 (Debian, Ubuntu) or isa-l, and restart the broker.',
    );
  }
  if (descriptors !== undefined && descriptors < MIN_DESCRIPTORS) {
    findings.warning(
      'descriptors',
      `a process can open only ${descriptors} files, too few for a broker with many partitions or clients`,
      'Raise the limit: ulimit -n 65536 in a shell, LimitNOFILE=65536 in a systemd unit.',
    );
  } else if (descriptors !== undefined) findings.ok('descriptors', `a process can open ${descriptors} files`);
  // On macOS, Node.js may count only unused pages as free, and a healthy system has few of those.
  if (platform !== 'darwin' && memory.free < MIN_FREE_MEMORY_BYTES) {
    const message = `only ${formatBytes(memory.free)} of ${formatBytes(memory.total)} memory is free`;
    findings.note('memory', message, 'A broker on this machine needs free memory for the page cache.');
  }
}
