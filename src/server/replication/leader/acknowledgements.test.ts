import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { UNFLUSHED } from '../../storage/base/log-config.test-support.ts';
import type { LogConfig } from '../../storage/base/log-config.ts';
import { Deadlines } from '../../system/scheduling/deadlines.ts';
import { SOLE_LEADER, TestReplica } from '../partition.test-support.ts';
import { Acknowledgements, ALL_REPLICAS } from './acknowledgements.ts';

const { NONE, KAFKA_STORAGE_ERROR, NOT_LEADER_OR_FOLLOWER, REQUEST_TIMED_OUT } = ErrorCode;
const TIMEOUT_MS = 1000;

/** A Produce request with one append that waits. `responses` gets its error code each time that it is settled. */
function producing(
  acks: number,
  { config, ...outcome }: { config?: Partial<LogConfig>; durable?: Promise<void> } = {},
) {
  const replica = new TestReplica({ config });
  const pending = new Acknowledgements(acks);
  const result = { errorCode: NONE };
  const responses: ErrorCode[] = [];
  pending.add(replica.partition, { ...replica.stage(), ...outcome }, result);
  pending.whenSettled({ onSettled: () => responses.push(result.errorCode) }, new Deadlines(replica.clock), TIMEOUT_MS);
  return { replica, pending, responses };
}

describe('a Produce request', () => {
  it('with acks=1 and no required fsync waits for the write, without a timeout', () => {
    const { replica, pending, responses } = producing(1, { config: UNFLUSHED });
    replica.clock.advance(TIMEOUT_MS);
    assert.deepEqual(responses, []);
    replica.log.writes.writeNow();
    assert.deepEqual([responses, pending.hasFailed], [[NONE], false]);
  });

  it('with acks=all waits for the followers, and then cancels its timeout', async () => {
    const { replica, pending, responses } = producing(ALL_REPLICAS);
    await replica.settle();
    assert.deepEqual(responses, []);
    replica.followerFetch(1);
    assert.deepEqual([responses, pending.deadlineIndex], [[NONE], -1]);
  });

  it('is not answered again if its records are committed after the timeout', async () => {
    const { replica, pending, responses } = producing(ALL_REPLICAS);
    await replica.settle();
    replica.clock.advance(TIMEOUT_MS);
    replica.followerFetch(1);
    assert.deepEqual([responses, pending.hasFailed], [[REQUEST_TIMED_OUT], true]);
  });

  it('waits for a required flush even after the write', async () => {
    const { replica, responses } = producing(1, { durable: Promise.resolve() });
    replica.log.writes.writeNow();
    assert.deepEqual(responses, []);
    await replica.settle();
    assert.deepEqual(responses, [NONE]);
  });

  it('does not wait for a flush that hangs after a leader change or a timeout', () => {
    const [deposed, late] = [0, 1].map(() => producing(ALL_REPLICAS, { durable: new Promise(() => undefined) }));
    deposed.replica.elect(2);
    late.replica.clock.advance(TIMEOUT_MS);
    assert.deepEqual([deposed.responses, late.responses], [[NOT_LEADER_OR_FOLLOWER], [REQUEST_TIMED_OUT]]);
  });

  it('reports a failed flush in preference to a later error', async () => {
    const { replica, responses } = producing(ALL_REPLICAS, { durable: Promise.reject(new Error('EIO')) });
    await replica.settle();
    replica.elect(2);
    assert.deepEqual(responses, [KAFKA_STORAGE_ERROR]);
  });

  it('does not wait if no fsync is required and the outcome is already known', async () => {
    const replica = new TestReplica({ state: SOLE_LEADER, config: UNFLUSHED });
    const appended = await replica.produce();
    const outcomeNow = (): ErrorCode => {
      const pending = new Acknowledgements(ALL_REPLICAS);
      const result = { errorCode: NONE };
      pending.add(replica.partition, appended, result);
      assert.equal(pending.settled(new Deadlines(replica.clock), TIMEOUT_MS), undefined);
      assert.throws(() => pending.whenSettled({}, new Deadlines(replica.clock), TIMEOUT_MS), /pending/);
      return result.errorCode;
    };
    assert.equal(outcomeNow(), NONE);
    replica.elect(2);
    assert.equal(outcomeNow(), NOT_LEADER_OR_FOLLOWER);
  });

  it('that requires no fsync is settled by its write, even if no waiter is registered yet', () => {
    const replica = new TestReplica({ config: UNFLUSHED });
    const pending = new Acknowledgements(1);
    pending.add(replica.partition, replica.stage(), { errorCode: NONE });
    assert.equal(pending.isSettled, false);
    replica.log.writes.writeNow();
    assert.equal(pending.isSettled, true);
  });
});
