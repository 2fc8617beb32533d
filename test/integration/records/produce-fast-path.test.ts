/** The same pipelined Produce requests go to two brokers, of which one never takes the short path. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../../src/common/base/random.ts';
import { forEachSeed } from '../../../src/common/base/random-tests.test-support.ts';
import { apiVersions } from '../../../src/common/protocol/apis/api-versions.ts';
import { produce } from '../../../src/common/protocol/apis/produce.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame } from '../../../src/common/protocol/frames.ts';
import { Client } from '../../../src/index.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import { startNode } from '../../../src/server/node/node.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';
import { batchOf } from '../../harness/protocol/partition-io.ts';

const REQUESTS = 400;
const PARTITIONS = 3;
const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAABQ';

async function start(context: TestContext, hasShortPath: boolean) {
  let decoded = 0;
  let services!: BrokerServices;
  const intercept = (name: string) => {
    if (name === 'Produce') decoded++;
    return undefined;
  };
  const directory = makeTemporaryDirectory('sluice-in-place');
  const config = loadBrokerConfig({ overrides: { 'log.dirs': directory, listeners: 'PLAINTEXT://127.0.0.1:0' } });
  const node = await startNode(
    { config },
    {
      logger: silentLogger,
      interceptor: { isActive: !hasShortPath, intercept },
      onServices: (created) => {
        services = created;
      },
    },
  );
  const { host, port } = node.advertised[0]!;
  const client = new Client({ brokers: `${host}:${port}` });
  context.after(async () => {
    await client.close();
    await node.close();
    await disk.removeTree(directory);
  });
  const createTopic = async (name: string) => {
    await client.admin().createTopic({ name, partitions: PARTITIONS });
    return services.quorum.image().topics.byName.get(name)!.id;
  };
  return { port, createTopic, decoded: () => decoded };
}

/** Mostly the next batch of an idempotent producer. */
function drawRecords(random: Random, sequences: Map<string, number>, partition: string): Buffer | null {
  const kind = random.below(20);
  if (kind === 0) return null;
  const producerId = random.below(2);
  const key = `${partition} ${producerId}`;
  const next = sequences.get(key) ?? 0;
  const baseSequence = kind === 1 ? Math.max(0, next - 1) : kind === 2 ? next + 7 : next;
  const value = Buffer.alloc(random.below(10) === 0 ? 20_000 : 10);
  const records = [{ key: null, value, timestamp: 1000 }];
  const batch = batchOf([], { records, producerId, producerEpoch: 0, baseSequence, transactional: kind === 3 });
  if (kind === 4) batch[batch.length - 1]! ^= 1;
  if (kind > 4) sequences.set(key, next + 1);
  return batch;
}

/** Sends the requests of a seed in pieces of any size, and returns the responses. */
async function exchange(broker: Awaited<ReturnType<typeof start>>, seed: number) {
  const random = seededRandom(seed);
  const name = `topic-${seed}`;
  const topicId = await broker.createTopic(name);
  const sequences = new Map<string, number>();
  const versions: (number | undefined)[] = [];
  const frames = Array.from({ length: REQUESTS }, (_, correlationId) => {
    const header = { correlationId, clientId: 'test' };
    versions.push(random.below(30) === 0 ? undefined : 3 + random.below(11));
    const version = versions[correlationId];
    if (version === undefined)
      return encodeRequestFrame(apiVersions, 0, header, { clientSoftwareName: '', clientSoftwareVersion: '' });
    const topicData = Array.from({ length: 1 + random.below(2) }, () => {
      const topic = random.below(15) === 0 ? { name: 'unknown', topicId: UNKNOWN_ID } : { name, topicId };
      const partitionData = Array.from({ length: random.below(3) }, () => {
        const index = random.below(PARTITIONS + 1);
        return { index, records: drawRecords(random, sequences, `${topic.name} ${index}`) };
      });
      return { ...topic, partitionData };
    });
    const acks = random.below(30) === 0 ? 2 : 1 - 2 * random.below(2);
    return encodeRequestFrame(produce, version, header, { acks, timeoutMs: 60_000, topicData });
  });
  const sent = Buffer.concat(frames.flat());
  const socket = connect({ port: broker.port, host: '127.0.0.1', noDelay: true });
  const chunks: Buffer[] = [];
  const closed = once(
    socket.on('data', (chunk) => chunks.push(chunk)),
    'close',
  );
  for (let at = 0; at < sent.length; await new Promise(setImmediate)) {
    const end = at + 1 + random.below(10 ** (1 + random.below(5)));
    socket.write(sent.subarray(at, end));
    at = end;
  }
  socket.end();
  await closed;
  let rest = Buffer.concat(chunks);
  return versions.flatMap((version, correlationId) => {
    const frame = rest.subarray(4, 4 + rest.readInt32BE(0));
    rest = rest.subarray(4 + frame.length);
    assert.equal(frame.readInt32BE(0), correlationId);
    if (version === undefined) return [];
    return decodeResponseFrame(produce, version, frame).body.responses.flatMap((topic) => topic.partitionResponses);
  });
}

test('the Produce fast path responds like the general path, in request order', async (context) => {
  const [short, ordinary] = await Promise.all([start(context, true), start(context, false)]);
  await forEachSeed({ quick: 2, thorough: 30 }, async (seed) => {
    const expected = await exchange(ordinary, seed);
    assert.deepEqual(await exchange(short, seed), expected);
    const codes = new Set(expected.map(({ errorCode }) => errorCode));
    assert.ok(codes.has(ErrorCode.NONE) && codes.size >= 5, `only the errors ${[...codes]}`);
  });
  assert.equal(short.decoded(), 0);
  assert.ok(ordinary.decoded() > REQUESTS);
});
