import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { override } from '../../../replication/follower/replica-host.test-support.ts';
import { BatchPreparer } from '../../../storage/record-work/batch-preparer.ts';
import { ProduceBroker, records } from './produce.test-support.ts';

const LARGE_BYTES = 16 * 1024;
const transactional = () => records({ producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true });
const rejected = (name) => ({ ok: false, errorCode: ErrorCode[name], message: name });

function saturate({ log }) {
  const capacity = Promise.withResolvers<void>();
  override(log.backpressure, { hasCapacity: false, untilCapacity: () => capacity.promise });
  return capacity;
}

test('the fast path does not overtake a request that waits for its disk', async () => {
  const broker = new ProduceBroker();
  const capacity = saturate(broker.partitions[0]);
  assert.deepEqual(await broker.resultsOf({ 0: records() }), [0], 'a small request does not wait');
  assert.equal((await broker.send({ 1: records({}, LARGE_BYTES), 9: null })).path, 'fast');
  const [large, small] = [await broker.send({ 0: records({}, LARGE_BYTES) }), await broker.send({ 0: records() })];
  assert.deepEqual([large.results, small.results, broker.counts.pauses], [undefined, undefined, 1]);
  assert.ok(large.context.needsRequestUntil instanceof Promise);
  capacity.resolve();
  await broker.settle();
  assert.deepEqual([large.results, small.results, broker.counts.pauses], [[1], [2], 0]);
  assert.equal((await broker.send({ 0: records() })).path, 'fast');
});

test('after a wait, a deleted partition is gone, and a new one stays unknown', async () => {
  const broker = new ProduceBroker();
  const checked = Promise.withResolvers<void>();
  broker.services.topicSchemas = { demandOf: () => ({}), check: () => checked.promise };
  const sent = await broker.send({ 0: records(), 4: records() });
  broker.partitions.push(...broker.partitions.splice(0, 1, undefined));
  checked.resolve([]);
  await broker.settle();
  assert.deepEqual(sent.results, new Array(2).fill('UNKNOWN_TOPIC_OR_PARTITION'));
});

test('a request waits only for its own unopened logs', async () => {
  const broker = new ProduceBroker();
  const opened = Promise.withResolvers<void>();
  const needsOpening = (_topic, partition) => partition > 0;
  const untilOpen = ([{ partition }]) => (partition === 4 ? opened.promise : undefined);
  Object.assign(broker.services.replicas, { hasUnopened: true, needsOpening, untilOpen });
  assert.equal((await broker.send({ 0: records() })).path, 'fast');
  assert.deepEqual(await broker.resultsOf({ 1: records() }), [0]);
  const sent = await broker.send({ 4: records() });
  broker.partitions.push(broker.partition({ leader: 1, inSyncReplicas: [1] }));
  opened.resolve();
  await broker.settle();
  assert.deepEqual(sent.results, [0]);
});

test('schema validation rejects only the invalid partition', async () => {
  for (const deliver of [(result) => result, (result) => Promise.resolve(result)]) {
    const broker = new ProduceBroker();
    const check = (checks) => {
      assert.deepEqual(
        checks.map(({ target }) => target.partition),
        [0, 1],
      );
      return deliver([undefined, rejected('POLICY_VIOLATION')]);
    };
    broker.services.topicSchemas = { demandOf: () => ({}), check };
    const results = await broker.resultsOf({ 0: records(), 1: records(), 2: null, 9: records() });
    assert.deepEqual(results, [0, 'POLICY_VIOLATION', 'INVALID_RECORD', 'UNKNOWN_TOPIC_OR_PARTITION']);
  }
});

test('a transactional batch is appended only as its verification allows', async () => {
  for (const [step, version, protocol] of [
    ['verifyOpen', 10, { addsPartitions: false, knowsAbortable: false }],
    ['verify', 11, { addsPartitions: false, knowsAbortable: true }],
    ['verify', 12, { addsPartitions: true, knowsAbortable: true }],
  ]) {
    const broker = new ProduceBroker();
    const send = (verdictOf) => {
      const decide = (...args) => {
        assert.deepEqual([args.at(-2).length, args.at(-1)], [1, protocol]);
        return args.at(-2).map(verdictOf);
      };
      broker.services.transactionVerifier = { verifyOpen: () => undefined, [step]: decide };
      return broker.resultsOf(
        { 0: transactional(), 1: records(), 2: null, 9: transactional() },
        { version, transactionalId: 'x' },
      );
    };
    broker.services.stateLimits.producers.tryTake = () => false;
    assert.equal((await send(() => rejected('PRODUCER_FENCED')))[0], 'PRODUCER_FENCED');
    assert.equal((await send(() => ({ guard: undefined })))[0], 'INVALID_TXN_STATE');
    assert.equal((await send((check) => check.target.beginVerification(check)))[0], 0);
    assert.equal((await send(() => undefined))[0], 0);
  }
});

test('expensive record work runs before the append, which uses its result', async (context) => {
  const broker = new ProduceBroker();
  const { log } = broker.partitions[0];
  log.setConfig({ ...log.config, compression: { codec: 1 } });
  context.mock.method(BatchPreparer.prototype, 'prepare', async (batches, { onLaterWork, produceVersion }) => {
    assert.deepEqual([batches.length, produceVersion], [2, 12]);
    onLaterWork(1);
    return new Map([[batches[0].records, { config: log.config, valid: rejected('MESSAGE_TOO_LARGE') }]]);
  });
  assert.equal((await broker.send({ 0: records() })).path, 'fast');
  assert.deepEqual(await broker.resultsOf({ 0: records({}, 100_000), 1: records() }), ['MESSAGE_TOO_LARGE', 0]);
  assert.equal(broker.counts.laterWork, 1);
});

test('the fast path leaves an unauthorized request to the general path', async () => {
  assert.equal((await new ProduceBroker().send({ 0: records() }, { isAuthorized: false })).path, 'general');
});

test('a released request no longer refers to its records', () => {
  const data = { records: records() };
  new ProduceBroker().handler.traits.releaseRequest({ topicData: [{ partitionData: [data] }] });
  assert.equal(data.records, null);
});
