import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../common/protocol/error-codes.ts';
import { override } from '../../../replication/follower/replica-host.test-support.ts';
import { CLIENT_SOFTWARE } from '../../client-metrics/client-metrics.ts';
import { ProduceBroker, records } from './produce.test-support.ts';

const sequenced = (baseSequence, fields) => records({ producerId: 7, producerEpoch: 0, baseSequence, ...fields });
const configure = ({ log }, config) => log.setConfig({ ...log.config, ...config });

test('invalid requests append nothing', async () => {
  const broker = new ProduceBroker();
  for (const acks of [-2, 2])
    assert.deepEqual(await broker.resultsOf({ 0: records() }, { acks }), ['INVALID_REQUIRED_ACKS']);
  assert.deepEqual(await broker.resultsOf({ 0: null }), ['INVALID_RECORD']);
  const unknownId = { version: 13, topicId: '75rX1EzDRSu9_lw7dS6ASg' };
  assert.deepEqual(await broker.resultsOf({ 0: records() }, unknownId), ['UNKNOWN_TOPIC_ID']);
  assert.deepEqual(
    await broker.resultsOf({ 0: records(), 1: sequenced(0, { transactional: true }) }),
    new Array(2).fill('TRANSACTIONAL_ID_AUTHORIZATION_FAILED'),
  );
  assert.deepEqual(await broker.resultsOf({}), []);
  assert.deepEqual(await broker.resultsOf({ 0: records(), 9: records() }, { version: 13 }), [
    0,
    'INCONSISTENT_TOPIC_ID',
  ]);
});

test("only Kafka's admin client writes to an internal topic, and remote log metadata must be valid", async () => {
  const broker = new ProduceBroker();
  configure(broker.partitions[0], { policy: { isInternal: true } });
  override(broker.partitions[1], { topic: '__remote_log_metadata' });
  assert.deepEqual(await broker.resultsOf({ 0: records(), 1: records() }), [
    'INVALID_TOPIC_EXCEPTION',
    'INVALID_RECORD',
  ]);
  assert.deepEqual(await broker.resultsOf({ 0: records() }, { clientId: '__admin_client' }), [0]);
});

test('an error has the log start offset only if Kafka would have reached the log', async () => {
  const broker = new ProduceBroker();
  configure(broker.partitions[0], { compactPolicy: true });
  const keyless = (await broker.send({ 0: records() })).partitions[0];
  assert.deepEqual([keyless.logStartOffset, keyless.recordErrors.map(({ batchIndex }) => batchIndex)], [0, [0]]);
  assert.match(keyless.recordErrors[0].batchIndexErrorMessage, /key/);
  const oldFormat = sequenced(0, { transactional: true }).fill(1, 16, 17);
  for (const bytes of [Buffer.concat([records(), records()]), Buffer.alloc(0), records().subarray(0, 20), oldFormat]) {
    const { partitions, results } = await broker.send({ 1: bytes, 3: records() });
    assert.match(results[0], /INVALID_RECORD|CORRUPT_MESSAGE/);
    assert.deepEqual(
      partitions.map(({ logStartOffset }) => logStartOffset),
      [-1, -1],
    );
  }
});

for (const version of [12, 13]) {
  test(`a batch does not overtake one that arrived before its partition (version ${version})`, async () => {
    const broker = new ProduceBroker();
    await broker.send({ 4: sequenced(0) }, { version });
    broker.partitions.push(broker.partition({ leader: 1, inSyncReplicas: [1] }));
    for (const [sequence, result] of [
      [1, 'NOT_LEADER_OR_FOLLOWER'],
      [0, 0],
      [1, 1],
    ])
      assert.deepEqual(await broker.resultsOf({ 4: sequenced(sequence) }, { version }), [result]);
  });
}

test('in a cluster, only KafkaJS may start with a sequence above 0', async () => {
  for (const [brokers, version, software, result] of [
    [1, 8, undefined, 0],
    [2, 7, undefined, 0],
    [2, 8, undefined, 'NOT_LEADER_OR_FOLLOWER'],
    [2, 7, {}, 'NOT_LEADER_OR_FOLLOWER'],
  ]) {
    const broker = new ProduceBroker();
    broker.image.brokers = { size: brokers };
    if (software) broker.connection.state.set(CLIENT_SOFTWARE, software);
    assert.deepEqual(await broker.resultsOf({ 0: sequenced(3, { leaderEpoch: 0 }) }, { version }), [result]);
  }
});

test('the limit on producer state rejects only new producers', async () => {
  const broker = new ProduceBroker();
  await broker.send({ 0: sequenced(0) });
  broker.services.stateLimits.producers.tryTake = () => false;
  assert.deepEqual(await broker.resultsOf({ 0: sequenced(1), 1: sequenced(0) }), [1, 'NOT_ENOUGH_REPLICAS']);
});

test('a request with many partitions is appended in slices', async () => {
  const broker = new ProduceBroker();
  const few = await broker.send(
    Array.from({ length: 256 }, () => records()),
    { acks: 1 },
  );
  const many = await broker.send(
    Array.from({ length: 257 }, () => records()),
    { acks: 1 },
  );
  await broker.advance(100);
  assert.deepEqual([few.path, many.path, many.results.length, many.results[0]], ['fast', 'general', 257, 1]);
  assert.equal(broker.counts.laterWork, 1);
});

test("a log's backpressure pauses the connection after the append", async () => {
  const broker = new ProduceBroker();
  override(broker.partitions[0].log.backpressure, { pauseAfterAppend: () => new Promise(() => undefined) });
  assert.deepEqual([await broker.resultsOf({ 0: records() }), broker.counts.pauses], [[0], 1]);
});

test('rejected records are reported without their content, and evict no rejection of a limit', async () => {
  const broker = new ProduceBroker();
  const { rejections, topicSchemas } = broker.services;
  const limit = { subject: 'new groups', reason: 'full', remedy: 'Wait.' };
  rejections.record(limit);
  configure(broker.partitions[0], { maxMessageBytes: 100 });
  for (let index = 0; index < 150; index++) await broker.send({ 0: records({}, 200) }, { clientId: `app-${index}` });
  await broker.send({ 3: records() }, { clientId: 'of-another-leader' });
  const quoting = { errorCode: ErrorCode.INVALID_RECORD, message: 'secret', recordErrors: [] };
  Object.assign(topicSchemas, { demandOf: () => ({}), check: () => [quoting] });
  await broker.send({ 1: records() }, { clientId: 'typed' });
  const invalid = rejections.recentInvalid().map(({ topic, clientId, reason }) => `${topic} ${clientId} ${reason}`);
  assert.deepEqual([rejections.recent(), invalid.length], [[limit], 100]);
  assert.match(invalid.at(-2), /^t app-149 MESSAGE_TOO_LARGE: .*max\.message\.bytes/);
  assert.equal(invalid.at(-1), 't typed INVALID_RECORD: a record failed schema validation');
});
