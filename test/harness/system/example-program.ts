/** Runs a program of an example service in a process of its own. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { FROM_SOURCE } from './paths.ts';
import { endWithThisProcess } from './program.ts';

const FOLDER = join(import.meta.dirname, '..', '..', '..', 'examples');

export class ExampleProgram {
  readonly lines: string[] = [];
  readonly errors: string[] = [];
  readonly #child: ChildProcess;
  readonly #exit: Promise<number | null>;

  /** `name` is a path in examples/, without its extension. */
  constructor(name: string, environment: Readonly<Record<string, string>>) {
    this.#child = spawn(process.execPath, [FROM_SOURCE, join(FOLDER, `${name}.ts`)], {
      env: { ...process.env, ...environment },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    endWithThisProcess(this.#child);
    createInterface({ input: this.#child.stdout! }).on('line', (line) => this.lines.push(line));
    createInterface({ input: this.#child.stderr! }).on('line', (line) => this.errors.push(line));
    this.#exit = new Promise((resolve) => this.#child.once('exit', resolve));
  }

  /** Resolves once the condition holds; rejects if the program exits before that. */
  async waitUntil(condition: () => boolean): Promise<void> {
    while (!condition()) {
      assert.equal(this.#child.exitCode, null, 'the program is running');
      await new Promise((resolve) => setTimeout(resolve, 10));
    }
  }

  async stop(): Promise<void> {
    this.#child.kill('SIGTERM');
    assert.equal(await this.#exit, 0);
  }
}
