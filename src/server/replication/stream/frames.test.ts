import assert from 'node:assert/strict';
import { it } from 'node:test';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { uuidFromBytes } from '../../../common/base/uuid.ts';
import { FrameRejected } from '../../../common/network/frame-reader.ts';
import {
  acknowledgementFrame,
  addFrame,
  busyFrame,
  type FrameListener,
  FrameParser,
  heartbeatFrame,
  MAX_SLOT,
  pushHeader,
  removeFrame,
} from './frames.ts';

type Side = 'leader' | 'follower';
/** The bytes of a frame, and the call that they cause. */
type Frame = readonly [Buffer, readonly unknown[]];

const slot = fc.integer({ min: 0, max: MAX_SLOT });
const offset = fc.maxSafeNat();
const bytes = (minLength: number, maxLength: number) =>
  fc.uint8Array({ minLength, maxLength, size: 'max' }).map((each) => Buffer.from(each));
const added = fc.record({
  topicId: bytes(16, 16).map((id) => uuidFromBytes(id, 0)),
  partition: fc.integer(),
  currentLeaderEpoch: fc.integer(),
  lastFetchedEpoch: fc.integer(),
  offset,
  logStartOffset: offset,
});
const heartbeat = fc.constant<Frame>([heartbeatFrame(), ['heartbeat']]);
const remove = slot.map((each): Frame => [removeFrame(each), ['remove', each]]);
const add = fc.tuple(slot, added).map(([each, what]): Frame => [addFrame(each, what), ['add', each, { ...what }]]);
const fields = fc.tuple(slot, offset, offset, offset);
const acknowledgement = fields.map((each): Frame => [acknowledgementFrame(...each), ['acknowledgement', ...each]]);
const push = fc
  .tuple(fields, fc.oneof(bytes(0, 3), bytes(4000, 6000)))
  .map(
    ([each, records]): Frame => [
      Buffer.concat([pushHeader(...each, records.length), records]),
      ['push', ...each, records],
    ],
  );

const FRAMES_FOR = {
  leader: fc.array(fc.oneof(heartbeat, remove, add, acknowledgement)),
  follower: fc.array(fc.oneof(heartbeat, remove, push)),
};
const chunkSizes = fc.array(fc.oneof(fc.integer({ min: 1, max: 60 }), fc.integer({ min: 1, max: 20_000 })), {
  minLength: 1,
});

/** Like a socket, it reads into the memory that the parser offers, and reuses its own. */
function parse(side: Side, stream: Buffer, sizes: readonly number[] = [stream.length]): unknown[] {
  const calls: unknown[] = [];
  const listener: FrameListener = {
    onHeartbeat: () => calls.push(['heartbeat']),
    onRemove: (each) => calls.push(['remove', each]),
  };
  if (side === 'leader') {
    listener.onAdd = (...values) => calls.push(['add', ...values]);
    listener.onAcknowledgement = (...values) => calls.push(['acknowledgement', ...values]);
  } else {
    listener.onPush = (...values) => calls.push(['push', ...values.slice(0, -1), Buffer.from(values[4] ?? [])]);
  }
  const parser = new FrameParser(listener);
  const shared = Buffer.alloc(20_000);
  for (let at = 0, index = 0; at < stream.length; index++) {
    const memory = parser.readInto() ?? shared;
    const count = stream.copy(memory, 0, at, Math.min(stream.length, at + sizes[index % sizes.length]!));
    parser.push(memory.subarray(0, count));
    shared.fill(0xee, 0, count);
    at += count;
  }
  return calls;
}

for (const side of ['leader', 'follower'] as const) {
  it(`gives the ${side} the same frames, however the bytes are split`, async () => {
    await fc.assert(
      fc.property(FRAMES_FOR[side], chunkSizes, (frames, sizes) => {
        const stream = Buffer.concat(frames.map(([frame]) => frame));
        assert.deepEqual(
          parse(side, stream, sizes),
          frames.map(([, call]) => call),
        );
      }),
    );
  });

  it(`reads or rejects damaged frames for the ${side}, and fails in no other way`, async () => {
    const damage = fc.array(fc.tuple(fc.nat(150), fc.nat(255)), { minLength: 1 });
    await fc.assert(
      fc.property(FRAMES_FOR[side], chunkSizes, damage, (frames, sizes, changes) => {
        const stream = Buffer.concat([heartbeatFrame(), ...frames.map(([frame]) => frame)]);
        for (const [at, value] of changes) stream[at % stream.length] = value;
        try {
          parse(side, stream, sizes);
        } catch (error) {
          assert.ok(error instanceof FrameRejected, String(error));
        }
      }),
    );
  });
}

it('rejects frames sent in the wrong direction, oversized frames and invalid offsets', () => {
  assert.throws(() => parse('leader', pushHeader(1, 0, 0, 0, 0)), /unexpected frame/);
  assert.throws(() => parse('follower', acknowledgementFrame(1, 0, 0, 0)), /unexpected frame/);
  assert.throws(() => parse('leader', pushHeader(1, 0, 0, 0, 100)), /larger than the limit/);
  assert.throws(() => parse('follower', pushHeader(1, 0, 0, 0, 2 ** 28)), /larger than the limit/);
  assert.throws(() => parse('leader', acknowledgementFrame(1, -1, 0, 0)), /impossible offset/);
  assert.throws(() => parse('follower', pushHeader(1, 0, 2 ** 60, 0, 0)), /impossible offset/);
});

/** A frame of any type and size, with zeros in all fields. */
function rawFrame(type: number, size: number): Buffer {
  const frame = Buffer.alloc(4 + Math.max(size, 5));
  frame.writeInt32BE(size);
  frame[4] = type;
  return frame;
}

it('accepts each frame type only with its documented size, and only on the side that it is meant for', () => {
  const accepted = (side: Side) =>
    [0, 1, 2, 3, 4, 5].flatMap((type) =>
      [4, 5, 6, 28, 29, 30, 48, 49, 50].flatMap((size) => {
        try {
          return parse(side, rawFrame(type, size)).map(([name]) => `${type} ${name} ${size}`);
        } catch (error) {
          assert.ok(error instanceof FrameRejected, String(error));
          return [];
        }
      }),
    );
  const shared = ['0 heartbeat 5', '1 remove 5'];
  assert.deepEqual(accepted('leader'), [...shared, '2 add 49', '3 acknowledgement 29']);
  assert.deepEqual(accepted('follower'), [...shared, ...[29, 30, 48, 49, 50].map((size) => `4 push ${size}`)]);
});

it('rejects a complete frame outside the size limits before it looks at the type', () => {
  assert.throws(() => parse('leader', rawFrame(2, 50)), /larger than the limit/);
  assert.throws(
    () => parse('leader', rawFrame(0, 4)),
    (error: Error) => !/unexpected frame/.test(error.message),
  );
});

it('accepts the largest safe integer as an offset', () => {
  const largest = Number.MAX_SAFE_INTEGER;
  assert.deepEqual(parse('leader', acknowledgementFrame(MAX_SLOT, largest, 0, 0)), [
    ['acknowledgement', 2 ** 31 - 1, largest, 0, 0],
  ]);
});

it('treats a busy frame as a heartbeat if the receiver has no handler for it', () => {
  assert.deepEqual(parse('leader', busyFrame()), [['heartbeat']]);
});
