/**
 * Podman for the tests of a file, with the image of deploy/Dockerfile. Docker's own `docker` and `docker compose` reach it at its
 * socket. Its bridges, published ports and mounts exist only in the sandbox of the file.
 */
import { execFileSync, spawn } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { after, it, type TestContext } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { cacheDirectory } from '../harness/system/paths.ts';
import { endChild, endWithThisProcess, type ProgramOptions, runSuccessfully } from '../harness/system/program.ts';
import { insideSandbox } from '../harness/system/sandbox.ts';
import { type Available, absent, requireToolchain } from '../harness/system/toolchain.ts';
import { configurePodman, copyStorage, findImageStore } from './image.ts';
import { findTool } from './tools.ts';

export type Variables = Readonly<Record<string, string>>;

export interface Engine {
  /** An empty folder for this test, and the working directory of `run`. */
  readonly directory: string;
  /** The clone from which the image was built. */
  readonly clone: string;
  /** Runs lines of bash, which have `docker`, `podman` and `sluice`. Returns their output, and fails if one of them fails. */
  run(lines: string | readonly string[], options?: ProgramOptions): Promise<string>;
}

interface Podman {
  readonly directory: string;
  readonly clone: string;
  readonly environment: Variables;
  stop(): Promise<void>;
}

/** Containers reach the programs of a test at this address. */
export const HOST_ADDRESS = '192.0.2.254';
const SOCKET = '/run/podman.sock';
const POLL_MS = 50;

/** Podman leaves the schedule of health checks to systemd, which the sandbox lacks. */
const RUN_HEALTH_CHECKS = `while sleep 1; do
  podman ps --quiet --filter health=starting | xargs -r -n 1 -P 0 podman healthcheck run
done`;
const REMOVE_ALL = 'podman rm --all --force --time 0; podman volume rm --all; podman network prune --force';
const PRINT_LOGS = 'for id in $(podman ps --all --quiet); do podman logs --names --tail 20 $id 2>&1; done';

let starting: Promise<Available<Podman>> | undefined;
after(async () => (await starting)?.value?.stop());

/** Declares a test that starts without containers, volumes and networks. */
export function itWithEngine(title: string, test: (engine: Engine, context: TestContext) => Promise<void>): void {
  it(title, async (context) => {
    starting ??= startPodman();
    const podman = requireToolchain(context, await starting);
    if (podman === undefined) return;
    const directory = mkdtempSync(join(podman.directory, 'test-'));
    const run: Engine['run'] = async (lines, options) => {
      const { stdout } = await runSuccessfully(
        'bash',
        ['-ec', [`sluice() { ${SLUICE} "$@"; }`, lines].flat().join('\n')],
        {
          workingDirectory: directory,
          ...options,
          environment: { ...podman.environment, ...options?.environment },
        },
      );
      return String(stdout);
    };
    try {
      await test({ directory, clone: podman.clone, run }, context);
    } catch (error) {
      context.diagnostic(await run(PRINT_LOGS));
      throw error;
    } finally {
      await run(REMOVE_ALL);
    }
  });
}

export function quoted(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`;
}

/** The flags of `docker run` for these variables. */
export function flagsOf(variables: Variables): string {
  return Object.entries(variables)
    .map((pair) => `-e ${quoted(pair.join('='))}`)
    .join(' ');
}

/** A line of bash that waits for a line in the log of a container, and fails if the container ends first. */
export function untilLogged(container: string, pattern: string): string {
  const isRunning = `test $(docker inspect -f '{{.State.Running}}' ${container}) = true`;
  return `until docker logs ${container} 2>&1 | grep -qE ${quoted(pattern)}; do ${isRunning}; sleep 0.2; done`;
}

/** The same for the result of its health check. */
export function untilHealthy(container: string): string {
  const state = `$(docker inspect -f '{{.State.Status}},{{.State.Health.Status}}' ${container})`;
  return `while state=${state}; test $state != running,healthy; do test $state = running,starting; sleep 0.2; done`;
}

/**
 * A line that prints the exit code of a container when it has ended. In Podman 4.3, `wait` takes 20 seconds, and so does what
 * depends on it, such as `docker kill` with SIGKILL.
 */
export function exitCodeOf(container: string): string {
  const inspect = (field: string) => `docker inspect -f '{{.State.${field}}}' ${container}`;
  return `while test $(${inspect('Running')}) = true; do sleep 0.1; done; ${inspect('ExitCode')}`;
}

const SLUICE = [process.execPath, MAIN].map(quoted).join(' ');

async function startPodman(): Promise<Available<Podman>> {
  if (!insideSandbox()) return absent('no namespaces');
  const [store, docker, compose] = [await findImageStore(), await findTool('docker'), await findTool('docker-compose')];
  if (store.value === undefined) return store;
  if (docker.value === undefined) return docker;
  if (compose.value === undefined) return compose;
  // Hard links need the file system of the cache.
  const directory = mkdtempSync(join(cacheDirectory(), 'podman-running.'));
  copyStorage(store.value, directory);
  writeFileSync(join(directory, 'config.json'), '{}');
  mkdirSync(join(directory, 'cli-plugins'));
  symlinkSync(compose.value, join(directory, 'cli-plugins', 'docker-compose'));
  // An empty /run hides the systemd and the Docker of the machine.
  execFileSync('sh', ['-ec', `mount -t tmpfs none /run; ip address add ${HOST_ADDRESS}/32 dev lo`]);
  const environment = {
    // With a path of more than 50 characters, Podman does not clean up after a container.
    ...configurePodman(directory, '/run/storage'),
    DISABLE_HC_SYSTEMD: 'true',
    PATH: `${dirname(docker.value)}${delimiter}${process.env['PATH']}`,
    DOCKER_HOST: `unix://${SOCKET}`,
    DOCKER_CONFIG: directory,
    // Podman has no BuildKit.
    DOCKER_BUILDKIT: '0',
  };
  const children = ['exec podman system service --time 0 $DOCKER_HOST', RUN_HEALTH_CHECKS].map((script) =>
    spawn('sh', ['-c', script], { env: { ...process.env, ...environment }, stdio: 'ignore' }),
  );
  children.forEach(endWithThisProcess);
  const stop = async (): Promise<void> => {
    await Promise.all(children.map((child) => endChild(child, 0)));
    // A health check that is still running must not write to the folder during its removal.
    execFileSync('sh', ['-ec', `mv "$0" "$0.old"; umount -qlR "$0.old/storage/overlay" || true`, directory]);
    rmSync(`${directory}.old`, { recursive: true });
  };
  while (!existsSync(SOCKET)) {
    if (children[0]!.exitCode !== null) throw new Error(`podman system service ended with ${children[0]!.exitCode}`);
    await setTimeout(POLL_MS);
  }
  return { value: { directory, clone: join(store.value, 'clone'), environment, stop } };
}
