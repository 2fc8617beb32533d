/** Runs tests from their sources; `npm test` calls it through test.ts. It builds the package if a selected test needs that. */
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { codePath, FROM_SOURCE, projectRoot } from '../../test/harness/system/paths.ts';
import { runCommand, runInSandbox } from '../../test/harness/system/sandbox.ts';
import type { SharedProcessOptions } from './shared-process.ts';
import { expectedSeconds, FILES_AT_ONCE, longestFirst, maxSeconds, SHORT_FORMS } from './slow-tests.ts';
import { environmentFor, FORCE_EXIT, GARBAGE_COLLECTION } from './test-process.ts';
import { needsBuild, SUITES, type Suite, selectTests, type TestFile, UsageError } from './test-selection.ts';
import { remainingAfter, runSideBySide, runTimedFiles, type TimedFile } from './timed-files.ts';

const USAGE = `usage: npm test -- [all | quick | core | SUITE | FEATURE | DIRECTORY | FILE]... [OPTION]...

Suites: ${Object.keys(SUITES).join(', ')}.
Features are the other directories in test/, such as queues and mirrors.
quick is the fastest integration tests, and core is the slow files that .ci/run runs.
Default: unit golden quick.

  --verbose           list every test, not only failures and skipped tests
  --name PATTERN      run only the tests whose title matches this regular expression
  --exclude PATH      exclude a suite, directory or file; can be repeated
  --list              list the files instead of running them
  --watch             rerun after each change
  --coverage          write a coverage report for src/ to dist/coverage
  --inspect           wait for a debugger; takes a single file
  --log FILE          record each file's result in FILE, and skip the files that have already passed
  --short             run slow files as .ci/run does: shortened, with fixed seeds and a timeout`;

const OPTIONS = {
  log: { type: 'string' },
  short: { type: 'boolean' },
  name: { type: 'string', multiple: true },
  exclude: { type: 'string', multiple: true },
  verbose: { type: 'boolean' },
  list: { type: 'boolean' },
  coverage: { type: 'boolean' },
  inspect: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

interface Run {
  /** Arguments for Node's test runner. */
  readonly flags: readonly string[];
  /** A temporary directory. */
  readonly directory: string;
  /** Aborted by SIGINT and SIGTERM. They end the files that run, so the others must not start. */
  readonly signal: AbortSignal;
}

/** For a run in which each file has its own process and its own result. */
interface SingleFiles {
  readonly isShort: boolean;
  readonly log: string | undefined;
}

async function main(): Promise<number> {
  const { values, positionals } = parseArguments();
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  // npm runs scripts in the root of the repository, and passes the directory of its caller.
  const cwd = process.env['INIT_CWD'] ?? process.cwd();
  const { short: isShort = false, log } = values;
  const selected = selectTests({ include: positionals, exclude: values.exclude, root: projectRoot, cwd });
  const files = isShort ? longestFirst(selected) : selected;
  if (values.list) {
    console.log(files.map(({ path }) => path).join('\n'));
    return 0;
  }
  if (values.inspect && files.length > 1) throw new UsageError(`--inspect takes one test file, not ${files.length}`);
  const usesBuild = process.env['SLUICE_TEST_CLI'] === 'bundle' || needsBuild(files, projectRoot);
  // The bundle starts in a fraction of the time, but coverage cannot be collected from it.
  process.env['SLUICE_TEST_CLI'] ??= usesBuild && !values.coverage ? 'bundle' : 'source';
  if (usesBuild && process.env['SLUICE_TEST_BUILD'] !== 'no') {
    const status = await runCommand([process.execPath, codePath('scripts/build.js')]);
    if (status !== 0) return status;
    // A test that starts this runner must not replace the build that others use.
    process.env['SLUICE_TEST_BUILD'] = 'no';
  }
  const pattern = values.name?.[0];
  if (values.inspect) return inspect(files[0]!, pattern);
  const singly = isShort || log ? { isShort, log: log && resolve(cwd, log) } : undefined;
  // Slow suites have few tests, whose diagnostics name their seeds and layouts.
  const isVerbose =
    values.verbose || files.length === 1 || files.some(({ suite }) => SUITES[suite].isolation !== 'shared');
  const run = () => runFiles(files, { pattern, isVerbose }, singly);
  return values.coverage ? withCoverage(run) : run();
}

/** Runs the file without Node's test runner, which would start it in another process and limit its time. */
function inspect({ path, suite }: TestFile, pattern: string | undefined): Promise<number> {
  const names = pattern === undefined ? [] : [`--test-name-pattern=${pattern}`];
  const command = [process.execPath, '--inspect-brk', FROM_SOURCE, ...names, codePath(path)];
  return runCommand(command, { cwd: projectRoot, env: environmentFor(SUITES[suite].isolation) });
}

/** Every process and worker thread of the run writes what it has executed, and c8 merges that. */
async function withCoverage(run: () => Promise<number>): Promise<number> {
  const directory = mkdtempSync(join(tmpdir(), 'sluice-coverage-'));
  try {
    process.env['NODE_V8_COVERAGE'] = directory;
    const exitCode = await run();
    delete process.env['NODE_V8_COVERAGE'];
    const c8 = [process.execPath, join(projectRoot, 'node_modules', 'c8', 'bin', 'c8.js'), 'report', '--merge-async'];
    const files = ['--include=src/**', '--exclude=**/*.test{,-support}.*'];
    const reports = ['text-summary', 'lcov'].map((name) => `--reporter=${name}`);
    const folders = [`--temp-directory=${directory}`, '--reports-dir=dist/coverage'];
    const reportCode = await runCommand([...c8, ...files, ...reports, ...folders], { cwd: projectRoot });
    console.log('run-tests: the lines of each file are in dist/coverage/lcov-report/index.html');
    return exitCode || reportCode;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function parseArguments() {
  try {
    const parsed = parseArgs({ options: OPTIONS, allowPositionals: true });
    const [pattern = '', ...more] = parsed.values.name ?? [];
    if (more.length > 0) throw new Error('--name takes one pattern: join several with |');
    RegExp(pattern);
    if (parsed.values.log !== undefined && pattern !== '')
      throw new Error('--log is for whole files, so it excludes --name');
    return parsed;
  } catch (error) {
    throw new UsageError(`${(error as Error).message}\n\n${USAGE}`);
  }
}

/** Runs the groups of files one after the other, even after a failure. Returns the last exit code that is not 0. */
async function runFiles(
  files: readonly TestFile[],
  { pattern, isVerbose }: { readonly pattern: string | undefined; readonly isVerbose: boolean },
  singly: SingleFiles | undefined,
): Promise<number> {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort());
  const directory = mkdtempSync(join(tmpdir(), 'sluice-run-tests-'));
  const matched = join(directory, 'matched');
  process.env['SLUICE_TEST_MATCHED'] = matched;
  const flags =
    pattern === undefined
      ? [`--test-reporter=${isVerbose ? 'spec' : moduleUrl('progress-reporter')}`]
      : [`--test-reporter=${moduleUrl('name-reporter')}`, `--test-name-pattern=${pattern}`];
  try {
    const run = { flags, directory, signal: stop.signal };
    let exitCode = singly === undefined ? 0 : await runSingly(files, singly, run);
    for (const group of singly === undefined ? groupsOf(files) : []) {
      if (stop.signal.aborted) return exitCode || 1;
      const suites = [...new Set(group.map(({ suite }) => suite))];
      const noun = group.length === 1 ? 'file' : 'files';
      console.log(`run-tests: ${suites.join(', ')}: ${group.length} ${noun}`);
      const paths = group.map(({ path }) => path);
      exitCode = (await runGroup(paths, SUITES[suites[0]!], run)) || exitCode;
    }
    if (exitCode === 0 && pattern !== undefined && !existsSync(matched))
      throw new UsageError(`no test in the selected files matches --name ${pattern}`);
    return exitCode;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

function runSingly(files: readonly TestFile[], { isShort, log }: SingleFiles, { flags, signal }: Run): Promise<number> {
  const timed = ({ path, suite }: TestFile): TimedFile => ({
    path,
    expectedSeconds: expectedSeconds(path),
    // Only the shortened forms have recorded durations.
    maxSeconds: isShort ? maxSeconds(path) : Infinity,
    run(stop) {
      const { isolation } = SUITES[suite];
      const command = [...testRunner(flags), FORCE_EXIT, codePath(path)];
      const env = { ...(isShort && SHORT_FORMS), ...environmentFor(isolation) };
      const start = isolation === 'sandbox' ? runInSandbox : runCommand;
      return start(command, { cwd: projectRoot, env, holdsOutput: true, stop });
    },
  });
  const print = (line: string): void => {
    console.log(`run-tests: ${line}`);
    if (log !== undefined) appendFileSync(log, `${line}\n`);
  };
  const remaining = remainingAfter(log && existsSync(log) ? readFileSync(log, 'utf8') : '', files.map(timed));
  print(`${remaining.length} of ${files.length} files to run`);
  return runTimedFiles(remaining, { filesAtOnce: FILES_AT_ONCE, signal, print });
}

function testRunner(flags: readonly string[]): string[] {
  return [process.execPath, ...GARBAGE_COLLECTION, FROM_SOURCE, '--test', ...flags];
}

/** Suites that run in the same way form one group, so that no core idles between them. */
function groupsOf(files: readonly TestFile[]): TestFile[][] {
  const kindOf = ({ suite }: TestFile) => `${SUITES[suite].isolation} ${SUITES[suite].concurrency}`;
  return [...new Set(files.map(kindOf))].map((kind) => files.filter((file) => kindOf(file) === kind));
}

async function runGroup(paths: readonly string[], { isolation, concurrency }: Suite, run: Run): Promise<number> {
  const node = testRunner(run.flags);
  const options = { cwd: projectRoot, env: environmentFor(isolation) };
  const parallel = `--test-concurrency=${concurrency}`;
  if (isolation === 'shared')
    return runCommand([...node, parallel, ...writeEntries(paths, concurrency, run.directory)], options);
  node.push(FORCE_EXIT);
  if (isolation === 'process') return runCommand([...node, parallel, ...paths.map(codePath)], options);
  const files = paths.map((path) => ({ path }));
  let exitCode = 0;
  await runSideBySide(files, { filesAtOnce: concurrency, signal: run.signal }, async ({ path }) => {
    console.log(`run-tests: ${path} starts`);
    const result = await runInSandbox([...node, codePath(path)], { ...options, holdsOutput: paths.length > 1 });
    if (result !== 0) exitCode = result;
  });
  return exitCode;
}

/** Writes the modules that the shared processes run, and returns their paths. */
function writeEntries(paths: readonly string[], processes: number, directory: string): string[] {
  return dealOut(paths, processes).map((own, index) => {
    const entry = join(directory, `process-${index + 1}.mjs`);
    writeFileSync(entry, sharedEntry(own.map(codePath), { root: projectRoot }));
    return entry;
  });
}

function moduleUrl(name: string): string {
  return pathToFileURL(join(import.meta.dirname, `${name}.ts`)).href;
}

/** A module that runs several test files in one process. */
export function sharedEntry(files: readonly string[], options: SharedProcessOptions): string {
  const url = (name: string) => JSON.stringify(moduleUrl(name));
  return `import ${url('test-tracking')};
const { describeFiles } = await import(${url('shared-process')});
describeFiles(${JSON.stringify(files)}, ${JSON.stringify(options)});
`;
}

/**
 * Assigns the files to processes round-robin. Every second process runs its files in reverse order, so that the suites at the
 * end, which mostly wait, run beside those at the start, which mostly compute.
 */
export function dealOut(files: readonly string[], processes: number): string[][] {
  return Array.from({ length: Math.min(processes, files.length) }, (_, process) => {
    const own = files.filter((_, index) => index % processes === process);
    return process % 2 === 0 ? own : own.toReversed();
  });
}

if (process.argv[1] === import.meta.filename) {
  process.exitCode = await main().catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
    console.error(`run-tests: ${error.message}`);
    return 2;
  });
}
