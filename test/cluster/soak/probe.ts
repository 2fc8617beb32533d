/**
 * Each measured process preloads this module. It answers on a socket in the working directory: `/usage` with a `Usage`, and
 * `/heap` with a heap snapshot.
 */
import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { getHeapCodeStatistics, getHeapSnapshot, setFlagsFromString } from 'node:v8';
import { isMainThread } from 'node:worker_threads';

export interface Usage {
  /** Of the main thread, without compiled code. */
  readonly heapBytes: number;
  readonly codeBytes: number;
  /** Includes buffers. */
  readonly externalBytes: number;
  readonly residentBytes: number;
  /** Without the first descriptor of each file in the working directory: those swing with the segments, and count as `files`. */
  readonly descriptors: number;
  readonly cpuMs: number;
}

async function measure(): Promise<Usage> {
  // The second collection counts the buffers and handles that the first one has released.
  globalThis.gc!();
  await nextTurn();
  globalThis.gc!();
  const { heapUsed, external, rss } = process.memoryUsage();
  const code = getHeapCodeStatistics();
  const codeBytes = code.code_and_metadata_size + code.bytecode_and_metadata_size;
  const { user, system } = process.cpuUsage();
  return {
    heapBytes: heapUsed - codeBytes,
    codeBytes,
    externalBytes: external,
    residentBytes: rss,
    descriptors: countDescriptors(),
    cpuMs: Math.round((user + system) / 1000),
  };
}

function countDescriptors(): number {
  const targets = readdirSync('/dev/fd').map(targetOf);
  const ownFiles = new Set(targets.filter((path) => path.startsWith(`${process.cwd()}/`) && existsSync(path)));
  return targets.length - ownFiles.size;
}

function targetOf(descriptor: string): string {
  try {
    return readlinkSync(`/dev/fd/${descriptor}`);
  } catch {
    // It is closed by now, or the system has no such links.
    return '';
  }
}

if (isMainThread) {
  // At a low rate, V8 finds functions to optimize for hours. What it records about them would look like a leak.
  for (const flag of ['--no-turbofan', '--no-maglev', '--no-lazy-feedback-allocation']) setFlagsFromString(flag);
  // A child process would take the same socket.
  delete process.env['NODE_OPTIONS'];
  const server = createServer((request, response) => {
    if (request.url === '/heap') getHeapSnapshot().pipe(response);
    else void measure().then((usage) => response.end(JSON.stringify(usage)));
  });
  server.listen('probe.sock').unref();
}
