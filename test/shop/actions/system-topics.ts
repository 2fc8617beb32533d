/** Each admin request is aimed at each system topic. The cluster may refuse it or carry it out, but nothing may be lost. */
import assert from 'node:assert/strict';
import type { Site } from '../site.ts';
import { TIERED_CONFIGS } from '../state/topics.ts';
import type { Action } from './action.ts';
import { waitForRetention } from './time.ts';

const MIN_SYSTEM_TOPICS = 5;

type Request = (site: Site, name: string, partitions: readonly number[]) => Promise<unknown>;

/** One request for each change, so that a refused one does not hide the others. */
function configure(...changes: readonly Readonly<Record<string, string>>[]): Request {
  return async ({ admin }, name) => {
    for (const set of changes) await admin.alterConfigs([{ type: 'topic', name, set }]);
  };
}

const REQUESTS: Readonly<Record<string, Request>> = {
  DeleteRecords: ({ admin }, topic, partitions) =>
    admin.deleteRecords(partitions.map((partition) => ({ topic, partition, before: 'latest' }))),
  DeleteTopics: ({ admin }, name) => admin.deleteTopics([name]),
  CreatePartitions: ({ admin }, name) => admin.createPartitions([{ name, count: 7 }]),
  'a short retention': configure({ 'cleanup.policy': 'delete' }, { 'retention.ms': '1' }, { 'retention.bytes': '1' }),
  'eager compaction': configure(
    { 'cleanup.policy': 'compact' },
    { 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0' },
    { 'delete.retention.ms': '0' },
  ),
  'the config of each feature': configure(
    TIERED_CONFIGS,
    { 'sluice.delayed.delivery.enable': 'true' },
    { 'confluent.value.schema.validation': 'true' },
    { 'errors.deadletterqueue.group.enable': 'true' },
    { 'compression.type': 'gzip' },
  ),
  async 'a reset of all configs'({ admin }, name) {
    const [described] = await admin.describeConfigs([{ type: 'topic', name }]);
    for (const entry of described!.entries.filter(({ source }) => source === 'topic'))
      await admin.alterConfigs([{ type: 'topic', name, remove: [entry.name] }]);
  },
  async Produce(site, topic, partitions) {
    await using client = site.connect('admin');
    const records = partitions.map((partition) => ({ topic, partition, key: 'test', value: 'hello' }));
    await Promise.allSettled(records.map((record) => client.producer().send(record)));
  },
};

export const SYSTEM_TOPIC_ACTIONS = Object.entries(REQUESTS).map(
  ([name, request]): Action => ({
    name: `system topics get ${name}`,
    isShort: name === 'DeleteRecords',
    async run(site, shop) {
      const topics = (await site.admin.listTopics()).filter((topic) => topic.name.startsWith('_'));
      assert.ok(topics.length >= MIN_SYSTEM_TOPICS);
      for (const topic of topics) await request(site, topic.name, [...topic.partitions.keys()]);
      // Only a write closes the segment that is to be compacted.
      if (name === 'eager compaction') await shop.trade();
      await waitForRetention(shop);
      // The brokers still have the state in their memory.
      await site.restart();
    },
  }),
);
