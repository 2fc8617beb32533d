/** Pinned versions of Node, Bun, Deno and two tools, which npm installs into the cache on first use. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from './paths.ts';
import { runSuccessfully } from './program.ts';
import { type Available, absent, buildOnce } from './toolchain.ts';

export const RUNTIME_VERSIONS = {
  node: '26.15.1',
  bun: '1.5.0',
  deno: '2.9.11',
  pnpm: '12.32.0',
  webpack: '5.114.6',
} as const;
type Program = keyof typeof RUNTIME_VERSIONS;
export type Runtime = Exclude<Program, 'pnpm' | 'webpack'>;

const INSTALL_TIMEOUT_MS = 300_000;
const { platform, arch } = process;

/** The package with the program for this machine, and the program's path in it. These packages need no install script. */
const PROGRAMS: Readonly<Record<Program, readonly [string, string]>> = {
  node: [`node-${platform === 'darwin' && arch === 'arm64' ? 'bin-' : ''}${platform}-${arch}`, 'bin/node'],
  bun: [`@oven/bun-${platform}-${arch === 'arm64' ? 'aarch64' : arch}`, 'bin/bun'],
  deno: [`@deno/${platform}-${arch}${platform === 'linux' ? '-glibc' : ''}`, 'deno'],
  pnpm: [`@pnpm/exe.${platform}-${arch}`, 'pnpm'],
  webpack: ['webpack', 'lib/index.js'],
};

/** Returns the path of the program. */
export async function findRuntime(
  runtime: Program,
  version: string = RUNTIME_VERSIONS[runtime],
): Promise<Available<string>> {
  const [name, program] = PROGRAMS[runtime];
  const directory = join(cacheDirectory(), `${runtime}-${version}`);
  const install = ['install', '--ignore-scripts', '--no-audit', '--no-fund', `${name}@${version}`];
  try {
    await buildOnce(directory, (temporary) =>
      runSuccessfully('npm', [...install, '--prefix', temporary], { timeoutMs: INSTALL_TIMEOUT_MS }),
    );
  } catch (error) {
    return absent(`${runtime} ${version} cannot be installed: ${(error as Error).message}`);
  }
  const path = join(directory, 'node_modules', name, program);
  return existsSync(path) ? { value: path } : absent(`${name} has no ${program}`);
}

/** The newest release of a Node line that `findRuntime` can install. */
export async function newestNodeVersion(line: number): Promise<string> {
  const view = ['view', `${PROGRAMS.node[0]}@${line}`, 'version', '--json'];
  const { stdout } = await runSuccessfully('npm', view, { timeoutMs: INSTALL_TIMEOUT_MS });
  const versions: string[] = [JSON.parse(String(stdout))].flat();
  return versions.sort(new Intl.Collator('en', { numeric: true }).compare).at(-1)!;
}
