import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../common/base/random-tests.test-support.ts';
import type { ChosenDecoder } from '../api-types.ts';
import { decodeAs } from './chosen-decoders.ts';

function decoded(decoder: ChosenDecoder, hex: string): string {
  const part = decodeAs(decoder, Buffer.from(hex.replaceAll(' ', ''), 'hex'));
  return part.kind === 'decoded' ? part.json : part.reason;
}

test('decoded longs keep their precision, and UUIDs use the canonical format', () => {
  assert.equal(decoded('long', '7fffffffffffffff'), '9223372036854775807');
  assert.equal(decoded('long', 'fffffffe'), '-2');
  assert.equal(decoded('long', '010203'), 'Expected 8 bytes for a long or 4 for an int, but got 3.');
  assert.equal(decoded('uuid', '123e4567e89b12d3a456426614174000'), '"123e4567-e89b-12d3-a456-426614174000"');
  assert.equal(decoded('uuid', '12'), 'Expected 16 bytes for a UUID, but got 1.');
});

test('schemaless Protobuf decoding keys fields by number', () => {
  for (const [hex, json] of [
    ['', '{}'],
    ['08 9601 12 02 6869', '{"1":150,"2":"hi"}'],
    ['08 ffffffffffffffffff01', '{"1":-1}'],
    ['1a 03 089601 20 01 20 02 20 03', '{"3":{"1":150},"4":[1,2,3]}'],
    ['09 3d0ad7a370fd3340 15 85eb9f41 1d 07000000', '{"1":19.99,"2":19.99,"3":7}'],
    ['0a 02 fffe', '{"1":"0xfffe"}'],
    ['00 00000007 00 08 01', '{"1":1}'],
    ['0a 05 61', 'These bytes are not a Protobuf message.'],
  ] as const) {
    assert.equal(decoded('raw_protobuf', hex), json);
  }
});

test('arbitrary bytes either decode to JSON or fail with a reason', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ max: 40 }), (bytes) => {
      const part = decodeAs('raw_protobuf', Buffer.from(bytes));
      assert.ok(part.kind === 'failed' ? part.reason !== '' : typeof JSON.parse(part.json) === 'object');
    }),
  );
});
