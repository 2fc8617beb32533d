import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { reaches } from '../../../common/base/marks.test-support.ts';
import { forEachSeed } from '../../../common/base/random-tests.test-support.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { CLEAN_SHUTDOWN_FILE, writeCleanShutdown } from '../base/clean-shutdown.ts';
import { compactOnce } from '../cleaner/compaction.test-support.ts';
import { stateOf } from '../log/log-fixture.test-support.ts';
import { verifyDirectory } from '../verify/verify.ts';
import { BLOCK_BYTES } from './journal-format.ts';
import { simulateJournal } from './journal-model.test-support.ts';
import { COMMITS_PER_FILE, JournalWorld, MAX_AGE_MS } from './journal-world.test-support.ts';

const SEGMENT = '/a/t-0/00000000000000000000.log';
const [FIRST_FILE, SECOND_FILE] = ['/a/sluice-journal-a', '/a/sluice-journal-b'];
const numbered = (count: number) => Array.from({ length: count }, (_, index) => `record ${index}`);

/** A world whose log has `first` in its segment, and `values` in the journal. */
async function journaled(values: readonly string[], options?) {
  const world = await JournalWorld.started(options);
  const log = await world.journaledLog();
  const durableBytes = log.size;
  await world.write(log, ...values);
  /** Kills the broker, and drops what the segment has only in the page cache. Returns the disk for further changes. */
  const crash = () => {
    const fileSystem = world.disk.boot();
    fileSystem.openExisting(SEGMENT).truncateSync(durableBytes);
    return fileSystem;
  };
  return { world, log, crash, durableBytes };
}

const failing =
  (operation: string, path: RegExp, code = 'EIO') =>
  (each, at) =>
    each === operation && path.test(at) ? { code } : undefined;

test('random operations, faults and power failures break no invariant', () =>
  forEachSeed({ quick: 12, thorough: 1000 }, simulateJournal));

describe('a commit', () => {
  test('makes the records of many logs durable with one fsync', async () => {
    const world = await JournalWorld.started();
    const topics = ['t', 'u', 'v', 'w', 'x'];
    const logs = [];
    for (const topic of topics) logs.push(await world.journaledLog(topic));
    const sendToAll = () => world.run(Promise.all(logs.map((log) => world.send(log, 'second'))));
    assert.deepEqual(await world.syncsOf(sendToAll), ['sluice-journal-a']);
    assert.deepEqual([logs[0].committableOffset, logs[0].recoveryPoint], [2, 0]);
    assert.equal(world.manager.fsyncWaits()[0][1].count, 2 * logs.length);
    await world.losePowerAndStart();
    for (const topic of topics) assert.deepEqual(world.values(topic), ['first', 'second']);
  });

  test('acknowledges and exposes nothing before its fsync has ended', async () => {
    const { world, log } = await journaled([]);
    const { promise, resolve } = Promise.withResolvers<void>();
    world.disk.syncDelay = () => promise;
    const acknowledged = world.send(log, 'second');
    await world.settle();
    assert.deepEqual([await stateOf(acknowledged), log.endOffset, log.committableOffset], ['pending', 2, 1]);
    resolve();
    await world.run(acknowledged);
    assert.equal(log.committableOffset, 2);
  });

  test('does not wait for the flushes of logs', async () => {
    const { world, log } = await journaled(['second']);
    world.disk.syncDelay = (path) => (path.endsWith('.log') ? new Promise(() => undefined) : undefined);
    void log.flush();
    for (const topic of ['u', 'v', 'w', 'x']) void world.send(world.log(topic), 'first');
    await world.settle();
    await world.write(log, 'third');
  });

  test("takes the records that arrive during a log's own fsync", async () => {
    const world = await JournalWorld.started();
    await world.journaledLog('other');
    const log = world.log();
    const later = [];
    world.disk.syncDelay = (path) => void (path === SEGMENT && later.push(world.send(log, 'second')));
    const syncs = await world.syncsOf(() => world.write(log, 'first').then(() => world.run(later[0])));
    assert.deepEqual(syncs, ['0.log', 'partition.metadata', 't-0', 'a', 'sluice-journal-a']);
  });

  for (const [when, value, prepare, synced] of [
    ['for a large write', 'x'.repeat(300_000), () => undefined, ['0.log']],
    ['after a roll', 'v', (log) => log.maintenance.roll(), ['1.log', 't-0']],
    ['after a new mark', 'v', (log) => log.marks.add('queue'), ['0.log', 't-0']],
  ]) {
    test(`is the log's own fsync ${when}`, async () => {
      const { world, log } = await journaled([], { maxFileBytes: 2 ** 24 });
      prepare(log);
      assert.deepEqual(await world.syncsOf(() => world.write(log, value)), synced);
      assert.deepEqual(await world.syncsOf(() => world.write(log, 'next')), ['sluice-journal-a']);
    });
  }

  test('that fails acknowledges nothing, and its file gets no more commits', async () => {
    const { world, log } = await journaled(['second']);
    world.disk.fault = failing('sync', /journal-a/);
    world.disk.syncDelay = (path) =>
      path === SEGMENT ? new Promise((resolve) => world.clock.after(500, resolve)) : undefined;
    const acknowledged = world.send(log, 'third');
    await world.settle();
    assert.equal(await stateOf(acknowledged), 'pending');
    await world.run(acknowledged);
    await world.settle(1000);
    assert.deepEqual(world.journalPaths(), [SECOND_FILE]);
    assert.match(world.problems[0].message, /Cannot write the journal/);
    assert.deepEqual(await world.syncsOf(() => world.write(log, 'fourth')), ['sluice-journal-b']);
    await world.settle(11_000);
    assert.deepEqual([world.journalPaths().length, world.problems.length], [2, 1]);
  });
});

describe('an append right after a truncation', () => {
  /** The flush of the truncation has begun to fsync the segment. */
  async function truncating() {
    const fixture = await journaled(['second', 'third']);
    const { world, log } = fixture;
    const { promise, resolve } = Promise.withResolvers<void>();
    world.disk.syncDelay = (path) => (path === SEGMENT ? promise : undefined);
    log.updateHighWatermark(0);
    log.truncateTo(2);
    await world.settle();
    const acknowledged = world.send(log, 'next');
    await world.settle();
    return { ...fixture, acknowledged, endFsync: resolve };
  }

  test('cancels no entries while an fsync that may have failed is running', async () => {
    const { world, crash, acknowledged, endFsync } = await truncating();
    world.disk.fault = failing('sync', /\.log$/);
    endFsync();
    await assert.rejects(world.run(acknowledged));
    world.disk.fault = undefined;
    crash();
    await world.start();
    assert.deepEqual(world.values().slice(0, 2), ['first', 'second']);
  });

  test('does not wait for that fsync if the log was emptied', async () => {
    const { world, log, endFsync } = await truncating();
    endFsync();
    await world.settle();
    await world.write(log, 'own fsync', 'journaled');
    world.disk.syncDelay = (path) => (path === SEGMENT ? new Promise(() => undefined) : undefined);
    void log.flush();
    await world.settle();
    log.truncateFullyAndStartAt(0);
    const outcome = log.appender.appendAsFollower(
      buildBatch({ records: [{ key: null, value: Buffer.from('kept'), timestamp: 0 }] }),
    );
    assert.deepEqual([outcome.ok, world.values()], [true, ['kept']]);
  });

  test('is written when that fsync has ended', async () => {
    const { world, acknowledged, endFsync } = await truncating();
    endFsync();
    await world.run(acknowledged);
    assert.deepEqual(world.problems, []);
    await world.losePowerAndStart();
    assert.deepEqual(world.values(), ['first', 'second', 'next']);
  });
});

describe('the files', () => {
  test('are created at their first use, and a clean shutdown deletes them', async () => {
    const world = await JournalWorld.started();
    world.log();
    await world.settle(5000);
    assert.deepEqual(world.journalPaths(), []);
    await world.write(await world.journaledLog(), 'second');
    assert.deepEqual(world.journalPaths(), [FIRST_FILE, SECOND_FILE]);
    await world.run(world.manager.close());
    world.disk.losePower();
    assert.deepEqual([world.journalPaths(), world.disk.find(`/a/${CLEAN_SHUTDOWN_FILE}`) !== undefined], [[], true]);
    await world.start();
    assert.deepEqual(world.values(), ['first', 'second']);
  });

  test('are used in turns, and replay ignores the commits of earlier rounds', async () => {
    const values = numbered(2 * COMMITS_PER_FILE + 2);
    const world = await JournalWorld.started();
    const log = await world.journaledLog();
    for (const value of values) await world.write(log, value).then(() => world.settle());
    assert.deepEqual(
      world.journalPaths().map((path) => world.fileSystem.sizeOf(path)),
      [8 * BLOCK_BYTES, 8 * BLOCK_BYTES],
    );
    assert.equal(log.recoveryPoint >= 2 * COMMITS_PER_FILE, true);
    await world.losePowerAndStart();
    assert.deepEqual(
      [world.values(), world.problems.filter(({ message }) => /journal/.test(message))],
      [['first', ...values], []],
    );
  });

  test('lose their old entries, and then cause no writes', async () => {
    const { world } = await journaled(['secret']);
    await world.settle(MAX_AGE_MS - 1000);
    assert.equal(world.journalHas('secret'), true);
    await world.settle(3000);
    assert.equal(world.journalHas('secret'), false);
    await world.settle(120_000);
    const { operations } = world.disk;
    await world.settle(2 * MAX_AGE_MS);
    assert.equal(world.disk.operations, operations);
  });

  test('lose the old entries of a full file even if the other one gets none', async () => {
    for (const count of [COMMITS_PER_FILE - 1, COMMITS_PER_FILE, COMMITS_PER_FILE + 1]) {
      const { world, log } = await journaled([...numbered(count - 1), 'secret']);
      await world.settle(MAX_AGE_MS / 2);
      await world.write(log, 'later');
      await world.settle(MAX_AGE_MS / 2 + 3000);
      assert.equal(world.journalHas('record 1'), false, `${count} commits`);
    }
  });

  test('take at most a sixteenth of the free space', async () => {
    for (const [freeBytes, expected] of [
      [2 ** 24, 2 ** 20],
      [2 ** 22, 0],
    ]) {
      const world = await JournalWorld.started({ maxFileBytes: 2 ** 26 });
      await world.settle(1000);
      world.disk.capacityBytes = world.disk.usedBytes + freeBytes;
      await world.write(await world.journaledLog(), ...numbered(300));
      const bytes = world.journalPaths().reduce((sum, path) => sum + world.fileSystem.sizeOf(path), 0);
      assert.ok(bytes <= expected && bytes >= 0.9 * expected, `${bytes} bytes`);
    }
  });

  test('are deleted on a full disk, where logs fsync themselves', async () => {
    const { world, log } = await journaled(['second']);
    world.disk.fault = failing('write', /journal|reserve/, 'ENOSPC');
    await world.write(log, 'third');
    await world.settle(1000);
    assert.deepEqual(world.journalPaths(), []);
    await world.losePowerAndStart();
    assert.deepEqual(world.values(), ['first', 'second', 'third']);
  });

  test('keep the entries of an offline log, which the broker names, until a restart restores them', async () => {
    const { world, log, crash } = await journaled(['second']);
    const other = await world.journaledLog('other');
    world.disk.fault = failing('sync', /t-0.*\.log/, 'EACCES');
    await assert.rejects(world.run(log.flush()));
    for (const value of numbered(3 * COMMITS_PER_FILE)) await world.write(other, value);
    await world.settle(2 * MAX_AGE_MS);
    const kept = world.problems.filter(({ message }) => /Keeping a journal file/.test(message));
    assert.deepEqual(
      kept.map(({ name }) => name),
      ['t-0'],
    );
    await world.run(world.manager.close());
    assert.equal(world.fileSystem.exists(`/a/${CLEAN_SHUTDOWN_FILE}`), false);
    world.disk.fault = undefined;
    crash();
    await world.start();
    assert.deepEqual([world.values(), world.values('other').length], [['first', 'second'], 1 + 3 * COMMITS_PER_FILE]);
  });
});

describe('replay', () => {
  test('restores records without a warning or a stray copy, and deletes the journal', async () => {
    const { world, crash } = await journaled(['second', 'third']);
    crash();
    await reaches('journal restores batches', () => world.start());
    assert.deepEqual([world.values(), world.problems, world.journalPaths()], [['first', 'second', 'third'], [], []]);
    assert.deepEqual(world.fileSystem.list('/a').filter(({ directory }) => directory).length, 1);
  });

  test('survives a power failure at each of its operations', async () => {
    for (let operations = 1, hasCrashed = true; hasCrashed; operations++) {
      const { world, crash } = await journaled(numbered(COMMITS_PER_FILE), { seed: operations, mode: 'unordered' });
      crash().openExisting(SEGMENT).syncNow();
      await world.start(operations).catch(() => undefined);
      hasCrashed = !world.disk.isUp;
      await world.losePowerAndStart();
      assert.deepEqual(world.values(), ['first', ...numbered(COMMITS_PER_FILE)], `operation ${operations}`);
    }
  });

  test('repairs a base offset, which no checksum covers', async () => {
    const { world, durableBytes } = await journaled(['second']);
    world.disk
      .boot()
      .openExisting(SEGMENT)
      .writeSync([Buffer.alloc(8)], durableBytes);
    await world.start();
    assert.deepEqual([world.values(), world.problems], [['first', 'second'], []]);
  });

  test('keeps another valid batch, and applies none of the later entries', async () => {
    const { world, crash, durableBytes } = await journaled(['second', 'third']);
    const records = [{ key: Buffer.from('k'), value: Buffer.from('other'.repeat(20)), timestamp: 1 }];
    crash()
      .openExisting(SEGMENT)
      .writeSync([buildBatch({ records, baseOffset: 1, leaderEpoch: 0 })], durableBytes);
    await world.start();
    assert.deepEqual(world.values(), ['first', 'other'.repeat(20)]);
  });

  test('keeps a segment that a release without a journal has rewritten since the crash', async () => {
    const { world, crash } = await journaled(['second']);
    const records = [{ key: Buffer.from('k'), value: Buffer.from('other'.repeat(100)), timestamp: 1 }];
    crash().replaceFile(SEGMENT, buildBatch({ records, baseOffset: 0, leaderEpoch: 0 }));
    await world.start();
    assert.deepEqual(world.values(), ['other'.repeat(100)]);
    assert.match(JSON.stringify(world.problems), /another program has changed their log/);
  });

  test('creates no segment and leaves no hole', async () => {
    for (const damage of [(files) => files.remove(SEGMENT), (files) => files.openExisting(SEGMENT).truncateSync(0)]) {
      const { world, crash } = await journaled(['second']);
      damage(crash());
      await world.start();
      assert.deepEqual([world.values(), world.fileSystem.sizeOf(SEGMENT)], [[], 0]);
    }
  });

  for (const [event, change, expected] of [
    ['a flushed truncation', ({ world, log }) => log.truncateTo(1) && world.run(log.flush()), ['first']],
    [
      'a truncation and a shorter append',
      ({ world, log }) => log.truncateTo(1) && world.write(log, 'x'),
      ['first', 'x'],
    ],
    [
      'a recreation of the topic',
      ({ world, log }) => world.manager.delete(log) && world.write(world.log(), 'other'),
      ['other'],
    ],
    [
      'compaction',
      async ({ world, log }) => {
        await world.run(world.send(log, 'newer', 'second'));
        log.maintenance.roll();
        log.updateHighWatermark(log.endOffset);
        await world.run(compactOnce(log, world.clock));
      },
      ['first', 'third', 'newer'],
    ],
  ]) {
    test(`does not undo ${event}`, async () => {
      const fixture = await journaled(['second', 'third'], { config: { compactPolicy: true } });
      fixture.log.updateHighWatermark(0);
      await change(fixture);
      await fixture.world.start();
      assert.deepEqual([fixture.world.values(), fixture.world.problems], [expected, []]);
    });
  }

  test('is not needed for a log that was set aside', async () => {
    const { world, log } = await journaled(['second']);
    let path = '';
    const syncs = await world.syncsOf(async () => {
      path = world.manager.setAside(log, 1);
    });
    assert.deepEqual(syncs.slice(0, 2), ['0.log', 't-0']);
    assert.ok(world.fileSystem.list(path).every(({ name }) => !name.includes('journal')));
  });

  for (const [block, isReported, expected] of [
    [0, false, ['first', 'second', 'third']],
    [1, true, ['first']],
    [2, false, ['first', 'second']],
  ]) {
    test(`${isReported ? 'reports' : 'tolerates'} damage to block ${block} of a file with three`, async () => {
      const { world, crash } = await journaled(['second', 'third']);
      crash()
        .openExisting(FIRST_FILE)
        .writeSync([Buffer.from([0xff, 0xff])], block * BLOCK_BYTES + 20);
      await world.start();
      assert.deepEqual(
        [world.values(), world.problems.map(({ message }) => message)],
        [expected, isReported ? ['The journal is damaged; acknowledged records may be lost'] : []],
      );
    });
  }

  test('that fails for one log leaves only that log offline, and keeps its entries', async () => {
    const { world, crash } = await journaled(['second']);
    await world.write(await world.journaledLog('other'), 'dropped');
    crash();
    world.disk.fault = failing('write', /t-0.*\.log/, 'ENOSPC');
    await world.start();
    assert.deepEqual([[...world.manager.offlineLogs.keys()], world.journalPaths()], [['t-0'], [FIRST_FILE]]);
    assert.match(world.problems[0].remedy, /^Free up space on the disk, then restart the broker/);
    world.manager.noteFull('/a');
    await world.settle(2000);
    await world.write(world.log('other'), 'dropped too');
    assert.equal(world.problems.at(-1).message, 'The disk has free space again, but some partitions are still offline');
    const other = world.log('other');
    other.updateHighWatermark(0);
    other.truncateTo(1);
    await world.run(world.manager.close());
    world.disk.fault = undefined;
    await world.start();
    assert.deepEqual([world.values(), world.values('other')], [['first', 'second'], ['first']]);
  });

  test('ignores a journal that a release without one has left behind', async () => {
    const { world, crash } = await journaled(['second']);
    writeCleanShutdown('/a', 1, crash());
    await world.start();
    assert.deepEqual(
      world.problems.map(({ message, names }) => [message, names]),
      [['Deleting an outdated journal; acknowledged records may be lost', 't-0']],
    );
    await world.losePowerAndStart();
    assert.deepEqual([world.values(), world.journalPaths()], [['first'], []]);
  });

  test('ignores the journal of another directory, and deletes it', async () => {
    const [{ world, crash }, other] = [await journaled(['second']), await journaled(['foreign'], { seed: 2 })];
    crash().replaceFile(FIRST_FILE, other.world.fileSystem.readFile(FIRST_FILE));
    await world.start();
    assert.deepEqual([world.values(), world.journalPaths()], [['first'], []]);
  });

  for (const path of ['/a', '/a/t-0']) {
    test(`is announced first by the verification of ${path}, which checks only below the recovery point`, async () => {
      const { world, log, crash, durableBytes } = await journaled([]);
      await world.run(world.manager.close());
      await world.start();
      await world.write(await world.journaledLog(), 'second');
      await world.settle(6000);
      const fileSystem = crash();
      const problemsAfter = async (bytes: Buffer, position: number) => {
        fileSystem.openExisting(SEGMENT).writeSync([bytes], position);
        const findings = [];
        await world.run(verifyDirectory(path, { onFinding: (finding) => findings.push(finding) }, fileSystem));
        assert.match(findings[0].problem, /a replay of the journal is pending.* 1 partition were not checked/);
        return findings.filter(({ severity }) => severity !== 'note').map(({ problem }) => problem);
      };
      // The file has kept its size, but not its bytes.
      assert.deepEqual(await problemsAfter(Buffer.alloc(log.size), durableBytes), []);
      assert.deepEqual(await problemsAfter(Buffer.from('?'), durableBytes - 2), [
        'the batch does not match its checksum',
      ]);
    });
  }
});

test('logs that are created together share the fsync of their log directory', async () => {
  const world = await JournalWorld.started();
  await world.journaledLog();
  const logs = numbered(20).map((_, index) => world.log(`u${index}`));
  const syncs = await world.syncsOf(() => world.run(Promise.all(logs.map((log) => world.send(log, 'first')))));
  assert.deepEqual([syncs.length, syncs.filter((name) => name === 'a').length], [3 * 20 + 1, 1]);
});

test('a recreated log acknowledges nothing while the checkpoint has the start offset of the earlier one', async () => {
  const { world, log } = await journaled(['second', 'third']);
  log.updateHighWatermark(3);
  log.maintenance.advanceStartOffset(2);
  await world.run(log.maintenance.persistStartOffset());
  await world.run(world.disk.boot().removeTree('/a/t-0'));
  await world.start();
  await world.write(world.log(), 'new');
  await world.losePowerAndStart();
  assert.deepEqual(world.values(), ['new']);
});

test('a log whose deletion was durable before the checkpoint does not count as lost', async () => {
  for (const [path, expected] of [
    [`/a/t-0.${'0'.repeat(32)}-delete`, undefined],
    ['/elsewhere', 2],
  ]) {
    const { world, log } = await journaled(['second']);
    log.updateHighWatermark(2);
    await world.settle(6000);
    world.disk.boot().rename('/a/t-0', path);
    await world.start();
    assert.equal(world.manager.checkpointedHighWatermark({ topic: 't', partition: 0 }), expected);
  }
});
