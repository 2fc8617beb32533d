import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { FileSystem } from '../../../common/base/files/file-system.ts';
import { type Logger, silentLogger } from '../../../common/base/logging/logger.ts';
import { fc } from '../../../common/base/random-tests.test-support.ts';
import { SimulatedClock } from '../../../common/base/simulated-clock.test-support.ts';
import { parsePartitionDirectory } from '../../../server/storage/base/log-files.ts';
import { disk } from '../../../server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../server/system/files/temporary-directory.ts';
import { chartPoints } from './chart-points.ts';
import { CLUSTER, type Sample, topicSeries } from './frames.ts';
import { History } from './history.ts';
import { DAY_MS, FILE_NAMES, HistoryStore, MAX_FILE_BYTES, SAMPLE_INTERVAL_MS } from './history-store.ts';

/** Rows whose first value is given. */
function sampleOf(values: Readonly<Record<string, number>>): Sample {
  return new Map(Object.entries(values).map(([name, value]) => [name, Float32Array.of(value, NaN, NaN, NaN)]));
}

class Fixture implements Disposable {
  readonly directory = makeTemporaryDirectory('sluice-history');
  readonly warnings: string[] = [];
  readonly logger: Logger = { ...silentLogger, warn: (message) => void this.warnings.push(message) };

  async open(
    fileSystem: Pick<FileSystem, 'open' | 'makeDirectory'> = disk,
    maxFileBytes?: number,
  ): Promise<HistoryStore> {
    return (await HistoryStore.open(this.directory, { fileSystem, logger: this.logger, maxFileBytes }))!;
  }

  file(number: number): string {
    return join(this.directory, `console-history.${number}`);
  }

  [Symbol.dispose](): void {
    void disk.removeTree(this.directory);
  }
}

test('the names of the history files cannot collide with partition directories', () => {
  for (const name of FILE_NAMES) assert.equal(parsePartitionDirectory(name), undefined);
  assert.notEqual(parsePartitionDirectory('console-history-0'), undefined);
});

test('the history store returns appended samples, even after restarts', async () => {
  using fixture = new Fixture();
  const samples = fc.array(fc.dictionary(fc.constantFrom('', 'ta', 'tb', 'ga'), fc.constantFrom(0, 1.5, 7, NaN)), {
    maxLength: 20,
  });
  await fc.assert(
    fc.property(samples, fc.nat(20), async (list, restartAt) => {
      for (const number of [0, 1]) disk.remove(fixture.file(number));
      let store = await fixture.open();
      for (const [index, values] of list.entries()) {
        if (index === restartAt) {
          store.close();
          store = await fixture.open();
        }
        store.append(index, sampleOf(values));
      }
      for (const name of ['', 'ta', 'tb', 'ga', 'other']) {
        const expected = list.map((values, time) => ({ time, value: values[name] ?? NaN }));
        assert.deepEqual(await store.read(name, 'records'), expected);
      }
      store.close();
    }),
    { numRuns: 30 },
  );
  assert.deepEqual(fixture.warnings, []);
});

test('history files retain a day of samples within their size limit, however many values change', async () => {
  using fixture = new Fixture();
  const maxBytes = 128 * 1024;
  const store = await fixture.open(disk, maxBytes);
  const topics = Array.from({ length: 100 }, (_, index) => `t${index}`);
  const valueAt = (minute: number, topic: number): number => 1000 + ((minute * (topic + 1)) % 100) + minute;
  for (let minute = 0; minute < 2000; minute++) {
    const values = topics.map((name, topic): [string, number] => [name, valueAt(minute, topic)]);
    store.append(minute * SAMPLE_INTERVAL_MS, sampleOf({ [CLUSTER]: minute, ...Object.fromEntries(values) }));
  }
  for (const number of [0, 1]) assert.ok(disk.sizeOf(fixture.file(number))! <= maxBytes);
  const cluster = await store.read(CLUSTER, 'records');
  assert.ok(cluster.at(-1)!.time - cluster[0]!.time > 0.9 * DAY_MS);
  for (const { time, value } of cluster) assert.equal(value, time / SAMPLE_INTERVAL_MS);
  for (const { time, value } of await store.read('t39', 'records')) {
    const expected = valueAt(time / SAMPLE_INTERVAL_MS, 39);
    assert.ok(Math.abs(value - expected) < 0.1 * expected, `${value} instead of ${expected}`);
  }
  store.close();
});

test('charts get a point every minute, even when thousands of topics are new', async () => {
  using fixture = new Fixture();
  const clock = new SimulatedClock();
  const startedAt = clock.wallMs();
  let topics = 0;
  const readSample = async (): Promise<Sample> => {
    topics += 800;
    const others = Array.from({ length: topics }, (_, index) => [`tother-${index}`, 1e6 + topics]);
    return sampleOf({ ta: topics, ...Object.fromEntries(others) });
  };
  const history = new History(
    { directory: fixture.directory, readSample },
    { fileSystem: disk, logger: fixture.logger, clock },
  );
  await history.read('ta', 'records');
  for (let second = 0; second < 255; second += 5) {
    clock.advance(5000);
    await setImmediate();
  }
  const { times, values } = await history.read('ta', 'records');
  assert.deepEqual(
    times.map((time) => (time - startedAt) / 1000),
    [5, 15, 75, 135, 195, 255],
  );
  assert.deepEqual(values, [800, 1600, 2400, 3200, 4000, 4800]);
  await history.close();
});

test('corrupt or incompatible history files are discarded with a single warning', async () => {
  using fixture = new Fixture();
  let store = await fixture.open();
  for (const value of [1, 2, 3]) store.append(value, sampleOf({ [CLUSTER]: value }));
  store.close();
  const content = disk.readFile(fixture.file(0));
  for (const { damaged, left } of [
    { damaged: content.subarray(0, content.length - 5), left: [1, 2] },
    { damaged: Buffer.from(content).fill(0xff, 40, 41), left: [] },
    { damaged: Buffer.from('SLHIST00 of an older version'), left: [] },
    { damaged: Buffer.alloc(MAX_FILE_BYTES + 1), left: [] },
  ]) {
    fixture.warnings.length = 0;
    disk.replaceFile(fixture.file(0), damaged);
    disk.replaceFile(fixture.file(1), Buffer.from('x'));
    store = await fixture.open();
    assert.equal(fixture.warnings.length, 1);
    store.append(4, sampleOf({ [CLUSTER]: 4 }));
    assert.deepEqual(
      (await store.read(CLUSTER, 'records')).map(({ value }) => value),
      [...left, 4],
    );
    store.close();
  }
});

test('a full disk pauses the history until space is available, with a single warning', async () => {
  using fixture = new Fixture();
  let isFull = false;
  const open: FileSystem['open'] = (path) => {
    const handle = disk.open(path);
    const write = handle.writeSync.bind(handle);
    handle.writeSync = (buffers, position) => {
      if (isFull) throw Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' });
      write(buffers, position);
    };
    return handle;
  };
  const store = await fixture.open({ ...disk, open });
  for (const time of [1, 2, 3, 4]) {
    isFull = time === 2 || time === 3;
    store.append(time, sampleOf({ [CLUSTER]: 5, [topicSeries('a')]: time }));
  }
  assert.deepEqual(await store.read(CLUSTER, 'records'), [
    { time: 1, value: 5 },
    { time: 4, value: 5 },
  ]);
  assert.equal(fixture.warnings.length, 1);
  store.close();
});

test('an unusable directory disables the history without throwing', async () => {
  using fixture = new Fixture();
  disk.replaceFile(join(fixture.directory, 'file'), Buffer.from('x'));
  const options = { directory: join(fixture.directory, 'file'), readSample: async () => sampleOf({}) };
  const history = new History(options, { fileSystem: disk, logger: fixture.logger, clock: new SimulatedClock() });
  assert.deepEqual(await history.read(CLUSTER, 'records'), { times: [], values: [] });
  assert.equal(fixture.warnings.length, 1);
  await history.close();
});

test('charts have at most 500 points, and gaps where samples are missing', () => {
  const points = Array.from({ length: 1440 }, (_, minute) => ({ time: minute * 60, value: minute % 10 }));
  const range = { from: 0, to: Infinity, maxGapMs: 180 };
  for (const [combine, value] of [
    ['average', 4.5],
    ['highest', 9],
  ] as const) {
    const { times, values } = chartPoints(
      points.filter(({ time }) => time < 6000 || time >= 12_000),
      { ...range, combine },
    );
    assert.ok(times.length <= 500 && times.length > 200, `${times.length} points`);
    assert.equal(values.filter((each) => each === null).length, 1);
    assert.ok(values.some((each) => each !== null && Math.abs(each - value) <= 3));
  }
  const few = chartPoints(
    [
      { time: 1, value: 2 },
      { time: 2, value: NaN },
    ],
    { ...range, combine: 'average' },
  );
  assert.deepEqual(few, { times: [1, 2], values: [2, null] });
});
