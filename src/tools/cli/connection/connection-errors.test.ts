import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../../common/base/clock.ts';
import { connectionErrorReporter } from './connection-errors.ts';

test('prints persistent errors, and repeats them at intervals', () => {
  let nowMs = 1000;
  const printed: string[] = [];
  const report = connectionErrorReporter({ monotonicMs: () => nowMs } as Clock, (line) =>
    printed.push(`${nowMs} ${line}`),
  );
  for (; nowMs < 20_000; nowMs += 500) report(new Error('no answer'));
  assert.deepEqual(printed, ['4000 no answer; retrying', '14000 no answer; retrying']);
});

test('does not print a single error, even if there was another one long before', () => {
  let nowMs = 1000;
  const printed: string[] = [];
  const report = connectionErrorReporter({ monotonicMs: () => nowMs } as Clock, (line) => printed.push(line));
  report(new Error('lost'));
  nowMs = 60_000;
  report(new Error('lost'));
  assert.deepEqual(printed, []);
  nowMs = 64_000;
  report(new Error('lost'));
  assert.deepEqual(printed, ['lost; retrying']);
});
