/**
 * Updates test-durations.json from the output of `.ci/run` or the log of `npm test -- --short`, and drops files
 * that are gone. Run: node scripts/test-runner/write-test-durations.ts LOG...
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { DURATIONS, DURATIONS_FILE, nameOf, timedNames } from './slow-tests.ts';
import { resultsIn } from './timed-files.ts';

/** Rounding up leaves a margin, and small differences between runs do not change the table. */
const STEP_SECONDS = 5;

const durations = { ...DURATIONS };
const results = process.argv.slice(2).flatMap((log) => resultsIn(readFileSync(log, 'utf8')));
const measured = results.filter(({ hasPassed }) => hasPassed);
for (const { path, seconds } of measured) durations[nameOf(path)] = Math.ceil(seconds / STEP_SECONDS) * STEP_SECONDS;
const names = timedNames();
writeFileSync(DURATIONS_FILE, `${JSON.stringify(durations, names.sort(), 2)}\n`);
console.log(
  `${measured.length} durations read; ${names.filter((name) => !(name in durations)).length} files have none`,
);
