import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import type { Problem } from '../../system/problem.ts';
import { ProblemMonitor, RECOVERY_MS } from './problem-monitor.ts';

const kind = { check: 'store', severity: 'warning', summary: 'Uploads fail', remedy: 'Repair it.' } as const;

test('a flapping problem on many partitions is logged once, and again when it is resolved', () => {
  const clock = new SimulatedClock();
  const lines: string[] = [];
  const log = (message: string) => void lines.push(message);
  let problems: Problem[] = [];
  const logger = { ...silentLogger, warn: log, info: log };
  const monitor = new ProblemMonitor([{ problems: () => problems }], { clock, logger });
  monitor.start();
  for (const message of ['timeout', 'reset']) {
    problems = [...'abcdefg'].map((subject) => ({ kind, subject, failure: { message } }));
    clock.advance(30_000);
    assert.deepEqual(lines, ['Uploads fail']);
    assert.deepEqual(
      monitor.current().map(({ affects, reason }) => [affects, reason]),
      [['a, b, c, d, e and 2 more', message]],
    );
    problems = [];
    clock.advance(RECOVERY_MS / 2);
    assert.deepEqual(monitor.current(), []);
  }
  clock.advance(3 * RECOVERY_MS);
  assert.deepEqual(lines, ['Uploads fail', 'Problem resolved']);
});

test('the problems of topics that the user may not describe are only counted', () => {
  const problems = ['own', 'secret-a', 'secret-a', 'secret-b'].map((topic) => {
    return { kind, topic, subject: topic, failure: { message: topic, remedy: `Fix ${topic}.` } };
  });
  const monitor = new ProblemMonitor([{ problems: () => problems }], {
    clock: new SimulatedClock(),
    logger: silentLogger,
  });
  const reports = monitor.current((topic) => topic === 'own');
  assert.deepEqual(
    reports.map(({ affects }) => affects),
    ['own', '2 topics'],
  );
  assert.doesNotMatch(JSON.stringify(reports), /secret/);
});
