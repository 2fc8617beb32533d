import assert from 'node:assert/strict';
import { test } from 'node:test';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { atDepth } from '../../../common/base/random-tests.test-support.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { appendEach, buildRecords, readAll } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { withSchedulers } from '../schedulers.ts';
import { LogManager } from './log-manager.ts';
import type { LogManagerOptions } from './log-manager-options.ts';

const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';
const T0 = { topic: 't', partition: 0 };
const CONFIG = { ...testLogConfig, segmentBytes: 2000, fileDeleteDelayMs: 1000 };

interface World {
  readonly disk: SimulatedDisk;
  readonly clock: SimulatedClock;
  manager: LogManager;
}

async function start(disk: SimulatedDisk, options: Partial<LogManagerOptions> = {}): Promise<World> {
  const clock = new SimulatedClock();
  const manager = new LogManager(
    { directories: ['/a', '/b'], nodeId: 1, configOf: () => CONFIG, producerIdExpirationMs: 2 ** 50, ...options },
    withSchedulers({ fileSystem: disk.boot(), clock, logger: silentLogger, random: seededRandom(3) }),
  );
  const world = { disk, clock, manager };
  await runToEnd(world, manager.open());
  return world;
}

/** Runs the event loop until a promise settles. */
async function runToEnd<Result>(
  { clock, disk }: Pick<World, 'clock' | 'disk'>,
  promise: Promise<Result>,
): Promise<Result> {
  let settled = false;
  promise.then(
    () => (settled = true),
    () => (settled = true),
  );
  for (let turn = 0; !settled; turn++) {
    assert.ok(turn < 10_000, 'the promise does not settle');
    await pass({ clock, disk });
  }
  return promise;
}

async function pass({ clock, disk }: Pick<World, 'clock' | 'disk'>): Promise<void> {
  await new Promise((resolve) => setImmediate(resolve));
  clock.endTurn();
  disk.completePending();
}

async function moved(world: World, path = '/b'): Promise<void> {
  for (let turn = 0; world.manager.directoryOf(T0) !== path; turn++) {
    assert.ok(turn < 10_000, 'the move does not end');
    await pass(world);
  }
}

function send(log: Log, sequence: number, value = 'x'.repeat(150)): void {
  const bytes = buildRecords({ values: [value], producerId: 7, producerEpoch: 0, baseSequence: sequence });
  assert.ok(log.appender.appendAsLeader(bytes, { leaderEpoch: 3, origin: 'client' }).ok);
}

const newDisk = (seed = 1): SimulatedDisk => new SimulatedDisk({ random: seededRandom(seed), mode: 'any' });

test('a log moves to another directory with all its state while it is appended to', async () => {
  const moved: Log[] = [];
  const world = await start(newDisk(), { onMoved: (log) => moved.push(log) });
  const { manager } = world;
  const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  assert.equal(manager.directoryOf(T0), '/a');
  for (let sequence = 0; sequence < 60; sequence++) send(log, sequence);
  Log.partsOf(log).epochs.assign(3, 0);
  log.updateHighWatermark(60);
  log.maintenance.advanceStartOffset(13);
  assert.equal(manager.move(T0, '/b'), ErrorCode.NONE);
  assert.equal(manager.directories()[1]!.futures[0]!.lag, 60 - 13);
  let sequence = 60;
  let bytes = readAll(log, 13);
  for (let turn = 0; manager.get(T0) === log; turn++) {
    assert.ok(turn < 10_000);
    if (sequence < 90) send(log, sequence++);
    log.updateHighWatermark(log.endOffset);
    bytes = readAll(log, 13);
    await pass(world);
  }
  const now = manager.get(T0)!;
  assert.deepEqual(readAll(now, 13), bytes);
  assert.deepEqual(moved, [now]);
  assert.equal(now.directory, '/b/t-0');
  assert.equal(now.topicId, TOPIC_ID);
  assert.deepEqual([now.startOffset, now.endOffset, now.highWatermark], [13, sequence, sequence]);
  assert.equal(now.epochs.latest, 3);
  assert.equal(now.producers.active()[0]?.lastSequence, sequence - 1);
  send(now, sequence++);
  assert.deepEqual(
    manager.directories().map(({ logs }) => logs.length),
    [0, 1],
  );
  for (let turn = 0; turn < 20; turn++) await pass(world);
  world.clock.advance(1000);
  for (let turn = 0; turn < 20; turn++) await pass(world);
  const fileSystem = world.disk;
  assert.equal(fileSystem.find('/a/t-0'), undefined);
  const names = (path: string): string[] => [
    ...(fileSystem.find(path) as { entries: Map<string, unknown> }).entries.keys(),
  ];
  assert.ok(!names('/a').some((name) => name.includes('delete')), 'the old files are removed after the delay');
  await runToEnd(world, manager.close());
});

test('a log move succeeds at every stage of a concurrent flush of the future log', async () => {
  for (let turns = 0; turns < 40; turns++) {
    let limit: number | undefined = 10;
    const disk = new SimulatedDisk({ random: seededRandom(1), mode: 'any', delaysAsync: true });
    const world = await start(disk, { moveBytesPerSecond: () => limit });
    const { manager } = world;
    const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
    for (let sequence = 0; sequence < 15; sequence++) send(log, sequence);
    manager.move(T0, '/b');
    const copy = manager.directories()[1]!.futures[0]!.log;
    // The throttle delays the last step of the move, but not the flush.
    while (copy.endOffset === 0) await pass(world);
    void copy.flush();
    for (let turn = 0; turn < turns; turn++) await pass(world);
    assert.equal(manager.get(T0), log);
    limit = undefined;
    world.clock.advance(1000);
    await moved(world);
    await runToEnd(world, copy.flush());
    assert.equal(copy.endOffset, 15);
    await runToEnd(world, manager.close());
  }
});

test('a transaction that is verified during a move begins in the new directory', async () => {
  const world = await start(newDisk());
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
  const log = world.manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  const verification = log.producers.beginVerification({ ...producer, supportsEpochBump: false });
  assert.ok('guard' in verification);
  world.manager.move(T0, '/b');
  await moved(world);
  const bytes = buildRecords({ ...producer, values: ['v'], transactional: true });
  assert.ok(
    world.manager.get(T0)!.appender.appendAsLeader(bytes, { leaderEpoch: 3, origin: 'client', verification }).ok,
  );
});

test('a move continues after a truncation, and after the start offset advances beyond the copy', async () => {
  const world = await start(newDisk(), { moveBytesPerSecond: () => 1000 });
  const { manager } = world;
  const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  for (let sequence = 0; sequence < 40; sequence++) send(log, sequence);
  manager.move(T0, '/b');
  for (let turn = 0; turn < 5; turn++) await pass(world);
  log.truncateTo(20);
  appendEach(log, ['other 20', 'other 21', 'other 22'], {});
  log.maintenance.advanceStartOffset(21);
  const bytes = readAll(log, 21);
  for (let turn = 0; manager.get(T0) === log; turn++) {
    assert.ok(turn < 10_000);
    world.clock.advance(1000);
    await pass(world);
  }
  const now = manager.get(T0)!;
  assert.deepEqual([now.startOffset, now.endOffset], [21, 23]);
  assert.deepEqual(readAll(now, 21), bytes);
  await runToEnd(world, manager.close());
});

test('a move to an unusable directory changes nothing and returns the reason', async () => {
  const world = await start(newDisk());
  const { manager } = world;
  assert.equal(manager.move(T0, '/c'), ErrorCode.LOG_DIR_NOT_FOUND);
  assert.equal(manager.move(T0, '/b'), ErrorCode.REPLICA_NOT_AVAILABLE);
  const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  assert.equal(manager.directoryOf(T0), '/b', 'the directory was remembered');
  assert.equal(manager.move(T0, '/b'), ErrorCode.NONE);
  assert.deepEqual(manager.directories()[0]!.futures, []);
  appendEach(log, ['a', 'b']);
  world.disk.failBelow('/a', 'ENOSPC');
  assert.equal(manager.move(T0, '/a'), ErrorCode.KAFKA_STORAGE_ERROR);
  world.disk.heal('/a');
  assert.equal(manager.move(T0, '/a'), ErrorCode.NONE);
  world.disk.failBelow('/a', 'EIO');
  for (let turn = 0; turn < 50; turn++) await pass(world);
  assert.deepEqual(
    manager.directories().map(({ online }) => online),
    [false, true],
  );
  assert.deepEqual(manager.directories()[0]!.futures, []);
  assert.equal(manager.move(T0, '/a'), ErrorCode.KAFKA_STORAGE_ERROR);
  appendEach(log, ['c']);
  assert.equal(log.endOffset, 3);
  await runToEnd(world, manager.close());
});

test('a move can be cancelled, and ends when its topic is deleted', async () => {
  const world = await start(newDisk(), { moveBytesPerSecond: () => 1 });
  const { manager } = world;
  const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  for (let sequence = 0; sequence < 40; sequence++) send(log, sequence);
  const copies = (): number => manager.directories()[1]!.futures.length;
  manager.move(T0, '/b');
  await pass(world);
  assert.equal(copies(), 1);
  assert.equal(manager.move(T0, '/a'), ErrorCode.NONE);
  assert.equal(copies(), 0);
  manager.move(T0, '/b');
  assert.ok(manager.delete(T0));
  assert.equal(copies(), 0);
  // A copy is removed only after its running commit.
  for (let turn = 0; turn < 50; turn++) await pass(world);
  world.clock.advance(2000);
  for (let turn = 0; turn < 50; turn++) await pass(world);
  const left = [...(world.disk.find('/b') as { entries: Map<string, unknown> }).entries.keys()];
  assert.ok(!left.some((name) => name.startsWith('t-')), left.join(' '));
  await runToEnd(world, manager.close());
});

test('the future log of a cancelled move is deleted only after its in-progress flush', async () => {
  const disk = new SimulatedDisk({ random: seededRandom(1), mode: 'any', delaysAsync: true });
  const world = await start(disk, { moveBytesPerSecond: () => 1 });
  const { manager } = world;
  const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  for (let sequence = 0; sequence < 15; sequence++) send(log, sequence);
  manager.move(T0, '/b');
  const copy = manager.directories()[1]!.futures[0]!.log;
  while (copy.endOffset === 0) await pass(world);
  const existsAfterFlush = copy.flush().catch(() => disk.find(copy.directory) !== undefined);
  manager.move(T0, '/a');
  for (let turn = 0; turn < 50; turn++) {
    world.clock.advance(1);
    await pass(world);
  }
  assert.equal(await existsAfterFlush, true);
  assert.equal(disk.find(copy.directory), undefined);
  await runToEnd(world, manager.close());
});

test('a crash at any operation of a move leaves the complete log in one directory', async () => {
  const outcomes = new Set<string | undefined>();
  let crashed = true;
  for (let crashAt = 1; crashed; crashAt += atDepth({ quick: 8, thorough: 1 })) {
    crashed = false;
    for (let seed = 0; seed < atDepth({ quick: 1, thorough: 8 }); seed++) {
      const disk = newDisk(seed * 1000 + crashAt);
      const world = await start(disk);
      const log = world.manager.getOrCreate(T0, TOPIC_ID, CONFIG);
      for (let sequence = 0; sequence < 30; sequence++) send(log, sequence);
      await runToEnd(world, log.flush());
      const bytes = readAll(log, 0);
      disk.crashAt = disk.operations + crashAt;
      world.manager.move(T0, '/b');
      for (let turn = 0; disk.isUp && turn < 60; turn++) await pass(world);
      if (disk.isUp) continue;
      crashed = true;
      disk.losePower();
      const after = await start(disk);
      const found = after.manager.get(T0);
      assert.ok(found !== undefined, `crash at ${crashAt}, seed ${seed}: the log is there`);
      assert.deepEqual(readAll(found, 0), bytes);
      assert.equal(found.producers.active()[0]?.lastSequence, 29);
      outcomes.add(after.manager.directoryOf(T0));
      send(found, 30);
      // An interrupted move begins again and completes.
      if (after.manager.directories()[1]!.futures.length > 0) await moved(after);
      await runToEnd(after, after.manager.close());
    }
  }
  assert.deepEqual([...outcomes].sort(), ['/a', '/b']);
});

for (const [what, startOffset, endOffset] of [
  ['begins with a gap', 0, 22],
  ['starts inside a batch', 6, 22],
  ['ends with a gap', 0, 15],
  ['is only a gap', 1, 3],
] as const) {
  test(`a log that ${what} has the same offsets after a move and a power loss`, async () => {
    const world = await start(newDisk());
    const log = world.manager.getOrCreate(T0, TOPIC_ID, CONFIG);
    log.writes.beginEpoch(2);
    for (const baseOffset of [5, 10, 20]) {
      assert.ok(
        log.appender.appendAsFollower(buildRecords({ values: ['a', 'b'.repeat(700)], baseOffset, leaderEpoch: 3 })).ok,
      );
    }
    log.truncateTo(endOffset);
    log.maintenance.advanceStartOffset(startOffset);
    const stateOf = (each: Log) => [each.startOffset, each.endOffset, readAll(each, startOffset)];
    const [state, epochs] = [stateOf(log), [...log.epochs.entries]];
    world.manager.move(T0, '/b');
    await moved(world);
    assert.deepEqual(stateOf(world.manager.get(T0)!), state);
    assert.deepEqual(world.manager.get(T0)!.epochs.entries, epochs);
    world.disk.losePower();
    assert.deepEqual(stateOf((await start(world.disk)).manager.get(T0)!), state);
  });
}

test('a move keeps the arrival time of a backfill, and does not take other old records for one', async () => {
  const world = await start(newDisk());
  const { manager, clock } = world;
  const log = manager.getOrCreate(T0, TOPIC_ID, CONFIG);
  const append = (timestamp: number) =>
    assert.ok(
      log.appender.appendAsLeader(buildRecords({ values: ['x'.repeat(1500)], timestamp }), {
        leaderEpoch: 0,
        origin: 'client',
      }).ok,
    );
  const arrivalMs = clock.wallMs();
  for (const timestamp of [arrivalMs - CONFIG.retentionMs + 1, 1000]) append(timestamp);
  clock.advance(1000);
  assert.equal(manager.move(T0, '/b'), ErrorCode.NONE);
  await moved(world);
  const summaries = manager.get(T0)!.maintenance.segmentSummaries();
  // The copy may have both batches in one segment.
  assert.deepEqual(
    summaries.flatMap(({ backfillMs }) => backfillMs ?? []),
    [arrivalMs],
  );
});
