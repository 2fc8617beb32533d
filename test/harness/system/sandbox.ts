/**
 * A sandbox for a test run: its own namespaces for network, mounts and processes. In it, root (or a user who may create
 * user namespaces) can build bridges, cut links and mount small disks without any effect on the machine. When the first
 * process of the sandbox ends, for whatever reason, the kernel ends all others and removes everything that they
 * created.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdtempSync, openSync, readFileSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { dirname, join } from 'node:path';

/** Set in the environment of processes in the sandbox. */
const SANDBOX_VARIABLE = 'SLUICE_CLUSTER_SANDBOX';
const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child', '--mount-proc'];
/** `ip netns` keeps names in /run/netns. A separate mount there makes them disappear with the sandbox. */
const PREPARE_COMMAND = [
  'ip link set lo up',
  'mkdir -p /run/netns 2>/dev/null || mount -t tmpfs none /run',
  'mkdir -p /run/netns',
  'mount -t tmpfs none /run/netns',
].join(' && ');
const PROBE_COMMAND = `${PREPARE_COMMAND} && ip netns add probe && ip link add name probe0 type bridge`;
/** The first process is a shell, because it has to reap orphaned processes. */
const RUN_COMMAND = `${PREPARE_COMMAND} && { "$@" & wait $!; }`;

export function insideSandbox(): boolean {
  return process.env[SANDBOX_VARIABLE] !== undefined;
}

let cachedPrefix: readonly string[] | undefined | 'unknown' = 'unknown';

/** Returns the command prefix that runs a program in a sandbox, or undefined if the machine does not permit one. */
export function sandboxPrefix(): readonly string[] | undefined {
  if (cachedPrefix !== 'unknown') return cachedPrefix;
  const prefixes = [
    ['unshare', ...NAMESPACES],
    ['unshare', '--user', '--map-root-user', ...NAMESPACES],
  ];
  const permitted = prefixes.find(([command, ...parameters]) => {
    return (
      spawnSync(command!, [...parameters, 'sh', '-c', PROBE_COMMAND], { stdio: 'ignore', timeout: 10_000 }).status === 0
    );
  });
  cachedPrefix = permitted && ['env', `${SANDBOX_VARIABLE}=1`, ...permitted, 'sh', '-c', RUN_COMMAND, 'sandbox'];
  return cachedPrefix;
}

export interface CommandOptions {
  readonly cwd?: string;
  readonly env?: NodeJS.ProcessEnv;
  /** Buffers the output until the command exits, so that concurrent commands do not interleave. */
  readonly holdsOutput?: boolean;
  /** Kills the command and the processes that it has started. */
  readonly stop?: AbortSignal;
}

/** Runs a command in a sandbox if the machine permits one, otherwise directly. */
export function runInSandbox(command: readonly string[], options: CommandOptions = {}): Promise<number> {
  const prefix = insideSandbox() ? [] : (sandboxPrefix() ?? []);
  return runCommand([...prefix, ...command], options);
}

/** Runs a command with this process's input and output, and forwards signals to it. Resolves to its exit code. */
export function runCommand(
  command: readonly string[],
  { cwd, env, holdsOutput = false, stop }: CommandOptions = {},
): Promise<number> {
  const [program, ...parameters] = command;
  // A file, because processes that the command leaves behind would keep a pipe open.
  const file = holdsOutput ? join(mkdtempSync(join(tmpdir(), 'sluice-output-')), 'output') : undefined;
  const output = file === undefined ? 'inherit' : openSync(file, 'w');
  // A detached process leads a process group, so one signal reaches all of its children.
  const detached = stop !== undefined && process.platform !== 'win32';
  const child = spawn(program!, parameters, { stdio: ['inherit', output, output], cwd, env, detached });
  const isSandbox = command.includes(RUN_COMMAND);
  const forward = (signal: NodeJS.Signals): void => {
    if (detached) process.kill(-child.pid!, signal);
    // `unshare` ignores SIGTERM. Killing it kills the sandbox too. The terminal sends Ctrl-C to the sandbox directly.
    else child.kill(signal === 'SIGTERM' && isSandbox ? 'SIGKILL' : signal);
  };
  const kill = (): void => forward('SIGKILL');
  if (stop?.aborted) kill();
  stop?.addEventListener('abort', kill);
  process.on('SIGINT', forward);
  process.on('SIGTERM', forward);
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('exit', (code, signal) => {
      if (file !== undefined) {
        process.stdout.write(readFileSync(file));
        rmSync(dirname(file), { recursive: true });
      }
      stop?.removeEventListener('abort', kill);
      process.off('SIGINT', forward);
      process.off('SIGTERM', forward);
      resolve(code ?? 128 + constants.signals[signal!]);
    });
  });
}

/** A sandbox can map an ordinary user to uid 0. Only the initial user namespace, which maps every ID, may mount a block device. */
export function isRealRoot(): boolean {
  if (process.platform !== 'linux' || process.getuid?.() !== 0) return false;
  return /^\s*0\s+0\s+4294967295$/m.test(readFileSync('/proc/self/uid_map', 'utf8'));
}
