import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { systemClock } from '../../../common/base/clock.ts';
import { isFileRegion } from '../../../common/base/files/file-region.ts';
import { silentLogger } from '../../../common/base/logging/logger.ts';
import { seededRandom } from '../../../common/base/random.ts';
import { IoBatch } from '../../../common/base/scheduling/io-batch.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { testLogConfig } from '../../storage/base/log-config.test-support.ts';
import { finishCommit } from '../../storage/log/log.test-support.ts';
import { createLog } from '../../storage/recovery/open-log.ts';
import { withSchedulers } from '../../storage/schedulers.ts';
import { disk } from '../../system/files/disk.ts';
import { makeTemporaryDirectory } from '../../system/files/temporary-directory.ts';
import { Deadlines } from '../../system/scheduling/deadlines.ts';
import { Partition } from '../partition.ts';
import { SOLE_REPLICA } from '../sole-replica.test-support.ts';
import { type Cancellation, FetchedPartitions, releaseAll } from './fetch-partitions.ts';
import type { FetchParams, PartitionFetch, ReadResult } from './partition-fetch.ts';

const TOPIC_ID = 'qqqqqqqqqqqqqqqqqqqqqg';
const never = { cancelled: false, stopping: false, onCancel: () => () => undefined };
let directory = '';

before(() => {
  directory = makeTemporaryDirectory('fetching');
});
after(() => disk.removeTree(directory));

let count = 0;
function partition(): Partition {
  const topic = `t${count++}`;
  const log = createLog(
    { directory: `${directory}/${topic}-0`, topic, partition: 0, config: testLogConfig, topicId: TOPIC_ID },
    withSchedulers({ fileSystem: disk, clock: systemClock, logger: silentLogger, random: seededRandom(1) }),
  );
  const state = { leader: 1, leaderEpoch: 3, partitionEpoch: 5, replicas: [1], inSyncReplicas: [1] };
  return new Partition({ topicId: TOPIC_ID, log, brokerId: 1, state, minInSyncReplicas: 1 }, SOLE_REPLICA);
}

async function append(target: Partition, values: number, acks = 1): Promise<number> {
  const value = Buffer.from('v'.repeat(100));
  const records = Array.from({ length: values }, () => ({ key: null, value, timestamp: Date.now() }));
  const bytes = buildBatch({ records });
  const outcome = target.append(bytes, { origin: 'client' }, acks);
  assert.equal(outcome.ok, true);
  await finishCommit(target.log);
  return bytes.length;
}

interface TestFetch extends PartitionFetch {
  readonly found: Partition | ErrorCode;
}

function at(found: Partition | ErrorCode, offset = 0, maxBytes = 1_000_000): TestFetch {
  const ids = { topic: 't', topicId: TOPIC_ID, partition: 0 };
  return { ...ids, found, offset, maxBytes, currentLeaderEpoch: -1, lastFetchedEpoch: -1, logStartOffset: -1 };
}

const findPartition = (fetch: PartitionFetch): Partition | ErrorCode => (fetch as TestFetch).found;

function fetchPartitions(
  fetches: readonly TestFetch[],
  params: FetchParams,
  cancellation: Cancellation,
): Promise<ReadResult[]> {
  const partitions = new FetchedPartitions({ ioBatch: IoBatch.of(systemClock), deadlines: new Deadlines(systemClock) });
  const added = fetches.map((each) => partitions.add(each));
  // In a broker, the connection of the request keeps the process alive while the fetch waits.
  const connection = systemClock.every(FOREVER_MS, () => undefined);
  return new Promise<ReadResult[]>((resolve, fail) => {
    const complete = (): void => resolve(added.map(({ result }) => result!));
    partitions.read({ params, cancellation, access: systemClock, findPartition, complete, fail });
    partitions.close();
  }).finally(() => connection.cancel());
}

/** Longer than any test, so a fetch that returns did not time out. */
const FOREVER_MS = 3_600_000;

async function fetch(fetches: readonly TestFetch[], params: Partial<FetchParams> = {}) {
  const startedMs = performance.now();
  const results = await fetchPartitions(
    fetches,
    { minBytes: 1, maxBytes: 10_000_000, maxWaitMs: 0, isolation: 'read_uncommitted', ...params },
    never,
  );
  releaseAll(results);
  return { results, tookMs: performance.now() - startedMs };
}

describe('a fetch', () => {
  it('returns available records immediately', async () => {
    const one = partition();
    const bytes = await append(one, 3);
    const { results } = await fetch([at(one)], { maxWaitMs: 5_000 });
    assert.equal(results[0]!.records?.length, bytes);
    assert.equal(results[0]!.highWatermark, 3);
  });

  it('copies only its first records to memory, because its client may not read the response', async () => {
    const [one, two] = [partition(), partition()];
    const fetches = Array.from({ length: 100 }, (_, index) => at(index % 2 === 0 ? one : two));
    await fetch(fetches);
    const bytes = await append(one, 100);
    await append(two, 100);
    const records = (await fetch(fetches)).results.map((result) => result.records!);
    assert.ok(records.every(({ length }) => length === bytes));
    assert.equal(records.filter((part) => !isFileRegion(part)).length, Math.ceil((64 * 1024) / bytes));
  });

  it('waits for an append', async () => {
    const one = partition();
    const waiting = fetch([at(one)], { maxWaitMs: FOREVER_MS });
    setTimeout(() => append(one, 1), 30);
    const { results } = await waiting;
    assert.ok(results[0]!.records !== undefined);
  });

  it('waits until all its partitions together have minBytes', async () => {
    const [one, two] = [partition(), partition()];
    const waiting = fetch([at(one), at(two)], { minBytes: 300, maxWaitMs: FOREVER_MS });
    setTimeout(() => append(one, 1), 20);
    setTimeout(() => append(two, 1), 40);
    const { results } = await waiting;
    assert.ok(results[0]!.records !== undefined && results[1]!.records !== undefined);
  });

  it('returns no records after maxWaitMs', async () => {
    const { results, tookMs } = await fetch([at(partition())], { maxWaitMs: 60 });
    assert.equal(results[0]!.records, undefined);
    assert.ok(tookMs >= 50, `took ${tookMs} ms`);
  });

  it('does not wait after an error or without partitions', async () => {
    const unknown = at(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    const { results } = await fetch([unknown, at(partition())], { maxWaitMs: FOREVER_MS });
    assert.equal(results[0]!.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    assert.deepEqual((await fetch([], { maxWaitMs: FOREVER_MS })).results, []);
  });

  it('returns a single batch that exceeds all limits', async () => {
    const [one, two] = [partition(), partition()];
    const bytes = await append(one, 50);
    await append(two, 50);
    const { results } = await fetch([at(one, 0, 10), at(two, 0, 10)], { maxBytes: 10 });
    assert.equal(results[0]!.records?.length, bytes);
    assert.equal(results[1]!.records, undefined);
  });

  it('fails for a stale or unknown leader epoch and for an offset out of range', async () => {
    const one = partition();
    await append(one, 2);
    const stale = await fetch([{ ...at(one), currentLeaderEpoch: 2 }]);
    const future = await fetch([{ ...at(one), currentLeaderEpoch: 4 }]);
    const beyond = await fetch([at(one, 3)]);
    assert.equal(stale.results[0]!.errorCode, ErrorCode.FENCED_LEADER_EPOCH);
    assert.equal(future.results[0]!.errorCode, ErrorCode.UNKNOWN_LEADER_EPOCH);
    assert.equal(beyond.results[0]!.errorCode, ErrorCode.OFFSET_OUT_OF_RANGE);
  });

  it('ends when the partition is removed from the broker', async () => {
    const one = partition();
    const waiting = fetch([at(one)], { maxWaitMs: 5_000 });
    setTimeout(() => one.markRemoved(), 20);
    const { results } = await waiting;
    assert.equal(results[0]!.errorCode, ErrorCode.NOT_LEADER_OR_FOLLOWER);
  });

  it('ends when its connection closes', async () => {
    const callbacks: (() => void)[] = [];
    const cancellation = {
      cancelled: false,
      stopping: false,
      onCancel: (callback: () => void) => {
        callbacks.push(callback);
        return () => undefined;
      },
    };
    const params = { minBytes: 1, maxBytes: 1000, maxWaitMs: 60_000, isolation: 'read_uncommitted' as const };
    const waiting = fetchPartitions([at(partition())], params, cancellation);
    await new Promise(setImmediate);
    cancellation.cancelled = true;
    for (const callback of callbacks) callback();
    assert.equal((await waiting)[0]!.records, undefined);
  });
});

describe('a partition', () => {
  it('rejects acks=all if fewer than min.insync.replicas are in sync', async () => {
    const one = partition();
    one.commits.setMinInSyncReplicas(2);
    const bytes = buildBatch({ records: [{ key: null, value: Buffer.from('v'), timestamp: Date.now() }] });
    // min.insync.replicas is limited to the number of replicas.
    assert.equal(one.append(bytes, { origin: 'client' }, -1).ok, true);
    one.update({ leader: 1, leaderEpoch: 3, partitionEpoch: 6, replicas: [1, 2], inSyncReplicas: [1] });
    const outcome = one.append(bytes, { origin: 'client' }, -1);
    assert.equal(!outcome.ok && outcome.errorCode, ErrorCode.NOT_ENOUGH_REPLICAS);
    await append(one, 1, 1);
  });

  it('returns NOT_ENOUGH_REPLICAS_AFTER_APPEND for a duplicate batch if too few replicas are in sync', () => {
    const one = partition();
    one.commits.setMinInSyncReplicas(2);
    const records = [{ key: null, value: Buffer.from('v'), timestamp: Date.now() }];
    const sent = (baseSequence: number) => buildBatch({ records, producerId: 7, producerEpoch: 0, baseSequence });
    assert.equal(one.append(sent(0), { origin: 'client' }, -1).ok, true);
    one.update({ leader: 1, leaderEpoch: 3, partitionEpoch: 6, replicas: [1, 2], inSyncReplicas: [1] });
    const errorOf = (bytes: Buffer) => {
      const outcome = one.append(bytes, { origin: 'client' }, -1);
      return outcome.ok ? ErrorCode.NONE : outcome.errorCode;
    };
    assert.equal(errorOf(sent(0)), ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND);
    assert.equal(errorOf(sent(1)), ErrorCode.NOT_ENOUGH_REPLICAS);
    assert.equal(errorOf(Buffer.alloc(10)), ErrorCode.NOT_ENOUGH_REPLICAS);
  });

  it('keeps the batches of a new producer in order if too few replicas were in sync for its first one', () => {
    const one = partition();
    one.commits.setMinInSyncReplicas(2);
    one.update({ leader: 1, leaderEpoch: 3, partitionEpoch: 6, replicas: [1, 2], inSyncReplicas: [1] });
    const records = [{ key: null, value: Buffer.from('v'), timestamp: Date.now() }];
    const send = (baseSequence: number) => {
      const bytes = buildBatch({ records, producerId: 7, producerEpoch: 0, baseSequence });
      const outcome = one.append(bytes, { origin: 'client' }, -1);
      return outcome.ok ? ErrorCode.NONE : outcome.errorCode;
    };
    assert.equal(send(0), ErrorCode.NOT_ENOUGH_REPLICAS);
    one.commits.setMinInSyncReplicas(1);
    assert.deepEqual([1, 0, 1].map(send), [ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER, ErrorCode.NONE, ErrorCode.NONE]);
  });

  it('ignores a state from an older leader epoch', () => {
    const one = partition();
    one.update({ leader: 2, leaderEpoch: 2, partitionEpoch: 4, replicas: [1], inSyncReplicas: [1] });
    assert.equal(one.isLeader, true);
  });

  it('deletes records only below the high watermark', async () => {
    const one = partition();
    one.log.hosting.listeners.writeStartOffset = async () => true;
    await append(one, 5);
    assert.deepEqual(await one.commits.deleteRecords(3, 0), { errorCode: ErrorCode.NONE, lowWatermark: 3 });
    assert.deepEqual(await one.commits.deleteRecords(6, 0), {
      errorCode: ErrorCode.OFFSET_OUT_OF_RANGE,
      lowWatermark: -1,
    });
    assert.deepEqual(await one.commits.deleteRecords(-1, 0), { errorCode: ErrorCode.NONE, lowWatermark: 5 });
  });

  it('finds offsets for timestamps, including the special ones', async () => {
    const one = partition();
    await append(one, 5);
    const lookUpOffset = async (timestamp: number): Promise<number> => {
      const found = await one.reader.lookUpOffset(timestamp, 'read_uncommitted');
      assert.ok(typeof found !== 'number');
      return found.offset;
    };
    assert.equal(await lookUpOffset(-1), 5);
    assert.equal(await lookUpOffset(-2), 0);
    assert.equal(await lookUpOffset(-4), 0);
    assert.equal(await lookUpOffset(-5), -1);
    assert.equal(await lookUpOffset(1), 0);
    assert.equal(await lookUpOffset(Date.now() + 60_000), -1);
  });
});
