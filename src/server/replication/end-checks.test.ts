import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EndChecks } from './end-checks.ts';

const SAVED_EPOCH = 3;

/** Returns what a leader with 5 records of that epoch does after a follower with 9 has fetched. */
function outcomeFor(lastFetchedEpoch: number): string {
  let [outcome, decide] = ['waits', (): void => undefined];
  const log = {
    config: { policy: { savedEpochs: [SAVED_EPOCH] } },
    partition: 0,
    startOffset: 0,
    endOffset: 5,
    epochs: { epochOf: () => SAVED_EPOCH },
  };
  const state = { leaderEpoch: 7, replicas: [1, 2], inSyncReplicas: [1] };
  const partition = { topic: 'orders', partition: 0, log, state, leadAfterCheck: () => (outcome = 'leads') };
  const checks = new EndChecks({ brokerId: 1 }, {
    clock: { monotonicMs: () => 0, after: (_ms: number, task: () => void) => (decide = task) },
    brokers: { isActive: () => true },
    wasUncleanStop: () => true,
    onLead: () => undefined,
    openChannel: () => new Promise(() => (outcome = 'compares')),
  } as never);
  assert.ok(checks.isNeeded(state as never, log as never));
  checks.begin(partition as never);
  const fetch = { currentLeaderEpoch: 7, lastFetchedEpoch, offset: 9, logStartOffset: 0 };
  checks.recordFetch(partition as never, { brokerId: 2, brokerEpoch: 1 }, fetch as never);
  decide();
  return outcome;
}

test('after the way back of a mirror, a longer replica counts only if it has records from after the cut', () => {
  assert.deepEqual([outcomeFor(SAVED_EPOCH), outcomeFor(SAVED_EPOCH + 1)], ['leads', 'compares']);
});
