/**
 * Runs tests; `npm test` calls it through test.js. The compiled form of this file runs the compiled tests as they are. The
 * source runs the sources, unless a selected test needs the build: then it builds and hands over to its compiled form.
 */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { devNull, tmpdir } from 'node:os';
import { extname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { builtPath, cacheDirectory, codePath, isSource, projectRoot } from '../test/harness/system/paths.ts';
import { runCommand, runInSandbox } from '../test/harness/system/sandbox.ts';
import { GRACE_SECONDS, runInTime, type TimedFile } from './run-in-time.ts';
import type { SharedProcessOptions } from './shared-process.ts';
import { chooseTests, nameOf, readHistory, secondsOfAll } from './slow-test-choice.ts';
import { FILES_AT_ONCE, SHORT_FORMS, SLOW_SUITES, slowTestRules } from './slow-tests.ts';
import { SLOW_FILES } from './test-lists.ts';
import { needsBuild, SUITES, type Suite, selectTests, type TestFile, UsageError } from './test-selection.ts';

const USAGE = `usage: npm test -- [SUITE | FEATURE | FOLDER | FILE]... [OPTION]...

Suites: ${Object.keys(SUITES).join(', ')}.
Features are the other folders of test/, such as queues and mirrors.
Default: unit, golden and the quick files of integration.

  --changed        the slow files that .ci/run chooses for this commit; implies --short
  --short          run slow files as .ci/run does: short forms, fixed seeds, with their durations
  --within SECONDS with --short, start no file that would end later, and name those
  --name PATTERN   only the tests whose title matches this regular expression
  --exclude PATH   leave out a suite, folder or file; may be repeated
  --list           print the files instead of running them
  --watch          run again after each change
  --coverage       report the lines of src/ that ran, in dist/coverage
  --inspect        wait for a debugger; takes a single file`;

const OPTIONS = {
  changed: { type: 'boolean' },
  short: { type: 'boolean' },
  within: { type: 'string' },
  name: { type: 'string', multiple: true },
  exclude: { type: 'string', multiple: true },
  list: { type: 'boolean' },
  coverage: { type: 'boolean' },
  inspect: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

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

/** Most code of short tests is done before optimizing it pays. This saves a ninth of the CPU time; only Node 20 has the option. */
const LATE_OPTIMIZATION = process.versions.node.startsWith('20.') ? ['--interrupt-budget=1000000'] : [];

/** A test that fails can leave a connection open, which would keep its process alive. */
const FORCE_EXIT = '--test-force-exit';

interface Run {
  /** Arguments for Node's test runner. */
  readonly flags: readonly string[];
  /** A temporary directory. */
  readonly directory: string;
  /** Aborted by SIGINT and SIGTERM. They end the files that run, so the others must not start. */
  readonly signal: AbortSignal;
}

async function main(): Promise<number> {
  const { values, positionals } = parseArguments();
  if (values.help) {
    console.log(USAGE);
    return 0;
  }
  // npm runs scripts in the root of the repository, and passes the directory of its caller.
  const cwd = process.env['INIT_CWD'] ?? process.cwd();
  const choice = values.changed ? chooseSlowFiles() : undefined;
  const files = selectTests({ include: choice?.paths ?? positionals, exclude: values.exclude, root: projectRoot, cwd });
  if (values.list) {
    console.log(files.map(({ path }) => path).join('\n'));
    return 0;
  }
  if (values.inspect && files.length > 1) throw new UsageError(`--inspect takes one test file, not ${files.length}`);
  if (isSource && process.env['SLUICE_TEST_BUILD'] !== 'no' && files.some((file) => needsBuild(file, projectRoot)))
    return buildAndRun();
  if (isSource) prepareSources(values.coverage === true);
  const pattern = values.name?.[0];
  if (values.inspect) return inspect(files[0]!, pattern);
  if (choice !== undefined) console.log(choice.description);
  const withinSeconds = values.changed || values.short ? Number(values.within ?? Infinity) : undefined;
  const run = () => runFiles(files, pattern, withinSeconds);
  return values.coverage ? withCoverage(run) : run();
}

/** Long files start first, so that no core idles at the end. If time is short, the extra ones are the first to be left out. */
function chooseSlowFiles(): { paths: string[]; description: string } {
  const rules = slowTestRules();
  const names = selectTests({ include: SLOW_SUITES, root: projectRoot }).map(({ path }) => nameOf(path));
  const { always, changed, round, extra, tooLong } = chooseTests(names, readHistory(projectRoot), rules);
  const chosen = [always, [...changed, ...round], extra].flatMap((group) =>
    group.toSorted((one, other) => rules.secondsOf(other) - rules.secondsOf(one)),
  );
  const groups = { always, 'for recent changes': changed, 'by rotation': [...round, ...extra], 'too long': tooLong };
  const description = [
    `run-tests: ${chosen.length} of ${names.length} slow files, about ${secondsOfAll(chosen, rules) / FILES_AT_ONCE} s`,
    ...Object.entries(groups).map(([reason, group]) => `  ${reason}: ${group.join(' ') || 'none'}`),
  ].join('\n');
  return { paths: chosen.map((name) => join(projectRoot, 'test', `${name}.test.ts`)), description };
}

async function buildAndRun(): Promise<number> {
  const { status } = spawnSync('npm run -s build', { cwd: projectRoot, shell: true, stdio: 'inherit' });
  if (status !== 0) return status ?? 1;
  return runCommand([process.execPath, builtPath('scripts/run-tests.js'), ...process.argv.slice(2)]);
}

/** Sets variables, because the processes that tests start need the same. */
function prepareSources(measuresCoverage: boolean): void {
  // With this condition, package.json resolves imports of `sluice` to src/.
  process.env['NODE_OPTIONS'] = `${process.env['NODE_OPTIONS'] ?? ''} --conditions=sluice-source`;
  // Stripping the types is most of the start time of a process. Cached code makes coverage less precise.
  if (!measuresCoverage) process.env['NODE_COMPILE_CACHE'] ??= join(cacheDirectory(), 'compile-cache');
}

/** Runs the file without Node's test runner, which would start it in another process and limit its time. */
function inspect({ path, suite }: TestFile, pattern: string | undefined): Promise<number> {
  const names = pattern === undefined ? [] : [`--test-name-pattern=${pattern}`];
  const command = [process.execPath, '--inspect-brk', '--enable-source-maps', ...names, codePath(path)];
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
    const files = [`--include=${isSource ? '' : 'dist/'}src/**`, '--exclude=**/*.test{,-support}.*'];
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
    const { changed, short, within } = parsed.values;
    if (changed && parsed.positionals.length > 0) throw new Error('--changed chooses the files itself');
    if (within !== undefined && !((changed || short) && /^-?\d+$/.test(within)))
      throw new Error('--within takes seconds, and needs --changed or --short');
    return parsed;
  } catch (error) {
    throw new UsageError(`${(error as Error).message}\n\n${USAGE}`);
  }
}

/** Runs the groups of files one after the other, also after a failure. Returns the last exit code that is not 0. */
async function runFiles(
  files: readonly TestFile[],
  pattern: string | undefined,
  withinSeconds: number | undefined,
): Promise<number> {
  const stop = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort());
  const directory = mkdtempSync(join(tmpdir(), 'sluice-run-tests-'));
  const matched = join(directory, 'matched');
  process.env['SLUICE_TEST_MATCHED'] = matched;
  const flags =
    pattern === undefined
      ? ['--test-reporter=spec']
      : [`--test-reporter=${moduleUrl('name-reporter')}`, `--test-name-pattern=${pattern}`];
  try {
    const run = { flags, directory, signal: stop.signal };
    const short = withinSeconds === undefined ? [] : files.filter(({ suite }) => SLOW_SUITES.includes(suite));
    let exitCode = withinSeconds === undefined ? 0 : await runShortForms(short, withinSeconds, run);
    for (const group of groupsOf(files.filter((file) => !short.includes(file)))) {
      if (stop.signal.aborted) return exitCode || 1;
      const suites = [...new Set(group.map(({ suite }) => suite))];
      const noun = group.length === 1 ? 'file' : 'files';
      console.log(`run-tests: ${suites.join(', ')}: ${group.length} ${isSource ? 'source' : 'compiled'} ${noun}`);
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

function runShortForms(files: readonly TestFile[], withinSeconds: number, { flags, signal }: Run): Promise<number> {
  const rules = slowTestRules();
  const timed = ({ path, suite }: TestFile): TimedFile => ({
    path,
    expectedSeconds: rules.secondsOf(nameOf(path)),
    async run(stop) {
      const { isolation } = SUITES[suite];
      const command = [...testRunner(flags), FORCE_EXIT, codePath(path)];
      const env = { ...SHORT_FORMS, ...environmentFor(isolation) };
      let output = '';
      const onOutput = (held: string) => {
        output = held;
      };
      const start = isolation === 'sandbox' ? runInSandbox : runCommand;
      const exitCode = await start(command, { cwd: projectRoot, env, holdsOutput: true, onOutput, stop });
      return { exitCode, output };
    },
  });
  const print = (line: string) => console.log(`run-tests: ${line}`);
  const limit = { filesAtOnce: FILES_AT_ONCE, withinSeconds, graceSeconds: GRACE_SECONDS, signal, print };
  return runInTime(files.map(timed), limit);
}

function testRunner(flags: readonly string[]): string[] {
  return [process.execPath, ...GARBAGE_COLLECTION, '--enable-source-maps', '--test', ...flags];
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
    return runCommand(
      [...node, ...LATE_OPTIMIZATION, parallel, ...writeEntries(paths, concurrency, run.directory)],
      options,
    );
  node.push(FORCE_EXIT);
  if (isolation === 'process') return runCommand([...node, parallel, ...paths.map(codePath)], options);
  const waiting = [...paths];
  let exitCode = 0;
  const runWaiting = async (): Promise<void> => {
    for (let path = waiting.shift(); path !== undefined && !run.signal.aborted; path = waiting.shift()) {
      console.log(`run-tests: ${path} starts`);
      const result = await runInSandbox([...node, codePath(path)], { ...options, holdsOutput: paths.length > 1 });
      if (result !== 0) exitCode = result;
    }
  };
  await Promise.all(Array.from({ length: concurrency }, runWaiting));
  return exitCode;
}

/** Random tests use many more seeds outside the quick suites. */
function environmentFor(isolation: Suite['isolation']): NodeJS.ProcessEnv {
  // No test may find the AWS account of this machine, or ask its metadata service.
  const env = {
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith('AWS_'))),
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_CONFIG_FILE: devNull,
    AWS_SHARED_CREDENTIALS_FILE: devNull,
  };
  return isolation === 'shared' ? env : { ...env, SLUICE_TEST_DEPTH: 'thorough' };
}

/** Writes the modules that the shared processes run, and returns their paths. */
function writeEntries(paths: readonly string[], processes: number, directory: string): string[] {
  return dealOut(paths, processes).map((own, index) => {
    const entry = join(directory, `process-${index + 1}.mjs`);
    writeFileSync(entry, sharedEntry(own.map(codePath), { root: codePath('.') }));
    return entry;
  });
}

function moduleUrl(name: string): string {
  return pathToFileURL(join(import.meta.dirname, `${name}${extname(import.meta.filename)}`)).href;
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

if (process.argv[1] === import.meta.filename) {
  process.exitCode = await main().catch((error: unknown) => {
    if (!(error instanceof UsageError)) throw error;
    console.error(`run-tests: ${error.message}`);
    return 2;
  });
}
