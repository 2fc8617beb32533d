/** The handlers in front of a partition whose appends finish later, and whose reads return bytes instead of file regions. */

import assert from 'node:assert/strict';
import { EventEmitter, once } from 'node:events';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { isFileRegion } from '../../../src/common/base/files/file-region.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { connect } from '../../../src/common/network/channel.ts';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { Client } from '../../../src/index.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { startNode } from '../../../src/server/node/node.ts';
import type { CommitWait } from '../../../src/server/replication/leader/commit-waits.ts';
import type { ServedPartition } from '../../../src/server/replication/served-partition.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { batchOf, valuesIn } from '../../harness/protocol/partition-io.ts';

const TOPIC = 'late';
/** The broker reuses only the buffers of large requests. */
const VALUE_BYTES = 20_000;

interface HeldWrite {
  finish(): void;
  fail(errorCode: ErrorCode): void;
}

/** Holds every write until the test ends it, or until the next turn if `isAutomatic`. */
class LateWrites extends EventEmitter {
  readonly held: HeldWrite[] = [];
  isAutomatic = false;
  readsOfBytes = 0;

  async take(count: number): Promise<HeldWrite[]> {
    while (this.held.length < count) await once(this, 'held');
    return this.held.splice(0, count);
  }

  #hold(wait: CommitWait): void {
    const write = { finish: () => wait.settle(ErrorCode.NONE), fail: (errorCode: ErrorCode) => wait.settle(errorCode) };
    if (this.isAutomatic) setImmediate(write.finish);
    else this.held.push(write);
    this.emit('held');
  }

  wrap(found: ServedPartition | ErrorCode): ServedPartition | ErrorCode {
    if (typeof found === 'number' || found.topic !== TOPIC) return found;
    const commits = overriding(found.commits, {
      writeOutcome: () => undefined,
      commitOutcome: () => undefined,
      awaitWrite: (wait) => this.#hold(wait),
      awaitCommit: (wait) => this.#hold(wait),
    });
    return overriding(found, {
      commits,
      read: (...parameters) => {
        const result = found.read(...parameters);
        if (result.records === undefined || !isFileRegion(result.records)) return result;
        const records = Buffer.alloc(result.records.length);
        result.records.file.readSync(records, result.records.position);
        result.records.release();
        this.readsOfBytes++;
        return { ...result, records };
      },
    });
  }
}

function overriding<T extends object>(original: T, overrides: Partial<T>): T {
  return new Proxy(original, {
    get(target, name) {
      const member = overrides[name as keyof T] ?? target[name as keyof T];
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });
}

async function start(context: TestContext) {
  const writes = new LateWrites();
  const onServices = ({ replicas }: BrokerServices): void => {
    const [find, findById] = [replicas.find.bind(replicas), replicas.findById.bind(replicas)];
    replicas.find = (topic, partition) => writes.wrap(find(topic, partition));
    replicas.findById = (topicId, partition) => writes.wrap(findById(topicId, partition));
  };
  const directory = makeTemporaryDirectory('sluice-late');
  const overrides = { 'log.dirs': directory, listeners: 'PLAINTEXT://127.0.0.1:0' };
  const node = await startNode({ config: loadBrokerConfig({ overrides }) }, { logger: silentLogger, onServices });
  const { host, port } = node.advertised[0]!;
  const client = new Client({ brokers: `${host}:${port}` });
  const channel = await connect({ host, port, clientId: 'late', requestTimeoutMs: 120_000 }, { clock: systemClock });
  context.after(async () => {
    await Promise.all([client.close(), channel.close()]);
    await node.close();
    await disk.removeTree(directory);
  });
  await client.admin().createTopic({ name: TOPIC, partitions: 2 });
  const send = async (acks: number, ...values: string[]) => {
    const { responses } = await channel.request(produce, 9, request(acks, values));
    return responses[0]!.partitionResponses.map(({ errorCode, baseOffset }) => [errorCode, baseOffset]);
  };
  const read = async (more: { readonly maxWaitMs?: number } = {}): Promise<string[]> => {
    const topics = [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 2 ** 20 }] }];
    const body = { maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [], ...more };
    const { responses } = await channel.request(fetch, 11, body);
    return valuesIn(responses[0]!.partitions[0]!.records!).map((value) => value.trim());
  };
  return { writes, client, channel, send, read };
}

/** One value for each partition. */
function request(acks: number, values: readonly string[]) {
  const partitionData = values.map((value, index) => ({ index, records: batchOf([value.padEnd(VALUE_BYTES)]) }));
  return { acks, timeoutMs: 60_000, topicData: [{ name: TOPIC, partitionData }] };
}

for (const acks of [1, -1]) {
  test(`with acks=${acks}, pipelined requests get their offsets in order, after their writes`, async (context) => {
    const { writes, channel, send, read } = await start(context);
    const responses = [];
    const held: HeldWrite[] = [];
    for (const value of ['a', 'b', 'c']) {
      responses.push(send(acks, value));
      held.push(...(await writes.take(1)));
    }
    // This response is ready first. The channel fails if responses are not in the order of their requests.
    const versions = channel.request(apiVersions, 0, { clientSoftwareName: '', clientSoftwareVersion: '' });
    assert.equal(channel.requestsInFlight, 4);
    for (const write of held) write.finish();
    assert.deepEqual(await Promise.all(responses), [[[0, 0]], [[0, 1]], [[0, 2]]]);
    await versions;
    assert.deepEqual(await read(), ['a', 'b', 'c']);
    assert.equal(writes.readsOfBytes, 1);
  });
}

test('an asynchronous write error affects only its partition, and responses stay in order', async (context) => {
  const { writes, send } = await start(context);
  const responses = Promise.all([send(-1, 'a'), send(-1, 'b', 'c')]);
  const [a, b, c] = await writes.take(3);
  b!.fail(ErrorCode.KAFKA_STORAGE_ERROR);
  c!.finish();
  await new Promise(setImmediate);
  a!.finish();
  assert.deepEqual(await responses, [
    [[ErrorCode.NONE, 0]],
    [
      [ErrorCode.KAFKA_STORAGE_ERROR, 1],
      [ErrorCode.NONE, 0],
    ],
  ]);
});

test('with acks=0, an asynchronous write wakes a fetch, and an asynchronous error closes the connection', async (context) => {
  const { writes, channel, read } = await start(context);
  channel.send(produce, 9, request(0, ['a']));
  const waiting = read({ maxWaitMs: 100_000 });
  (await writes.take(1))[0]!.finish();
  assert.deepEqual(await waiting, ['a']);
  channel.send(produce, 9, request(0, ['b']));
  (await writes.take(1))[0]!.fail(ErrorCode.NOT_LEADER_OR_FOLLOWER);
  await new Promise((resolve) => channel.onClose(resolve));
});

test('transactions work when records and markers are written asynchronously', async (context) => {
  const { writes, client } = await start(context);
  writes.isAutomatic = true;
  const producer = client.producer({ transactionalId: 'late', batchBytes: VALUE_BYTES, lingerMs: 0 });
  const sendAll = ({ send }, values: readonly string[]) =>
    Promise.all(values.map((value) => send({ topic: TOPIC, partition: 0, value: value.padEnd(VALUE_BYTES) })));
  await producer.transaction((transaction) => sendAll(transaction, ['a', 'b', 'c']));
  const aborted = producer.transaction(async (transaction) => {
    await sendAll(transaction, ['x', 'y']);
    throw new Error('abort');
  });
  await assert.rejects(aborted, /abort/);
  await producer.transaction((transaction) => sendAll(transaction, ['d', 'e']));
  const consumer = client.consumer({ isolation: 'read_committed', offsetReset: 'earliest' });
  consumer.assign([{ topic: TOPIC, partition: 0 }]);
  const values: string[] = [];
  for await (const { value } of consumer) if (values.push(String(value).trim()) === 5) break;
  assert.deepEqual(values, ['a', 'b', 'c', 'd', 'e']);
});
