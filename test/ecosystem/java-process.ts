/** A Java program that tests start, kill and start again. */
import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { archiveFlags, type ClassRecording, recordClasses } from '../harness/kafka/class-archives.ts';
import { endChild, endWithThisProcess } from '../harness/system/program.ts';

const JVM_FLAGS = ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xshare:auto', '-Xmx256m'];
const LOGGING = '-Dorg.slf4j.simpleLogger.defaultLogLevel=warn';
const STOP_GRACE_MS = 60_000;

export interface JavaProgram {
  readonly classPath: string;
  readonly mainClass: string;
  readonly parameters: readonly string[];
  /** A file for the output of all runs. */
  readonly log: string;
}

export class JavaProcess {
  readonly #program: JavaProgram;
  #process: ChildProcess | undefined;
  #recording: ClassRecording | undefined;

  constructor(program: JavaProgram) {
    this.#program = program;
  }

  start(): void {
    const { classPath, mainClass, parameters, log } = this.#program;
    this.#recording = recordClasses(classPath);
    const archive = this.#recording?.flags ?? archiveFlags(classPath);
    const flags = [...JVM_FLAGS, ...archive, LOGGING, '-cp', classPath];
    const output = openSync(log, 'a');
    this.#process = spawn('java', [...flags, mainClass, ...parameters], { stdio: ['ignore', output, output] });
    closeSync(output);
    endWithThisProcess(this.#process);
  }

  get isRunning(): boolean {
    return this.#process !== undefined && this.#process.exitCode === null && this.#process.signalCode === null;
  }

  /** The end of what the program has written. */
  get lastOutput(): string {
    return readFileSync(this.#program.log, 'utf8').slice(-4000);
  }

  /** Sends SIGKILL, and resolves when the process has ended. */
  async kill(): Promise<void> {
    const child = this.#process;
    if (child === undefined || !this.isRunning) return;
    const ended = new Promise((resolve) => child.once('exit', resolve));
    child.kill('SIGKILL');
    await ended;
  }

  /** Lets the program end in its own way. Later starts are faster after that, because its classes are archived. */
  async stop(): Promise<void> {
    if (this.#process === undefined) return;
    await endChild(this.#process, STOP_GRACE_MS);
    if (this.#process.signalCode === null) this.#recording?.keep();
  }
}
