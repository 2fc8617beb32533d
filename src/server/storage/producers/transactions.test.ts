import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync, unlinkSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { type Random, seededRandom } from '../../../common/base/random.ts';
import { forEachSeed, freshSeed } from '../../../common/base/random-tests.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import * as batch from '../../../common/records/batch.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { ControlType, controlKey, controlTypeOf, endTransactionValue } from '../../../common/records/control.ts';
import { readRecords } from '../../../common/records/reader.ts';
import { disk } from '../../system/files/disk.ts';
import { windowsFiles } from '../../system/files/windows-files.ts';
import { failingDisk } from '../directories/failing-file-system.test-support.ts';
import {
  buildRecords,
  FIRST_TIMESTAMP,
  newLog,
  readAll,
  testDependencies,
  withDirectory,
} from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import type { AppendOutcome } from '../record-work/prepare-append.ts';
import { openLog } from '../recovery/open-log.ts';
import type { AbortedTransaction } from '../segment/transaction-index.ts';

const LEADER = { leaderEpoch: 0, origin: 'coordinator' } as const;

interface Data {
  readonly producerId?: number;
  readonly producerEpoch?: number;
  readonly transactional?: boolean;
}

/** Appends like a coordinator, without sequence numbers, so that a truncation does not cause a gap in them. */
function write(log: Log, values: readonly string[], { producerId, producerEpoch = 0, transactional }: Data = {}): void {
  const who = producerId === undefined ? {} : { producerId, producerEpoch, transactional };
  assert.ok(log.appender.appendAsLeader(buildRecords({ values, ...who }), LEADER).ok);
}

interface Mark {
  readonly type: ControlType;
  readonly producerId: number;
  readonly producerEpoch?: number;
  readonly coordinatorEpoch?: number;
  readonly transactionVersion?: number;
}

function mark(log: Log, { type, producerId, ...rest }: Mark): AppendOutcome {
  const { producerEpoch = 0, coordinatorEpoch = 0, transactionVersion = 0 } = rest;
  const value = endTransactionValue(coordinatorEpoch);
  const records = [{ key: controlKey(type), value, timestamp: FIRST_TIMESTAMP }];
  const bytes = buildBatch({ producerId, producerEpoch, transactional: true, control: true, records });
  return log.appender.appendAsLeader(bytes, { ...LEADER, transactionVersion });
}

async function reopen(log: Log, cleanShutdown: boolean, fileSystem = disk): Promise<Log> {
  const { directory, config, recoveryPoint, startOffset } = log;
  if (cleanShutdown) await log.close();
  else log.abandon();
  return openLog(
    { directory, topic: 't', partition: 0, config, cleanShutdown, recoveryPoint, startOffset },
    testDependencies({ fileSystem }),
  );
}

function indexNames(log: Log): string[] {
  return readdirSync(log.directory)
    .filter((name) => name.endsWith('.txnindex'))
    .sort();
}

test("a transaction index entry has Kafka's layout, and the file exists only if a transaction was aborted", async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    write(log, ['a', 'b'], { producerId: 258, transactional: true });
    write(log, ['c'], { producerId: 7, transactional: true });
    mark(log, { type: ControlType.COMMIT, producerId: 7 });
    assert.deepEqual(indexNames(log), [], 'a commit needs no entry');
    write(log, ['d'], { producerId: 7, transactional: true });
    mark(log, { type: ControlType.ABORT, producerId: 258 });
    const [name = ''] = indexNames(log);
    assert.equal(
      readFileSync(`${directory}/${name}`).toString('hex'),
      '0000' + '0000000000000102' + '0000000000000000' + '0000000000000005' + '0000000000000004',
    );
    await log.close();
  });
});

test('an aborted transaction is returned for reads of each segment that it spans, and of no other', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    write(log, ['before']);
    for (const value of ['a', 'b', 'c']) {
      write(log, [value], { producerId: 1, transactional: true });
      log.maintenance.roll();
    }
    mark(log, { type: ControlType.ABORT, producerId: 1 });
    log.maintenance.roll();
    write(log, ['after']);
    const expected = [{ producerId: 1, firstOffset: 1, lastOffset: 4, lastStableOffset: 5 }];
    for (const from of [0, 1, 2, 3, 4])
      assert.deepEqual(Log.partsOf(log).segments.abortedTransactions(from, from + 2), expected);
    assert.deepEqual(Log.partsOf(log).segments.abortedTransactions(0, 1), []);
    assert.deepEqual(Log.partsOf(log).segments.abortedTransactions(5, 6), []);
    assert.equal(indexNames(log).length, 1, 'only the segment of the marker has an index');
    await log.close();
  });
});

test('a read returns the aborted transactions of the returned bytes, not all later ones', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory, { indexIntervalBytes: 1 });
    for (let producerId = 0; producerId < 50; producerId++) {
      write(log, ['x'.repeat(200)], { producerId, transactional: true });
      mark(log, { type: ControlType.ABORT, producerId });
    }
    const options = { maxBytes: 1500, minOneBatch: true, upTo: log.lastStableOffset };
    const outcome = log.reader.read(20, { ...options, collectAborted: true });
    assert.ok(outcome.ok && outcome.region !== undefined && outcome.aborted !== undefined);
    const bytes = Buffer.alloc(outcome.region.length);
    outcome.region.file.readSync(bytes, outcome.region.position);
    outcome.region.release();
    const aborted = outcome.aborted.map(({ producerId }) => producerId);
    const returned = batchesOf(bytes).flatMap(({ id, control }) => (control ? [] : [id]));
    for (const id of returned) assert.ok(aborted.includes(id), `the transaction of producer ${id} is missing`);
    assert.ok(aborted.length <= returned.length + 1, `${aborted.length} transactions for ${returned.length} batches`);
    const plain = log.reader.read(20, options);
    assert.ok(plain.ok && plain.aborted === undefined);
    plain.region?.release();
    await log.close();
  });
});

test('a corrupt transaction index is rebuilt, even if the transaction began in an earlier segment', async () => {
  const damages: readonly ((bytes: Buffer) => Buffer)[] = [
    (bytes) => bytes.subarray(0, 20),
    (bytes) => Buffer.alloc(bytes.length),
    (bytes) => Buffer.concat([bytes, bytes.subarray(0, 34)]),
    (bytes) => {
      bytes.writeInt16BE(9, 0);
      return bytes;
    },
  ];
  for (const damage of damages) {
    for (const cleanShutdown of [true, false]) {
      await withDirectory(async (directory) => {
        const log = newLog(directory);
        write(log, ['a'], { producerId: 1, transactional: true });
        log.maintenance.roll();
        write(log, ['b'], { producerId: 2, transactional: true });
        mark(log, { type: ControlType.ABORT, producerId: 1 });
        mark(log, { type: ControlType.ABORT, producerId: 2 });
        log.maintenance.roll();
        write(log, ['c']);
        await log.flush();
        const before = Log.partsOf(log).segments.abortedTransactions(0, log.endOffset);
        const path = `${directory}/${indexNames(log)[0]!}`;
        const good = readFileSync(path);
        writeFileSync(path, damage(Buffer.from(good)));
        // Recovery replaces the open index, for which a broker on Windows has an additional layer.
        const fileSystem = process.platform === 'win32' ? windowsFiles(disk, undefined) : disk;
        const again = await reopen(log, cleanShutdown, fileSystem);
        assert.deepEqual(Log.partsOf(again).segments.abortedTransactions(0, again.endOffset), before);
        assert.deepEqual(readFileSync(path), good);
        await again.close();
      });
    }
  }
});

test('truncation and deletion remove the entries of the transaction index', async () => {
  await withDirectory(async (directory) => {
    let log = newLog(directory, { fileDeleteDelayMs: 60_000 });
    write(log, ['a'], { producerId: 1, transactional: true });
    mark(log, { type: ControlType.ABORT, producerId: 1 });
    write(log, ['b'], { producerId: 1, transactional: true });
    mark(log, { type: ControlType.ABORT, producerId: 1 });
    log.truncateTo(3);
    assert.equal(log.lastStableOffset, 2, 'the transaction is open again');
    assert.equal(Log.partsOf(log).segments.abortedTransactions(0, 3).length, 1);
    log = await reopen(log, false);
    assert.equal(log.lastStableOffset, 2);
    mark(log, { type: ControlType.COMMIT, producerId: 1 });
    assert.equal(Log.partsOf(log).segments.abortedTransactions(0, 4).length, 1, 'the second transaction was committed');
    log.maintenance.roll();
    log.maintenance.advanceStartOffset(4);
    log.maintenance.applyRetention(FIRST_TIMESTAMP);
    assert.deepEqual(indexNames(log), []);
    assert.ok(existsSync(`${directory}/00000000000000000000.txnindex.deleted`));
    log.truncateFullyAndStartAt(100);
    assert.deepEqual(Log.partsOf(log).segments.abortedTransactions(0, 100), []);
    await log.close();
  });
});

test('a transaction stays open when retention or DeleteRecords removes its records, and its abort reaches readers', async () => {
  for (const cleanShutdown of [true, false]) {
    await withDirectory(async (directory) => {
      let log = newLog(directory, { retentionBytes: 1 });
      write(log, ['a', 'b'], { producerId: 1, transactional: true });
      log.maintenance.roll();
      write(log, ['c'], { producerId: 2 });
      log.updateHighWatermark(2);
      assert.equal(log.maintenance.applyRetention(FIRST_TIMESTAMP), 1);
      assert.equal(log.startOffset, 2);
      log.updateHighWatermark(3);
      assert.equal(log.lastStableOffset, 2, 'the transaction is open');
      log.setConfig({ ...log.config, retentionBytes: -1 });
      write(log, ['d', 'e'], { producerId: 1, transactional: true });
      log.updateHighWatermark(5);
      assert.equal(log.maintenance.advanceStartOffset(4), ErrorCode.NONE);
      log = await reopen(log, cleanShutdown);
      assert.equal(log.startOffset, 4);
      assert.equal(log.lastStableOffset, 4);
      const read = log.reader.read(4, { maxBytes: 1000, minOneBatch: true, upTo: log.lastStableOffset });
      assert.ok(read.ok && read.region === undefined, 'the batch at the start offset is not committed');
      const first = log.producers.active().find(({ producerId }) => producerId === 1)?.transactionStartOffset;
      assert.equal(first, cleanShutdown ? 0 : 3, 'a recovery knows only the records that remain');
      mark(log, { type: ControlType.ABORT, producerId: 1 });
      assert.equal(log.lastStableOffset, 6);
      const expected = [{ producerId: 1, firstOffset: first, lastOffset: 5, lastStableOffset: 6 }];
      assert.deepEqual(Log.partsOf(log).segments.abortedTransactions(4, 6), expected);
      log = await reopen(log, true);
      assert.deepEqual(Log.partsOf(log).segments.abortedTransactions(4, 6), expected);
      await log.close();
    });
  }
});

test('aborted transactions stay aborted if all indexes of a stopped log are removed', async () => {
  for (const removed of [/index$/, /(index|snapshot)$/]) {
    await withDirectory(async (directory) => {
      const log = newLog(directory);
      for (const producerId of [1, 2]) {
        write(log, ['a'], { producerId, transactional: true });
        log.maintenance.roll();
        mark(log, { type: ControlType.ABORT, producerId });
      }
      const [aborted, names] = [Log.partsOf(log).segments.abortedTransactions(0, 4), indexNames(log)];
      assert.equal(aborted.length, 2);
      await log.close();
      for (const name of readdirSync(directory)) if (removed.test(name)) unlinkSync(`${directory}/${name}`);
      const again = await reopen(log, true);
      assert.deepEqual(Log.partsOf(again).segments.abortedTransactions(0, 4), aborted);
      assert.deepEqual(indexNames(again), names);
      await again.close();
    });
  }
});

test('a full disk does not lose an aborted transaction whose marker was written', async () => {
  await withDirectory(async (directory) => {
    const { fileSystem, faults } = failingDisk();
    const log = newLog(directory, {}, testDependencies({ fileSystem }));
    write(log, ['a'], { producerId: 1, transactional: true });
    faults.push({ code: 'ENOSPC', suffix: '.txnindex', operation: 'write' });
    assert.ok(mark(log, { type: ControlType.ABORT, producerId: 1 }).ok);
    assert.equal(Log.partsOf(log).segments.abortedTransactions(0, 2).length, 1);
    faults.length = 0;
    await log.flush();
    const again = await reopen(log, false);
    assert.equal(Log.partsOf(again).segments.abortedTransactions(0, 2).length, 1);
    await again.close();
  });
});

test('a marker without an open transaction adds no aborted transaction, but updates the producer epoch', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    write(log, ['a'], { producerId: 1 });
    assert.ok(mark(log, { type: ControlType.ABORT, producerId: 1, producerEpoch: 3, transactionVersion: 2 }).ok);
    assert.deepEqual(Log.partsOf(log).segments.abortedTransactions(0, 2), []);
    const late = buildRecords({ values: ['late'], producerId: 1, producerEpoch: 2, transactional: true });
    const refused = log.appender.appendAsLeader(late, LEADER);
    assert.equal(refused.ok ? ErrorCode.NONE : refused.errorCode, ErrorCode.INVALID_PRODUCER_EPOCH);
    await log.close();
  });
});

/** Appends a client's batch with the guard of its verification. */
function sendChecked(
  log: Log,
  guard: object | undefined,
  { sequence = 0, epoch = 0, transactional = true } = {},
): ErrorCode {
  const who = { producerId: 5, producerEpoch: epoch, baseSequence: sequence, transactional };
  const options = { leaderEpoch: 0, origin: 'client', verification: { guard } } as const;
  const outcome = log.appender.appendAsLeader(buildRecords({ values: ['x'], ...who }), options);
  return outcome.ok ? ErrorCode.NONE : outcome.errorCode;
}

function guardFor(log: Log, { sequence = 0, epoch = 0, supportsEpochBump = false } = {}): object | undefined {
  const begun = log.producers.beginVerification({
    producerId: 5,
    producerEpoch: epoch,
    baseSequence: sequence,
    supportsEpochBump,
  });
  assert.ok('guard' in begun);
  return begun.guard;
}

test("a transaction's first batch requires its verification guard, but later batches do not", async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    assert.equal(sendChecked(log, undefined), ErrorCode.INVALID_TXN_STATE, 'the transaction was not verified');
    assert.equal(sendChecked(log, {}), ErrorCode.INVALID_TXN_STATE);
    const guard = guardFor(log);
    assert.equal(guardFor(log), guard, 'one check at a time');
    assert.equal(sendChecked(log, guard), ErrorCode.NONE);
    assert.equal(guardFor(log), undefined, 'the transaction is open');
    assert.equal(sendChecked(log, undefined, { sequence: 1 }), ErrorCode.NONE);
    await log.close();
  });
});

test('a marker that arrives during a verification invalidates its guard', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    const guard = guardFor(log);
    assert.ok(mark(log, { type: ControlType.ABORT, producerId: 5 }).ok);
    assert.equal(sendChecked(log, guard), ErrorCode.INVALID_TXN_STATE);
    assert.notEqual(guardFor(log), guard);
    assert.ok(mark(log, { type: ControlType.ABORT, producerId: 5 }).ok);
    const next = guardFor(log, { epoch: 1, supportsEpochBump: true });
    assert.ok(mark(log, { type: ControlType.ABORT, producerId: 5, producerEpoch: 1, transactionVersion: 2 }).ok);
    assert.equal(sendChecked(log, next, { epoch: 1 }), ErrorCode.NONE, 'the marker ended the previous transaction');
    const late = log.producers.beginVerification({
      producerId: 5,
      producerEpoch: 0,
      baseSequence: 0,
      supportsEpochBump: true,
    });
    assert.ok('errorCode' in late && late.errorCode === ErrorCode.INVALID_PRODUCER_EPOCH);
    await log.close();
  });
});

test('during a verification no batch is appended before the one with the lowest sequence number', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    guardFor(log, { sequence: 9 });
    const guard = guardFor(log, { sequence: 4 });
    assert.equal(sendChecked(log, guard, { sequence: 9 }), ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert.equal(sendChecked(log, guard, { sequence: 4 }), ErrorCode.NONE);
    await log.close();
  });
});

interface ReadBatch {
  readonly id: number;
  readonly first: number;
  readonly last: number;
  readonly transactional: boolean;
  readonly control: boolean;
  readonly abort: boolean;
}

function batchesOf(bytes: Buffer): ReadBatch[] {
  const batches: ReadBatch[] = [];
  for (let at = 0; at + 12 <= bytes.length && at + batch.batchBytes(bytes, at) <= bytes.length;) {
    const bits = batch.attributes(bytes, at);
    const control = batch.isControl(bits);
    const [record] = control ? [...readRecords(bytes, at)] : [];
    batches.push({
      id: batch.producerId(bytes, at),
      first: batch.baseOffset(bytes, at),
      last: batch.lastOffset(bytes, at),
      transactional: batch.isTransactional(bits),
      control,
      abort: record !== undefined && controlTypeOf(record.key) === ControlType.ABORT,
    });
    at += batch.batchBytes(bytes, at);
  }
  return batches;
}

/**
 * Filters like Kafka's consumer: skips the batches of a producer between the first offset and the marker of its
 * transaction.
 */
function committedOffsets(bytes: Buffer, aborted: readonly AbortedTransaction[]): number[] {
  const coming = [...aborted].sort((left, right) => left.firstOffset - right.firstOffset);
  const hidden = new Set<number>();
  const offsets: number[] = [];
  for (const each of batchesOf(bytes)) {
    while (coming.length > 0 && coming[0]!.firstOffset <= each.last) hidden.add(coming.shift()!.producerId);
    if (each.abort) hidden.delete(each.id);
    if (each.control || (each.transactional && hidden.has(each.id))) continue;
    for (let offset = each.first; offset <= each.last; offset++) offsets.push(offset);
  }
  return offsets;
}

/** A batch in the model. A `commit` or `abort` ends the transaction of the `data` batches before it. */
interface ModelBatch {
  readonly first: number;
  readonly last: number;
  readonly id: number;
  readonly epoch: number;
  readonly kind: 'plain' | 'data' | 'commit' | 'abort';
}

const PRODUCERS = 4;

/** A simple model of a log with transactions. */
class Model {
  batches: ModelBatch[] = [];
  start = 0;
  highWatermark: number | undefined;

  get end(): number {
    return (this.batches.at(-1)?.last ?? -1) + 1;
  }

  epochOf(id: number): number {
    return this.batches.findLast((each) => each.id === id)?.epoch ?? 0;
  }

  isOpen(id: number): boolean {
    return this.batches.findLast((each) => each.id === id && each.kind !== 'plain')?.kind === 'data';
  }

  #markerOf(data: ModelBatch): ModelBatch | undefined {
    return this.batches.find(
      (each) => each.id === data.id && each.first > data.last && (each.kind === 'commit' || each.kind === 'abort'),
    );
  }

  /**
   * The lowest and the highest last stable offset that are right. They differ only if all remaining records of an open
   * transaction were deleted: a log may forget it with a restart or truncation, and not before.
   */
  get stable(): { readonly least: number; readonly most: number } {
    const bound = this.highWatermark ?? this.end;
    const undecided = this.batches.filter((each) => {
      if (each.kind !== 'data') return false;
      const marker = this.#markerOf(each);
      return marker === undefined || marker.first >= bound;
    });
    const within = (offset = bound): number => Math.min(Math.max(offset, this.start), bound);
    return {
      least: within(undecided[0]?.first),
      most: within(undecided.find(({ last }) => last >= this.start)?.first),
    };
  }

  /** Offsets of committed records from the batch of `from` on, below the last stable offset. */
  visible(from: number, stable: number): number[] {
    return this.batches.flatMap((each) => {
      if (each.last < from || each.last >= stable || each.kind === 'commit' || each.kind === 'abort') return [];
      if (each.kind === 'data' && this.#markerOf(each)?.kind === 'abort') return [];
      return Array.from({ length: each.last - each.first + 1 }, (_, index) => each.first + index);
    });
  }
}

function appendRandom(random: Random, log: Log, model: Model): void {
  const first = model.end;
  const id = random.below(PRODUCERS);
  const epoch = model.epochOf(id);
  if (model.isOpen(id) && random.below(3) === 0) {
    const type = random.below(2) === 0 ? ControlType.COMMIT : ControlType.ABORT;
    const transactionVersion = 2 * random.below(2);
    const next = epoch + (transactionVersion === 2 ? 1 : 0);
    assert.ok(mark(log, { type, producerId: id, producerEpoch: next, transactionVersion }).ok);
    const kind = type === ControlType.COMMIT ? 'commit' : 'abort';
    model.batches.push({ first, last: first, id, epoch: next, kind });
    return;
  }
  const count = 1 + random.below(3);
  const values = Array.from({ length: count }, () => 'x'.repeat(random.below(60)));
  const plain = !model.isOpen(id) && random.below(3) === 0;
  const anonymous = plain && random.below(2) === 0;
  write(log, values, anonymous ? {} : { producerId: id, producerEpoch: epoch, transactional: !plain });
  const kind = plain ? 'plain' : 'data';
  model.batches.push({ first, last: first + count - 1, id: anonymous ? -1 : id, epoch, kind });
}

/** Changes the log randomly: truncation, restart, new segment, deleted records, replication. */
async function disturb(random: Random, log: Log, model: Model): Promise<Log> {
  switch (random.below(7)) {
    case 0: {
      const to = model.start + random.below(Math.max(1, model.end - model.start));
      model.batches = model.batches.filter((each) => each.last < to);
      log.truncateTo(to);
      model.start = Math.min(model.start, model.end);
      if (model.highWatermark !== undefined) model.highWatermark = Math.min(model.highWatermark, model.end);
      return log;
    }
    case 1:
    case 2: {
      model.highWatermark = undefined;
      return reopen(log, random.below(2) === 0);
    }
    case 3:
      log.maintenance.roll();
      return log;
    case 4:
      await log.flush();
      return log;
    case 5:
      if (random.below(3) === 0) deleteRecords(random, log, model);
      return log;
    default: {
      // Without a reported high watermark the whole log counts as replicated, and a later one must not be lower.
      const least = Math.max(model.highWatermark ?? model.end, model.start);
      model.highWatermark = least + random.below(model.end - least + 1);
      log.updateHighWatermark(model.highWatermark);
      return log;
    }
  }
}

/** Deletes records by retention or DeleteRecords, also those of open transactions. */
function deleteRecords(random: Random, log: Log, model: Model): void {
  const bound = model.highWatermark ?? model.end;
  if (random.below(2) === 0) {
    const to = model.start + random.below(bound - model.start + 1);
    assert.equal(log.maintenance.advanceStartOffset(to), ErrorCode.NONE);
    model.start = to;
    return;
  }
  const { config } = log;
  log.setConfig({ ...config, retentionBytes: random.below(log.size) });
  // Sometimes every record is too old.
  log.maintenance.applyRetention(FIRST_TIMESTAMP + (random.below(3) === 0 ? 2 * config.retentionMs : 0));
  log.setConfig(config);
  assert.ok(log.startOffset >= model.start && log.startOffset <= bound);
  model.start = log.startOffset;
}

/** Reads the log like a consumer and compares the records with the model. */
function checkCommitted(random: Random, log: Log, model: Model): void {
  assert.equal(log.endOffset, model.end);
  const { least, most } = model.stable;
  const stable = log.lastStableOffset;
  assert.ok(stable >= least && stable <= most, `last stable offset ${stable}, not ${least} to ${most}`);
  const from = model.start + random.below(Math.max(1, model.end - model.start));
  const seen: number[] = [];
  for (let offset = from; offset < stable;) {
    const upTo = stable;
    const maxBytes = 100 + random.below(2000);
    const outcome = log.reader.read(offset, { maxBytes, minOneBatch: true, upTo, collectAborted: true });
    assert.ok(outcome.ok);
    if (outcome.region === undefined) break;
    const bytes = Buffer.alloc(outcome.region.length);
    outcome.region.file.readSync(bytes, outcome.region.position);
    outcome.region.release();
    seen.push(...committedOffsets(bytes, outcome.aborted!));
    offset = batchesOf(bytes).at(-1)!.last + 1;
  }
  assert.deepEqual(seen, model.visible(from, stable), `from ${from}`);
}

test("read_committed consumers see exactly the committed transactions' records under random log operations", () =>
  forEachSeed(
    { quick: 1, thorough: 60 },
    async (seed) => {
      const random = seededRandom(seed);
      await withDirectory(async (directory) => {
        let log = newLog(directory, { segmentBytes: 400 + random.below(3000), indexIntervalBytes: random.below(500) });
        const model = new Model();
        for (let step = 0; step < 250; step++) {
          if (random.below(8) === 0) log = await disturb(random, log, model);
          else appendRandom(random, log, model);
          if (random.below(4) === 0) checkCommitted(random, log, model);
        }
        await compareWithFollower(random, log);
        log = await reopen(log, true);
        model.highWatermark = undefined;
        checkCommitted(random, log, model);
        await log.close();
      });
    },
    freshSeed,
  ));

/** Checks that a follower, which appends many batches at once to other segments, has the same state. */
async function compareWithFollower(random: Random, log: Log): Promise<void> {
  await withDirectory(async (directory) => {
    const follower = newLog(directory, { segmentBytes: 2000 });
    if (log.startOffset === 0) {
      const bytes = readAll(log, 0);
      for (let at = 0; at < bytes.length;) {
        let end = at;
        for (let count = 1 + random.below(5); count > 0 && end < bytes.length; count--)
          end += batch.batchBytes(bytes, end);
        assert.ok(follower.appender.appendAsFollower(Buffer.from(bytes.subarray(at, end))).ok);
        at = end;
      }
      const open = (each: Log): Map<number, number> =>
        new Map(
          Log.partsOf(each)
            .producers.describe()
            .flatMap(({ producerId, transactionStartOffset: at }) => (at < 0 ? [] : [[producerId, at]])),
        );
      assert.deepEqual(
        Log.partsOf(follower).segments.abortedTransactions(0, log.endOffset),
        Log.partsOf(log).segments.abortedTransactions(0, log.endOffset),
      );
      assert.deepEqual(open(follower), open(log));
    }
    await follower.close();
  });
}
