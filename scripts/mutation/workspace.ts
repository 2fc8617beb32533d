/** A copy of the repository with instrumented sources, in which tests run with and without an active mutant. */
import { execFileSync } from 'node:child_process';
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { availableParallelism } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { codePath, projectRoot } from '../../test/harness/system/paths.ts';
import type { TestFile } from '../test-runner/test-selection.ts';
import { type FileResult, runSideBySide } from '../test-runner/timed-files.ts';
import { type Outcome, runTestFile } from './run-test-file.ts';

/** A mutant can make a test wait forever. The limit leaves room for a busy machine. */
const MIN_TIMEOUT_SECONDS = 20;
const TIMEOUT_FACTOR = 3;

export type BaselineResult = TestFile & FileResult;

export interface Baseline {
  readonly results: readonly BaselineResult[];
  /** The test files that reach a mutant, by its ID. */
  readonly coverage: ReadonlyMap<string, ReadonlySet<string>>;
}

/** Includes uncommitted files. */
export function repositoryFiles(): string[] {
  const args = ['ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const paths = execFileSync('git', args, { cwd: projectRoot, encoding: 'utf8' }).split('\0');
  return paths.filter((path) => path !== '' && existsSync(join(projectRoot, path)));
}

export class Workspace {
  readonly #directory: string;
  readonly #stop: AbortSignal;

  /** Reuses the directory if `fingerprint` is unchanged, so that an interrupted baseline run continues. */
  constructor(directory: string, fingerprint: string, sources: ReadonlyMap<string, string>, stop: AbortSignal) {
    this.#directory = directory;
    this.#stop = stop;
    const stamp = join(directory, 'fingerprint');
    if (existsSync(stamp) && readFileSync(stamp, 'utf8') === fingerprint) return;
    rmSync(directory, { recursive: true, force: true });
    mkdirSync(directory, { recursive: true });
    for (const path of repositoryFiles()) cpSync(join(projectRoot, path), join(directory, path));
    for (const [path, text] of sources) writeFileSync(join(directory, path), text);
    symlinkSync(join(projectRoot, 'node_modules'), join(directory, 'node_modules'));
    execFileSync(process.execPath, ['scripts/build.js'], { cwd: directory, stdio: 'inherit' });
    writeFileSync(stamp, fingerprint);
  }

  /** Runs each file in its own process without a mutant. */
  async baseline(tests: readonly TestFile[]): Promise<Baseline> {
    const [log, hits] = [join(this.#directory, 'baseline.jsonl'), join(this.#directory, 'coverage.log')];
    const preload = pathToFileURL(codePath('scripts/mutation/record-coverage.ts')).href;
    const results = completeLines(log).map((line): BaselineResult => JSON.parse(line));
    const remaining = tests.filter(({ path }) => !results.some((result) => result.path === path));
    await runSideBySide(remaining, { filesAtOnce: availableParallelism(), signal: this.#stop }, async (file) => {
      const env = {
        SLUICE_MUTATION_COVERAGE: hits,
        SLUICE_MUTATION_TEST: file.path,
        NODE_OPTIONS: `--import=${preload}`,
      };
      const startMs = performance.now();
      const outcome = await runTestFile(file, { directory: this.#directory, env, stop: this.#stop });
      const result = { ...file, hasPassed: outcome === 'passed', seconds: (performance.now() - startMs) / 1000 };
      results.push(result);
      appendFileSync(log, `${JSON.stringify(result)}\n`);
    });
    const coverage = new Map<string, Set<string>>();
    for (const line of completeLines(hits)) {
      const [id, test] = line.split(' ') as [string, string];
      coverage.set(id, (coverage.get(id) ?? new Set()).add(test));
    }
    return { results, coverage };
  }

  run(mutantId: string, file: BaselineResult): Promise<Outcome> {
    const timeoutMs = 1000 * (MIN_TIMEOUT_SECONDS + TIMEOUT_FACTOR * file.seconds);
    const env = { __STRYKER_ACTIVE_MUTANT__: mutantId };
    return runTestFile(file, { directory: this.#directory, env, stop: this.#stop, timeoutMs });
  }
}

/** Omits a last line that an interrupted run did not finish. */
export function completeLines(path: string): string[] {
  return existsSync(path) ? readFileSync(path, 'utf8').split('\n').slice(0, -1) : [];
}
