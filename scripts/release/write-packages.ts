/**
 * Packs the last build into three tarballs: `sluice`, `sluice-client` and the drop-in replacement for KafkaJS.
 *
 * usage: npm run packages [-- --scope NAME] [--out DIRECTORY]
 */
import { cpSync, globSync, mkdirSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { build } from 'rolldown';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { clientBundles } from '../build/bundles.ts';
import { writeReexport, writeTypes } from '../build/declarations.ts';
import { writeJson } from '../build/files.ts';
import { clientFields } from '../build/kafkajs-package.ts';
import { CLIENT_ENTRIES, entryFields, filesOf, packageNames, standInVersion } from '../build/packages.ts';
import { writeSbom } from '../build/sbom.ts';
import { runAsProgram } from '../run-as-program.ts';
import { replaceDeadLinks } from './packaged-links.ts';
import { npm } from './run-npm.ts';
import { scopePages } from './scoped-pages.ts';

async function main(): Promise<void> {
  const { values } = parseArgs({ options: { scope: { type: 'string' }, out: { type: 'string' } } });
  const names = packageNames(values.scope);
  const target = resolve(values.out ?? join(projectRoot, 'dist', 'packages'));
  mkdirSync(target, { recursive: true });
  if (values.out === undefined) {
    // The wheel is in the same folder.
    for (const name of readdirSync(target)) if (name.endsWith('.tgz')) rmSync(join(target, name));
  }
  const folder = makeTemporaryDirectory('sluice-packages');
  try {
    const folders = {
      full: fillFull(join(folder, 'full'), names.full),
      client: await fillClient(join(folder, 'client'), names.client),
      kafkajs: fillKafkajs(join(folder, 'kafkajs'), names.kafkajs, values.scope !== undefined),
    };
    for (const each of Object.values(folders)) addRepository(each);
    if (values.scope !== undefined)
      for (const own of ['full', 'client', 'kafkajs'] as const)
        scopePages(folders[own], own, { names, image: process.env['IMAGE_NAME'] });
    const repository = repositoryUrl();
    replaceDeadLinks(folders.full, repository && `${repository}/blob/${process.env['GITHUB_SHA'] ?? 'HEAD'}`);
    const tarballs = await npm(folder, 'pack', '--silent', '--pack-destination', target, ...Object.values(folders));
    for (const name of tarballs.split('\n')) console.log(join(target, name.trim()));
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

/** The same files as `npm pack` takes from the repository. */
function fillFull(folder: string, name: string): string {
  const { scripts: _scripts, devDependencies: _tools, ...manifest } = readManifest(projectRoot);
  for (const path of manifest.files as string[]) {
    if (!path.startsWith('!')) cpSync(join(projectRoot, path), join(folder, path), { recursive: true });
    else for (const each of globSync(path.slice(1), { cwd: folder })) rmSync(join(folder, each), { recursive: true });
  }
  writeJson(join(folder, 'package.json'), { ...manifest, name });
  return folder;
}

async function fillClient(folder: string, name: string): Promise<string> {
  writeSbom(folder, packageNames().client, await build(clientBundles(folder)));
  writeJson(join(folder, 'commonjs', 'package.json'), { type: 'commonjs' });
  writeTypes(join(folder, 'commonjs'), CLIENT_ENTRIES);
  for (const [entry, source] of Object.entries(CLIENT_ENTRIES)) {
    writeReexport(source, join(folder, 'module', `${entry}.d.ts`), join(folder, 'commonjs', `${entry}.js`));
  }
  for (const file of ['LICENSE', 'NOTICE']) cpSync(join(projectRoot, file), join(folder, file));
  cpSync(join(projectRoot, 'scripts', 'release', 'client-readme.md'), join(folder, 'README.md'));
  const { version, peerDependencies, peerDependenciesMeta } = readManifest(projectRoot);
  writeJson(join(folder, 'package.json'), {
    name,
    version,
    description: 'A client for Apache Kafka and Sluice: producer, consumer, admin, job queues and serializers.',
    type: 'module',
    ...entryFields(CLIENT_ENTRIES, 'commonjs', (entry) => ({ import: filesOf(`module/${entry}`) })),
    ...clientFields(),
    peerDependencies,
    peerDependenciesMeta,
  });
  return folder;
}

function fillKafkajs(folder: string, name: string, isScoped: boolean): string {
  cpSync(join(projectRoot, 'dist', 'kafkajs'), folder, { recursive: true });
  cpSync(join(projectRoot, 'scripts', 'release', 'kafkajs-readme.md'), join(folder, 'README.md'));
  const version = standInVersion(isScoped ? readManifest(projectRoot).version : undefined);
  writeJson(join(folder, 'package.json'), { ...readManifest(folder), name, version });
  return folder;
}

/** npm rejects a package with provenance unless this field names the repository whose workflow publishes it. */
function addRepository(folder: string): void {
  const url = repositoryUrl();
  if (url === undefined) return;
  const repository = { type: 'git', url: `git+${url}.git` };
  writeJson(join(folder, 'package.json'), { ...readManifest(folder), repository });
}

function repositoryUrl(): string | undefined {
  const { GITHUB_SERVER_URL: server = 'https://github.com', GITHUB_REPOSITORY: name } = process.env;
  return name ? `${server}/${name}` : undefined;
}

function readManifest(folder: string) {
  return JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
}

await runAsProgram(import.meta, main);
