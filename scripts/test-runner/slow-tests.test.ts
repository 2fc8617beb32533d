import assert from 'node:assert/strict';
import { test } from 'node:test';
import { projectRoot } from '../../test/harness/system/paths.ts';
import { DURATIONS, expectedSeconds, FILES_AT_ONCE, longestFirst, nameOf, timedNames } from './slow-tests.ts';
import { ALONE, CORE } from './test-lists.ts';
import { selectTests } from './test-selection.ts';

/** What the other steps of `.ci/run` leave of 55 minutes. */
const AVAILABLE_SECONDS = 12 * 60;

test('the core files fit in the time budget of .ci/run', () => {
  const paths = longestFirst(selectTests({ include: ['core'], root: projectRoot })).map(({ path }) => path);
  assert.deepEqual(paths.toSorted(), CORE.toSorted());
  const alone = paths.filter((path) => ALONE.includes(path));
  const ends = new Array(FILES_AT_ONCE).fill(alone.reduce((sum, path) => sum + expectedSeconds(path), 0));
  for (const path of paths.filter((each) => !alone.includes(each)))
    ends[ends.indexOf(Math.min(...ends))] += expectedSeconds(path);
  assert.ok(Math.max(...ends) <= AVAILABLE_SECONDS, `they take ${Math.max(...ends)} s: shorten or remove a file`);
});

test('every entry in ALONE, CORE and DURATIONS refers to an existing slow test file', () => {
  const names = timedNames();
  assert.deepEqual(
    [...ALONE.map(nameOf), ...CORE.map(nameOf), ...Object.keys(DURATIONS)].filter((name) => !names.includes(name)),
    [],
  );
});
