import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { LAG_TIME_MAX_MS, oneRecord, TestReplica } from '../partition.test-support.ts';

const ALL = [1, 2, 3];
const leaderOfThree = (state = {}, setup = {}) =>
  new TestReplica({ state: { replicas: ALL, inSyncReplicas: ALL, ...state }, ...setup });

describe('a leader that followers cannot reach', () => {
  function successors(replica: TestReplica, cutOff = [2, 3]) {
    const before = replica.proposals.length;
    const members = replica.commits.handOverIfUnreachable(new Set(cutOff));
    assert.deepEqual(replica.proposedIsrs.slice(before), members.length === 0 ? [] : [members]);
    return members;
  }

  it('hands over to its in-sync followers, but only if all running followers are cut off', () => {
    const replica = leaderOfThree({ inSyncReplicas: [1, 2] });
    assert.deepEqual(successors(replica, [2]), []);
    assert.deepEqual(successors(replica), [2]);
  });

  it('ignores fenced followers', () => {
    const replica = leaderOfThree();
    replica.fencedBrokers.add(2);
    assert.deepEqual(successors(replica, [3]), [3]);
  });

  it('hands over to an eligible replica only if that was in sync under this leader', () => {
    const replica = leaderOfThree({ inSyncReplicas: [1, 2] });
    replica.update({ inSyncReplicas: [1], eligibleLeaderReplicas: [2, 3] });
    replica.update({});
    assert.deepEqual(successors(replica), [2]);
  });

  it('keeps leading if no follower is in sync or eligible', () => {
    const replica = leaderOfThree();
    replica.update({ inSyncReplicas: [1] });
    assert.deepEqual(successors(replica), []);
  });

  it('keeps leading if an eligible replica would lack acks=1 writes', async () => {
    const replica = leaderOfThree({}, { minInSyncReplicas: 2 });
    replica.update({ inSyncReplicas: [1], eligibleLeaderReplicas: [2] });
    await replica.produce(oneRecord(), { acks: 1 });
    assert.deepEqual(successors(replica), []);
  });

  it('trusts the eligible replicas only after the metadata has confirmed its own ISR change', () => {
    const replica = leaderOfThree({ eligibleLeaderReplicas: [2] }, { recordEpochs: [1] });
    replica.clock.advance(LAG_TIME_MAX_MS + 1);
    replica.commits.checkFollowers();
    replica.commitProposal();
    assert.deepEqual(successors(replica), []);
    replica.update({});
    assert.deepEqual(successors(replica), [2]);
  });
});

describe('a handover', () => {
  it("is retried only after a minute if Kafka's controller has rejected it", () => {
    const replica = leaderOfThree();
    const proposalsAfter = (ms: number): number => {
      replica.clock.advance(ms);
      replica.commits.handOver();
      return replica.proposals.length;
    };
    replica.commits.handOver();
    replica.proposals[0]!.settle({ errorCode: ErrorCode.INVALID_REQUEST });
    assert.deepEqual([59_999, 1].map(proposalsAfter), [1, 2]);
  });

  it('is not proposed again while its outcome is unknown', () => {
    for (const errorCode of [ErrorCode.INVALID_UPDATE_VERSION, ErrorCode.NEW_LEADER_ELECTED]) {
      const replica = leaderOfThree();
      replica.commits.handOver();
      replica.proposals[0]!.settle({ errorCode });
      replica.clock.advance(60_000);
      replica.commits.handOver();
      assert.deepEqual(replica.proposedIsrs, [[2, 3]]);
    }
  });
});

describe('a leader that shuts down', () => {
  /** Three acks=1 records, of which broker 2 has two and broker 3 has none. */
  async function withUnreplicatedRecords(state = {}, environment = {}): Promise<TestReplica> {
    const replica = leaderOfThree(state, { environment });
    for (let count = 0; count < 3; count++) await replica.produce(oneRecord(), { acks: 1 });
    replica.followerFetch(2);
    return replica;
  }

  it('reports as unreplicated the records that the furthest-behind unfenced, electable replica lacks', async () => {
    const unreplicated = async (state) => (await withUnreplicatedRecords(state)).commits.unreplicatedRecords;
    assert.equal(await unreplicated({}), 3);
    assert.equal(await unreplicated({ inSyncReplicas: [1, 2] }), 1);
    const replica = await withUnreplicatedRecords({ inSyncReplicas: [1, 2], eligibleLeaderReplicas: [3] });
    replica.fencedBrokers.add(2);
    assert.equal(replica.commits.unreplicatedRecords, 1, 'an eligible replica has the committed records');
    replica.fencedBrokers.add(3);
    assert.equal(replica.commits.unreplicatedRecords, 0);
  });

  it('does not wait for a follower that cannot be elected', async () => {
    const state = { inSyncReplicas: [1], eligibleLeaderReplicas: [2] };
    const replica = leaderOfThree(state, { minInSyncReplicas: 2 });
    await replica.produce(oneRecord(), { acks: 1 });
    assert.equal(replica.commits.unreplicatedRecords, 1);
    replica.update({ eligibleLeaderReplicas: [] });
    assert.equal(replica.commits.unreplicatedRecords, 0);
  });

  it('adds a follower to the ISR only if it has all acks=1 records', async () => {
    const joins = async (isDraining: boolean | undefined, offset: number): Promise<boolean> => {
      const environment = {};
      let hasBegun = false;
      if (isDraining !== undefined) environment.isDraining = () => isDraining && hasBegun;
      const replica = await withUnreplicatedRecords({ inSyncReplicas: [1, 2] }, environment);
      hasBegun = true;
      replica.followerFetch(offset, { brokerId: 3 });
      return replica.proposals.length === 1;
    };
    const outcomes = await Promise.all([joins(true, 2), joins(true, 3), joins(false, 2), joins(undefined, 2)]);
    assert.deepEqual(outcomes, [false, true, true, true]);
  });
});
