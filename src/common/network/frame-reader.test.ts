import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../base/random-tests.test-support.ts';
import { FrameMemory } from './frame-memory.ts';
import { FRAME_PREFIX_BYTES, FrameReader, FrameRejected } from './frame-reader.ts';
import { framed } from './loopback.test-support.ts';
import { MemoryBudget } from './memory-budget.ts';

function reader(maxBytes = 1000, budget = new MemoryBudget(-1)): { reader: FrameReader; budget: MemoryBudget } {
  return { reader: new FrameReader({ minBytes: 1, maxBytes: () => maxBytes }, budget), budget };
}

function prefix(size: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(size);
  return bytes;
}

test('frames in chunks of any size are read completely and in order, and their budget is released', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ minLength: 1, maxLength: 700 }), { maxLength: 20 }),
      fc.iterator(fc.integer({ min: 1, max: 400 }), { minLength: Infinity }),
      (bodies, cuts) => {
        const { reader: frames, budget } = reader();
        const stream = Buffer.concat(bodies.map((body) => framed(body)));
        const got: Buffer[] = [];
        for (let at = 0; at < stream.length;) {
          const end = Math.min(stream.length, at + cuts.next().value);
          frames.push(Buffer.from(stream.subarray(at, end)));
          at = end;
          for (let frame = frames.next(); frame !== undefined; frame = frames.next()) {
            got.push(frame);
            budget.release(frame.length + FRAME_PREFIX_BYTES);
          }
          assert.equal(budget.usedBytes, frames.heldBytes);
        }
        assert.deepEqual(
          got.map((frame) => frame.toString('hex')),
          bodies.map((body) => Buffer.from(body).toString('hex')),
        );
        assert.equal(budget.usedBytes, 0);
        assert.equal(frames.framesRead, bodies.length);
        assert.equal(frames.partialBytes, 0);
      },
    ),
    { verbose: true },
  );
});

test('frames stay intact with direct reads into the frame buffer, and when the shared read buffer is overwritten', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ minLength: 1, maxLength: 20_000 }), { maxLength: 12 }),
      fc.iterator(fc.record({ bytes: fc.integer({ min: 1, max: 9000 }), inPlace: fc.boolean() }), {
        minLength: Infinity,
      }),
      (bodies, reads) => {
        const memory = new FrameMemory();
        const budget = new MemoryBudget(-1);
        const frames = new FrameReader({ minBytes: 1, maxBytes: () => 20_000 }, budget, memory);
        const stream = Buffer.concat(bodies.map((body) => framed(body)));
        const shared = Buffer.alloc(9000);
        const got: string[] = [];
        for (let at = 0; at < stream.length;) {
          const { bytes, inPlace } = reads.next().value;
          const target = (inPlace ? frames.readInto() : undefined) ?? shared;
          const count = stream.copy(target, 0, at, Math.min(stream.length, at + bytes));
          frames.push(target.subarray(0, count));
          at += count;
          for (let frame = frames.next(); frame !== undefined; frame = frames.next()) {
            got.push(frame.toString('hex'));
            budget.release(frame.length + FRAME_PREFIX_BYTES);
            memory.give(frame);
          }
          frames.settle();
          shared.fill(0xee);
          assert.equal(budget.usedBytes, frames.heldBytes);
        }
        assert.deepEqual(
          got,
          bodies.map((body) => Buffer.from(body).toString('hex')),
        );
        assert.equal(budget.usedBytes, 0);
      },
    ),
    { verbose: true },
  );
});

test('once a quarter of a frame has arrived, the socket reads directly into a pooled frame buffer', () => {
  const memory = new FrameMemory();
  const frames = new FrameReader({ minBytes: 1, maxBytes: () => 10_000 }, new MemoryBudget(-1), memory);
  const stream = framed(Buffer.alloc(8000, 'x'));
  frames.push(stream.subarray(0, 2004));
  assert.equal(frames.next(), undefined);
  frames.settle();
  const rest = frames.readInto()!;
  assert.equal(rest.length, 6000);
  stream.copy(rest, 0, 2004);
  frames.push(rest);
  const frame = frames.next()!;
  assert.deepEqual(frame, stream.subarray(FRAME_PREFIX_BYTES));
  assert.equal(rest.buffer, frame.buffer, 'not copied');
  memory.give(frame);
  assert.equal(memory.take(5000).buffer, frame.buffer);
});

test('after a large frame, most of the next one is received without a copy', () => {
  const frames = new FrameReader({ minBytes: 1, maxBytes: () => 1e6 }, new MemoryBudget(-1));
  const stream = framed(Buffer.alloc(100_000, 'x'));
  assert.equal(frames.readInto(), undefined, 'the first frame may be small');
  frames.push(Buffer.from(stream));
  assert.deepEqual(frames.next(), stream.subarray(FRAME_PREFIX_BYTES));
  const first = frames.readInto()!;
  assert.ok(first.length < 20_000);
  stream.copy(first);
  frames.push(first);
  assert.equal(frames.next(), undefined);
  frames.settle();
  const rest = frames.readInto()!;
  assert.equal(rest.length, stream.length - first.length);
  stream.copy(rest, 0, first.length);
  frames.push(rest);
  const frame = frames.next()!;
  assert.equal(frame.buffer, rest.buffer);
  assert.deepEqual(frame, stream.subarray(FRAME_PREFIX_BYTES));
  frames.push(framed('small'));
  assert.equal(frames.next()!.toString(), 'small');
  assert.equal(frames.readInto(), undefined);
});

test('a frame is allocated immediately if it is at most four times the size of a preceding large frame', () => {
  const isReserved = (previousBytes: number, bytes: number): boolean => {
    const { reader: frames } = reader(1e7);
    frames.push(Buffer.concat([framed(Buffer.alloc(previousBytes)), prefix(bytes)]));
    assert.equal(frames.next()!.length, previousBytes);
    assert.equal(frames.next(), undefined);
    return frames.reserved;
  };
  assert.equal(isReserved(100_000, 400_000), true);
  assert.equal(isReserved(100_000, 400_001), false);
  assert.equal(isReserved(10_000, 10_001), false);
  assert.equal(isReserved(1_000_000, 2_000_000), false);
});

test('invalid lengths are rejected as soon as they arrive', () => {
  for (const size of [1001, 2 ** 31 - 1, -1, -(2 ** 31), 0]) {
    const { reader: frames } = reader();
    const bytes = prefix(size);
    for (const byte of bytes.subarray(0, 3)) {
      frames.push(Buffer.from([byte]));
      assert.equal(frames.next(), undefined);
    }
    frames.push(bytes.subarray(3));
    assert.throws(() => frames.next(), FrameRejected);
  }
});

test('the limit can change between two frames', () => {
  let maxBytes = 10;
  const frames = new FrameReader({ minBytes: 1, maxBytes: () => maxBytes }, new MemoryBudget(-1));
  frames.push(Buffer.concat([framed('small'), framed('x'.repeat(50))]));
  assert.equal(frames.next()!.toString(), 'small');
  maxBytes = 50;
  assert.equal(frames.next()!.length, 50);
});

test('a 100 MB frame is charged to the memory budget only for received bytes until a quarter has arrived', () => {
  const size = 100 * 1024 * 1024;
  const { reader: frames, budget } = reader(size);
  frames.push(prefix(size));
  assert.equal(frames.next(), undefined);
  assert.equal(budget.usedBytes, 4);
  const chunk = Buffer.alloc(1024 * 1024);
  for (let count = 0; count < 24; count++) {
    frames.push(chunk);
    assert.equal(frames.next(), undefined);
  }
  assert.equal(budget.usedBytes, 4 + 24 * chunk.length);
  frames.push(chunk);
  frames.push(chunk);
  assert.equal(frames.next(), undefined);
  assert.equal(budget.usedBytes, size + 4, 'memory for the whole frame is reserved before its buffer exists');
  assert.equal(frames.reserved, true);
  frames.discard();
  assert.equal(budget.usedBytes, 0);
});

test('when the memory budget is exhausted, a frame buffer is allocated only by an explicit reserve()', () => {
  const budget = new MemoryBudget(300);
  const { reader: frames } = reader(1000, budget);
  frames.push(framed('x'.repeat(900)).subarray(0, 400));
  assert.equal(frames.next(), undefined);
  assert.equal(frames.reserved, false);
  frames.reserve();
  assert.equal(frames.reserved, true);
  assert.equal(budget.usedBytes, 904);
  frames.push(Buffer.from('x'.repeat(504)));
  assert.equal(frames.next()!.toString(), 'x'.repeat(900));
});

test('a frame from a trusted peer is allocated as soon as its length is known', () => {
  const budget = new MemoryBudget(-1);
  const frames = new FrameReader({ minBytes: 1, maxBytes: () => 10_000, eagerBytes: 5000 }, budget);
  frames.push(Buffer.concat([prefix(5000), Buffer.from('first')]));
  assert.equal(frames.next(), undefined);
  assert.equal(frames.readInto()?.length, 4995);
  frames.discard();
  frames.push(prefix(5001));
  assert.equal(frames.next(), undefined);
  assert.equal(frames.readInto(), undefined);
});
