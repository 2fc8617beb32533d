/** Every method of the admin that takes arguments. Methods that change something also observe the state afterwards. */
import { type Call, type Loose, outcomeOf, type ProbeContext } from './probe.ts';

const TOPIC = 2;

const partitionCount = async ({ admin, name }: ProbeContext) =>
  (await admin.listTopics()).includes(name)
    ? (await admin.fetchTopicMetadata({ topics: [name] })).topics[0]!.partitions.length
    : 0;
const retention = async ({ admin, name }: ProbeContext) => {
  const resources = [{ type: TOPIC, name, configNames: ['retention.ms'] }];
  return (await admin.describeConfigs({ resources, includeSynonyms: false })).resources[0]!.configEntries[0]!
    .configValue;
};
const committed = ({ admin, name }: ProbeContext) => admin.fetchOffsets({ groupId: name, topics: [name] });
const topic = (context: ProbeContext) => context.createTopic('a', 'b');
const group = async (context: ProbeContext) => {
  await topic(context);
  await context.commit(1);
};
const aclOf = (name: string) => ({
  resourceType: TOPIC,
  resourceName: name,
  resourcePatternType: 3,
  principal: `User:${name}`,
  host: '*',
  operation: 3,
  permissionType: 3,
});
const acl = ({ admin, name }: ProbeContext) => admin.createAcls({ acl: [aclOf(name)] });

interface Steps {
  readonly before?: (context: ProbeContext) => Promise<unknown>;
  readonly after?: (context: ProbeContext) => Promise<unknown>;
  /** Leaves out what belongs to other probes. */
  readonly own?: (result: Loose, name: string) => unknown;
}

function call(method: string, valid: (name: string) => unknown, { before, after, own }: Steps): [string, Call] {
  const run: Call['run'] = async (argument, context) => {
    await before?.(context);
    const result = await (context.admin as Loose)[method](argument);
    return { result: own ? own(result, context.name) : result, after: await outcomeOf(() => after?.(context)) };
  };
  return [`admin.${method}`, { arguments: ({ name }) => valid(name), run }];
}

export const adminCalls: Readonly<Record<string, Call>> = Object.fromEntries([
  call(
    'createTopics',
    (name) => ({
      validateOnly: false,
      waitForLeaders: true,
      timeout: 5000,
      topics: [
        {
          topic: name,
          numPartitions: 2,
          replicationFactor: 1,
          configEntries: [{ name: 'retention.ms', value: '9000000' }],
        },
      ],
    }),
    { after: partitionCount },
  ),
  call('deleteTopics', (name) => ({ topics: [name], timeout: 5000 }), { before: topic, after: partitionCount }),
  call(
    'createPartitions',
    (name) => ({ validateOnly: false, topicPartitions: [{ topic: name, count: 3, assignments: [[1]] }] }),
    // The result has an observation of its own.
    { before: topic, after: partitionCount, own: () => undefined },
  ),
  call('fetchTopicMetadata', (name) => ({ topics: [name] }), {
    before: topic,
    own: ({ topics }, name) => topics.filter((each: Loose) => each.name === name),
  }),
  call('fetchTopicOffsets', (name) => name, { before: topic }),
  call('fetchOffsets', (name) => ({ groupId: name, topics: [name], resolveOffsets: false }), { before: group }),
  call('setOffsets', (name) => ({ groupId: name, topic: name, partitions: [{ partition: 0, offset: '1' }] }), {
    before: topic,
    after: async (context) => (await committed(context))[0]!.partitions[0],
  }),
  call('resetOffsets', (name) => ({ groupId: name, topic: name, earliest: true }), { before: topic, after: committed }),
  call('deleteTopicRecords', (name) => ({ topic: name, partitions: [{ partition: 0, offset: '1' }] }), {
    // kafkajs needs the metadata from an earlier call.
    before: (context) => topic(context).then(() => context.admin.fetchTopicOffsets(context.name)),
    after: ({ admin, name }) => admin.fetchTopicOffsets(name),
  }),
  call(
    'describeConfigs',
    (name) => ({ includeSynonyms: true, resources: [{ type: TOPIC, name, configNames: ['cleanup.policy'] }] }),
    { before: topic },
  ),
  call(
    'alterConfigs',
    (name) => ({
      validateOnly: false,
      resources: [{ type: TOPIC, name, configEntries: [{ name: 'retention.ms', value: '9000000' }] }],
    }),
    { before: topic, after: retention },
  ),
  call('describeGroups', (name) => [name], { before: group }),
  call('deleteGroups', (name) => [name], { before: group }),
  call('createAcls', (name) => ({ acl: [aclOf(name)] }), {}),
  call('describeAcls', aclOf, { before: acl }),
  call('deleteAcls', (name) => ({ filters: [aclOf(name)] }), { before: acl }),
  call(
    'alterPartitionReassignments',
    (name) => ({ topics: [{ topic: name, partitionAssignment: [{ partition: 0, replicas: [1] }] }] }),
    { before: topic },
  ),
  call('listPartitionReassignments', (name) => ({ topics: [{ topic: name, partitions: [0] }] }), { before: topic }),
  [
    'admin.fetchTopicOffsetsByTimestamp',
    {
      arguments: ({ name }) => ({ topic: name, timestamp: 1000 }),
      run: (argument, context) =>
        topic(context).then(() => context.admin.fetchTopicOffsetsByTimestamp(argument?.topic, argument?.timestamp)),
    },
  ],
]);
