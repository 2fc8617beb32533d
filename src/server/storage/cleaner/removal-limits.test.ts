import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../common/base/random.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { LogManager } from '../directories/log-manager.ts';
import { JumpingClock, testDependencies } from '../log/log.test-support.ts';
import { append, readEntries } from './compaction.test-support.ts';
import { RemovalLimits } from './removal-limits.ts';

test('a replica that compacts ahead of the others removes markers once they reach its earlier cleaner offset', () => {
  const limits = new RemovalLimits();
  assert.deepEqual(limits.next({ own: 100, slowest: 10 }, 1), { below: 10, markedUntilMs: -Infinity });
  assert.deepEqual(limits.next({ own: 200, slowest: 99 }, 2), { below: 99, markedUntilMs: -Infinity });
  assert.deepEqual(limits.next({ own: 300, slowest: 150 }, 3), { below: 150, markedUntilMs: 1 });
  assert.deepEqual(limits.next({ own: 400, slowest: 300 }, 4), { below: 300, markedUntilMs: 3 });
  assert.deepEqual(limits.next({ own: 500, slowest: 600 }, 5), { below: 500, markedUntilMs: 5 });
});

test('a slow move between directories does not resurrect a key that is deleted during the move', async () => {
  const clock = new JumpingClock();
  const fileSystem = new SimulatedDisk({ random: seededRandom(1), mode: 'journal' }).boot();
  const config = { ...testLogConfig, compactPolicy: true, deleteRetentionMs: 0, minCleanableRatio: 0 };
  const id = { topic: 't', partition: 0 };
  let rate: number | undefined = 0.001;
  const options = { directories: ['/a', '/b'], nodeId: 1, configOf: () => config, moveBytesPerSecond: () => rate };
  const manager = new LogManager(options, testDependencies({ clock, fileSystem }));
  const until = async (isTrue: () => boolean): Promise<void> => {
    for (let turn = 0; !isTrue(); turn++) {
      assert.ok(turn < 10_000, String(isTrue));
      clock.advance(1000);
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  await manager.open();
  const log = manager.getOrCreate(id, 'ckhF3xLEQsqTd6aJf9KTaQ', config);
  append(log, [{ key: 'a', value: '1' }]);
  manager.move(id, '/b');
  await until(() => manager.directories()[1]!.futures[0]?.lag === 0);
  append(log, [{ key: 'a', value: null }]);
  for (let round = 1; round <= 3; round++) {
    append(log, [{ key: 'b', value: '1' }]);
    log.maintenance.roll();
    await until(() => manager.cleaner!.compactions === round);
  }
  rate = undefined;
  await until(() => manager.directoryOf(id) === '/b');
  assert.deepEqual(readEntries(manager.get(id)!), ['0:a=1', '1:a=null', '4:b=1']);
  await manager.close();
});
