import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedDisk } from '../../base/files/simulated-disk.test-support.ts';
import { silentLogger } from '../../base/logging/logger.ts';
import { seededRandom } from '../../base/random.ts';
import { SimulatedClock } from '../../base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { Partition } from '../../replication/partition.ts';
import { SOLE_REPLICA } from '../../replication/sole-replica.test-support.ts';
import { buildRecords } from '../../storage/log/log.test-support.ts';
import { defaultLogConfig } from '../../storage/log/log-config.ts';
import { createLog } from '../../storage/log/open-log.ts';
import { EarlyBatches } from './early-batches.ts';

const sent = (baseSequence: number, producerEpoch = 0): Buffer =>
  buildRecords({ values: ['a'], producerId: 7, producerEpoch, baseSequence });
const target = { partition: 0, wouldAddProducer: () => true };

test('a batch that never comes back holds up its producer only for a while, and not in its next epoch', () => {
  const clock = new SimulatedClock();
  const early = new EarlyBatches(clock);
  for (const topic of ['a', 'b']) early.recordRefusal(topic, 0, sent(0), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  assert.equal(early.wouldOvertake('b', target, sent(1, 1)), false);
  clock.advance(20_000);
  assert.equal(early.wouldOvertake('a', { ...target, wouldAddProducer: () => false }, sent(1)), false);
  assert.equal(early.wouldOvertake('a', target, sent(1)), true);
  early.recordRefusal('a', 0, sent(1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  clock.advance(10_000);
  assert.equal(early.wouldOvertake('a', target, sent(1)), false);
});

test('the next leader of a young partition waits a while for first batches that another broker may have refused', () => {
  const [clock, random, topicId] = [new SimulatedClock(), seededRandom(1), 'qqqqqqqqqqqqqqqqqqqqqg'];
  const log = createLog(
    { directory: '/a-0', topic: 'a', partition: 0, config: defaultLogConfig, topicId },
    { fileSystem: new SimulatedDisk({ random }).boot(), clock, logger: silentLogger, random },
  );
  const state = { leader: 1, leaderEpoch: 0, partitionEpoch: 0, replicas: [1, 2], inSyncReplicas: [1, 2] };
  const partition = new Partition(
    { topicId, log, brokerId: 1, state, minInSyncReplicas: 1 },
    { ...SOLE_REPLICA, clock },
  );
  const early = new EarlyBatches(clock);
  const isHeld = (sequence: number) => early.wouldOvertake('a', partition, sent(sequence));
  const takeOver = (): void => {
    for (const leader of [2, 1]) partition.update({ ...state, leader, leaderEpoch: partition.state.leaderEpoch + 1 });
  };
  assert.equal(isHeld(1), false, 'the first leader takes any sequence');
  takeOver();
  assert.deepEqual([isHeld(1), isHeld(0)], [true, false]);
  early.recordRefusal('a', 0, sent(1), ErrorCode.NOT_LEADER_OR_FOLLOWER);
  clock.advance(5000);
  assert.deepEqual([isHeld(2), isHeld(1)], [true, false], 'a producer that continues gets through, in order');
  takeOver();
  assert.ok(partition.append(sent(0), { origin: 'client' }, 1).ok);
  assert.equal(isHeld(1), false);
  clock.advance(300_000);
  takeOver();
  assert.equal(partition.awaitsFirstBatches, false);
});
