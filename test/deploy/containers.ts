/**
 * Stands in for a container engine. The command and the health check come from the Dockerfile. Each service gets a network
 * namespace on one bridge, its name as host name, and a directory for the fixed paths of the image.
 */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { MAIN } from '../harness/sluice/sluice-process.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { sandboxPrefix } from '../harness/system/sandbox.ts';

export type Variables = Readonly<Record<string, string>>;

export interface ContainerRun {
  /** The variables of each service, by its name. `$ROOT` in a value stands for its `/`. */
  readonly services?: Readonly<Record<string, Variables>>;
  /** Creates the mounted files. `directory` has a folder for each service, and is the working directory of the lines. */
  readonly mount?: (directory: string) => void;
  /** Lines of bash that run before the services start. */
  readonly before?: readonly string[];
  /** Lines of bash that run on the host when all services are healthy. `inside SERVICE COMMAND` runs a command in one. */
  readonly lines: readonly string[];
}

const prefix = sandboxPrefix();
const SCRIPT_TIMEOUT_MS = 120_000;
const HOST_ADDRESS = '192.0.2.254';

export const skip = prefix === undefined && process.env['CI'] !== 'true' && 'this machine permits no namespaces';

export function readProjectFile(path: string): string {
  return readFileSync(join(projectRoot, path), 'utf8');
}

/** Returns the output of the lines. Fails if one of them fails, or if a service does not end cleanly on SIGTERM. */
export function runContainers({ services = {}, mount, before = [], lines }: ContainerRun): string {
  assert.ok(prefix !== undefined, 'this machine permits no namespaces');
  const directory = makeTemporaryDirectory('sluice-containers');
  try {
    const names = Object.keys(services);
    installCommands(join(directory, 'bin'));
    for (const [name, variables] of Object.entries(services)) writeVariables(join(directory, name), variables);
    mount?.(directory);
    const script = [
      ...networkLines(names),
      'inside() { ip netns exec $1 unshare --uts bash -c \'hostname $0; . $0/variables; exec "$@"\' "$@"; }',
      "trap 'tail -n 20 */log >&2' ERR",
      ...before,
      ...names.map(
        (name) =>
          `inside ${name} bash -c 'echo $$ > ${name}/pid; exec ${commandOf('CMD')}' &> ${name}/log & jobs+=($!)`,
      ),
      ...names.map(
        (name, index) => `until inside ${name} ${commandOf('HEALTHCHECK')} >&2; do kill -0 \${jobs[${index}]}; done`,
      ),
      ...lines,
      ...names.map((name, index) => `kill $(cat ${name}/pid); wait \${jobs[${index}]}`).reverse(),
    ];
    const env = { PATH: `${directory}/bin:${directory}/bin/usr/bin:${process.env['PATH']}`, HOME: directory };
    const options = {
      cwd: directory,
      env,
      encoding: 'utf8',
      timeout: SCRIPT_TIMEOUT_MS,
      killSignal: 'SIGKILL',
    } as const;
    const { status, stdout, stderr } = spawnSync(
      prefix[0]!,
      [...prefix.slice(1), 'bash', '-ec', script.join('\n')],
      options,
    );
    assert.equal(status, 0, `${stdout}\n${stderr}`);
    return stdout;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

export function commandOf(instruction: string): string {
  const json = new RegExp(`^${instruction} .*?(\\[.*\\])$`, 'm').exec(readProjectFile('deploy/Dockerfile'))![1]!;
  return (JSON.parse(json) as string[]).join(' ');
}

function installCommands(bin: string): void {
  mkdirSync(bin);
  writeFileSync(join(bin, 'sluice'), `#!/bin/sh\nexec '${process.execPath}' '${MAIN}' "$@"\n`, { mode: 0o755 });
  execFileSync('sh', [join(projectRoot, 'deploy/install-tools.sh'), bin]);
}

function writeVariables(root: string, variables: Variables): void {
  mkdirSync(root);
  const lines = Object.entries({ ...variables, SLUICE_CONTAINER_ROOT: root }).map(
    ([name, value]) => `export ${name}='${value.replaceAll('$ROOT', root).replaceAll("'", "'\\''")}'\n`,
  );
  writeFileSync(join(root, 'variables'), lines.join(''));
}

/** The services reach the host under the name `host`. */
function networkLines(names: readonly string[]): string[] {
  return [
    `ip link add engine type bridge; ip address add ${HOST_ADDRESS}/24 dev engine; ip link set engine up`,
    `printf '127.0.0.1 localhost\\n${HOST_ADDRESS} host\\n' > hosts; mount --bind hosts /etc/hosts`,
    ...names.flatMap((name, index) => [
      `ip netns add ${name}; ip link add port${index} master engine up type veth peer name eth0 netns ${name}`,
      `ip -n ${name} address add 192.0.2.${index + 1}/24 dev eth0; ip -n ${name} link set eth0 up; ip -n ${name} link set lo up`,
      `echo 192.0.2.${index + 1} ${name} >> hosts`,
    ]),
  ];
}
