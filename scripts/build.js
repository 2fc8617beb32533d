/**
 * Implements `npm run build`: builds the package unless it is up to date. It is JavaScript, so that `npm install` on a Node
 * that cannot run TypeScript still names the required version.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const root = join(import.meta.dirname, '..');
const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
const minNode = manifest.engines.node.replace('>=', '');
if (process.versions.node.localeCompare(minNode, 'en', { numeric: true }) < 0) {
  console.error(`error: Sluice requires Node.js ${minNode} or later, but this is ${process.versions.node}`);
  process.exit(1);
}

const PROGRAM = ['scripts/build', 'scripts/source-files.ts'];
/** The bundles contain the installed versions of packages. After a pull, those differ from package-lock.json until `npm install`. */
const SETTINGS = ['package.json', 'package-lock.json', 'node_modules/.package-lock.json', 'tsconfig.json'];
const INPUTS = ['src', 'LICENSE', 'NOTICE', ...PROGRAM, ...SETTINGS];
const NO_INPUT = /\.test(-support)?\.ts$|\.md$/;
const READ_BY_SCRIPTS = ['dist/kafkajs', 'dist/declarations'];
const OUTPUTS = [...manifest.files.filter((path) => path.startsWith('dist/')), ...READ_BY_SCRIPTS];

const statePath = join(root, 'dist', 'built.txt');
const sources = INPUTS.flatMap(filesBelow).filter((path) => !NO_INPUT.test(path) && existsSync(join(root, path)));
const inputs = digestOf(sources, (path) => readFileSync(join(root, path)));
// The code cache is valid for only one Node version.
const state = () => `${process.version} ${inputs} ${digestOf(OUTPUTS.flatMap(filesBelow), stampOf)}\n`;

if (!existsSync(statePath) || readFileSync(statePath, 'utf8') !== state()) {
  await import('./build/main.ts');
  writeFileSync(statePath, state());
}

function digestOf(paths, contentOf) {
  const hash = createHash('sha256');
  for (const path of paths) hash.update(`\0${path}\0`).update(contentOf(path) ?? '');
  return hash.digest('hex');
}

function stampOf(path) {
  const stats = statSync(join(root, path), { throwIfNoEntry: false });
  return stats && `${stats.mtimeMs}-${stats.size}`;
}

/** Lists the files in a directory, or returns the path itself if it is a file. Paths are relative to the repository. */
function filesBelow(path) {
  if (!statSync(join(root, path), { throwIfNoEntry: false })?.isDirectory()) return [path];
  return readdirSync(join(root, path), { withFileTypes: true })
    .filter(({ name }) => !name.startsWith('.'))
    .flatMap((entry) => (entry.isDirectory() ? filesBelow(`${path}/${entry.name}`) : `${path}/${entry.name}`));
}
