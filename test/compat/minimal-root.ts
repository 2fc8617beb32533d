/** Runs a standalone archive in a root file system that has a shell and the C and C++ runtime, but no libatomic. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { runProgram } from '../harness/system/program.ts';
import { sandboxPrefix } from '../harness/system/sandbox.ts';
import { sharedLibrariesOf } from '../harness/system/shared-libraries.ts';
import { findCommand } from '../harness/system/toolchain.ts';

/** The programs that `bin/sluice` needs. */
const PROGRAMS = ['sh', 'dirname', 'readlink'];
const WORKLOAD = `
/sluice/node/bin/node --version
sluice test-cluster --brokers 3 --topic orders -- sh -ec '
  echo lamp | sluice produce orders --compression zstd
  sluice consume orders --from-beginning --max 1
  echo "LD_LIBRARY_PATH=$LD_LIBRARY_PATH"'`;

/** `archive` is the directory that contains `bin` and `node`. */
export async function checkRunsWithoutLibatomic(context: TestContext, archive: string): Promise<void> {
  const sandbox = sandboxPrefix();
  if (sandbox === undefined) return context.skip('a separate root file system needs namespaces');
  const root = makeTemporaryDirectory('sluice-root');
  context.after(() => rmSync(root, { recursive: true, force: true }));
  await fillRoot(root, join(archive, 'node', 'bin', 'node'));
  const run = (extraMount = '') => {
    const script = `
      mount --rbind /proc proc; mount --rbind /dev dev; mount --bind "$1" sluice; ${extraMount}
      exec env -i PATH=/bin:/sluice/bin HOME=/tmp "$(command -v unshare)" --root=. /bin/sh -ec "$2"`;
    const [command, ...args] = [...sandbox, 'sh', '-ec', script, 'sh', archive, WORKLOAD];
    return runProgram(command!, args, { workingDirectory: root });
  };

  const { exitCode, stdout, stderr } = await run();
  assert.equal(exitCode, 0, stderr);
  assert.equal(String(stdout), `${process.version}\nlamp\nLD_LIBRARY_PATH=\n`);
  const license = readFileSync(join(archive, 'node', 'lib', 'LICENSE'), 'utf8');
  assert.match(license, /GCC RUNTIME LIBRARY EXCEPTION.*GNU GENERAL PUBLIC LICENSE/s);
  // Hiding the archive's copy proves that the root has no other.
  assert.match((await run('mount -t tmpfs none sluice/node/lib')).stderr, /libatomic\.so\.1: cannot open/);
}

async function fillRoot(root: string, node: string): Promise<void> {
  for (const name of ['proc', 'dev', 'tmp', 'sluice']) mkdirSync(join(root, name));
  const copy = (from: string, to: string): void => cpSync(from, join(root, to), { dereference: true });
  const programs = PROGRAMS.map((name) => findCommand(name)!);
  for (const path of programs) copy(path, join('bin', basename(path)));
  const libraries = new Set((await Promise.all([node, ...programs].map(sharedLibrariesOf))).flat());
  // The root has no ld.so.cache, so the loader searches only its default directories, such as that of libc.
  const defaultDirectory = dirname(libraries.values().find((path) => basename(path) === 'libc.so.6')!);
  for (const path of libraries) {
    const name = basename(path);
    if (!name.startsWith('libatomic')) copy(path, name.startsWith('ld') ? path : join(defaultDirectory, name));
  }
}
