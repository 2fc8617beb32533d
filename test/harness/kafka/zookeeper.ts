/**
 * Runs a real ZooKeeper ensemble. Maven downloads the server once. Each server is a process with a temporary directory,
 * on loopback by default. Ends only processes that it started.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { projectRoot } from '../system/paths.ts';
import { unusedPorts } from '../system/ports.ts';
import { endChild, endWithThisProcess } from '../system/program.ts';
import type { Available } from '../system/toolchain.ts';
import { mavenClassPath } from './maven-jars.ts';

export interface EnsembleOptions {
  /** The address of each server; loopback by default. */
  readonly hosts?: readonly string[];
  /** The command prefix of each server, e.g. `['ip', 'netns', 'exec', 'z1']`. */
  readonly prefixes?: readonly (readonly string[])[];
  /** The unit of ZooKeeper's timeouts: a session lasts 2 to 20 ticks. */
  readonly tickMs?: number;
  /** The shortest session timeout that a client can get. */
  readonly minSessionMs?: number;
  /** More properties for the configuration file. */
  readonly settings?: Readonly<Record<string, string>>;
}

export interface EnsembleNode {
  /** Starts at 1. */
  readonly id: number;
  readonly host: string;
  readonly port: number;
  /** host:port */
  readonly address: string;
  readonly running: boolean;
  /** Sends SIGKILL. Resolves when the process is gone. */
  kill(): Promise<void>;
  /** Sends SIGSTOP: connections stay open, but the server does not answer. */
  suspend(): void;
  /** Sends SIGCONT. */
  resume(): void;
  /**
   * Starts the process with its existing data. Resolves when the server is part of a quorum, or at once if `wait` is
   * false.
   */
  start(options?: { readonly wait?: boolean }): Promise<void>;
  /** Removes all data. The process must be stopped. */
  wipe(): void;
  /** 'leader', 'follower' or 'standalone'; undefined if the server does not answer requests. */
  role(): Promise<string | undefined>;
  /** The complete output of the process. */
  output(): string;
}

export interface Ensemble {
  /** host:port,host:port,... */
  readonly connect: string;
  readonly nodes: readonly EnsembleNode[];
  /** Ends all servers and removes their directories. */
  close(): Promise<void>;
}

/** Debian's 3.8.0 sometimes stops committing writes after an election. */
const ZOOKEEPER_VERSION = '3.10.0';
const NETTY_VERSION = '4.2.22.Final';
const START_TIMEOUT_MS = 60_000;
const POLL_MS = 50;
const PROBE_TIMEOUT_MS = 1000;
const JVM_FLAGS = ['-Xmx192m', '-XX:+UseSerialGC', '-XX:TieredStopAtLevel=1', '-Xshare:auto'];
const SYSTEM_PROPERTIES = {
  'zookeeper.admin.enableServer': 'false',
  'zookeeper.jmx.log4j.disable': 'true',
  'org.slf4j.simpleLogger.showDateTime': 'true',
  // The page cache survives a killed process, so fsync would matter only if the machine crashed.
  'zookeeper.forceSync': 'no',
};

/** The class path of the server, or the reason why it is not available. */
export function findZooKeeper(): Promise<Available<string>> {
  return mavenClassPath({
    name: `zookeeper-${ZOOKEEPER_VERSION}`,
    pom: join(projectRoot, 'test', 'harness', 'kafka', 'zookeeper.pom.xml'),
    properties: { 'zookeeper.version': ZOOKEEPER_VERSION, 'netty.version': NETTY_VERSION },
    required: [
      `zookeeper-${ZOOKEEPER_VERSION}.jar`,
      `zookeeper-jute-${ZOOKEEPER_VERSION}.jar`,
      `netty-handler-${NETTY_VERSION}.jar`,
    ],
  });
}

/** Starts an ensemble of `count` servers and waits until all of them answer requests. */
export async function startEnsemble(count: number, options: EnsembleOptions = {}): Promise<Ensemble> {
  const { value: classPath, reason } = await findZooKeeper();
  if (classPath === undefined) throw new Error(`ZooKeeper is not available: ${reason}`);
  const home = mkdtempSync(join(tmpdir(), 'zookeeper-'));
  const ports = await unusedPorts(count * 3);
  const hosts = Array.from({ length: count }, (_, index) => options.hosts?.[index] ?? '127.0.0.1');
  const peers = hosts.map((host, index) => `server.${index + 1}=${host}:${ports[index * 3]}:${ports[index * 3 + 1]}`);
  const nodes = hosts.map((host, index) => {
    const port = ports[index * 3 + 2]!;
    const directory = prepare(home, { id: index + 1, host, port, peers: count > 1 ? peers : [], options });
    const prefix = options.prefixes?.[index] ?? [];
    return new ServerProcess({ id: index + 1, host, port, directory, classPath, prefix });
  });
  const close = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.kill()));
    rmSync(home, { recursive: true, force: true, maxRetries: 3 });
  };
  try {
    await Promise.all(nodes.map((node) => node.start()));
  } catch (error) {
    const outputs = nodes.map((node) => node.output().slice(-2000)).join('\n');
    await close();
    throw new Error(`ZooKeeper did not start:\n${outputs}`, { cause: error });
  }
  return { connect: nodes.map(({ address }) => address).join(','), nodes, close };
}

interface ServerFiles {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly peers: readonly string[];
  readonly options: EnsembleOptions;
}

/** Writes the configuration of a server. Returns its directory. */
function prepare(home: string, { id, host, port, peers, options }: ServerFiles): string {
  const directory = join(home, String(id));
  const dataDir = join(directory, 'data');
  mkdirSync(dataDir, { recursive: true });
  writeFileSync(join(dataDir, 'myid'), `${id}\n`);
  const settings: Record<string, string> = {
    dataDir,
    clientPort: String(port),
    clientPortAddress: host,
    tickTime: String(options.tickMs ?? 500),
    minSessionTimeout: String(options.minSessionMs ?? 500),
    maxSessionTimeout: '60000',
    initLimit: '20',
    syncLimit: '6',
    maxClientCnxns: '0',
    'admin.enableServer': 'false',
    '4lw.commands.whitelist': '*',
    ...options.settings,
  };
  const lines = [...Object.entries(settings).map(([key, value]) => `${key}=${value}`), ...peers];
  writeFileSync(join(directory, 'zoo.cfg'), `${lines.join('\n')}\n`);
  return directory;
}

interface ServerOptions {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly directory: string;
  readonly classPath: string;
  readonly prefix: readonly string[];
}

class ServerProcess implements EnsembleNode {
  readonly id: number;
  readonly host: string;
  readonly port: number;
  readonly address: string;
  readonly #options: ServerOptions;
  #child: ChildProcess | undefined;

  constructor(options: ServerOptions) {
    this.#options = options;
    this.id = options.id;
    this.host = options.host;
    this.port = options.port;
    this.address = `${options.host}:${options.port}`;
  }

  get running(): boolean {
    return this.#child !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  async start(options: { readonly wait?: boolean } = {}): Promise<void> {
    if (!this.running) this.#launch();
    if (options.wait === false) return;
    const deadline = performance.now() + START_TIMEOUT_MS;
    while ((await this.role()) === undefined) {
      if (!this.running) throw new Error(`ZooKeeper server ${this.id} exited`);
      if (performance.now() > deadline) throw new Error(`ZooKeeper server ${this.id} has no quorum`);
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }

  #launch(): void {
    const { directory, classPath, prefix } = this.#options;
    const properties = Object.entries(SYSTEM_PROPERTIES).map(([key, value]) => `-D${key}=${value}`);
    const main = 'org.apache.zookeeper.server.quorum.QuorumPeerMain';
    const java = [...JVM_FLAGS, ...properties, '-cp', classPath, main, join(directory, 'zoo.cfg')];
    const [command, ...parameters] = [...prefix, 'java', ...java];
    const output = openSync(join(directory, 'output.log'), 'a');
    this.#child = spawn(command!, parameters, { stdio: ['ignore', output, output] });
    endWithThisProcess(this.#child);
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    child.kill('SIGKILL');
    await endChild(child, 0);
  }

  wipe(): void {
    rmSync(join(this.#options.directory, 'data', 'version-2'), { recursive: true });
  }

  suspend(): void {
    this.#child?.kill('SIGSTOP');
  }

  resume(): void {
    this.#child?.kill('SIGCONT');
  }

  async role(): Promise<string | undefined> {
    const response = await fourLetterCommand(this.host, this.port, 'srvr');
    return /^Mode: (\w+)/m.exec(response)?.[1];
  }

  output(): string {
    const file = join(this.#options.directory, 'output.log');
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }
}

/** Returns the response to one of ZooKeeper's four-letter commands, or an empty string if there is none. */
function fourLetterCommand(host: string, port: number, command: string): Promise<string> {
  return new Promise((resolve) => {
    const chunks: Buffer[] = [];
    const socket = connect({ host, port });
    const finish = (): void => {
      socket.destroy();
      resolve(Buffer.concat(chunks).toString());
    };
    socket.setTimeout(PROBE_TIMEOUT_MS, finish);
    socket.on('connect', () => socket.write(command));
    socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    socket.on('error', finish);
    socket.on('end', finish);
  });
}
