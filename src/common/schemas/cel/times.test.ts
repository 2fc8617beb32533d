import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../base/random-tests.test-support.ts';
import type { SchemaCodec } from '../format.ts';
import { formatOf } from '../formats.ts';
import { compileRules } from '../rules.ts';
import { Time } from './times.ts';

function check(codec: SchemaCodec, value: object, cases: Record<string, boolean>): void {
  const isMet = (expr: string): boolean => {
    const run = compileRules({ domainRules: [{ name: 'r', kind: 'CONDITION', type: 'CEL', expr }] }, 'WRITE')!;
    try {
      run(codec, codec.encode(value));
      return true;
    } catch (error) {
      assert.match(String(error), /is not met/);
      return false;
    }
  };
  assert.deepEqual(Object.fromEntries(Object.keys(cases).map((expr) => [expr, isMet(expr)])), cases);
}

test('rules compare and add Protobuf durations and timestamps', () => {
  const text = `syntax = "proto3"; import "google/protobuf/duration.proto"; import "google/protobuf/timestamp.proto";
    message Call { google.protobuf.Duration short = 1; google.protobuf.Duration limit = 2; google.protobuf.Duration unset = 3;
      repeated google.protobuf.Duration all = 4; google.protobuf.Timestamp at = 5; string label = 6; }`;
  const value = { short: '5s', limit: '30s', all: ['100s', '-0.5s'], at: new Date('2026-03-01T12:00Z'), label: '5s' };
  check(formatOf('PROTOBUF').parse({ text }).codec(), value, {
    'message.short <= message.limit && message.short < duration("30s") && message.short < "30s"': true,
    'message.all[0] <= message.limit': false,
    'message.all.exists(d, d < duration("0s")) && message.all[0].getMinutes() == 1': true,
    'message.unset == duration("0s") && !has(message.unset) && has(message.short)': true,
    'message.at + message.limit - message.short == timestamp("2026-03-01T12:00:25Z")': true,
    'message.at > "2026-03-01" && int(message.at) == 1772366400': true,
    'message.limit == "30s" && message.limit in ["30s"] && message.limit.endsWith("s")': true,
    'message.at != message.limit': false,
    'message.limit > 0': false,
    'message.label > "30s"': true,
  });
});

test('rules subtract Avro timestamps, and can still treat them as strings', () => {
  const time = (logicalType: string) => ({ type: logicalType === 'date' ? 'int' : 'long', logicalType });
  const fields = [
    { name: 'start', type: time('timestamp-millis') },
    { name: 'end', type: ['null', time('timestamp-micros')] },
    { name: 'local', type: time('local-timestamp-millis') },
    { name: 'day', type: time('date') },
  ];
  const text = JSON.stringify({ type: 'record', name: 'Trip', fields });
  const start = '2026-03-01T12:00:00Z';
  const value = { start, end: '2026-03-01T13:00:00.000001Z', local: '2026-03-01T12:00:00', day: '2026-03-01' };
  check(formatOf('AVRO').parse({ text }).codec(), value, {
    'message.end - message.start > duration("1h") && message.end - message.start == duration("1h1us")': true,
    'message.start - message.day == duration("12h") && message.local == message.start': true,
    'message.start == "2026-03-01T13:00:00+01:00" && int(message.start) == 1772366400': true,
    'message.end != null && message.end.getHours() == 13': true,
    'message.start > "2026-01-01" && message.start >= "2026" && message.start < "2027" && message.start != ""': true,
    'message.start == "2026-03-01T12:00:00.000Z" && message.day == "2026-03-01"': true,
    'message.start.startsWith("2026-03") && message.day.matches("^2026") && size(message.day) == 10': true,
    'timestamp(message.day + "T12:00:00Z") == timestamp(message.start)': true,
    'string(message.start) == "2026-03-01T12:00:00.000Z"': true,
    'message.start < "2026-01-01"': false,
  });
});

test('a time is read back from its text, to the nanosecond', async () => {
  const nanos = fc.bigInt(-62_135_596_800n * 10n ** 9n, 253_402_300_799n * 10n ** 9n);
  await fc.assert(
    fc.property(fc.constantFrom('timestamp' as const, 'duration' as const), nanos, (kind, count) => {
      const parsed = Time.parse(String(new Time(kind, count)));
      assert.deepEqual([parsed?.kind, parsed?.nanos], [kind, count]);
    }),
  );
});

test('an ambiguous zone name counts only after an offset, as Go prints it', () => {
  const noon = BigInt(Date.UTC(2026, 2, 1, 12)) * 1_000_000n;
  assert.equal(Time.parse('2026-03-01 12:00:00 +0000 UTC')?.nanos, noon);
  assert.equal(Time.parse('2026-03-01 14:00:00.000000001 +0200 CEST')?.nanos, noon + 1n);
  assert.equal(Time.parse('2026-03-01 12:00:00 BST'), undefined);
});
