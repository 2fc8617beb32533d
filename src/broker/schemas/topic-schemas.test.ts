import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, systemClock } from '../../base/clock.ts';
import { silentLogger } from '../../base/logger.ts';
import { loadBrokerConfig } from '../../config/load-broker-config.ts';
import { MemoryStore } from '../../coordinator/schemas/memory-store.test-support.ts';
import { emptyImage } from '../../metadata/image.ts';
import { ErrorCode } from '../../protocol/error-codes.ts';
import { buildBatch } from '../../records/builder.ts';
import { writeSchemaId } from '../../schemas/framing.ts';
import { CATCH_UP_INTERVAL_MS, type DemandedWrite, TopicSchemas } from './topic-schemas.ts';

function setUp(catchUp: () => Promise<void>, clock: Clock = systemClock) {
  const memory = new MemoryStore(() => assert.fail('nothing is written'));
  const register = (id: number): void => {
    const version = {
      subject: 't-value',
      version: id,
      id,
      schemaType: 'AVRO',
      schema: '"null"',
      references: [],
      deleted: false,
    };
    memory.change({ type: 'putVersion', version });
  };
  register(1);
  const schemas = new TopicSchemas({
    clock,
    logger: silentLogger,
    config: () => loadBrokerConfig({}),
    image: () => emptyImage(''),
    store: () => ({ state: memory.state, catchUp }),
  });
  const retried: Buffer[] = [];
  const write = (id: number, count = 1): DemandedWrite => ({
    target: { expectRetry: (records) => retried.push(records) },
    demand: { topic: 't', fields: [{ field: 'value', strategy: 'topic', checksPayload: true }], maxMessageBytes: 1e6 },
    records: buildBatch({ records: Array(count).fill({ key: null, value: writeSchemaId({ id }), timestamp: 0 }) }),
  });
  const check = async (...writes: DemandedWrite[]) => (await schemas.check(writes)).map((each) => each?.errorCode);
  return { schemas, register, retried, write, check };
}

/** Real timers, and a time that `read` gives. */
function clockWith(read: () => number): Clock {
  const { wallMs, after, every, afterTurn } = systemClock;
  return { wallMs, after, every, afterTurn, monotonicMs: read };
}

test('an unknown id is looked up, and a known one is decided at once', async () => {
  const { schemas, register, write, check } = setUp(
    async () => register(2),
    clockWith(() => 0),
  );
  assert.deepEqual(await check(write(1), write(2), write(3)), [undefined, undefined, ErrorCode.INVALID_RECORD]);
  assert.deepEqual(schemas.check([write(1), write(2)]), [undefined, undefined]);
});

test('made-up ids cause a limited number of look-ups', async () => {
  const times: number[] = [];
  const { write, check } = setUp(async () => void times.push(systemClock.monotonicMs()));
  await Promise.all(Array.from({ length: 200 }, (_, index) => check(write(100 + index), write(1000 + index))));
  for (let id = 10; id < 14; id++) await check(write(id));
  assert.ok(times.length <= 2 + (times.at(-1)! - times[0]!) / (CATCH_UP_INTERVAL_MS - 2), times.join());
});

test('while the schemas cannot be read, known ones pass and producers retry the others in order', async () => {
  const { retried, write, check } = setUp(() => Promise.reject(new Error('no leader')));
  const unknown = write(2);
  assert.deepEqual(await check(unknown, write(1)), [ErrorCode.REQUEST_TIMED_OUT, undefined]);
  assert.deepEqual(retried, [unknown.records]);
});

test('a long check lets other work run', async () => {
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
