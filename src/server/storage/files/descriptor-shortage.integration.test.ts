import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SluiceError } from '../../../common/base/errors.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { SimulatedDisk } from '../../system/files/simulated-disk.test-support.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { InlineEngine } from '../cleaner/cleaning-engine.ts';
import { readEntries } from '../cleaner/compaction.test-support.ts';
import { defaultCleanerSettings, LogCleaner } from '../cleaner/log-cleaner.ts';
import { LogManager } from '../directories/log-manager.ts';
import { FIRST_TIMESTAMP, JumpingClock, newLog, testDependencies } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';

const NEEDS_DESCRIPTOR = /^(open|readFile|replaceFile|list|syncDirectory)/;

/** Descriptors run out at the call with the number `firstFailure`, and are free again after the time has advanced. */
function shortage(firstFailure: number, disk = new SimulatedDisk({ random: seededRandom(1) })) {
  const clock = new JumpingClock();
  const state = { calls: 0, isShort: false, firstFailure };
  const fileSystem = new Proxy(disk.boot(), {
    get(target, name: string) {
      const member = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      return (...parameters: unknown[]) => {
        if (!NEEDS_DESCRIPTOR.test(name)) return member.apply(target, parameters);
        if (state.calls++ === state.firstFailure) state.isShort = true;
        if (!state.isShort) return member.apply(target, parameters);
        const error = Object.assign(new Error('EMFILE: too many open files'), { code: 'EMFILE' });
        if (name.endsWith('Async')) return Promise.reject(error);
        throw error;
      };
    },
  });
  const finish = async <Value>(work: () => Value | Promise<Value>): Promise<Value> => {
    let isDone = false;
    const outcome = Promise.resolve().then(work);
    void Promise.allSettled([outcome]).then(() => {
      isDone = true;
    });
    while (!isDone) {
      await new Promise(setImmediate);
      state.isShort = false;
      clock.advance(100);
    }
    return outcome;
  };
  const repeat = <Value>(work: () => Value | Promise<Value>): Promise<Value> => finish(work).catch(() => finish(work));
  return { state, finish, repeat, dependencies: testDependencies({ clock, fileSystem }) };
}

function batchOf(value: string): Buffer {
  return buildBatch({ records: [{ key: Buffer.from('k'), value: Buffer.from(value), timestamp: FIRST_TIMESTAMP }] });
}

test('creating, appending to, rolling, flushing and compacting a log all recover from file descriptor exhaustion at any step', async () => {
  for (let firstFailure = 0, calls = 1; firstFailure < calls; firstFailure++) {
    const { state, finish, repeat, dependencies } = shortage(firstFailure);
    const log = await repeat(() => newLog('/t-0', { compactPolicy: true }, dependencies));
    for (const value of ['a', 'b']) {
      await repeat(() =>
        assert.ok(log.appender.appendAsLeader(batchOf(value), { leaderEpoch: 0, origin: 'client' }).ok),
      );
      await repeat(() => log.maintenance.roll());
      await finish(() => log.flush());
    }
    const engine = () => new InlineEngine(dependencies.budget);
    const settings = () => ({ ...defaultCleanerSettings, dedupeBufferBytes: 4096, ioBufferBytes: 4096 });
    const cleaner = new LogCleaner(
      { settings, logs: () => [log], engine, onCleaned: async () => undefined },
      dependencies,
    );
    await repeat(async () => assert.equal(await cleaner.cleanAll(), 1, `call ${firstFailure}: ${log.failure?.stack}`));
    assert.deepEqual(await repeat(() => readEntries(log)), ['1:k=b']);
    assert.deepEqual([log.failure, log.recoveryPoint], [undefined, 2]);
    calls = state.calls;
  }
});

test('when file descriptors are exhausted, a truncation is rejected before it changes anything', async () => {
  const { state, finish, dependencies } = shortage(-1);
  const log = newLog('/t-0', {}, dependencies);
  for (const leaderEpoch of [0, 1]) {
    assert.ok(log.appender.appendAsLeader(batchOf('a'), { leaderEpoch, origin: 'client' }).ok);
    log.maintenance.roll();
  }
  state.isShort = true;
  assert.throws(() => log.truncateTo(1), { code: 'EMFILE' });
  assert.throws(() => log.truncateFullyAndStartAt(1), { code: 'EMFILE' });
  assert.deepEqual([log.failure, log.endOffset, log.epochs.latest], [undefined, 2, 1]);
  await finish(() => log.flush());
  assert.ok(log.truncateTo(1));
});

for (const [name, truncate, endOffset] of [
  ['a truncation', (log: Log) => log.truncateTo(1), 1],
  ['a full truncation', (log: Log) => log.truncateFullyAndStartAt(1), 1],
  [
    'a start from the tier',
    (log: Log) => log.startFromTier({ startOffset: 0, offset: 9, epochs: [], producers: [] }),
    9,
  ],
] as const) {
  test(`${name} completes even if all free file descriptors are taken halfway through`, async () => {
    for (let failure = 0, calls = 1; failure < calls; failure++) {
      const { state, repeat, dependencies } = shortage(-1);
      const log = newLog('/t-0', {}, dependencies);
      for (let offset = 0; offset < 4; offset++) {
        assert.ok(log.appender.appendAsLeader(batchOf('a'), { leaderEpoch: offset, origin: 'client' }).ok);
        if (offset > 0) log.maintenance.roll();
      }
      Object.assign(state, { calls: 0, firstFailure: failure });
      const append = () => log.appender.appendAsLeader(batchOf('b'), { leaderEpoch: 5, origin: 'client' }).ok;
      await repeat(() => {
        truncate(log);
        if (state.isShort) assert.equal(append(), false);
      });
      assert.deepEqual([log.failure, log.endOffset], [undefined, endOffset]);
      await repeat(async () => log.flushes.pending());
      calls = state.calls;
      state.firstFailure = -1;
      assert.ok(append());
      const kept = name === 'a truncation' ? 1 : 0;
      const { fileSystem } = dependencies;
      const files = fileSystem.list('/t-0').filter((file) => file.name.endsWith('.log'));
      const sizes = files.map((file) => fileSystem.openExisting(`/t-0/${file.name}`).size());
      assert.deepEqual(sizes, [(kept + 1) * batchOf('a').length]);
    }
  });
}

test('without file descriptors, startup reports the limit, and neither startup nor shutdown fails a directory', async () => {
  const id = { topic: 't', partition: 0 };
  for (let firstFailure = 0, calls = 1; firstFailure < calls; firstFailure++) {
    const disk = new SimulatedDisk({ random: seededRandom(1) });
    const failures: Error[] = [];
    let count = 0;
    for (const each of [-1, firstFailure, -1]) {
      const { state, finish, dependencies } = shortage(each, disk);
      const manager = new LogManager(
        {
          directories: ['/a', '/b'],
          nodeId: 1,
          configOf: () => testLogConfig,
          onDirectoryFailure: (_, error) => failures.push(error),
        },
        dependencies,
      );
      const rejection = await finish(() => manager.open()).catch((error: SluiceError) => error);
      if (rejection === undefined) {
        const log = manager.getOrCreate(id, 'ckhF3xLEQsqTd6aJf9KTaQ', testLogConfig);
        assert.equal(log.endOffset, count);
        if (log.appender.appendAsLeader(batchOf('a'), { leaderEpoch: 0, origin: 'client' }).ok) count++;
        await finish(() => manager.close());
      } else assert.match(rejection.remedy ?? rejection.stack!, /ulimit -n/);
      calls = Math.max(calls, state.calls);
      disk.kill();
    }
    assert.deepEqual(failures, []);
  }
});

test('records, leader epochs and producer state stay consistent after a kill while a truncation waits for file descriptors', async () => {
  const append = (log: Log, at: number) => {
    const records = [{ key: null, value: null, timestamp: FIRST_TIMESTAMP }];
    const bytes = buildBatch({ records, producerId: 7, producerEpoch: 0, baseSequence: at });
    const outcome = log.appender.appendAsLeader(bytes, { leaderEpoch: at, origin: 'client' });
    assert.equal(outcome.ok && !outcome.duplicate && outcome.firstOffset, at);
  };
  const start = async (disk: SimulatedDisk) => {
    const { state, finish, dependencies } = shortage(-1, disk);
    const manager = new LogManager({ directories: ['/a'], nodeId: 1, configOf: () => testLogConfig }, dependencies);
    await finish(() => manager.open());
    const log = manager.getOrCreate({ topic: 't', partition: 0 }, 'ckhF3xLEQsqTd6aJf9KTaQ', testLogConfig);
    return { state, finish, log };
  };
  for (const crash of ['kill', 'losePower'] as const) {
    let waits = 0;
    for (let firstFailure = 0, isShort = true; isShort; firstFailure++) {
      const disk = new SimulatedDisk({ random: seededRandom(firstFailure) });
      const first = await start(disk);
      for (let at = 0; at < 6; at++) {
        append(first.log, at);
        if (at % 2 === 1) first.log.maintenance.roll();
      }
      first.log.updateHighWatermark(3);
      await first.finish(() => first.log.flush());
      Object.assign(first.state, { calls: 0, firstFailure });
      await Promise.allSettled([Promise.resolve().then(() => first.log.truncateTo(3))]);
      isShort = first.state.isShort;
      if (Log.partsOf(first.log).health.isUsable) continue;
      waits++;
      disk[crash]();
      const { log } = await start(disk);
      assert.ok(log.endOffset >= 3);
      assert.equal(log.epochs.latest, log.endOffset - 1);
      append(log, log.endOffset);
      log.truncateTo(3);
      append(log, 3);
    }
    assert.ok(waits > 0);
  }
});
