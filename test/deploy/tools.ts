/** Finds the programs that the tests of deploy/ run. micromamba installs a missing one into the cache, once. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { type Available, absent, buildOnce, findCommand } from '../harness/system/toolchain.ts';

/** The package of conda-forge for each program. They are written in Go, and run from any folder. */
const PACKAGES = {
  helm: 'kubernetes-helm=4.2.0',
  'kube-apiserver': 'kubernetes-server=1.34.3',
  kubectl: 'kubernetes-client=1.34.3',
  etcd: 'etcd=3.4.16',
  'docker-compose': 'docker-compose=5.5.1',
  prometheus: 'prometheus=2.34.0',
} as const;
const INSTALL_TIMEOUT_MS = 600_000;

export type Tool = keyof typeof PACKAGES | 'promtool';
export const TOOLS = [...Object.keys(PACKAGES), 'promtool'] as Tool[];

/** Returns the path of the program. A machine without micromamba uses its own. */
export async function findTool(name: Tool): Promise<Available<string>> {
  // The package of conda-forge lacks it.
  if (name === 'promtool') return onPath(name, 'install the system package prometheus');
  const directory = join(cacheDirectory(), PACKAGES[name].replace('=', '-'));
  const path = join(directory, 'prefix', 'bin', name);
  if (existsSync(path)) return { value: path };
  const micromamba = findCommand('micromamba');
  if (micromamba === undefined) return onPath(name, 'install it, or micromamba');
  const create = ['create', '--yes', '--quiet', '--override-channels', '--channel', 'conda-forge', PACKAGES[name]];
  try {
    await buildOnce(directory, (temporary) =>
      runSuccessfully(micromamba, [...create, '--prefix', join(temporary, 'prefix')], {
        timeoutMs: INSTALL_TIMEOUT_MS,
      }),
    );
  } catch (error) {
    return absent(`${name} cannot be installed: ${(error as Error).message}`);
  }
  return existsSync(path) ? { value: path } : absent(`${PACKAGES[name]} has no ${name}`);
}

function onPath(name: Tool, remedy: string): Available<string> {
  const path = findCommand(name);
  return path === undefined ? absent(`no ${name}: ${remedy}`) : { value: path };
}
