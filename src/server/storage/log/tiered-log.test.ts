import assert from 'node:assert/strict';
import { readFileSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { AssertionError } from '../../../common/base/assert.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { plain } from '../producers/producers.test-support.ts';
import { openLog } from '../recovery/open-log.ts';
import { appendEach, FIRST_TIMESTAMP, newLog, testDependencies, withDirectory } from './log.test-support.ts';
import type { Log } from './log.ts';
import {
  BATCH_BYTES,
  baseOffsets,
  coordinate,
  filledLog,
  logFixture,
  pathOf,
  produce,
} from './log-fixture.test-support.ts';

const LATER = FIRST_TIMESTAMP + 10_000;
const tier = { localRetentionMs: 1, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: -1, isCopyDisabled: false };

/** Segments at 0, 2 and 4, all past both retentions. */
function withLog(run: (log: Log) => Promise<void> | void): Promise<void> {
  return withDirectory(async (directory) => {
    const log = newLog(directory, { segmentBytes: 150, retentionMs: 1, tier });
    appendEach(log, ['a', 'b', 'c', 'd', 'e', 'f']);
    try {
      await run(log);
    } finally {
      await log.close();
    }
  });
}

function freeDisk(log: Log, upTo: number): void {
  log.maintenance.markTiered(upTo);
  log.maintenance.applyRetention(LATER);
}

const startsOf = (log: Log) => [log.startOffset, log.localStartOffset];

test('a tiered log deletes only uploaded segments, and rolls an expired active segment', () =>
  withLog((log) => {
    assert.equal(log.maintenance.applyRetention(LATER), 0);
    assert.deepEqual(
      log.maintenance.segmentSummaries().map(({ baseOffset }) => baseOffset),
      [0, 2, 4, 6],
    );
    freeDisk(log, 3);
    assert.deepEqual(startsOf(log), [0, 2]);
    assert.equal(log.epochs.epochOf(0), 0);
  }));

test('the start offset stays below the local log if the checkpoint or the leader epochs are lost', () =>
  withLog(async (log) => {
    log.maintenance.advanceStartOffset(1);
    freeDisk(log, 4);
    await log.close();
    const reopen = async (startOffset: number | undefined) => {
      const { directory, topic, partition, config } = log;
      const opened = await openLog({ directory, topic, partition, config, startOffset }, testDependencies());
      await opened.close();
      return startsOf(opened);
    };
    for (const checkpointed of [1, undefined]) assert.deepEqual(await reopen(checkpointed), [1, 4]);
    assert.deepEqual(await reopen(0), [0, 4], 'as in Kafka, an old checkpoint counts');
    rmSync(`${log.directory}/leader-epoch-checkpoint`);
    assert.deepEqual(await reopen(1), [1, 4]);
    assert.deepEqual(await reopen(1), [1, 4], 'with the rebuilt epochs');
  }));

test('rebuilt leader epochs do not determine the start offset after local retention has passed them', () =>
  withLog(async (log) => {
    freeDisk(log, 2);
    await log.close();
    rmSync(`${log.directory}/leader-epoch-checkpoint`);
    const { directory, topic, partition, config } = log;
    const reopen = () => openLog({ directory, topic, partition, config, startOffset: 0 }, testDependencies());
    const rebuilt = await reopen();
    rebuilt.updateHighWatermark(6);
    freeDisk(rebuilt, 4);
    await rebuilt.close();
    const opened = await reopen();
    await opened.close();
    assert.deepEqual(startsOf(opened), [0, 4]);
  }));

test('a truncation below the local log does not move the start offset, and resets the tiered offset', () =>
  withLog((log) => {
    freeDisk(log, 4);
    log.updateHighWatermark(0);
    log.truncateTo(3);
    assert.deepEqual([log.startOffset, log.maintenance.tieredTo], [0, 0]);
  }));

test('without tiered storage, the log starts at its first local segment', () =>
  withLog((log) => {
    freeDisk(log, 4);
    log.setConfig({ ...log.config, tier: undefined });
    assert.deepEqual(startsOf(log), [4, 4]);
  }));

test('a corrupt or truncated segment cannot be uploaded', () =>
  withLog(async (log) => {
    const [first, second] = [(await log.maintenance.closedSegment(0))!, (await log.maintenance.closedSegment(2))!];
    assert.deepEqual([second.nextOffset, second.epochs], [4, [{ epoch: 0, startOffset: 2 }]]);
    const bytes = readFileSync(first.path);
    bytes[bytes.length - 2]! ^= 1;
    writeFileSync(first.path, bytes);
    await assert.rejects(log.maintenance.closedSegment(0), /corrupt batch/);
    assert.ok(second.isUnchanged());
    log.updateHighWatermark(0);
    log.truncateTo(3);
    assert.ok(!second.isUnchanged());
  }));

test('a segment that is deleted while it is prepared for upload breaks no invariant', (context) =>
  withLog(async (log) => {
    const broken: string[] = [];
    AssertionError.onCreated = ({ message }) => broken.push(message);
    context.after(() => {
      AssertionError.onCreated = undefined;
    });
    const prepared = log.maintenance.closedSegment(0);
    freeDisk(log, 4);
    assert.equal(await prepared, undefined);
    assert.deepEqual(broken, []);
  }));

test('an uploaded segment with a future timestamp expires locally based on its modification time', () =>
  withLog((log) => {
    appendEach(log, ['future'], { timestamp: LATER + 1_000_000 });
    appendEach(log, ['h', 'i']);
    log.maintenance.markTiered(8);
    const path = `${log.directory}/${'6'.padStart(20, '0')}.log`;
    utimesSync(path, LATER / 1000, LATER / 1000);
    log.maintenance.applyRetention(LATER);
    assert.deepEqual(startsOf(log), [0, 6]);
    log.maintenance.applyRetention(LATER + 2);
    assert.deepEqual(startsOf(log), [0, 8]);
  }));

test('local retention applies by size or by age, unless the policy keeps the segments', () => {
  for (const [localRetentionBytes, localRetentionMs, localStart, policy = {}] of [
    [-1, -1, 0],
    [5 * BATCH_BYTES, -1, 4],
    [-1, 1, 4],
    [-1, 0, 8],
    [-1, 0, 0, { keepsSegments: true }],
  ]) {
    const { log } = filledLog(9, { policy, tier: { ...tier, localRetentionBytes, localRetentionMs } });
    log.maintenance.markTiered(8);
    log.maintenance.applyRetention(FIRST_TIMESTAMP + 8);
    assert.deepEqual([...startsOf(log), baseOffsets(log).at(-1)], [0, localStart, 8]);
    log.maintenance.advanceStartOffset(8);
    log.maintenance.applyRetention(0);
    assert.deepEqual(log.maintenance.segmentSummaries(), [
      {
        baseOffset: 8,
        nextOffset: 9,
        sizeBytes: BATCH_BYTES,
        maxTimestamp: FIRST_TIMESTAMP + 8,
        backfillMs: undefined,
      },
    ]);
  }
});

test('on a full disk, an expired segment rolls only if it is large, the only one, and the reserve allows it', () => {
  for (const [sizes, reservedFor, expected] of [
    [[140], ['roll'], [0, 1]],
    [[140], [], [0]],
    [[120], ['roll'], [0]],
    [[140, 140], ['roll'], [0, 1]],
  ]) {
    const { log, diskSpace } = logFixture({ tier, segmentBytes: 200_000 });
    for (const size of sizes) coordinate(log, plain(size * 1000));
    Object.assign(diskSpace, { isFull: true, reservedFor });
    log.maintenance.applyRetention(LATER);
    assert.deepEqual(baseOffsets(log), expected);
  }
});

test('retention and compaction are suspended until it is known whether the log has tiered records', () => {
  const assumed = { ...tier, isAssumed: true };
  const untiered = { ...testLogConfig, compactPolicy: true };
  for (const [decision, start] of [
    [undefined, 4],
    [{ deletesTierOnDisable: true }, 4],
    [{ attachment: { partitions: [] } }, 4],
    [{ tier }, 0],
  ]) {
    const { log } = filledLog(5, { tier: assumed });
    freeDisk(log, 4);
    log.setConfig(untiered);
    const { retentionMs, retentionBytes, compactPolicy } = log.config;
    assert.deepEqual([log.startOffset, retentionMs, retentionBytes, compactPolicy], [0, -1, -1, false]);
    if (decision === undefined) log.dropAssumedTier();
    else log.setConfig({ ...untiered, ...decision });
    assert.deepEqual(
      [log.config, log.startOffset, log.maintenance.tieredTo],
      [{ ...untiered, ...decision }, start, 4 - start],
    );
  }
  const { log } = filledLog(1, { tier: assumed });
  log.setConfig(untiered);
  assert.equal(log.config, untiered, 'all its records are local');
});

test('an attached log takes its offsets from the config, unless it has records of its own', () => {
  for (const [records, range, offsets, epochs] of [
    [0, [3, 8], [3, 8, 8], [3]],
    [0, [0, 0], [0, 0, 0], []],
    [1, [3, 8], [0, 0, 1], [0]],
  ]) {
    const { log } = filledLog(records);
    log.setConfig({ ...log.config, attachment: { partitions: [range] } });
    log.setConfig(log.config);
    assert.deepEqual([log.isAttached, ...startsOf(log), log.highWatermark], [records === 0, ...offsets]);
    assert.deepEqual(
      log.epochs.entries.map(({ startOffset }) => startOffset),
      epochs,
    );
    assert.equal(log.truncations, log.localStartOffset > 0 ? 1 : 0);
  }
});

test('a closed segment is uploaded with its own epochs and with intact indexes', async () => {
  for (const damaged of ['4.index', '4.timeindex']) {
    const { log: first, reopen, fileSystem, overwrite } = filledLog(8);
    produce(first, plain(), 1);
    const log = await reopen();
    const indexes = ['4.index', '4.timeindex'].map((name) => Buffer.from(fileSystem.readFile(pathOf(name))));
    overwrite(damaged, 12, 0xff);
    const copy = await log.maintenance.closedSegment(4);
    assert.deepEqual([copy.offsetIndex, copy.timeIndex], indexes);
    assert.deepEqual(
      [copy.nextOffset, copy.epochs, copy.lineage],
      [8, [{ epoch: 0, startOffset: 4 }], [{ epoch: 0, startOffset: 0 }]],
    );
    for (const offset of [-1, 5, 8]) assert.equal(await log.maintenance.closedSegment(offset), undefined);
    await assert.rejects(log.maintenance.closedSegment(4, AbortSignal.abort()), { name: 'AbortError' });
    await assert.rejects(log.maintenance.closedSegment(4, undefined, { intactBytes: async () => 7 }), {
      remedy: /to 7 bytes/,
    });
    log.truncateTo(8);
    assert.equal(copy.isUnchanged(), false);
  }
});
