/** Real releases of Node that are too old, because they may fail to parse or link the code before it checks their version. */
import assert from 'node:assert/strict';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { CLIENT_ENTRIES, FULL_ENTRIES } from '../../scripts/build/packages.ts';
import { MIN_NODE_VERSION } from '../../src/common/base/process/node-version.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { copyDependencies, unpack, writeTarballs } from '../harness/system/packages.ts';
import { codePath } from '../harness/system/paths.ts';
import { runProgram } from '../harness/system/program.ts';
import { findRuntime } from '../harness/system/runtimes.ts';
import { requireToolchain } from '../harness/system/toolchain.ts';

const specifiers = (name: string, entries: object) =>
  Object.keys(entries).map((entry) => (entry === 'index' ? name : `${name}/${entry}`));
const ENTRIES = [...specifiers('sluice', FULL_ENTRIES), ...specifiers('sluice-client', CLIENT_ENTRIES), 'kafkajs'];

const project = makeTemporaryDirectory('sluice-old-node');
after(() => rmSync(project, { recursive: true }));
before(async () => {
  const { full, client, kafkajs } = await writeTarballs(project);
  for (const [name, tarball] of Object.entries({ sluice: full, 'sluice-client': client, kafkajs }))
    await unpack(tarball, project, name);
  copyDependencies(project);
});

test('every package names the minimum in `engines`', () => {
  for (const name of ['sluice', 'sluice-client', 'kafkajs']) {
    const { engines } = JSON.parse(readFileSync(join(project, 'node_modules', name, 'package.json'), 'utf8'));
    assert.deepEqual(engines, { node: `>=${MIN_NODE_VERSION}` }, name);
  }
});

// 20.14 lacks more built-ins than the later releases of its line, such as `zlib.crc32`.
for (const version of ['20.14.0', '24.24.0']) {
  test(`the CLI, the build and every import name the required version on Node ${version}`, async (context) => {
    const node = requireToolchain(context, await findRuntime('node', version));
    if (node === undefined) return;
    const run = (...args: string[]) => runProgram(node, args, { workingDirectory: project });
    const message = `Sluice requires Node.js ${MIN_NODE_VERSION} or later, but this is ${version}`;
    for (const program of ['node_modules/sluice/dist/bundle/cli/main.js', codePath('scripts/build.js')]) {
      const { exitCode, stdout, stderr } = await run(program, '--version');
      assert.deepEqual([exitCode, String(stdout), stderr], [1, '', `error: ${message}\n`]);
    }
    for (const load of ENTRIES.flatMap((entry) => [`import('${entry}')`, `require('${entry}')`])) {
      const { stdout } = await run('-e', `(async () => ${load})().catch((error) => console.log(error.message))`);
      assert.equal(String(stdout), `${message}\n`, load);
    }
  });
}
