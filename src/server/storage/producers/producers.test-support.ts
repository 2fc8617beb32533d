/** Batches, markers and a log on a simulated disk, for tests of producer state. */
import assert from 'node:assert/strict';
import { seededRandom } from '../../../common/base/random.ts';
import { setOffsetAndEpoch } from '../../../common/records/batch.ts';
import { buildMarker } from '../../../common/records/transaction-marker.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { buildRecords, FIRST_TIMESTAMP, JumpingClock, newLog, testDependencies } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { ProducerStates } from './producer-state.ts';

/** The default producer of batches and markers. */
export const PRODUCER = 7;
export const DIRECTORY = '/t-0';

export function data({
  id = PRODUCER,
  epoch = 0,
  sequence = 0,
  count = 1,
  offset = 0,
  transactional = false,
  timestamp = FIRST_TIMESTAMP,
  value = 'v',
} = {}): Buffer {
  const producer = { producerId: id, producerEpoch: epoch, baseSequence: sequence, transactional };
  return buildRecords({ ...producer, values: new Array(count).fill(value), baseOffset: offset, timestamp });
}

/** A batch without a producer id. */
export function plain(valueBytes = 1): Buffer {
  return data({ id: -1, epoch: -1, sequence: -1, value: 'v'.repeat(valueBytes) });
}

export function marker({ id = PRODUCER, epoch = 0, offset = 0, committed = false, coordinatorEpoch = 0 } = {}): Buffer {
  const bytes = buildMarker({ producerId: id, producerEpoch: epoch, committed, coordinatorEpoch }, FIRST_TIMESTAMP);
  setOffsetAndEpoch(bytes, 0, offset, 0);
  return bytes;
}

export function statesAfter(...batches: Buffer[]): ProducerStates {
  const states = new ProducerStates();
  for (const bytes of batches) states.apply(bytes, 0);
  return states;
}

/** A disk with an empty DIRECTORY. `synced` lists the paths of all fsyncs. */
export function simulatedDirectory(clock = new JumpingClock()) {
  const disk = new SimulatedDisk({ random: seededRandom(1), rules: 'linux', nowMs: () => clock.wallMs() });
  const fileSystem = disk.boot();
  fileSystem.makeDirectory(DIRECTORY);
  const synced: string[] = [];
  disk.syncDelay = (path) => void synced.push(path);
  return { disk, fileSystem, synced };
}

/** A log whose segments have these batches, at consecutive offsets. */
export function simulatedLog(...segments: Buffer[][]) {
  const clock = new JumpingClock();
  const { fileSystem } = simulatedDirectory(clock);
  const dependencies = testDependencies({ fileSystem, clock });
  const log = newLog(DIRECTORY, {}, dependencies);
  for (const [index, batches] of segments.entries()) {
    if (index > 0) log.maintenance.roll();
    for (const bytes of batches) {
      setOffsetAndEpoch(bytes, 0, log.endOffset, 0);
      assert.ok(log.appender.appendAsFollower(bytes).ok);
    }
  }
  return { log, parts: Log.partsOf(log), clock, fileSystem, dependencies };
}
