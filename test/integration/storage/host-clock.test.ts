/** The wall clock of a broker's host jumps by an hour while the broker runs. libfaketime simulates the jumps. */

import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { until } from '../../../src/common/base/until.test-support.ts';
import { listOffsets } from '../../../src/common/protocol/apis/list-offsets.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import {
  batchOf,
  fetchFrom,
  PRODUCE_VERSION_WITH_NAMES,
  produceBody,
  readAll,
} from '../../harness/protocol/partition-io.ts';
import type { TestConnection } from '../../harness/protocol/test-connection.ts';
import { startBrokerProcess } from '../../harness/sluice/sluice-process.ts';
import { makeTopic } from '../../harness/sluice/test-broker.ts';

const LIBRARIES = '/usr/lib';
const LIBRARY = 'faketime/libfaketimeMT.so.1';
const HOUR_MS = 3_600_000;
const RETENTION_MS = HOUR_MS / 2;
const CHECK_MS = 50;
/** Long enough for a slow machine, and short compared with the hour by which the clock jumps. */
const TIMEOUT_MS = 60_000;
const LONG_POLL_MS = 700;
const SMALL_SEGMENTS = { 'internal.segment.bytes': '300', 'file.delete.delay.ms': '0' };
const KEPT = 'kept';
const EXPIRING = 'expiring';

/** Debian installs the library in a folder named after the architecture. */
const library = readFolders(LIBRARIES)
  .map((folder) => join(LIBRARIES, folder, LIBRARY))
  .find((path) => readFolders(join(path, '..')).length > 0);

function readFolders(path: string): string[] {
  try {
    return readdirSync(path);
  } catch {
    return [];
  }
}

/** Starts a broker and returns it with a function that sets how far its wall clock is ahead of the test's. */
async function brokerWithClock(context: TestContext) {
  const directory = mkdtempSync(join(tmpdir(), 'sluice-host-clock-'));
  const offsetFile = join(directory, 'offset');
  const setAhead = (ms: number): void => {
    writeFileSync(`${offsetFile}.new`, `${ms < 0 ? '-' : '+'}${Math.abs(ms) / 1000}s\n`);
    renameSync(`${offsetFile}.new`, offsetFile);
  };
  setAhead(0);
  const environment = {
    LD_PRELOAD: library!,
    FAKETIME_TIMESTAMP_FILE: offsetFile,
    FAKETIME_NO_CACHE: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
    NO_FAKE_STAT: '1',
  };
  const broker = await startBrokerProcess(join(directory, 'data'), {
    settings: { 'log.retention.check.interval.ms': String(CHECK_MS) },
    environment,
  });
  context.after(async () => {
    await broker.kill();
    rmSync(directory, { recursive: true, force: true });
  });
  return { broker, setAhead };
}

/** Appends a record that fills a segment. Returns its LogAppendTime, or -1 if the topic does not use that. */
async function append(connection: TestConnection, topic: string, timestamp: number): Promise<number> {
  const value = Buffer.from('x'.repeat(200));
  const batch = batchOf([], { records: [{ key: null, value, timestamp }] });
  const body = await connection.request(produce, PRODUCE_VERSION_WITH_NAMES, produceBody({ topic }, batch));
  const [partition] = (
    body['responses'] as { partitionResponses: { errorCode: number; logAppendTimeMs: number }[] }[]
  )[0]!.partitionResponses;
  assert.equal(partition!.errorCode, 0);
  return partition!.logAppendTimeMs;
}

async function startOffset(connection: TestConnection, topic: string): Promise<number> {
  const partitions = [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -2 }];
  const topics = [{ name: topic, partitions }];
  const body = await connection.request(listOffsets, 6, { replicaId: -1, isolationLevel: 0, topics });
  return (body['topics'] as { partitions: { offset: number }[] }[])[0]!.partitions[0]!.offset;
}

/**
 * Waits until retention has checked every log. The sign is that it deletes a segment beyond `retention.bytes`. It
 * does so twice, because the first deletion can belong to a check that began before this call.
 */
async function waitForRetentionCheck(connection: TestConnection): Promise<void> {
  for (let check = 0; check < 2; check++) {
    const first = await startOffset(connection, EXPIRING);
    for (let count = 0; count < 3; count++) await append(connection, EXPIRING, Date.now());
    await until(async () => (await startOffset(connection, EXPIRING)) > first, 'retention deletes a segment');
  }
}

async function longPoll(connection: TestConnection, offset: number): Promise<number> {
  const startedMs = performance.now();
  const { errorCode } = await fetchFrom(connection, { topic: KEPT }, offset, { maxWaitMs: LONG_POLL_MS, minBytes: 1 });
  assert.equal(errorCode, 0);
  return performance.now() - startedMs;
}

test('if the host clock jumps by an hour, no record is deleted early and no timer is delayed', {
  skip: library === undefined && 'libfaketime is not installed (Debian package faketime)',
}, async (context) => {
  const { broker, setAhead } = await brokerWithClock(context);
  const connection = broker.connect();
  const waiting = broker.connect();
  context.after(() => {
    connection.close();
    waiting.close();
  });
  const retention = { ...SMALL_SEGMENTS, 'retention.ms': String(RETENTION_MS) };
  await makeTopic(connection, KEPT, {
    configs: { ...retention, 'message.timestamp.after.max.ms': String(3 * HOUR_MS) },
  });
  await makeTopic(connection, EXPIRING, { configs: { ...SMALL_SEGMENTS, 'retention.bytes': '400' } });
  await makeTopic(connection, 'stamped', { configs: { 'message.timestamp.type': 'LogAppendTime' } });
  const writtenMs = Date.now();
  for (let count = 0; count < 8; count++) await append(connection, KEPT, writtenMs);
  await waitForRetentionCheck(connection);
  let records = 8;
  for (const aheadMs of [HOUR_MS, 0, -HOUR_MS, HOUR_MS, 0]) {
    const poll = longPoll(waiting, records);
    setAhead(aheadMs);
    const measuredMs = (await append(connection, 'stamped', Date.now())) - Date.now();
    assert.ok(
      Math.abs(measuredMs - aheadMs) < TIMEOUT_MS,
      `the broker's clock is ${measuredMs} ms ahead instead of ${aheadMs}`,
    );
    const polledMs = await poll;
    assert.ok(polledMs > LONG_POLL_MS / 2 && polledMs < TIMEOUT_MS, `a fetch waited ${polledMs} ms`);
    await waitForRetentionCheck(connection);
    assert.equal(await startOffset(connection, KEPT), 0, `nothing is deleted while the clock is ${aheadMs} ms ahead`);
    await append(connection, KEPT, writtenMs);
    records++;
    const values = await readAll(connection, { topic: KEPT });
    assert.equal(values.length, records, 'every record is read');
  }
});
