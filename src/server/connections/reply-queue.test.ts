import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../common/base/random.ts';
import { firstSeed } from '../../common/base/random-tests.test-support.ts';
import { type Reply, ReplyQueue, ReplySlot, releaseReply } from './reply-queue.ts';

function openSlot(queue: ReplyQueue): ReplySlot {
  const slot = new ReplySlot({ onAnswer: (answered, reply) => queue.answer(answered, reply) });
  queue.add(slot);
  return slot;
}

test('responses are returned in the order of the requests', () => {
  const random = seededRandom(firstSeed);
  const queue = new ReplyQueue();
  const open: { number: number; slot: ReplySlot }[] = [];
  const taken: string[] = [];
  let opened = 0;
  for (let step = 0; step < 5000; step++) {
    if (random.fraction() < 0.5) open.push({ number: opened++, slot: openSlot(queue) });
    else if (open.length > 0) {
      const [one] = open.splice(random.below(open.length), 1);
      queue.answer(one!.slot, [Buffer.from(String(one!.number))]);
    }
    assert.equal(queue.unanswered, open.length);
    for (let reply = queue.takeReady(); reply !== undefined; reply = queue.takeReady()) {
      taken.push(Buffer.from((reply as Buffer[])[0]!).toString());
    }
    assert.equal(queue.length, opened - taken.length);
  }
  for (const { number, slot } of open) queue.answer(slot, [Buffer.from(String(number))]);
  for (let reply = queue.takeReady(); reply !== undefined; reply = queue.takeReady())
    taken.push(String((reply as Buffer[])[0]));
  assert.deepEqual(
    taken,
    Array.from({ length: opened }, (_, index) => String(index)),
    `SLUICE_SEED=${firstSeed}`,
  );
  assert.equal(queue.readyBytes, 0);
});

test('discarding the queue releases the regions of all responses', () => {
  let released = 0;
  const region = { file: undefined as never, position: 0, length: 10, release: () => void released++ };
  const queue = new ReplyQueue();
  openSlot(queue);
  const second = openSlot(queue);
  queue.answer(second, [Buffer.alloc(4), region, region]);
  assert.equal(queue.readyBytes, 24);
  queue.discard();
  assert.equal(released, 2);
  assert.deepEqual([queue.length, queue.unanswered, queue.readyBytes], [0, 0, 0]);
  const repliesWithoutBytes: Reply[] = ['none', 'close'];
  for (const reply of repliesWithoutBytes) releaseReply(reply);
});
