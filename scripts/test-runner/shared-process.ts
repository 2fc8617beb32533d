/**
 * Runs several test files in one process, because starting a process and loading the modules takes longer than most
 * files. Each file becomes a suite with its name, so that hooks at the top of a file apply only to that file.
 *
 * A timer or socket that a test leaves open would keep the process alive forever. The process then fails instead, and
 * names each open resource with the file that made it.
 */
import { EventEmitter } from 'node:events';
import { relative } from 'node:path';
import { after, before, beforeEach, describe } from 'node:test';
import timers from 'node:timers';
import { pathToFileURL } from 'node:url';
import { OpenResources } from './open-resources.ts';
import { stopTracking } from './test-tracking.ts';

/** If no test begins for this long, a test or hook hangs, even on a slow machine. A file may take any time. */
const HANG_MS = 540_000;
/** The time in which a process must end after its last test. */
const LEFT_OPEN_MS = 10_000;
/** Tests may mock the timers. */
const { setTimeout, clearTimeout } = timers;

export interface SharedProcessOptions {
  /** Test names are paths relative to this folder. */
  readonly root: string;
  readonly leftOpenMs?: number;
  readonly hangMs?: number;
}

export function describeFiles(
  files: readonly string[],
  { root, leftOpenMs = LEFT_OPEN_MS, hangMs = HANG_MS }: SharedProcessOptions,
): void {
  const imports: Promise<unknown>[] = [];
  let running = '';
  let isInFile = false;
  let watchdog: NodeJS.Timeout | undefined;
  reportUncaughtErrors(() => running);
  failOnEarlyExit(() => (isInFile ? running : undefined));
  const resources = new OpenResources();
  resources.followTimers();
  for (const [index, file] of files.entries()) {
    const name = relative(root, file);
    const hang = new AbortController();
    const watch = (step: string): void => {
      clearTimeout(watchdog);
      watchdog = setTimeout(() => {
        console.error(`${name} hangs: no test has begun for ${hangMs} ms after ${step}`);
        // Node cannot cancel a hook, so the next file may never begin.
        watchdog = setTimeout(() => process.exit(1), hangMs).unref();
        hang.abort();
      }, hangMs).unref();
    };
    describe(name, { signal: hang.signal }, async () => {
      before(async () => {
        await Promise.allSettled(imports);
        stopTracking();
        running = name;
        isInFile = true;
        resources.beginFile(name);
        watch('its start');
      });
      withoutListenerLimit(() => beforeEach((test) => watch(`"${test.name}"`)));
      imports.push(import(pathToFileURL(file).href));
      await imports[index];
      after(() => {
        isInFile = false;
        clearTimeout(watchdog);
        if (index === files.length - 1) setTimeout(() => failWithOpenResources(resources), leftOpenMs).unref();
      });
    });
  }
}

/** A hook has one abort signal, to which Node adds a listener for each of the tests that start at the same time. */
function withoutListenerLimit(addHook: () => void): void {
  const limit = EventEmitter.defaultMaxListeners;
  EventEmitter.defaultMaxListeners = 0;
  addHook();
  EventEmitter.defaultMaxListeners = limit;
}

/** After `process.exit(0)`, Node would report a pass, although the remaining files of the process have not run. */
function failOnEarlyExit(unfinishedFile: () => string | undefined): void {
  process.on('exit', (code) => {
    const file = unfinishedFile();
    if (code !== 0 || file === undefined) return;
    console.error(`The process exited while ${file} was running`);
    process.exitCode = 1;
  });
}

/** Prints uncaught errors with the test file, because Node reports neither the test nor the stack after `stopTracking`. */
function reportUncaughtErrors(runningFile: () => string): void {
  const report = (error: unknown) => console.error(`Uncaught error while ${runningFile()} runs:`, error);
  process.on('uncaughtException', report);
  process.on('unhandledRejection', report);
}

function failWithOpenResources(resources: OpenResources): void {
  const open = process.getActiveResourcesInfo().join(', ');
  const message = `The tests are done, but the process does not end. It has ${open}`;
  // One line, because the test runner drops later ones when the process has ended.
  console.error([message, ...resources.describe()].join('; '));
  process.exit(1);
}
