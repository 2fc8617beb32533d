/**
 * Runs the `sh` blocks of docs/schemas.md word for word, in their order, against one broker. A comment that begins with a bracket
 * shows the output, and one with `fails:` a part of the error. doc-examples.test.ts runs the programs.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/embedded.ts';
import { builtPath, projectRoot } from '../../harness/system/paths.ts';

const page = readFileSync(join(projectRoot, 'docs', 'schemas.md'), 'utf8');
const blocks = Array.from(page.matchAll(/^```sh\n(.*?)^```/gms), ([, block]) => block!);
const FAILS = /^(.*?) +# fails: (.*)$/gm;
const SHOWN_OUTPUT = / # ([[{].*)$/gm;

test('the commands of the page on schemas do what it says', async (context) => {
  const cwd = makeTemporaryDirectory('sluice-schemas-guide');
  context.after(() => rmSync(cwd, { recursive: true }));
  await using broker = await startBroker({ schemaRegistry: true });
  const env = {
    PATH: process.env['PATH'],
    HOME: cwd,
    NODE: process.execPath,
    MAIN: builtPath('bundle/cli/main.js'),
    SLUICE_BROKERS: broker.bootstrapServers,
  };
  assert.ok(blocks.length >= 2);
  for (const block of blocks) {
    const lines = block
      .replaceAll('http://localhost:8081', broker.schemaRegistryUrl!)
      .replace(FAILS, 'if $1; then exit 99; fi');
    const script = `sluice() { "$NODE" "$MAIN" "$@"; }\n${lines}`;
    const { stdout, stderr } = await promisify(execFile)('sh', ['-ec', script], { cwd, env, timeout: 60_000 });
    for (const [, shown] of block.matchAll(SHOWN_OUTPUT)) assert.ok(stdout.includes(shown!), `${shown} in ${stdout}`);
    for (const [, , error] of block.matchAll(FAILS))
      assert.ok((stdout + stderr).includes(error!), `${error} in ${stderr}`);
  }
});
