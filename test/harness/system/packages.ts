/** Puts the tarballs of `npm run packages` into a project outside the repository, without a registry. */
import { cpSync, mkdirSync, readFileSync } from 'node:fs';
import { join, relative, resolve } from 'node:path';
import { dependenciesOf } from '../../../src/server/system/process/installed-files.ts';
import { builtPath, projectRoot } from './paths.ts';
import { runSuccessfully } from './program.ts';

const TIMEOUT_MS = 180_000;

export interface Tarballs {
  readonly full: string;
  readonly client: string;
  readonly kafkajs: string;
}

/** Packs the last build into `folder`. */
export async function writeTarballs(folder: string, ...options: readonly string[]): Promise<Tarballs> {
  const parameters = ['scripts/release/write-packages.ts', '--out', resolve(folder), ...options];
  const { stdout } = await runSuccessfully(process.execPath, parameters, {
    workingDirectory: builtPath('..'),
    timeoutMs: TIMEOUT_MS,
  });
  const [full, client, kafkajs] = String(stdout).trim().split('\n');
  return { full: full!, client: client!, kafkajs: kafkajs! };
}

/** Installs a package under this name, without its dependencies. Returns its manifest. */
export async function unpack(tarball: string, project: string, name: string) {
  const folder = join(project, 'node_modules', name);
  mkdirSync(folder, { recursive: true });
  await runSuccessfully('tar', ['-xzf', tarball, '--strip-components=1', '-C', folder], { timeoutMs: TIMEOUT_MS });
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

/** Copies the dependencies of `sluice` from the repository. npm does not install the optional peer. */
export function copyDependencies(project: string): void {
  for (const { path } of dependenciesOf(projectRoot).filter((each) => !each.path.includes('@bufbuild'))) {
    cpSync(path, join(project, relative(projectRoot, path)), { recursive: true, dereference: true });
  }
}
