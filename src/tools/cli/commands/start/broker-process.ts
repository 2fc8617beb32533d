/** Runs a broker in a child process. The parent is responsible for stopping it. */

import { type ChildProcess, spawn } from 'node:child_process';
import { SluiceError } from '../../../../common/base/errors.ts';
import type { LogLevel } from '../../../../common/base/logging/logger.ts';
import { shellCommand } from '../../../../common/base/text/shell-command.ts';
import type { BrokerId } from '../../../../common/base/units.ts';
import { shownValue } from '../../../../server/config/hidden-values.ts';
import { currentProgram } from '../../keep-package.ts';

/** A child process sends this to its parent when its broker is ready. */
export interface ReadyMessage {
  /** The advertised listeners. */
  readonly ready: string;
}

/**
 * A parent sends this to stop a broker. Unlike a second SIGTERM, it does not kill a broker that is already stopping,
 * for example because systemd has sent SIGTERM to all processes. On Windows, every signal would be a hard kill.
 */
export const STOP_MESSAGE = 'stop';

export interface BrokerProcess {
  readonly brokerId: BrokerId;
  readonly process: ChildProcess;
  /** Resolves with the advertised listeners, rejects if the process ends before its broker is ready. */
  readonly ready: Promise<string>;
  /** Resolves with the reason: a signal or an exit code. */
  readonly ended: Promise<string>;
}

interface ProcessOptions {
  readonly config?: string;
  readonly container?: boolean;
  readonly logLevel: LogLevel;
}

/** `set` holds this broker's options in --set format. */
export function startBrokerProcess(brokerId: BrokerId, set: readonly string[], options: ProcessOptions): BrokerProcess {
  const { node, script } = currentProgram();
  if (script === undefined) throw new SluiceError('START_FAILED', 'cannot find the script of this program');
  // In its own process group, the child does not receive the terminal's Ctrl-C, so the parent can stop it cleanly. If
  // the parent dies, the IPC channel closes and the child stops itself.
  const child = spawn(node, [...process.execArgv, script, ...startArguments(set, options)], {
    detached: true,
    windowsHide: true,
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  });
  const ended = new Promise<string>((resolve) => {
    child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`));
    child.once('error', (error) => resolve(error.message));
  });
  const ready = new Promise<string>((resolve, reject) => {
    child.once('message', (message) => resolve((message as ReadyMessage).ready));
    void ended.then(() => reject(new SluiceError('START_FAILED', `broker ${brokerId} did not start`)));
  });
  // Avoid an unhandled rejection: callers that wait for several processes handle only the first failure.
  ready.catch(() => undefined);
  return { brokerId, process: child, ready, ended };
}

/** The shell command that starts the same broker. Secrets are hidden, because the command may end up in a log. */
export function startCommand(set: readonly string[], options: ProcessOptions): string {
  const shown = set.map((assignment) => {
    const [name = '', ...value] = assignment.split('=');
    return `${name}=${shownValue(name.trim(), value.join('='))}`;
  });
  return shellCommand(['sluice', ...startArguments(shown, options)]);
}

function startArguments(set: readonly string[], { config, container, logLevel }: ProcessOptions): string[] {
  return [
    'start',
    ...(config === undefined ? [] : ['--config', config]),
    ...(container === true ? ['--container'] : []),
    '--log-level',
    logLevel,
    ...set.flatMap((assignment) => ['--set', assignment]),
  ];
}
