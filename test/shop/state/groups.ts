/** Each kind of group is in the middle of a topic with its name, and continues there. */
import assert from 'node:assert/strict';
import { eventually } from '../../../src/common/base/until.test-support.ts';
import { streamsGroupHeartbeat } from '../../../src/common/protocol/apis/streams-group-heartbeat.ts';
import {
  OWNS_NOTHING,
  type StreamsBeat,
  streamsBeat,
  subtopology,
} from '../../../src/server/coordinator/group/modern/streams/requests.test-support.ts';
import { succeeded } from '../site.ts';
import { createTopic, unique, write } from './records.ts';
import { allow, type State, topicPermissions, type Visit } from './state.ts';

/** Joins the group, processes one record and leaves. Returns the offset of the record. */
type TakeOne = (visit: Visit, groupId: string) => Promise<bigint>;

function group(kind: string, takeOne: TakeOne, more: Pick<State, 'since' | 'options'>): State<{ next: bigint }> {
  const id = `${kind}-readers`;
  return {
    name: `${kind} group`,
    permissions: [...topicPermissions(id), allow('reader', 'read', 'group', id)],
    ...more,
    async stock(visit) {
      await createTopic(visit, id);
      await write(visit, id, 4);
      const first = [{ topic: id, partition: 0, offset: 1n }];
      const { admin } = visit;
      succeeded(
        await (kind === 'share' ? admin.resetShareGroupOffsets(id, first) : admin.commitGroupOffsets(id, first)),
      );
      assert.equal(await takeOne(visit, id), 1n);
      return { next: 2n };
    },
    async check(visit, notes) {
      await write(visit, id, 1);
      const offset = await takeOne(visit, id);
      assert.equal(offset, notes.next, `the group continues at ${offset} instead of ${notes.next}`);
      notes.next++;
    },
    damage: (visit) => takeOne(visit, id),
  };
}

function consumeWith(groupProtocol: 'classic' | 'consumer'): TakeOne {
  return async ({ reader }, groupId) => {
    const options = { groupId, groupProtocol, topics: [groupId], autoCommit: false, maxWaitMs: 100 };
    await using consumer = reader.consumer({ ...options, until: 'end' });
    for await (const { topic, partition, offset } of consumer) {
      await consumer.commit([{ topic, partition, offset: offset + 1n }]);
      return offset;
    }
    assert.fail('the group gets no record');
  };
}

const acceptOne: TakeOne = async ({ reader, timeoutMs }, groupId) => {
  await using consumer = reader.shareConsumer({ groupId, topics: [groupId], maxRecords: 1, maxWaitMs: 100 });
  const signal = AbortSignal.timeout(timeoutMs);
  const [record] = await consumer.receive({ signal }).catch((error) => (signal.aborted ? [] : Promise.reject(error)));
  assert.ok(record, 'the group gets no record');
  assert.ok(await record.accept(), 'the acknowledgement fails');
  return record.offset;
};

/** Only Kafka Streams has this protocol, so its heartbeats are made here. */
const streamOne: TakeOne = async (visit, groupId) => {
  await using cluster = visit.site.connectDirectly('reader');
  const memberId = unique('member');
  const beat = (fields: StreamsBeat) =>
    eventually(async () => {
      const request = streamsBeat({ groupId, memberId, ...fields });
      // No request may be left under way: a late one would join the group again.
      const responses = await Promise.allSettled(
        visit.site.brokers.map((id) => cluster.call(id, streamsGroupHeartbeat, request)),
      );
      const codes = responses.map((each) => (each.status === 'fulfilled' ? each.value.errorCode : each.reason));
      assert.ok(codes.includes(0), `the heartbeat fails with ${codes}`);
    }, visit);
  const topology = { epoch: 0, subtopologies: [subtopology('0', { sourceTopics: [groupId] })] };
  await beat({ ...OWNS_NOTHING, topology, rebalanceTimeoutMs: 30_000, processId: 'shop' });
  const admin = visit.reader.admin();
  const offset = (await admin.groupOffsets(groupId))[0]?.offset ?? 0n;
  await beat({ memberEpoch: -1 });
  const { members } = await admin.describeGroup(groupId);
  assert.ok(
    members.length === 0,
    `${memberId} has left at offset ${offset}, but the group has ${JSON.stringify(members)}`,
  );
  succeeded(await admin.commitGroupOffsets(groupId, [{ topic: groupId, partition: 0, offset: offset + 1n }]));
  return offset;
};

function quickHeartbeats(kind: string): Record<string, string> {
  return {
    [`group.${kind}.heartbeat.interval.ms`]: '200',
    [`group.${kind}.min.heartbeat.interval.ms`]: '200',
    [`group.${kind}.assignment.interval.ms`]: '0',
  };
}

export const classicGroup = group('classic', consumeWith('classic'), {
  options: {
    'offsets.topic.num.partitions': '3',
    'group.initial.rebalance.delay.ms': '0',
    // Groups have no members while the days pass.
    'offsets.retention.minutes': String(60 * 24 * 60),
    'offsets.retention.check.interval.ms': '200',
  },
});

export const GROUPS = [
  classicGroup,
  group('consumer', consumeWith('consumer'), { since: '78167f8', options: quickHeartbeats('consumer') }),
  group('share', acceptOne, {
    since: 'a6113bd7',
    options: { ...quickHeartbeats('share'), 'share.coordinator.state.topic.num.partitions': '2' },
  }),
  group('streams', streamOne, { since: 'a6113bd7' }),
];
