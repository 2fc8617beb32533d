import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import { TAKES_DEAD_LETTERS_CONFIG } from '../../../../common/config-names/queues.ts';
import { ErrorCode, errorName } from '../../../../common/protocol/error-codes.ts';
import { buildBatch } from '../../../../common/records/builder.ts';
import { ControlType, controlKey, endTransactionValue } from '../../../../common/records/control.ts';
import { RESOURCE_TYPE } from '../../../metadata/image.ts';
import { applyRecords } from '../../../metadata/image-builder.ts';
import { newRecord } from '../../../metadata/records.ts';
import { compactOnce } from '../../../storage/cleaner/compaction.test-support.ts';
import type { CoordinatorRecord } from '../../runtime/record-kind.ts';
import { groupFormat } from '../group-shard.ts';
import {
  CLIENT,
  commitRequest,
  committedOffset,
  joinRequest,
  SimulatedGroupBroker,
  subscription,
  syncRequest,
  TEST_TOPIC,
  TEST_TOPIC_ID,
} from '../simulated-group-broker.test-support.ts';
import { LEGACY_OFFSET_COMMIT, OFFSET_COMMIT } from './committed-offsets.ts';

const HOUR_MS = 3_600_000;
type Change = Parameters<typeof commitRequest>[1];

async function commit(broker: SimulatedGroupBroker, offset: number, change: Change = {}): Promise<string> {
  const answer = await broker.immediately(broker.coordinator.commitOffsets(commitRequest(offset, change), 9));
  return errorName(answer.topics[0]!.partitions[0]!.errorCode as never);
}

async function groups(broker: SimulatedGroupBroker): Promise<string[]> {
  const listed = await broker.immediately(broker.coordinator.listGroups({ states: [], types: [] }));
  return listed.groups.map(({ groupId, groupState }) => `${groupId} ${groupState}`);
}

/** Advances the clock by hours. Offsets are checked for expiry every ten minutes. */
async function passHours(broker: SimulatedGroupBroker, hours: number): Promise<void> {
  for (let at = 0; at < hours; at++) {
    broker.clock.advance(HOUR_MS);
    await broker.settle();
  }
}

/** Adds the only member of the group, which subscribes to the test topic. */
async function consumer(broker: SimulatedGroupBroker): Promise<{ memberId: string; generationId: number }> {
  const { memberId } = await broker.immediately(broker.coordinator.joinGroup(joinRequest(), CLIENT));
  const request = joinRequest({ memberId, sessionTimeoutMs: 1_800_000 });
  const reply = broker.coordinator.joinGroup(request, CLIENT);
  await broker.advance(6500);
  const { generationId } = await broker.immediately(reply);
  await broker.immediately(broker.coordinator.syncGroup(syncRequest({ memberId, generationId: generationId! })));
  return { memberId, generationId: generationId! };
}

describe('committed offsets', () => {
  it('survive every kind of restart when they are acknowledged and flushed', async () => {
    const broker = await SimulatedGroupBroker.create();
    for (const how of ['unload', 'kill', 'losePower'] as const) {
      for (let offset = 1; offset <= 3; offset++) assert.equal(await commit(broker, offset), 'NONE');
      await broker.reload(how);
      assert.equal(await committedOffset(broker), 3, how);
    }
    assert.deepEqual(await groups(broker), ['g Empty']);
  });

  it('are acknowledged and fetched only after they are flushed', async () => {
    const broker = await SimulatedGroupBroker.create({ holdsDisk: true });
    const completed: string[] = [];
    const request = { groupId: 'g', memberId: null, memberEpoch: -1, topics: null };
    void broker.coordinator.commitOffsets(commitRequest(5), 9).then(() => completed.push('commit'));
    void broker.coordinator.fetchOffsets(request, { requireStable: true }).then(() => completed.push('fetch'));
    assert.equal(await committedOffset(broker), -1);
    assert.deepEqual(completed, []);
    while (broker.disk.pending > 0) {
      broker.disk.completePending();
      await broker.settle();
    }
    assert.deepEqual(completed, ['commit', 'fetch']);
  });

  it('cannot be committed after a disk error, which unloads the coordinator', async () => {
    const broker = await SimulatedGroupBroker.create();
    broker.disk.fault = (operation) => (operation === 'write' ? { code: 'EIO' } : undefined);
    assert.equal(await commit(broker, 1), 'NOT_COORDINATOR');
    broker.disk.fault = undefined;
    assert.equal(await commit(broker, 2), 'NOT_COORDINATOR');
  });

  it('are rejected if their metadata is too long', async () => {
    const broker = await SimulatedGroupBroker.create({ config: { 'offset.metadata.max.bytes': '10' } });
    const withMetadata = (length: number): Change => {
      const [topic] = commitRequest(1).topics;
      const partitions = [{ ...topic!.partitions[0]!, committedMetadata: 'n'.repeat(length) }];
      return { topics: [{ ...topic!, partitions }] };
    };
    assert.equal(await commit(broker, 1, withMetadata(10)), 'NONE');
    assert.equal(await commit(broker, 1, withMetadata(11)), 'OFFSET_METADATA_TOO_LARGE');
  });

  it('of a group without members expire based on the commit time, and the group is deleted with them', async () => {
    const broker = await SimulatedGroupBroker.create({ config: { 'offsets.retention.minutes': '1440' } });
    await commit(broker, 1);
    await passHours(broker, 20);
    await broker.reload('kill');
    await passHours(broker, 3);
    assert.equal(await committedOffset(broker), 1);
    await passHours(broker, 2);
    assert.equal(await committedOffset(broker), -1);
    assert.deepEqual(await groups(broker), []);
    await broker.reload('kill');
    assert.deepEqual(await groups(broker), []);
  });

  it('last by default, and are left out of the metrics once they are stale', async () => {
    const broker = await SimulatedGroupBroker.create();
    const measured = () => [...broker.coordinator.progress()].map(({ groupId }) => groupId);
    await commit(broker, 1);
    await broker.advance(167 * HOUR_MS);
    assert.deepEqual(measured(), ['g']);
    await passHours(broker, 25);
    assert.deepEqual([await committedOffset(broker), await groups(broker), measured()], [1, ['g Empty'], []]);
    await commit(broker, 2);
    assert.deepEqual(measured(), ['g']);
  });

  it('cause no metric series, and expire with their group, if their coordinator missed the deletion of their topic', async () => {
    const broker = await SimulatedGroupBroker.create();
    await commit(broker, 1);
    broker.image = applyRecords(broker.image, [newRecord('removeTopic', { topicId: TEST_TOPIC_ID })], 2, 0).image;
    await broker.advance(167 * HOUR_MS);
    assert.deepEqual([[...broker.coordinator.progress()], await groups(broker)], [[], ['g Empty']]);
    await passHours(broker, 25);
    assert.deepEqual(await groups(broker), []);
  });

  it('expire at the retention time of their commit, even by default', async () => {
    const broker = await SimulatedGroupBroker.create();
    await commit(broker, 1, { retentionTimeMs: HOUR_MS });
    await passHours(broker, 2);
    assert.deepEqual(await groups(broker), []);
  });

  it('do not expire if they track the progress of a redrive', async () => {
    const broker = await SimulatedGroupBroker.create({ config: { 'offsets.retention.minutes': '60' } });
    const config = {
      resourceType: RESOURCE_TYPE.TOPIC,
      resourceName: TEST_TOPIC,
      name: TAKES_DEAD_LETTERS_CONFIG,
      value: 'true',
    };
    broker.image = applyRecords(broker.image, [newRecord('config', config)], broker.image.offset + 1, 0).image;
    for (const groupId of ['g', 'g.redrive']) await commit(broker, 1, { groupId });
    await passHours(broker, 2);
    assert.deepEqual([await committedOffset(broker), await committedOffset(broker, 'g.redrive')], [-1, 1]);
  });

  it('do not expire while a member is subscribed to the topic', async () => {
    const broker = await SimulatedGroupBroker.create({ config: { 'offsets.retention.minutes': '1440' } });
    const { memberId, generationId } = await consumer(broker);
    const committer = { memberId, generationIdOrMemberEpoch: generationId };
    assert.equal(await commit(broker, 1, committer), 'NONE');
    const beat = { groupId: 'g', memberId, generationId, groupInstanceId: null };
    for (let halves = 0; halves < 2 * 60; halves++) {
      broker.clock.advance(HOUR_MS / 4);
      assert.equal((await broker.immediately(broker.coordinator.heartbeat(beat))).errorCode, 0);
    }
    assert.equal(await committedOffset(broker), 1);
    await broker.immediately(broker.coordinator.leaveGroup('g', [{ memberId, groupInstanceId: null }]));
    await passHours(broker, 23);
    // The retention time counts from the moment when the group became empty, also after a restart.
    await broker.reload('kill');
    assert.equal(await committedOffset(broker), 1);
    await passHours(broker, 2);
    assert.equal(await committedOffset(broker), -1);
  });

  it('expire after the retention time that an old client requests', async () => {
    const broker = await SimulatedGroupBroker.create();
    await commit(broker, 1, { retentionTimeMs: 2 * HOUR_MS });
    await broker.reload('kill');
    await passHours(broker, 1);
    assert.equal(await committedOffset(broker), 1);
    await passHours(broker, 2);
    assert.equal(await committedOffset(broker), -1);
  });

  it('are deleted with their topic, unless they belong to a new topic of the same name', async () => {
    const broker = await SimulatedGroupBroker.create();
    await commit(broker, 1);
    const without = applyRecords(broker.image, [newRecord('removeTopic', { topicId: TEST_TOPIC_ID })], 2, 0);
    broker.image = without.image;
    broker.coordinator.onMetadataUpdate(without.delta, without.image);
    await broker.settle();
    assert.equal(await committedOffset(broker), -1);
    const newId = 'rrrrrrrrrrrrrrrrrrrrrg';
    const [topic] = commitRequest(4).topics;
    await commit(broker, 4, { topics: [{ ...topic!, topicId: newId }] });
    broker.coordinator.onMetadataUpdate(without.delta, without.image);
    const topics = [{ name: TEST_TOPIC, topicId: newId, partitionIndexes: [0] }];
    const fetch = { groupId: 'g', memberId: null, memberEpoch: -1, topics };
    const fetched = await broker.immediately(broker.coordinator.fetchOffsets(fetch, { requireStable: false }));
    assert.equal(fetched.topics[0]!.partitions[0]!.committedOffset, 4);
    assert.equal(await committedOffset(broker), -1, 'requested with the id of the deleted topic');
  });

  it('can be deleted unless a member is subscribed to the topic, and are deleted with their group', async () => {
    const broker = await SimulatedGroupBroker.create();
    const { memberId, generationId } = await consumer(broker);
    await commit(broker, 1, { memberId, generationIdOrMemberEpoch: generationId });
    const request = { groupId: 'g', topics: [{ name: TEST_TOPIC, partitions: [{ partitionIndex: 0 }] }] };
    const inUse = await broker.immediately(broker.coordinator.deleteOffsets(request));
    assert.equal(inUse.topics[0]!.partitions[0]!.errorCode, ErrorCode.GROUP_SUBSCRIBED_TO_TOPIC);
    const [rejected] = await broker.immediately(broker.coordinator.deleteGroups(['g']));
    assert.equal(rejected!.errorCode, ErrorCode.NON_EMPTY_GROUP);
    await broker.immediately(broker.coordinator.leaveGroup('g', [{ memberId, groupInstanceId: null }]));
    await broker.immediately(broker.coordinator.deleteOffsets(request));
    assert.equal(await committedOffset(broker), -1);
    await commit(broker, 2);
    const [deleted] = await broker.immediately(broker.coordinator.deleteGroups(['g']));
    assert.equal(deleted!.errorCode, ErrorCode.NONE);
    for (const how of ['unload', 'kill'] as const) {
      assert.deepEqual(await groups(broker), []);
      assert.equal(await committedOffset(broker), -1);
      await broker.reload(how);
    }
    const [gone] = await broker.immediately(broker.coordinator.deleteGroups(['g']));
    assert.equal(gone!.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
  });

  it('are rejected if the client is not a member, or names a generation of an unknown group', async () => {
    const broker = await SimulatedGroupBroker.create();
    for (const generationIdOrMemberEpoch of [0, 3]) {
      assert.equal(await commit(broker, 1, { generationIdOrMemberEpoch }), 'GROUP_ID_NOT_FOUND');
    }
    const older = await broker.immediately(
      broker.coordinator.commitOffsets(commitRequest(1, { generationIdOrMemberEpoch: 3 }), 8),
    );
    assert.equal(older.topics[0]!.partitions[0]!.errorCode, ErrorCode.ILLEGAL_GENERATION);
    const deletion = { groupId: 'g', topics: [{ name: TEST_TOPIC, partitions: [{ partitionIndex: 0 }] }] };
    const nothing = await broker.immediately(broker.coordinator.deleteOffsets(deletion));
    assert.equal(nothing.errorCode, ErrorCode.GROUP_ID_NOT_FOUND);
    await consumer(broker);
    assert.equal(await commit(broker, 1), 'UNKNOWN_MEMBER_ID');
  });
});

const offsetKey = { group: 'g', topic: TEST_TOPIC, partition: 0 };
const offsetRecord = (offset: number): CoordinatorRecord =>
  OFFSET_COMMIT.record(offsetKey, { offset, metadata: '', commitTimestamp: 1, topicId: ZERO_UUID });

const TRANSACTIONAL = { producerId: 9, producerEpoch: 0, transactional: true };

function appendTransactional(broker: SimulatedGroupBroker, offset: number): void {
  const { key, value } = groupFormat().encode(offsetRecord(offset));
  const bytes = buildBatch({ ...TRANSACTIONAL, baseSequence: 0, records: [{ key, value, timestamp: 1 }] });
  assert.ok(broker.partition.append(bytes, { origin: 'coordinator' }, -1).ok);
}

function appendMarker(broker: SimulatedGroupBroker, committed: boolean): void {
  const key = controlKey(committed ? ControlType.COMMIT : ControlType.ABORT);
  const records = [{ key, value: endTransactionValue(0), timestamp: 1 }];
  const bytes = buildBatch({ ...TRANSACTIONAL, control: true, records });
  assert.ok(broker.partition.append(bytes, { origin: 'coordinator' }, -1).ok);
}

describe('transactional offsets', () => {
  it('become visible when the transaction commits, and are dropped when it aborts', async () => {
    const broker = await SimulatedGroupBroker.create();
    await commit(broker, 1);
    appendTransactional(broker, 7);
    await broker.reload();
    assert.equal(await committedOffset(broker), 1);
    const topics = [{ name: TEST_TOPIC, topicId: ZERO_UUID, partitionIndexes: [0] }];
    const fetch = { groupId: 'g', memberId: null, memberEpoch: -1, topics };
    const unstable = await broker.immediately(broker.coordinator.fetchOffsets(fetch, { requireStable: true }));
    assert.equal(unstable.topics[0]!.partitions[0]!.errorCode, ErrorCode.UNSTABLE_OFFSET_COMMIT);
    appendMarker(broker, false);
    await broker.reload();
    assert.equal(await committedOffset(broker), 1);
    appendTransactional(broker, 8);
    appendMarker(broker, true);
    await broker.reload();
    assert.equal(await committedOffset(broker), 8);
    const stable = await broker.immediately(broker.coordinator.fetchOffsets(fetch, { requireStable: true }));
    assert.equal(stable.topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE);
  });

  it('do not replace an offset that was committed after them', async () => {
    const broker = await SimulatedGroupBroker.create();
    appendTransactional(broker, 7);
    await broker.reload();
    await commit(broker, 20);
    appendMarker(broker, true);
    await broker.reload();
    assert.equal(await committedOffset(broker), 20);
  });

  it('are loaded from a compacted log, in which a transaction is open', async () => {
    const broker = await SimulatedGroupBroker.create();
    await commit(broker, 1);
    appendTransactional(broker, 7);
    appendMarker(broker, true);
    appendTransactional(broker, 8);
    appendMarker(broker, false);
    broker.log.maintenance.roll();
    appendTransactional(broker, 9);
    broker.log.maintenance.roll();
    await broker.settle();
    const compaction = await broker.immediately(compactOnce(broker.log, broker.clock));
    assert.equal(compaction?.upTo, 5, 'only the first segment is below the open transaction');
    assert.equal(compaction.recordsKept, 3, 'one offset and two markers');
    await broker.reload('kill');
    assert.equal(await committedOffset(broker), 7);
    appendMarker(broker, true);
    await broker.reload();
    assert.equal(await committedOffset(broker), 9);
  });
});

describe('offsets of a topic without subscribers', () => {
  it('expire only while the group is stable, because a joining member may subscribe to the topic', async () => {
    const config = { 'offsets.retention.minutes': '1', 'offsets.retention.check.interval.ms': '120000' };
    for (const isRebalancing of [true, false]) {
      const broker = await SimulatedGroupBroker.create({ config });
      await commit(broker, 5);
      const join = (topic: string) => {
        const protocols = [{ name: 'range', metadata: subscription([topic]) }];
        const request = joinRequest({ protocols, sessionTimeoutMs: 600_000, rebalanceTimeoutMs: 600_000 });
        return broker.coordinator.joinGroup(request, { ...CLIENT, apiVersion: 3 });
      };
      const joining = join('another');
      await broker.advance(6500);
      const { memberId, generationId } = await broker.immediately(joining);
      await broker.immediately(broker.coordinator.syncGroup(syncRequest({ memberId, generationId: generationId! })));
      if (isRebalancing) void join(TEST_TOPIC);
      broker.clock.advance(120_000);
      await broker.advance(100);
      assert.equal(await committedOffset(broker), isRebalancing ? 5 : -1);
    }
  });

  it("can be deleted even if a member's subscription omits fields that its version defines", async () => {
    const broker = await SimulatedGroupBroker.create();
    await commit(broker, 5);
    // KafkaJS and @platformatic/kafka write version 1 but end after the user data.
    const metadata = subscription(['another']);
    metadata.writeInt16BE(1);
    const client = { ...CLIENT, apiVersion: 3 };
    const joining = broker.coordinator.joinGroup(joinRequest({ protocols: [{ name: 'range', metadata }] }), client);
    await broker.advance(6500);
    await broker.immediately(joining);
    const topics = [{ name: TEST_TOPIC, partitions: [{ partitionIndex: 0 }] }];
    const answer = await broker.immediately(broker.coordinator.deleteOffsets({ groupId: 'g', topics }));
    assert.equal(answer.topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE);
    assert.equal(await committedOffset(broker), -1);
  });
});

describe('loading a partition', () => {
  it('ends at the end of the log even if compaction has removed the last records', async () => {
    const broker = await SimulatedGroupBroker.create();
    const append = (record: CoordinatorRecord, baseOffset: number, lastOffsetDelta: number): void => {
      const { key, value } = groupFormat().encode(record);
      const records = [{ key, value, timestamp: 1, offsetDelta: lastOffsetDelta }];
      assert.ok(broker.log.appender.appendAsFollower(buildBatch({ baseOffset, leaderEpoch: 0, records })).ok);
    };
    append(offsetRecord(1), 5, 2);
    append(offsetRecord(2), 100, 0);
    // A batch at the end of the log whose last records were removed by compaction.
    const { key, value } = groupFormat().encode(offsetRecord(3));
    const last = { baseOffset: 200, leaderEpoch: 0, lastOffsetDelta: 9 };
    const bytes = buildBatch({ ...last, records: [{ key, value, timestamp: 1 }] });
    assert.ok(broker.log.appender.appendAsFollower(bytes).ok);
    await broker.reload('kill');
    assert.equal(await committedOffset(broker), 3);
    await commit(broker, 4);
    await broker.reload('kill');
    assert.equal(await committedOffset(broker), 4);
  });

  it('reads several chunks and skips unknown record types', async () => {
    const broker = await SimulatedGroupBroker.create();
    for (let offset = 0; offset < 300; offset++) await commit(broker, offset);
    const key = Buffer.from([0, 99, 1, 2, 3]);
    const unknown = buildBatch({ records: [{ key, value: Buffer.from('?'), timestamp: 1 }] });
    assert.ok(broker.partition.append(unknown, { origin: 'coordinator' }, -1).ok);
    await broker.reload('kill');
    assert.equal(await committedOffset(broker), 299);
  });

  it('reads offset records in the format used before Kafka 0.9', async () => {
    const broker = await SimulatedGroupBroker.create();
    const { key, value } = groupFormat().encode(
      LEGACY_OFFSET_COMMIT.record(offsetKey, { offset: 6, metadata: 'm', commitTimestamp: 1 }),
    );
    const bytes = buildBatch({ records: [{ key, value, timestamp: 1 }] });
    assert.ok(broker.partition.append(bytes, { origin: 'coordinator' }, -1).ok);
    await broker.reload();
    assert.equal(await committedOffset(broker), 6);
    const gone = groupFormat().encode(OFFSET_COMMIT.tombstone(offsetKey));
    const tombstone = buildBatch({ records: [{ ...gone, timestamp: 1 }] });
    assert.ok(broker.partition.append(tombstone, { origin: 'coordinator' }, -1).ok);
    await broker.reload();
    assert.equal(await committedOffset(broker), -1);
  });
});

describe('the offsets of many groups', () => {
  const [GROUPS, PARTITIONS] = [12, 100];

  /** Returns the sizes of the writes of tombstones that follow `cause`. */
  async function tombstoneCounts(cause: (broker: SimulatedGroupBroker) => void): Promise<number[]> {
    const broker = await SimulatedGroupBroker.create({ config: { 'offsets.retention.minutes': '1' } });
    const [topic] = commitRequest(1).topics;
    const partitions = Array.from({ length: PARTITIONS }, (_, partitionIndex) => ({
      ...topic!.partitions[0]!,
      partitionIndex,
    }));
    for (let group = 0; group < GROUPS; group++)
      assert.equal(await commit(broker, 1, { groupId: `g${group}`, topics: [{ ...topic!, partitions }] }), 'NONE');
    const { offsets } = [...broker.coordinator.states()][0]!.context;
    const countOffsets = () => [...offsets.offsetsOfTopic(TEST_TOPIC)].length;
    const counts: number[] = [];
    let left = countOffsets();
    cause(broker);
    for (let timers = 0; left > 0 && timers < 100; timers++) {
      if (countOffsets() < left) counts.push(left - countOffsets());
      left = countOffsets();
      broker.clock.fireNext();
      await broker.settle();
    }
    return counts;
  }

  it('expire in several writes', async () => {
    assert.deepEqual(await tombstoneCounts(() => undefined), [500, 500, 200]);
  });

  it('are deleted with their topic in several writes', async () => {
    const counts = await tombstoneCounts((broker) => {
      const { image, delta } = applyRecords(broker.image, [newRecord('removeTopic', { topicId: TEST_TOPIC_ID })], 2, 0);
      broker.image = image;
      broker.coordinator.onMetadataUpdate(delta, image);
    });
    assert.deepEqual(counts, [50, 500, 500, 150]);
  });
});
