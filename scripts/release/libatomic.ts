/**
 * The official Linux builds of Node link GCC's libatomic, which minimal systems lack and manylinux does not guarantee. An
 * archive therefore has its own copy.
 */
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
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
  copyFileSync(join(import.meta.dirname, 'libatomic-license.txt'), join(prefix, 'lib', 'LICENSE'));
  // LD_LIBRARY_PATH would be inherited by the programs that `sluice test-cluster` runs.
  const content = readFileSync(executable);
  addRunPath(content, '$ORIGIN/../lib');
  writeFileSync(executable, content);
}
