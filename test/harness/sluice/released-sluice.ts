/** Builds a released version of Sluice from the history of the repository. */

import { existsSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../system/paths.ts';
import { runSuccessfully } from '../system/program.ts';
import { type Available, absent, buildOnce } from '../system/toolchain.ts';

/** Returns the release's CLI entry point, or the reason why it is unavailable, such as a shallow clone. */
export async function findReleasedSluice(commit: string): Promise<Available<string>> {
  // Build inside the repository so that Node resolves its dependencies.
  const directory = join(projectRoot, 'dist', `released-${commit}`);
  try {
    await buildOnce(directory, async (temporaryDirectory) => {
      const archive = join(temporaryDirectory, 'source.tar');
      await runSuccessfully('git', ['-C', projectRoot, 'archive', '-o', archive, commit]);
      await runSuccessfully('tar', ['-xf', archive, '-C', temporaryDirectory]);
      const build = join(temporaryDirectory, 'scripts', 'build.js');
      // Only the 0.1.0 releases have this script.
      if (!existsSync(join(temporaryDirectory, 'scripts', 'bundle-cli.ts'))) {
        symlinkSync(join(projectRoot, 'node_modules'), join(temporaryDirectory, 'node_modules'), 'dir');
        await runSuccessfully(process.execPath, [build], { workingDirectory: temporaryDirectory });
        return;
      }
      // Their build needs only `src` and `scripts`.
      for (const name of ['test', 'bench', 'examples'])
        rmSync(join(temporaryDirectory, name), { recursive: true, force: true });
      const compiler = join(projectRoot, 'node_modules', '.bin', 'tsc');
      await runSuccessfully(compiler, ['-p', temporaryDirectory, '--noCheck', '--types', 'node']);
      await runSuccessfully(process.execPath, [join(temporaryDirectory, 'dist', 'scripts', 'bundle-cli.js')]);
    });
  } catch (error) {
    return absent(`${commit} cannot be built: ${(error as Error).message}`);
  }
  return { value: join(directory, 'dist', 'bundle', 'cli', 'main.js') };
}
