import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { SluiceError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/base/logging/logger.ts';
import { until } from '../../../common/base/until.test-support.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { ByteRate } from '../../system/scheduling/byte-rate.ts';
import { TurnBudget } from '../../system/scheduling/turn-budget.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import type { LogConfig } from '../base/log-config.ts';
import { failingDisk } from '../directories/failing-file-system.test-support.ts';
import { LogManager } from '../directories/log-manager.ts';
import { JumpingClock, newLog, testDependencies } from '../log/log.test-support.ts';
import type { Log } from '../log/log.ts';
import { type CleaningEngine, InlineEngine } from './cleaning-engine.ts';
import { append, readEntries } from './compaction.test-support.ts';
import { type CleanerSettings, defaultCleanerSettings, LogCleaner } from './log-cleaner.ts';
import { ENGINE_ENDED } from './worker-engine.ts';

const COMPACT: LogConfig = { ...testLogConfig, compactPolicy: true, deletePolicy: false, fileDeleteDelayMs: 1 };
const TOPIC_ID = 'ckhF3xLEQsqTd6aJf9KTaQ';

async function withTemporary(run: (path: string) => Promise<void>): Promise<void> {
  const path = makeTemporaryDirectory('sluice-cleaner');
  try {
    await run(path);
  } finally {
    rmSync(path, { recursive: true, force: true });
  }
}

/** Appends closed segments with ten values for one key each. */
function fill(log: Log, segments: number, key: string): void {
  for (let segment = 0; segment < segments; segment++) {
    for (let number = 0; number < 10; number++) append(log, [{ key, value: `${segment}.${number}` }]);
    log.maintenance.roll();
  }
}

interface CleanerParts {
  readonly settings?: Partial<CleanerSettings>;
  readonly engine?: CleaningEngine;
}

function cleanerOf(logs: readonly Log[], clock: JumpingClock, parts: CleanerParts = {}) {
  const cleaned: string[] = [];
  const lines: string[] = [];
  const fields: Record<string, unknown>[] = [];
  const note = (message: string, own = {}): void => {
    lines.push(message);
    fields.push(own);
  };
  const logger: Logger = { debug: note, info: note, warn: note, error: note, with: () => logger };
  const cleaner = new LogCleaner(
    {
      settings: () => ({ ...defaultCleanerSettings, ...parts.settings }),
      logs: () => logs,
      engine: () => parts.engine ?? new InlineEngine(TurnBudget.of(clock)),
      onCleaned: async (log) => void cleaned.push(log.directory.split('/').at(-1)!),
    },
    { ...testDependencies({ clock }), logger },
  );
  return { cleaner, fields, cleaned, lines };
}

test('every log that is dirty enough is compacted, highest dirty ratio first', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const [half, whole, plain] = ['half', 'whole', 'plain'].map((name) =>
      newLog(`${path}/${name}`, name === 'plain' ? {} : COMPACT, testDependencies({ clock })),
    );
    fill(half!, 4, 'a');
    fill(whole!, 2, 'a');
    fill(plain!, 2, 'a');
    const first = cleanerOf([half!], clock);
    assert.equal(await first.cleaner.cleanAll(), 1);
    append(half!, [{ key: 'b', value: '.'.repeat(30) }]);
    half!.maintenance.roll();
    const { cleaner, cleaned, fields } = cleanerOf([plain!, half!, whole!], clock);
    assert.equal(await cleaner.cleanAll(), 2);
    assert.deepEqual(cleaned, ['whole', 'half']);
    const total = (name: string): number => fields.reduce((sum, each) => sum + Number(each[name]), 0);
    assert.deepEqual([fields.length, total('recordsRead'), total('recordsKept')], [2, 22, 3]);
    assert.equal(readEntries(plain!).length, 20);
    append(half!, [{ key: 'c', value: '' }]);
    half!.maintenance.roll();
    assert.equal(await cleaner.cleanAll(), 0, 'less than half of it is dirty');
    half!.setConfig({ ...half!.config, minCleanableRatio: 0.01 });
    assert.equal(await cleaner.cleanAll(), 1, 'a changed setting applies at once');
    for (const log of [half!, whole!, plain!]) await log.close();
  });
});

test('a log that cannot be compacted is reported once and skipped, and the others are compacted', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const [broken, good] = ['broken', 'good'].map((name) =>
      newLog(`${path}/${name}`, COMPACT, testDependencies({ clock })),
    );
    fill(broken!, 3, 'a');
    fill(good!, 1, 'a');
    const segment = `${path}/broken/00000000000000000000.log`;
    const bytes = readFileSync(segment);
    bytes.writeInt8(1, 16);
    writeFileSync(segment, bytes);
    const { cleaner, cleaned, lines } = cleanerOf([broken!, good!], clock);
    await cleaner.cleanAll();
    await cleaner.cleanAll();
    assert.deepEqual(cleaned, ['good']);
    assert.equal(lines.filter((line) => line.includes('Cannot compact a log')).length, 1);
    assert.equal(broken!.offline, false);
    for (const log of [broken!, good!]) await log.close();
  });
});

test('the compaction thread is kept between frequent compactions, and released within an idle minute', async (context) => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    let nowMs = 0;
    context.mock.method(clock, 'monotonicMs', () => nowMs);
    const log = newLog(`${path}/t-0`, COMPACT, testDependencies({ clock }));
    fill(log, 2, 'a');
    const engine = new InlineEngine(TurnBudget.of(clock));
    const closes = context.mock.method(engine, 'close').mock;
    const { cleaner } = cleanerOf([log], clock, { engine });
    assert.equal(await cleaner.cleanAll(), 1);
    nowMs = 30_000;
    await cleaner.cleanAll();
    assert.equal(closes.callCount(), 0);
    nowMs = 50_000;
    await cleaner.cleanAll();
    assert.equal(closes.callCount(), 1, 'the next run would be too late');
    await log.close();
  });
});

test('if the compaction thread exits, the log is unchanged and the next thread compacts it', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const log = newLog(`${path}/t-0`, COMPACT, testDependencies({ clock }));
    fill(log, 2, 'a');
    const engine = new InlineEngine(TurnBudget.of(clock));
    const { filter } = engine;
    engine.filter = () => Promise.reject(new SluiceError(ENGINE_ENDED, 'out of memory'));
    const { cleaner, cleaned } = cleanerOf([log], clock, { engine });
    assert.equal(await cleaner.cleanAll(), 0);
    assert.equal(log.offline, false);
    assert.equal(readEntries(log).length, 20);
    engine.filter = filter;
    await cleaner.cleanAll();
    assert.deepEqual(cleaned, ['t-0']);
    assert.deepEqual(readEntries(log), ['19:a=1.9']);
    await log.close();
  });
});

test('a full disk stops a compaction without changes, and the next one succeeds', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const disk = failingDisk();
    const log = newLog(`${path}/t-0`, COMPACT, testDependencies({ clock, fileSystem: disk.fileSystem }));
    fill(log, 2, 'a');
    const { cleaner, cleaned } = cleanerOf([log], clock);
    disk.faults.push({ operation: 'write', suffix: '.log.cleaned', code: 'ENOSPC', shortBytes: 20 });
    assert.equal(await cleaner.cleanAll(), 0);
    assert.equal(readEntries(log).length, 20);
    assert.ok(!existsSync(`${path}/t-0/00000000000000000000.log.cleaned`));
    disk.faults.length = 0;
    disk.faults.push({ operation: 'rename', suffix: '.timeindex.cleaned', code: 'ENOSPC' });
    assert.equal(await cleaner.cleanAll(), 0);
    assert.ok(!existsSync(`${path}/t-0/00000000000000000000.log.swap`));
    disk.faults.length = 0;
    await cleaner.cleanAll();
    assert.deepEqual(cleaned, ['t-0']);
    assert.deepEqual(readEntries(log), ['19:a=1.9']);
    await log.close();
  });
});

test('a disk that fails while segments are replaced takes the log offline', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const disk = failingDisk();
    const log = newLog(`${path}/t-0`, COMPACT, testDependencies({ clock, fileSystem: disk.fileSystem }));
    fill(log, 2, 'a');
    disk.faults.push({ operation: 'rename', suffix: '.log', code: 'EIO' });
    const { cleaner } = cleanerOf([log], clock);
    await cleaner.cleanAll();
    assert.equal(log.offline, true);
    log.abandon();
  });
});

test('the cleaner checks for dirty logs after log.cleaner.backoff.ms, and writes its checkpoint', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const open = async (): Promise<LogManager> => {
      const manager = new LogManager(
        {
          directories: [path],
          nodeId: 1,
          configOf: () => COMPACT,
          cleaner: () => ({ ...defaultCleanerSettings, backoffMs: 500 }),
        },
        testDependencies({ clock }),
      );
      await manager.open();
      return manager;
    };
    const first = await open();
    const log = first.getOrCreate({ topic: 't', partition: 0 }, TOPIC_ID, COMPACT);
    fill(log, 2, 'a');
    clock.advance(499);
    await new Promise((resolve) => setImmediate(resolve));
    assert.equal(log.hosting.cleanedTo, undefined);
    clock.advance(1);
    const file = `${path}/cleaner-offset-checkpoint`;
    await until(() => existsSync(file));
    assert.equal(readFileSync(file, 'utf8'), '0\n1\nt 0 20\n');
    assert.deepEqual(readEntries(log), ['19:a=1.9']);
    await first.close();
    const second = await open();
    const again = second.get({ topic: 't', partition: 0 })!;
    assert.equal(again.hosting.cleanedTo, 20);
    assert.equal(again.truncateIntoCompacted(5), true);
    await until(() => readFileSync(file, 'utf8') === '0\n1\nt 0 0\n');
    second.delete({ topic: 't', partition: 0 });
    await until(() => readFileSync(file, 'utf8') === '0\n0\n');
    await second.close();
  });
});

test('nothing is compacted if log.cleaner.enable is false', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const log = newLog(`${path}/t-0`, COMPACT, testDependencies({ clock }));
    fill(log, 2, 'a');
    const { cleaner } = cleanerOf([log], clock, { settings: { enabled: false } });
    assert.equal(await cleaner.cleanAll(), 0);
    await log.close();
  });
});

test('closing the cleaner aborts a throttled compaction', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const log = newLog(`${path}/t-0`, COMPACT, testDependencies({ clock }));
    fill(log, 2, 'a');
    const { cleaner, cleaned } = cleanerOf([log], clock, { settings: { maxBytesPerSecond: 1 } });
    const pass = cleaner.cleanAll();
    await new Promise((resolve) => setImmediate(resolve));
    await cleaner.close();
    await pass;
    assert.deepEqual(cleaned, []);
    assert.equal(readEntries(log).length, 20);
    await log.close();
  });
});

test('the throttle limits the average rate', async () => {
  const clock = new JumpingClock();
  let rate = Number.MAX_VALUE;
  const throttle = new ByteRate(clock, () => rate);
  assert.equal(throttle.spend(100), undefined);
  rate = 1000;
  assert.equal(throttle.spend(100), undefined, 'a burst may use 100 ms');
  const wait = throttle.spend(500);
  let done = false;
  void wait?.then(() => {
    done = true;
  });
  clock.advance(499);
  await Promise.resolve();
  assert.equal(done, false);
  clock.advance(1);
  await wait;
  assert.equal(done, true);
});

test('max.compaction.lag.ms compacts the active segment of a quiet log, at most once per lag', async () => {
  await withTemporary(async (path) => {
    const clock = new JumpingClock();
    const lagMs = 60_000;
    const [log, unlimited] = [{ ...COMPACT, maxCompactionLagMs: lagMs }, COMPACT].map((config, index) =>
      newLog(`${path}/t-${index}`, config, testDependencies({ clock })),
    );
    const { cleaner } = cleanerOf([log!, unlimited!], clock);
    const write = (target: Log, ...values: string[]) =>
      append(
        target,
        values.map((value) => ({ key: 'a', value })),
      );
    for (const each of [log!, unlimited!]) write(each, 'old', 'new');
    clock.advance(lagMs);
    assert.equal(await cleaner.cleanAll(), 0);
    clock.advance(1);
    assert.equal(await cleaner.cleanAll(), 1);
    assert.deepEqual(readEntries(log!), ['1:a=new']);
    // This record's timestamp is overdue on arrival.
    write(log!, 'late');
    assert.equal(await cleaner.cleanAll(), 0);
    clock.advance(lagMs);
    assert.equal(await cleaner.cleanAll(), 1);
    assert.deepEqual(readEntries(log!), ['2:a=late']);
    clock.advance(1000 * lagMs);
    assert.equal(await cleaner.cleanAll(), 0);
    assert.equal(unlimited!.maintenance.segmentSummaries().length, 1);
    await Promise.all([log!.close(), unlimited!.close(), cleaner.close()]);
  });
});
