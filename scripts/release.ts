/**
 * Releases the current commit: checks it, builds and packs a fresh clone, tries the installed package, and sets the tag.
 *
 * usage: npm run release [-- --publish | --dry-run]
 */
import { cpSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { makeTemporaryDirectory } from '../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../test/harness/system/paths.ts';
import { runSuccessfully } from '../test/harness/system/program.ts';
import { runAsProgram } from './run-as-program.ts';
import { smokeTest } from './smoke-test.ts';

const COMMAND_TIMEOUT_MS = 600_000;
const INSTALL_OPTIONS = ['--ignore-scripts', '--no-audit', '--no-fund'];

export interface ReleaseOptions {
  /** The repository. */
  readonly root: string;
  /** Only builds and tries the package of the last commit, which need not be a release. */
  readonly isDryRun?: boolean;
  /** Rejects if the package does not work in this project, which has installed it. */
  readonly tryPackage: (project: string, version: string) => Promise<void>;
  /** Without it, nothing leaves the machine. */
  readonly publish?: ((tarball: string) => Promise<unknown>) | undefined;
  readonly log: (message: string) => void;
}

export async function release({ root, isDryRun = false, tryPackage, publish, log }: ReleaseOptions): Promise<void> {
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
    log(`Building ${version} from a clone of ${commit}`);
    const name = await pack(root, commit, folder);
    log(`Installing and trying ${name}`);
    await tryPackage(await install(join(folder, name), folder), version);
    if (isDryRun) return log('The package works. Nothing was tagged or published.');
    cpSync(join(folder, name), join(root, name));
    // An earlier run without --publish may have set the tag.
    if (tagged === '') await git(root, 'tag', '--annotate', '--message', `Sluice ${version}`, tag, commit);
    await publish?.(join(root, name));
    log(`${name} is ${publish === undefined ? 'ready, but not published' : 'published'}. Next: git push origin ${tag}`);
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

/** Returns the name of the tarball in `folder`. A clone has no ignored files, and no output of deleted sources. */
async function pack(root: string, commit: string, folder: string): Promise<string> {
  const clone = join(folder, 'clone');
  await git(folder, 'clone', '--no-checkout', root, clone);
  await git(clone, 'checkout', '--detach', commit);
  await npm(clone, 'ci', ...INSTALL_OPTIONS);
  await npm(clone, 'run', 'build');
  await npm(clone, 'run', 'check');
  // The package has no source maps, so its files must not refer to them.
  await npm(clone, 'run', 'prepare', '--if-present');
  // The script `prepare` compiles again, without source maps.
  await npm(clone, 'pack', '--ignore-scripts=false', '--pack-destination', folder);
  return readdirSync(folder).find((name) => name.endsWith('.tgz'))!;
}

/** Returns a new project in `folder` that has installed the tarball. */
async function install(tarball: string, folder: string): Promise<string> {
  const project = join(folder, 'project');
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "private": true }\n');
  await npm(project, 'install', ...INSTALL_OPTIONS, tarball);
  return project;
}

function git(folder: string, ...parameters: readonly string[]): Promise<string> {
  return run(folder, 'git', parameters);
}

/** On Windows, npm is a batch file that only a shell can start, but npm tells its scripts where its program is. */
function npm(folder: string, ...parameters: readonly string[]): Promise<string> {
  const program = process.env['npm_execpath'];
  return program?.endsWith('npm-cli.js')
    ? run(folder, process.execPath, [program, ...parameters])
    : run(folder, 'npm', parameters);
}

async function run(workingDirectory: string, command: string, parameters: readonly string[]): Promise<string> {
  const { stdout } = await runSuccessfully(command, parameters, { workingDirectory, timeoutMs: COMMAND_TIMEOUT_MS });
  return stdout.toString().trimEnd();
}

async function main(): Promise<void> {
  const { values } = parseArgs({ options: { publish: { type: 'boolean' }, 'dry-run': { type: 'boolean' } } });
  // `npm run release --dry-run` gives the option to npm, which passes it on in the environment.
  const isDryRun = values['dry-run'] === true || process.env['npm_config_dry_run'] === 'true';
  delete process.env['npm_config_dry_run'];
  if (isDryRun && values.publish) throw new Error('give --publish or --dry-run, not both');
  const publish = values.publish ? (tarball: string) => npm(projectRoot, 'publish', tarball) : undefined;
  await release({ root: projectRoot, isDryRun, tryPackage: smokeTest, publish, log: console.log });
}

await runAsProgram(import.meta, main);
