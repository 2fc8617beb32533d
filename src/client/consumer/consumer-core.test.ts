/** Consumers on simulated time: membership with both group protocols, delivery, offsets and failures of partitions. */
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { test } from 'node:test';
import { reaches } from '../../common/base/marks.test-support.ts';
import { consumerGroupHeartbeat } from '../../common/protocol/apis/consumer-group-heartbeat.ts';
import { fetch } from '../../common/protocol/apis/fetch.ts';
import { heartbeat } from '../../common/protocol/apis/heartbeat.ts';
import { joinGroup } from '../../common/protocol/apis/join-group.ts';
import { metadata } from '../../common/protocol/apis/metadata.ts';
import { offsetCommit } from '../../common/protocol/apis/offset-commit.ts';
import { offsetForLeaderEpoch } from '../../common/protocol/apis/offset-for-leader-epoch.ts';
import { ErrorCode, errorName } from '../../common/protocol/error-codes.ts';
import { PartitionError } from '../base/errors.ts';
import { Cluster } from '../cluster/cluster.ts';
import { SimulatedBrokers, type SimulatedTopic } from '../cluster/simulated-brokers.test-support.ts';
import { ConsumerCore } from './consumer-core.ts';
import type { ConsumerOptions } from './consumer-options.ts';
import type { ConsumedRecord } from './fetching/fetched-batch.ts';
import { SimulatedGroup, SimulatedLogs } from './simulated-group.test-support.ts';

const TOPIC_ID = 'b8tRS7h4TJ2Vt43Dp85v2A';
const PLACE = { topic: 'orders', partition: 0 };
const PROTOCOLS = ['classic', 'consumer'] as const;
/** Error codes for members that the coordinator does not know, or whose group was deleted. */
const UNKNOWN = {
  classic: [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.ILLEGAL_GENERATION],
  consumer: [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.FENCED_MEMBER_EPOCH, ErrorCode.GROUP_ID_NOT_FOUND],
} as const;

interface FixtureOptions {
  readonly partitions?: number;
  readonly brokers?: number[];
  readonly metadataMaxAgeMs?: number;
}

class Fixture {
  readonly brokers: SimulatedBrokers;
  readonly logs: SimulatedLogs;
  readonly group: SimulatedGroup;
  readonly topic: SimulatedTopic;
  readonly cluster: Cluster;

  constructor({ partitions = 1, brokers = [1], metadataMaxAgeMs = 600_000 }: FixtureOptions = {}) {
    this.brokers = new SimulatedBrokers(brokers);
    const leaders = Array.from({ length: partitions }, () => ({ leader: 1, leaderEpoch: 0 }));
    this.topic = { name: 'orders', topicId: TOPIC_ID, partitions: leaders };
    this.brokers.topics.push(this.topic);
    this.logs = new SimulatedLogs(this.brokers);
    this.group = new SimulatedGroup(this.brokers, this.topic);
    this.cluster = new Cluster({ bootstrapServers: 'b:1', metadataMaxAgeMs }, this.brokers.dependencies);
  }

  member(options: ConsumerOptions = {}): Reading {
    const consumer = new ConsumerCore(this.cluster, { groupId: 'g', offsetReset: 'earliest', ...options });
    consumer.subscribe('orders');
    return new Reading(this.brokers, consumer);
  }

  assigned(options: ConsumerOptions = {}): Reading {
    const consumer = new ConsumerCore(this.cluster, { offsetReset: 'earliest', ...options });
    consumer.assign(this.topic.partitions.map((_, partition) => ({ topic: 'orders', partition })));
    return new Reading(this.brokers, consumer);
  }

  async end(...consumers: Reading[]): Promise<void> {
    for (const { consumer } of consumers) await this.during(consumer.close());
    await this.during(this.cluster.close());
  }

  /** Advances the clock until the promise has settled. */
  async during<T>(work: Promise<T>): Promise<T> {
    return during(this.brokers, work);
  }
}

async function during<T>(brokers: SimulatedBrokers, work: Promise<T>): Promise<T> {
  let isOver = false;
  const noted = work.finally(() => {
    isOver = true;
  });
  noted.catch(() => undefined);
  for (let step = 0; !isOver && step < 2000; step++) await brokers.pass(step < 20 ? 0 : 10);
  assert.ok(isOver, 'it ends within 20 s of simulated time');
  return noted;
}

class Reading {
  readonly consumer: ConsumerCore;
  readonly #brokers: SimulatedBrokers;
  readonly #records: AsyncIterator<ConsumedRecord>;

  constructor(brokers: SimulatedBrokers, consumer: ConsumerCore) {
    this.consumer = consumer;
    this.#brokers = brokers;
    this.#records = consumer[Symbol.asyncIterator]();
  }

  async next(): Promise<string> {
    const { value } = await during(this.#brokers, this.#records.next());
    return String((value as ConsumedRecord).value);
  }

  async take(count: number): Promise<string[]> {
    const values: string[] = [];
    for (let index = 0; index < count; index++) values.push(await this.next());
    return values;
  }

  /** Ends the loop like `break`. */
  async endLoop(): Promise<void> {
    await this.#records.return?.();
  }

  /** Requests the next record without waiting for it. */
  request(): Promise<IteratorResult<ConsumedRecord>> {
    return this.#records.next();
  }
}

for (const groupProtocol of PROTOCOLS) {
  const countHeartbeats = ({ brokers }: Fixture) =>
    groupProtocol === 'classic' ? brokers.of(heartbeat).length : brokers.of(consumerGroupHeartbeat).length;

  test(`a member of a ${groupProtocol} group sends heartbeats while the application processes a record, and leaves after maxPollIntervalMs`, async () => {
    const fixture = new Fixture();
    const lost: number[] = [];
    fixture.logs.append('orders', 0, ['a', 'b']);
    const reading = fixture.member({
      groupProtocol,
      maxPollIntervalMs: 20_000,
      autoCommit: false,
      onLost: (partitions) => void lost.push(...partitions.map(({ partition }) => partition)),
    });
    assert.equal(await reading.next(), 'a');
    const before = countHeartbeats(fixture);
    await fixture.brokers.pass(18_000);
    assert.ok(countHeartbeats(fixture) - before >= 5, `${countHeartbeats(fixture) - before} heartbeats in 18 s`);
    assert.equal(fixture.group.left, 0);
    await fixture.brokers.pass(5000);
    assert.equal(fixture.group.left, 1);
    const quiet = countHeartbeats(fixture);
    await fixture.brokers.pass(10_000);
    assert.equal(countHeartbeats(fixture), quiet);
    await assert.rejects(fixture.during(reading.consumer.commit()), { code: 'UNKNOWN_MEMBER_ID' });
    // The consumer joins as a new member and starts at the committed offset.
    assert.equal(await reading.next(), 'a');
    assert.deepEqual(lost, [0]);
    await fixture.end(reading);
  });

  test(`a ${groupProtocol} member stays in its group while it waits longer than maxPollIntervalMs for a record`, async () => {
    const fixture = new Fixture();
    const reading = fixture.member({ groupProtocol, maxPollIntervalMs: 20_000 });
    const record = reading.request();
    await fixture.brokers.pass(30_000);
    fixture.logs.append('orders', 0, ['a']);
    assert.equal(String((await fixture.during(record)).value.value), 'a');
    await fixture.brokers.pass(5000);
    assert.equal(fixture.group.left, 0);
    await fixture.end(reading);
  });

  test(`a transaction cannot commit offsets of a ${groupProtocol} member that has left its group or lost the records`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b']);
    const reading = fixture.member({ groupProtocol, maxPollIntervalMs: 20_000, autoCommit: false });
    assert.equal(await reading.next(), 'a');
    assert.equal(reading.consumer.consumedOffsets().offsets.length, 1);
    await fixture.brokers.pass(25_000);
    assert.throws(() => reading.consumer.consumedOffsets(), { code: 'UNKNOWN_MEMBER_ID' });
    assert.equal(await reading.next(), 'a');
    fixture.group.heartbeatCodes = [UNKNOWN[groupProtocol][0]!];
    // The consumer rejoins while the program still processes the record.
    await fixture.brokers.pass(5000);
    assert.throws(() => reading.consumer.consumedOffsets(), { code: 'UNKNOWN_MEMBER_ID' });
    await fixture.end(reading);
  });

  for (const code of UNKNOWN[groupProtocol]) {
    test(`a member of a ${groupProtocol} group that is unknown to the coordinator (${errorName(code)}) loses its partitions and rejoins`, async () => {
      const fixture = new Fixture();
      const events: string[] = [];
      fixture.logs.append('orders', 0, ['a', 'b']);
      const reading = fixture.member({
        groupProtocol,
        autoCommit: false,
        onAssigned: () => void events.push('assigned'),
        onLost: () => void events.push('lost'),
        onRevoked: () => void events.push('revoked'),
      });
      assert.equal(await reading.next(), 'a');
      fixture.group.heartbeatCodes = [code];
      await fixture.brokers.pass(5000);
      assert.deepEqual(events, ['assigned', 'lost', 'assigned']);
      assert.equal(await reading.next(), 'a');
      await fixture.end(reading);
      assert.equal(events.at(-1), 'revoked');
      assert.equal(fixture.brokers.of(offsetCommit).length, 0);
    });
  }

  test(`a ${groupProtocol} member does not commit unprocessed records when a partition is revoked mid-batch`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b', 'c', 'd', 'e', 'f']);
    const reading = fixture.member({ groupProtocol, ...(groupProtocol === 'classic' && { assignors: ['range'] }) });
    assert.equal(await reading.next(), 'a');
    // A fast program gets its next record without a turn of the event loop.
    const loop = reading.consumer[Symbol.asyncIterator]();
    await fixture.during(loop.next().then(() => loop.next()));
    fixture.group.revokesNext = true;
    await fixture.brokers.pass(6000);
    void loop.next();
    await fixture.brokers.pass(6000);
    assert.equal(fixture.group.committed.get('orders/0'), 3);
    await fixture.end(reading);
  });

  test(`a ${groupProtocol} consumer commits processed records periodically and when it is closed`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b', 'c', 'd']);
    const reading = fixture.member({ groupProtocol, autoCommitIntervalMs: 1000 });
    assert.deepEqual(await reading.take(3), ['a', 'b', 'c']);
    await fixture.brokers.pass(1100);
    assert.equal(fixture.group.committed.get('orders/0'), 2);
    fixture.group.commitCodes = [ErrorCode.NOT_COORDINATOR, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS];
    await fixture.during(reading.consumer.commit());
    assert.equal(fixture.group.committed.get('orders/0'), 3);
    assert.equal(await reading.next(), 'd');
    void reading.request();
    await fixture.end(reading);
    assert.equal(fixture.group.committed.get('orders/0'), 4);
    assert.equal(fixture.group.left, 1);
  });

  test(`a ${groupProtocol} consumer does not auto-commit a lower offset after its loop has ended and commit() was called`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b', 'c']);
    const reading = fixture.member({ groupProtocol, autoCommitIntervalMs: 1000 });
    assert.deepEqual(await reading.take(2), ['a', 'b']);
    await reading.endLoop();
    await fixture.brokers.pass(1100);
    assert.equal(fixture.group.committed.get('orders/0'), 1);
    await fixture.during(reading.consumer.commit());
    assert.equal(fixture.group.committed.get('orders/0'), 2);
    await fixture.brokers.pass(1100);
    assert.equal(fixture.group.committed.get('orders/0'), 2);
    await fixture.end(reading);
    assert.equal(fixture.group.committed.get('orders/0'), 2);
  });

  test(`a ${groupProtocol} consumer redelivers the record on which its loop exited, unless it was committed`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b', 'c', 'd']);
    const { consumer } = fixture.member({ groupProtocol });
    const seen: string[] = [];
    const loop = async (last: string, end: 'fail' | 'break' | 'commit' | 'commit its offset'): Promise<void> => {
      for await (const { value, offset } of consumer) {
        seen.push(String(value));
        if (String(value) !== last) continue;
        if (end === 'fail') throw new Error('the handler failed');
        if (end === 'commit') await consumer.commit();
        if (end === 'commit its offset') await consumer.commit([{ ...PLACE, offset: offset + 1 }]);
        break;
      }
    };
    await assert.rejects(fixture.during(loop('b', 'fail')), /the handler failed/);
    await fixture.during(loop('b', 'break'));
    await fixture.during(loop('b', 'commit its offset'));
    await fixture.during(loop('c', 'commit'));
    await fixture.during(loop('d', 'break'));
    assert.deepEqual(seen, ['a', 'b', 'b', 'b', 'c', 'd']);
    await fixture.during(consumer.close());
    assert.equal(fixture.group.committed.get('orders/0'), 3);
    await fixture.end();
  });

  test(`a ${groupProtocol} consumer redelivers the batch on which a batches() loop threw`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b']);
    fixture.logs.append('orders', 0, ['c']);
    const { consumer } = fixture.member({ groupProtocol });
    const read = async (fails: boolean): Promise<number> => {
      for await (const batch of consumer.batches()) {
        if (fails) throw new Error('the handler failed');
        return batch.baseOffset;
      }
      return -1;
    };
    await assert.rejects(fixture.during(read(true)), /the handler failed/);
    assert.equal(await fixture.during(read(false)), 0);
    await fixture.end();
  });

  test(`a ${groupProtocol} consumer waits for the running handler when it closes, and commits its record`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b']);
    const { consumer } = fixture.member({ groupProtocol });
    let finish = (): void => undefined;
    const handled: string[] = [];
    const loop = (async () => {
      for await (const { value } of consumer) {
        await new Promise<void>((resolve) => {
          finish = resolve;
          handled.push(String(value));
        });
      }
    })();
    while (handled.length === 0) await fixture.brokers.pass(10);
    const closing = consumer.close({ timeoutMs: 60_000 });
    for (let step = 0; step < 100; step++) await fixture.brokers.pass(100);
    finish();
    await fixture.during(closing);
    await fixture.during(loop);
    assert.deepEqual(handled, ['a']);
    assert.equal(fixture.group.committed.get('orders/0'), 1);
    await fixture.end();
  });

  test(`a ${groupProtocol} consumer can be closed by its own callback`, async () => {
    for (const name of ['onAssigned', 'onRevoked'] as const) {
      const fixture = new Fixture();
      fixture.logs.append('orders', 0, ['a']);
      let isClosed = false;
      const reading: Reading = fixture.member({
        groupProtocol,
        [name]: async () => {
          await reading.consumer.close();
          isClosed = true;
        },
      });
      if (name === 'onRevoked') {
        assert.equal(await reading.next(), 'a');
        fixture.group.heartbeatCodes = [ErrorCode.REBALANCE_IN_PROGRESS];
        if (groupProtocol === 'consumer') void reading.consumer.close();
      }
      assert.equal((await fixture.during(reading.request())).done, true);
      await fixture.brokers.pass(1000);
      assert.equal(isClosed, true, name);
      await fixture.end(reading);
    }
  });
}

test('a member that needs several heartbeats to revoke its partitions joins only once', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a']);
  const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
  const reading = fixture.member({ groupProtocol: 'classic', assignors: ['range'], onRevoked: () => finished });
  await reading.next();
  void reading.request();
  const joins = fixture.brokers.of(joinGroup).length;
  fixture.group.heartbeatCodes = [ErrorCode.REBALANCE_IN_PROGRESS, ErrorCode.REBALANCE_IN_PROGRESS];
  await fixture.brokers.pass(10_000);
  finish();
  await fixture.brokers.pass(10_000);
  assert.equal(fixture.brokers.of(joinGroup).length - joins, 1);
  await fixture.end(reading);
});

test('a member that leaves and rejoins while a JoinGroup is in flight ignores the stale response', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b']);
  const assignors = ['cooperative-sticky'] as const;
  const reading = fixture.member({ maxPollIntervalMs: 20_000, autoCommit: false, assignors });
  assert.equal(await reading.next(), 'a');
  let letIn = (): void => undefined;
  fixture.group.joinHeld = new Promise((resolve) => {
    letIn = resolve;
  });
  // A cooperative member keeps its partitions during a rebalance, so it rejoins while the program is busy.
  fixture.group.heartbeatCodes = [ErrorCode.REBALANCE_IN_PROGRESS];
  await fixture.brokers.pass(25_000);
  assert.equal(fixture.group.left, 1);
  const back = reading.request();
  await fixture.brokers.pass(1000);
  letIn();
  fixture.group.joinHeld = undefined;
  const { value } = await fixture.during(back);
  assert.equal(String((value as ConsumedRecord).value), 'a');
  await fixture.end(reading);
});

test('a member that the coordinator repeatedly reports as unknown backs off before rejoining', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a']);
  let isAvailable = false;
  // A coordinator that cannot write the new group assigns member ids and forgets them.
  fixture.group.rejectJoin = (memberId) => !isAvailable && memberId !== '';
  const reading = fixture.member();
  const record = reading.next();
  await fixture.brokers.pass(5000);
  const joins = fixture.brokers.of(joinGroup).length;
  assert.ok(joins >= 6 && joins <= 50, `${joins} joins in 5 s`);
  isAvailable = true;
  assert.equal(await record, 'a');
  await fixture.end(reading);
});

for (const groupProtocol of PROTOCOLS) {
  test(`a member of a ${groupProtocol} group that leaves and rejoins during the onLost callback joins once`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a', 'b']);
    const { promise: mourning, resolve: done } = Promise.withResolvers<void>();
    const options = { groupProtocol, maxPollIntervalMs: 20_000, autoCommit: false };
    const reading = fixture.member({ ...options, onLost: () => mourning });
    assert.equal(await reading.next(), 'a');
    fixture.group.heartbeatCodes = [ErrorCode.UNKNOWN_MEMBER_ID];
    await fixture.brokers.pass(25_000);
    const back = reading.request();
    await fixture.brokers.pass(1000);
    done();
    const { value } = await fixture.during(back);
    assert.equal(String((value as ConsumedRecord).value), 'a');
    await fixture.end(reading);
  });
}

test('a commit is not retried after the member was fenced, because another member may have committed a later offset', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a']);
  const reading = fixture.member({ groupProtocol: 'consumer', autoCommit: false });
  await reading.next();
  // The retries go on until the next heartbeat.
  fixture.group.commitCodes = Array.from({ length: 12 }, () => ErrorCode.STALE_MEMBER_EPOCH);
  fixture.group.heartbeatCodes = [ErrorCode.FENCED_MEMBER_EPOCH];
  await assert.rejects(fixture.during(reading.consumer.commit()), { code: 'UNKNOWN_MEMBER_ID' });
  assert.equal(fixture.group.committed.get('orders/0'), undefined);
  await fixture.end(reading);
});

test('a commit rejected by the next generation is retried after the rebalance, and the member keeps its partitions', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b']);
  const lost: unknown[] = [];
  const options = { groupProtocol: 'classic', autoCommit: false, assignors: ['cooperative-sticky'] } as const;
  const reading = fixture.member({ ...options, onLost: (partitions) => void lost.push(partitions) });
  await reading.next();
  let completeJoin = (): void => undefined;
  fixture.group.joinHeld = new Promise((resolve) => {
    completeJoin = resolve;
  });
  fixture.group.heartbeatCodes = [ErrorCode.REBALANCE_IN_PROGRESS];
  const joins = fixture.brokers.of(joinGroup).length;
  for (let step = 0; step < 1000 && fixture.brokers.of(joinGroup).length === joins; step++)
    await fixture.brokers.pass(10);
  // The coordinator has begun the next generation, and its response to the join is on the way.
  fixture.group.commitCodes = [ErrorCode.ILLEGAL_GENERATION];
  const committing = reading.consumer.commit([{ ...PLACE, offset: 1 }]);
  await fixture.brokers.pass(0);
  completeJoin();
  await fixture.during(committing);
  assert.equal(fixture.group.committed.get('orders/0'), 1);
  assert.equal(await reading.next(), 'b');
  assert.deepEqual(lost, []);
  await fixture.end(reading);
});

test('a commit during a rebalance fails immediately, without retries', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a']);
  const reading = fixture.member({ autoCommit: false });
  await reading.next();
  fixture.group.commitCodes = [ErrorCode.REBALANCE_IN_PROGRESS];
  await assert.rejects(fixture.during(reading.consumer.commit()), { code: 'REBALANCE_IN_PROGRESS', retriable: false });
  await fixture.end(reading);
});

test('sends the next fetch before delivering fetched records, so that processing does not delay it', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b']);
  const reading = fixture.assigned();
  const requested = reading.request().then(() => fixture.brokers.of(fetch).length);
  assert.equal(await fixture.during(requested), 2);
  await fixture.end(reading);
});

test('a corrupt batch fails with its offset, fails again unless the application seeks, and can be skipped', async () => {
  const fixture = new Fixture({ partitions: 2 });
  fixture.logs.append('orders', 0, ['a']);
  const broken = fixture.logs.append('orders', 0, ['b', 'c']);
  broken[broken.length - 2]! ^= 1;
  fixture.logs.append('orders', 0, ['d']);
  const reading = fixture.assigned();
  assert.equal(await reading.next(), 'a');
  for (let attempt = 0; attempt < 2; attempt++) {
    const failure = await fixture.during(reading.request()).catch((error: unknown) => error);
    assert.ok(failure instanceof PartitionError);
    const { code, retriable, topic, partition, offset, nextOffset } = failure;
    assert.deepEqual(
      { code, retriable, topic, partition, offset, nextOffset },
      {
        code: 'CORRUPT_RECORDS',
        retriable: false,
        ...PLACE,
        offset: 1,
        nextOffset: 3,
      },
    );
  }
  fixture.logs.append('orders', 1, ['elsewhere']);
  reading.consumer.seek(PLACE, 3);
  assert.deepEqual((await reading.take(2)).sort(), ['d', 'elsewhere']);
  await fixture.end(reading);
});

test('a batch that cannot be decompressed fails like a corrupt one', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b']);
  const broken = fixture.logs.append('orders', 0, ['c']);
  // The attributes say gzip, but the records are not compressed. The checksum is not verified.
  broken.writeInt16BE(1, 21);
  fixture.logs.append('orders', 0, ['d']);
  const reading = fixture.assigned({ checkCrcs: false });
  assert.deepEqual(await reading.take(2), ['a', 'b']);
  for (let attempt = 0; attempt < 2; attempt++) {
    await assert.rejects(fixture.during(reading.request()), { code: 'CORRUPT_RECORDS', offset: 2, nextOffset: 3 });
  }
  reading.consumer.seek(PLACE, 3);
  assert.equal(await reading.next(), 'd');
  await fixture.end(reading);
});

test('without a reset policy, an offset that is out of range fails only its partition', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a']);
  fixture.logs.refuse = (_, __, offset) => (offset === 7 ? ErrorCode.OFFSET_OUT_OF_RANGE : 0);
  const reading = fixture.member({ offsetReset: 'none' });
  fixture.group.committed.set('orders/0', 7);
  await assert.rejects(fixture.during(reading.request()), { code: 'OFFSET_OUT_OF_RANGE', offset: 7, partition: 0 });
  reading.consumer.seek(PLACE, 0);
  assert.equal(await reading.next(), 'a');
  await fixture.end(reading);
});

test('after a leader change the position is validated, and reading continues where the logs diverge', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b', 'c'], 0);
  const reading = fixture.assigned();
  assert.deepEqual(await reading.take(3), ['a', 'b', 'c']);
  void reading.request();
  await fixture.brokers.pass(600);
  assert.equal(fixture.brokers.of(offsetForLeaderEpoch).length, 0);
  // A new leader whose log does not contain c.
  fixture.logs.partitions.clear();
  fixture.logs.append('orders', 0, ['a', 'b'], 0);
  fixture.logs.append('orders', 0, ['other'], 1);
  fixture.topic.partitions[0] = { leader: 1, leaderEpoch: 1 };
  fixture.logs.epochEnd = { leaderEpoch: 0, endOffset: 2 };
  const codes = [ErrorCode.FENCED_LEADER_EPOCH];
  fixture.logs.refuse = () => codes.shift() ?? 0;
  const [question] = await fixture.during(
    (async () => {
      while (fixture.brokers.of(offsetForLeaderEpoch).length === 0)
        await new Promise((resolve) => setImmediate(resolve));
      return fixture.brokers.of(offsetForLeaderEpoch);
    })(),
  );
  assert.deepEqual(question!.body.topics[0]!.partitions, [{ partition: 0, currentLeaderEpoch: 1, leaderEpoch: 0 }]);
  await fixture.brokers.pass(600);
  assert.equal(reading.consumer.position(PLACE), 3);
  await fixture.end(reading);
});

test('a transaction that stays open across leader changes is not mistaken for log truncation', async () => {
  const fixture = new Fixture();
  const { logs } = fixture;
  logs.append('orders', 0, ['a']);
  logs.append('orders', 0, ['b']);
  logs.openTransactionAt = 1;
  fixture.topic.partitions[0] = { leader: 1, leaderEpoch: 1 };
  fixture.group.committed.set('orders/0', 1);
  const reading = fixture.member({ offsetReset: 'none' });
  const next = reading.next();
  await fixture.brokers.pass(2000);
  fixture.topic.partitions[0] = { leader: 1, leaderEpoch: 2 };
  logs.epochEnd = { leaderEpoch: 0, endOffset: 2 };
  const codes = [ErrorCode.FENCED_LEADER_EPOCH];
  logs.refuse = () => codes.shift() ?? 0;
  await fixture.brokers.pass(2000);
  logs.openTransactionAt = undefined;
  assert.equal(await next, 'b');
  await fixture.end(reading);
});

test('without a reset policy, a committed offset that the leader never had fails as a truncation', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b'], 3);
  fixture.topic.partitions[0] = { leader: 1, leaderEpoch: 4 };
  fixture.group.committed.set('orders/0', 9);
  fixture.group.committedEpoch = 3;
  fixture.logs.epochEnd = { leaderEpoch: 3, endOffset: 2 };
  const reading = fixture.member({ offsetReset: 'none' });
  await assert.rejects(fixture.during(reading.request()), { code: 'LOG_TRUNCATED', offset: 9, nextOffset: 2 });
  reading.consumer.seek(PLACE, 1);
  assert.equal(await reading.next(), 'b');
  await fixture.end(reading);
});

for (const request of ['OffsetForLeaderEpoch', 'Fetch']) {
  test(`a consumer keeps its position if a stale leader rejects it in response to ${request}`, async () => {
    const fixture = new Fixture();
    fixture.logs.append('orders', 0, ['a'], 3);
    fixture.topic.partitions[0] = { leader: 1, leaderEpoch: 3 };
    fixture.group.committed.set('orders/0', 2);
    fixture.group.committedEpoch = 4;
    fixture.logs.epochEnd = request === 'Fetch' ? { leaderEpoch: 4, endOffset: 2 } : { leaderEpoch: 3, endOffset: 1 };
    const reading = fixture.member({ offsetReset: 'none' });
    const first = reading.request();
    await reaches('former leader denies a position', () => fixture.brokers.pass(500));
    fixture.logs.append('orders', 0, ['b', 'c'], 4);
    fixture.logs.epochEnd = undefined;
    fixture.topic.partitions[0] = { leader: 1, leaderEpoch: 4 };
    assert.equal(String((await fixture.during(first)).value.value), 'c');
    await fixture.end(reading);
  });
}

test('a consumer fetches from the preferred replica, and from the leader again if that replica fails', async () => {
  const fixture = new Fixture({ brokers: [1, 2] });
  fixture.logs.append('orders', 0, ['a']);
  fixture.logs.preferredReplica = 2;
  const reading = fixture.assigned({ rack: 'here' });
  assert.equal(await reading.next(), 'a');
  assert.equal(fixture.brokers.of(fetch).at(-1)!.broker, 2);
  assert.equal(fixture.brokers.of(fetch)[0]!.body.rackId, 'here');
  fixture.logs.preferredReplica = -1;
  fixture.logs.refuse = (_, broker) => (broker === 2 ? ErrorCode.OFFSET_OUT_OF_RANGE : 0);
  fixture.logs.append('orders', 0, ['b']);
  assert.equal(await reading.next(), 'b');
  assert.equal(fixture.brokers.of(fetch).at(-1)!.broker, 1);
  await fixture.end(reading);
});

test('prefetching stays within its limit, and closing the consumer closes its fetch sessions', async () => {
  const fixture = new Fixture({ partitions: 4 });
  const value = 'x'.repeat(1000);
  for (let partition = 0; partition < 4; partition++) {
    for (let index = 0; index < 40; index++) fixture.logs.append('orders', partition, [value]);
  }
  const reading = fixture.assigned({ prefetchBytes: 20_000, partitionMaxBytes: 5000 });
  const seen = await reading.take(1);
  await fixture.brokers.pass(5000);
  const requested = fixture.brokers.of(fetch);
  for (const { body } of requested) assert.ok(body.maxBytes <= 20_000, `${body.maxBytes} bytes were asked for`);
  const before = requested.length;
  await fixture.brokers.pass(5000);
  assert.equal(fixture.brokers.of(fetch).length, before, 'nothing is asked while the buffer is full');
  assert.equal(seen.length + (await reading.take(159)).length, 160);
  await fixture.end(reading);
  assert.equal(fixture.logs.sessions.size, 0);
});

test('records fetched before pause() are delivered after resume()', async () => {
  const fixture = new Fixture({ partitions: 2 });
  fixture.logs.append('orders', 0, ['a', 'b']);
  const reading = fixture.assigned();
  assert.equal(await reading.next(), 'a');
  reading.consumer.pause([PLACE]);
  fixture.logs.append('orders', 1, ['other']);
  assert.equal(await reading.next(), 'other');
  reading.consumer.resume([PLACE]);
  assert.equal(await reading.next(), 'b');
  await fixture.end(reading);
});

for (const { title, move } of [
  { title: 'was committed', move: undefined },
  { title: 'is sought', move: (reading: Reading) => reading.consumer.seek(PLACE, 50) },
]) {
  test(`an offset reset skips no batch at the log start after an out-of-range offset ${title}`, async () => {
    const fixture = new Fixture();
    for (let first = 0; first < 30; first += 10) fixture.logs.append('orders', 0, numbers(first, first + 10));
    if (move === undefined) fixture.group.committed.set('orders/0', 50);
    const reading = fixture.member();
    const batches = reading.consumer.batches();
    if (move !== undefined) {
      await fixture.during(batches.next());
      move(reading);
    }
    const values: string[] = [];
    while (values.length < 30) {
      const { value } = await fixture.during(batches.next());
      for (const record of value.records()) values.push(String(record.value));
    }
    assert.deepEqual(values, numbers(0, 30));
    await fixture.end(reading);
  });
}

test('an offset reset on an empty partition is committed, so that later records are not skipped', async () => {
  const fixture = new Fixture();
  fixture.group.committed.set('orders/0', 50);
  const reading = fixture.member({ autoCommitIntervalMs: 1000 });
  void reading.request();
  await fixture.brokers.pass(1500);
  assert.equal(reading.consumer.position(PLACE), 0);
  assert.equal(fixture.group.committed.get('orders/0'), 0);
  await fixture.end(reading);
});

for (const groupProtocol of PROTOCOLS) {
  for (const offsetReset of ['earliest', 'latest'] as const) {
    test(`a ${groupProtocol} consumer with offsetReset ${offsetReset} reads a recreated topic from the beginning`, async () => {
      const fixture = new Fixture();
      fixture.logs.append('orders', 0, ['a', 'b']);
      fixture.group.committed.set('orders/0', 0);
      const reading = fixture.member({ groupProtocol, offsetReset });
      assert.deepEqual(await reading.take(2), ['a', 'b']);
      const next = reading.request();
      await fixture.brokers.pass(6000);
      assert.equal(fixture.group.committed.get('orders/0'), 2);
      // The new topic has as many records as the old one, so only the topic id shows the difference.
      fixture.brokers.topics[0] = { ...fixture.topic, topicId: 'c9tRS7h4TJ2Vt43Dp85v2A' };
      fixture.logs.partitions.clear();
      fixture.group.committed.clear();
      fixture.logs.append('orders', 0, ['new a', 'new b']);
      assert.equal(String((await fixture.during(next)).value.value), 'new a');
      assert.equal(await reading.next(), 'new b');
      void reading.request();
      await fixture.end(reading);
      assert.equal(fixture.group.committed.get('orders/0'), 2);
    });
  }

  test(`a ${groupProtocol} consumer that subscribes before its topic exists reads it from the beginning`, async () => {
    const fixture = new Fixture();
    fixture.brokers.topics.length = 0;
    const reading = fixture.member({ groupProtocol, offsetReset: 'latest' });
    const first = reading.request();
    await fixture.brokers.pass(3000);
    fixture.brokers.topics.push(fixture.topic);
    fixture.logs.append('orders', 0, ['a', 'b']);
    assert.equal(String((await fixture.during(first)).value.value), 'a');
    assert.equal(await reading.next(), 'b');
    await fixture.end(reading);
  });
}

test('partitions that are assigned manually before their topic exists are read from the beginning', async () => {
  const fixture = new Fixture();
  fixture.brokers.topics.length = 0;
  const reading = fixture.assigned({ offsetReset: 'latest' });
  const first = reading.request();
  await fixture.brokers.pass(3000);
  fixture.brokers.topics.push(fixture.topic);
  fixture.logs.append('orders', 0, ['a']);
  assert.equal(String((await fixture.during(first)).value.value), 'a');
  await fixture.end(reading);
});

test('partitions created after subscribing are read from the earliest offset, and existing ones from the latest', async () => {
  const fixture = new Fixture({ metadataMaxAgeMs: 5000 });
  fixture.logs.append('orders', 0, ['old']);
  const reading = fixture.member({ offsetReset: 'latest' });
  const first = reading.request();
  await fixture.brokers.pass(1000);
  fixture.topic.partitions.push({ leader: 1, leaderEpoch: 0 });
  fixture.logs.append('orders', 1, ['new']);
  assert.equal(String((await fixture.during(first)).value.value), 'new');
  await fixture.end(reading);
});

test('an offset of a deleted topic is not committed for a recreated topic with the same name', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b', 'c']);
  const reading = fixture.member({ offsetReset: 'earliest' });
  assert.deepEqual(await reading.take(2), ['a', 'b']);
  fixture.brokers.topics[0] = { ...fixture.topic, topicId: 'c9tRS7h4TJ2Vt43Dp85v2A' };
  fixture.logs.partitions.clear();
  fixture.logs.append('orders', 0, ['new a', 'new b']);
  await fixture.brokers.pass(6000);
  await fixture.during(reading.consumer.commit());
  assert.equal(fixture.group.committed.get('orders/0'), undefined);
  assert.deepEqual(await reading.take(2), ['c', 'new a']);
  await fixture.during(reading.consumer.commit());
  assert.equal(fixture.group.committed.get('orders/0'), 1);
  await fixture.end(reading);
});

test('a member that has not noticed a recreated topic commits no offset for it, but still commits other topics', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a', 'b']);
  const reading = fixture.member();
  assert.deepEqual(await reading.take(2), ['a', 'b']);
  reading.consumer.pause();
  await fixture.brokers.pass(1000);
  fixture.brokers.topics[0] = { ...fixture.topic, topicId: 'c9tRS7h4TJ2Vt43Dp85v2A' };
  await fixture.during(
    reading.consumer.commit([
      { ...PLACE, offset: 2 },
      { topic: 'other', partition: 0, offset: 7 },
    ]),
  );
  await fixture.end(reading);
  assert.deepEqual([...fixture.group.committed], [['other/0', 7]]);
});

test('without a reset policy, a recreated topic fails its partitions', async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a']);
  fixture.group.committed.set('orders/0', 0);
  const reading = fixture.member({ offsetReset: 'none' });
  assert.equal(await reading.next(), 'a');
  fixture.brokers.topics[0] = { ...fixture.topic, topicId: 'c9tRS7h4TJ2Vt43Dp85v2A' };
  for (let attempt = 0; attempt < 2; attempt++) {
    await assert.rejects(fixture.during(reading.request()), { code: 'LOG_TRUNCATED', offset: 1, partition: 0 });
  }
  reading.consumer.seek(PLACE, 0);
  assert.equal(await reading.next(), 'a');
  await fixture.end(reading);
});

test('a consumer reports missing topics, and creates them if the options allow it', async () => {
  for (const createTopics of [true, false]) {
    const fixture = new Fixture();
    fixture.brokers.topics.length = 0;
    const events: unknown[] = [];
    const note = (event: unknown): void => void events.push(event);
    subscribe('sluice:consumer:missing', note);
    const warned = new Promise<Error>((resolve) => process.once('warning', resolve));
    const reading = fixture.member({ createTopics });
    void reading.request();
    await fixture.brokers.pass(5000);
    assert.equal(
      fixture.brokers.of(metadata).some(({ body }) => body.allowAutoTopicCreation),
      createTopics,
    );
    assert.deepEqual(events, [{ groupId: 'g', topics: ['orders'], isCreated: false }]);
    assert.match((await warned).message, /group g reads topic orders, which does not exist/);
    unsubscribe('sluice:consumer:missing', note);
    await fixture.end(reading);
  }
});

for (const isAway of [false, true]) {
  test(`a static member leaves its group on close({ leave: true })${isAway ? ', even after it exceeded maxPollIntervalMs' : ''}`, async () => {
    for (const leave of [true, false]) {
      const fixture = new Fixture();
      fixture.logs.append('orders', 0, ['a', 'b']);
      const options = { groupProtocol: 'consumer', groupInstanceId: 'one', maxPollIntervalMs: 20_000 } as const;
      const reading = fixture.member(options);
      assert.equal(await reading.next(), 'a');
      if (isAway) await fixture.brokers.pass(25_000);
      await fixture.during(reading.consumer.close({ leave }));
      const epochs = fixture.brokers.of(consumerGroupHeartbeat).map(({ body }) => body.memberEpoch);
      // Epoch -2 keeps the partitions for the member until its session times out, and -1 releases them.
      assert.deepEqual(
        epochs.filter((epoch) => epoch < 0),
        [...(isAway ? [-2] : []), ...(leave ? [-1] : isAway ? [] : [-2])],
      );
      await fixture.end();
    }
  });
}

/** TypeScript accepts this flag in a literal only for later targets. */
const unicodeSets = 'v';

test("sends a pattern's flags to the broker, and rejects a pattern that the broker cannot match", async () => {
  const fixture = new Fixture();
  fixture.logs.append('orders', 0, ['a']);
  const reading = fixture.member({ groupProtocol: 'consumer' });
  assert.throws(() => reading.consumer.subscribe(new RegExp('orders', unicodeSets)), { code: 'INVALID_OPTION' });
  reading.consumer.subscribe(/ORDERS/i);
  assert.equal(await reading.next(), 'a');
  assert.equal(fixture.brokers.of(consumerGroupHeartbeat)[0]!.body.subscribedTopicRegex, '(?i)ORDERS');
  await fixture.end(reading);
});

function numbers(from: number, before: number): string[] {
  return Array.from({ length: before - from }, (_, index) => String(from + index));
}
