/** A clone of the last commit, and an empty prefix for `npm install -g`. The clone has tests with type errors, which must not matter. */
import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import type { TestContext } from 'node:test';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../harness/system/paths.ts';
import { runSuccessfully } from '../harness/system/program.ts';

export const timeout = 600_000;

export async function freshClone(context: TestContext) {
  const folder = makeTemporaryDirectory('sluice-install');
  context.after(() => rmSync(folder, { recursive: true, force: true }));
  const [clone, prefix] = [join(folder, 'sluice'), join(folder, 'prefix')];
  mkdirSync(join(prefix, 'lib'), { recursive: true });
  await runSuccessfully('git', ['clone', '--quiet', projectRoot, clone]);
  for (const path of ['src', 'test']) writeFileSync(join(clone, path, 'wrong.test.ts'), "const unused: number = '';");
  // `npm test` puts this repository's compiler on the path, which would hide a missing `npm install`.
  const path = process.env['PATH']!.split(delimiter).filter((each) => !each.includes('node_modules'));
  // Another prefix would also move the machine's configuration of npm, which may name the registry.
  const globalConfig = (await runSuccessfully('npm', ['config', 'get', 'globalconfig'])).stdout.toString().trim();
  const environment = { PATH: path.join(delimiter), npm_config_prefix: prefix, npm_config_globalconfig: globalConfig };
  const run = async (command: string, workingDirectory: string): Promise<string> => {
    const { stdout } = await runSuccessfully('sh', ['-c', command], {
      workingDirectory,
      environment,
      timeoutMs: timeout,
    });
    return stdout.toString().trim();
  };
  assert.equal(await run('npm prefix --global', folder), prefix);
  await run('git add . && git -c user.name=test -c user.email=test@example.com commit -m "Add wrong tests"', clone);
  return { folder, clone, environment, run };
}
