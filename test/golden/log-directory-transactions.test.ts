/**
 * Opens a partition that Apache Kafka wrote, with committed, aborted and open transactions, and compares offsets,
 * committed records and producers with what Kafka returned. Also appends the same batches to a new log, which must write
 * the same files.
 *
 * `capture-transactions.ts` writes the file, which is
 * { writer, config, lastStableOffset, endOffset, committed: [offset, value][], producers, files: { name: hex } }.
 */

import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { splitFetch } from '../../src/client/consumer/fetching/fetched-batch.ts';
import { systemClock } from '../../src/common/base/clock.ts';
import { silentLogger } from '../../src/common/base/logging/logger.ts';
import { systemRandom } from '../../src/common/base/random.ts';
import { testLogConfig } from '../../src/server/storage/base/log-config.test-support.ts';
import { Log } from '../../src/server/storage/log/log.ts';
import { decodeSnapshot } from '../../src/server/storage/producers/producer-snapshot.ts';
import { createLog, openLog } from '../../src/server/storage/recovery/open-log.ts';
import { withSchedulers } from '../../src/server/storage/schedulers.ts';
import { disk } from '../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../src/server/system/files/temporary-directory.ts';
import { projectRoot } from '../harness/system/paths.ts';

interface Golden {
  readonly lastStableOffset: number;
  readonly endOffset: number;
  readonly committed: readonly (readonly [number, string])[];
  readonly producers: readonly {
    readonly producerId: number;
    readonly producerEpoch: number;
    readonly lastSequence: number;
    readonly transactionStart: number;
  }[];
  readonly files: Readonly<Record<string, string>>;
}

const path = join(projectRoot, 'test/golden/log-directory/kafka-4.3-transactions.json');
const golden = JSON.parse(readFileSync(path, 'utf8')) as Golden;
const dependencies = withSchedulers({
  fileSystem: disk,
  clock: systemClock,
  logger: silentLogger,
  random: systemRandom,
});
const config = { ...testLogConfig, segmentBytes: 1500, indexIntervalBytes: 300, retentionMs: -1 };
const partition = { topic: 'ledger', partition: 0, config, producerIdExpirationMs: 2 ** 52 };
const isIndex = (name: string): boolean => name.endsWith('.txnindex');

async function withDirectory(run: (directory: string) => Promise<void>): Promise<void> {
  const parent = makeTemporaryDirectory('sluice-golden');
  try {
    await run(join(parent, 'ledger-0'));
  } finally {
    rmSync(parent, { recursive: true, force: true });
  }
}

function transactionIndexes(files: Readonly<Record<string, string>>): [string, string][] {
  return Object.entries(files).filter(([name]) => isIndex(name));
}

function filesIn(directory: string): Record<string, string> {
  const names = readdirSync(directory).sort();
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name)).toString('hex')]));
}

/** Reads as a consumer does: fetches at most `maxBytes` and filters the records by the returned aborted transactions. */
function readCommitted(log: Log, maxBytes: number): [number, string][] {
  const records: [number, string][] = [];
  for (let offset = 0; offset < log.lastStableOffset;) {
    const upTo = log.lastStableOffset;
    const outcome = log.reader.read(offset, { maxBytes, minOneBatch: true, upTo, collectAborted: true });
    assert.ok(outcome.ok && outcome.region !== undefined && outcome.aborted !== undefined);
    const bytes = Buffer.alloc(outcome.region.length);
    outcome.region.file.readSync(bytes, outcome.region.position);
    outcome.region.release();
    const source = { topic: 'ledger', partition: 0, bytes, highWatermark: log.endOffset, aborted: outcome.aborted };
    const { batches, next } = splitFetch(
      { ...source, checkCrcs: true, maxUncompressedBytes: undefined },
      { from: offset, before: Number.POSITIVE_INFINITY },
    );
    for (const batch of batches) {
      for (const record of batch.records()) records.push([record.offset, String(record.value)]);
    }
    offset = next;
  }
  return records;
}

function checkLog(log: Log, context: string): void {
  assert.equal(log.endOffset, golden.endOffset, context);
  assert.equal(log.lastStableOffset, golden.lastStableOffset, context);
  for (const maxBytes of [1, 700, 2 ** 20]) assert.deepEqual(readCommitted(log, maxBytes), golden.committed, context);
  const producers = Log.partsOf(log)
    .producers.describe()
    .map(({ producerId, producerEpoch, lastSequence, transactionStartOffset }) => {
      return { producerId, producerEpoch, lastSequence, transactionStart: transactionStartOffset };
    })
    .sort((left, right) => left.producerId - right.producerId);
  assert.deepEqual(producers, golden.producers, context);
}

test('an Apache Kafka log with transactions opens after any shutdown, with or without its indexes', async () => {
  for (const cleanShutdown of [true, false]) {
    for (const missing of [/^$/, /\.txnindex$/, /index$|snapshot$/]) {
      // Like Kafka, the log rebuilds missing transaction indexes only after an unclean shutdown.
      if (cleanShutdown && missing.source === '\\.txnindex$') continue;
      if (cleanShutdown && missing.source.startsWith('index')) continue;
      await withDirectory(async (directory) => {
        mkdirSync(directory);
        for (const [name, hex] of Object.entries(golden.files)) {
          if (!missing.test(name)) writeFileSync(join(directory, name), Buffer.from(hex, 'hex'));
        }
        const log = await openLog({ ...partition, directory, cleanShutdown }, dependencies);
        const context = `${cleanShutdown ? 'clean' : 'unclean'}, without ${missing.source}`;
        checkLog(log, context);
        await log.close();
        assert.deepEqual(transactionIndexes(filesIn(directory)), transactionIndexes(golden.files), context);
      });
    }
  }
});

function producersIn(hex: string): unknown {
  const entries = decodeSnapshot(Buffer.from(hex, 'hex'));
  assert.ok(entries !== undefined, 'the snapshot is valid');
  return entries.sort((left, right) => left.producerId - right.producerId);
}

test('the log writes the same files as Apache Kafka for the same batches with transactions', async () => {
  await withDirectory(async (directory) => {
    const topicId = /topic_id: (\S+)/.exec(Buffer.from(golden.files['partition.metadata']!, 'hex').toString())?.[1];
    const log = createLog({ ...partition, directory, topicId }, dependencies);
    const logs = Object.entries(golden.files).filter(([name]) => name.endsWith('.log'));
    const batches = Buffer.concat(logs.map(([, hex]) => Buffer.from(hex, 'hex')));
    for (let at = 0; at < batches.length;) {
      const size = batches.readInt32BE(at + 8) + 12;
      assert.ok(log.appender.appendAsFollower(batches.subarray(at, at + size)).ok);
      at += size;
    }
    checkLog(log, 'appended');
    await log.close();
    const written = filesIn(directory);
    assert.deepEqual(Object.keys(written), Object.keys(golden.files));
    for (const [name, hex] of Object.entries(golden.files)) {
      // The order of producers in a snapshot is that of a hash map in Kafka.
      if (name.endsWith('.snapshot')) assert.deepEqual(producersIn(written[name]!), producersIn(hex), name);
      else assert.ok(written[name] === hex, `${name} differs`);
    }
  });
});
