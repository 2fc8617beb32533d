import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { LogMove } from '../directories/log-move.ts';
import { openLog } from '../recovery/open-log.ts';
import { appendEach, buildRecords, JumpingClock, newLog, testDependencies } from './log.test-support.ts';
import { Log } from './log.ts';
import type { TierStart } from './log-trimmer.ts';

const tier = { localRetentionMs: -1, localRetentionBytes: -1, copyLagMs: 0, copyLagBytes: -1, isCopyDisabled: false };
const EPOCHS = [
  { epoch: 1, startOffset: 10 },
  { epoch: 3, startOffset: 40 },
];
const IN_TRANSACTION = { values: ['open'], producerId: 7, producerEpoch: 0, baseSequence: 0, transactional: true };
const dependenciesOf = (fileSystem: FileSystem) => testDependencies({ fileSystem, clock: new JumpingClock() });
const bootDisk = () => new SimulatedDisk({ random: seededRandom(1) }).boot();

/** The last tiered record, at offset 99, begins a transaction. */
function tierStart(): TierStart {
  const leader = newLog('/t-0', {}, dependenciesOf(bootDisk()));
  assert.ok(leader.appender.appendAsFollower(buildRecords({ ...IN_TRANSACTION, baseOffset: 99, leaderEpoch: 3 })).ok);
  const producers = [...Log.partsOf(leader).producers.entries.values()];
  return { startOffset: 10, offset: 100, epochs: [{ epoch: 1, startOffset: 5 }, EPOCHS[1]!], producers };
}

function assertStarted(log: Log, message?: string): void {
  const { startOffset, localStartOffset, epochs, lastStableOffset } = log;
  assert.deepEqual([startOffset, localStartOffset, lastStableOffset, epochs.entries], [10, 100, 99, EPOCHS], message);
  assert.ok(log.producers.hasAppended(buildRecords(IN_TRANSACTION)), message);
}

/** The epochs and snapshots of records that the log does not have. */
function stateAbove(log: Log): unknown[] {
  const snapshots = Log.partsOf(log).snapshots.offsets.filter((offset) => offset > log.endOffset);
  return [...log.epochs.entries.filter(({ epoch }) => epoch > 0), ...snapshots];
}

test('after a crash at any step of initialization from tiered storage, a log is either fully initialized or has skipped no offsets', async () => {
  const start = tierStart();
  const outcomes = new Set<boolean>();
  for (const mode of ['kill', 'journal', 'unordered'] as const) {
    for (let step = 0, isComplete = false; !isComplete; step++) {
      const disk = new SimulatedDisk({ random: seededRandom(step), mode: mode === 'kill' ? 'journal' : mode });
      const fileSystem = disk.boot();
      const log = newLog('/t-0', { tier }, dependenciesOf(fileSystem));
      fileSystem.syncDirectory('/');
      appendEach(log, ['a', 'b']);
      await log.flush();
      disk.crashAt = disk.operations + step;
      try {
        log.startFromTier(start);
        assertStarted(log);
        await log.flush();
        isComplete = true;
      } catch (error) {
        if (disk.isUp) throw error;
      }
      if (mode !== 'kill') disk.losePower();
      const options = { directory: '/t-0', topic: 't', partition: 0, config: { ...testLogConfig, tier } };
      const opened = await openLog(options, dependenciesOf(disk.boot()));
      const hasSkipped = opened.endOffset > start.startOffset;
      outcomes.add(hasSkipped);
      if (hasSkipped || isComplete) assertStarted(opened, `${mode}, step ${step}`);
      else assert.deepEqual(stateAbove(opened), [], `${mode}, step ${step}`);
    }
  }
  assert.equal(outcomes.size, 2);
});

test('truncation keeps the state loaded from tiered storage, or resets to the log start offset if below the local log', () => {
  const log = newLog('/t-0', { tier }, dependenciesOf(bootDisk()));
  log.startFromTier(tierStart());
  assert.ok(log.appender.appendAsFollower(buildRecords({ values: ['a'], baseOffset: 100, leaderEpoch: 4 })).ok);
  log.truncateTo(100);
  assertStarted(log);
  log.truncateTo(50);
  assert.deepEqual([log.startOffset, log.endOffset], [10, 10]);
});

test('a future log inherits the start offset, leader epochs and producer state of the tiered records', async () => {
  const dependencies = dependenciesOf(bootDisk());
  const current = newLog('/t-0', { tier }, dependencies);
  current.startFromTier(tierStart());
  assert.ok(current.appender.appendAsFollower(buildRecords({ values: ['a'], baseOffset: 100, leaderEpoch: 3 })).ok);
  const future = newLog('/t-0.future', { tier }, dependencies);
  const move = new LogMove({
    current,
    future,
    throttle: () => undefined,
    writeCheckpoints: async () => true,
    clock: dependencies.clock,
    logger: silentLogger,
  });
  await move.run(() => undefined);
  assertStarted(future);
  assert.equal(future.endOffset, 101);
});
