/** Measures a process that has loaded `probe.ts`, given its working directory. */
import { createWriteStream, readdirSync, statSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { FILE_NAMES } from '../../../src/tools/console/history/history-store.ts';
import type { Usage } from './probe.ts';

const TIMEOUT_MS = 900_000;

interface DiskUsage {
  readonly diskBytes: number;
  readonly files: number;
  /** The console's charts, which `diskBytes` leaves out. */
  readonly historyBytes: number;
}

export type Metrics = Usage & DiskUsage;

export async function measure(directory: string): Promise<Metrics> {
  const usage = (await json(await ask(directory, '/usage'))) as Usage;
  // The node can delete a file between the listing and the look at it.
  return { ...usage, ...(await eventually(async () => measureDisk(directory))) };
}

export async function saveHeap(directory: string, file: string): Promise<void> {
  await pipeline(await ask(directory, '/heap'), createWriteStream(file));
}

function ask(directory: string, path: string): Promise<IncomingMessage> {
  const socketPath = join(directory, 'probe.sock');
  return new Promise((resolve, reject) => {
    get({ socketPath, path, agent: false, signal: AbortSignal.timeout(TIMEOUT_MS) }, resolve).on('error', reject);
  });
}

function measureDisk(directory: string): DiskUsage {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const usage = { diskBytes: 0, files: paths.length, historyBytes: 0 };
  for (const path of paths) {
    const stats = statSync(join(directory, path));
    if (!stats.isFile()) continue;
    const metric = FILE_NAMES.some((name) => path.endsWith(name)) ? 'historyBytes' : 'diskBytes';
    // A sparse file counts with its blocks.
    usage[metric] += Math.min(stats.size, stats.blocks * 512);
  }
  return usage;
}
