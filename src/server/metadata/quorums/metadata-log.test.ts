import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../common/base/random.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { testDependencies } from '../../storage/log/log.test-support.ts';
import { makeDurableDirectory } from '../../system/files/durable-directory.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { openMetadataLog } from './metadata-log.ts';

const directory = '/data/__cluster_metadata-0';
const batchAt = (baseOffset: number) =>
  buildBatch({ baseOffset, records: [{ key: null, value: Buffer.alloc(3000, 1), timestamp: 1 }] });

function open(disk: SimulatedDisk, isCopy = false) {
  const fileSystem = disk.boot();
  makeDurableDirectory(directory, fileSystem);
  const options = { directory, segmentBytes: 2 ** 20, segmentMs: 2 ** 50, recoveryPoint: 0, isCopy };
  return openMetadataLog(options, testDependencies({ fileSystem }));
}

/** Three batches, and an empty segment after them. */
async function rolledLog(seed: number) {
  const disk = new SimulatedDisk({ random: seededRandom(seed), mode: 'any', nowMs: () => 1 });
  const log = await open(disk);
  for (const offset of [0, 1, 2]) assert.ok(log.appender.appendAsFollower(batchAt(offset)).ok);
  log.maintenance.roll();
  return { disk, log };
}

test('a power loss after a segment roll leaves the closed segment intact', async () => {
  for (let seed = 1; seed <= 20; seed++) {
    const { disk } = await rolledLog(seed);
    disk.losePower();
    assert.equal((await open(disk)).endOffset, 3, `seed ${seed}`);
  }
});

test("a corrupt log is rejected, but a broker's copy is truncated at the corruption", async () => {
  const { disk, log } = await rolledLog(1);
  log.appender.appendAsFollower(batchAt(3));
  await log.close();
  disk
    .boot()
    .open(`${directory}/${'0'.repeat(20)}.log`)
    .writeSync([Buffer.alloc(512)], batchAt(0).length);
  await assert.rejects(open(disk), { code: 'METADATA_DAMAGED' });
  const copy = await open(disk, true);
  assert.equal(copy.endOffset, 1);
  copy.appender.appendAsFollower(batchAt(1));
  await copy.close();
  assert.equal((await open(disk)).endOffset, 2);
});
