import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fetch } from '../../../common/protocol/apis/fetch.ts';
import { metadata } from '../../../common/protocol/apis/metadata.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { Cluster } from '../../cluster/cluster.ts';
import { SimulatedBrokers } from '../../cluster/simulated-brokers.test-support.ts';
import { SimulatedLogs } from '../simulated-group.test-support.ts';
import { Fetcher } from './fetcher.ts';
import { type FetchSettings, resolveFetchOptions } from './options.ts';
import { type ReadPosition, readPosition } from './read-position.ts';
import { PartitionReader } from './reader.ts';

/** The simulated broker looks for new records every 50 ms. */
const SOON_MS = 60;
const SMALL_BUFFER = { prefetchBytes: 20_000, partitionMaxBytes: 20_000 };

/** A fetcher whose long poll for the idle partition 0 has just begun. */
class Fixture {
  readonly brokers = new SimulatedBrokers([1, 2]);
  readonly logs = new SimulatedLogs(this.brokers);
  readonly partitions = Array.from({ length: 20 }, () => ({ leader: 1, leaderEpoch: 0 }));
  readonly cluster: Cluster;
  readonly fetcher: Fetcher;
  connects = 0;

  private constructor(settings: FetchSettings) {
    this.brokers.topics.push({ name: 'orders', topicId: 'b8tRS7h4TJ2Vt43Dp85v2A', partitions: this.partitions });
    this.logs.maxWaitMs = Infinity;
    const { dependencies } = this.brokers;
    // Like Kafka, the brokers process one request of a connection at a time.
    const connect: typeof dependencies.connect = async (options) => {
      if (options.port === 1) this.connects++;
      const channel = await dependencies.connect(options);
      const { request } = channel;
      let last: Promise<unknown> = Promise.resolve();
      channel.request = (...args) => {
        const response = last.then(() => request(...args));
        last = response.catch(() => undefined);
        return response;
      };
      return channel;
    };
    this.cluster = new Cluster({ bootstrapServers: 'b:2' }, { ...dependencies, connect });
    this.fetcher = new Fetcher(this.cluster, resolveFetchOptions(settings), []);
  }

  static async start(settings: FetchSettings, prepare?: (fixture: Fixture) => void): Promise<Fixture> {
    const fixture = new Fixture(settings);
    prepare?.(fixture);
    fixture.add(0);
    await fixture.brokers.settle();
    return fixture;
  }

  add(partition: number, offset = 0, topic = 'orders'): ReadPosition {
    const position = readPosition({ topic, partition }, offset);
    this.fetcher.add([position]);
    return position;
  }

  append(partition: number, batches = 1, bytes = 1000): void {
    for (let count = 0; count < batches; count++) this.logs.append('orders', partition, ['x'.repeat(bytes)]);
  }

  /** Lets the time pass, and then takes batches until the next one would need more time. Returns their offsets. */
  async read(afterMs = 0): Promise<number[]> {
    await this.brokers.pass(afterMs);
    const offsets: number[] = [];
    for (let misses = 0; misses < 2; await this.brokers.settle()) {
      const entry = this.fetcher.take();
      misses = entry === undefined ? misses + 1 : 0;
      if (entry?.kind === 'batch') offsets.push(entry.batch.baseOffset);
    }
    return offsets;
  }

  async fetchesIn(ms: number): Promise<number> {
    const before = this.brokers.of(fetch).length;
    await this.brokers.pass(ms);
    return this.brokers.of(fetch).length - before;
  }
}

const range = (length: number): number[] => Array.from({ length }, (_, index) => index);

// The defaults of the consumer and of KafkaJS.
for (const maxWaitMs of [500, 5000]) {
  describe(`during a long poll of ${maxWaitMs} ms`, () => {
    test("another partition's backlog is fetched without delay", async () => {
      const fixture = await Fixture.start({ maxWaitMs }, (each) => {
        each.append(1, 20, 300_000);
        each.add(1);
      });
      assert.deepEqual(await fixture.read(), range(20));
    });

    test("a newly assigned partition's backlog is fetched immediately, and its new records promptly", async () => {
      const fixture = await Fixture.start({ maxWaitMs });
      fixture.append(1);
      fixture.add(1);
      assert.deepEqual(await fixture.read(), [0]);
      await fixture.brokers.pass(20);
      fixture.append(1);
      assert.deepEqual(await fixture.read(10), [1]);
      await fixture.brokers.pass(maxWaitMs / 2);
      fixture.append(1);
      assert.deepEqual(await fixture.read(100), [2]);
    });

    test('a seek takes effect immediately, and the long poll keeps waiting at the log end', async () => {
      const fixture = await Fixture.start({ maxWaitMs });
      fixture.append(1, 2);
      const position = fixture.add(1);
      assert.deepEqual(await fixture.read(maxWaitMs), [0, 1]);
      fixture.fetcher.drop([position]);
      fixture.add(1, 1);
      assert.deepEqual(await fixture.read(), [1]);
      assert.equal(await fixture.fetchesIn(200), 0);
      fixture.append(1);
      assert.deepEqual(await fixture.read(SOON_MS), [2]);
    });

    test('repeatedly pausing and resuming a partition adds no fetch latency and opens no new connection', async () => {
      const fixture = await Fixture.start({ maxWaitMs });
      const position = fixture.add(1);
      for (const offset of range(20)) {
        position.paused = true;
        fixture.append(1);
        assert.deepEqual(await fixture.read(SOON_MS), []);
        position.paused = false;
        fixture.fetcher.wakeUp();
        assert.deepEqual(await fixture.read(), [offset]);
      }
      assert.equal(fixture.connects, 2);
    });

    test('a partition whose leader moves to this broker waits only for its backoff', async () => {
      const fixture = await Fixture.start({ maxWaitMs }, (each) => {
        each.partitions[1]!.leader = 2;
        each.add(1);
      });
      fixture.partitions[1] = { leader: 1, leaderEpoch: 1 };
      fixture.logs.refuse = (_, broker) => (broker === 2 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0);
      fixture.append(1);
      assert.deepEqual(await fixture.read(300), [0]);
    });

    test('an idle consumer stops sending short fetches after one long poll', async () => {
      const fixture = await Fixture.start({ maxWaitMs });
      fixture.add(1);
      assert.ok((await fixture.fetchesIn(maxWaitMs)) <= 15 + maxWaitMs / 100);
      assert.equal(await fixture.fetchesIn(4 * maxWaitMs), 4);
    });
  });
}

for (const flag of ['paused', 'isHeld'] as const) {
  test(`a partition that fills the buffer while ${flag} is set does not block other partitions`, async () => {
    const fixture = await Fixture.start(SMALL_BUFFER);
    fixture.append(1, 100);
    const blocked = fixture.add(1);
    await fixture.brokers.pass(1000);
    blocked[flag] = true;
    fixture.append(0, 50);
    assert.deepEqual(await fixture.read(SOON_MS), range(50));
    blocked[flag] = false;
    assert.deepEqual(await fixture.read(), range(100));
  });
}

test('the prefetch buffer stays bounded as delivery is blocked on one partition after another', async () => {
  const fixture = await Fixture.start(SMALL_BUFFER);
  const positions = range(19).map((index) => fixture.add(index + 1));
  for (const position of positions) {
    fixture.append(position.partition, 50);
    assert.equal(fixture.fetcher.take(), undefined);
    await fixture.brokers.pass(SOON_MS);
    assert.equal(fixture.fetcher.take()?.position, position);
    position.isHeld = true;
  }
  const bytes = positions.reduce((sum, { bufferedBytes }) => sum + bufferedBytes, 0);
  assert.ok(bytes <= 2 * SMALL_BUFFER.prefetchBytes + SMALL_BUFFER.partitionMaxBytes, `${bytes} bytes`);
});

test('the next long poll replaces a fetch that is stuck on the shared connection, without duplicates', async () => {
  const fixture = await Fixture.start({});
  const { brokers, cluster } = fixture;
  brokers.serve(metadata, async () => {
    await new Promise<void>((resolve) => brokers.clock.after(2000, resolve));
    return { brokers: [], topics: [] };
  });
  void cluster.call(1, metadata, { topics: [] });
  await brokers.settle();
  fixture.append(1, 2);
  fixture.add(1);
  assert.deepEqual(await fixture.read(500), [0, 1]);
  assert.deepEqual(await fixture.read(2000), []);
});

test('a topic stays in the long poll while its expired metadata is refreshed', async () => {
  const fixture = await Fixture.start({});
  const { brokers, cluster, partitions } = fixture;
  brokers.topics.push({ name: 'other', topicId: 'c8tRS7h4TJ2Vt43Dp85v2A', partitions });
  await brokers.pass(2000);
  fixture.add(0, 0, 'other');
  await brokers.pass(cluster.options.metadataMaxAgeMs - 3000);
  const lookups = brokers.of(metadata).length;
  assert.equal(await fixture.fetchesIn(5000), 10);
  assert.equal(brokers.of(metadata).length, lookups + 2);
});

test('a reader does not wait for the long poll of another reader', async () => {
  const fixture = await Fixture.start({});
  fixture.append(2);
  const received: number[] = [];
  for (const partition of [1, 2]) {
    const reader = await PartitionReader.open(fixture.cluster, { partitions: [{ topic: 'orders', partition }] });
    const first = reader.batches().next();
    void first.then(() => received.push(partition));
    await fixture.brokers.settle();
  }
  assert.deepEqual(received, [2]);
});

test('only the first lost connection to a healthy broker skips the backoff', async () => {
  const { brokers } = await Fixture.start({ waitsForTopics: true });
  await brokers.pass(600);
  const before = brokers.of(fetch).length;
  brokers.serve(fetch, () => 'break');
  await brokers.pass(1000);
  const [first, second, third] = brokers
    .of(fetch)
    .slice(before)
    .map(({ atMs }) => atMs);
  assert.equal(second, first);
  assert.ok(third! > second!);
});

test('metadata from a lagging broker does not end fetching from the current leader', async () => {
  const fixture = await Fixture.start({ waitsForTopics: true });
  const { cluster, partitions, logs } = fixture;
  partitions[0] = { leader: 1, leaderEpoch: 2 };
  await cluster.fetchMetadata(['orders']);
  partitions[0] = { leader: 2, leaderEpoch: 1 };
  await cluster.fetchMetadata(['orders']);
  partitions[0] = { leader: 1, leaderEpoch: 2 };
  logs.refuse = (_, broker) => (broker === 1 ? 0 : ErrorCode.NOT_LEADER_OR_FOLLOWER);
  await fixture.brokers.pass(600);
  fixture.append(0);
  assert.deepEqual(await fixture.read(2000), [0]);
  assert.ok(fixture.brokers.of(fetch).some(({ broker }) => broker === 2));
});

test('a partition leaves a stalled leader once another is elected, and ignores its late response', async () => {
  const fixture = await Fixture.start({ maxWaitMs: 500 }, ({ logs }) => {
    logs.hangs = (broker) => broker === 1;
  });
  const { brokers, logs, partitions } = fixture;
  fixture.append(0);
  assert.deepEqual(await fixture.read(9000), []);
  partitions[0] = { leader: 2, leaderEpoch: 1 };
  assert.deepEqual(await fixture.read(2000), [0]);
  logs.hangs = () => false;
  fixture.append(0);
  assert.deepEqual(await fixture.read(2000), [1]);
  assert.equal(brokers.of(fetch).filter(({ broker }) => broker === 1).length, 1);
});
