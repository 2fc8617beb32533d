import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { atDepth, fc } from '../base/random-tests.test-support.ts';
import { ErrorCode } from '../protocol/error-codes.ts';
import * as batch from './batch.ts';
import { type BatchSpec, buildBatch, type NewRecord } from './builder.ts';
import { CODECS } from './compression/codecs.ts';
import { xxhash32 } from './compression/xxhash32.ts';
import { crc32c } from './crc32c.ts';
import { readRecords } from './reader.ts';
import { withRecordBytes } from './recompress.ts';
import { type InvalidBatches, type ValidationRules, validateBatches } from './validate.ts';

const NOW = 1_700_000_000_000;
const RULES: ValidationRules = {
  origin: 'client',
  maxMessageBytes: 1_048_588,
  segmentBytes: 1 << 30,
  timestampType: 'CreateTime',
  timestampBeforeMaxMs: 2 ** 63,
  timestampAfterMaxMs: 3_600_000,
  nowMs: NOW,
  compacted: false,
};
const RECORD: NewRecord = { key: Buffer.from('key'), value: Buffer.from('value'), timestamp: NOW };

const valid = (spec: Partial<BatchSpec> = {}): Buffer => buildBatch({ records: [RECORD, RECORD], ...spec });

/** A batch with changed header bytes and a valid checksum. */
function changed(change: (bytes: Buffer) => void, spec: Partial<BatchSpec> = {}): Buffer {
  const bytes = valid(spec);
  change(bytes);
  bytes.writeUInt32BE(crc32c(bytes, batch.CRC_START, bytes.length), 17);
  return bytes;
}

function errorOf(bytes: Buffer, rules: Partial<ValidationRules> = {}): InvalidBatches {
  const result = validateBatches(bytes, { ...RULES, ...rules });
  assert.ok(!result.ok, 'accepted');
  return result;
}

test('accepts the batch of a producer and returns its header data', () => {
  const bytes = valid({ codec: CODECS.lz4, producerId: 4, producerEpoch: 0, baseSequence: 0, transactional: true });
  assert.deepEqual(validateBatches(bytes, RULES), {
    ok: true,
    batches: 1,
    records: 2,
    bytes: bytes.length,
    firstOffset: 0,
    lastOffset: 1,
    maxTimestamp: NOW,
    codec: CODECS.lz4,
    isMisnumbered: false,
  });
});

const INVALID: readonly [title: string, code: ErrorCode, bytes: () => Buffer, rules?: Partial<ValidationRules>][] = [
  ['no batch at all', ErrorCode.INVALID_RECORD, () => Buffer.alloc(0)],
  ['a batch that is cut short', ErrorCode.INVALID_RECORD, () => valid().subarray(0, -1)],
  ['two batches', ErrorCode.INVALID_RECORD, () => Buffer.concat([valid(), valid()])],
  ['bytes after the batch', ErrorCode.INVALID_RECORD, () => Buffer.concat([valid(), Buffer.alloc(5)])],
  ['a length too small for any format', ErrorCode.CORRUPT_MESSAGE, () => changed((bytes) => bytes.writeInt32BE(13, 8))],
  ['a negative length', ErrorCode.CORRUPT_MESSAGE, () => changed((bytes) => bytes.writeInt32BE(-5, 8))],
  ['a length below a header', ErrorCode.CORRUPT_MESSAGE, () => changed((bytes) => bytes.writeInt32BE(48, 8))],
  ['the message format 0', ErrorCode.INVALID_RECORD, () => changed((bytes) => bytes.writeInt8(0, 16))],
  ['the message format 1', ErrorCode.INVALID_RECORD, () => changed((bytes) => bytes.writeInt8(1, 16))],
  ['an unknown format', ErrorCode.CORRUPT_MESSAGE, () => changed((bytes) => bytes.writeInt8(3, 16))],
  ['a base offset other than 0', ErrorCode.INVALID_RECORD, () => valid({ baseOffset: 7 })],
  ['a batch beyond max.message.bytes', ErrorCode.MESSAGE_TOO_LARGE, () => valid(), { maxMessageBytes: 80 }],
  ['a batch beyond segment.bytes', ErrorCode.RECORD_LIST_TOO_LARGE, () => valid(), { segmentBytes: 80 }],
  ['an unknown codec', ErrorCode.UNSUPPORTED_COMPRESSION_TYPE, () => changed((bytes) => bytes.writeInt16BE(5, 21))],
  [
    'zstd before produce version 7',
    ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
    () => valid({ codec: CODECS.zstd }),
    { produceVersion: 6 },
  ],
  ['no records', ErrorCode.INVALID_RECORD, () => valid({ records: [] })],
  ['a negative count', ErrorCode.INVALID_RECORD, () => changed((bytes) => bytes.writeInt32BE(-1, 57))],
  [
    'a count that does not fit the offsets',
    ErrorCode.INVALID_RECORD,
    () => changed((bytes) => bytes.writeInt32BE(3, 57)),
  ],
  ['a negative last offset delta', ErrorCode.INVALID_RECORD, () => changed((bytes) => bytes.writeInt32BE(-1, 23))],
  ['control records', ErrorCode.INVALID_RECORD, () => valid({ control: true })],
  ['a delete horizon', ErrorCode.INVALID_RECORD, () => valid({ deleteHorizon: NOW })],
  ['unused attribute bits', ErrorCode.INVALID_RECORD, () => changed((bytes) => bytes.writeInt16BE(0x80, 21))],
  ['a transaction without a producer', ErrorCode.INVALID_RECORD, () => valid({ transactional: true })],
  ['a producer without a sequence', ErrorCode.INVALID_RECORD, () => valid({ producerId: 4, producerEpoch: 0 })],
  ['a producer without an epoch', ErrorCode.INVALID_RECORD, () => valid({ producerId: 4, baseSequence: 0 })],
  ['a producer id below -1', ErrorCode.INVALID_RECORD, () => valid({ producerId: -2 })],
  ['append time from a producer', ErrorCode.INVALID_TIMESTAMP, () => valid({ timestampType: 'LogAppendTime' })],
  [
    'append time from a producer if the topic uses LogAppendTime',
    ErrorCode.INVALID_TIMESTAMP,
    () => valid({ timestampType: 'LogAppendTime' }),
    { timestampType: 'LogAppendTime' },
  ],
  [
    'a timestamp too far in the future',
    ErrorCode.INVALID_TIMESTAMP,
    () => valid({ records: [RECORD, { ...RECORD, timestamp: NOW + 3_600_001 }] }),
  ],
  [
    'a timestamp too far in the past',
    ErrorCode.INVALID_TIMESTAMP,
    () => valid({ records: [RECORD, { ...RECORD, timestamp: NOW - 1001 }] }),
    { timestampBeforeMaxMs: 1000 },
  ],
  [
    'a timestamp too far in the future, in a batch without a maximum timestamp',
    ErrorCode.INVALID_TIMESTAMP,
    () =>
      changed((bytes) => bytes.writeBigInt64BE(-1n, 35), { records: [RECORD, { ...RECORD, timestamp: NOW * 1e6 }] }),
  ],
  [
    'a record without a key in a compacted topic',
    ErrorCode.INVALID_RECORD,
    () => valid({ codec: CODECS.gzip, records: [RECORD, { ...RECORD, key: null }] }),
    { compacted: true },
  ],
  [
    'unreadable records in a compacted topic',
    ErrorCode.INVALID_RECORD,
    () => changed((bytes) => bytes.fill(0xff, batch.BATCH_HEADER_BYTES)),
    { compacted: true },
  ],
  [
    'records that exceed the decompression limit in a compacted topic',
    ErrorCode.INVALID_RECORD,
    () => valid({ codec: CODECS.zstd, records: [{ ...RECORD, value: Buffer.alloc(200_000) }] }),
    { compacted: true, maxUncompressedBytes: 100_000 },
  ],
  [
    'a compressed record that is larger than the topic allows',
    ErrorCode.INVALID_RECORD,
    () => valid({ codec: CODECS.zstd, records: [RECORD, { ...RECORD, value: Buffer.alloc(1000) }] }),
    { maxRecordBytes: 1000 },
  ],
];

for (const [title, code, bytes, rules] of INVALID) {
  test(`rejects ${title}`, () => {
    assert.equal(errorOf(bytes(), rules).errorCode, code);
  });
}

test('accepts values equal to the limits', () => {
  const bytes = valid();
  const edges: Partial<ValidationRules>[] = [
    { maxMessageBytes: bytes.length },
    { segmentBytes: bytes.length },
    { compacted: true },
    { nowMs: NOW - 3_600_000 },
    { nowMs: NOW + 1000, timestampBeforeMaxMs: 1000 },
    { nowMs: 0, timestampAfterMaxMs: -1 },
    { nowMs: 0, timestampType: 'LogAppendTime' },
    { produceVersion: 3 },
  ];
  for (const rules of edges) assert.ok(validateBatches(bytes, { ...RULES, ...rules }).ok, JSON.stringify(rules));
  assert.ok(validateBatches(valid({ codec: CODECS.zstd }), { ...RULES, produceVersion: 7 }).ok);
});

test('max.decompressed.message.bytes applies only to records in compressed batches, and excludes their length field', () => {
  const records = [{ ...RECORD, value: Buffer.alloc(1000) }];
  // The value, attributes, two deltas, two lengths, the key and the header count.
  const size = 1000 + 1 + 2 + 1 + 2 + 3 + 1;
  for (const [codec, maxRecordBytes, accepted] of [
    [CODECS.lz4, size, true],
    [CODECS.lz4, size - 1, false],
    [CODECS.none, 1, true],
  ] as const) {
    assert.equal(validateBatches(valid({ codec, records }), { ...RULES, maxRecordBytes }).ok, accepted);
  }
});

test('records without a timestamp ignore the timestamp limits', () => {
  const bytes = valid({ records: [{ ...RECORD, timestamp: -1 }] });
  assert.ok(validateBatches(bytes, { ...RULES, timestampBeforeMaxMs: 10 }).ok);
});

test('reports every invalid record', () => {
  const keyless = { ...RECORD, key: null };
  const result = errorOf(valid({ records: [keyless, RECORD, keyless] }), { compacted: true });
  assert.deepEqual(
    result.recordErrors?.map(({ index }) => index),
    [0, 2],
  );
});

test('a flipped bit after the checksum field is rejected as a corrupt message', () => {
  const bytes = valid();
  for (let at = 17; at < bytes.length; at++) {
    const flipped = Buffer.from(bytes);
    flipped[at]! ^= 1;
    assert.equal(errorOf(flipped).errorCode, ErrorCode.CORRUPT_MESSAGE, `byte ${at}`);
  }
});

test('coordinators may write control batches and several batches together', () => {
  const marker = valid({ control: true, transactional: true, producerId: 3, producerEpoch: 1 });
  const result = validateBatches(Buffer.concat([valid({ baseOffset: 9 }), marker]), {
    ...RULES,
    origin: 'coordinator',
  });
  assert.ok(result.ok);
  assert.equal(result.batches, 2);
});

test('a follower accepts the complete batches of a fetch response and ignores the rest', () => {
  const first = valid({ baseOffset: 10, leaderEpoch: 4 });
  const second = valid({ baseOffset: 15, leaderEpoch: 4 });
  const bytes = Buffer.concat([first, second, valid({ baseOffset: 17 }).subarray(0, 30)]);
  const result = validateBatches(bytes, { ...RULES, origin: 'replica', maxMessageBytes: 1 });
  assert.ok(result.ok);
  assert.deepEqual([result.batches, result.firstOffset, result.lastOffset], [2, 10, 16]);
  assert.equal(result.bytes, first.length + second.length);
});

test('a follower accepts only batches up to the requested leader epoch', () => {
  const first = valid({ baseOffset: 10, leaderEpoch: 4 });
  const later = valid({ baseOffset: 12, leaderEpoch: 5 });
  const result = validateBatches(Buffer.concat([first, later]), { ...RULES, origin: 'replica', leaderEpoch: 4 });
  assert.ok(result.ok);
  assert.equal(result.bytes, first.length);
});

test('a follower rejects offsets that do not increase, and reports the index of the batch', () => {
  const bytes = Buffer.concat([valid({ baseOffset: 10 }), valid({ baseOffset: 11 })]);
  const result = errorOf(bytes, { origin: 'replica' });
  assert.deepEqual([result.errorCode, result.batchIndex], [ErrorCode.CORRUPT_MESSAGE, 1]);
});

test('validation never throws, regardless of the input bytes', async () => {
  const origins = fc.constantFrom<ValidationRules['origin']>('client', 'coordinator', 'replica');
  const bytes = fc.oneof(
    fc.uint8Array({ maxLength: 120 }).map((content) => Buffer.from(content)),
    fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 6 }).map((changes) =>
      changed((content) => {
        for (const [at, value] of changes) content[at % content.length] = value;
      }),
    ),
  );
  await fc.assert(
    fc.property(origins, bytes, fc.boolean(), (origin, content, compacted) => {
      const result = validateBatches(content, { ...RULES, origin, compacted, maxUncompressedBytes: 1 << 20 });
      if (result.ok) assert.ok(result.bytes <= content.length);
      else assert.notEqual(result.message, '');
    }),
    { numRuns: atDepth({ quick: 200, thorough: 10_000 }) },
  );
});

test('a maximum timestamp that is missing or implausible is taken from the records', () => {
  const records = [RECORD, { ...RECORD, timestamp: NOW + 9 }, { ...RECORD, timestamp: NOW - 5 }];
  for (const codec of [CODECS.none, CODECS.gzip]) {
    for (const max of [-1, 0, NOW - 1, NOW + 3_600_001, 2 ** 62]) {
      const bytes = changed((copy) => copy.writeBigInt64BE(BigInt(max), 35), { records, codec });
      const result = validateBatches(bytes, RULES);
      assert.equal(result.ok && result.maxTimestamp, NOW + 9);
      assert.deepEqual(bytes, valid({ records, codec }));
    }
  }
  const single = changed((copy) => copy.writeBigInt64BE(BigInt(NOW + 1), 35), { records: [RECORD] });
  assert.ok(validateBatches(single, RULES).ok);
  assert.deepEqual(single, valid({ records: [RECORD] }));
});

test('a replica does not change a batch without a maximum timestamp', () => {
  const bytes = changed((copy) => copy.writeBigInt64BE(-1n, 35));
  assert.ok(validateBatches(bytes, { ...RULES, origin: 'replica' }).ok);
  assert.equal(batch.maxTimestamp(bytes, 0), -1);
});

test('a batch with a plausible header has its records parsed only if the topic enables record validation', () => {
  const headers = [{ key: 'h', value: null }];
  const unreadable: Record<string, Buffer> = {
    'not compressed': changed((bytes) => bytes.writeInt16BE(CODECS.gzip, 21)),
    'fewer records than declared': changed((bytes) => bytes.writeInt32BE(3, 57) && bytes.writeInt32BE(2, 23)),
    'more records than declared': changed((bytes) => bytes.writeInt32BE(1, 57) && bytes.writeInt32BE(0, 23)),
    'a header without a key': changed((bytes) => bytes.writeInt8(1, bytes.length - 3), {
      records: [{ ...RECORD, headers }],
    }),
  };
  for (const [name, bytes] of Object.entries(unreadable)) {
    assert.ok(validateBatches(bytes, RULES).ok, name);
    assert.equal(errorOf(bytes, { validatesRecords: true }).errorCode, ErrorCode.INVALID_RECORD, name);
  }
  const records = [RECORD, { ...RECORD, timestamp: NOW + 9, headers }];
  const tooLow = changed((bytes) => bytes.writeBigInt64BE(BigInt(NOW), 35), { records });
  assert.ok(validateBatches(tooLow, { ...RULES, validatesRecords: true }).ok);
  assert.deepEqual(tooLow, valid({ records }));
});

describe('an LZ4 batch', () => {
  const records = valid().subarray(batch.BATCH_HEADER_BYTES);
  const [head, tail, empty] = [records.subarray(0, 5), records.subarray(5), Buffer.alloc(0)];
  const skippable = Buffer.from('502a4d1800000000', 'hex');
  const uint32 = (value: number) => Buffer.from(Uint32Array.of(value).buffer);
  const hash = (bytes: Buffer) => uint32(xxhash32(bytes, 0, bytes.length));

  /** A frame of stored blocks. */
  function frame(blocks: Buffer[], flags = 0x60, blockDescriptor = 0x40): Buffer {
    const contentSize = flags & 0x08 ? [...uint32(records.length), 0, 0, 0, 0] : [];
    const descriptor = Buffer.of(flags, blockDescriptor, ...contentSize);
    return Buffer.concat([
      uint32(0x184d2204),
      descriptor,
      hash(descriptor).subarray(1, 2),
      ...blocks.flatMap((block) => [uint32(block.length + 2 ** 31), block, flags & 0x10 ? hash(block) : empty]),
      uint32(0),
      flags & 0x04 ? hash(Buffer.concat(blocks)) : empty,
    ]);
  }
  const batchOf = (...frames: Buffer[]) => withRecordBytes(valid(), 0, CODECS.lz4, Buffer.concat(frames));

  for (const [fault, frames, message] of [
    ['linked blocks', [frame([records], 0x40)], /linked/],
    ['a skippable frame first', [skippable, frame([records])], /standard LZ4 frame/],
    ['a skippable frame last', [frame([records]), skippable], /single LZ4 frame/],
    ['a second frame', [frame([head]), frame([tail])], /single LZ4 frame/],
    ['a reserved flag', [frame([records], 0x62)], /reserved/],
    ['a reserved bit in its block descriptor', [frame([records], 0x60, 0x41)], /reserved/],
    ['an empty block between others', [frame([head, empty, tail])], /empty block/],
  ] as const) {
    test(`with ${fault} is rejected from a producer, but is replicated and read once it is stored`, () => {
      const bytes = batchOf(...frames);
      const error = errorOf(bytes, { validatesRecords: true });
      assert.equal(error.errorCode, ErrorCode.INVALID_RECORD);
      assert.match(error.message, message);
      assert.ok(validateBatches(bytes, { ...RULES, validatesRecords: false }).ok);
      assert.ok(validateBatches(bytes, { ...RULES, validatesRecords: true, origin: 'replica' }).ok);
      assert.equal([...readRecords(bytes, 0)].length, 2);
    });
  }

  test('is accepted with any combination of checksums and content size, and with an empty last block', () => {
    for (let flags = 0x60; flags <= 0x7c; flags += 4)
      assert.ok(validateBatches(batchOf(frame([head, tail, empty], flags)), { ...RULES, validatesRecords: true }).ok);
  });
});
