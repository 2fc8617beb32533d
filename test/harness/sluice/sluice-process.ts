/** Starts Sluice as users do, with the command `sluice start` in a process of its own. */
import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectRoot } from '../system/paths.ts';
import { unusedConsecutivePorts } from '../system/ports.ts';
import { endChild, endWithThisProcess } from '../system/program.ts';
import { type RunningBroker, waitUntilServing } from '../system/running-broker.ts';

export interface SluiceOptions {
  readonly port?: number;
  readonly dataDirectory?: string;
  readonly settings?: Readonly<Record<string, string>>;
  /** Starts this many broker processes on consecutive ports. `child` is the first one. */
  readonly brokers?: number;
  /** If false, `startSluice` returns as soon as the process has started. */
  readonly waitUntilReady?: boolean;
}

const START_TIMEOUT_MS = 15_000;
const STOP_GRACE_MS = 10_000;

/** The compiled command line. `SLUICE_COMPAT_MAIN` selects that of another build. */
export function sluiceMain(): string {
  return process.env['SLUICE_COMPAT_MAIN'] ?? join(projectRoot, 'dist', 'bundle', 'cli', 'main.js');
}

export async function startSluice(options: SluiceOptions = {}): Promise<RunningBroker> {
  const main = sluiceMain();
  if (!existsSync(main)) throw new Error(`${main} does not exist: run npm run build`);
  const port = options.port ?? (await unusedConsecutivePorts(options.brokers ?? 1));
  const home = mkdtempSync(join(tmpdir(), 'sluice-compat-'));
  const dataDirectory = options.dataDirectory ?? join(home, 'data');
  mkdirSync(dataDirectory, { recursive: true });
  const settings = Object.entries(options.settings ?? {}).flatMap(([key, value]) => ['--set', `${key}=${value}`]);
  const brokerCount = options.brokers === undefined ? [] : ['--brokers', String(options.brokers)];
  const output = join(home, 'output.log');
  // The process writes to the file itself, so that its last output is there when it has ended.
  const log = openSync(output, 'w');
  const startedAt = performance.now();
  const child = spawn(
    process.execPath,
    [main, 'start', '--port', String(port), '--data-dir', dataDirectory, ...brokerCount, ...settings],
    { stdio: ['ignore', log, log] },
  );
  endWithThisProcess(child);
  closeSync(log);
  try {
    if (options.waitUntilReady !== false) await waitUntilServing({ child, port, timeoutMs: START_TIMEOUT_MS });
  } catch (error) {
    await endChild(child, 0);
    const lastOutput = readFileSync(output, 'utf8').slice(-4000);
    rmSync(home, { recursive: true, force: true });
    throw new Error(`Sluice did not start:\n${lastOutput}`, { cause: error });
  }
  return {
    name: 'sluice',
    child,
    host: '127.0.0.1',
    port,
    // The advertised host name. With another one, librdkafka sees a second broker and may wait half a second for it.
    bootstrap: `localhost:${port}`,
    dataDirectory,
    startedAt,
    output: () => readFileSync(output, 'utf8'),
    stop: () => endChild(child, STOP_GRACE_MS),
    remove: async () => {
      await endChild(child, STOP_GRACE_MS);
      rmSync(home, { recursive: true, force: true });
    },
  };
}
