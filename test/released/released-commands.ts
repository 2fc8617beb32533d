/** Runs command lines of a released version, and compares their JSON output with the fields that it had. */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import { type CommandResult, ended, type SluiceCommand } from '../harness/sluice/sluice-command.ts';
import { projectRoot } from '../harness/system/paths.ts';
import type { CommandLine } from './786f72c/command-lines.ts';
import type { ReleasedInterface } from './capture-interface.ts';

type Environment = Readonly<Record<string, string>>;

export function releasedInterface(commit: string): ReleasedInterface {
  return JSON.parse(readFileSync(join(projectRoot, 'test/released', commit, 'interface.json'), 'utf8'));
}

/** Each command with each of its options, such as `topics list --json`. */
export function optionsOf({ commands }: ReleasedInterface): string[] {
  return Object.entries(commands).flatMap(([command, { options }]) => options.map((option) => `${command} ${option}`));
}

export class ReleasedCommands {
  readonly #released: ReleasedInterface;
  readonly #sluice: SluiceCommand;
  readonly #connection: readonly string[];
  readonly #used = new Set<string>();

  /** `connection` is added to each command that connects to a cluster. */
  constructor(commit: string, sluice: SluiceCommand, connection: readonly string[]) {
    this.#released = releasedInterface(commit);
    this.#sluice = sluice;
    this.#connection = connection;
  }

  /** Those of `optionsOf` that no line has used. */
  get unusedOptions(): string[] {
    return optionsOf(this.#released).filter((option) => !this.#used.has(option));
  }

  async runAll(lines: readonly CommandLine[], environment: Environment = {}): Promise<void> {
    const failures: string[] = [];
    for (const line of lines) {
      await this.#run(line, environment).catch((error: Error) =>
        failures.push(`sluice ${line.args}: ${error.message}`),
      );
    }
    assert.deepEqual(failures, []);
  }

  /** Runs a line until its first output, and ends it with SIGINT. */
  async runUntilSignal(line: string): Promise<void> {
    const { command, args } = this.#parse(line);
    // Ctrl-C ends --watch without a handler, which only works in a process of its own.
    if (args.includes('--watch')) {
      const child = this.#sluice.start(args);
      const [output] = (await once(createInterface(child.stdout!), 'line')) as [string];
      checkShape(JSON.parse(output), this.#shapeOf(command, args).shape, '$');
      child.kill('SIGINT');
      await ended(child);
      return;
    }
    const running = this.#sluice.begin(args);
    const { value: output } = await createInterface(running.stdout)[Symbol.asyncIterator]().next();
    if (output === undefined) assert.fail(`sluice ${line}: ${(await running.ended).stderr}`);
    if (args.includes('--json')) checkShape(JSON.parse(output), this.#shapeOf(command, args).shape, '$');
    running.signal('SIGINT');
    assert.equal((await running.ended).code, 0);
  }

  async #run({ args: line, input = '' }: CommandLine, environment: Environment): Promise<void> {
    const { command, args } = this.#parse(line);
    const { code, stdout, stderr } = args.includes('--container')
      ? await this.#runAsProcess(args, environment)
      : await this.#sluice.run(args, { input, environment });
    assert.equal(code, 0, stderr);
    if (!args.includes('--json')) return;
    const { kind, shape } = this.#shapeOf(command, args);
    const values = (kind === 'value' ? [stdout] : stdout.split('\n').filter(Boolean)).map((text) => JSON.parse(text));
    assert.ok(values.length > 0, 'there is no output');
    for (const value of values) {
      checkShape(value, shape, '$');
      const isEmpty = Array.isArray(value) && value.length === 0;
      assert.ok(!isEmpty || args.includes('--cancel'), 'the list is empty');
    }
  }

  /** The commands of a node start, stop and lock as processes. */
  async #runAsProcess(args: readonly string[], environment: Environment): Promise<CommandResult> {
    const child = this.#sluice.start(args, environment);
    const [stdout, stderr, [code]] = await Promise.all([text(child.stdout!), text(child.stderr!), once(child, 'exit')]);
    return { code, stdout, stderr };
  }

  /** Splits a line into the command and its arguments, and marks its options as used. */
  #parse(line: string): { readonly command: string; readonly args: string[] } {
    const args = line.split(' ');
    const command = [args.slice(0, 2).join(' '), args[0]!].find((path) => path in this.#released.commands) ?? '';
    const { options } = this.#released.commands[command]!;
    if (options.includes('-b, --brokers <list>') && !command.startsWith('profile')) {
      args.push(...this.#connection);
    }
    for (const arg of args) {
      const option = options.find((flags) => flags.split(/[ ,]+/).includes(arg));
      if (option !== undefined) this.#used.add(`${command} ${option}`);
    }
    return { command, args };
  }

  /** The released shape of the output. Some options change it, `--cancel` in the same way for all commands. */
  #shapeOf(command: string, args: readonly string[]): { readonly kind: string; readonly shape: unknown } {
    const variants = args.map((arg) => (arg === '--cancel' ? 'cluster rebalance --cancel' : `${command} ${arg}`));
    const output = this.#released.jsonOutput[variants.find((name) => name in this.#released.jsonOutput) ?? command];
    assert.ok(output !== undefined, `${command} had no JSON output`);
    return output;
  }
}

const KINDS: Readonly<Record<string, (value: unknown) => boolean>> = {
  any: (value) => value !== undefined,
  json: (value) => value !== undefined,
  text: (value) => value === null || typeof value === 'string' || typeof (value as never)?.['base64'] === 'string',
  'string?': (value) => value === null || typeof value === 'string',
  'number?': (value) => value === null || typeof value === 'number',
};

/** Checks the released fields. There may be further ones. */
function checkShape(value: unknown, shape: unknown, path: string): void {
  if (typeof shape === 'string') {
    const matches = KINDS[shape] ?? ((each: unknown) => typeof each === shape);
    assert.ok(matches(value), `${path} is ${JSON.stringify(value)}, not ${shape}`);
  } else if (Array.isArray(shape)) {
    assert.ok(Array.isArray(value), `${path} is not an array`);
    for (const [index, each] of value.entries()) checkShape(each, shape[0], `${path}[${index}]`);
  } else {
    assert.ok(typeof value === 'object' && value !== null, `${path} is not an object`);
    const fields = value as Readonly<Record<string, unknown>>;
    const { byType } = shape as { readonly byType?: Readonly<Record<string, object>> };
    const declared = byType === undefined ? (shape as object) : byType[String(fields['type'])];
    assert.ok(declared !== undefined, `${path} has the new type ${fields['type']}`);
    for (const [name, inner] of Object.entries(declared)) {
      const plainName = name.replace(/\?$/, '');
      if (plainName === name || plainName in fields) checkShape(fields[plainName], inner, `${path}.${plainName}`);
    }
  }
}
