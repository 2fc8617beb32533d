/**
 * Injects host-level faults into a broker: failed, short or slow writes and fsyncs, and clock jumps. A preloaded
 * library (faulty-machine.c) implements the faults, which can change while the broker runs.
 */
import { closeSync, openSync, writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../system/paths.ts';
import { runSuccessfully } from '../system/program.ts';
import { commandExists } from '../system/toolchain.ts';

/** The same values as in faulty-machine.c. */
const DISK_FAULTS = {
  'write fails': 1,
  'sync fails': 2,
  'short writes': 4,
  slow: 8,
  saturated: 16,
  hanging: 32,
  'slow sync': 64,
} as const;
const FIELDS = 4;
const NUMBER_BYTES = 4;
const SOURCE = join(projectRoot, 'test', 'harness', 'cluster', 'faulty-machine.c');

export interface MachineFault {
  readonly disk?: keyof typeof DISK_FAULTS;
  /** The duration of each write and sync if the disk is slow, or of each sync alone. */
  readonly delayMs?: number;
  /** The throughput of a saturated disk. Writes and fsyncs queue up behind each other. */
  readonly bytesPerSecond?: number;
  readonly clockAheadSeconds?: number;
}

export interface FaultyMachine {
  /** Command prefix that runs a program with this library. */
  readonly prefix: readonly string[];
  /** Replaces the current faults. An empty object clears them. */
  setFault(fault: MachineFault): void;
}

/** Returns the path of the library, or undefined if there is no C compiler. */
export async function buildFaultyMachine(home: string): Promise<string | undefined> {
  if (!(await commandExists('cc'))) return undefined;
  const library = join(home, 'faulty-machine.so');
  await runSuccessfully('cc', ['-shared', '-fPIC', '-O2', '-o', library, SOURCE, '-ldl']);
  return library;
}

/** `home` must not be inside `dataDirectory`, whose files are faulty. */
export function createFaultyMachine(
  library: string,
  directories: { readonly home: string; readonly dataDirectory: string },
): FaultyMachine {
  const file = join(directories.home, 'faulty-machine');
  writeFileSync(file, Buffer.alloc(FIELDS * NUMBER_BYTES));
  const environment = {
    LD_PRELOAD: library,
    FAULTY_MACHINE_SWITCHES: file,
    FAULTY_MACHINE_DIRECTORY: directories.dataDirectory,
  };
  return {
    prefix: ['env', ...Object.entries(environment).map(([name, value]) => `${name}=${value}`)],
    setFault: ({ disk, delayMs = 0, clockAheadSeconds = 0, bytesPerSecond = 0 }) => {
      const diskFault = disk === undefined ? 0 : DISK_FAULTS[disk];
      writeInPlace(file, Int32Array.of(diskFault, delayMs, clockAheadSeconds, bytesPerSecond));
    },
  };
}

/** Keeps the length of the file, because the broker has it mapped into memory. */
function writeInPlace(file: string, numbers: Int32Array): void {
  const descriptor = openSync(file, 'r+');
  try {
    writeSync(descriptor, new Uint8Array(numbers.buffer), 0, numbers.byteLength, 0);
  } finally {
    closeSync(descriptor);
  }
}
