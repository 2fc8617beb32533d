import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, systemClock } from '../../../common/base/clock.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codec-numbers.ts';
import { recompress } from '../../../common/records/recompress.ts';
import { checkPayloads } from '../../../common/schemas/check-payloads.ts';
import { writeSchemaId } from '../../../common/schemas/framing.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { emptyImage } from '../../metadata/image.ts';
import { MemoryStore } from '../store/memory-store.test-support.ts';
import type { CheckInWorker } from './schema-codecs.ts';
import { CATCH_UP_INTERVAL_MS, type DemandedWrite, TopicSchemas } from './topic-schemas.ts';

function setUp(
  catchUp: () => Promise<void>,
  clock: Clock = systemClock,
  checkInWorker: CheckInWorker = () => assert.fail('no worker is needed'),
) {
  const memory = new MemoryStore(() => assert.fail('nothing is written'));
  const register = (id: number, schema = '"null"', schemaType = 'AVRO', subject = 't-value'): void => {
    const version = {
      subject,
      version: id,
      id,
      schemaType,
      schema,
      references: [],
      deleted: false,
    };
    memory.change({ type: 'putVersion', version });
  };
  register(1);
  const schemas = new TopicSchemas({
    clock,
    config: () => loadBrokerConfig({}),
    image: () => emptyImage(''),
    store: () => ({ state: memory.state, catchUp }),
    checkInWorker,
  });
  const retried: Buffer[] = [];
  const write = (id: number, count = 1): DemandedWrite => ({
    target: { log: { producers: { expectRetry: (records: Buffer) => retried.push(records) } } } as never,
    demand: { topic: 't', fields: [{ field: 'value', strategy: 'topic', checksPayload: true }], maxMessageBytes: 1e6 },
    records: buildBatch({ records: Array(count).fill({ key: null, value: writeSchemaId({ id }), timestamp: 0 }) }),
  });
  const check = async (...writes: DemandedWrite[]) => (await schemas.check(writes)).map((each) => each?.errorCode);
  return { schemas, register, retried, write, check };
}

/** A clock with real timers, whose time comes from `read`. */
function clockWith(read: () => number): Clock {
  const { wallMs, after, every, afterTurn } = systemClock;
  return { wallMs, after, every, afterTurn, monotonicMs: read };
}

test('an unknown schema ID is looked up, and a known one is validated synchronously', async () => {
  const { schemas, register, write, check } = setUp(
    async () => register(2),
    clockWith(() => 0),
  );
  assert.deepEqual(await check(write(1), write(2), write(3)), [undefined, undefined, ErrorCode.INVALID_RECORD]);
  assert.deepEqual(schemas.check([write(1), write(2)]), [undefined, undefined]);
});

test('bogus schema IDs cause a bounded number of lookups', async () => {
  const times: number[] = [];
  const { write, check } = setUp(async () => void times.push(systemClock.monotonicMs()));
  await Promise.all(Array.from({ length: 200 }, (_, index) => check(write(100 + index), write(1000 + index))));
  for (let id = 10; id < 14; id++) await check(write(id));
  assert.ok(times.length <= 2 + (times.at(-1)! - times[0]!) / (CATCH_UP_INTERVAL_MS - 2), times.join());
});

test('while _schemas is unreadable, records with known schemas pass and producers retry the others in order', async () => {
  const { retried, write, check } = setUp(() => Promise.reject(new Error('no leader')));
  const unknown = write(2);
  assert.deepEqual(await check(unknown, write(1)), [ErrorCode.REQUEST_TIMED_OUT, undefined]);
  assert.deepEqual(retried, [unknown.records]);
});

test('a long-running validation yields to the event loop', async () => {
  let nowMs = 0;
  let turns = 0;
  const clock = clockWith(() => nowMs++);
  const afterTurn = (callback: () => void): void => {
    turns++;
    clock.afterTurn(callback);
  };
  const { write, check } = setUp(() => assert.fail('the id is known'), { ...clock, afterTurn });
  await check(write(1));
  assert.deepEqual(await check(write(1, 600)), [undefined]);
  assert.ok(turns >= 100, `${turns} turns`);
});

function withPayloads(write: DemandedWrite, ...payloads: [id: number, text: string][]): DemandedWrite {
  const values = payloads.map(([id, text]) => Buffer.concat([writeSchemaId({ id }), Buffer.from(text)]));
  return { ...write, records: buildBatch({ records: values.map((value) => ({ key: null, value, timestamp: 0 })) }) };
}

test('a worker checks patterns and large payloads, and the errors keep the order of the records', async () => {
  const jobs: number[] = [];
  const { schemas, register, write } = setUp(
    async () => undefined,
    systemClock,
    async (job) => {
      jobs.push(job.lengths.length);
      return checkPayloads(job);
    },
  );
  register(2, '{"pattern":"^a"}', 'JSON');
  register(3, '{"type":"string"}', 'JSON');
  const large = JSON.stringify(Array(5000).fill(1));
  const [rejection] = await schemas.check([
    withPayloads(write(1), [2, '"a"'], [3, large], [2, '"b"'], [3, '1'], [3, '""']),
  ]);
  assert.deepEqual(
    rejection?.recordErrors?.map(({ index }) => index),
    [1, 2, 3],
  );
  assert.deepEqual(jobs, [2, 1]);
});

test('a worker determines the record name of a large schema only once', async () => {
  let jobs = 0;
  const { register, write, check } = setUp(
    async () => undefined,
    systemClock,
    async (job) => {
      jobs++;
      return checkPayloads(job);
    },
  );
  const schema = JSON.stringify({ type: 'record', name: 'Big', doc: 'x'.repeat(200_000), fields: [] });
  register(2, schema, 'AVRO', 'Big');
  register(3, schema, 'AVRO', 'Other');
  const demand = {
    ...write(1).demand,
    fields: [{ field: 'value', strategy: 'record', checksPayload: false }],
  } as const;
  const verdicts = await check({ ...write(2, 3), demand }, { ...write(3), demand }, { ...write(2), demand });
  assert.deepEqual(verdicts, [undefined, ErrorCode.INVALID_RECORD, undefined]);
  assert.equal(jobs, 2);
});

test('a busy worker does not delay other batches, and producers retry if it fails', async () => {
  let fail = (): void => undefined;
  const failed = new Promise<undefined>((resolve) => (fail = () => resolve(undefined)));
  const { register, retried, write, check } = setUp(
    async () => undefined,
    systemClock,
    () => failed,
  );
  register(2, '{"pattern":"^a"}', 'JSON');
  const slow = withPayloads(write(1), [2, '"a"']);
  const waiting = check(slow);
  assert.deepEqual(await check(write(1), write(9)), [undefined, ErrorCode.INVALID_RECORD]);
  fail();
  assert.deepEqual(await waiting, [ErrorCode.REQUEST_TIMED_OUT]);
  assert.deepEqual(retried, [slow.records]);
});

test('a batch that is decompressed in a thread is checked to its last record, and rejected if it is too large', async () => {
  const { schemas, register, write } = setUp(async () => undefined);
  register(2, '{"type":"string"}', 'JSON');
  const rejectionOf = async (...payloads: [number, string][]) => {
    const plain = withPayloads(write(1), ...payloads);
    return (await schemas.check([{ ...plain, records: recompress(plain.records, 0, CODECS.zstd) }]))[0];
  };
  const texts = Array<[number, string]>(600).fill([2, JSON.stringify('x'.repeat(1000))]);
  assert.equal(await rejectionOf(...texts), undefined);
  assert.equal((await rejectionOf(...texts, [2, '1']))?.recordErrors?.[0]?.index, 600);
  assert.match((await rejectionOf([2, ' '.repeat(17 * 2 ** 20)]))!.message, /exceeds 16777216 bytes/);
});
