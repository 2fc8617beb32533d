/**
 * Runs the application of one client library, and collects what it prints. Each application gets a JSON object with
 * `bootstrap`, `security` and `name`, and runs four loops until it is killed:
 *
 * - It sends numbers to the topic NAME, and waits for each acknowledgement.
 * - It consumes them in a group, and commits.
 * - It copies them to NAME-copies in transactions, which commit the offsets of another group.
 * - It creates a topic with three replicas, writes a record to it at once, and deletes an earlier topic.
 *
 * It prints `ok CALL [NUMBER]` or `failed CALL ERROR` for each call. Its settings are the defaults of the library, except
 * for the login and those that these loops need: ids, commits by the program, and reading from the start. KafkaJS also gets more time to connect.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { ClusterSecurity } from '../../harness/cluster/cluster-security.ts';
import { codePath, projectRoot } from '../../harness/system/paths.ts';
import { endChild, endWithThisProcess } from '../../harness/system/program.ts';
import type { Invocation } from '../../harness/system/toolchain.ts';
import type { Programs, WorkloadClient } from '../workload/programs.ts';

const SOURCES = join(projectRoot, 'test', 'cluster', 'restarts');
const MAX_STDERR_CHARACTERS = 2000;

export const APPLICATIONS: Programs = {
  name: 'restarts',
  python: join(SOURCES, 'application.py'),
  go: join(SOURCES, 'franz-go'),
  java: { directory: join(SOURCES, 'java'), mainClass: 'Application' },
  kafkajs: join(SOURCES, 'kafkajs.js'),
  sluice: codePath('test/cluster/restarts/sluice.ts'),
};

const TOPIC_CALLS = ['create', 'first-send', 'delete'];
const CALLS = ['send', 'consume', 'commit', 'transaction', ...TOPIC_CALLS];

/** The calls of the last loop, as `watchProgress` names them. */
export function topicCallsOf(client: WorkloadClient): string[] {
  return TOPIC_CALLS.map((call) => `${client} ${call}`);
}

export interface Failure {
  readonly client: WorkloadClient;
  readonly call: string;
  readonly error: string;
}

export class Application implements AsyncDisposable {
  readonly client: WorkloadClient;
  /** How often each call has succeeded. */
  readonly successes = new Map<string, number>();
  readonly acknowledged = new Set<string>();
  readonly consumed = new Set<string>();
  readonly #child: ChildProcess;
  #stderr = '';

  constructor(
    client: WorkloadClient,
    program: Invocation,
    security: ClusterSecurity,
    onFailure: (failure: Failure) => void,
  ) {
    this.client = client;
    const settings = { bootstrap: security.bootstrap, security: security.clientSecurity(client), name: client };
    const env = { ...process.env, ...program.environment };
    this.#child = spawn(program.command, [...program.parameters, JSON.stringify(settings)], { env });
    endWithThisProcess(this.#child);
    this.#child.stderr!.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-MAX_STDERR_CHARACTERS);
    });
    createInterface({ input: this.#child.stdout! }).on('line', (line) => {
      const [, result, call = '', rest = ''] = /^(ok|failed) (\S+) ?(.*)$/.exec(line) ?? [];
      if (result === 'ok') this.#count(call, rest);
      else onFailure({ client, call, error: result === undefined ? line : rest });
    });
  }

  #count(call: string, value: string): void {
    this.successes.set(call, (this.successes.get(call) ?? 0) + 1);
    if (call === 'send') this.acknowledged.add(value);
    if (call === 'consume') this.consumed.add(value);
  }

  /** Returns a function that lists the calls that have not succeeded since now. It throws if the program has ended. */
  watchProgress(): () => string[] {
    const before = new Map(this.successes);
    return () => {
      const end = this.#child.exitCode ?? this.#child.signalCode;
      if (end !== null) throw new Error(`${this.client} exited with ${end}: ${this.#stderr}`);
      const waiting = CALLS.filter((call) => this.successes.get(call) === before.get(call));
      return waiting.map((call) => `${this.client} ${call}`);
    };
  }

  [Symbol.asyncDispose](): Promise<void> {
    return endChild(this.#child, 0);
  }
}
