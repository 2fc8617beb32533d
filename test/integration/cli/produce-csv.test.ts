/** `produce` reads spreadsheets, and rejects input whose lines are not records. */
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, it } from 'node:test';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startCluster, type TestCluster } from '../../../src/testing/test-cluster.ts';
import { SluiceCommand } from '../../harness/sluice/sluice-command.ts';

const home = makeTemporaryDirectory('sluice-produce-csv');
let cluster: TestCluster;
let sluice: SluiceCommand;

before(async () => {
  cluster = await startCluster({ topics: ['untouched'], config: { 'auto.create.topics.enable': true } });
  sluice = new SluiceCommand({ brokers: cluster.bootstrapServers, cwd: home });
});

after(async () => {
  await cluster.close();
  rmSync(home, { recursive: true, force: true });
});

const read = (topic: string, ...args: string[]) => sluice.output(['consume', topic, '--offset', ':end', ...args]);

function file(name: string, text: string): string {
  writeFileSync(join(home, name), text);
  return name;
}

async function assertRejected(args: readonly string[], why: RegExp, input?: string): Promise<void> {
  const { code, stderr } = await sluice.run(['produce', 'untouched', ...args], { input });
  assert.notEqual(code, 0, stderr);
  assert.match(stderr, why);
  assert.equal(await read('untouched'), '');
}

it('sends each row as a JSON object, and prints the names', async () => {
  const orders = file('orders.csv', 'order_id;note\r\n9007199254740993001;"a,\nb"\r\n00042;\r\n');
  const { stderr } = await sluice.run(['produce', 'orders', orders, '--format', 'csv', '--key-column', 'order_id']);
  assert.match(stderr, /^orders.csv: columns "order_id", "note"; each row is sent as a JSON object\n2 records/);
  assert.equal(
    await read('orders', '-f', '%k %v\\n'),
    '9007199254740993001 {"order_id":"9007199254740993001","note":"a,\\nb"}\n00042 {"order_id":"00042","note":""}\n',
  );
});

it('sends nothing from a CSV file with a bad row, or with options that do not apply', async () => {
  await assertRejected([file('bad.csv', 'a,b\n1,"x\ny"\n2\n'), '-f', 'csv'], /bad.csv:4: .*nothing was sent/);
  await assertRejected(['-f', 'csv'], /--rows records.*--rows objects/s, 'key,value\na,1\n');
  await assertRejected(['--key-column', 'a'], /need --format csv/, 'a\n');
  await assertRejected(['-f', 'csv', '-D', ';'], /use --separator/, 'a\n');
  await assertRejected(['-f', 'csv', '--separator', 'tab'], /--separator.*one character/, 'a\n');
  await assertRejected([file('book.xlsx', 'PK'), '-f', 'csv'], /Excel workbook.*Save the sheet as CSV/s);
});

it('asks for --separator if two separators fit', async () => {
  const args = [file('names.csv', 'Name, Vorname\tBetrag, EUR\nKlein, Anna\t5,00\n'), '-f', 'csv'];
  await assertRejected(args, /could be "," or "\\t".*--separator/s);
  await sluice.output(['produce', 'names', ...args, '--separator', '\\t']);
  assert.equal(await read('names'), '{"Name, Vorname":"Klein, Anna","Betrag, EUR":"5,00"}\n');
});

const SCHEMAS = {
  'order.avsc': JSON.stringify({
    type: 'record',
    name: 'Order',
    fields: [
      { name: 'id', type: 'long' },
      { name: 'zip', type: 'string' },
      { name: 'price', type: ['null', 'double'] },
      { name: 'paid', type: 'boolean' },
      { name: 'tags', type: { type: 'array', items: 'string' }, default: [] },
    ],
  }),
  'order.proto': `syntax = "proto3"; message Order {
    int64 id = 1; string zip = 2; optional double price = 3; bool paid = 4; repeated string tags = 5; }`,
  'order.json': JSON.stringify({
    type: 'object',
    $defs: { id: { type: 'integer' } },
    properties: {
      id: { $ref: '#/$defs/id' },
      zip: { type: 'string' },
      price: { anyOf: [{ type: 'null' }, { type: 'number' }] },
      paid: { type: 'boolean' },
      tags: { type: 'array' },
    },
  }),
};

for (const [name, text] of Object.entries(SCHEMAS)) {
  it(`converts cells to the types of ${name}, and names the line and column of a mismatch`, async () => {
    const schema = ['--schema-file', file(name, text)];
    const input = 'id,zip,price,paid,tags\n9007199254740993001,00042,19.5,TRUE,"[""a""]"\n007,1,,true,\n';
    await sluice.output(['produce', name, '-f', 'csv', ...schema], { input });
    const [first, second] = (await read(name, ...schema)).trimEnd().split('\n');
    assert.match(first!, /^\{"id":"?9007199254740993001"?,"zip":"00042","price":19.5,"paid":true,"tags":\["a"\]\}$/);
    assert.match(second!, /^\{"id":"?7"?,"zip":"1",("price":null,)?"paid":true/);
    for (const [row, why] of [
      ['1.23457E+11,1,1,true,', /typed.csv:4: column "id": expected integer/],
      ['1,1,"1,5",true,', /typed.csv:4: column "price": expected number, but found "1,5"/],
      ['1,1,1,true,"[],""id"":2"', /typed.csv:4: column "tags"/],
    ] as const) {
      await assertRejected([file('typed.csv', input + row), '-f', 'csv', ...schema], why);
    }
  });
}

const TIMED_SCHEMAS = {
  'event.avsc': JSON.stringify({
    type: 'record',
    name: 'Event',
    fields: [
      { name: 'at', type: ['null', { type: 'long', logicalType: 'timestamp-millis' }] },
      { name: 'paid', type: 'boolean' },
      { name: 'note', type: 'string' },
    ],
  }),
  'event.proto': `syntax = "proto3"; import "google/protobuf/timestamp.proto";
    message Event { google.protobuf.Timestamp at = 1; optional bool paid = 2; string note = 3; }`,
  'event.json': JSON.stringify({
    $defs: { time: { type: 'string', format: 'date-time' } },
    properties: { at: { $ref: '#/$defs/time' }, paid: { type: 'boolean' }, note: { type: 'string' } },
  }),
};

for (const [name, text] of Object.entries(TIMED_SCHEMAS)) {
  it(`reads PostgreSQL's booleans and times with ${name}, and rejects Unix seconds`, async () => {
    const schema = ['--schema-file', file(name, text)];
    const input =
      'at,paid,note\n2026-01-08 09:00:00+01,t,2026-01-08 09:00:00+01\n2026-01-08 09:00:00.5-05:30,f,1767866400\n';
    await sluice.output(['produce', name, '-f', 'csv', ...schema], { input });
    const records = (await read(name, ...schema))
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line));
    assert.deepEqual(
      records.map(({ at, paid, note }) => [new Date(at).toISOString(), paid, note]),
      [
        ['2026-01-08T08:00:00.000Z', true, '2026-01-08 09:00:00+01'],
        ['2026-01-08T14:30:00.500Z', false, '1767866400'],
      ],
    );
    const why = /seconds.csv:4: column "at": 1767866400 seems to be a Unix time in seconds.*2026-01-08T10:00:00/s;
    await assertRejected([file('seconds.csv', `${input}1767866400,t,\n`), '-f', 'csv', ...schema], why);
  });
}

it("rejects a spreadsheet's day number in a date field, and keeps other numbers", async () => {
  const fields = [
    { name: 'day', type: { type: 'int', logicalType: 'date' } },
    { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } },
  ];
  const schema = ['--schema-file', file('day.avsc', JSON.stringify({ type: 'record', name: 'Day', fields }))];
  for (const [row, why] of [
    ['36526,0', /line 2: column "day": 36526 .* day number for 2000-01-01/],
    ['73050,0', /day number for 2099-12-31/],
    ['20461,1000000000', /seconds/],
    ['20461,10000000000', /seconds/],
  ] as const) {
    await assertRejected(['-f', 'csv', ...schema], why, `day,at\n${row}\n`);
  }
  await sluice.output(['produce', 'days', '-f', 'csv', ...schema], {
    input: 'day,at\n36525,999999999\n73051,10000000001\n',
  });
  assert.equal(
    await read('days', ...schema),
    '{"day":"2070-01-01","at":"1970-01-12T13:46:39.999Z"}\n{"day":"2170-01-03","at":"1970-04-26T17:46:40.001Z"}\n',
  );
});

it('sends every row of a file without a header, once it has the names', async () => {
  const args = [file('sales.csv', '2026-01-08|lamp\n2026-01-09|desk\n'), '-f', 'csv'];
  await assertRejected(args, /sales.csv:1: .*begins with the date.*--columns/s);
  await sluice.output(['produce', 'sales', ...args, '--columns', 'day,item']);
  assert.equal(await read('sales'), '{"day":"2026-01-08","item":"lamp"}\n{"day":"2026-01-09","item":"desk"}\n');
});

it('names every line that exceeds max.message.bytes', async () => {
  await sluice.output(['topics', 'create', 'small', '--partitions', '2', '--config', 'max.message.bytes=1000']);
  const rows = Array.from({ length: 60 }, (_, at) => `${at},${at === 35 || at === 50 ? 'x'.repeat(2000) : 'a'}\n`);
  const path = file('notes.csv', `id,text\n${rows.join('')}`);
  for (const [options, why] of [
    [['-f', 'csv'], /notes.csv:37, notes.csv:52: .*58 records sent and 2 failed/],
    [['-f', 'csv', '--report'], /notes.csv:37, notes.csv:52: /],
    [['-f', 'value'], /notes.csv:37, notes.csv:52: .*59 records sent/],
    [['-f', 'csv', '--transactional-id', 'notes'], /notes.csv:(37|52).*aborted/],
  ] as const) {
    const { code, stderr } = await sluice.run(['produce', 'small', path, ...options]);
    assert.notEqual(code, 0);
    assert.match(stderr, why);
  }
});

it('converts the key column to the type of the key schema', async () => {
  for (const [type, hex] of [
    ['int', '54'],
    ['string', '06303432'],
  ]) {
    const schema = ['--key-schema-file', file('key.avsc', `"${type}"`)];
    await sluice.output(['produce', type!, '-f', 'csv', '--key-column', 'id', ...schema], { input: 'id\n042\n' });
    assert.equal(await read(type!, '-f', '%k{hex}'), hex);
  }
});

it('rejects a .csv file and a JSON document before it sends any file', async () => {
  const good = file('good.txt', 'a\n');
  await assertRejected([good, file('sheet.CSV', 'a,b\n')], /--format csv/);
  await assertRejected([good, file('order.txt', '{\n  "a": 1\n}\n')], /order.txt:1: .*--whole/s);
  for (const input of ['\r\n[\r\n  1\r\n]\r\n', '[{\n"a": 1}]', '{ "a": 1,\n  "b": 2 }', '[{"a":[1]},\n{}]'])
    await assertRejected([], /spans several lines.*--whole.*jq -c/s, input);
  await sluice.output(['produce', 'chosen', 'sheet.CSV', 'order.txt', '--format', 'value']);
  for (const options of [['--whole'], ['-K', ','], ['-D', '\\n']])
    await sluice.output(['produce', 'chosen', 'sheet.CSV', ...options]);
});

it('sends log files with stray braces', async () => {
  const logs = ['{"a":1}\n{\n', '[INFO] one,\n', '{}\n', '[]\n', '{"level":"info"} main() {\n', '{main} [\n', '}\n'];
  for (const input of logs) await sluice.output(['produce', 'logs'], { input });
  assert.equal(await read('logs'), logs.join(''));
});

it('rejects a timestamp in seconds, unless the record has an offset', async () => {
  const why = /1777636800 seems to be in seconds.*ISO 8601.*2026-05-01T12:00:00.*%T\{s\}/s;
  const records = ['-f', 'csv', '--rows', 'records'];
  await assertRejected(['-f', 'json'], why, '{"value":"a","timestamp":1777636800}');
  await assertRejected(['-f', 'json'], why, '{"value":"a","timestamp":"1777636800"}');
  await assertRejected(['-f', '%T %v'], why, '1777636800 a');
  await assertRejected(records, why, 'timestamp,value\n1777636800,a');
  for (const [args, input] of [
    [['-f', 'json'], '{"value":"a","timestamp":1777636800,"offset":0}'],
    [['-f', 'json'], '{"value":"a","timestamp":"1970-01-21T13:47:16.800Z"}'],
    [['-f', '%T{s} %v'], '1777636 a'],
    [records, 'offset,timestamp,value\n0,1777636800,a'],
  ] as const) {
    await sluice.output(['produce', 'old', ...args], { input });
  }
  assert.equal(await read('old', '-f', '%T '), '1777636800 1777636800 1777636000 1777636800 ');
});

it('warns once about an export whose timestamps are in seconds', async () => {
  const line = '{"topic":"t","partition":0,"offset":0,"tstype":"create","ts":1777636800,"key":null,"payload":"a"}\n';
  const { stderr } = await sluice.run(['produce', 'exported', '-f', 'json'], { input: line + line });
  assert.match(stderr, /^warning: timestamp 1777636800 is sent as a time in 1970.*\n2 records/);
});

it('rejects deeply nested JSON before parsing it', async () => {
  const deep = `${'['.repeat(50_000)}${']'.repeat(50_000)}`;
  const why = /line \d: the JSON is nested more than 1,000 levels/;
  await assertRejected(['-f', 'json'], why, `{"value":${deep}}`);
  await assertRejected(['-f', '%v{json}'], why, deep);
  await assertRejected(['-f', 'csv', '--rows', 'records'], why, `value,headers\na,${deep}`);
  await sluice.output(['produce', 'deep', '-f', 'json'], { input: `{"value":"\\"${deep}"}` });
});

it('says which imported rows a filter cannot evaluate, and how to name a column', async () => {
  const input = 'Kunden-Nr.;betrag\n004242;1500,50\n7;2000\n8;9,90\n';
  await sluice.output(['produce', 'invoices', '-f', 'csv', '-p', '0'], { input });
  await sluice.output(['produce', 'invoices'], { input: '{}\n' });
  const search = (line: string) => sluice.run(['consume', 'invoices', '--offset', ':end', '--search', line]);
  const { stdout, stderr } = await search('betrag > 1000');
  assert.equal(stdout, '{"Kunden-Nr.":"7","betrag":"2000"}\n');
  assert.match(
    stderr,
    /could not be evaluated on 2 records.*invoices-0 at offset 0: cannot compare the text "1500,50"/,
  );
  assert.match((await search('Kunden-Nr. == "004242"')).stderr, /--search 'value\["Kunden-Nr."\] == "004242"'/);
});
