import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyImage } from '../../metadata/image.ts';
import { applyRecords } from '../../metadata/image-builder.ts';
import { newRecord } from '../../metadata/records.ts';
import { commitExistingTopics } from './commit-existing-topics.ts';

test('the response names each unknown topic id', async () => {
  const topicId = '75rX1EzDRSu9_lw7dS6ASg';
  const replicas = { replicas: [1], isr: [1], removingReplicas: [], addingReplicas: [], directories: [] };
  const records = [
    newRecord('topic', { name: 't', topicId }),
    newRecord('partition', { topicId, partitionId: 0, ...replicas }),
  ];
  const { image } = applyRecords(emptyImage('c'), records, 1, 0);
  const ids = ['a'.repeat(22), 'b'.repeat(22), topicId];
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' }];
  const topics = ids.map((id) => ({ name: '', topicId: id, partitions }));
  const committed = { topics: [{ name: 't', topicId, partitions: [{ partitionIndex: 0, errorCode: 0 }] }] };
  const response = await commitExistingTopics(image, { topics, usesTopicIds: true }, async () => committed);
  assert.deepEqual(
    response.topics.map((topic) => topic.topicId),
    ids,
  );
});
