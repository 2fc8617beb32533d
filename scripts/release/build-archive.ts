/**
 * Packs the built CLI, its installed dependencies and the current version of Node into a standalone archive for this
 * platform. The build's code cache matches that Node version. With --wheel, packs the same files and the pytest plugin
 * into a Python wheel. With --maven, installs them and the JUnit extension in the local Maven repository.
 *
 * If the running Node needs shared libraries or has no license file, downloads the official release instead, from nodejs.org or
 * NODEJS_ORG_MIRROR. --node-license avoids that download if only the license is missing.
 *
 * usage: npm run archive [-- --wheel | --maven] [--out DIRECTORY] [--node-license FILE]
 */
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { dependenciesOf } from '../../src/server/system/process/installed-files.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { runSuccessfully } from '../../test/harness/system/program.ts';
import { runAsProgram } from '../run-as-program.ts';
import { checkMaven, installMavenModules } from './install-maven-modules.ts';
import { bundleLibatomic } from './libatomic.ts';
import { findNodeRuntime, type NodeRuntime } from './node-runtime.ts';
import { writeWheel } from './write-wheel.ts';

/** The package files that the CLI needs. The library is omitted, because its users already have Node. */
const CONTENTS = [
  'dist/bundle',
  'package.json',
  'README.md',
  'LICENSE',
  'NOTICE',
  'CHANGELOG.md',
  'SECURITY.md',
  'docs',
  'deploy/sluice.service',
  'deploy/monitoring/alerts.yaml',
  'deploy/monitoring/dashboard.json',
];

/** Users link to this file from a directory in their PATH. */
const LAUNCHER = `#!/bin/sh
root=$(dirname "$(dirname "$(readlink -f "$0")")")
exec "$root/node/bin/node" "$root/dist/bundle/cli/main.js" "$@"
`;

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      wheel: { type: 'boolean' },
      maven: { type: 'boolean' },
      out: { type: 'string' },
      'node-license': { type: 'string' },
    },
  });
  if (values.maven && (values.wheel || values.out)) throw new Error('--maven cannot be combined with --wheel or --out');
  if (process.platform === 'win32') throw new Error('there is no archive for Windows: install the package with npm');
  if (values.maven) checkMaven();
  const { version } = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
  const directory = resolve(values.out ?? (values.wheel ? join(projectRoot, 'dist', 'packages') : '.'));
  const folder = makeTemporaryDirectory('sluice-archive');
  try {
    const root = join(folder, `sluice-${version}-${process.platform}-${process.arch}`);
    await fill(root, await findNodeRuntime(folder, values['node-license']));
    if (values.maven) {
      console.log(`Installed ${await installMavenModules(root, version)} in the local Maven repository`);
      return;
    }
    mkdirSync(directory, { recursive: true });
    const path = values.wheel ? writeWheel(root, version, directory) : await writeTar(root, directory);
    console.log(`${path} has Sluice ${version} and Node ${process.version}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function writeTar(root: string, directory: string): Promise<string> {
  const archive = join(directory, `${basename(root)}.tar.gz`);
  // When root extracts an archive, the files keep the owner and modes stored in it.
  const owner = process.platform === 'linux' ? ['--owner=0', '--group=0'] : ['--uid=0', '--gid=0'];
  await runSuccessfully('chmod', ['-R', 'u=rwX,go=rX', root]);
  await runSuccessfully('tar', [...owner, '-czf', archive, '-C', dirname(root), basename(root)]);
  return archive;
}

async function fill(root: string, node: NodeRuntime): Promise<void> {
  const copy = (from: string, to: string): void => cpSync(from, join(root, to), { recursive: true, dereference: true });
  for (const path of CONTENTS) copy(join(projectRoot, path), path);
  for (const { path } of dependenciesOf(projectRoot)) {
    const target = relative(projectRoot, path);
    if (target.startsWith('..')) throw new Error(`${path} is outside of the repository: run npm ci`);
    copy(path, target);
  }
  copy(node.executable, 'node/bin/node');
  copy(node.license, 'node/LICENSE');
  await bundleLibatomic(join(root, 'node'));
  mkdirSync(join(root, 'bin'));
  writeFileSync(join(root, 'bin', 'sluice'), LAUNCHER, { mode: 0o755 });
}

await runAsProgram(import.meta, main);
