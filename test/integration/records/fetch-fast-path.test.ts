/**
 * Fetches on the short path, of readers whose partitions the broker remembers, against the same fetches on the ordinary path of
 * a new connection, for which it reads everything. Both are served in one turn, so they see the same logs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../../src/common/base/clock.ts';
import { isFileRegion, type ReplyPart } from '../../../src/common/base/files/file-region.ts';
import { silentLogger } from '../../../src/common/base/logging/logger.ts';
import { type Random, seededRandom } from '../../../src/common/base/random.ts';
import { forEachSeed } from '../../../src/common/base/random-tests.test-support.ts';
import type { Uuid } from '../../../src/common/base/uuid.ts';
import { fetch } from '../../../src/common/protocol/apis/fetch.ts';
import { joinParts } from '../../../src/common/protocol/codec.ts';
import { ErrorCode } from '../../../src/common/protocol/error-codes.ts';
import { decodeResponseFrame, encodeRequestFrame } from '../../../src/common/protocol/frames.ts';
import { type Access, FULL_ACCESS } from '../../../src/common/security/access.ts';
import { Client } from '../../../src/index.ts';
import { createDispatch } from '../../../src/server/broker/requests/dispatch.ts';
import { createFastPathDispatch } from '../../../src/server/broker/requests/fast-path.ts';
import { handleFetch } from '../../../src/server/broker/requests/fetch/fetch.ts';
import { HandlerFailures } from '../../../src/server/broker/requests/handler-failures.ts';
import type { BrokerServices } from '../../../src/server/broker/services.ts';
import { loadBrokerConfig } from '../../../src/server/config/load-broker-config.ts';
import type { FastPathConnection } from '../../../src/server/connections/connection.ts';
import { ReplySlot } from '../../../src/server/connections/reply-queue.ts';
import { SessionSlots } from '../../../src/server/connections/session-slots.ts';
import { startNode } from '../../../src/server/node/node.ts';
import { disk } from '../../../src/server/system/files/disk.ts';
import { makeTemporaryDirectory } from '../../../src/server/system/files/temporary-directory.ts';

const TOPICS = ['a', 'b'];
const PARTITIONS = 3;
const STEPS = 80;
const FIRST_SESSION_VERSION = 7;
const VERSIONS = Array.from({ length: 15 }, (_, index) => 4 + index);

interface Position {
  readonly topic: string;
  readonly partition: number;
  offset: number;
}

interface Asked {
  readonly version: number;
  readonly isolationLevel: number;
  readonly maxBytes: number;
  readonly positions: readonly Position[];
  readonly sessionId?: number;
  readonly sessionEpoch?: number;
}

function bytesOf(reply: unknown): Buffer {
  const parts = (reply as readonly ReplyPart[]).map((part) => {
    if (!isFileRegion(part)) return part;
    const bytes = Buffer.alloc(part.length);
    part.file.readSync(bytes, part.position);
    part.release();
    return bytes;
  });
  return joinParts(parts).subarray(4);
}

class TestConnection {
  readonly state = new SessionSlots();
  readonly listenerName = 'PLAINTEXT';
  readonly authenticated = true;
  unansweredRequests = 0;
  answer!: Promise<Buffer>;
  readonly #closeListeners: (() => void)[] = [];

  readonly onStop = () => undefined;
  readonly onPeerEnd = () => undefined;

  onClose(listener: () => void): void {
    this.#closeListeners.push(listener);
  }

  close(): void {
    for (const listener of this.#closeListeners) listener();
  }

  openReply(): ReplySlot {
    let slot!: ReplySlot;
    this.answer = new Promise((resolve) => {
      slot = new ReplySlot({ onAnswer: (_, reply) => resolve(bytesOf(reply)) });
    });
    return slot;
  }
}

class Paths {
  access: Access = FULL_ACCESS;
  readonly services: BrokerServices;
  readonly topicIds = new Map<string, Uuid>();
  readonly #ordinary;
  readonly #fastPath;

  constructor(services: BrokerServices) {
    this.services = services;
    const handlers = [handleFetch(services)];
    const failures = new HandlerFailures({ clock: systemClock, logger: silentLogger });
    const dependencies = { logger: silentLogger, failures, statistics: services.requestStatistics };
    const options = { accessControl: { accessOf: () => this.access, topicName: () => undefined } };
    this.#ordinary = createDispatch(handlers, dependencies, options);
    this.#fastPath = createFastPathDispatch(handlers, dependencies, options);
  }

  async ordinary(asked: Asked): Promise<Buffer> {
    const connection = new TestConnection();
    const reply = await this.#ordinary(this.#frameOf(asked), connection as unknown as FastPathConnection);
    connection.close();
    return bytesOf(reply);
  }

  fastPath(asked: Asked, connection: TestConnection): Promise<Buffer> {
    const frame = this.#frameOf(asked);
    assert.ok(this.#fastPath(frame, 0, frame.length, connection as unknown as FastPathConnection));
    frame.fill(0xff);
    return connection.answer;
  }

  tookFastPath(asked: Asked, connection: TestConnection): boolean {
    const frame = this.#frameOf(asked);
    return this.#fastPath(frame, 0, frame.length, connection as unknown as FastPathConnection);
  }

  #frameOf({ version, positions, ...asked }: Asked): Buffer {
    const topics = positions.map(({ topic, partition, offset }) => ({
      topic,
      topicId: this.topicIds.get(topic)!,
      partitions: [{ partition, fetchOffset: offset, partitionMaxBytes: 50_000 }],
    }));
    const body = { sessionId: 0, maxWaitMs: 0, minBytes: 1, topics, forgottenTopicsData: [], ...asked };
    return Buffer.concat(encodeRequestFrame(fetch, version, { correlationId: 7, clientId: 'test' }, body)).subarray(4);
  }
}

const allPositions = (): Position[] =>
  TOPICS.flatMap((topic) => Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition, offset: 0 })));

function partitionsIn(response: Buffer, version: number) {
  const { responses } = decodeResponseFrame(fetch, version, response).body;
  return new Map(
    responses.flatMap(({ topic, topicId, partitions }) =>
      partitions.map((partition) => [`${topic} ${topicId} ${partition.partitionIndex}`, partition] as const),
    ),
  );
}

/** Moves most positions to the end of what the reader may see, and a few anywhere. Returns those that have moved. */
function advance(positions: readonly Position[], isolationLevel: number, paths: Paths, random: Random): Position[] {
  return positions.filter((position) => {
    const found = paths.services.replicas.find(position.topic, position.partition);
    const end = typeof found === 'number' ? 0 : isolationLevel === 1 ? found.lastStableOffset : found.highWatermark;
    const before = position.offset;
    if (random.below(4) > 0) position.offset = random.below(40) === 0 ? random.below(end + 2) : end;
    return position.offset !== before;
  });
}

function sessionlessReader(version: number, paths: Paths, random: Random): () => Promise<void> {
  const connection = new TestConnection();
  const all = allPositions();
  let isolationLevel = version % 2;
  return async () => {
    if (random.below(30) === 0) isolationLevel = 1 - isolationLevel;
    all.push(all.shift()!);
    const positions = all.filter(() => random.below(20) > 0);
    if (random.below(20) === 0) positions.push(all[0]!);
    const asked = { version, isolationLevel, positions, maxBytes: random.below(4) === 0 ? 100 : 2 ** 20 };
    const [actual, expected] = await Promise.all([paths.fastPath(asked, connection), paths.ordinary(asked)]);
    assert.deepEqual(partitionsIn(actual, version), partitionsIn(expected, version));
    assert.ok(actual.equals(expected), `version ${version} gives the same bytes`);
    advance(all, isolationLevel, paths, random);
  };
}

/** What the responses of a session have told its client is what a full fetch tells. */
function sessionReader(version: number, paths: Paths, random: Random): () => Promise<void> {
  const connection = new TestConnection();
  const all = allPositions();
  const common = { version, isolationLevel: version % 2, maxBytes: 2 ** 20 };
  const known: ReturnType<typeof partitionsIn> = new Map();
  let session = { sessionId: 0, sessionEpoch: 0, positions: all };
  return async () => {
    const [actual, full] = await Promise.all([
      paths.fastPath({ ...common, ...session }, connection),
      paths.ordinary({ ...common, positions: all }),
    ]);
    const sent = partitionsIn(actual, version);
    for (const [key, expected] of partitionsIn(full, version)) {
      if (sent.has(key)) {
        assert.deepEqual(sent.get(key), expected);
        known.set(key, expected);
        continue;
      }
      const { highWatermark, logStartOffset } = known.get(key)!;
      assert.deepEqual(
        [expected.errorCode, expected.records?.length, expected.highWatermark, expected.logStartOffset],
        [ErrorCode.NONE, 0, highWatermark, logStartOffset],
      );
    }
    const { sessionId } = decodeResponseFrame(fetch, version, actual).body;
    const moved = advance(all, common.isolationLevel, paths, random);
    session = { sessionId, sessionEpoch: session.sessionEpoch + 1, positions: moved };
  };
}

async function changeAndCompare(client: Client, paths: Paths, random: Random): Promise<void> {
  const admin = client.admin();
  for (const name of TOPICS) {
    await admin.createTopic({ name, partitions: PARTITIONS });
    paths.topicIds.set(name, paths.services.quorum.image().topics.byName.get(name)!.id);
  }
  const readers = VERSIONS.map((version) => sessionlessReader(version, paths, random));
  for (const version of VERSIONS) {
    if (version >= FIRST_SESSION_VERSION) readers.push(sessionReader(version, paths, random));
  }
  const compare = async (): Promise<void> => {
    for (const read of readers) await read();
  };
  const [plain, transactional] = [client.producer(), client.producer({ transactionalId: 'fetched' })];
  for (let step = 0; step < STEPS; step++) {
    const target = { topic: TOPICS[random.below(TOPICS.length)]!, partition: random.below(PARTITIONS) };
    const record = { ...target, value: 'v'.repeat(random.below(8) === 0 ? 20_000 : 50) };
    const choice = random.below(20);
    if (step === STEPS - 5) await admin.deleteTopic('b');
    else if (step > STEPS - 5) await plain.send({ ...record, topic: 'a' });
    else if (choice === 0) await admin.deleteRecords([{ ...target, before: 'latest' }]);
    else if (choice === 1) paths.access = { ...FULL_ACCESS, allows: (_, __, name) => name !== target.topic };
    else if (choice <= 4) paths.access = FULL_ACCESS;
    else if (choice <= 6) {
      const abort = new Error('abort');
      const running = transactional.transaction(async (transaction) => {
        await transaction.send(record);
        await compare();
        if (choice === 5) throw abort;
      });
      await running.catch((error) => assert.equal(error, abort));
    } else await plain.send(record);
    await compare();
  }
}

async function withBroker(use: (client: Client, paths: Paths) => void | Promise<void>): Promise<void> {
  const directory = makeTemporaryDirectory('sluice-fetch');
  const overrides = { 'log.dirs': directory, listeners: 'PLAINTEXT://127.0.0.1:0' };
  let paths!: Paths;
  const onServices = (services: BrokerServices): void => {
    paths = new Paths(services);
  };
  const node = await startNode({ config: loadBrokerConfig({ overrides }) }, { logger: silentLogger, onServices });
  const { host, port } = node.advertised[0]!;
  const client = new Client({ brokers: `${host}:${port}` });
  try {
    await use(client, paths);
  } finally {
    await client.close();
    await node.close();
    await disk.removeTree(directory);
  }
}

test('cached fetches get the same responses on the fast path as on the general path, in every version', () =>
  forEachSeed({ quick: 1, thorough: 10 }, (seed) =>
    withBroker((client, paths) => changeAndCompare(client, paths, seededRandom(seed))),
  ));

test('a large fetch, or one behind a waiting request, takes the general path and counts against the memory budget', () =>
  withBroker((_, paths) => {
    const connection = new TestConnection();
    const small = { version: 11, isolationLevel: 0, maxBytes: 1, positions: allPositions() };
    const large = { ...small, positions: Array.from({ length: 1000 }, allPositions).flat() };
    assert.equal(paths.tookFastPath(small, connection), true);
    assert.equal(paths.tookFastPath(large, connection), false);
    connection.unansweredRequests = 1;
    assert.equal(paths.tookFastPath(small, connection), false);
  }));
