/**
 * Builds deploy/Dockerfile with Podman, into an image store in the cache. Nothing is pulled: the base image is made here from
 * Debian's packages and the Node of npm's registry.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { cacheDirectory, projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { isRealRoot } from '../harness/system/sandbox.ts';
import { type Available, absent, buildOnce, findCommand } from '../harness/system/toolchain.ts';

export const IMAGE = 'docker.io/library/sluice:latest';
export const BASE_IMAGE = 'docker.io/library/node:26-slim';
const NODE_VERSION = process.env['SLUICE_IMAGE_NODE'] ?? '26.15.1';
const BUILD_TIMEOUT_MS = 900_000;

/** As in the official image, the user 1000 is `node`. npm gets the registry and the authorities that this machine uses. */
const MAKE_BASE_IMAGE = `
debootstrap --variant=minbase bookworm root
chroot root sh -c 'apt-get install -y libatomic1 && apt-get clean && useradd --uid 1000 --create-home node'
mkdir -p root/usr/local/{etc,lib/node_modules/npm}
tar xzf "$(npm pack --silent node-linux-${process.arch}@${NODE_VERSION})" -C root/usr/local --strip-components=1 package/bin/node
tar xzf "$(npm pack --silent npm@11.21.3)" -C root/usr/local/lib/node_modules/npm --strip-components=1
ln -s ../lib/node_modules/npm/bin/npm-cli.js root/usr/local/bin/npm
cp /etc/ssl/certs/ca-certificates.crt root/usr/local/etc
printf '%s\\n' cafile=/usr/local/etc/ca-certificates.crt "registry=$(npm config get registry)" audit=false update-notifier=false \\
  > root/usr/local/etc/npmrc
tar c -C root . | podman import --change ENV=PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin - ${BASE_IMAGE}
rm -rf root *.tgz`;

/** The tag keeps the layers of the first stage, so that the next build needs no network. */
const BUILD_IMAGE = `
build() { podman build --format docker --layers --pull=never --network host -f deploy/Dockerfile "$@" .; }
cd clone
build --target build -t sluice-build
build -t ${IMAGE}
podman image prune --force`;

/** These files do not change what the image runs. */
const NO_INPUT = /^(test|docs|bench|examples|deploy\/helm|\.ci|\.github)\/|\.md$|\.test\.ts$/;

/**
 * Returns a folder with `storage`, which has the image and its layers, and `clone`, from which it was built. A build starts from
 * the layers of the one before, and needs the network only if the packages have changed.
 */
export async function findImageStore(): Promise<Available<string>> {
  if (!isRealRoot()) return absent('Podman needs Linux and root');
  const missing = ['podman', 'debootstrap'].find((name) => findCommand(name) === undefined);
  if (missing !== undefined) return absent(`no ${missing}: install the system packages of part_deploy in .ci/nightly`);
  const base = join(cacheDirectory(), `podman-base-${digestOf([MAKE_BASE_IMAGE])}`);
  await buildOnce(base, (directory) => runPodman(directory, MAKE_BASE_IMAGE));
  const files = projectFiles();
  const inputs = files.filter((file) => !NO_INPUT.test(file));
  const contents = inputs.flatMap((file) => [file, readFileSync(join(projectRoot, file))]);
  const prefix = `podman-image-${digestOf([base, projectRoot])}-`;
  const store = join(cacheDirectory(), prefix + digestOf([BUILD_IMAGE, ...contents]));
  // A name with a dot is a build that has not ended.
  const older = readdirSync(cacheDirectory())
    .filter((name) => name.startsWith(prefix) && !name.includes('.') && name !== basename(store))
    .map((name) => join(cacheDirectory(), name));
  await buildOnce(store, async (directory) => {
    copyStorage(older[0] ?? base, directory);
    for (const file of files) cpSync(join(projectRoot, file), join(directory, 'clone', file));
    await runPodman(directory, BUILD_IMAGE);
  });
  for (const directory of older) rmSync(directory, { recursive: true, force: true });
  return { value: store };
}

/** Layers never change, so hard links copy them in a second. Podman writes its lock files in place. */
export function copyStorage(from: string, to: string): void {
  execFileSync('cp', ['-al', join(from, 'storage'), to]);
  execFileSync('find', [join(to, 'storage'), '-maxdepth', '2', '-name', '*.lock', '-delete']);
}

/** Returns the variables with which Podman keeps all its state in this folder. */
export function configurePodman(directory: string, runRoot = join(directory, 'state', 'run')): Record<string, string> {
  const state = join(directory, 'state');
  mkdirSync(state, { recursive: true });
  const files = {
    CONTAINERS_STORAGE_CONF: `[storage]
driver = "overlay"
graphroot = "${directory}/storage"
runroot = "${runRoot}"`,
    // Podman's own limits can be above those of the machine.
    CONTAINERS_CONF: `[containers]
default_ulimits = ["nofile=16384:16384", "nproc=4096:4096"]
log_driver = "k8s-file"
[network]
network_backend = "netavark"
network_config_dir = "${state}/networks"
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
lock_type = "file"
pull_policy = "never"
runtime = "runc"
static_dir = "${state}/libpod"
tmp_dir = "${state}/tmp"
volume_path = "${state}/volumes"`,
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(state, name), `${text}\n`);
  return Object.fromEntries(Object.keys(files).map((name) => [name, join(state, name)]));
}

/** The mounts of the build end with its namespace. */
async function runPodman(directory: string, script: string): Promise<void> {
  const options = { workingDirectory: directory, environment: configurePodman(directory), timeoutMs: BUILD_TIMEOUT_MS };
  await runSuccessfully('unshare', ['--mount', 'bash', '-eo', 'pipefail', '-c', `exec >&2${script}`], options);
  rmSync(join(directory, 'state'), { recursive: true });
}

function projectFiles(): string[] {
  const list = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const files = execFileSync('git', list, { cwd: projectRoot, encoding: 'utf8' }).split('\0');
  return files.filter((file) => file !== '' && existsSync(join(projectRoot, file))).sort();
}

function digestOf(parts: readonly (string | Buffer)[]): string {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest('hex').slice(0, 16);
}
