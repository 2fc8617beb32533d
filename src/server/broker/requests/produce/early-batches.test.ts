import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../../common/base/random.ts';
import { SimulatedClock } from '../../../../common/base/simulated-clock.test-support.ts';
import { recordingLogger } from '../../../../common/network/loopback.test-support.ts';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { Partition } from '../../../replication/partition.ts';
import { SOLE_REPLICA } from '../../../replication/sole-replica.test-support.ts';
import { testLogConfig } from '../../../storage/base/log-config.test-support.ts';
import { buildRecords } from '../../../storage/log/log.test-support.ts';
import { createLog } from '../../../storage/recovery/open-log.ts';
import { withSchedulers } from '../../../storage/schedulers.ts';
import { SimulatedDisk } from '../../../system/files/simulated-disk.test-support.ts';
import { EarlyBatches } from './early-batches.ts';

const sent = (baseSequence: number, producerEpoch = 0, producerId = 7): Buffer =>
  buildRecords({ values: ['a'], producerId, producerEpoch, baseSequence });
const target = { log: { producers: { hasForgottenRejections: false } }, partition: 0, wouldAddProducer: () => true };

test('a batch that is never retried blocks its producer only temporarily, and not in its next epoch', () => {
  const clock = new SimulatedClock();
  const early = new EarlyBatches(clock, () => false);
  for (const topic of ['a', 'b']) early.recordRejection(topic, 0, sent(0), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(early.wouldOvertake('b', target, sent(1, 1)), false);
  clock.advance(20_000);
  assert.equal(early.wouldOvertake('a', { ...target, wouldAddProducer: () => false }, sent(1)), false);
  assert.equal(early.wouldOvertake('a', target, sent(1)), true);
  early.recordRejection('a', 0, sent(1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  clock.advance(10_000);
  assert.equal(early.wouldOvertake('a', target, sent(1)), true);
  early.recordRejection('a', 0, sent(1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(early.wouldOvertake('a', target, sent(1)), false);
});

function start({ hasOtherBrokers }: { hasOtherBrokers: boolean }) {
  const [clock, random, topicId] = [new SimulatedClock(), seededRandom(1), 'qqqqqqqqqqqqqqqqqqqqqg'];
  const log = createLog(
    { directory: '/a-0', topic: 'a', partition: 0, config: testLogConfig, topicId },
    withSchedulers({ fileSystem: new SimulatedDisk({ random }).boot(), clock, logger: silentLogger, random }),
  );
  const state = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1, 2], inSyncReplicas: [1, 2] };
  const partition = new Partition(
    { topicId, log, brokerId: 1, state, minInSyncReplicas: 1 },
    { ...SOLE_REPLICA, clock },
  );
  const early = new EarlyBatches(clock, () => hasOtherBrokers);
  /** Returns the sequences that were appended. */
  const send = (sequences: number[], producerId = 7): number[] =>
    sequences.filter((sequence) => {
      const records = sent(sequence, 0, producerId);
      if (!early.wouldOvertake('a', partition, records)) return partition.append(records, { origin: 'client' }, 1).ok;
      early.recordRejection('a', 0, records, ErrorCode.NOT_LEADER_OR_FOLLOWER);
      return false;
    });
  return { clock, partition, early, send };
}

test('later batches are rejected until a producer retries the first batch that it sent to another broker', () => {
  const { clock, send } = start({ hasOtherBrokers: true });
  for (const sequence of [1, 2]) {
    clock.advance(3_600_000);
    assert.deepEqual(send([sequence]), []);
  }
  assert.deepEqual(send([0, 1, 2]), [0, 1, 2]);
});

test('a producer whose state has expired resumes from its oldest unacknowledged batch without delay', () => {
  const { send } = start({ hasOtherBrokers: true });
  assert.deepEqual(send([41, 42, 41, 42]), [41, 42]);
  assert.deepEqual(send([42, 41, 42, 41, 42], 8), [41, 42]);
});

test("batch order is preserved when a log's limit on tracked rejected producers is exceeded", () => {
  const { partition, send } = start({ hasOtherBrokers: false });
  for (let id = 0; id < 20; id++) partition.log.producers.expectRetry(sent(0, 0, id));
  assert.ok(partition.log.producers.hasForgottenRejections);
  for (let id = 0; id < 20; id++) assert.deepEqual(send([1, 0, 1], id), [0, 1]);
});

test("batch order is preserved when the broker's limit on tracked rejected batches is exceeded", () => {
  const { clock, early, send } = start({ hasOtherBrokers: false });
  const first = sent(0);
  for (let index = 10_000; index >= 0; index--) early.recordRejection('a', index, first, ErrorCode.UNKNOWN_TOPIC_ID);
  assert.deepEqual(send([1, 0, 1]), [0, 1]);
  clock.advance(5000);
  assert.deepEqual(send([41, 41], 8), [41]);
});

test("an unknown producer's nonzero first sequence number is accepted immediately only for KafkaJS", () => {
  const logger = recordingLogger();
  const early = new EarlyBatches(new SimulatedClock(), () => true, logger);
  const ofKafkajs = sent(41).fill(0, 12, 16);
  assert.equal(early.wouldOvertake('a', target, ofKafkajs, true), false);
  assert.deepEqual(
    logger.warnings().map(({ fields }) => fields['sequence']),
    [41],
  );
  assert.equal(
    early.wouldOvertake('a', { ...target, log: { producers: { hasForgottenRejections: true } } }, ofKafkajs, true),
    false,
  );
  assert.equal(early.wouldOvertake('a', target, ofKafkajs, false), true);
  assert.equal(early.wouldOvertake('a', target, sent(41), true), true);
  early.recordRejection('a', 0, sent(40), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(early.wouldOvertake('a', target, ofKafkajs, true), true);
});
