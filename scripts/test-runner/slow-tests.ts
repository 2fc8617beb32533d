/** The settings, order and timeouts with which `--short` runs the slow test files. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { type SuiteName, selectTests, type TestFile } from './test-selection.ts';

export const FILES_AT_ONCE = 2;
/** The dependencies of `ecosystem`, `deploy` and `install` take too long to install. */
export const SLOW_SUITES: readonly SuiteName[] = ['console', 'compat', 'cluster', 'shop'];

/** Fixed seeds, so that only the commit decides the result, and fewer faults and restarts than in the nightly run. */
export const SHORT_FORMS: Readonly<Record<string, string>> = {
  SLUICE_SEED: '1',
  SLUICE_SEED_SHARE: '0.03',
  // Draws three secured, upgraded voters for cluster/real-clients. Adding a layout changes the draw.
  SLUICE_LAYOUT_SEED: '33',
  SLUICE_CLUSTER_KILLS: '2',
  SLUICE_CLUSTER_MINUTES: '0.5',
  SLUICE_CLUSTER_ROUNDS: '1',
  SLUICE_AGE_SHARE: '0.05',
  SLUICE_DEAD_LETTERS: '10000',
  SLUICE_DEPLOYS: '3',
  SLUICE_POWER_FAILURES: '1',
  SLUICE_PROGRAMS: '4',
  SLUICE_STREAMS_KILLS: '2',
};

export const DURATIONS_FILE: string = join(projectRoot, 'scripts', 'test-runner', 'test-durations.json');
/** The duration of each slow file in seconds, on two busy cores. write-test-durations.ts updates them. */
export const DURATIONS: Readonly<Record<string, number>> = JSON.parse(readFileSync(DURATIONS_FILE, 'utf8'));
const NEW_FILE_SECONDS = 180;
const HANG_MARGIN_SECONDS = 600;

/** In this order, no core idles for long at the end. */
export function longestFirst(files: readonly TestFile[]): TestFile[] {
  return files.toSorted((one, other) => expectedSeconds(other.path) - expectedSeconds(one.path));
}

export function slowFiles(): string[] {
  return selectTests({ include: SLOW_SUITES, root: projectRoot }).map(({ path }) => path);
}

/** The names of the files that have a duration, which sets their time limit. */
export function timedNames(): string[] {
  const include: SuiteName[] = [...SLOW_SUITES, 'ecosystem', 'deploy', 'install'];
  return selectTests({ include, root: projectRoot }).map(({ path }) => nameOf(path));
}

export function expectedSeconds(path: string): number {
  return DURATIONS[nameOf(path)] ?? NEW_FILE_SECONDS;
}

/** The margin covers a slow machine, and a file that first has to compile a third-party client. */
export function maxSeconds(path: string): number {
  return 2 * expectedSeconds(path) + HANG_MARGIN_SECONDS;
}

/** test/mirrors/cluster/failback.test.ts has the name `mirrors/cluster/failback`. */
export function nameOf(path: string): string {
  return path.replace(/^test\/(.*)\.test\.ts$/, '$1');
}
