/**
 * Runs test suites from the compiled output.
 *
 * usage: run-tests SUITE...   unit (beside the sources), or a folder of test/: golden, integration, ecosystem/streams, ...
 *
 * Test files of the quick suites share a few processes. In the suites `cluster` and `ecosystem` each file has a sandbox of
 * its own, if the machine permits one. The output of such a file appears when the file has ended.
 *
 * Compiled files without a source are ignored. A suite without files is an error.
 */
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, extname, join, relative } from 'node:path';
import { pathToFileURL } from 'node:url';
import { runCommand, runInSandbox } from '../test/harness/system/sandbox.ts';
import type { SharedProcessOptions } from './shared-process.ts';

/** Concurrent test files of other suites, for a small machine. */
const CONCURRENCY = 2;
/** Test files of this suite wait for foreign programs half of the time. */
const COMPAT_CONCURRENCY = 3;
/**
 * The processes that share the test files of the quick suites. All run at the same time, because quick tests wait for
 * timers and sockets half of the time.
 */
const QUICK_PROCESSES = 4;
/** The quick test files that take longer than five seconds, the slowest first. */
const SLOW_FILES = [
  'integration/demo.',
  'integration/option-table.',
  'zookeeper/zookeeper-quorum.',
  'integration/kafkajs-entry.',
  'released/command-lines.',
  'integration/records-command.',
  'integration/groups-command.',
  'client/cluster.',
  'integration/consumer.',
  'integration/cluster-command.',
  'producer/producer.',
  'verify/verify.',
  'integration/examples.',
  'integration/host-clock.',
  'zookeeper/unreadable-znodes.',
  'integration/cli.',

  'integration/first-process-ends.',
  'released/data.',
  'released/layouts.',
  'integration/transactions.',
  'replication-tests/replication.',
];
/** Suites whose files start whole clusters, each file in its own sandbox. */
const SANDBOXED_SUITES: ReadonlySet<string> = new Set(['cluster', 'ecosystem']);
/** The suites of `npm test`, whose test files share a few processes. In other suites each file has its own. */
const QUICK_SUITES: ReadonlySet<string> = new Set(['unit', 'golden', 'released', 'integration']);
/** Random tests beside the sources import this module. They run in the suite `simulation` too, with many more seeds. */
const RANDOM_TESTS = 'random-tests.test';

const extension = extname(import.meta.filename);
/** The compiled code, or the sources if they run as they are. */
const codeRoot = dirname(import.meta.dirname);
const sourceRoot =
  extension === '.js' && existsSync(join(codeRoot, '..', 'package.json')) ? dirname(codeRoot) : codeRoot;

/**
 * Garbage is collected less often and without helper threads, because the tests use all cores themselves.
 * The runner passes the options to the processes of the test files.
 */
const GARBAGE_COLLECTION = [
  '--min-semi-space-size=32',
  '--max-semi-space-size=64',
  '--initial-old-space-size=512',
  '--single-threaded-gc',
];
const NODE_TEST = [process.execPath, ...GARBAGE_COLLECTION, '--test', '--test-reporter=spec'];

interface Roots {
  readonly code: string;
  readonly source: string;
}

/** Test files of a suite that still have a source, in a fixed order. */
export function findTests(suite: string, roots: Roots): string[] {
  if (suite === 'unit') return findIn(['src', 'scripts'], roots);
  const own = findIn([join('test', suite)], roots);
  if (suite !== 'simulation') return own;
  const quick = findIn(['src', join('test', 'integration')], roots);
  return [...own, ...quick.filter((file) => readFileSync(file, 'utf8').includes(RANDOM_TESTS))];
}

function findIn(folders: readonly string[], roots: Roots): string[] {
  return folders
    .map((folder) => join(roots.code, folder))
    .filter((folder) => existsSync(folder))
    .flatMap((folder) =>
      readdirSync(folder, { recursive: true, encoding: 'utf8' })
        .filter((file) => file.endsWith(`.test${extension}`))
        .map((file) => join(folder, file)),
    )
    .filter((file) => roots.source === roots.code || existsSync(sourceOf(file, roots)))
    .sort();
}

function sourceOf(file: string, roots: Roots): string {
  return join(roots.source, `${relative(roots.code, file).slice(0, -extension.length)}.ts`);
}

/** A module that runs several test files in one process. */
export function sharedEntry(files: readonly string[], options: SharedProcessOptions): string {
  const url = (name: string) => JSON.stringify(pathToFileURL(join(import.meta.dirname, `${name}${extension}`)).href);
  return `import ${url('test-tracking')};
const { describeFiles } = await import(${url('shared-process')});
describeFiles(${JSON.stringify(files)}, ${JSON.stringify(options)});
`;
}

/**
 * Deals the files out to processes, the slow ones first, so that all processes end at about the same time. Every second
 * process runs its files in reverse order, so that the suites at the end, which mostly wait, run beside those at the start,
 * which mostly compute.
 */
export function dealOut(
  files: readonly string[],
  processes: number,
  slowFiles: readonly string[] = SLOW_FILES,
): string[][] {
  const slow = slowFiles.flatMap((name) => files.filter((file) => file.includes(name)));
  const inOrder = [...new Set([...slow, ...files])];
  const owners = new Map(
    inOrder.map((file, index) => {
      const position = index % (2 * processes);
      return [file, Math.min(position, 2 * processes - 1 - position)];
    }),
  );
  return Array.from({ length: Math.min(processes, files.length) }, (_, process) => {
    const own = files.filter((file) => owners.get(file) === process);
    return process % 2 === 0 ? own : own.toReversed();
  });
}

/** Writes the modules that the shared processes run, and returns their paths. */
function writeEntries(files: readonly string[], directory: string): string[] {
  return dealOut(files, QUICK_PROCESSES).map((own, index) => {
    const entry = join(directory, `process-${index + 1}.mjs`);
    writeFileSync(entry, sharedEntry(own, { root: codeRoot }));
    return entry;
  });
}

function runNode(entries: readonly string[], suites: readonly string[]): Promise<number> {
  if (suites.some((suite) => SANDBOXED_SUITES.has(suite.split('/')[0]!))) return runInSandboxes(entries);
  const isQuick = suites.every((suite) => QUICK_SUITES.has(suite));
  const concurrency = isQuick ? QUICK_PROCESSES : suites.includes('compat') ? COMPAT_CONCURRENCY : CONCURRENCY;
  // A test that fails can leave a connection open, which would keep its process alive.
  const ending = isQuick ? [] : ['--test-force-exit'];
  return runCommand([...NODE_TEST, ...ending, `--test-concurrency=${concurrency}`, ...entries], { cwd: sourceRoot });
}

/** Runs two files at a time, because their clusters mostly wait for timeouts. Returns the last exit code that is not 0. */
async function runInSandboxes(files: readonly string[]): Promise<number> {
  const waiting = [...files];
  // A signal ends the files that run, so the others must not start.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => void waiting.splice(0));
  let exitCode = 0;
  const runFiles = async (): Promise<void> => {
    for (let file = waiting.shift(); file !== undefined; file = waiting.shift()) {
      console.log(`run-tests: ${relative(codeRoot, file)} starts`);
      const command = [...NODE_TEST, '--test-force-exit', file];
      const result = await runInSandbox(command, { cwd: sourceRoot, holdsOutput: true });
      if (result !== 0) exitCode = result;
    }
  };
  await Promise.all(Array.from({ length: CONCURRENCY }, runFiles));
  return exitCode;
}

async function main(): Promise<number> {
  const suites = process.argv.slice(2);
  if (suites.length === 0) {
    console.error(
      'usage: run-tests SUITE...   (unit, golden, integration, released, simulation, console, compat, cluster, ecosystem)',
    );
    return 2;
  }
  const directory = mkdtempSync(join(tmpdir(), 'sluice-run-tests-'));
  try {
    const entries: string[] = [];
    const quickFiles: string[] = [];
    for (const suite of suites) {
      const found = findTests(suite, { code: codeRoot, source: sourceRoot });
      if (found.length === 0) {
        console.error(`run-tests: suite ${suite} has no test file below ${codeRoot}`);
        return 1;
      }
      console.log(`run-tests: ${suite}, ${found.length} files`);
      const isQuick = QUICK_SUITES.has(suite);
      if (!isQuick) process.env['SLUICE_TEST_DEPTH'] = 'thorough';
      (isQuick ? quickFiles : entries).push(...found);
    }
    return await runNode([...entries, ...writeEntries(quickFiles, directory)], suites);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

if (process.argv[1] === import.meta.filename) process.exitCode = await main();
