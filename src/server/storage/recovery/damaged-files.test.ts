/** Every file of a partition, one at a time, ends in zeros or is shorter than the other files imply. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setOffsetAndEpoch } from '../../../common/records/batch.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import { FIRST_TIMESTAMP, readAll } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { DIRECTORY, data, simulatedLog } from '../producers/producers.test-support.ts';
import { openLog } from './open-log.ts';

const DAMAGE = {
  'its second half is zero-filled': (bytes) => bytes.fill(0, bytes.length >> 1),
  'its last 3 bytes are zero-filled': (bytes) => bytes.fill(0, Math.max(0, bytes.length - 3)),
  'it is zero-filled': (bytes) => bytes.fill(0),
  'its second half is missing': (bytes) => bytes.subarray(0, bytes.length >> 1),
  'it is empty': (bytes) => bytes.subarray(0, 0),
};

/** A closed segment, and an active one with a resume snapshot in its middle. */
async function createLog() {
  const { log, parts, fileSystem, dependencies } = simulatedLog([]);
  const append = () => {
    for (let id = 0; id < 6; id++) {
      const timestamp = FIRST_TIMESTAMP + log.endOffset;
      const epoch = Math.floor(log.endOffset / 8);
      const record = data({ id, transactional: true, timestamp, value: 'v'.repeat(2100) });
      for (const bytes of [
        record,
        buildMarker({ producerId: id, producerEpoch: 0, committed: id % 3 === 0, coordinatorEpoch: 0 }, timestamp + 1),
      ]) {
        setOffsetAndEpoch(bytes, 0, log.endOffset, epoch);
        assert.ok(log.appender.appendAsFollower(bytes).ok);
      }
    }
  };
  append();
  log.maintenance.roll();
  append();
  await parts.durability.flush({ withSnapshot: true });
  const flushedBytes = parts.segments.active.size;
  append();
  return { log, fileSystem, dependencies, flushedBytes };
}

async function observe(log) {
  const offsets = Array.from({ length: log.endOffset }, (_, offset) => offset);
  const byTime = [];
  for (const offset of offsets)
    byTime.push(await log.reader.offsetForTimestamp(FIRST_TIMESTAMP + offset, log.endOffset));
  return {
    bytesFrom: offsets.map((offset) => readAll(log, offset).length),
    // A last stable offset that is too low only makes a search longer.
    aborted: offsets.map((offset) =>
      log.reader.abortedTransactions(offset, log.endOffset).map((each) => ({ ...each, lastStableOffset: 0 })),
    ),
    byTime,
    epochs: log.epochs.entries,
    producers: log.producers.active(),
  };
}

async function restart({ log, dependencies }, { cleanShutdown }, damage) {
  if (cleanShutdown) await log.close();
  const abortMarkers = Log.partsOf(log).segments.all.map(({ transactionIndex }) => transactionIndex.checkpointOffset);
  const { config, recoveryPoint } = log;
  log.abandon();
  damage();
  const options = {
    directory: DIRECTORY,
    topic: 't',
    partition: 0,
    config,
    recoveryPoint,
    abortMarkers,
    cleanShutdown,
  };
  return openLog(options, dependencies);
}

for (const cleanShutdown of [false, true]) {
  test(`a damaged index, snapshot or epoch file is rebuilt after ${cleanShutdown ? 'a clean shutdown' : 'a crash'}`, async () => {
    const intact = await createLog();
    const expected = await observe(intact.log);
    if (cleanShutdown) await intact.log.close();
    const names = intact.fileSystem
      .list(DIRECTORY)
      .flatMap(({ name }) => (/index$|snapshot$|checkpoint$/.test(name) ? [name] : []));
    assert.ok(names.length >= 9, names.join());
    for (const name of names) {
      for (const [what, damage] of Object.entries(DAMAGE)) {
        const created = await createLog();
        const path = `${DIRECTORY}/${name}`;
        const { fileSystem } = created;
        const log = await restart(created, { cleanShutdown }, () =>
          fileSystem.replaceFile(path, damage(fileSystem.readFile(path))),
        );
        assert.deepEqual(await observe(log), expected, `${name}: ${what}`);
        log.abandon();
      }
    }
  });
}

test('crash recovery validates the whole segment if the last flushed batch ends in zeros', async () => {
  const created = await createLog();
  const { fileSystem, flushedBytes } = created;
  const { recoveryPoint } = created.log;
  const { path } = Log.partsOf(created.log).segments.active.file;
  const damage = () => fileSystem.replaceFile(path, fileSystem.readFile(path).fill(0, flushedBytes - 16));
  const log = await restart(created, { cleanShutdown: false }, damage);
  assert.equal(log.endOffset, recoveryPoint - 1);
});
