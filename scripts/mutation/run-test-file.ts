/** Runs one test file until it ends, a test fails or time runs out. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { FROM_SOURCE } from '../../test/harness/system/paths.ts';
import { SHORT_FORMS } from '../test-runner/slow-tests.ts';
import { environmentFor, FORCE_EXIT, GARBAGE_COLLECTION } from '../test-runner/test-process.ts';
import { SUITES, type TestFile } from '../test-runner/test-selection.ts';

export type Outcome = 'passed' | 'failed' | 'timed out';

export interface RunOptions {
  /** The root of the instrumented copy of the repository. */
  readonly directory: string;
  readonly env: NodeJS.ProcessEnv;
  readonly stop: AbortSignal;
  readonly timeoutMs?: number;
}

const FAILED_TEST = /^ *✖ /m;

export async function runTestFile(file: TestFile, { directory, env, stop, timeoutMs }: RunOptions): Promise<Outcome> {
  stop.throwIfAborted();
  // Tests that are killed leave their files behind.
  const temporary = makeTemporaryDirectory('mutant');
  const fixed = { ...SHORT_FORMS, SLUICE_TEST_BUILD: 'no', TMPDIR: temporary, INIT_CWD: directory };
  const child = spawn(process.execPath, nodeArguments(file, directory), {
    cwd: directory,
    env: { ...environmentFor(SUITES[file.suite].isolation), ...fixed, ...env },
    stdio: ['ignore', 'pipe', 'ignore'],
    detached: true,
  });
  let outcome: Outcome | undefined;
  const end = (reason?: Outcome): void => {
    outcome ??= reason;
    killGroup(child.pid!);
  };
  const interrupt = (): void => end();
  const timer = timeoutMs === undefined ? undefined : setTimeout(end, timeoutMs, 'timed out');
  stop.addEventListener('abort', interrupt);
  child.stdout.setEncoding('utf8').on('data', (text: string) => {
    if (FAILED_TEST.test(text)) end('failed');
  });
  const [exitCode] = await once(child, 'exit');
  clearTimeout(timer);
  stop.removeEventListener('abort', interrupt);
  end(exitCode === 0 ? 'passed' : 'failed');
  rmSync(temporary, { recursive: true, force: true, maxRetries: 3 });
  stop.throwIfAborted();
  return outcome!;
}

/** Going through the test runner doubles the cost of a typical file, so only files that need its sandbox do. */
function nodeArguments({ path, suite }: TestFile, directory: string): string[] {
  if (SUITES[suite].isolation === 'sandbox') return ['scripts/test-runner/run-tests.ts', path];
  return [...GARBAGE_COLLECTION, FROM_SOURCE, FORCE_EXIT, '--test-reporter=spec', join(directory, path)];
}

function killGroup(leader: number): void {
  try {
    process.kill(-leader, 'SIGKILL');
  } catch {
    // All processes of the group have exited.
  }
}
