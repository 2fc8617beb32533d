/**
 * Installs the dependencies of a tool that has its own package.json, unless they are up to date.
 *
 * usage: node scripts/install-tools.ts DIRECTORY
 */
import { execSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const INSTALL = 'npm ci --include=dev --ignore-scripts --no-audit --no-fund';
const root = join(import.meta.dirname, '..');
const name = process.argv[2]!;
const directory = join(root, name);
const wanted = readFileSync(join(directory, 'package-lock.json'), 'utf8');
const installed = join(directory, 'node_modules', '.installed-lock.json');

// Every tool also builds the package.
if (!existsSync(join(root, 'node_modules'))) execSync(INSTALL, { cwd: root, stdio: 'inherit' });
if (!existsSync(installed) || readFileSync(installed, 'utf8') !== wanted) {
  console.log(`Installing dependencies in ${name}/node_modules`);
  execSync(INSTALL, { cwd: directory, stdio: 'inherit' });
  writeFileSync(installed, wanted);
}
