/** Runs `sluice` commands and returns their output and exit code. */

import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { PassThrough, type Readable } from 'node:stream';
import { JSON_OUTPUT, mismatch } from '../../../scripts/json-output.ts';
import { runCommandLine } from '../../../src/tools/cli/run-command-line.ts';
import { type CaptureOptions, captureRun, startCapturedRun } from './captured-process.ts';
import { MAIN } from './sluice-process.ts';

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface CommandOptions {
  readonly cwd?: string;
  readonly input?: CaptureOptions['input'];
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

export interface RunOptions extends CommandOptions, Pick<CaptureOptions, 'terminal'> {
  /** Called with each chunk that the command writes to standard error. */
  readonly onError?: (text: string) => void;
}

const CONNECTION_VARIABLE = /^SLUICE_(BROKERS|PROFILE|COMMAND_CONFIG|SECURITY|SSL|SASL|REGISTRY|SOURCE_REGISTRY)/;

/** A command in this process that runs until a signal. */
export interface RunningCommand {
  readonly stdout: Readable;
  readonly ended: Promise<CommandResult>;
  signal(name: NodeJS.Signals): void;
}

export class SluiceCommand {
  readonly #environment: NodeJS.ProcessEnv;
  readonly #cwd: string | undefined;

  /** `brokers` is the value of SLUICE_BROKERS. The configuration of the user who runs the tests is not read. */
  constructor(options: { readonly brokers?: string; readonly cwd?: string; readonly configHome?: string } = {}) {
    const inherited = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => !CONNECTION_VARIABLE.test(name)),
    );
    this.#environment = {
      ...inherited,
      NO_COLOR: '1',
      XDG_CONFIG_HOME: options.configHome ?? '/nonexistent',
      ...(options.brokers !== undefined && { SLUICE_BROKERS: options.brokers }),
    };
    this.#cwd = options.cwd;
  }

  /** Runs a command in this process. */
  run(
    args: readonly string[],
    { cwd = this.#cwd, input = '', environment, onError, terminal }: RunOptions = {},
  ): Promise<CommandResult> {
    const env = { ...this.#environment, ...environment };
    return captureRun(() => runCommandLine(args), { cwd, input, env, onError, terminal });
  }

  /** Starts a command in this process. It must have a handler for the signal that ends it. */
  begin(args: readonly string[], environment: Readonly<Record<string, string>> = {}): RunningCommand {
    const env = { ...this.#environment, ...environment };
    const stdout = new PassThrough();
    const onOutput = (text: string): void => void stdout.write(text);
    const { ended, signal } = startCapturedRun(() => runCommandLine(args), {
      cwd: this.#cwd,
      input: '',
      env,
      onOutput,
    });
    return { stdout, signal, ended: ended.finally(() => stdout.end()) };
  }

  /** Runs a command that must succeed. Returns its standard output. */
  async output(args: readonly string[], options: CommandOptions = {}): Promise<string> {
    const { code, stdout, stderr } = await this.run(args, options);
    assert.equal(code, 0, `sluice ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  /** Like `output`, with --json. Checks the output against the declared shape of the command `name`, and parses it. */
  async json<T>(name: string, args: readonly string[], options: CommandOptions = {}): Promise<T> {
    const output = await this.output([...args, '--json'], options);
    const declared = JSON_OUTPUT[name];
    assert.ok(declared !== undefined, `no shape is declared for ${name}`);
    if (declared.kind === 'value') {
      const parsed: unknown = JSON.parse(output);
      assert.equal(mismatch(parsed, declared.shape), undefined, `${name}: ${output}`);
      return parsed as T;
    }
    const parsed = output
      .split('\n')
      .filter(Boolean)
      .map((line): unknown => JSON.parse(line));
    for (const each of parsed)
      assert.equal(mismatch(each, declared.shape), undefined, `${name}: ${JSON.stringify(each)}`);
    return parsed as T;
  }

  /** Starts a command in a process of its own, which runs until the caller ends it. */
  start(args: readonly string[], environment: Readonly<Record<string, string>> = {}): ChildProcess {
    const env = { ...this.#environment, ...environment };
    return spawn(process.execPath, [MAIN, ...args], { cwd: this.#cwd, env, stdio: ['pipe', 'pipe', 'pipe'] });
  }
}

/** Resolves to the exit code once the process has ended; null after a signal. */
export function ended(child: ChildProcess): Promise<number | null> {
  if (child.exitCode !== null || child.signalCode !== null) return Promise.resolve(child.exitCode);
  return new Promise((resolve) => child.once('exit', (code) => resolve(code)));
}
