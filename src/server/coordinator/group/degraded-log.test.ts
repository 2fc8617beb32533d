/** The group coordinator while its log refuses records, or does not commit them. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ZERO_UUID } from '../../../common/base/uuid.ts';
import { ErrorCode } from '../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../common/records/builder.ts';
import { coordinatorEpochsOf } from '../../metadata/coordinator-epochs.ts';
import { applyRecords } from '../../metadata/image-builder.ts';
import { type MetadataRecord, newRecord } from '../../metadata/records.ts';
import { groupFormat } from './group-shard.ts';
import { ShareGroupService } from './modern/share/share-group-service.ts';
import { streamsJoin, wordCountTopology } from './modern/streams/requests.test-support.ts';
import { OFFSET_COMMIT } from './offsets/committed-offsets.ts';
import {
  CLIENT,
  commitRequest,
  joinRequest,
  SimulatedGroupBroker,
  syncRequest,
  TEST_TOPIC,
  TEST_TOPIC_ID,
} from './simulated-group-broker.test-support.ts';

const NEW_ID = 'rrrrrrrrrrrrrrrrrrrrrg';
const DELETE = newRecord('removeTopic', { topicId: TEST_TOPIC_ID });
const CREATE = newRecord('topic', { name: TEST_TOPIC, topicId: NEW_ID });
const PRODUCER = { producerId: 7, producerEpoch: 0 };
const MEMBER = { groupId: 'g', memberId: 'a', memberEpoch: 0, rackId: null, subscribedTopicNames: [TEST_TOPIC] };
/** Broker 2 never fetches, and min.insync.replicas is 2. */
const REPLICAS = {
  healthy: { replicas: [1], inSyncReplicas: [1] },
  lagging: { replicas: [1, 2], inSyncReplicas: [1, 2] },
  tooFew: { replicas: [1, 2], inSyncReplicas: [1] },
};

class Broker extends SimulatedGroupBroker {
  static async start(): Promise<Broker> {
    const broker = new Broker({});
    await broker.settle();
    return broker;
  }

  setReplicas(name: keyof typeof REPLICAS): void {
    const { state } = this.partition;
    this.partition.update({ ...state, ...REPLICAS[name], partitionEpoch: state.partitionEpoch + 1 });
    this.partition.commits.setMinInSyncReplicas(2);
  }

  change(...records: MetadataRecord[]): void {
    for (const record of records) {
      const { image, delta } = applyRecords(this.image, [record], this.image.offset + 1, 0);
      this.image = image;
      this.coordinator.onMetadataUpdate(delta, image);
    }
  }

  async commit(offset: number, groupId = 'g', topicId = TEST_TOPIC_ID): Promise<void> {
    void this.coordinator.commitOffsets(commitTo(topicId, offset, groupId), 9);
    await this.settle();
  }

  async fetch({ groupId = 'g', topicId = ZERO_UUID, requireStable = false } = {}): Promise<number> {
    const topics = [{ name: TEST_TOPIC, topicId, partitionIndexes: [0] }];
    const fetched = await this.coordinator.fetchOffsets(
      { groupId, memberId: null, memberEpoch: -1, topics },
      { requireStable },
    );
    assert.equal(fetched.errorCode, ErrorCode.NONE);
    return Number(fetched.topics[0]!.partitions[0]!.committedOffset);
  }

  offset(options?: Parameters<Broker['fetch']>[0]): Promise<number> {
    return this.immediately(this.fetch(options));
  }

  async listed(): Promise<string[]> {
    const { errorCode, groups } = await this.immediately(this.coordinator.listGroups({ states: [], types: [] }));
    assert.equal(errorCode, ErrorCode.NONE);
    return groups.map(({ groupId, groupState }) => `${groupId} ${groupState}`);
  }

  get shares(): ShareGroupService {
    const succeed = async () => ({ ok: true }) as const;
    return new ShareGroupService({ groups: this.coordinator, shareStates: { initialize: succeed, delete: succeed } });
  }
}

function commitTo(topicId: string, offset: number, groupId = 'g') {
  return commitRequest(offset, { groupId, topics: [{ ...commitRequest(offset).topics[0]!, topicId }] });
}

interface ModernType {
  beat(broker: Broker, memberEpoch: number): Promise<unknown>;
  describe(broker: Broker): Promise<readonly { readonly members?: readonly unknown[] }[]>;
}

const MODERN_TYPES: Record<string, ModernType> = {
  consumer: {
    beat: ({ coordinator }, memberEpoch) => {
      const unset = { instanceId: null, subscribedTopicRegex: null, serverAssignor: null, topicPartitions: [] };
      return coordinator.consumerGroupHeartbeat(
        { ...MEMBER, ...unset, memberEpoch, rebalanceTimeoutMs: 30_000 },
        CLIENT,
      );
    },
    describe: ({ coordinator }) => coordinator.describeConsumerGroups(['g']),
  },
  share: {
    beat: ({ shares }, memberEpoch) => shares.heartbeat({ ...MEMBER, memberEpoch }, CLIENT),
    describe: async ({ shares }) => [await shares.describe('g')],
  },
  streams: {
    beat: ({ coordinator }, memberEpoch) => {
      const topology = memberEpoch === 0 ? wordCountTopology('g', TEST_TOPIC) : null;
      return coordinator.streamsGroupHeartbeat(streamsJoin({ memberEpoch, topology }), CLIENT);
    },
    describe: ({ coordinator }) => coordinator.describeStreamsGroups(['g']),
  },
};

describe('a topic that is deleted while too few replicas are in sync', () => {
  for (const move of ['never', 'before', 'after']) {
    it(`does not pass its committed offsets on to a recreated topic (the coordinator moves: ${move})`, async () => {
      const broker = await Broker.start();
      await broker.commit(100);
      await broker.commit(100, 'quick');
      broker.setReplicas('tooFew');
      broker.change(DELETE);
      if (move === 'before') await broker.reload();
      broker.change(CREATE);
      if (move === 'after') await broker.reload();
      await broker.advance(1000);
      assert.equal(await broker.offset(), -1);
      assert.equal(await broker.offset({ topicId: TEST_TOPIC_ID }), 100, 'there is no tombstone yet');
      broker.setReplicas('healthy');
      await broker.commit(3, 'quick', NEW_ID);
      await broker.advance(1000);
      await broker.reload('kill');
      assert.equal(await broker.offset({ topicId: TEST_TOPIC_ID }), -1);
      assert.equal(await broker.offset({ groupId: 'quick' }), 3);
    });
  }

  it('has its offsets deleted even if they lack a topic ID, but transactional commits to the recreated topic are kept', async () => {
    const broker = await Broker.start();
    await broker.commit(100);
    await broker.commit(100, 'old', ZERO_UUID);
    broker.setReplicas('tooFew');
    broker.change(DELETE, CREATE);
    broker.setReplicas('healthy');
    const { coordinator } = broker;
    await broker.immediately(
      coordinator.commitTransactionalOffsets(commitTo(NEW_ID, 3), 3, { ...PRODUCER, verification: undefined }),
    );
    await broker.advance(1000);
    await broker.immediately(coordinator.endTransaction(0, { ...PRODUCER, committed: true, coordinatorEpoch: 0 }, 0));
    assert.equal(await broker.offset(), 3);
    await broker.reload();
    assert.deepEqual([await broker.offset(), await broker.offset({ groupId: 'old' })], [3, -1]);
  });

  it('does not pass offsets from an earlier coordinator epoch on to a recreated topic, even if they lack a topic ID', async () => {
    const broker = await Broker.start();
    const appendWithoutId = (group: string, leaderEpoch: number, timestamp: number): void => {
      const offset = { offset: 100, metadata: '', commitTimestamp: timestamp, topicId: ZERO_UUID };
      const { key, value } = groupFormat().encode(
        OFFSET_COMMIT.record({ group, topic: TEST_TOPIC, partition: 0 }, offset),
      );
      const bytes = buildBatch({ records: [{ key, value, timestamp }] });
      assert.ok(broker.log.appender.appendAsLeader(bytes, { leaderEpoch, origin: 'coordinator' }).ok);
    };
    // The clocks say the opposite of the epochs.
    appendWithoutId('g', 0, broker.clock.wallMs() + 60_000);
    const topicId = broker.image.topics.byName.get('__consumer_offsets')!.id;
    broker.change(newRecord('partitionChange', { topicId, partitionId: 0, leader: 1 }), DELETE);
    const coordinatorEpochs = coordinatorEpochsOf(broker.image);
    broker.change(newRecord('topic', { name: TEST_TOPIC, topicId: NEW_ID, coordinatorEpochs }));
    appendWithoutId('later', 1, 1);
    broker.partition.update({ ...broker.partition.state, leaderEpoch: 2, partitionEpoch: 2 });
    for (let load = 0; load < 2; load++) {
      await broker.reload();
      assert.deepEqual([await broker.offset(), await broker.offset({ groupId: 'later' })], [-1, 100]);
      await broker.advance(1000);
    }
  });

  it('is dropped from share groups by the next coordinator', async () => {
    const broker = await Broker.start();
    await broker.immediately(broker.shares.heartbeat(MEMBER, CLIENT));
    broker.setReplicas('tooFew');
    broker.change(DELETE);
    await broker.reload();
    await broker.advance(1000);
    assert.deepEqual(await broker.shares.initializedPartitions('g'), new Map([[TEST_TOPIC_ID, new Set([0])]]));
    broker.setReplicas('healthy');
    await broker.advance(1000);
    assert.deepEqual(await broker.shares.initializedPartitions('g'), new Map());
  });
});

for (const [name, type] of Object.entries(MODERN_TYPES)) {
  describe(`a member of a ${name} group`, () => {
    const members = async (broker: Broker) => (await broker.immediately(type.describe(broker)))[0]!.members?.length;

    for (const how of ['dies', 'leaves']) {
      it(`is removed later if it ${how} while the log rejects records`, async () => {
        const broker = await Broker.start();
        await broker.immediately(type.beat(broker, 0));
        broker.setReplicas('tooFew');
        if (how === 'leaves') await broker.immediately(type.beat(broker, -1));
        await broker.advance(50_000);
        assert.equal(await members(broker), 1);
        broker.setReplicas('healthy');
        await broker.advance(500);
        assert.equal(await members(broker), 0);
      });
    }

    it('is still described until its departure is committed', async () => {
      const broker = await Broker.start();
      await broker.immediately(type.beat(broker, 0));
      broker.setReplicas('lagging');
      void type.beat(broker, -1);
      await broker.advance(6000);
      assert.equal(await members(broker), 1);
      broker.setReplicas('healthy');
      assert.equal(await members(broker), 0);
    });
  });
}

it('a classic group that becomes empty while appends fail is persisted as Empty once they succeed again', async () => {
  const broker = await Broker.start();
  const joining = broker.coordinator.joinGroup(joinRequest(), { ...CLIENT, apiVersion: 3 });
  await broker.advance(3500);
  await broker.immediately(
    broker.coordinator.syncGroup(syncRequest({ memberId: (await joining).memberId!, generationId: 1 })),
  );
  assert.deepEqual(await broker.listed(), ['g Stable']);
  broker.setReplicas('tooFew');
  await broker.advance(12_000);
  broker.setReplicas('healthy');
  await broker.advance(500);
  await broker.reload('kill');
  assert.deepEqual(await broker.listed(), ['g Empty']);
});

describe('a JoinGroup request that outlasts the commit timeout', () => {
  /** Resolves once the member has sent the request that the group answers with its next generation. */
  async function join(broker: Broker, apiVersion: number) {
    const send = (memberId = '') =>
      broker.coordinator.joinGroup(joinRequest({ memberId, sessionTimeoutMs: 45_000 }), { ...CLIENT, apiVersion });
    return { joined: send(apiVersion < 4 ? '' : (await broker.immediately(send())).memberId!) };
  }

  for (const apiVersion of [3, 9]) {
    it(`leaves no member ID behind for a rebalance to wait for (version ${apiVersion})`, async () => {
      const broker = await Broker.start();
      broker.setReplicas('lagging');
      const failed = broker.coordinator.joinGroup(joinRequest({ sessionTimeoutMs: 45_000 }), { ...CLIENT, apiVersion });
      await broker.advance(5500);
      assert.equal((await failed).errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE);
      broker.setReplicas('healthy');
      const first = await join(broker, apiVersion);
      await broker.advance(3500);
      const { memberId, members } = await broker.immediately(first.joined);
      assert.equal(members!.length, 1);
      await join(broker, apiVersion);
      const rejoined = broker.coordinator.joinGroup(joinRequest({ memberId }), { ...CLIENT, apiVersion });
      assert.equal((await broker.immediately(rejoined)).members!.length, 2);
    });
  }

  it('still tells a new member its ID if the pending write belongs to another request', async () => {
    const broker = await Broker.start();
    const first = await join(broker, 3);
    await broker.advance(3500);
    const { memberId } = await first.joined;
    broker.setReplicas('lagging');
    await broker.commit(1, 'other');
    const second = await join(broker, 3);
    await broker.advance(5500);
    broker.setReplicas('healthy');
    await broker.immediately(broker.coordinator.joinGroup(joinRequest({ memberId }), CLIENT));
    const { errorCode, generationId } = await broker.immediately(second.joined);
    assert.deepEqual([errorCode, generationId], [ErrorCode.NONE, 2]);
  });
});

it('a topic that is deleted while the disk is full loses its offsets once there is free space', async () => {
  const broker = await Broker.start();
  await broker.commit(100);
  broker.disk.capacityBytes = broker.disk.usedBytes;
  broker.change(DELETE, CREATE);
  await broker.advance(5000);
  assert.deepEqual([await broker.offset(), await broker.offset({ topicId: TEST_TOPIC_ID })], [-1, 100]);
  broker.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await broker.advance(3500);
  assert.equal(await broker.offset({ topicId: TEST_TOPIC_ID }), -1);
});

describe('while a commit is pending', () => {
  async function withPendingCommits(): Promise<Broker> {
    const broker = await Broker.start();
    await broker.commit(1);
    await broker.commit(5, 'quiet');
    broker.setReplicas('lagging');
    await broker.commit(2);
    await broker.commit(9, 'new');
    return broker;
  }

  it('reads get the committed state, and only a stable fetch of that offset waits', async () => {
    const broker = await withPendingCommits();
    assert.equal(await broker.offset(), 1);
    assert.equal(await broker.offset({ groupId: 'quiet', requireStable: true }), 5);
    assert.deepEqual(await broker.listed(), ['g Empty', 'quiet Empty']);
    const described = await broker.immediately(broker.coordinator.describeGroups(['g', 'new'], 5));
    assert.deepEqual(
      described.map(({ groupState }) => groupState),
      ['Empty', 'Dead'],
    );
    const stable = broker.fetch({ requireStable: true });
    assert.equal(await Promise.race([stable, broker.settle()]), undefined);
    broker.setReplicas('healthy');
    assert.deepEqual([await stable, await broker.offset()], [2, 2]);
  });

  it('a stable fetch times out with NOT_COORDINATOR, which all consumer versions retry', async () => {
    const broker = await withPendingCommits();
    const request = { groupId: 'g', memberId: null, memberEpoch: -1, topics: null };
    const fetching = broker.coordinator.fetchOffsets(request, { requireStable: true });
    await broker.advance(6000);
    assert.equal((await fetching).errorCode, ErrorCode.NOT_COORDINATOR);
  });

  it('a new coordinator delays OffsetFetch only for offsets that the previous one may have acknowledged', async () => {
    const broker = await withPendingCommits();
    broker.setReplicas('tooFew');
    await broker.reload();
    assert.deepEqual(await broker.listed(), ['g Empty', 'quiet Empty']);
    assert.equal(await broker.offset({ groupId: 'quiet' }), 5);
    const fetching = broker.fetch();
    assert.equal(await Promise.race([fetching, broker.settle()]), undefined);
    broker.setReplicas('healthy');
    assert.equal(await fetching, 2);
  });
});

for (const [kind, leaderEpoch, expected] of [
  ['repaired topic gets', 1000, 100],
  ['new topic that has had elections does not get', 4, -1],
  ['new topic does not get', 0, -1],
] as const) {
  it(`a ${kind} offsets committed without a topic ID, after a coordinator reload while the topic was missing`, async () => {
    const broker = await Broker.start();
    await broker.commit(100, 'g', ZERO_UUID);
    broker.image = applyRecords(broker.image, [DELETE], broker.image.offset + 1, 0).image;
    await broker.reload();
    const replicas = { replicas: [1], isr: [1], removingReplicas: [], addingReplicas: [], directories: [] };
    const partition = newRecord('partition', {
      topicId: NEW_ID,
      partitionId: 0,
      leader: 1,
      leaderEpoch,
      partitionEpoch: leaderEpoch,
      ...replicas,
    });
    const { image, delta } = applyRecords(broker.image, [CREATE, partition], broker.image.offset + 2, 0);
    broker.image = image;
    broker.coordinator.onMetadataUpdate(delta, image);
    await broker.advance(1000);
    assert.equal(await broker.offset(), expected);
    await broker.reload();
    assert.equal(await broker.offset(), expected);
  });
}

it('a recreated topic does not inherit an offset with a retention time if the coordinator reloads before the tombstone is written', async () => {
  const broker = await Broker.start();
  const request = { ...commitTo(TEST_TOPIC_ID, 100), retentionTimeMs: 3_600_000 };
  await broker.immediately(broker.coordinator.commitOffsets(request, 2));
  await broker.reload();
  assert.equal(await broker.offset(), 100);
  broker.setReplicas('tooFew');
  broker.change(DELETE, CREATE);
  await broker.reload();
  assert.deepEqual([await broker.offset(), await broker.offset({ topicId: TEST_TOPIC_ID })], [-1, 100]);
});

describe('offsets that were stored without a topic id', () => {
  for (const isMissing of [false, true]) {
    it(`are not inherited by a new topic before their tombstones are written (topic missing at load: ${isMissing})`, async () => {
      const broker = await Broker.start();
      const groups = Array.from({ length: 250 }, (_, index) => `g${index}`);
      for (const group of groups) void broker.coordinator.commitOffsets(commitTo(ZERO_UUID, 100, group), 9);
      broker.setReplicas('tooFew');
      if (isMissing) broker.change(DELETE);
      await broker.reload();
      await broker.advance(1000);
      broker.setReplicas('healthy');
      await broker.advance(1000);
      assert.equal(broker.partition.log.endOffset, 2 * groups.length);
      await broker.reload();
      await broker.advance(1000);
      assert.equal(broker.partition.log.endOffset, 2 * groups.length, 'each is written again only once');
      broker.setReplicas('tooFew');
      broker.change(...(isMissing ? [CREATE] : [DELETE, CREATE]));
      await broker.reload();
      assert.deepEqual([await broker.offset({ groupId: 'g0' }), await broker.offset({ groupId: 'g249' })], [-1, -1]);
    });
  }

  for (const committed of [true, false]) {
    it(`get a topic id after an open transaction ends, and keep its outcome (committed: ${committed})`, async () => {
      const broker = await Broker.start();
      void broker.coordinator.commitOffsets(commitTo(ZERO_UUID, 100), 9);
      const transaction = { ...PRODUCER, verification: undefined };
      void broker.coordinator.commitTransactionalOffsets(commitTo(ZERO_UUID, 200), 3, transaction);
      await broker.advance(1500);
      await broker.immediately(
        broker.coordinator.endTransaction(0, { ...PRODUCER, committed, coordinatorEpoch: 0 }, 0),
      );
      await broker.advance(1500);
      broker.setReplicas('tooFew');
      broker.change(DELETE, CREATE);
      await broker.reload();
      assert.equal(await broker.offset(), -1);
      assert.equal(await broker.offset({ topicId: TEST_TOPIC_ID }), committed ? 200 : 100);
    });
  }
});
