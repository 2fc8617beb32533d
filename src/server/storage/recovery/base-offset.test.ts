/** The checksum of a batch does not cover its base offset. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildRecords } from '../log/log.test-support.ts';
import { coordinate, errorOf, logFixture, pathOf, replicate } from '../log/log-fixture.test-support.ts';
import { openLog } from './open-log.ts';

const END = 21;
const three = (more = {}) => buildRecords({ values: ['a', 'b', 'c'], ...more });

/** After a crash, the checkpoint is older than the last batch, and no snapshot marks the end. */
async function recoverWithFlippedBit(bit: number, cleanShutdown: boolean) {
  const fixture = logFixture();
  const { log, fileSystem, finish, overwrite } = fixture;
  while (log.endOffset < END) coordinate(log, three());
  await finish(log.flush());
  if (cleanShutdown) await finish(log.close());
  else log.abandon();
  const bytes = fileSystem.readFile(pathOf('0.log'));
  const at = bytes.length - three().length + 7 - (bit >> 3);
  overwrite('0.log', at, bytes[at] ^ (1 << (bit & 7)));
  const { directory, topic, partition, config } = log;
  const options = { directory, topic, partition, config, cleanShutdown, recoveryPoint: cleanShutdown ? END : 6 };
  return { ...fixture, log: await finish(openLog(options, fixture.dependencies)) };
}

for (const cleanShutdown of [true, false]) {
  test(`after a ${cleanShutdown ? 'clean shutdown' : 'crash'}, no flipped bit in the last base offset makes a leader reuse offsets`, async () => {
    for (let bit = 0; bit < 64; bit++) {
      const { log } = await recoverWithFlippedBit(bit, cleanShutdown);
      log.appender.skipLostOffsets(1);
      const { firstOffset } = coordinate(log, three());
      assert.ok(firstOffset >= END && firstOffset < 2 ** 32, `bit ${bit}: appended at ${firstOffset}`);
    }
  });
}

test('the skipped offsets stay skipped after a restart', async () => {
  const { log, finish, dependencies } = await recoverWithFlippedBit(4, true);
  log.appender.skipLostOffsets(1);
  await finish(log.close());
  const { directory, topic, partition, config } = log;
  assert.equal((await finish(openLog({ directory, topic, partition, config }, dependencies))).endOffset, END);
});

test('a follower fetches the lost records again instead of skipping them', async () => {
  const { log } = await recoverWithFlippedBit(4, true);
  assert.equal(log.endOffset, END - 3);
  assert.ok(replicate(log, three({ baseOffset: END - 3, leaderEpoch: 0 })).ok);
  const { size } = log;
  log.appender.skipLostOffsets(1);
  assert.deepEqual([log.endOffset, log.size], [END, size]);
});

test('a leader that could not skip the offsets rejects appends until it has', async () => {
  const { log, faults } = await recoverWithFlippedBit(4, true);
  faults.set('write 0.log', 'EMFILE');
  log.appender.skipLostOffsets(0);
  faults.clear();
  assert.equal(errorOf(coordinate(log, three())), ErrorCode.KAFKA_STORAGE_ERROR);
  assert.equal(coordinate(log, three()).firstOffset, END);
});
