/**
 * Installs the programs of these tests before the tests run in a sandbox without internet access, and prints what is
 * missing. With CI=true, a missing program is an error. Run: node test/deploy/prepare.ts
 */
import { findRuntime } from '../harness/system/runtimes.ts';
import type { Available } from '../harness/system/toolchain.ts';
import { findImageStore } from './image.ts';
import { prepareSystems } from './systems.ts';
import { TESTCONTAINERS } from './testcontainers.ts';
import { findTool, TOOLS } from './tools.ts';

function report(name: string, { reason }: Available<unknown>): void {
  console.log(`${name}: ${reason ?? 'ready'}`);
  if (reason !== undefined && process.env['CI'] === 'true') process.exitCode = 1;
}

for (const name of TOOLS) report(name, await findTool(name));
for (const [language, find] of Object.entries(TESTCONTAINERS)) report(`Testcontainers for ${language}`, await find());
report('Bun', await findRuntime('bun'));
report('image', await findImageStore());
await prepareSystems();
