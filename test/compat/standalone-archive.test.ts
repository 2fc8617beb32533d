/** The wheel and the JUnit extension contain the same files, and their tests run the same check. */
import { readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';
import { checkRunsWithoutLibatomic } from './minimal-root.ts';
import { NODE_LICENSE_FLAGS } from './node-license.ts';

test('the archive runs on a system without libatomic', async (context) => {
  const workingDirectory = makeTemporaryDirectory('sluice-standalone');
  context.after(() => rmSync(workingDirectory, { recursive: true, force: true }));
  const script = join(projectRoot, 'scripts', 'release', 'build-archive.ts');
  await runSuccessfully(process.execPath, [script, ...NODE_LICENSE_FLAGS], { workingDirectory });
  const [archive] = readdirSync(workingDirectory);
  await runSuccessfully('tar', ['-xzf', archive!, '--strip-components=1'], { workingDirectory });
  await checkRunsWithoutLibatomic(context, workingDirectory);
});
