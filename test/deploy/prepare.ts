/**
 * Installs the programs of these tests before the tests run in a sandbox without internet access, and prints what is
 * missing. With CI=true, a missing program is an error. Run: node dist/test/deploy/prepare.js
 */
import { prepareSystems } from './systems.ts';
import { findTool, TOOLS } from './tools.ts';

for (const name of TOOLS) {
  const { reason } = await findTool(name);
  console.log(`${name}: ${reason ?? 'ready'}`);
  if (reason !== undefined && process.env['CI'] === 'true') process.exitCode = 1;
}
await prepareSystems();
