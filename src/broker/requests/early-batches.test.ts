import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimulatedClock } from '../../base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { buildRecords } from '../../storage/log/log.test-support.ts';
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
