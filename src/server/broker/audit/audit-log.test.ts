import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogFields } from '../../../common/base/logging/logger.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { AuditLog } from './audit-log.ts';

const actor = (user: string) => ({ user, host: '192.0.2.1', listener: 'SSL' });

function auditLog() {
  const [lines, clock] = [[] as LogFields[], new SimulatedClock()];
  return { lines, clock, log: new AuditLog((line) => lines.push(line), { clock }) };
}

test('a flood of failed authentications is counted per user and does not crowd out changes', () => {
  const { lines, clock, log } = auditLog();
  for (let count = 0; count < 5000; count++) {
    log.recordAuthenticationFailure(actor(count < 1500 ? 'eve' : `user-${count}`), {
      method: 'PLAIN',
      reason: 'wrong password',
    });
  }
  log.record(actor('User:admin'), { action: 'DeleteTopics', outcome: 'done' });
  assert.equal(lines.length, 1001);
  assert.equal(lines.at(-1)!['action'], 'DeleteTopics');
  clock.advance(10_000);
  const counts = lines.at(-1)!['linesLeftOut'] as Record<string, number>;
  assert.deepEqual([counts['eve'], counts['(others)'], Object.keys(counts).length], [500, 3481, 21]);
  log.recordAuthenticationFailure(actor('eve'), { method: 'PLAIN', reason: 'wrong password' });
  assert.equal(lines.at(-1)!['user'], 'eve');
});

test('long client-supplied values are truncated', () => {
  const { lines, log } = auditLog();
  const long = 'x'.repeat(32_000);
  const details = () => ({
    list: Array.from({ length: 100_000 }, (_, index) => index),
    [long]: long,
    offset: 2n ** 60n,
  });
  log.record(actor(long), { action: 'OffsetCommit', outcome: 'done', resourceName: long, details });
  assert.ok(JSON.stringify(lines).length < 2000);
});
