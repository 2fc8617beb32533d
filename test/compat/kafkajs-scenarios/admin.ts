/** The results and errors of an admin client. */
import type { AclFilter, Admin } from '../../../src/client/kafkajs/index.ts';
import { failureOf } from './failures.ts';
import { createTopic, type Scenario, type ScenarioContext, type Scenarios, sleep } from './scenario.ts';

/** Runs a scenario with a connected admin client, and replaces the name of the topic in the result. */
function withAdmin(run: (admin: Admin, context: ScenarioContext, topic: string) => Promise<unknown>): Scenario {
  return async (_, context) => {
    const topic = context.unique('admin');
    const admin = context.kafka.admin();
    await admin.connect();
    try {
      const result = await run(admin, context, topic);
      return JSON.parse((JSON.stringify(result) ?? 'null').replaceAll(topic, 'TOPIC'));
    } finally {
      await admin.disconnect();
    }
  };
}

/** Apache Kafka lists the partitions of a response in any order. */
function sortPartitions<T extends { readonly partition: number }>(offsets: readonly T[]): T[] {
  return offsets.toSorted((left, right) => left.partition - right.partition);
}

const offsets = withAdmin(async (admin, { writeTopic }, topic) => {
  await writeTopic(topic, [['a', 'b'], ['c'], []]);
  const groupId = topic;
  const offsetsAt = async (timestamp?: number | string) =>
    sortPartitions(await admin.fetchTopicOffsetsByTimestamp(topic, timestamp as number));
  const all: unknown[] = [
    sortPartitions(await admin.fetchTopicOffsets(topic)),
    await offsetsAt(1),
    await offsetsAt('1'),
    await offsetsAt(Date.now() + 100_000),
    await offsetsAt(`${Date.now() + 100_000}`),
    await offsetsAt(),
    await admin.fetchOffsets({ groupId, topics: [topic] }),
    await admin.fetchOffsets({ groupId }),
  ];
  await admin.setOffsets({ groupId, topic, partitions: [{ partition: 0, offset: '1' }] });
  all.push(await admin.fetchOffsets({ groupId, topics: [topic] }), await admin.fetchOffsets({ groupId }));
  for (const earliest of [true, false]) {
    await admin.resetOffsets({ groupId, topic, earliest });
    all.push(
      await admin.fetchOffsets({ groupId, topics: [topic] }),
      await admin.fetchOffsets({ groupId, topics: [topic], resolveOffsets: true }),
      await admin.fetchOffsets({ groupId, topics: [topic] }),
    );
  }
  return all;
});

const records = withAdmin(async (admin, { writeTopic }, topic) => {
  await writeTopic(topic, [['a', 'b'], ['c']]);
  const remove = (...partitions: [number, string][]) =>
    failureOf(() =>
      admin.deleteTopicRecords({ topic, partitions: partitions.map(([partition, offset]) => ({ partition, offset })) }),
    );
  // kafkajs deletes records only of topics whose metadata it has.
  await admin.fetchTopicOffsets(topic);
  return [await remove([0, '1']), await remove([0, '5'], [1, '1']), await remove([1, '-1']), await remove()];
});

const ANY: AclFilter = { resourceType: 1, resourcePatternType: 1, operation: 1, permissionType: 1 };

const acls = withAdmin(async (admin, _, topic) => {
  const acl = {
    principal: 'User:a',
    host: '*',
    operation: 3,
    permissionType: 3,
    resourceType: 2,
    resourceName: topic,
    resourcePatternType: 3,
  };
  return [
    await failureOf(() => admin.describeAcls(ANY)),
    await failureOf(() => admin.createAcls({ acl: [acl] })),
    await failureOf(() => admin.deleteAcls({ filters: [ANY] })),
  ];
});

/** Waits for new partitions, because Apache Kafka creates them in the background. */
async function partitionsOf(admin: Admin, topic: string, count: number): Promise<unknown> {
  for (;;) {
    const { topics: found } = await admin.fetchTopicMetadata({ topics: [topic] });
    const partitions = found.flatMap((each) => each.partitions);
    if (partitions.length === count && partitions.every(({ leader }) => leader >= 0)) return found;
    await sleep(50);
  }
}

const topics = withAdmin(async (admin, _, topic) => {
  const create = (numPartitions: number) => createTopic(admin, { topic, numPartitions });
  return [
    await create(2),
    await create(2),
    await failureOf(() => admin.createTopics({ topics: [{ topic: 'not/allowed' }] })),
    // Resolves with true here and with undefined in kafkajs, whose type is a boolean.
    void (await admin.createPartitions({ topicPartitions: [{ topic, count: 3 }] })),
    await failureOf(() => admin.createPartitions({ topicPartitions: [{ topic, count: 1 }] })),
    await partitionsOf(admin, topic, 3),
    await failureOf(() => admin.on('admin.unknown' as never, () => undefined)),
    await failureOf(() => admin.deleteTopics({ topics: [topic] })),
    await failureOf(() => admin.deleteGroups([topic])),
    await admin.describeGroups([topic]),
    admin.events,
  ];
});

export const adminScenarios: Scenarios = {
  'offsets of topics and groups': { run: offsets },
  'deleteTopicRecords, and its error with the failed partitions': { run: records },
  'access control lists': { run: acls },
  'topics and groups': { run: topics },
};
