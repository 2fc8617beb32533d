import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';

const MODULE = import.meta.url.replace('.test.', '.');
const HAS_FLAGS = process.versions.v8.startsWith('11.3.');
/** Prints after how many calls V8 optimizes a new function, after each step. */
const PROGRAM = `
  import { allowOptimizerPauses, pauseOptimizerFor } from ${JSON.stringify(MODULE)};
  const OPTIMIZED = 16;
  const calls = {};
  function measure(step) {
    const run = new Function('x', 'return x + 1; // ' + step);
    for (calls[step] = 0; calls[step] < 1e6 && (%GetOptimizationStatus(run) & OPTIMIZED) === 0; calls[step]++) run(1);
  }
  %NeverOptimizeFunction(measure);
  measure('usual');
  pauseOptimizerFor(1000);
  measure('embedded');
  allowOptimizerPauses();
  pauseOptimizerFor(10);
  measure('small');
  pauseOptimizerFor(1000);
  measure('large');
  await new Promise((resolve) => setTimeout(resolve, 1001));
  measure('afterwards');
  console.log(JSON.stringify(calls));`;

test('only a large change in a process of the command line delays the optimizer, and only for a while', () => {
  const flags = ['--allow-natives-syntax', '--no-concurrent-recompilation', '--input-type=module'];
  const { stdout, stderr } = spawnSync(process.execPath, [...flags, '-e', PROGRAM], { encoding: 'utf8' });
  assert.doesNotMatch(stderr, /flag/);
  const { usual, ...others } = JSON.parse(stdout) as { usual: number } & Record<string, number>;
  const delayed = Object.keys(others).filter((step) => others[step]! > 3 * usual);
  assert.deepEqual(delayed, HAS_FLAGS ? ['large'] : [], stdout);
});
