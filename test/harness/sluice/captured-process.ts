/**
 * Runs the command line inside the test's process. That takes milliseconds, while a process of its own needs 0.2 seconds of
 * CPU time. The global `process` returns separate standard streams, environment, signals and exit code to the code of the
 * command, and the real ones to the test.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { constants } from 'node:os';
import { Readable, Writable } from 'node:stream';

export interface CapturedRun {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface StartedRun {
  /** Resolves when the command calls `process.exit`, or returns without a handler for signals. */
  readonly ended: Promise<CapturedRun>;
  /** Calls the command's handlers for a signal. Without a handler, `ended` resolves, but the command's code continues. */
  signal(name: NodeJS.Signals): void;
}

/** The methods of the real process that would add a handler to it or end it. */
type ProcessEvents = Pick<
  EventEmitter,
  'on' | 'once' | 'off' | 'addListener' | 'removeListener' | 'removeAllListeners' | 'listenerCount' | 'emit'
>;

interface ProcessView extends ProcessEvents {
  readonly stdin: Readable;
  readonly stdout: Writable;
  readonly stderr: Writable;
  readonly env: NodeJS.ProcessEnv;
  readonly exit: (code?: number) => void;
  readonly kill: (id: number, signal: NodeJS.Signals) => void;
  /** The command has no IPC channel to a parent process. */
  readonly send: undefined;
  exitCode: number | undefined;
}

const currentView = new AsyncLocalStorage<ProcessView>();
const realProcess = process;
let installed = false;
/** The number of running commands. The working directory is restored after the last one, because they all share it. */
let running = 0;
let callerDirectory = '';

function installViews(): void {
  if (installed) return;
  installed = true;
  const views = new Proxy(realProcess, {
    get(target, name) {
      const view = currentView.getStore();
      if (view !== undefined && name in view) return view[name as keyof ProcessView];
      return Reflect.get(target, name);
    },
    set(target, name, value) {
      const view = currentView.getStore();
      if (view !== undefined && name in view) return Reflect.set(view, name, value);
      return Reflect.set(target, name, value);
    },
  });
  Object.defineProperty(globalThis, 'process', { value: views, configurable: true, writable: true });
}

function collector(chunks: Buffer[], onText?: (text: string) => void): Writable {
  return new Writable({
    write(chunk: Buffer, _, done) {
      // A copy, because the writer can reuse its buffer.
      chunks.push(Buffer.from(chunk));
      onText?.(chunk.toString());
      done();
    },
  });
}

export interface CaptureOptions {
  readonly env: NodeJS.ProcessEnv;
  /** A stream lets a test answer a prompt later. */
  readonly input: string | Buffer | Readable;
  readonly cwd: string | undefined;
  /** The streams that claim to be a terminal. */
  readonly terminal?: readonly ('stdin' | 'stdout' | 'stderr')[] | undefined;
  /** Called with each chunk that the command writes to standard output. */
  readonly onOutput?: ((text: string) => void) | undefined;
  /** Called with each chunk that the command writes to standard error. */
  readonly onError?: ((text: string) => void) | undefined;
}

/**
 * Runs `main` and returns its output and exit code. If the command calls `process.exit`, this function returns, although the
 * command's code continues.
 */
export function captureRun(main: () => Promise<void>, options: CaptureOptions): Promise<CapturedRun> {
  return start(main, options, false).ended;
}

/** Runs a command such as `sluice start`, which continues after `main` has returned. */
export function startCapturedRun(main: () => Promise<void>, options: CaptureOptions): StartedRun {
  return start(main, options, true);
}

function start(main: () => Promise<void>, options: CaptureOptions, continues: boolean): StartedRun {
  installViews();
  const [stdout, stderr]: [Buffer[], Buffer[]] = [[], []];
  const { promise: exited, resolve: end } = Promise.withResolvers<void>();
  const events = new EventEmitter();
  const exit = (code?: number): void => {
    view.exitCode ??= code;
    end();
  };
  const signal = (name: NodeJS.Signals): void => {
    const hasHandler = currentView.run(view, () => events.emit(name, name));
    if (!hasHandler) exit(128 + constants.signals[name]);
  };
  const view: ProcessView = {
    ...eventMethods(events),
    stdin: streamOf(options.input),
    stdout: collector(stdout, options.onOutput),
    stderr: collector(stderr, options.onError),
    env: options.env,
    exit,
    kill: (id, name) => (id === realProcess.pid ? signal(name) : void realProcess.kill(id, name)),
    send: undefined,
    exitCode: undefined,
  };
  for (const name of options.terminal ?? []) Object.assign(view[name], { isTTY: true });
  const run = async (): Promise<CapturedRun> => {
    if (running++ === 0) callerDirectory = realProcess.cwd();
    // Commander reads the real exit code, which the test runner sets after a test has failed.
    const runnerCode = realProcess.exitCode;
    realProcess.exitCode = undefined;
    try {
      if (options.cwd !== undefined) realProcess.chdir(options.cwd);
      await Promise.race([currentView.run(view, main), exited]);
      if (continues && events.listenerCount('SIGINT') > 0) await exited;
    } finally {
      if (--running === 0) realProcess.chdir(callerDirectory);
      realProcess.exitCode ??= runnerCode;
    }
    const text = (chunks: Buffer[]) => Buffer.concat(chunks).toString('utf8');
    return { code: view.exitCode ?? 0, stdout: text(stdout), stderr: text(stderr) };
  };
  return { ended: run(), signal };
}

function streamOf(input: CaptureOptions['input']): Readable {
  if (input instanceof Readable) return input;
  return Readable.from(input.length === 0 ? [] : [Buffer.from(input)], { objectMode: false });
}

function eventMethods(events: EventEmitter): ProcessEvents {
  return {
    on: events.on.bind(events),
    once: events.once.bind(events),
    off: events.off.bind(events),
    addListener: events.addListener.bind(events),
    removeListener: events.removeListener.bind(events),
    removeAllListeners: events.removeAllListeners.bind(events),
    listenerCount: events.listenerCount.bind(events),
    emit: events.emit.bind(events),
  };
}
