import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { offsetFileName } from '../base/log-files.ts';
import { append, compactOnce, readBatches } from '../cleaner/compaction.test-support.ts';
import { buildRecords, FIRST_TIMESTAMP, JumpingClock, testDependencies } from '../log/log.test-support.ts';
import type { Log } from '../log/log.ts';
import { createLog, type OpenLogOptions, openLog } from './open-log.ts';

const batchAt = (baseOffset: number): Buffer =>
  buildRecords({ values: ['v'.repeat(200)], baseOffset, leaderEpoch: 0, timestamp: FIRST_TIMESTAMP + baseOffset });
const batchesAt = (...offsets: number[]): Buffer => Buffer.concat(offsets.map(batchAt));
const offsetsOf = (log: Log): number[] => readBatches(log).map(({ baseOffset }) => baseOffset);

/** A partition with two batches in a segment. It has no checkpoints, like a stray log that was brought back. */
class Stored {
  readonly disk = new SimulatedDisk({ random: seededRandom(1), mode: 'journal' });
  readonly clock = new JumpingClock();
  fileSystem = this.disk.boot();

  create(offsets: readonly number[], compactPolicy = false): Log {
    const log = createLog(this.#options(compactPolicy), testDependencies(this));
    for (const offset of offsets) assert.ok(log.appender.appendAsFollower(batchAt(offset)).ok);
    return log;
  }

  writeSegment(baseOffset: number, bytes: Buffer): void {
    this.fileSystem.makeDirectory('/data/t-0');
    this.fileSystem.replaceFile(`/data/t-0/${offsetFileName(baseOffset, '.log')}`, bytes);
  }

  recover(compactPolicy = false, checkpoints: Partial<OpenLogOptions> = {}): Promise<Log> {
    this.disk.kill();
    this.fileSystem = this.disk.boot();
    return openLog({ ...this.#options(compactPolicy), ...checkpoints }, testDependencies(this));
  }

  /** The content of each stray directory. */
  strays(): Buffer[] {
    const paths = (parent: string) =>
      this.fileSystem
        .list(parent)
        .map(({ name }) => `${parent}/${name}`)
        .sort();
    const strays = paths('/data').filter((path) => path.endsWith('-stray'));
    return strays.map((stray) => Buffer.concat(paths(stray).map((path) => this.fileSystem.readFile(path))));
  }

  #options(compactPolicy: boolean) {
    const config = { ...testLogConfig, segmentBytes: 2 * batchAt(0).length, compactPolicy, minCleanableRatio: 0 };
    return { directory: '/data/t-0', topic: 't', partition: 0, config };
  }
}

test('recovery keeps offset gaps that a follower has replicated, even very large ones', async () => {
  const stored = new Stored();
  const offsets = [4, 5, 9, 10, 20, 2 ** 32, 2 ** 32 + 1, 2 ** 32 + 7];
  stored.create(offsets);
  const log = await stored.recover();
  assert.deepEqual([log.startOffset, offsetsOf(log), stored.strays()], [0, offsets, []]);
});

test('recovery keeps compaction gaps that no checkpoint or config indicates', async () => {
  const stored = new Stored();
  const log = stored.create([], true);
  for (const key of 'abcbde') append(log, [{ key, value: 'v'.repeat(150) }]);
  await compactOnce(log, stored.clock);
  assert.deepEqual(offsetsOf(await stored.recover()), [0, 2, 3, 4, 5]);
});

test('recovery keeps the records after a truncation into a gap', async () => {
  const stored = new Stored();
  const log = stored.create([0, 9]);
  log.truncateTo(5);
  log.maintenance.roll();
  log.appender.appendAsFollower(batchAt(5));
  assert.deepEqual(offsetsOf(await stored.recover()), [0, 5]);
});

test('recovery keeps the gaps of Kafka and earlier versions if any batch shows compaction', async () => {
  const stored = new Stored();
  stored.writeSegment(0, batchesAt(0, 1));
  stored.writeSegment(5, batchesAt(5, 8));
  (await stored.recover()).appender.appendAsFollower(batchAt(9));
  assert.deepEqual(offsetsOf(await stored.recover()), [0, 1, 5, 8, 9]);
});

test('the lost tail of a segment is detected under each cleanup policy, and the later records are set aside', async () => {
  for (const step of [1, 3]) {
    for (const [wasCompacted, isCompacted] of [
      [false, false],
      [false, true],
      [true, false],
      [true, true],
    ]) {
      const stored = new Stored();
      stored.create([0, step, 2 * step, 3 * step, 4 * step], wasCompacted);
      stored.writeSegment(0, batchAt(0));
      assert.deepEqual(offsetsOf(await stored.recover(isCompacted)), [0]);
      assert.deepEqual(stored.strays(), [batchesAt(2 * step, 3 * step, 4 * step)]);
    }
  }
});

test('after a crash, a log that ends below its checkpoints is reported as data loss unless it may have been truncated or recreated', async () => {
  const lostAfter = async (highWatermark: number, shorten: (stored: Stored) => unknown) => {
    const stored = new Stored();
    await stored.create([0, 1]).close();
    await shorten(stored);
    const log = await stored.recover(false, { recoveryPoint: 2, highWatermark });
    assert.equal(log.endOffset, 1);
    return log.reader.lostRecords;
  };
  const cutFile = (stored: Stored) => stored.writeSegment(0, batchAt(0));
  assert.deepEqual(await lostAfter(2, cutFile), [{ endOffset: 2, wereLast: true }]);
  // A follower was killed in the middle of a truncation.
  assert.deepEqual(await lostAfter(1, cutFile), []);
  assert.deepEqual(await lostAfter(2, async (stored) => (await stored.recover()).truncateTo(1)), []);
  const createAgain = (stored: Stored) => {
    stored.fileSystem.rename('/data/t-0', '/data/t-0-delete');
    stored.create([0]);
  };
  assert.deepEqual(await lostAfter(2, createAgain), []);
});

function withHoles(): Stored {
  const stored = new Stored();
  stored.writeSegment(
    0,
    Buffer.concat([batchAt(0), Buffer.alloc(99), batchesAt(2, 3), batchAt(4).fill(2, 70), batchAt(5)]),
  );
  stored.writeSegment(6, batchAt(6));
  return stored;
}

test('valid batches after a corrupt one are saved to a copy, but a torn last write is not', async () => {
  const stored = withHoles();
  assert.deepEqual(offsetsOf(await stored.recover()), [0]);
  stored.writeSegment(0, batchesAt(0, 1).subarray(0, -1));
  assert.deepEqual(offsetsOf(await stored.recover()), [0]);
  assert.deepEqual(stored.strays(), [batchesAt(2, 3, 5, 6)]);
});

test('without disk space for a copy of the truncated records, recovery fails and discards nothing', async () => {
  const stored = withHoles();
  stored.disk.capacityBytes = stored.disk.usedBytes + 300;
  await assert.rejects(stored.recover(), /free 2 MiB in \/data and restart/);
  stored.disk.capacityBytes += 2 * 2 ** 20;
  assert.deepEqual(offsetsOf(await stored.recover()), [0]);
  assert.deepEqual(stored.strays(), [batchesAt(2, 3, 5, 6)]);
});
