import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ErrorCode } from '../../common/protocol/error-codes.ts';
import { buildRecords } from '../storage/log/log.test-support.ts';
import { errorOf, marker, oneRecord, SOLE_LEADER, TestReplica } from './partition.test-support.ts';
import { TopicStatistics } from './statistics.ts';

const { NONE, NOT_LEADER_OR_FOLLOWER, NOT_ENOUGH_REPLICAS, POLICY_VIOLATION, OUT_OF_ORDER_SEQUENCE_NUMBER } = ErrorCode;
const TEMPORARY = { errorCode: NOT_ENOUGH_REPLICAS, message: 'restoring', isTemporary: true };
const PERMANENT = { errorCode: POLICY_VIOLATION, message: 'read-only', isTemporary: false };

const idempotent = (baseSequence: number) => oneRecord({ producerId: 7, producerEpoch: 0, baseSequence });

describe('partition metrics', () => {
  it('count every append, but the records and bytes only of new batches', async () => {
    const statistics = new TopicStatistics();
    const replica = new TestReplica({ statistics, recordEpochs: [1, 1] });
    const batch = () => buildRecords({ values: ['a', 'b', 'c'], producerId: 7, producerEpoch: 0, baseSequence: 0 });
    for (const sent of [batch(), batch(), idempotent(9)]) await replica.produce(sent);
    const bytesIn = batch().length;
    const expected = { ...new TopicStatistics(), produceRequests: 3, failedProduceRequests: 1, recordsIn: 3, bytesIn };
    assert.deepEqual({ ...statistics }, expected);
    assert.deepEqual({ ...replica.partition.traffic }, { requests: 3, bytesIn, bytesOut: 0 });
  });

  it('count a fetch once, even if it reads again after waiting', () => {
    const statistics = new TopicStatistics();
    const replica = new TestReplica({ statistics });
    replica.consume(0);
    replica.consume(0, { limits: { isRetry: true } });
    replica.consume(9);
    assert.deepEqual([statistics.fetchRequests, statistics.failedFetchRequests], [2, 1]);
  });
});

describe('an append', () => {
  it('carries the current leader epoch', async () => {
    const replica = new TestReplica({ recordEpochs: [1] });
    await replica.produce();
    assert.equal(replica.log.epochs.epochOf(1), 3);
  });

  it('from a coordinator is written immediately, while one from a client may share a later write', () => {
    const endOffsetAfter = (origin: string): number => {
      const replica = new TestReplica();
      replica.stage(oneRecord(), { origin });
      return replica.log.endOffset;
    };
    assert.deepEqual(['coordinator', 'client'].map(endOffsetAfter), [1, 0]);
  });

  it('to an internal topic is accepted only from its coordinator or through Produce', () => {
    const { partition } = new TestReplica({ config: { policy: { isInternal: true } } });
    const writers = [{ origin: 'client' }, { origin: 'client', produceVersion: 9 }, { origin: 'coordinator' }];
    assert.deepEqual(
      writers.map((options) => errorOf(partition.append(oneRecord(), options, -1))),
      [ErrorCode.INVALID_TOPIC_EXCEPTION, NONE, NONE],
    );
  });

  it('of a marker bypasses a write restriction only if the topic accepts markers', () => {
    const outcomes = (policy) =>
      ['client', 'coordinator'].map((origin) =>
        errorOf(new TestReplica({ config: { policy } }).stage(marker(7), { origin })),
      );
    assert.deepEqual(outcomes({ writeRejection: TEMPORARY }), [NOT_ENOUGH_REPLICAS, NOT_ENOUGH_REPLICAS]);
    assert.deepEqual(outcomes({ writeRejection: TEMPORARY, takesMarkers: true }), [NOT_ENOUGH_REPLICAS, NONE]);
  });

  it("cannot overtake a new producer's first batch that was rejected temporarily", async () => {
    const replica = new TestReplica({ config: { policy: { writeRejection: TEMPORARY } } });
    await replica.produce(idempotent(0));
    replica.log.setConfig({ ...replica.log.config, policy: {} });
    assert.equal(errorOf(await replica.produce(idempotent(1))), OUT_OF_ORDER_SEQUENCE_NUMBER);
  });

  it('that fails on a full disk hands over leadership, unlike an invalid one', async () => {
    const replica = new TestReplica();
    await replica.produce();
    assert.notEqual(errorOf(await replica.produce(Buffer.alloc(100))), NONE);
    assert.deepEqual(replica.proposedIsrs, []);
    replica.fillDisk();
    const tooLargeToStage = buildRecords({ values: ['v'.repeat(200_000)] });
    assert.equal(errorOf(replica.stage(tooLargeToStage, { acks: 1 })), ErrorCode.KAFKA_STORAGE_ERROR);
    assert.deepEqual(replica.proposedIsrs, [[2]]);
  });
});

describe('a graceful shutdown', () => {
  for (const [writer, options, state, expected] of [
    ['acks=1 producers', { acks: 1 }, {}, NOT_LEADER_OR_FOLLOWER],
    ['acks=0 producers', { acks: 0 }, {}, NOT_LEADER_OR_FOLLOWER],
    ['acks=all producers', { acks: -1 }, {}, NONE],
    ['coordinators', { acks: 1, origin: 'coordinator' }, {}, NONE],
    ['acks=1 producers without followers', { acks: 1 }, SOLE_LEADER, NONE],
  ]) {
    it(`${expected === NONE ? 'accepts' : 'rejects'} writes of ${writer}`, async () => {
      const replica = new TestReplica({ state, environment: { isDraining: () => true } });
      assert.equal(errorOf(await replica.produce(oneRecord(), options)), expected);
    });
  }

  it("keeps a producer's batches in order after it has rejected the first", async () => {
    const replica = new TestReplica({ environment: { isDraining: () => true } });
    await replica.produce(idempotent(0), { acks: 1 });
    assert.equal(errorOf(await replica.produce(idempotent(1))), OUT_OF_ORDER_SEQUENCE_NUMBER);
  });

  it('waits only for records that were acknowledged before their replication', async () => {
    const replica = new TestReplica();
    await replica.produce(oneRecord(), { acks: 1 });
    await replica.produce(oneRecord(), { acks: -1 });
    await replica.produce(Buffer.alloc(100), { acks: 1 });
    assert.equal(replica.commits.unreplicatedRecords, 1);
    replica.elect(2);
    assert.equal(replica.commits.unreplicatedRecords, 0);
  });
});

describe('before an append', () => {
  it('only the leader estimates the cost of reading the records', () => {
    const costOn = (leader: number) =>
      new TestReplica({ state: { leader }, config: { validatesRecords: true } }).partition.costOf(oneRecord());
    assert.ok(costOn(1)!.costUs > 0);
    assert.equal(costOn(2), undefined);
  });

  it('wouldAddProducer is true only on the leader, for an unknown producer id', async () => {
    const replica = new TestReplica();
    await replica.produce(idempotent(0));
    assert.deepEqual([replica.partition.wouldAddProducer(7), replica.partition.wouldAddProducer(8)], [false, true]);
    replica.elect(2);
    assert.equal(replica.partition.wouldAddProducer(8), false);
  });

  it('a transaction cannot include a topic that rejects writes permanently', () => {
    const request = { producerId: 7, producerEpoch: 0, baseSequence: 0, supportsEpochBump: true };
    const verify = (writeRejection) =>
      errorOf(new TestReplica({ config: { policy: { writeRejection } } }).partition.beginVerification(request));
    assert.deepEqual([undefined, TEMPORARY, PERMANENT].map(verify), [NONE, NONE, POLICY_VIOLATION]);
  });
});
