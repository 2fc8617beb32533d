/**
 * Reads overlapping transactions with `read_committed`. The test appends them and their markers directly to the
 * partition's log while the broker is stopped, so that no coordinator ends the open one.
 */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTopics } from '../../../src/client/admin/topics.ts';
import { Cluster } from '../../../src/client/cluster/cluster.ts';
import { listOffsets } from '../../../src/client/cluster/list-offsets.ts';
import type { ReaderOptions } from '../../../src/client/consumer/fetching/options.ts';
import { PartitionReader } from '../../../src/client/consumer/fetching/reader.ts';
import { systemClock } from '../../../src/common/base/clock.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { systemRandom } from '../../../src/common/base/random.ts';
import { describeProducers } from '../../../src/common/protocol/apis/describe-producers.ts';
import { buildBatch } from '../../../src/common/records/builder.ts';
import { ControlType, controlKey, endTransactionValue } from '../../../src/common/records/control.ts';
import { testLogConfig } from '../../../src/server/storage/base/log-config.test-support.ts';
import type { Log } from '../../../src/server/storage/log/log.ts';
import { openLog } from '../../../src/server/storage/recovery/open-log.ts';
import { withSchedulers } from '../../../src/server/storage/schedulers.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { startBroker } from '../../../src/testing/embedded.ts';

const TOPIC = 'payments';

/** One batch per line: a producer id, or `plain` for no transaction, and values; `+` is a commit marker, `-` an abort. */
const SCRIPT = [
  ['plain', 'p0'],
  ['1', 'a0', 'a1'],
  ['2', 'b0'],
  ['1', '-'],
  ['1', 'c0'],
  ['plain', 'p1'],
  ['2', '+'],
  ['1', '+'],
  ['3', 'd0', 'd1', 'd2'],
  ['2', 'e0'],
  ['3', '-'],
  ['2', '+'],
  ['4', 'open'],
  ['plain', 'behind'],
] as const;
const COMMITTED = ['p0', 'b0', 'c0', 'p1', 'e0'];

function append(log: Log, producerId: string, values: readonly string[]): void {
  const producer =
    producerId === 'plain' ? {} : { producerId: Number(producerId), producerEpoch: 0, transactional: true };
  const [first] = values;
  const timestamp = Date.now();
  const type = first === '+' ? ControlType.COMMIT : ControlType.ABORT;
  const batch =
    first === '+' || first === '-'
      ? { control: true, records: [{ key: controlKey(type), value: endTransactionValue(3), timestamp }] }
      : { codec: 4, records: values.map((value) => ({ key: null, value: Buffer.from(value), timestamp })) };
  assert.ok(
    log.appender.appendAsLeader(buildBatch({ ...producer, ...batch }), { leaderEpoch: 0, origin: 'coordinator' }).ok,
  );
}

async function writeTransactions(directory: string): Promise<void> {
  const dependencies = withSchedulers({
    fileSystem: disk,
    clock: systemClock,
    logger: silentLogger,
    random: systemRandom,
  });
  const config = { ...testLogConfig, segmentBytes: 400 };
  const log = await openLog({ directory, topic: TOPIC, partition: 0, config, cleanShutdown: true }, dependencies);
  for (const [producerId, ...values] of SCRIPT) append(log, producerId, values);
  await log.close();
}

async function read(cluster: Cluster, options: Partial<ReaderOptions>): Promise<string[]> {
  const values: string[] = [];
  const reader = await PartitionReader.open(cluster, { partitions: [TOPIC], until: 'end', ...options });
  for await (const record of reader) values.push(String(record.value));
  return values;
}

test('read_committed returns the committed records up to the first open transaction', async () => {
  const dataDir = makeTemporaryDirectory('sluice-committed');
  try {
    {
      await using broker = await startBroker({ dataDir });
      await using cluster = new Cluster({ bootstrapServers: broker.bootstrapServers });
      await createTopics(cluster, [{ name: TOPIC, partitions: 1 }]);
    }
    await writeTransactions(`${dataDir}/${TOPIC}-0`);
    await using broker = await startBroker({ dataDir });
    await using cluster = new Cluster({ bootstrapServers: broker.bootstrapServers });
    assert.deepEqual(await read(cluster, { isolation: 'read_committed' }), COMMITTED);
    assert.deepEqual(
      await read(cluster, { isolation: 'read_committed', partitionMaxBytes: 1, maxBytes: 1 }),
      COMMITTED,
    );
    const everything = SCRIPT.flatMap(([, ...values]) => values.filter((value) => value !== '+' && value !== '-'));
    assert.deepEqual(await read(cluster, {}), everything);
    const firstOpenOffset = SCRIPT.slice(0, -2).reduce((count, [, ...values]) => count + values.length, 0);
    const latest = [{ topic: TOPIC, partition: 0, at: 'latest' }] as const;
    const [lastStable] = await listOffsets(cluster, latest, { isolation: 'read_committed' });
    assert.equal(lastStable?.offset, firstOpenOffset);
    const { topics } = await cluster.call('any', describeProducers, {
      topics: [{ name: TOPIC, partitionIndexes: [0] }],
    });
    const openTransactions = topics[0]!.partitions[0]!.activeProducers.filter(
      (each) => each.currentTxnStartOffset >= 0,
    );
    assert.deepEqual(
      openTransactions.map(({ producerId, currentTxnStartOffset }) => [producerId, currentTxnStartOffset]),
      [[4, firstOpenOffset]],
    );
  } finally {
    await disk.removeTree(dataDir);
  }
});
