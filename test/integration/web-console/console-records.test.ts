/** The records of the console: pages, searches, live view, sending, import and export. */

import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { after, before, describe, it } from 'node:test';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { PartitionReader } from '../../../src/client/consumer/fetching/reader.ts';
import { ProducerCore } from '../../../src/client/producer/producer-core.ts';
import { Admin } from '../../../src/client/public/admin/admin.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { fc } from '../../../src/common/base/random-tests.test-support.ts';
import type { Download } from '../../../src/server/http/responses.ts';
import { type EmbeddedBroker, startBroker } from '../../../src/testing/embedded.ts';
import type { BrowsedRecord, ImportPreview, RecordsEvent } from '../../../src/tools/console/api/api-types.ts';
import { recordRoutes } from '../../../src/tools/console/api/records/routes.ts';
import { SchemaProcesses } from '../../../src/tools/console/api/schemas/schema-processes.ts';
import { UserSchemas } from '../../../src/tools/console/api/schemas/user-schemas.ts';
import { SnapshotReader } from '../../../src/tools/console/api/snapshot/snapshot-reader.ts';
import { Snapshots } from '../../../src/tools/console/api/snapshot/snapshots.ts';

const PARTITIONS = 3;
const RECORDS = 200;

describe("the console's records API", () => {
  let broker: EmbeddedBroker;
  let cluster: Cluster;
  const processes = new SchemaProcesses(systemClock);

  before(async () => {
    const topics = { orders: PARTITIONS, live: 1, sent: 2, files: 1, copy: 1 };
    broker = await startBroker({ topics });
    cluster = new Cluster({ bootstrapServers: broker.bootstrapServers });
    await using producer = new ProducerCore(cluster, { batchBytes: 500, compression: 'gzip' });
    for (let number = 0; number < RECORDS; number++) {
      const headers = [{ key: 'trace', value: `t${number % 7}` }];
      const value = `{"number":${number}}`;
      producer.write({ topic: 'orders', key: `k${number}`, value, headers, timestamp: 1000 + number });
    }
    await producer.flush();
  });
  after(async () => {
    await processes.close();
    await cluster.close();
    await broker.close();
  });

  const call = (
    method: string,
    path: string,
    topic: string,
    rest: { query?: object; body?: unknown; file?: Buffer } = {},
  ) => {
    const route = recordRoutes.find((each) => each.method === method && each.path.endsWith(path))!;
    const abort = new AbortController();
    const admin = new Admin(cluster);
    const response = route.handle({
      params: { name: topic },
      query: new URLSearchParams({ ...rest.query }),
      body: rest.body,
      // Small chunks, so that lines and characters are split.
      stream: Readable.from(rest.file === undefined ? [] : chunksOf(rest.file, 7)),
      cluster,
      admin,
      signal: abort.signal,
      clock: systemClock,
      logger: silentLogger,
      schemas: new UserSchemas(
        { cluster, target: { options: { bootstrapServers: broker.bootstrapServers } }, guard: undefined },
        { sources: {}, processes, hasLoggedIn: false },
      ),
      snapshots: new Snapshots(new SnapshotReader(cluster, admin), systemClock),
    });
    return { response, abort };
  };
  const browse = async (query: object, topic = 'orders') => {
    const download = (await call('GET', '/records', topic, { query }).response) as Download;
    const events = (await textOf(download)).trimEnd().split('\n');
    const parsed = events.map((line) => JSON.parse(line) as RecordsEvent);
    const records = parsed.flatMap((event) => (event.type === 'record' ? [event.record] : []));
    const end = parsed.at(-1)!;
    assert.ok(end.type === 'end');
    return { records, next: end.next, events: parsed };
  };
  const importFile = (file: Buffer, format: string, topic: string) =>
    call('POST', '/import', topic, { file, query: { format, rows: 'records' } }).response;
  const exported = async (topic: string, query: object): Promise<string> =>
    textOf((await call('GET', '/export', topic, { query }).response) as Download);
  const stored = async (topic: string, skipped = 0) => {
    const records = [];
    const reader = await PartitionReader.open(cluster, { partitions: [topic], until: 'end' });
    for await (const { offset, key, value, headers, timestamp } of reader) {
      if (offset >= skipped) records.push({ key, value, headers, timestamp });
    }
    return records;
  };

  it('filters many small batches in few worker jobs, and pages through their matches', async (context) => {
    await new Admin(cluster).createTopic({ name: 'trickle', partitions: 2 });
    await using producer = new ProducerCore(cluster, { batchBytes: 1 });
    for (let number = 0; number < 600; number++)
      producer.write({ topic: 'trickle', partition: number % 2, value: `{"number":${number},"rest":${number % 25}}` });
    await producer.flush();
    const jobs = context.mock.method(UserSchemas.prototype, 'run');
    for (const from of ['oldest', 'newest']) {
      const numbers: number[] = [];
      for (let next: string | null = from; next !== null;) {
        const page = await browse({ from: next, limit: '13', filter: 'value.rest == 0' }, 'trickle');
        assert.ok(page.records.length <= 13);
        numbers.push(...page.records.map(numberOf));
        next = page.next;
      }
      assert.deepEqual(
        numbers.sort((left, right) => left - right),
        Array.from({ length: 24 }, (_, index) => 25 * index),
      );
    }
    assert.ok(jobs.mock.callCount() < 200, `${jobs.mock.callCount()} jobs for 1200 batches`);
  });

  for (const from of ['oldest', 'newest']) {
    it(`returns all records in pages from the ${from}, in the order of their timestamps`, async () => {
      const numbers: number[] = [];
      for (let next: string | null = from; next !== null;) {
        const page: Awaited<ReturnType<typeof browse>> = await browse({ from: next, limit: '37' });
        numbers.push(...page.records.map(numberOf));
        next = page.next;
      }
      const expected = Array.from({ length: RECORDS }, (_, number) => number);
      assert.deepEqual(numbers, from === 'oldest' ? expected : expected.reverse());
    });

    it(`searches from the ${from} by key, value and header, and reports the progress`, async () => {
      const query = { from, key: 'k1', value: ':1', header: 'trace=t3' };
      const { records, next, events } = await browse(query);
      const expected = Array.from({ length: RECORDS }, (_, number) => number).filter(
        (number) => String(number).startsWith('1') && number % 7 === 3,
      );
      assert.deepEqual(
        records.map(numberOf).sort((left, right) => left - right),
        expected,
      );
      assert.equal(next, null);
      const progress = events.findLast((event) => event.type === 'progress');
      assert.ok(progress?.type === 'progress' && progress.scannedBytes > 0);
      assert.deepEqual([progress.scannedRecords, progress.totalRecords], [RECORDS, RECORDS]);
      const pages: number[] = [];
      for (let at: string | null = from; at !== null;) {
        const page: Awaited<ReturnType<typeof browse>> = await browse({ ...query, from: at, limit: '3' });
        pages.push(...page.records.map(numberOf));
        at = page.next;
      }
      assert.deepEqual(
        pages.sort((left, right) => left - right),
        expected,
      );
    });
  }

  it('starts at a timestamp or an offset, in the requested partitions', async () => {
    const { records } = await browse({ from: 'time:1100', limit: '1000' });
    assert.deepEqual(
      records.map(numberOf),
      Array.from({ length: 100 }, (_, index) => 100 + index),
    );
    const one = await browse({ from: 'offset:5', partition: '1', limit: '1' });
    assert.deepEqual(
      [one.records[0]!.partition, one.records[0]!.offset, one.records[0]!.value!.kind],
      [1, '5', 'json'],
    );
    await assert.rejects(browse({ partition: '3' }), { code: 'INVALID_ARGUMENT' });
    await assert.rejects(browse({ from: 'yesterday' }), { code: 'INVALID_ARGUMENT' });
    await assert.rejects(browse({}, 'missing'), { code: 'UNKNOWN_TOPIC_OR_PARTITION' });
  });

  it('returns new records in a live view until the request is closed', async () => {
    await importFile(Buffer.from('old'), 'lines', 'live');
    const { response, abort } = call('GET', '/records', 'live', { query: { live: '1' } });
    const seen: string[] = [];
    for await (const chunk of ((await response) as Download).chunks) {
      for (const line of String(chunk).trimEnd().split('\n')) {
        const event = JSON.parse(line) as RecordsEvent;
        if (event.type !== 'record') continue;
        seen.push(event.record.value!.text);
        if (seen.length === 1) await importFile(Buffer.from('new'), 'lines', 'live');
        else abort.abort();
      }
    }
    assert.deepEqual(seen, ['old', 'new']);
  });

  it('produces records and returns their partitions and offsets', async () => {
    const headers = [{ key: 'h', value: { base64: '/w==' } }];
    const body = {
      records: [
        { partition: 1, key: 'k', value: 'é', headers },
        { partition: 0, key: null, value: null },
      ],
    };
    const sent = await call('POST', '/records', 'sent', { body }).response;
    assert.deepEqual(sent, [
      { partition: 1, offset: '0' },
      { partition: 0, offset: '0' },
    ]);
    const [record] = (await browse({ partition: '1' }, 'sent')).records;
    assert.deepEqual([record!.key!.text, record!.value!.text, record!.headers[0]!.value!.kind], ['k', 'é', 'binary']);
    for (const wrong of [{}, { records: [] }, { records: [{ key: 'k' }] }, { records: [{ value: 5 }] }]) {
      await assert.rejects(call('POST', '/records', 'sent', { body: wrong }).response, { code: 'INVALID_ARGUMENT' });
    }
  });

  it('imports the same records regardless of line endings, byte order mark and Unicode encoding', async () => {
    const files = {
      lines: 'grün\nzwei',
      jsonl: '{"key":"k","value":"grün"}\n{"value":{"a":1.0}}',
      csv: 'key,value\nk,grün\n,"a ""b"""',
    };
    for (const [format, text] of Object.entries(files)) {
      let offset = (await stored('files')).length;
      let expected: unknown;
      const crlf = text.replaceAll('\n', '\r\n');
      const forms = [text, `${text}\n`, crlf, `\ufeff${crlf}\r\n`].map((each) => Buffer.from(each));
      const utf16 = (form: string) => [Buffer.from(form, 'utf16le'), Buffer.from(form, 'utf16le').swap16()];
      forms.push(...utf16(`\ufeff${crlf}\r\n`));
      for (const unmarked of [...utf16(text), ...utf16(`\n${text}`)])
        await assert.rejects(importFile(unmarked, format, 'files'), { message: /UTF-16 without a byte-order mark/ });
      for (const file of forms) {
        assert.deepEqual(await importFile(file, format, 'files'), { records: 2, bytes: file.length });
        const records = (await stored('files', offset)).map(({ key, value }) => [key?.toString(), value?.toString()]);
        expected ??= records;
        assert.deepEqual(records, expected);
        offset += 2;
      }
      await assert.rejects(importFile(Buffer.from(`${text}\ngrün`, 'latin1'), format, 'files'), {
        code: 'BAD_ENCODING',
        message: /line \d: .* UTF-8: .*gr.n/,
      });
    }
  });

  it('previews the beginning of a file, wherever it is cut off, without writing anything', async () => {
    const preview = async (file: Buffer, query: object) =>
      (await call('POST', '/import/preview', 'files', { file, query }).response) as ImportPreview;
    const before = await stored('files');
    const values = ['{"id":"1","note":"grün"}', '{"id":"2","note":"a\\nb"}'];
    for (const encoding of ['utf8', 'utf16le'] as const) {
      const file = Buffer.from('\ufeffid;note\n1;grün\n2;"a\nb"\n', encoding);
      for (let length = 0; length <= file.length; length++) {
        const { records, error } = await preview(file.subarray(0, length), { format: 'csv', partial: '1' });
        const shown = records.map(({ value }) => value?.text);
        assert.deepEqual([shown, error], [length === file.length ? values : values.slice(0, shown.length), undefined]);
      }
    }
    const line = '{"key":"k","value":null,"partition":2,"timestamp":5,"headers":{"a":"b"}}\n';
    const file = Buffer.from(`${line.repeat(30)}{oops\n${line}`);
    const { records, error } = await preview(file, { format: 'jsonl', partitions: 'keep' });
    const { key, value, headers, partition, timestamp } = records[0]!;
    assert.deepEqual([key?.text, value, headers[0]?.value?.text, partition, timestamp], ['k', null, 'b', 2, '5']);
    assert.equal(records.length, 10);
    assert.match(error!.message, /^line 31: a line is not JSON/);
    assert.deepEqual(await stored('files'), before);
  });

  it('reports the line of an invalid record and what was already sent', async () => {
    const file = Buffer.from('{"value":"a"}\n\n{"value":"b"}\n{"valu":"c"}\n');
    await assert.rejects(importFile(file, 'jsonl', 'files'), {
      code: 'BAD_INPUT',
      message: /^line 4: .*\(2 records were sent\)$/,
      remedy: /starting at line 4/,
    });
    await assert.rejects(importFile(Buffer.from('value\n"a\nb'), 'csv', 'files'), {
      message: /closing quote|does not end/,
    });
    await assert.rejects(importFile(Buffer.from('a\rb\nc'), 'lines', 'files'), { message: /end with CR/ });
    const fromExcel = Buffer.from('sep=;\r\nkey;value;\r\nk;a,b;\r\n;;\r\n');
    const offset = (await stored('files')).length;
    assert.deepEqual(await importFile(fromExcel, 'csv', 'files'), { records: 1, bytes: fromExcel.length });
    assert.equal(String((await stored('files', offset))[0]!.value), 'a,b');
    await assert.rejects(importFile(Buffer.from('key,price\nk,1'), 'csv', 'files'), { message: /"price" is unknown/ });
  });

  it('exports files that can be reimported without changing the records', async () => {
    const data = fc.option(
      fc.oneof(
        fc.string({ unit: 'binary' }).map((text) => Buffer.from(text)),
        fc.uint8Array({ maxLength: 5 }).map((bytes) => Buffer.from(bytes)),
        fc
          .constantFrom('', '=1+1', "'a", 'null', 'base64:AA==', '-5', '"a",\r\n;b', ' a ', '\r')
          .map((text) => Buffer.from(text)),
      ),
    );
    const headers = fc.array(fc.record({ key: fc.string(), value: data }), { maxLength: 2 });
    const record = fc.record({ key: data, value: data, headers, timestamp: fc.integer({ min: 0, max: 1.7e12 }) });
    const records = await fc.sample(record, { numRuns: 200, seed: 7 });
    await using producer = new ProducerCore(cluster);
    for (const each of records) producer.write({ ...each, topic: 'copy' });
    await producer.flush();
    for (const format of ['jsonl', 'csv']) {
      const written = await exported('copy', { format, from: 'oldest', limit: String(records.length) });
      const offset = (await stored('copy')).length;
      await importFile(Buffer.from(written), format, 'copy');
      const copied = await stored('copy', offset);
      assert.deepEqual(copied, (await stored('copy')).slice(0, records.length));
      assert.equal(copied.length, records.length);
    }
  });

  it('exports CSV with cells that a spreadsheet does not evaluate as formulas', async () => {
    const topic = 'sent';
    const cells = ['=1+1', '+1', '-1', '@a', '\t=1'];
    await call('POST', '/records', topic, {
      body: { records: cells.map((value) => ({ partition: 0, key: value, value })) },
    }).response;
    const written = await exported(topic, { format: 'csv', partition: '0', from: 'offset:1' });
    assert.ok(written.startsWith('\ufeffpartition,offset,timestamp,key,value,headers\r\n'));
    for (const cell of cells) assert.ok(written.includes(`,'${cell}`) || written.includes(`,"'${cell}"`), cell);
    const filtered = await exported(topic, { format: 'jsonl', value: '@a' });
    assert.equal(filtered.trimEnd().split('\n').length, 1);
  });
});

function numberOf({ value }: BrowsedRecord): number {
  return (JSON.parse(value!.text) as { number: number }).number;
}

function* chunksOf(file: Buffer, size: number): Generator<Buffer> {
  for (let at = 0; at < file.length; at += size) yield file.subarray(at, at + size);
}

async function textOf({ chunks }: Download): Promise<string> {
  const parts: string[] = [];
  for await (const chunk of chunks) parts.push(String(chunk));
  return parts.join('');
}
