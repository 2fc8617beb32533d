/**
 * Opens a partition's directory that Apache Kafka wrote. Also appends the same batches to a new log, which must write the
 * same files, byte for byte. The batches are from idempotent and transactional producers and two leader epochs, with
 * timestamps out of order or missing. The file is { writer, config, files: { name: hex } }.
 */

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../src/common/base/clock.ts';
import { silentLogger } from '../../src/common/base/logging/logger.ts';
import { systemRandom } from '../../src/common/base/random.ts';
import { testLogConfig } from '../../src/server/storage/base/log-config.test-support.ts';
import { Log } from '../../src/server/storage/log/log.ts';
import { createLog, openLog } from '../../src/server/storage/recovery/open-log.ts';
import { withSchedulers } from '../../src/server/storage/schedulers.ts';
import { disk } from '../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../harness/system/paths.ts';

const dependencies = withSchedulers({
  fileSystem: disk,
  clock: systemClock,
  logger: silentLogger,
  random: systemRandom,
});
const config = { ...testLogConfig, segmentBytes: 1500, indexIntervalBytes: 300, retentionMs: -1 };
const topicId = 'ckhF3xLEQsqTd6aJf9KTaQ';
const partition = { topic: 'orders', partition: 0, config, producerIdExpirationMs: 2 ** 52 };

const path = join(projectRoot, 'test/golden/log-directory/kafka-4.3.json');
const golden = JSON.parse(readFileSync(path, 'utf8')) as { files: Record<string, string> };
const files = new Map(Object.entries(golden.files).map(([name, hex]) => [name, Buffer.from(hex, 'hex')]));
const batches = Buffer.concat([...files].filter(([name]) => name.endsWith('.log')).map(([, content]) => content));

async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const parent = makeTemporaryDirectory('sluice-golden');
  try {
    await run(join(parent, 'orders-0'));
  } finally {
    rmSync(parent, { recursive: true, force: true });
  }
}

function contentOf(log: Log): Buffer {
  const parts: Buffer[] = [];
  for (const name of readdirSync(log.directory).sort()) {
    if (name.endsWith('.log')) parts.push(readFileSync(join(log.directory, name)));
  }
  return Buffer.concat(parts);
}

/** Appends each batch on its own, as Kafka's log did. */
function appendAll(log: Log): void {
  for (let at = 0; at < batches.length;) {
    const size = batches.readInt32BE(at + 8) + 12;
    assert.ok(log.appender.appendAsFollower(batches.subarray(at, at + size)).ok);
    at += size;
  }
}

test('the log writes the same files as Apache Kafka for the same batches', async () => {
  await withDirectory(async (directory) => {
    const log = createLog({ ...partition, directory, topicId }, dependencies);
    appendAll(log);
    await log.close();
    const names = [...files.keys()];
    assert.deepEqual(readdirSync(directory).sort(), names);
    for (const name of names) {
      assert.equal(readFileSync(join(directory, name)).toString('hex'), files.get(name)?.toString('hex'), name);
    }
  });
});

test('an Apache Kafka log directory opens after any shutdown, with its records, epochs and producers', async () => {
  for (const shutdown of [
    'clean',
    'unclean',
    'unclean, preallocated indexes',
    'no indexes, snapshots or epochs',
  ] as const) {
    await withDirectory(async (directory) => {
      mkdirSync(directory);
      for (const [name, content] of files) {
        if (shutdown.startsWith('no indexes') && /index$|snapshot$|epoch-checkpoint$/.test(name)) continue;
        const zeros = shutdown.endsWith('preallocated indexes') && /\.(time)?index$/.test(name) ? 1200 : 0;
        writeFileSync(join(directory, name), Buffer.concat([content, Buffer.alloc(zeros)]));
      }
      const log = await openLog({ ...partition, directory, cleanShutdown: shutdown === 'clean' }, dependencies);
      assert.deepEqual(contentOf(log), batches, shutdown);
      assert.equal(log.endOffset, 67, shutdown);
      assert.equal(log.topicId, topicId);
      assert.deepEqual(log.endOffsetForEpoch(3), { epoch: 3, endOffset: 28 }, shutdown);
      assert.equal(log.lastStableOffset, 67, shutdown);
      assert.deepEqual(
        Log.partsOf(log)
          .producers.describe()
          .map(({ producerId, lastSequence, coordinatorEpoch }) => [producerId, lastSequence, coordinatorEpoch]),
        [
          [1, 17, -1],
          [9, 17, 5],
        ],
        shutdown,
      );
      for (const [name, content] of files) {
        if (!name.endsWith('.txnindex')) continue;
        assert.equal(
          readFileSync(join(directory, name)).toString('hex'),
          content.toString('hex'),
          `${name}, ${shutdown}`,
        );
      }
      await log.close();
    });
  }
});
