/**
 * Releases the current commit: checks, builds and packs a fresh clone, smoke-tests the installed packages, and creates
 * the tag.
 *
 * usage: npm run release -- [--scope NAME] [--publish | --dry-run]
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { packageNames } from '../build/packages.ts';
import { runAsProgram } from '../run-as-program.ts';
import { publishEach, publishTarball } from './publish.ts';
import { npm, run } from './run-npm.ts';
import { smokeTest, smokeTestOtherNodes } from './smoke-test.ts';

const INSTALL_OPTIONS = ['--ignore-scripts', '--no-audit', '--no-fund'];

export interface ReleaseOptions {
  /** The repository. */
  readonly root: string;
  /** Puts the names of the packages under this scope of the registry. */
  readonly scope?: string | undefined;
  /** Where the tarballs go. Default: `root`. */
  readonly directory?: string;
  /** Only builds and smoke-tests the packages of the latest commit, which need not be a release. */
  readonly isDryRun?: boolean;
  /** Rejects if the packages do not work in this project, which has installed them. */
  readonly tryPackage: (project: string, version: string) => Promise<void>;
  /** If omitted, nothing is uploaded. */
  readonly publish?: ((tarball: string) => Promise<unknown>) | undefined;
  readonly log: (message: string) => void;
}

export async function release({
  root,
  scope,
  directory = root,
  isDryRun = false,
  tryPackage,
  publish,
  log,
}: ReleaseOptions): Promise<void> {
  const commit = await git(root, 'rev-parse', 'HEAD');
  const { version } = JSON.parse(await git(root, 'show', `${commit}:package.json`));
  const tag = `v${version}`;
  const tagged = (await git(root, 'tag', '--list', tag)) && (await git(root, 'rev-parse', `${tag}^{commit}`));
  if (!isDryRun) {
    const problems = await findProblems(root, version);
    if (tagged !== '' && tagged !== commit) problems.push(`${tag} is the tag of another commit; raise the version`);
    if (problems.length > 0) throw new Error(`cannot release ${version}:\n- ${problems.join('\n- ')}`);
  }
  const folder = makeTemporaryDirectory('sluice-release');
  try {
    log(`Building ${version} from a clone of ${commit} with Node ${process.version}`);
    const tarballs = await pack(root, commit, folder, scope);
    const names = tarballs.map((path) => basename(path));
    log(`Installing and trying ${names.join(', ')}`);
    await tryPackage(await install(tarballs, folder), version);
    if (isDryRun) return log('The packages work. Nothing was tagged or published.');
    for (const path of tarballs) cpSync(path, join(directory, basename(path)));
    // An earlier run without --publish may have set the tag.
    if (tagged === '') await git(root, 'tag', '--annotate', '--message', `Sluice ${version}`, tag, commit);
    await publishEach(names, async (name) => {
      await publish?.(join(directory, name));
      log(`${name} is ${publish === undefined ? 'ready; --publish publishes it' : 'published'}.`);
    });
    // The workflow builds its own tarballs, which the registry would reject for a published version.
    if (publish === undefined) log(`Next: git push origin ${tag}`);
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

async function findProblems(root: string, version: string): Promise<string[]> {
  const read = (name: string): string => readFileSync(join(root, name), 'utf8');
  const problems: string[] = [];
  const changes = await git(root, 'status', '--porcelain');
  if (changes !== '') problems.push(`some changes are not committed:\n${changes}`);
  if (!/^\d+\.\d+\.\d+$/.test(version)) problems.push('the version is not of the form MAJOR.MINOR.PATCH');
  const locked = JSON.parse(read('package-lock.json')).version;
  if (locked !== version) problems.push(`package-lock.json has the version ${locked}`);
  const [heading, ...notes] = (read('CHANGELOG.md').split(/^## /m)[1] ?? '').split('\n');
  if (/^(\S+) \(\d{4}-\d\d-\d\d\)$/.exec(heading!)?.[1] !== version) {
    problems.push(`the first section of CHANGELOG.md must be "## ${version} (YYYY-MM-DD)"`);
  } else if (notes.join('').trim() === '') problems.push(`CHANGELOG.md says nothing about ${version}`);
  return problems;
}

/** Returns the paths of the tarballs. A clone has no ignored files, and no output of deleted sources. */
async function pack(root: string, commit: string, folder: string, scope: string | undefined): Promise<string[]> {
  const clone = join(folder, 'clone');
  await git(folder, 'clone', '--no-checkout', root, clone);
  await git(clone, 'checkout', '--detach', commit);
  await npm(clone, 'ci', ...INSTALL_OPTIONS);
  await npm(clone, 'run', 'check');
  await npm(clone, 'run', 'packages', '--', ...(scope === undefined ? [] : ['--scope', scope]));
  const packages = join(clone, 'dist', 'packages');
  // `sluice` comes first, so that nothing is published if the registry rejects its name as taken.
  return readdirSync(packages)
    .sort()
    .map((name) => join(packages, name));
}

/** Returns a new project in `folder` that has installed the tarballs. */
async function install(tarballs: readonly string[], folder: string): Promise<string> {
  const project = join(folder, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
  await npm(project, 'install', ...INSTALL_OPTIONS, ...tarballs);
  return project;
}

function git(folder: string, ...parameters: readonly string[]): Promise<string> {
  return run(folder, 'git', parameters);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: { scope: { type: 'string' }, publish: { type: 'boolean' }, 'dry-run': { type: 'boolean' } },
  });
  // `npm run release --dry-run` gives the option to npm, which passes it on in the environment.
  const isDryRun = values['dry-run'] === true || process.env['npm_config_dry_run'] === 'true';
  delete process.env['npm_config_dry_run'];
  if (isDryRun && values.publish) throw new Error('give --publish or --dry-run, not both');
  const publish = values.publish ? (tarball: string) => publishTarball(projectRoot, tarball) : undefined;
  const names = packageNames(values.scope);
  const tryPackage = async (project: string, version: string): Promise<void> => {
    await smokeTest(project, version, names);
    // CI makes a dry run of every commit, and its result must not depend on the day.
    if (!isDryRun) await smokeTestOtherNodes(project, version, names);
  };
  await release({ root: projectRoot, scope: values.scope, isDryRun, tryPackage, publish, log: console.log });
}

await runAsProgram(import.meta, main);
