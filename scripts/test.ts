/** The program behind `npm test`. It starts run-tests.ts, and with `--watch` starts it again after each change. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, watch } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const WATCHED_FOLDERS = ['src', 'test', 'scripts', 'bench', 'examples', 'docs'];
/** Third-party client projects, which tests write to, and installed packages. */
const UNWATCHED = /node_modules$|compat[\\/]clients$/;
/** Excludes editors' temporary files. */
const WATCHED_FILE = /^[^.].*\.(tsx?|css|html|json|md)$/;
/** Debounces changes, because an editor or a formatter writes several files in a row. */
const SETTLE_MS = 100;

const root = join(import.meta.dirname, '..');
const args = process.argv.slice(2).filter((arg) => arg !== '--watch');
let running: ChildProcess | undefined;

for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.on(signal, async () => {
    if (running?.kill(signal)) await once(running, 'exit');
    process.exit(1);
  });
}
if (process.argv.includes('--watch')) await runAfterEachChange();
else process.exitCode = await runTests();

async function runTests(): Promise<number> {
  running = spawn(process.execPath, ['scripts/test-runner/run-tests.ts', ...args], { cwd: root, stdio: 'inherit' });
  const [status] = await once(running, 'exit');
  return status ?? 1;
}

/**
 * Node's own watch mode sees only what a test imports, and not the code of a process that it starts. Each folder has its own
 * watcher, which leaves out the installed packages and survives an editor's replacing a file.
 */
async function runAfterEachChange(): Promise<never> {
  for (;;) {
    const watching = new AbortController();
    const changed = new Promise<void>((resolve) => {
      for (const folder of WATCHED_FOLDERS.flatMap((name) => foldersIn(join(root, name))))
        watch(folder, { signal: watching.signal }, (_, file) => WATCHED_FILE.test(file ?? '') && resolve());
    });
    await runTests();
    console.log('run-tests: waiting for changes');
    await changed;
    watching.abort();
    await sleep(SETTLE_MS);
  }
}

function foldersIn(folder: string): string[] {
  if (UNWATCHED.test(folder)) return [];
  const entries = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return [folder, ...entries.flatMap(({ name }) => foldersIn(join(folder, name)))];
}
