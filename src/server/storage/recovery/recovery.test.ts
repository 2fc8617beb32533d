import assert from 'node:assert/strict';
import { appendFileSync, existsSync, readdirSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { atDepth } from '../../../common/base/random-tests.test-support.ts';
import { batchBytes } from '../../../common/records/batch.ts';
import { testLogConfig } from '../base/log-config.test-support.ts';
import { failingDisk } from '../directories/failing-file-system.test-support.ts';
import { appendEach, buildRecords, newLog, readAll, testDependencies, withDirectory } from '../log/log.test-support.ts';
import { Log } from '../log/log.ts';
import { type OpenLogOptions, openLog } from './open-log.ts';

const CONFIG = { ...testLogConfig, segmentBytes: 1500, indexIntervalBytes: 200 };
const SEGMENT = '00000000000000000000';

/** Writes forty batches to several segments and shuts down cleanly. */
async function prepare(directory: string): Promise<{ bytes: Buffer; bases: string[] }> {
  const log = newLog(directory, CONFIG);
  for (let index = 0; index < 40; index++) {
    const bytes = buildRecords({
      values: [`value ${index} ${'x'.repeat(index)}`],
      timestamp: 1_700_000_000_000 + index,
      producerId: 7,
      producerEpoch: 0,
      baseSequence: index,
    });
    assert.ok(log.appender.appendAsLeader(bytes, { leaderEpoch: index < 20 ? 1 : 4, origin: 'client' }).ok);
  }
  const bytes = readAll(log, 0);
  await log.close();
  const bases = readdirSync(directory)
    .filter((name) => name.endsWith('.log'))
    .map((name) => name.slice(0, -4))
    .sort();
  assert.ok(bases.length >= 3, 'several segments are needed here');
  return { bytes, bases };
}

function reopen(directory: string, options: Partial<OpenLogOptions> = {}): Promise<Log> {
  return openLog(
    { directory, topic: 't', partition: 0, config: CONFIG, producerIdExpirationMs: 2 ** 52, ...options },
    testDependencies(),
  );
}

function indexFiles(directory: string): Map<string, string> {
  const names = readdirSync(directory).filter((name) => /index$|epoch-checkpoint$/.test(name));
  return new Map(names.map((name) => [name, readFileSync(`${directory}/${name}`).toString('hex')]));
}

test('crash recovery restores the records, indexes, leader epochs and producer state from disk', async () => {
  await withDirectory(async (directory) => {
    const { bytes } = await prepare(directory);
    const indexes = indexFiles(directory);
    for (const name of readdirSync(directory)) {
      if (/\.(index|timeindex|snapshot)$/.test(name)) rmSync(`${directory}/${name}`);
    }
    rmSync(`${directory}/leader-epoch-checkpoint`);
    const log = await reopen(directory);
    assert.deepEqual(readAll(log, 0), bytes);
    assert.equal(log.endOffset, 40);
    assert.deepEqual(log.endOffsetForEpoch(1), { epoch: 1, endOffset: 20 });
    assert.equal(log.producers.active()[0]?.lastSequence, 39);
    assert.equal(log.recoveryPoint, 40, 'the recovered log is durable');
    await log.close();
    assert.deepEqual(indexFiles(directory), indexes);
  });
});

test('an incomplete batch of any length at the end is truncated, and the log continues from there', async () => {
  await withDirectory(async (directory) => {
    const { bytes, bases } = await prepare(directory);
    const last = `${directory}/${bases.at(-1)}.log`;
    const whole = readFileSync(last);
    let previousEnd = 0;
    for (let at = 0; at + 12 < whole.length; at += batchBytes(whole, at)) previousEnd = at;
    for (const length of [previousEnd + 1, previousEnd + 12, previousEnd + 60, previousEnd + 61, whole.length - 1]) {
      writeFileSync(last, whole.subarray(0, length));
      const log = await reopen(directory);
      assert.equal(log.endOffset, 39, `${length} of ${whole.length} bytes`);
      assert.deepEqual(readAll(log, 0), bytes.subarray(0, bytes.length - (whole.length - previousEnd)));
      assert.equal(log.producers.active()[0]?.lastSequence, 38);
      appendEach(log, ['next']);
      assert.equal(log.endOffset, 40);
      log.abandon();
      writeFileSync(last, whole);
    }
  });
});

test('garbage after the last batch is truncated even after a clean shutdown', async () => {
  await withDirectory(async (directory) => {
    const { bytes, bases } = await prepare(directory);
    appendFileSync(`${directory}/${bases.at(-1)}.log`, Buffer.alloc(500));
    const log = await reopen(directory, { cleanShutdown: true });
    assert.deepEqual(readAll(log, 0), bytes);
    await log.close();
  });
});

test('a flipped bit in a batch truncates the log before it and removes all later segments', async () => {
  await withDirectory(async (directory) => {
    const { bytes, bases } = await prepare(directory);
    const copies = new Map(readdirSync(directory).map((name) => [name, readFileSync(`${directory}/${name}`)]));
    const middle = `${bases[1]}.log`;
    const start = batchBytes(copies.get(middle)!, 0);
    const size = batchBytes(copies.get(middle)!, start);
    const kept = copies.get(`${bases[0]}.log`)!.length + start;
    // Bytes 12 to 15 are the leader epoch, which the checksum does not cover.
    for (const at of [0, 3, 7, 8, 9, 11, 16, 17, 21, 26, 30, 57, size - 1]) {
      for (const name of readdirSync(directory)) rmSync(`${directory}/${name}`, { recursive: true });
      for (const [name, content] of copies) writeFileSync(`${directory}/${name}`, content);
      const broken = Buffer.from(copies.get(middle)!);
      broken[start + at]! ^= 0x10;
      writeFileSync(`${directory}/${middle}`, broken);
      const log = await reopen(directory);
      assert.deepEqual(readAll(log, 0), bytes.subarray(0, kept), `byte ${at}`);
      assert.equal(Log.partsOf(log).segments.all.length, 2);
      assert.equal(log.endOffset, Number(bases[1]) + 1);
      assert.equal(log.producers.active()[0]?.lastSequence, log.endOffset - 1);
      assert.ok(!existsSync(`${directory}/${bases[2]}.log`));
      log.abandon();
    }
  });
});

test('segments below the recovery point are not read', async () => {
  await withDirectory(async (directory) => {
    const { bases } = await prepare(directory);
    const first = readFileSync(`${directory}/${bases[0]}.log`);
    first[first.length - 1]! ^= 1;
    writeFileSync(`${directory}/${bases[0]}.log`, first);
    const checked: number[] = [];
    const log = await reopen(directory, {
      recoveryPoint: Number(bases[2]),
      onProgress: (left) => checked.push(left),
    });
    assert.equal(log.endOffset, 40);
    assert.equal(checked.length, bases.length - 2);
    log.abandon();
  });
});

test('a missing or corrupt index is rebuilt and no record is lost', async () => {
  for (const damage of ['missing', 'odd length', 'zeros', 'garbage', 'empty'] as const) {
    for (const suffix of ['.index', '.timeindex']) {
      await withDirectory(async (directory) => {
        const { bytes } = await prepare(directory);
        const path = `${directory}/${SEGMENT}${suffix}`;
        const content = readFileSync(path);
        if (damage === 'missing') rmSync(path);
        if (damage === 'odd length') truncateSync(path, content.length - 1);
        if (damage === 'zeros') writeFileSync(path, Buffer.alloc(4800));
        if (damage === 'garbage') writeFileSync(path, Buffer.alloc(content.length, 0xa7));
        if (damage === 'empty') writeFileSync(path, '');
        const log = await reopen(directory, { cleanShutdown: true });
        assert.deepEqual(readAll(log, 0), bytes, `${damage} ${suffix}`);
        assert.equal((await log.reader.offsetForTimestamp(1_700_000_000_003, 40))?.offset, 3, `${damage} ${suffix}`);
        await log.close();
        if (damage !== 'empty') assert.deepEqual(readFileSync(path), content, `${damage} ${suffix}`);
      });
    }
  }
});

test('a corrupt index of the active segment hides no records after a clean shutdown', async () => {
  await withDirectory(async (directory) => {
    const { bytes, bases } = await prepare(directory);
    writeFileSync(`${directory}/${bases.at(-1)}.index`, Buffer.alloc(16, 0x7f));
    const log = await reopen(directory, { cleanShutdown: true });
    assert.equal(log.endOffset, 40);
    assert.deepEqual(readAll(log, 0), bytes);
    appendEach(log, ['next']);
    await log.close();
  });
});

test('a corrupt epoch checkpoint is rebuilt from the batches', async () => {
  await withDirectory(async (directory) => {
    await prepare(directory);
    writeFileSync(`${directory}/leader-epoch-checkpoint`, 'x');
    const log = await reopen(directory, { cleanShutdown: true });
    assert.deepEqual(log.endOffsetForEpoch(1), { epoch: 1, endOffset: 20 });
    assert.equal(log.epochs.latest, 4);
    await log.close();
    assert.equal(readFileSync(`${directory}/leader-epoch-checkpoint`, 'utf8'), '0\n2\n1 0\n4 20\n');
  });
});

test('a missing epoch checkpoint is rebuilt from the batches', async () => {
  await withDirectory(async (directory) => {
    await prepare(directory);
    for (const cleanShutdown of [true, false]) {
      rmSync(`${directory}/leader-epoch-checkpoint`);
      const log = await reopen(directory, { cleanShutdown, recoveryPoint: 25 });
      await log.close();
      assert.equal(readFileSync(`${directory}/leader-epoch-checkpoint`, 'utf8'), '0\n2\n1 0\n4 20\n');
    }
  });
});

test('epochs without records are removed by recovery', async () => {
  await withDirectory(async (directory) => {
    const { bases } = await prepare(directory);
    writeFileSync(`${directory}/leader-epoch-checkpoint`, '0\n3\n1 0\n4 20\n9 500\n');
    const first = readFileSync(`${directory}/${bases[0]}.log`);
    first[first.length - 1]! ^= 1;
    writeFileSync(`${directory}/${bases[0]}.log`, first);
    const log = await reopen(directory);
    assert.ok(log.endOffset < 20);
    assert.equal(log.epochs.latest, 1);
    log.abandon();
  });
});

test('unfinished files from the previous run are removed or completed', async () => {
  await withDirectory(async (directory) => {
    const { bytes, bases } = await prepare(directory);
    writeFileSync(`${directory}/00000000000000000003.log.deleted`, 'x');
    writeFileSync(`${directory}/00000000000000000099.index`, 'orphan!!');
    writeFileSync(`${directory}/${bases[1]}.log.cleaned`, 'x');
    const log = await reopen(directory, { cleanShutdown: true });
    assert.deepEqual(readAll(log, 0), bytes);
    const names = readdirSync(directory);
    assert.ok(!names.some((name) => name.endsWith('.deleted') || name.endsWith('.cleaned')));
    assert.ok(!names.includes('00000000000000000099.index'));
    await log.close();
  });
});

test('recovery completes an interrupted swap of compacted segments', async () => {
  await withDirectory(async (directory) => {
    const { bases } = await prepare(directory);
    // The new first segment has the batches of the first two, without the first batch.
    const first = readFileSync(`${directory}/${bases[0]}.log`);
    const merged = Buffer.concat([first.subarray(batchBytes(first, 0)), readFileSync(`${directory}/${bases[1]}.log`)]);
    writeFileSync(`${directory}/${bases[0]}.log.swap`, merged);
    for (const suffix of ['index', 'timeindex']) writeFileSync(`${directory}/${bases[0]}.${suffix}.swap`, '');
    const log = await reopen(directory, { cleanShutdown: true });
    assert.equal(Log.partsOf(log).segments.all.length, bases.length - 1);
    assert.deepEqual(readAll(log, 0).subarray(0, merged.length), merged);
    const outcome = log.reader.read(0, { maxBytes: 1000, minOneBatch: true, upTo: 40 });
    assert.ok(
      outcome.ok && outcome.startOffset === 1,
      'the first record was removed, so the read returns the next one',
    );
    outcome.region?.release();
    await log.close();
  });
});

test('recovery rolls back a segment swap if one of its files is incomplete', async () => {
  await withDirectory(async (directory) => {
    const { bytes, bases } = await prepare(directory);
    const second = readFileSync(`${directory}/${bases[1]}.log`);
    writeFileSync(`${directory}/${bases[0]}.log.cleaned`, '');
    writeFileSync(`${directory}/${bases[1]}.log.swap`, second.subarray(batchBytes(second, 0)));
    const log = await reopen(directory, { cleanShutdown: true });
    assert.deepEqual(readAll(log, 0), bytes);
    await log.close();
  });
});

test('a recovery point above the end of the log is corrected before the next segment begins', async () => {
  await withDirectory(async (directory) => {
    await prepare(directory);
    const log = await reopen(directory, { recoveryPoint: 100 });
    const { segments } = Log.partsOf(log);
    const { listeners } = log.hosting;
    const before = segments.all.length;
    const segmentsAtCorrection: number[] = [];
    listeners.writeRecoveryPointNow = () => void segmentsAtCorrection.push(segments.all.length);
    while (segments.all.length === before) appendEach(log, ['x'.repeat(500)]);
    assert.deepEqual(segmentsAtCorrection, [before]);
    await log.close();
  });
});

test('a log whose records are all below its start offset is empty and begins there', async () => {
  await withDirectory(async (directory) => {
    await prepare(directory);
    const log = await reopen(directory, { startOffset: 100 });
    assert.equal(log.startOffset, 100);
    assert.equal(log.endOffset, 100);
    appendEach(log, ['x']);
    assert.equal(log.endOffset, 101);
    await log.close();
  });
});

test('a crash at any length of the last write leaves only whole batches', async () => {
  await withDirectory(async (directory) => {
    const log = newLog(directory);
    appendEach(log, ['a', 'b']);
    const keep = readAll(log, 0);
    appendEach(log, ['the last one']);
    const all = readAll(log, 0);
    log.abandon();
    for (let length = keep.length; length < all.length; length++) {
      writeFileSync(`${directory}/${SEGMENT}.log`, all.subarray(0, length));
      const again = await reopen(directory);
      assert.equal(again.endOffset, 2, `${length} bytes`);
      assert.deepEqual(readAll(again, 0), keep);
      again.abandon();
    }
  });
});

/** Appends, rolls, truncates and deletes. Returns what was acknowledged and must survive a crash. */
async function work(log: Log): Promise<Buffer[]> {
  const acknowledged: Buffer[] = [];
  const send = (value: string): void => {
    const bytes = buildRecords({ values: [value], producerId: 1, producerEpoch: 0, baseSequence: acknowledged.length });
    if (log.appender.appendAsLeader(bytes, { leaderEpoch: acknowledged.length, origin: 'client' }).ok)
      acknowledged.push(bytes);
  };
  for (let index = 0; index < 8; index++) send(`value ${index} ${'x'.repeat(60)}`);
  try {
    await log.flush();
    if (log.truncateTo(5)) acknowledged.length = 5;
  } catch {
    // The disk failed during the truncation, so only the records below it are certain.
    acknowledged.length = Math.min(acknowledged.length, 5);
    return acknowledged;
  }
  for (let index = 5; index < 9; index++) send(`other ${index} ${'y'.repeat(60)}`);
  return acknowledged;
}

test('a crash after any disk operation loses no acknowledged batch and leaves no corrupt one', async () => {
  const config = { ...CONFIG, segmentBytes: 400, indexIntervalBytes: 100 };
  let operations = Number.POSITIVE_INFINITY;
  for (let maxOperations = 0; maxOperations <= operations; maxOperations += atDepth({ quick: 8, thorough: 1 })) {
    await withDirectory(async (directory) => {
      const failing = failingDisk();
      failing.maxOperations = maxOperations;
      let acknowledged: Buffer[] = [];
      let log: Log | undefined;
      try {
        log = newLog(directory, config, testDependencies({ fileSystem: failing.fileSystem }));
      } catch {
        // The disk failed before the log's files were created, but the directory exists.
      }
      if (log !== undefined) {
        acknowledged = await work(log);
        log.abandon();
        // Background work of the old process must end before the next one starts.
        await new Promise((resolve) => setTimeout(resolve, 5));
      }
      if (maxOperations === 0) {
        const all = failingDisk();
        await withDirectory(async (other) => {
          const whole = newLog(other, config, testDependencies({ fileSystem: all.fileSystem }));
          await work(whole);
          whole.abandon();
        });
        operations = all.operations.length;
        assert.ok(operations > 30, `${operations} operations are too few to be all`);
      }
      const again = await reopen(directory, { config });
      const found = readAll(again, 0);
      const expected = Buffer.concat(acknowledged);
      assert.deepEqual(found.subarray(0, expected.length), expected, `crash after ${maxOperations} operations`);
      assert.ok(again.endOffset >= acknowledged.length);
      appendEach(again, ['after the recovery']);
      await again.close();
    });
  }
});

test('recovery skips data that was durable at the last clean shutdown', async () => {
  await withDirectory(async (directory) => {
    const first = newLog(directory);
    appendEach(first, ['a'.repeat(5000), 'b', 'c'.repeat(5000)], { timestamp: 1_700_000_009_000 });
    await first.close();
    const second = await reopen(directory, { config: testLogConfig, recoveryPoint: 3, cleanShutdown: true });
    appendEach(second, ['d', 'e']);
    second.abandon();
    const content = readFileSync(`${directory}/${SEGMENT}.log`);
    // Recovery does not check this batch, so it does not find a bit that flipped after the clean shutdown.
    content[100]! ^= 1;
    writeFileSync(`${directory}/${SEGMENT}.log`, content);
    const log = await reopen(directory, { config: testLogConfig, recoveryPoint: 3 });
    assert.equal(log.endOffset, 5);
    assert.deepEqual(readAll(log, 0), content);
    assert.equal((await log.reader.maxTimestampOffset())?.timestamp, 1_700_000_009_000);
    await log.close();
    const doubted = await reopen(directory, { config: testLogConfig, recoveryPoint: 0 });
    assert.equal(doubted.endOffset, 0, 'with a lower recovery point everything is checked');
    await doubted.close();
  });
});

test('a recovery checks the whole segment if an index is corrupt', async () => {
  await withDirectory(async (directory) => {
    const config = { ...testLogConfig, indexIntervalBytes: 10 };
    const first = newLog(directory, config);
    appendEach(first, ['a', 'b', 'c', 'd']);
    await first.close();
    const index = readFileSync(`${directory}/${SEGMENT}.index`);
    writeFileSync(`${directory}/${SEGMENT}.index`, Buffer.alloc(index.length));
    const log = await reopen(directory, { config, recoveryPoint: 4 });
    assert.equal(log.endOffset, 4);
    await log.close();
    assert.ok(
      readFileSync(`${directory}/${SEGMENT}.index`).some((byte) => byte !== 0),
      'it is built again',
    );
  });
});
