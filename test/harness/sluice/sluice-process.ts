/** Starts Sluice as users do, with the command `sluice start` in a process of its own. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { TestConnection } from '../protocol/test-connection.ts';
import { builtPath, codePath } from '../system/paths.ts';
import { unusedConsecutivePorts } from '../system/ports.ts';
import { endChild, endWithThisProcess } from '../system/program.ts';
import { type RunningBroker, waitUntilServing } from '../system/running-broker.ts';

/** The CLI entry point: the bundle, unless the test runner has chosen the source. `SLUICE_COMPAT_MAIN` selects another build. */
export const MAIN: string =
  process.env['SLUICE_COMPAT_MAIN'] ??
  (process.env['SLUICE_TEST_CLI'] === 'source' ? codePath('src/tools/cli/main.ts') : builtPath('bundle/cli/main.js'));

const START_TIMEOUT_MS = 60_000;
const STOP_GRACE_MS = 10_000;

export interface ProcessOptions {
  /** Each becomes a `--set`. */
  readonly settings?: Readonly<Record<string, string>>;
  /** The main file of another version of `sluice`. */
  readonly main?: string;
  /** A command that executes Node in its own process, such as `MemoryCgroup.launcher`. */
  readonly launcher?: readonly string[];
  readonly nodeFlags?: readonly string[];
  /** Variables in addition to those of this process. */
  readonly environment?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  /** Opens an IPC channel, like the one between brokers started with `--brokers`. */
  readonly hasChannel?: boolean;
}

/** A running `sluice start` process, which is killed if this process exits first. */
export class SluiceProcess {
  readonly child: ChildProcess;
  /** performance.now() just before the process was started. */
  readonly startedAt: number;
  /** Resolves to the startup message. Rejects with the output if the process exits first. */
  readonly ready: Promise<string>;
  readonly #logDirectory = mkdtempSync(join(tmpdir(), 'sluice-log-'));
  #finalLog: string | undefined;
  #printed = '';

  /** `args` follow `sluice start`. */
  constructor(args: readonly string[], options: ProcessOptions = {}) {
    const { settings = {}, main = MAIN, nodeFlags = [], environment, cwd, hasChannel = false } = options;
    const sets = Object.entries(settings).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
    // A file, because a full pipe would block the broker while the test is busy.
    const log = openSync(join(this.#logDirectory, 'log'), 'w');
    this.startedAt = performance.now();
    const [command, ...prefix] = [...(options.launcher ?? []), process.execPath];
    this.child = spawn(command!, [...prefix, ...nodeFlags, main, 'start', ...args, ...sets], {
      cwd,
      env: { ...process.env, ...environment },
      stdio: ['ignore', 'pipe', log, ...(hasChannel ? (['ipc'] as const) : [])],
    });
    closeSync(log);
    endWithThisProcess(this.child);
    this.child.once('exit', () => {
      this.#finalLog = this.log();
      rmSync(this.#logDirectory, { recursive: true, force: true });
    });
    this.ready = new Promise((resolve, reject) => {
      this.child.stdout!.setEncoding('utf8').on('data', (text: string) => {
        this.#printed += text;
        if (this.#printed.includes('\n')) resolve(this.#printed.split('\n')[0]!);
      });
      this.child.once('close', () => reject(new Error(`Sluice did not start:\n${this.output()}`)));
    });
    // Some tests stop the process without waiting for it to be ready.
    this.ready.catch(() => undefined);
  }

  /** What the process has written to standard error so far. */
  log(): string {
    return this.#finalLog ?? readFileSync(join(this.#logDirectory, 'log'), 'utf8');
  }

  /** The log, and then the standard output. */
  output(): string {
    return this.log() + this.#printed;
  }

  /** Resolves when the process has ended. */
  async end(signal: NodeJS.Signals): Promise<void> {
    if (this.child.kill(signal)) await once(this.child, 'exit');
  }
}

export interface SluiceOptions extends ProcessOptions {
  /** Default: an unused one. */
  readonly port?: number;
  /** Default: a temporary one. */
  readonly dataDirectory?: string;
  /** Starts this many broker processes on consecutive ports. `child` is the first one. */
  readonly brokers?: number;
  /** If false, `startSluice` returns as soon as the process has started. */
  readonly waitUntilReady?: boolean;
}

/** Starts a broker with default settings, behind the same interface that tests and benchmarks use for Apache Kafka. */
export async function startSluice(options: SluiceOptions = {}): Promise<RunningBroker & Pick<SluiceProcess, 'ready'>> {
  const port = options.port ?? (await unusedConsecutivePorts(options.brokers ?? 1));
  const home = mkdtempSync(join(tmpdir(), 'sluice-compat-'));
  const dataDirectory = options.dataDirectory ?? join(home, 'data');
  mkdirSync(dataDirectory, { recursive: true });
  const brokerCount = options.brokers === undefined ? [] : ['--brokers', String(options.brokers)];
  const sluice = new SluiceProcess(['--port', String(port), '--data-dir', dataDirectory, ...brokerCount], options);
  const { child, startedAt, ready } = sluice;
  const remove = async (graceMs = STOP_GRACE_MS): Promise<void> => {
    await endChild(child, graceMs);
    rmSync(home, { recursive: true, force: true });
  };
  try {
    if (options.waitUntilReady !== false) await waitUntilServing({ child, port, timeoutMs: START_TIMEOUT_MS });
  } catch (error) {
    await remove(0);
    throw new Error(`Sluice did not start:\n${sluice.output().slice(-4000)}`, { cause: error });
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
    ready,
    output: () => sluice.output(),
    stop: () => endChild(child, STOP_GRACE_MS),
    remove: () => remove(),
  };
}

export interface BrokerProcess {
  readonly port: number;
  readonly child: ChildProcess;
  connect(): TestConnection;
  kill(): Promise<void>;
  stop(): Promise<void>;
}

/** Starts node 1 on the given log directories and a free port, for tests that kill, trace or upgrade it. */
export async function startBrokerProcess(logDirectories: string, options: ProcessOptions = {}): Promise<BrokerProcess> {
  const settings = { 'log.dirs': logDirectories, 'node.id': '1', ...options.settings };
  const args = ['--host', '127.0.0.1', '--port', '0', '--log-level', 'silent', '--json'];
  const sluice = new SluiceProcess(args, { ...options, settings });
  const { addresses } = JSON.parse(await sluice.ready) as { readonly addresses: readonly string[] };
  const port = Number(addresses[0]!.split(':').at(-1));
  return {
    port,
    child: sluice.child,
    connect: () => new TestConnection(port),
    kill: () => sluice.end('SIGKILL'),
    stop: () => sluice.end('SIGTERM'),
  };
}
