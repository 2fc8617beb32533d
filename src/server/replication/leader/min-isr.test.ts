import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { errorOf, LAG_TIME_MAX_MS, TestReplica } from '../partition.test-support.ts';

const { NONE, NOT_ENOUGH_REPLICAS } = ErrorCode;
const GROWING = { replicas: [1, 2, 3], addingReplicas: [2, 3], inSyncReplicas: [1] };

describe('the derived minimum ISR', () => {
  it('is 2 from three replicas on', async () => {
    const outcomes = await Array.fromAsync([[1], [1, 2], [1, 2, 3], [1, 2, 3, 4, 5]], async (replicas) => {
      const replica = new TestReplica({ minInSyncReplicas: 'derived', state: { replicas, inSyncReplicas: [1] } });
      return [replica.commits.effectiveMinIsr, errorOf(await replica.produce())];
    });
    assert.deepEqual(outcomes, [
      [1, NONE],
      [1, NONE],
      [2, NOT_ENOUGH_REPLICAS],
      [2, NOT_ENOUGH_REPLICAS],
    ]);
  });

  it('applies as soon as the controller confirms the third replica, before the metadata arrives', () => {
    const state = { replicas: [1, 2, 3], addingReplicas: [3], inSyncReplicas: [1] };
    const replica = new TestReplica({ minInSyncReplicas: 'derived', state });
    replica.followerFetch(0, { brokerId: 3 });
    assert.equal(replica.commits.effectiveMinIsr, 1);
    replica.commitProposal();
    assert.equal(replica.commits.effectiveMinIsr, 2);
  });

  it('returns to 1 with the second replica, which commits the waiting records', async () => {
    const state = { replicas: [1, 2, 3], inSyncReplicas: [1] };
    const replica = new TestReplica({ minInSyncReplicas: 'derived', state });
    await replica.produce(undefined, { acks: 1 });
    assert.equal(replica.partition.highWatermark, 0);
    replica.update({ replicas: [1, 2] });
    assert.equal(replica.partition.highWatermark, 1);
  });
});

describe('a replica that is being added', () => {
  it('does not count while it copies the log, or while its addition to the ISR is pending', async () => {
    const replica = new TestReplica({ minInSyncReplicas: 2, state: GROWING });
    assert.deepEqual([errorOf(await replica.produce()), replica.partition.highWatermark], [NONE, 1]);
    replica.followerFetch(1);
    assert.deepEqual([replica.proposedIsrs, errorOf(await replica.produce())], [[[1, 2]], NONE]);
    assert.equal(replica.partition.highWatermark, 1, 'the record waits for the replica that may be in sync');
  });

  it('still counts after it has left the ISR, although the leader has not heard that it is eligible', async () => {
    const replica = new TestReplica({ minInSyncReplicas: 2, state: GROWING });
    replica.followerFetch(0);
    replica.commitProposal();
    await replica.produce();
    replica.clock.advance(LAG_TIME_MAX_MS + 1);
    replica.commits.checkFollowers();
    replica.commitProposal();
    assert.deepEqual(replica.partition.state.inSyncReplicas, [1]);
    assert.deepEqual([errorOf(await replica.produce()), replica.partition.highWatermark], [NOT_ENOUGH_REPLICAS, 0]);
    replica.update({ replicas: [1], addingReplicas: [] });
    assert.deepEqual([errorOf(await replica.produce()), replica.partition.highWatermark], [NONE, 2]);
  });

  it('counts if it is an eligible leader replica, even for a leader that never saw it in sync', async () => {
    const state = { ...GROWING, eligibleLeaderReplicas: [2] };
    assert.equal(errorOf(await new TestReplica({ minInSyncReplicas: 2, state }).produce()), NOT_ENOUGH_REPLICAS);
    const replica = new TestReplica({ minInSyncReplicas: 3, state: GROWING });
    replica.update(state);
    assert.equal(replica.commits.effectiveMinIsr, 2);
  });

  it('does not consider the partition to be below its minimum, which would exempt it from the throttle', () => {
    const replica = new TestReplica({ minInSyncReplicas: 2, brokerId: 2, state: GROWING });
    assert.equal(replica.commits.isUnderMinIsr, false);
  });
});
