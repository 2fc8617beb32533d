import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { InputRecord } from '../../inspect/record-text/input-record.ts';
import { parseJsonRecord } from '../../inspect/record-text/json-record.ts';
import { createRecordParser, type InputOptions } from './record-parser.ts';

function read(options: InputOptions, piece: string | Buffer): Record<string, unknown> {
  return textOf(createRecordParser(options).parse(Buffer.from(piece)));
}

const readJson = (line: string | Buffer) => textOf(parseJsonRecord(Buffer.from(line)));

function textOf({ key, value, ...rest }: InputRecord): Record<string, unknown> {
  return { ...(key === undefined ? {} : { key: key?.toString() ?? null }), value: value?.toString() ?? null, ...rest };
}

describe('RecordParser', () => {
  it('parses values, and keys with values', () => {
    assert.deepEqual(read({}, 'a:b'), { value: 'a:b' });
    assert.deepEqual(read({ keySeparator: ':' }, 'a:b:c'), { key: 'a', value: 'b:c' });
    assert.deepEqual(read({ keySeparator: '\\t' }, 'a\tb'), { key: 'a', value: 'b' });
    assert.throws(() => read({ keySeparator: ':' }, 'ab'), /a line has no key separator ":": ab/);
  });

  it('parses templates', () => {
    const format = '%t/%p %T [%k]=%v;\\n';
    assert.equal(createRecordParser({ format }).delimiter.toString(), ';\n');
    assert.deepEqual(read({ format }, 'orders/2 1777636800000 [a]=b=c'), {
      topic: 'orders',
      partition: 2,
      timestamp: 1_777_636_800_000,
      key: 'a',
      value: 'b=c',
    });
    assert.deepEqual(read({ format: '%v' }, 'x'), { key: null, value: 'x' });
    assert.equal(createRecordParser({ format: '%v', delimiter: '\\0' }).delimiter.toString(), '\0');
    assert.throws(() => read({ format: '%k=%v' }, 'ab'), /a record does not match --format %k=%v: ab/);
    assert.throws(() => read({ format: '%p %v' }, 'x y'), /%p: "x" is not a partition/);
  });

  it('parses the output of consume --json', () => {
    const line = {
      topic: 'orders',
      partition: 1,
      offset: 9,
      timestamp: 5,
      key: { base64: '/wA=' },
      value: null,
      headers: [{ key: 'h', value: 'x' }],
    };
    const record = parseJsonRecord(Buffer.from(JSON.stringify(line)));
    assert.deepEqual(record, {
      topic: 'orders',
      partition: 1,
      timestamp: 5,
      key: Buffer.from([0xff, 0]),
      value: null,
      headers: [{ key: 'h', value: Buffer.from('x') }],
    });
    assert.deepEqual(readJson('{"value":{"a":[1]}}'), { key: null, value: '{"a":[1]}' });
  });

  it('parses the output of kcat -J, which has raw bytes in its strings', () => {
    const line = (rest: string) => `{"topic":"t","partition":1,"offset":9,"tstype":"create","ts":5,"broker":1,${rest}}`;
    const parse = parseJsonRecord;
    const position = { topic: 't', partition: 1, timestamp: 5 };
    assert.deepEqual(parse(Buffer.from(line('"headers":["h","서울","h",null],"key":"k","payload":null'))), {
      ...position,
      key: Buffer.from('k'),
      value: null,
      headers: [
        { key: 'h', value: Buffer.from('서울') },
        { key: 'h', value: null },
      ],
    });
    const binary = Buffer.from(line('"key":"\xc3\xbc","payload":"\\u0000\xff"'), 'latin1');
    assert.deepEqual(parse(binary), { ...position, key: Buffer.from('ü'), value: Buffer.of(0, 0xff) });
    for (const rest of ['"payload":"a","extra":1', '"payload":{"a":1}', '"payload":"a","headers":["h"]'])
      assert.throws(() => parse(Buffer.from(line(rest))), { code: 'BAD_INPUT' }, rest);
  });

  it('keeps JSON values exactly as they are written', () => {
    for (const value of [
      '1234567890123456789',
      '1.10',
      '{"id": 12345678901234567890, "2":1, "1":0}',
      '[1e400 ]',
      'true',
    ]) {
      assert.equal(readJson(`{"value":${value},"key":${value}}`)['value'], value);
      assert.equal(readJson(`{"value":"x","key" : ${value} }`)['key'], value);
    }
  });

  it('accepts headers as an object, and times and numbers as strings', () => {
    const { headers, timestamp, partition } = parseJsonRecord(
      Buffer.from(
        '{"value":"x","headers":{"b":"1","a":null,"b":2.50},"timestamp":"2026-05-01T12:00:00+02:00","partition":"3"}',
      ),
    );
    const texts = headers?.map(({ key, value }) => [key, value === null ? null : String(value)]);
    assert.deepEqual(texts, [
      ['b', '1'],
      ['a', null],
      ['b', '2.50'],
    ]);
    assert.deepEqual([timestamp, partition], [Date.UTC(2026, 4, 1, 10), 3]);
    assert.equal('timestamp' in parseJsonRecord(Buffer.from('{"value":"x","timestamp":-1}')), false);
    const times = read({ format: '%T %v' }, '2026-05-01T12:00:00Z x');
    assert.equal(times['timestamp'], Date.UTC(2026, 4, 1, 12));
  });

  it('rejects JSON that cannot be converted losslessly', () => {
    for (const [line, why] of [
      ['{"value":1,"sensor":"a"}', /unknown field "sensor"/],
      ['{"value":1,"timestamp":"yesterday"}', /timestamp: "yesterday" is not a time/],
      ['{"value":1,"timestamp":"2026-02-30"}', /timestamp: "2026-02-30" is not a time/],
      ['{"value":1,"timestamp":1.5}', /timestamp: 1.5 is not a time/],
      ['{"value":1,"partition":-1}', /partition: -1 is not a partition/],
      ['{"value":1,"topic":5}', /topic: 5 is not a name/],
      ['{"value":1,"headers":"a=b"}', /headers: "a=b" is neither/],
      ['{"value":1,"headers":[{"key":"a","vale":"b"}]}', /a header can have only a key and a value/],
      ['{"value":{"base64":"Gr\u00fc"}}', /"Grü" is not base64/],
      ['{"value":"\\ud800"}', /half of a surrogate pair/],
    ] as const) {
      assert.throws(() => readJson(line), { code: 'BAD_INPUT', message: why }, line);
    }
    const latin = Buffer.from('{"value":"Grüße"}', 'latin1');
    assert.throws(() => readJson(latin), {
      code: 'BAD_ENCODING',
      message: /not UTF-8: {"value":"Grüße"}/,
    });
    assert.equal(readJson('{"value":"\ufffd"}')['value'], '\ufffd');
  });

  it('rejects lines that are not JSON records', () => {
    for (const bad of ['', '[]', '{}', '"x"', '{"value":1', '{"value":"x","headers":[{}]}']) {
      assert.throws(() => readJson(bad), { code: 'BAD_INPUT' }, bad);
    }
  });

  it('rejects invalid options', () => {
    for (const [options, why] of [
      [{ format: '%k%v' }, /separator between/],
      [{ format: '%k' }, /template with %v/],
      [{ format: '%k=%v %q' }, /%q is not a field; allowed: %k %v/],
      [{ format: '%v', keySeparator: ':' }, /either --format or --key-separator/],
      [{ keySeparator: '' }, /at least one character/],
      [{ delimiter: '' }, /at least one character/],
      [{ encoding: 'latin-17' }, /--encoding latin-17: specify the name of an encoding/],
    ] as const) {
      assert.throws(() => createRecordParser(options), why);
    }
  });
});
