import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { AssertionError } from '../../../common/base/assert.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { attributes, codecOf } from '../../../common/records/batch.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CODECS } from '../../../common/records/compression/codecs.ts';
import { UNFLUSHED } from '../base/log-config.test-support.ts';
import { data, marker, plain } from '../producers/producers.test-support.ts';
import { openLog } from '../recovery/open-log.ts';
import { epochsBetween, LeaderEpochs } from './leader-epochs.ts';
import {
  appendEach,
  buildRecords,
  FIRST_TIMESTAMP,
  newLog,
  readAll,
  testDependencies,
  withDirectory,
} from './log.test-support.ts';
import { Log } from './log.ts';
import {
  BATCH_BYTES,
  coordinate,
  errorOf,
  filledLog,
  logFixture,
  produce,
  replicate,
} from './log-fixture.test-support.ts';

test('a read returns the bytes that were appended, with offset and epoch set', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    const sent = buildRecords({ values: ['a', 'b', 'c'] });
    const outcome = log.appender.appendAsLeader(sent, { leaderEpoch: 7, origin: 'client' });
    assert.ok(outcome.ok && outcome.durable instanceof Promise);
    assert.deepEqual(outcome, {
      ok: true,
      firstOffset: 0,
      lastOffset: 2,
      appendTimeMs: -1,
      startOffset: 0,
      duplicate: false,
      durable: outcome.durable,
    });
    await outcome.durable;
    log.appender.appendAsLeader(buildRecords({ values: ['d'] }), { leaderEpoch: 7, origin: 'client' });
    const bytes = readAll(log, 0);
    assert.deepEqual(bytes.subarray(0, sent.length), sent);
    assert.equal(batch.leaderEpoch(bytes, 0), 7);
    assert.equal(batch.baseOffset(bytes, sent.length), 3);
    assert.equal(log.endOffset, 4);
    await log.close();
  });
});

test('a log opens with the records, offsets and epochs that it was closed with', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory, { segmentBytes: 1000, indexIntervalBytes: 100 });
    for (let index = 0; index < 50; index++) {
      const outcome = log.appender.appendAsLeader(buildRecords({ values: [`value ${index}`] }), {
        leaderEpoch: 3,
        origin: 'client',
      });
      assert.equal(outcome.ok, true);
    }
    assert.ok(Log.partsOf(log).segments.all.length > 1, 'several segments are needed here');
    const before = readAll(log, 0);
    await log.close();
    const again = await openLog(
      { directory, topic: 't', partition: 0, config: log.config, cleanShutdown: true },
      testDependencies(),
    );
    assert.deepEqual(readAll(again, 0), before);
    assert.equal(again.endOffset, 50);
    assert.equal(again.epochs.latest, 3);
    assert.equal(again.recoveryPoint, 50);
    await again.close();
  });
});

test('a read outside of the log is rejected and a read at its end returns nothing', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    log.appender.appendAsLeader(buildRecords({ values: ['a'] }), { leaderEpoch: 0, origin: 'client' });
    const options = { maxBytes: 1000, minOneBatch: true, upTo: 1 };
    const beyond = log.reader.read(2, options);
    assert.equal(beyond.ok ? ErrorCode.NONE : beyond.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
    const end = log.reader.read(1, options);
    assert.deepEqual(end, {
      ok: true,
      region: undefined,
      copy: undefined,
      reachesEnd: false,
      bytes: 0,
      startOffset: 1,
      tooLarge: false,
      aborted: undefined,
    });
    await log.close();
  });
});

test('everything appended before a flush is durable after it, even if a segment is closed meanwhile', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory, UNFLUSHED);
    for (let round = 0; round < 5; round++) {
      appendEach(log, ['a', 'b']);
      const { endOffset } = log;
      const flushed = log.flush();
      // The sync began in the next turn of the event loop and waits for the disk.
      await new Promise((resolve) => setImmediate(resolve));
      log.maintenance.roll();
      appendEach(log, ['c']);
      await flushed;
      assert.ok(log.recoveryPoint >= endOffset, `${log.recoveryPoint} of ${endOffset}`);
    }
    await log.close();
  });
});

describe('appends', () => {
  const { NONE, INVALID_RECORD, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP, INVALID_TXN_STATE } = ErrorCode;
  const CLIENT = { leaderEpoch: 0, origin: 'client' };
  const gzipped = () =>
    buildBatch({ codec: CODECS.gzip, records: [{ key: null, value: Buffer.alloc(1000), timestamp: FIRST_TIMESTAMP }] });

  test("a topic's limits apply to coordinators too, except in queues and topics with delayed delivery", () => {
    for (const [limit, errorCode, timestamp] of [
      [{ maxMessageBytes: 10 }, MESSAGE_TOO_LARGE],
      [{ segmentBytes: 10 }, ErrorCode.RECORD_LIST_TOO_LARGE],
      [{ compactPolicy: true }, INVALID_RECORD],
      [{ timestampBeforeMaxMs: 5 }, INVALID_TIMESTAMP, FIRST_TIMESTAMP - 6],
      [{ timestampAfterMaxMs: 5 }, INVALID_TIMESTAMP, FIRST_TIMESTAMP + 6],
    ]) {
      for (const feature of [undefined, { queue: {} }, { delaysDelivery: true }]) {
        const { log } = logFixture({ ...limit, ...feature });
        const errors = [produce, coordinate].map((append) =>
          errorOf(append(log, buildRecords({ values: ['v'], timestamp }))),
        );
        assert.deepEqual(errors, [errorCode, feature ? NONE : errorCode]);
      }
    }
  });

  test("without validation, a batch's records are parsed only if another topic config requires it", () => {
    const unvalidated = { validatesRecords: false };
    assert.equal(logFixture(unvalidated).log.appender.costOf(gzipped()), undefined);
    assert.ok(logFixture().log.appender.costOf(gzipped()).costUs > 0);
    for (const config of [{ delaysDelivery: true }, { queue: {} }, { maxRecordBytes: 10 }])
      assert.ok(logFixture({ ...unvalidated, ...config }).log.appender.costOf(gzipped()).costUs > 0);
  });

  test("batches are stored with the topic's compression codec and size-checked afterwards, but markers stay uncompressed", () => {
    const { log } = logFixture({ compression: { codec: CODECS.gzip } });
    coordinate(log, Buffer.concat([plain(), plain()]));
    coordinate(log, marker());
    assert.deepEqual(
      [0, 1, 2].map((offset) => codecOf(attributes(readAll(log, offset), 0))),
      [CODECS.gzip, CODECS.gzip, CODECS.none],
    );
    for (const [spareBytes, expected] of [
      [0, NONE],
      [-1, MESSAGE_TOO_LARGE],
    ]) {
      log.setConfig({
        ...log.config,
        compression: { codec: CODECS.none },
        maxMessageBytes: plain(1000).length + spareBytes,
      });
      assert.equal(errorOf(produce(log, gzipped())), expected);
    }
  });

  test("a batch's precomputed validation result is discarded if the config has changed", () => {
    const { log } = logFixture();
    for (const step of ['valid', 'stored']) {
      const prepared = { config: log.config, [step]: { ok: false, errorCode: INVALID_RECORD } };
      assert.equal(errorOf(log.appender.appendAsLeader(plain(), { ...CLIENT, prepared })), INVALID_RECORD);
      log.setConfig({ ...log.config });
      assert.equal(errorOf(log.appender.appendAsLeader(plain(), { ...CLIENT, prepared })), NONE);
    }
  });

  test('a follower ignores later epochs, and rejects corrupt batches and appends to a closed log', () => {
    const { log } = filledLog(2);
    const later = buildRecords({ values: ['v'], baseOffset: 2, leaderEpoch: 1 });
    const { ok, firstOffset, lastOffset, duplicate } = log.appender.appendAsFollower(later, { leaderEpoch: 0 });
    assert.deepEqual([ok, firstOffset, lastOffset, duplicate], [true, 2, 1, false]);
    assert.equal(errorOf(replicate(log, later.fill(1, BATCH_BYTES - 1))), ErrorCode.CORRUPT_MESSAGE);
    log.abandon();
    assert.equal(errorOf(replicate(log)), ErrorCode.KAFKA_STORAGE_ERROR);
  });

  test('only the batch that begins a transaction needs a verification', () => {
    const { log } = logFixture();
    const begin = (producerEpoch) => log.producers.beginVerification({ producerId: 7, producerEpoch, baseSequence: 0 });
    const send = (spec, verification = {}) =>
      errorOf(
        log.appender.appendAsLeader(data({ epoch: 1, transactional: true, ...spec }), { ...CLIENT, verification }),
      );
    assert.deepEqual([send({}), send({ id: 8, transactional: false })], [INVALID_TXN_STATE, NONE]);
    const verification = begin(1);
    assert.equal(log.producers.count, 2);
    assert.equal(send({ sequence: 1 }, verification), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert.deepEqual([send({}, verification), begin(1), send({ sequence: 1 })], [NONE, { guard: undefined }, NONE]);
    assert.deepEqual([begin(0).errorCode, send({ epoch: 0 })], Array(2).fill(ErrorCode.INVALID_PRODUCER_EPOCH));
    assert.ok(coordinate(log, marker({ epoch: 1 })).ok);
    assert.equal(send({ sequence: 2 }, verification), INVALID_TXN_STATE);
  });

  test('a producer is tracked from its first staged batch, and is not evicted while its transaction is open', () => {
    const { log } = logFixture();
    const { producers } = log;
    coordinate(log, marker({ id: 1 }));
    produce(log, data({ id: 2, count: 3 }));
    produce(log, data({ id: 3, transactional: true }));
    const forAll = (method) => [1, 2, 3, 4].map((id) => producers[method](id));
    assert.deepEqual(forAll('knows'), [true, true, true, false]);
    assert.deepEqual(forAll('hasOpenTransaction'), [false, false, true, false]);
    assert.deepEqual(forAll('transactionStartOf'), [undefined, undefined, 4, undefined]);
    const retry = data({ id: 2, count: 3 });
    assert.deepEqual(
      [retry, data(), Buffer.alloc(5)].map((bytes) => producers.hasAppended(bytes)),
      [true, false, false],
    );
    assert.deepEqual([produce(log, retry).firstOffset, producers.hasForgottenRejections], [1, false]);
    log.writes.writeNow();
    assert.deepEqual(
      producers.transactional().map(({ producerId }) => producerId),
      [1, 3],
    );
    forAll('forget');
    assert.deepEqual([...producers.ids()], [3]);
  });

  test('the last stable offset passes a transaction when its marker is replicated', () => {
    const { log } = filledLog(1);
    coordinate(log, data({ id: 1, count: 2, transactional: true }));
    assert.equal(log.lastStableOffset, 1);
    const stableAt = (highWatermark) => {
      log.updateHighWatermark(highWatermark);
      return log.lastStableOffset;
    };
    assert.equal(stableAt(0), 0);
    coordinate(log, marker({ id: 1 }));
    assert.equal(stableAt(3), 1);
    log.maintenance.advanceStartOffset(2);
    assert.deepEqual([3, 4].map(stableAt), [2, 4]);
  });
});

describe('leader epochs', () => {
  const parse = (text: string) =>
    [...text.matchAll(/(\d+)@(\d+)/g)].map(([, epoch, offset]) => ({ epoch: +epoch, startOffset: +offset }));
  const INITIAL = '2@10 4@20 6@30';

  function loadEpochs(fileSystem): LeaderEpochs {
    const epochs = new LeaderEpochs({ path: '/t-0' }, fileSystem);
    epochs.load();
    return epochs;
  }

  for (const [method, parameters, expected] of [
    ['assign', [6, 30], INITIAL],
    ['assign', [-1, 40], INITIAL],
    ['assign', [6, 25], '2@10 4@20 6@25'],
    ['assign', [4, 40], '2@10 4@40'],
    ['assign', [7, 20], '2@10 7@20'],
    ['truncateFromEnd', [31], INITIAL],
    ['truncateFromEnd', [20], '2@10'],
    ['removeAfter', [6], INITIAL],
    ['removeAfter', [4], '2@10 4@20'],
    ['truncateFromStart', [9], INITIAL],
    ['truncateFromStart', [10], INITIAL],
    ['truncateFromStart', [11], '2@11 4@20 6@30'],
    ['truncateFromStart', [20], '4@20 6@30'],
    ['prepend', [parse('1@0 2@5'), 3], '1@3 2@5 4@20 6@30'],
    ['restore', [parse('7@40')], '7@40'],
    ['clear', [], ''],
  ]) {
    test(`${method} ${JSON.stringify(parameters)} leaves "${expected}" in memory and on disk`, async () => {
      const { fileSystem } = logFixture();
      loadEpochs(fileSystem).restore(parse(INITIAL));
      const epochs = loadEpochs(fileSystem);
      epochs[method](...parameters);
      assert.deepEqual([epochs.entries, epochs.isDirty], [parse(expected), expected !== INITIAL]);
      await epochs.persist(100);
      assert.deepEqual([loadEpochs(fileSystem).entries, epochs.isDirty], [parse(expected), false]);
    });
  }

  test('the temporary checkpoint file omits epochs without records, and takes effect when it is renamed', () => {
    const { fileSystem } = logFixture();
    const epochs = loadEpochs(fileSystem);
    epochs.prepend(parse(INITIAL), 0);
    for (const [end, isChanged, expected] of [
      [30, true, '2@10 4@20'],
      [30, false, '2@10 4@20'],
      [31, true, INITIAL],
    ]) {
      epochs.writeTemporary(end);
      assert.deepEqual([epochs.hasTemporary, epochs.isDirty], [isChanged, true]);
      epochs.renameTemporary();
      assert.deepEqual(loadEpochs(fileSystem).entries, parse(expected));
    }
    assert.deepEqual(
      [9, 10, 29].map((offset) => epochs.epochOf(offset)),
      [-1, 2, 4],
    );
    assert.deepEqual(epochsBetween(epochs.entries, 20, 30), parse('4@20'));
    assert.deepEqual(epochsBetween(epochs.entries, 15, 21), parse('2@15 4@20'));
  });
});

test('a truncation keeps replicated transactions stable, and reopens one whose marker it removes', () => {
  const { log } = logFixture();
  for (const records of [data({ transactional: true }), marker(), plain()]) coordinate(log, records);
  log.updateHighWatermark(2);
  log.truncateTo(2);
  assert.equal(log.lastStableOffset, 2);
  log.truncateTo(1);
  assert.deepEqual([log.lastStableOffset, log.reader.abortedTransactions(0, 1)], [0, []]);
});

test('truncating to the log end offset removes only an empty epoch, and truncating below the log start offset lowers it', () => {
  const { log } = filledLog(9);
  log.writes.beginEpoch(1);
  assert.deepEqual([log.truncateTo(9), log.epochs.latest], [false, 0]);
  log.maintenance.applyRetention(Infinity, 4);
  log.maintenance.advanceStartOffset(6);
  for (const offset of [5, 4, 2]) {
    log.truncateTo(offset);
    assert.deepEqual([log.startOffset, log.localStartOffset, log.endOffset], [offset, offset, offset]);
  }
});

test('calls that would break the order of offsets fail an assertion', () => {
  const { log } = filledLog(5);
  const { offsets, segments } = Log.partsOf(log);
  for (const call of [
    () => log.truncateTo(-1),
    () => offsets.advanceLocalStart(1),
    () => offsets.startAgain(1, 2),
    () => segments.removeOldest(2),
  ])
    assert.throws(call, AssertionError);
  assert.throws(() => log.startFromTier({ startOffset: 9, offset: 9, epochs: [], producers: [] }), /only an empty log/);
});

test('a range of offsets selects the segments that overlap it', () => {
  const { segments } = Log.partsOf(filledLog(9).log);
  const between = (from, to) => segments.between(from, to).map(({ baseOffset }) => baseOffset);
  assert.deepEqual([between(-1, 8), between(5, 9), between(5, 5)], [[0, 4], [4, 8], []]);
});

test("a coordinator's batches are neither deduplicated nor checked against a client's sequence", () => {
  const { log } = filledLog(1);
  log.producers.beginVerification({ producerId: 7, producerEpoch: 0, baseSequence: 1 });
  assert.deepEqual(
    [0, 5].map((sequence) => coordinate(log, data({ sequence })).firstOffset),
    [1, 2],
  );
  const end = (transactionVersion) =>
    log.appender.appendAsLeader(marker(), {
      leaderEpoch: 0,
      origin: 'coordinator',
      transactionVersion,
      verification: {},
    });
  assert.ok(end(0).ok, 'a marker needs no verification');
  coordinate(log, data({ transactional: true }));
  assert.equal(errorOf(end(2)), ErrorCode.INVALID_PRODUCER_EPOCH, 'version 2 markers must bump the epoch');
});
