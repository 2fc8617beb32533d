/** Runs another program in the foreground, forwarding the standard streams, signals and exit code. */
import type { ChildProcess } from 'node:child_process';
import { constants } from 'node:os';
import { isatty } from 'node:tty';
// On Windows, commands such as npm and mvn are batch files, which Node's own `spawn` neither finds nor starts.
import { spawn } from 'cross-spawn';

const SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT', 'SIGTERM', 'SIGHUP'];
/** A terminal sends these to the program too. A second Ctrl-C would interrupt its cleanup. */
const KEYBOARD_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGQUIT'];
const STANDARD_STREAMS = [0, 1, 2];
/** Shells add the number of the signal that ended a program. */
const SIGNAL_EXIT_BASE = 128;

/** From its creation until `close`, signals do not end this process, so that it can clean up. */
export class ForegroundCommand {
  #child: ChildProcess | undefined;
  #earlySignal: NodeJS.Signals | undefined;

  constructor() {
    for (const signal of SIGNALS) process.on(signal, this.#onSignal);
    process.on('exit', this.#onExit);
  }

  /** Resolves to the exit code, as a shell reports it. After a signal, the program does not start. Rejects if it cannot start. */
  run(program: string, args: readonly string[], env: NodeJS.ProcessEnv): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#earlySignal !== undefined) return resolve(exitCodeOf(this.#earlySignal));
      const child = spawn(program, args, { env, stdio: 'inherit' });
      this.#child = child;
      // If the program is running, the error can only be a failure to signal it.
      child.on('error', (error) => child.pid === undefined && reject(error));
      child.once('exit', (code, signal) => resolve(code ?? exitCodeOf(signal!)));
    });
  }

  close(): void {
    for (const signal of SIGNALS) process.off(signal, this.#onSignal);
    process.off('exit', this.#onExit);
  }

  readonly #onSignal = (signal: NodeJS.Signals): void => {
    if (this.#child === undefined) this.#earlySignal ??= signal;
    else if (!(KEYBOARD_SIGNALS.includes(signal) && STANDARD_STREAMS.some(isatty))) this.#child.kill(signal);
  };

  /** If this process crashes. */
  readonly #onExit = (): void => void this.#child?.kill('SIGTERM');
}

function exitCodeOf(signal: NodeJS.Signals): number {
  return SIGNAL_EXIT_BASE + constants.signals[signal];
}
