/**
 * The official Linux builds of Node link GCC's libatomic, which minimal systems lack and manylinux does not guarantee. An
 * archive therefore has its own copy.
 */
import { copyFileSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runProgram } from '../../test/harness/system/program.ts';
import { sharedLibrariesOf } from '../../test/harness/system/shared-libraries.ts';
import { addRunPath } from './elf-run-path.ts';

export const LIBATOMIC = 'libatomic.so.1';

/** `prefix` contains a copy of Node as `bin/node`. If it links libatomic, adds this machine's library and its license. */
export async function bundleLibatomic(prefix: string): Promise<void> {
  if (process.platform !== 'linux') return;
  const executable = join(prefix, 'bin', 'node');
  const library = (await sharedLibrariesOf(executable)).find((path) => path.endsWith(`/${LIBATOMIC}`));
  if (library === undefined) return;
  mkdirSync(join(prefix, 'lib'));
  copyFileSync(library, join(prefix, 'lib', LIBATOMIC));
  writeFileSync(join(prefix, 'lib', 'LICENSE'), await libatomicNotice(library));
  // LD_LIBRARY_PATH would be inherited by the programs that `sluice test-cluster` runs.
  const content = readFileSync(executable);
  addRunPath(content, '$ORIGIN/../lib');
  writeFileSync(executable, content);
}

/** The license, with the source that corresponds to this very file. */
export async function libatomicNotice(library: string): Promise<string> {
  const template = readFileSync(join(import.meta.dirname, 'libatomic-license.txt'), 'utf8');
  const path = realpathSync(library);
  const origin = (await packagedOrigin(path)) ?? unpackagedOrigin(path);
  return template.replace('{{origin}}', () => origin);
}

async function packagedOrigin(path: string): Promise<string | undefined> {
  const owner = (await outputOf('dpkg-query', ['--search', path]))?.split(': ')[0];
  // biome-ignore lint/suspicious/noTemplateCurlyInString: dpkg-query expands these fields.
  const format = '${source:Package}, version ${source:Version}';
  const source = owner
    ? await outputOf('dpkg-query', ['--show', `--showformat=${format}`, owner])
    : await outputOf('rpm', ['--query', '--file', '--queryformat', '%{SOURCERPM}', path]);
  if (source === undefined) return undefined;
  const system = /^PRETTY_NAME="?(.*?)"?$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1];
  return `It was built from the source package ${source},\nwhich is in the package archive of ${system ?? 'that system'}.`;
}

/** GCC builds the library with the new compiler itself, whose version stays in the file unless it is stripped. */
function unpackagedOrigin(path: string): string {
  const version = /\0GCC: ([^\0]+)\0/.exec(readFileSync(path, 'latin1'))?.[1];
  return `It belongs to no package of that system, and is part of ${version ? `GCC ${version}` : 'an unknown version of GCC'}.`;
}

/** Undefined if the program is not installed, or fails. */
async function outputOf(command: string, parameters: readonly string[]): Promise<string | undefined> {
  const result = await runProgram(command, parameters).catch(() => undefined);
  return result?.exitCode === 0 ? String(result.stdout).trim() : undefined;
}
