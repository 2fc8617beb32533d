/** Offsets without a topic id, as Apache Kafka writes them, and a topic that does not say when it was created. */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { type LogFields, silentLogger } from '../../../../common/base/logging/logger.ts';
import { ZERO_UUID } from '../../../../common/base/uuid.ts';
import { buildBatch } from '../../../../common/records/builder.ts';
import { applyRecords } from '../../../metadata/image-builder.ts';
import { newRecord } from '../../../metadata/records.ts';
import { groupFormat } from '../group-shard.ts';
import { SimulatedGroupBroker, TEST_TOPIC } from '../simulated-group-broker.test-support.ts';
import { OFFSET_COMMIT } from './committed-offsets.ts';

interface Commit {
  readonly partition: number;
  readonly leaderEpoch: number;
}

/** The topic has one partition, in leader epoch 0. Loads twice, and returns the partitions that keep their offset. */
async function load(t: TestContext, commits: readonly Commit[], { hasMoved = true } = {}) {
  const warnings: LogFields[] = [];
  t.mock.method(silentLogger, 'warn', (message: string, fields?: LogFields) => warnings.push({ message, ...fields }));
  const broker = await SimulatedGroupBroker.create();
  for (const { partition, leaderEpoch } of commits) {
    const offset = { offset: 100, leaderEpoch, metadata: '', commitTimestamp: 1, topicId: ZERO_UUID };
    const record = groupFormat().encode(OFFSET_COMMIT.record({ group: 'g', topic: TEST_TOPIC, partition }, offset));
    const bytes = buildBatch({ records: [{ ...record, timestamp: 1 }] });
    assert.ok(broker.partition.append(bytes, { origin: 'coordinator' }, -1).ok);
  }
  const topicId = broker.image.topics.byName.get('__consumer_offsets')!.id;
  const election = newRecord('partitionChange', { topicId, partitionId: 0, leader: 1 });
  if (hasMoved) broker.image = applyRecords(broker.image, [election], 2, 0).image;
  for (let loads = 0; loads < 2; loads++) {
    await broker.reload();
    await broker.advance(1000);
  }
  const request = { groupId: 'g', memberId: null, memberEpoch: -1, topics: null };
  const { topics } = await broker.immediately(broker.coordinator.fetchOffsets(request, { requireStable: false }));
  return { kept: topics.flatMap(({ partitions }) => partitions.map((each) => each.partitionIndex)), warnings };
}

test('an offset of a partition that the topic does not have is deleted, with one warning', async (t) => {
  const { kept, warnings } = await load(t, [{ partition: 1, leaderEpoch: -1 }]);
  assert.deepEqual(kept, []);
  assert.equal(warnings.length, 1);
  assert.match(String(warnings[0]!['message']), /earlier topic with the same name/);
  assert.equal(warnings[0]!['offsets'], '1:100');
});

test('an offset with the leader epoch of another cluster stays, and one warning says that this is assumed', async (t) => {
  const { kept, warnings } = await load(t, [{ partition: 0, leaderEpoch: 3 }]);
  assert.deepEqual(kept, [0]);
  assert.equal(warnings.length, 1);
  assert.match(String(warnings[0]!['message']), /have no topic id/);
  assert.equal(warnings[0]!['topics'], TEST_TOPIC);
});

test('a commit to the present coordinator can be of a partition that its metadata lacks', async (t) => {
  assert.deepEqual((await load(t, [{ partition: 1, leaderEpoch: 0 }], { hasMoved: false })).kept, [1]);
});
