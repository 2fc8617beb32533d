/** Turns suites, folders and files into a list of test files. */
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { join, posix, resolve, sep } from 'node:path';
import { CORE } from './test-lists.ts';

export interface Suite {
  /** Files share a few processes, or each has its own, or each has its own sandbox for a whole cluster. */
  readonly isolation: 'shared' | 'process' | 'sandbox';
  /** The number of processes that run at the same time. */
  readonly concurrency: number;
  /** The suite tests the package as it ships: bundles, pages and declarations. */
  readonly needsBuild: boolean;
}

/** Quick tests wait for timers and sockets half of the time, so more processes run than a small machine has cores. */
const QUICK = { isolation: 'shared', concurrency: 4, needsBuild: false } as const;

/** `unit` is the tests beside the sources. Every other suite is a folder of test/, and of each feature there: test/queues/cluster. */
export const SUITES = {
  unit: QUICK,
  golden: QUICK,
  integration: QUICK,
  released: { ...QUICK, needsBuild: true },
  simulation: { isolation: 'process', concurrency: 2, needsBuild: false },
  console: { isolation: 'process', concurrency: 2, needsBuild: true },
  // These files wait for foreign programs half of the time.
  compat: { isolation: 'process', concurrency: 3, needsBuild: true },
  cluster: { isolation: 'sandbox', concurrency: 2, needsBuild: true },
  shop: { isolation: 'sandbox', concurrency: 2, needsBuild: true },
  ecosystem: { isolation: 'sandbox', concurrency: 2, needsBuild: true },
  deploy: { isolation: 'sandbox', concurrency: 2, needsBuild: true },
  // It builds its own clones, and needs the network for npm.
  install: { isolation: 'process', concurrency: 1, needsBuild: false },
} as const satisfies Record<string, Suite>;

export type SuiteName = keyof typeof SUITES;

/** An integration test that `npm test` also runs: its brokers run in the test's process, for about a second. */
const QUICK_ENDING = '.quick.test.ts';
/** A test that is beside its code but belongs to `integration`, because it is too slow for `npm test`. */
const INTEGRATION_ENDING = '.integration.test.ts';
const ENDINGS = ['', '.test.ts', QUICK_ENDING, INTEGRATION_ENDING];
const TEST_FOLDERS = ['src', 'scripts', 'test', 'bench'];
/** Names that other test runners would pick up. */
const LOOKS_LIKE_TEST = /^[^.].*\.(test|spec)\.[cm]?[jt]sx?$/;
/** Random tests import this module. They run in the suite `simulation` too, with many more seeds. */
const RANDOM_TESTS = /\/random-tests\.test-support\.ts';$/m;
/** A test in any suite that reads the output of the build imports this function, itself or through a helper. */
const BUILT_PATH = /^import \{[^}]*\bbuiltPath\b/m;
const RELATIVE_IMPORTS = /^(?!import type).* from '(\..*\.ts)';$/gm;
/** This helper needs no build, because it can start the command from source. */
const STARTS_COMMAND = 'test/harness/sluice/sluice-process.ts';

export interface TestFile {
  /** The source file, relative to the repository, with forward slashes. */
  readonly path: string;
  readonly suite: SuiteName;
}

export interface Selection {
  /** Suites, folders and files, or `all`, `quick` or `core`. Default: `unit`, `golden` and `quick`. */
  readonly include: readonly string[];
  readonly exclude?: readonly string[];
  /** The repository. */
  readonly root: string;
  /** Paths are relative to this folder, to the repository, or to its folder test/. */
  readonly cwd?: string;
}

/** The arguments are wrong. */
export class UsageError extends Error {}

/** Each file appears once per suite. An argument that matches nothing is an error, so a typo cannot pass for a success. */
export function selectTests({ include, exclude = [], root, cwd = root }: Selection): TestFile[] {
  const all = TEST_FOLDERS.flatMap((folder) => testsIn(root, folder)).sort();
  const sets = new Map([
    ['all', all],
    ['quick', all.filter((path) => path.endsWith(QUICK_ENDING))],
    ['core', CORE],
  ]);
  const find = (argument: string): TestFile[] => {
    const set = sets.get(argument);
    if (set !== undefined) return set.map((path) => ({ path, suite: suiteOf(path) }));
    if (isSuite(argument)) return filesOfSuite(argument, all, root);
    const paths = [cwd, root, join(root, 'test')].map((base) => resolve(base, argument));
    const target = ENDINGS.flatMap((ending) => paths.map((path) => path + ending)).find(existsSync);
    if (target === undefined) return [];
    const prefix = statSync(target).isDirectory() ? join(target, sep) : undefined;
    return all
      .filter((path) => (prefix === undefined ? join(root, path) === target : join(root, path).startsWith(prefix)))
      .map((path) => ({ path, suite: suiteOf(path) }));
  };
  const selected = new Map<string, TestFile>();
  for (const argument of include.length === 0 ? ['unit', 'golden', ...sets.get('quick')!] : include) {
    const files = find(argument);
    if (files.length === 0) throw new UsageError(`${argument} is no suite, test file or folder with test files`);
    for (const file of files) selected.set(`${file.suite} ${file.path}`, file);
  }
  const excluded = exclude.flatMap((argument) => {
    const paths = new Set(find(argument).map(({ path }) => path));
    const matches = (file: TestFile) => (isSuite(argument) ? file.suite === argument : paths.has(file.path));
    const files = [...selected.values()].filter(matches);
    if (files.length === 0) throw new UsageError(`--exclude ${argument} matches none of the selected files`);
    return files;
  });
  const remaining = [...selected.values()].filter((file) => !excluded.includes(file));
  if (remaining.length === 0) throw new UsageError('all selected files are excluded');
  return remaining;
}

export function needsBuild(files: readonly TestFile[], root: string): boolean {
  if (files.some(({ suite }) => SUITES[suite].needsBuild)) return true;
  const paths = new Set(files.map(({ path }) => path));
  for (const path of paths) {
    if (path === STARTS_COMMAND || !existsSync(join(root, path))) continue;
    const text = readFileSync(join(root, path), 'utf8');
    if (BUILT_PATH.test(text)) return true;
    for (const [, specifier] of text.matchAll(RELATIVE_IMPORTS)) {
      const imported = posix.join(posix.dirname(path), specifier!);
      if (/^(test|bench)\/|\.test-support\.ts$/.test(imported)) paths.add(imported);
    }
  }
  return false;
}

function isSuite(name: string): name is SuiteName {
  return Object.hasOwn(SUITES, name);
}

function suiteOf(path: string): SuiteName {
  if (path.endsWith(INTEGRATION_ENDING)) return 'integration';
  const [top, ...folders] = path.split('/').slice(0, 3);
  const suite = top === 'test' ? folders.find(isSuite) : 'unit';
  if (suite === undefined)
    throw new UsageError(`${path} must be in the folder of a suite, such as test/FEATURE/cluster`);
  return suite;
}

function filesOfSuite(suite: SuiteName, all: readonly string[], root: string): TestFile[] {
  const own = all.filter((path) => suiteOf(path) === suite);
  const isRandom = (path: string) =>
    SUITES[suiteOf(path)].isolation === 'shared' && RANDOM_TESTS.test(readFileSync(join(root, path), 'utf8'));
  return [...own, ...(suite === 'simulation' ? all.filter(isRandom) : [])].map((path) => ({ path, suite }));
}

/** Leaves out `node_modules` and the folder with the projects of foreign clients, which have tests for other runners. */
function testsIn(root: string, folder: string): string[] {
  if (!existsSync(join(root, folder)) || folder === 'test/compat/clients') return [];
  return readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (entry.isDirectory()) return entry.name === 'node_modules' ? [] : testsIn(root, path);
    if (path.endsWith('.test.ts')) return [path];
    if (LOOKS_LIKE_TEST.test(entry.name))
      throw new UsageError(`${path} would never run: its name must end in .test.ts`);
    return [];
  });
}
