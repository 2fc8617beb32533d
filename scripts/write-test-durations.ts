/**
 * Updates test-durations.json from the output of `.ci/run`, `npm test -- --changed` or `npm test -- --short`, and drops files
 * that are gone. Run: node dist/scripts/write-test-durations.js LOG...
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { projectRoot } from '../test/harness/system/paths.ts';
import { nameOf } from './slow-test-choice.ts';
import { DURATIONS_FILE, readDurations, SLOW_SUITES } from './slow-tests.ts';
import { selectTests } from './test-selection.ts';

const PASSED = /run-tests: (\S+) passed in (\d+) s/g;
/** Rounding up leaves a margin, and small differences between runs do not change the table. */
const STEP_SECONDS = 5;

const durations = readDurations();
const measured = process.argv.slice(2).flatMap((log) => [...readFileSync(log, 'utf8').matchAll(PASSED)]);
for (const [, path, seconds] of measured)
  durations[nameOf(path!)] = Math.ceil(Number(seconds) / STEP_SECONDS) * STEP_SECONDS;
const names = selectTests({ include: SLOW_SUITES, root: projectRoot }).map(({ path }) => nameOf(path));
writeFileSync(DURATIONS_FILE, `${JSON.stringify(durations, names.sort(), 2)}\n`);
console.log(
  `${measured.length} durations read; ${names.filter((name) => !(name in durations)).length} files have none`,
);
