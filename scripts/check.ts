/** The program behind `npm run check`. It runs every check, even after one has failed, and lists the failures. */
import { spawnSync } from 'node:child_process';
import { biomeTargets } from './changed-files.ts';

const args = process.argv.slice(2);
const SOURCE_CHECKS = {
  types: 'tsc -p tsconfig.json',
  'types of the console': 'tsc -p src/tools/console/web/tsconfig.json',
  'lint and format': `biome check --error-on-warnings ${biomeTargets(args)}`,
};
const PROJECT_CHECKS = {
  layers: 'node scripts/checks/check-layers.ts',
  'protocol schemas': 'node scripts/protocol/check-schemas.ts',
  // NOTICE is generated from the bundles.
  'generated files': 'node scripts/build.js && node scripts/generators/generate.ts --check',
  docs: 'node scripts/checks/check-docs.ts',
};

const succeeds = (command: string) => spawnSync(command, { shell: true, stdio: 'inherit' }).status === 0;
const failuresOf = (checks: Record<string, string>) =>
  Object.entries(checks).flatMap(([name, command]) => (succeeds(command) ? [] : [`${name}: ${command}`]));

const failures = failuresOf(SOURCE_CHECKS);
if (args.includes('--changed')) console.log(`not checked with --changed: ${Object.keys(PROJECT_CHECKS).join(', ')}`);
else failures.push(...failuresOf(PROJECT_CHECKS));
for (const failure of failures) console.error(`check failed: ${failure}`);
process.exitCode = failures.length > 0 ? 1 : 0;
