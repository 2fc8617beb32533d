/**
 * A child process with a heap limit, for work that a client could make unbounded in time or memory. A thread is not
 * enough: V8 aborts the whole process if one allocation exceeds a thread's limit, and the process's heap options
 * override that limit.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import type { Socket } from 'node:net';
import { parse } from 'node:path';
import { messageOf } from '../../../common/base/errors.ts';
import { installedPath, keptPackage, openInstallation, runningNode } from '../process/installation.ts';
import { memoryLimits } from '../process/memory-limits.ts';
import type { FromWorker, ToWorker } from './messages.ts';
import type { ChildSettings } from './serve-jobs.ts';
import type { Failure, WorkerEvents, WorkerHandle } from './worker-pool.ts';

/** What Node needs to start, and what installation.ts needs to find its cache. Other variables may be secrets or options. */
const PASSED_VARIABLES = ['LD_LIBRARY_PATH', 'NODE_PATH', 'TZ', 'HOME', 'XDG_CACHE_HOME', 'CACHE_DIRECTORY'];
const MAX_SEMI_SPACE_MIB = 8;
/** V8 then grows the heap in smaller steps, and glibc returns freed memory instead of keeping it for each thread. */
const SCARCE_MEMORY = {
  flags: ['--optimize-for-size'],
  variables: { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' },
};
const MAX_STDERR_CHARS = 8192;
/** V8 has no exit code for this. */
const OUT_OF_MEMORY = /out of memory|JavaScript (OOM|invalid (size|array length))/i;
const SHELL = '/bin/sh';

export interface LimitedProcessOptions extends WorkerEvents {
  readonly file: string;
  readonly maxHeapMiB: number;
}

export class LimitedProcess implements WorkerHandle {
  #child: ChildProcess | undefined;
  readonly #ended: Promise<void>;
  #isReady = false;
  #isStopped = false;

  constructor(options: LimitedProcessOptions) {
    this.#ended = this.#run(options)
      .catch((error: unknown): Failure => ({ kind: 'not-started', reason: messageOf(error) }))
      .then((failure) => {
        this.#child = undefined;
        if (!this.#isStopped) options.onEnd(failure);
      });
  }

  send(message: ToWorker): void {
    this.#child?.send(message, () => undefined);
  }

  keepAlive(isNeeded: boolean): void {
    const child = this.#child;
    if (child === undefined) return;
    // Bun's channel has neither method, and follows the child.
    for (const handle of [child, child.channel, child.stderr as Socket]) handle?.[isNeeded ? 'ref' : 'unref']?.();
  }

  stop(): Promise<void> {
    this.#isStopped = true;
    this.keepAlive(true);
    this.#child?.kill('SIGKILL');
    return this.#ended;
  }

  #run(options: LimitedProcessOptions): Promise<Failure> {
    return new Promise((resolve, reject) => {
      const child = startChild(options);
      child.on('error', (error) => child.pid === undefined && reject(error));
      if (child.pid === undefined) return;
      this.#child = child;
      let stderr = '';
      child.stderr!.setEncoding('utf8').on('data', (text) => (stderr = (stderr + text).slice(0, MAX_STDERR_CHARS)));
      child.on('message', (message) => {
        if (this.#isStopped) return;
        if (this.#isReady) return options.onMessage(message as FromWorker);
        this.#isReady = true;
        options.onReady?.();
      });
      child.once('close', (code, signal) => resolve(failureOf(signal ?? `exit code ${code}`, stderr, this.#isReady)));
    });
  }
}

function startChild({ file, maxHeapMiB }: { readonly file: string; readonly maxHeapMiB: number }): ChildProcess {
  openInstallation();
  const settings: ChildSettings = { parentPid: process.pid, kept: keptPackage() };
  const { isScarce, workerSemiSpaceMiB } = memoryLimits();
  const { flags, variables } = isScarce ? SCARCE_MEMORY : { flags: [], variables: {} };
  const [command, ...args] = withoutCoreDump(runningNode(), [
    `--max-old-space-size=${maxHeapMiB}`,
    `--max-semi-space-size=${Math.min(MAX_SEMI_SPACE_MIB, workerSemiSpaceMiB)}`,
    ...flags,
    installedPath(file),
    JSON.stringify(settings),
  ]);
  const passed = Object.fromEntries(PASSED_VARIABLES.map((name) => [name, process.env[name]]));
  return spawn(command!, args, {
    // Without that variable, Electron would start its application again.
    env: { ...passed, ...variables, ELECTRON_RUN_AS_NODE: '1', NODE_OPTIONS: yarnOptions() },
    // In a process group of its own, the child does not get the Ctrl-C of the terminal.
    detached: process.platform !== 'win32',
    // The parent's directory may be gone after an upgrade.
    cwd: parse(file).root,
    windowsHide: true,
    stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
    serialization: 'advanced',
  });
}

/** With Yarn's Plug'n'Play, Node finds no package without the loaders that Yarn has put into NODE_OPTIONS. */
function yarnOptions(): string | undefined {
  const loaders = /--(require|experimental-loader) ("[^"]*\.pnp\.[^"]*"|\S*\.pnp\.\S*)/g;
  return process.env['NODE_OPTIONS']?.match(loaders)?.join(' ');
}

/**
 * V8 aborts at the heap limit, so a client could fill the disk with core dumps. Node.js cannot set the core size limit
 * itself.
 */
function withoutCoreDump(node: string, args: readonly string[]): string[] {
  if (process.platform === 'win32' || !mayRun(SHELL)) return [node, ...args];
  return [SHELL, '-c', 'ulimit -c 0; exec "$@"', 'sh', node.replace('/proc/self/', `/proc/${process.pid}/`), ...args];
}

/** A hardened service may have a shell that it cannot run. */
function mayRun(program: string): boolean {
  try {
    accessSync(program, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

function failureOf(status: string, stderr: string, wasReady: boolean): Failure {
  const lines = stderr.trim().split('\n');
  const line = lines.find((each) => /^\w*error\b/i.test(each)) ?? lines[0];
  const reason = line ? `${status}, ${line}` : status;
  if (!wasReady) return { kind: 'not-started', reason };
  return { kind: OUT_OF_MEMORY.test(stderr) ? 'out-of-memory' : 'crashed', reason };
}
