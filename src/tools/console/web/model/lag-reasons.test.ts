import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { GroupPartition } from '../../api/api-types.ts';
import { lagReasons } from './lag-reasons.ts';

function reasonsOf(
  change: Partial<GroupPartition>,
  { state = 'Stable', assigned = 1, behind = 1, leftSeconds = -1 } = {},
): string {
  const partition = { topic: 'orders', partition: 0, committed: '0', endOffset: '9', lag: 9, lagSeconds: 600 };
  const partitions = Array.from({ length: assigned }, () => partition);
  const memberList = assigned === 0 ? [] : [{ id: 'm', instanceId: null, clientId: 'c', host: 'h', partitions }];
  const partitionList = Array.from({ length: behind }, () => ({ ...partition, member: 'm', ...change }));
  const lastRebalance = leftSeconds < 0 ? null : { at: 0, reason: 'a member left' };
  return lagReasons({ type: 'classic', state, memberList, partitionList, lastRebalance }, leftSeconds * 1000)
    .map(({ cause, advice }) => `${cause} ${advice}`)
    .join();
}

test('each cause of consumer lag has its own explanation', () => {
  assert.equal(reasonsOf({ lag: 0 }), '');
  assert.match(reasonsOf({}, { state: 'Empty', assigned: 0 }), /^This group has no running consumers/);
  assert.match(reasonsOf({}, { state: 'PreparingRebalance' }), /rebalancing/);
  assert.match(reasonsOf({ member: null }), /^No member is assigned to orders-0/);
  assert.match(reasonsOf({}, { assigned: 2, behind: 2 }), /behind on orders-0.*add consumers/);
  assert.match(reasonsOf({ committed: null, lag: null }), /^The lag excludes orders-0/);
  assert.match(reasonsOf({}, { assigned: 2 }), /Adding consumers will not help/);
  assert.match(reasonsOf({ lagSeconds: 0 }), /keeping up/);
  assert.equal(reasonsOf({ lagSeconds: null }), '', 'an unknown age is no all-clear');
});

test('the explanation for an empty group says when its last consumer left, and never suggests deleting it', () => {
  const after = (leftSeconds: number) => reasonsOf({}, { state: 'Empty', assigned: 0, leftSeconds });
  assert.match(after(1), /left 1 s ago\. This is normal during a restart/);
  assert.match(after(7200), /left 2 h ago\. Start one/);
  assert.doesNotMatch(after(-1), /left/);
  for (const seconds of [-1, 1, 7200]) assert.doesNotMatch(after(seconds), /delete/);
});

test('a group that lags by several seconds is not reported as keeping up', () => {
  for (const lagSeconds of [2, 24]) assert.doesNotMatch(reasonsOf({ lagSeconds }), /keeping up|transaction/);
  assert.match(reasonsOf({ lagSeconds: 24 }), /waited for 24 s.*too slow/);
});

test('a group whose offset is out of range is not told that it will resume there', () => {
  for (const change of [{ deleted: 5 }, { committed: '10' }])
    assert.match(reasonsOf(change, { state: 'Empty', assigned: 0, leftSeconds: 1 }), /outside the log: orders-0\.$/);
});
