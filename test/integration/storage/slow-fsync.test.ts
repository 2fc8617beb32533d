/** A single node whose 200 active partitions fsync themselves, on a disk that needs 10 ms for each fsync. Waits are compared with those of the producer. */

import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { evictFromPageCache } from '../../../bench/harness/page-cache.ts';
import { median } from '../../../bench/harness/results.ts';
import { until } from '../../../src/common/base/until.test-support.ts';
import { consumerGroupHeartbeat } from '../../../src/common/protocol/apis/consumer-group-heartbeat.ts';
import { findCoordinator } from '../../../src/common/protocol/apis/find-coordinator.ts';
import { type ProduceResponse, produce } from '../../../src/common/protocol/apis/produce.ts';
import { JOURNAL_FILES } from '../../../src/server/storage/base/log-files.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { buildFaultyMachine, createFaultyMachine } from '../../harness/cluster/faulty-machine.ts';
import { batchOf, fetchFrom, produceTo } from '../../harness/protocol/partition-io.ts';
import { startBrokerProcess } from '../../harness/sluice/sluice-process.ts';
import { makeTopic } from '../../harness/sluice/test-broker.ts';

const PARTITIONS = 200;
const PROBES = 5;
const SEGMENT_MS = 600_000;
const skip = process.platform !== 'linux' && 'needs LD_PRELOAD';

/** Runs in the broker's main thread, and records how long each lookup takes. */
const lookUpForever = (file: string): string => `
  const { lookup } = require('node:dns');
  const next = () => {
    const startedMs = performance.now();
    lookup('localhost', () => {
      require('node:fs').appendFileSync(${JSON.stringify(file)}, performance.now() - startedMs + ' ');
      setTimeout(next, 50).unref();
    });
  };
  if (require('node:worker_threads').isMainThread) next();`;

async function timed(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}

async function startBroker(context: TestContext) {
  const home = makeTemporaryDirectory('sluice-slow-fsync');
  const [dataDirectory, lookups, preload] = ['data', 'lookups', 'lookups.cjs'].map((name) => join(home, name));
  const library = await buildFaultyMachine(home);
  assert.ok(library, 'a C compiler is installed');
  const machine = createFaultyMachine(library, { home, dataDirectory });
  writeFileSync(preload, lookUpForever(lookups));
  const broker = await startBrokerProcess(dataDirectory, { launcher: machine.prefix, nodeFlags: ['-r', preload] });
  const [producer, other] = [broker.connect(), broker.connect()];
  context.after(async () => {
    producer.close();
    other.close();
    await broker.kill();
    rmSync(home, { recursive: true, force: true });
  });
  // Without its files, the journal turns every log down, as it does when it is full.
  for (const name of JOURNAL_FILES) mkdirSync(join(dataDirectory, name));
  await makeTopic(other, 'wide', { partitions: PARTITIONS, configs: { 'segment.ms': String(SEGMENT_MS) } });
  await makeTopic(other, 'cold');
  await produceTo(other, { topic: 'cold' }, batchOf(['x'.repeat(500_000)]));

  const writeToAll = async (timestamp = Date.now()): Promise<void> => {
    const records = batchOf([], { records: [{ key: null, value: Buffer.alloc(5000), timestamp }] });
    const partitionData = Array.from({ length: PARTITIONS }, (_, index) => ({ index, records }));
    const request = { acks: -1, timeoutMs: 120_000, topicData: [{ name: 'wide', partitionData }] };
    const { responses } = (await producer.request(produce, 9, request)) as unknown as ProduceResponse;
    assert.ok(responses[0]!.partitionResponses.every(({ errorCode }) => errorCode === 0));
  };
  await writeToAll();
  await writeToAll();

  let memberEpoch = 0;
  const heartbeat = async (): Promise<boolean> => {
    const joining = memberEpoch === 0 && {
      rebalanceTimeoutMs: 60_000,
      subscribedTopicNames: ['cold'],
      topicPartitions: [],
    };
    const response = await other.request(consumerGroupHeartbeat, 1, {
      groupId: 'g',
      memberId: 'm',
      memberEpoch,
      ...joining,
    });
    if (response.errorCode === 0) memberEpoch = response.memberEpoch;
    return response.errorCode === 0;
  };
  await other.request(findCoordinator, 3, { key: 'g', keyType: 0 });
  await until(heartbeat, 'the member has joined');
  await heartbeat();

  machine.setFault({ disk: 'slow sync', delayMs: 10 });
  return { other, dataDirectory, lookups, writeToAll, heartbeat: async () => assert.ok(await heartbeat()) };
}

test('fsyncs of many partitions starve neither reads, DNS, heartbeats nor the metadata log', {
  skip,
}, async (context) => {
  const { other, dataDirectory, lookups, writeToAll, heartbeat } = await startBroker(context);
  const waits = { produce: [], read: [], heartbeat: [], metadata: [] };
  let isProducing = true;
  const keepProducing = async () => {
    while (isProducing) waits.produce.push(await timed(writeToAll));
  };
  const producing = Promise.all([keepProducing(), keepProducing()]);
  writeFileSync(lookups, '');
  for (let probe = 0; probe < PROBES; probe++) {
    await sleep(100);
    await evictFromPageCache([join(dataDirectory, 'cold-0')]);
    waits.read.push(
      await timed(async () => assert.ok((await fetchFrom(other, { topic: 'cold' }, 0)).records.length > 0)),
    );
    waits.heartbeat.push(await timed(heartbeat));
    waits.metadata.push(await timed(() => makeTopic(other, `new-${probe}`)));
  }
  const dns = readFileSync(lookups, 'utf8').trim().split(' ').map(Number);
  isProducing = false;
  await producing;
  const { produce: produceMs, ...others } = Object.fromEntries(
    Object.entries({ ...waits, dns }).map(([name, values]) => [name, Math.round(median(values))]),
  );
  const summary = JSON.stringify({ produceMs, ...others });
  context.diagnostic(summary);
  assert.ok(Math.max(...Object.values(others)) < produceMs / 3, summary);
});

test('heartbeats continue while all partitions roll at once', { skip }, async (context) => {
  const { dataDirectory, writeToAll, heartbeat } = await startBroker(context);
  let [isRolling, longestMs] = [true, 0];
  const rolling = timed(() => writeToAll(Date.now() + 2 * SEGMENT_MS)).finally(() => {
    isRolling = false;
  });
  for (; isRolling; await sleep(5)) longestMs = Math.max(longestMs, await timed(heartbeat));
  const rollMs = await rolling;
  assert.ok(readFileSync(join(dataDirectory, 'wide-199', '00000000000000000002.log')).length > 0);
  const summary = `the roll took ${Math.round(rollMs)} ms, and a heartbeat up to ${Math.round(longestMs)} ms`;
  context.diagnostic(summary);
  assert.ok(longestMs < rollMs / 2, summary);
});
