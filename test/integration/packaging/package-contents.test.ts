/** What `npm pack` puts into the package. */

import assert from 'node:assert/strict';
import { execSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative } from 'node:path';
import { before, test } from 'node:test';
import { FULL_ENTRIES, packageNames } from '../../../scripts/build/packages.ts';
import { importGraph } from '../../../scripts/checks/import-cycles.ts';
import { parsePackOutput } from '../../../scripts/release/run-npm.ts';
import { readSourceFiles } from '../../../scripts/source-files.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { filesIn } from '../../../src/server/system/process/installed-files.ts';
import { builtPath, projectRoot } from '../../harness/system/paths.ts';

const manifest = JSON.parse(readFileSync(join(projectRoot, 'package.json'), 'utf8'));
let packed: readonly string[];

/** Packs empty files with the names of the built ones. In the repository, `prepare` could replace the build that other tests use. */
before(() => {
  const copy = makeTemporaryDirectory('sluice-package');
  try {
    writeFileSync(join(copy, 'package.json'), JSON.stringify({ ...manifest, scripts: {} }));
    const built = ['src', 'bundle', 'commonjs', 'module'].flatMap((folder) =>
      readdirSync(builtPath(folder), { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile()),
    );
    for (const path of built.map(({ parentPath, name }) => relative(builtPath('.'), join(parentPath, name)))) {
      mkdirSync(join(copy, 'dist', dirname(path)), { recursive: true });
      writeFileSync(join(copy, 'dist', path), '');
    }
    const output = execSync('npm pack --dry-run --json --offline', { cwd: copy, encoding: 'utf8', stdio: 'pipe' });
    packed = parsePackOutput(output).files.map(({ path }) => path);
  } finally {
    rmSync(copy, { recursive: true, force: true });
  }
});

test('the package has every file that its manifest names', () => {
  const named = JSON.stringify([manifest.bin, manifest.main, manifest.types, manifest.exports]).match(
    /\.\/dist[^"]+/g,
  )!;
  assert.ok(named.length >= 10);
  assert.deepEqual(
    named.filter((path) => !packed.includes(posix.normalize(path))),
    [],
  );
});

test('the package has no tests, simulations, source maps or bytecode', () => {
  assert.deepEqual(
    packed.filter((path) => /\.test(-support)?\.|simulat|\.(map|cache)$/.test(path)),
    [],
  );
});

test('no production module imports test code or is used only by tests', () => {
  const graph = importGraph(readSourceFiles());
  const isTest = (path: string) => /^test\/|\.test(-support)?\.ts$/.test(path);
  const modules = [...graph.keys()].filter((path) => path.startsWith('src/') && !isTest(path));
  assert.ok(modules.length > 500, `${modules.length} modules`);
  const importsOf = (paths: readonly string[]) => new Set(paths.flatMap((path) => graph.get(path)!));
  assert.deepEqual([...importsOf(modules)].filter(isTest), []);
  const ofTests = importsOf([...graph.keys()].filter(isTest));
  const ofOthers = importsOf([...graph.keys()].filter((path) => !isTest(path)));
  const entries = Object.values(FULL_ENTRIES).map((path) => `src/${path}.ts`);
  assert.deepEqual(
    modules.filter((path) => ofTests.has(path) && !ofOthers.has(path) && !entries.includes(path)),
    [],
  );
});

test('no document or message has a command that installs one of the package names from a registry', () => {
  const names = Object.values(packageNames()).join('|');
  const command = new RegExp(
    `\\b(npx|bunx|(npm|pnpm|yarn|bun|deno|pip3?|uv|poetry) (i|install|add|exec|dlx|x|run))( +-\\S+)* +(npm:)?(${names}|pytest[-_]sluice)(?![\\w-])`,
  );
  assert.match('npm install -g sluice@latest', command);
  const warning = "`npm install sluice` gets someone else's package";
  const documents = ['docs', 'deploy', 'examples', 'python', 'src'].flatMap((folder) =>
    filesIn(join(projectRoot, folder)),
  );
  const files = [
    ...documents,
    ...['README.md', 'CONTRIBUTING.md', 'scripts/release/client-readme.md', 'scripts/release/kafkajs-readme.md'].map(
      (name) => join(projectRoot, name),
    ),
  ];
  assert.deepEqual(
    files.filter((path) => command.test(readFileSync(path, 'utf8').replace(warning, ''))),
    [],
  );
});
