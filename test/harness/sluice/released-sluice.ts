/** Builds a released version of Sluice from the history of the repository, with the dependencies of its own lock file. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { cacheDirectory, projectRoot } from '../system/paths.ts';
import { runSuccessfully } from '../system/program.ts';
import { buildOnce } from '../system/toolchain.ts';

const STEP_TIMEOUT_MS = 300_000;

/** Returns the release's CLI entry point. */
export async function findReleasedSluice(commit: string): Promise<string> {
  return join(await findReleasedCheckout(commit), 'dist', 'bundle', 'cli', 'main.js');
}

/** Returns a built checkout in the test cache. Throws if it cannot be built, so that no upgrade test passes by skipping. */
export async function findReleasedCheckout(commit: string): Promise<string> {
  const directory = join(cacheDirectory(), `sluice-${commit}`);
  try {
    await buildOnce(directory, async (workingDirectory) => {
      const options = { workingDirectory, timeoutMs: STEP_TIMEOUT_MS };
      const archive = join(workingDirectory, 'source.tar');
      await runSuccessfully('git', ['-C', projectRoot, 'archive', '-o', archive, commit], options);
      await runSuccessfully('tar', ['-xf', archive], options);
      rmSync(archive);
      // Unlike `npm ci`, this accepts the first lock files, which lack the optional packages of other platforms.
      await runSuccessfully(
        'npm',
        ['install', '--include=dev', '--ignore-scripts', '--no-audit', '--no-fund'],
        options,
      );
      await runSuccessfully('npm', ['run', 'build'], options);
    });
  } catch (cause) {
    const remedy = 'Sandboxed tests have no network, so run prepare.ts in test/cluster or test/shop first.';
    throw new Error(`Cannot build the release ${commit}, which needs the Git history and the npm registry. ${remedy}`, {
      cause,
    });
  }
  return directory;
}
