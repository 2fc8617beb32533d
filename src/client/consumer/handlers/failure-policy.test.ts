import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { decideAfterFailure, keepsWaiting, retriesAfterWait } from './failure-policy.ts';

const CALL = {
  kind: 'unclassified',
  usedRetries: 0,
  input: 'record',
  isRedelivered: false,
  committed: undefined,
  culprit: 'input',
} as const;
const shown = (value: object): string => inspect(value, { breakLength: Infinity });

for (const [call, retries, withTopic, withoutTopic] of [
  [{ usedRetries: 1 }, 2, 'retry', 'retry'],
  [{ usedRetries: 2 }, 2, 'deadLetter', 'stop'],
  [{}, 0, 'deadLetter', 'stop'],
  [{}, Infinity, 'wait', 'wait'],
  [{ kind: 'transient' }, 0, 'wait', 'wait'],
  [{ kind: 'permanent' }, Infinity, 'deadLetter', 'stop'],
  [{ kind: 'fatal', isRedelivered: true }, Infinity, 'stop', 'stop'],
  [{ input: 'batch' }, 2, 'retry', 'retry'],
  [{ input: 'batch', usedRetries: 2 }, 2, 'split', 'split'],
  [{ input: 'batch', kind: 'permanent' }, 2, 'split', 'split'],
  [{ input: 'part' }, 2, 'split', 'split'],
  [{ input: 'part', kind: 'transient' }, 2, 'wait', 'wait'],
  [{ committed: 'record' }, 2, 'deadLetter', 'stopAfter'],
  [{ committed: 'record', kind: 'permanent' }, Infinity, 'deadLetter', 'stopAfter'],
  [{ committed: 'record', isRedelivered: true }, 2, 'deadLetter', 'stopAfter'],
  [{ committed: 'record' }, Infinity, 'moveBack', 'moveBack'],
  [{ committed: 'record', kind: 'transient' }, 0, 'moveBack', 'moveBack'],
  [{ committed: 'record', kind: 'fatal' }, 0, 'moveBack', 'moveBack'],
  [{ committed: 'batch', kind: 'permanent' }, 2, 'moveBack', 'moveBack'],
  [{ culprit: 'timeout' }, 0, 'wait', 'stop'],
  [{ culprit: 'timeout', input: 'batch' }, 0, 'split', 'split'],
  [{ isRedelivered: true, kind: 'permanent' }, 2, 'giveUp', 'giveUp'],
  [{ culprit: 'cluster', kind: 'permanent' }, 2, 'wait', 'stop'],
  [{ culprit: 'producer' }, 2, 'retry', 'retry'],
  [{ culprit: 'producer' }, 0, 'stop', 'stop'],
] as const) {
  test(`${shown(call)} with ${retries} retries: ${withTopic}, or ${withoutTopic} without a dead-letter topic`, () => {
    const decide = (hasDeadLetterTopic: boolean) =>
      decideAfterFailure({ ...CALL, ...call }, { retries, hasDeadLetterTopic });
    assert.deepEqual([decide(true), decide(false)], [withTopic, withoutTopic]);
  });
}

const CALM = { nowMs: 0, isLeaving: false, leaveByMs: 200, isOvertaken: false, isSought: false, hasRecovered: false };

for (const [kind, atFailure, change, waits, retries] of [
  ['counted', {}, {}, true, true],
  ['counted', {}, { isLeaving: true }, false, false],
  ['counted', {}, { isLeaving: true, isOvertaken: true }, true, true],
  ['counted', {}, { isLeaving: true, isOvertaken: true, leaveByMs: 99 }, false, false],
  ['counted', {}, { isSought: true }, true, false],
  ['counted', { isSought: true }, {}, true, true],
  ['transient', {}, { isSought: true }, false, false],
  ['transient', { isSought: true }, {}, true, false],
  ['transient', {}, { isLeaving: true, isOvertaken: true }, true, true],
  ['transient', {}, { isLeaving: true, isOvertaken: true, nowMs: 201 }, false, false],
  ['transient', {}, { isLeaving: true, isOvertaken: true, nowMs: 201, hasRecovered: true }, false, true],
] as const) {
  test(`a ${kind} retry after ${shown(atFailure)} and then ${shown(change)} is ${retries ? 'made' : 'given up'}`, () => {
    const retry = { kind, dueAtMs: 100, atFailure: { ...CALM, ...atFailure } };
    const now = { ...retry.atFailure, ...change };
    assert.deepEqual([keepsWaiting(retry, now), retriesAfterWait(retry, now, waits)], [waits, retries]);
  });
}
