/** Runs the built `sluice` program as a broker in a process of its own, which a test can kill or trace. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { TestConnection } from '../protocol/test-connection.ts';
import { MAIN } from './sluice-command.ts';

export interface BrokerProcess {
  readonly port: number;
  readonly child: ChildProcess;
  connect(): TestConnection;
  /** SIGKILL. */
  kill(): Promise<void>;
  /** SIGTERM. */
  stop(): Promise<void>;
}

export interface BrokerProcessOptions {
  readonly config?: Readonly<Record<string, string>>;
  /** A program with its arguments that runs Node, such as `env` with variables. */
  readonly command?: readonly string[];
  /** The main file of `sluice`. Default: that of the current build. */
  readonly main?: string;
}

/** Rejects with the code and message of the error if the broker does not start. */
export async function startBrokerProcess(
  dataDirectory: string,
  { config = {}, command = [], main = MAIN }: BrokerProcessOptions = {},
): Promise<BrokerProcess> {
  const options = { 'log.dirs': dataDirectory, 'node.id': '1', ...config };
  const settings = Object.entries(options).flatMap(([name, value]) => ['--set', `${name}=${value}`]);
  const address = ['--host', '127.0.0.1', '--port', '0'];
  const start = [main, 'start', ...address, '--log-level', 'silent', '--json', ...settings];
  const [program, ...parameters] = [...command, process.execPath, ...start];
  const child = spawn(program!, parameters, { stdio: ['ignore', 'pipe', 'pipe'] });
  await once(child, 'spawn');
  const ended = new Promise<void>((resolve) => child.once('exit', () => resolve()));
  const errors = text(child.stderr);
  const ready = new Promise<string>((resolve) => child.stdout.once('data', (line: Buffer) => resolve(String(line))));
  const line = await Promise.race([ready, ended]);
  if (line === undefined) throw new Error(errorIn(await errors));
  const port = portOf(line);
  const end = async (signal: NodeJS.Signals): Promise<void> => {
    child.kill(signal);
    await ended;
  };
  return {
    port,
    child,
    connect: () => new TestConnection(port),
    kill: () => end('SIGKILL'),
    stop: () => end('SIGTERM'),
  };
}

function portOf(line: string): number {
  const { addresses } = JSON.parse(line) as { readonly addresses: readonly string[] };
  return Number(addresses[0]!.split(':').at(-1));
}

function errorIn(output: string): string {
  const { error } = JSON.parse(output) as { readonly error: { readonly code: string; readonly message: string } };
  return `${error.code}: ${error.message}`;
}
