/** Schemas of the records of streams groups in `__consumer_offsets` (Kafka 4.4). */
import {
  array,
  type Decoded,
  int8,
  int16,
  int32,
  int64,
  storedRecord,
  string,
  struct,
  uint16,
  wideInt64,
} from '../schema.ts';

const tasks = { subtopologyId: string('0+'), partitions: array('0+', int32('0+')) };
const tasksWithEpochs = { ...tasks, assignmentEpochs: array('0+', int32('0+'), { nullable: '0+', tag: 0 }) };
const internalTopic = {
  name: string('0+'),
  partitions: int32('0+'),
  replicationFactor: int16('0+'),
  topicConfigs: array('0+', { key: string('0+'), value: string('0+') }),
};

export const streamsGroupMetadataKey = storedRecord(17, 'StreamsGroupMetadataKey', '0', 'none', {
  groupId: string('0'),
});

export const streamsGroupMetadataValue = storedRecord(17, 'StreamsGroupMetadataValue', '0', '0+', {
  epoch: int32('0+'),
  metadataHash: wideInt64('0+'),
  validatedTopologyEpoch: int32('0+', { tag: 0, default: -1 }),
  lastAssignmentConfigs: array(
    '0+',
    {
      key: string('0+'),
      value: string('0+'),
    },
    { nullable: '0+', tag: 1 },
  ),
  storedDescriptionTopologyEpoch: int32('0+', { tag: 2, default: -1 }),
  failedDescriptionTopologyEpoch: int32('0+', { tag: 3, default: -1 }),
});
export type StreamsGroupMetadataValue = Decoded<typeof streamsGroupMetadataValue>;

export const streamsGroupMemberMetadataKey = storedRecord(19, 'StreamsGroupMemberMetadataKey', '0', 'none', {
  groupId: string('0'),
  memberId: string('0'),
});

export const streamsGroupMemberMetadataValue = storedRecord(19, 'StreamsGroupMemberMetadataValue', '0', '0+', {
  instanceId: string('0+', { nullable: '0+' }),
  rackId: string('0+', { nullable: '0+' }),
  clientId: string('0+'),
  clientHost: string('0+'),
  rebalanceTimeoutMs: int32('0+', { default: -1 }),
  topologyEpoch: int32('0+'),
  processId: string('0+'),
  userEndpoint: struct(
    '0+',
    {
      host: string('0+'),
      port: uint16('0+'),
    },
    { nullable: '0+', default: null },
  ),
  clientTags: array('0+', {
    key: string('0+'),
    value: string('0+'),
  }),
});
export type StreamsGroupMemberMetadataValue = Decoded<typeof streamsGroupMemberMetadataValue>;

export const streamsGroupTargetAssignmentMetadataKey = storedRecord(
  20,
  'StreamsGroupTargetAssignmentMetadataKey',
  '0',
  'none',
  {
    groupId: string('0'),
  },
);

export const streamsGroupTargetAssignmentMetadataValue = storedRecord(
  20,
  'StreamsGroupTargetAssignmentMetadataValue',
  '0',
  '0+',
  {
    assignmentEpoch: int32('0+'),
    assignmentTimestamp: int64('0+', { tag: 0, default: 0, ignorable: true }),
  },
);

export const streamsGroupTargetAssignmentMemberKey = storedRecord(
  21,
  'StreamsGroupTargetAssignmentMemberKey',
  '0',
  'none',
  {
    groupId: string('0'),
    memberId: string('0'),
  },
);

export const streamsGroupTargetAssignmentMemberValue = storedRecord(
  21,
  'StreamsGroupTargetAssignmentMemberValue',
  '0',
  '0+',
  {
    activeTasks: array('0+', tasks),
    standbyTasks: array('0+', tasks),
    warmupTasks: array('0+', tasks),
  },
);

export const streamsGroupCurrentMemberAssignmentKey = storedRecord(
  22,
  'StreamsGroupCurrentMemberAssignmentKey',
  '0',
  'none',
  {
    groupId: string('0'),
    memberId: string('0'),
  },
);

export const streamsGroupCurrentMemberAssignmentValue = storedRecord(
  22,
  'StreamsGroupCurrentMemberAssignmentValue',
  '0',
  '0+',
  {
    memberEpoch: int32('0+'),
    previousMemberEpoch: int32('0+'),
    state: int8('0+'),
    activeTasks: array('0+', tasksWithEpochs),
    standbyTasks: array('0+', tasksWithEpochs),
    warmupTasks: array('0+', tasksWithEpochs),
    activeTasksPendingRevocation: array('0+', tasksWithEpochs),
    standbyTasksPendingRevocation: array('0+', tasksWithEpochs),
    warmupTasksPendingRevocation: array('0+', tasksWithEpochs),
  },
);
export type StreamsGroupCurrentMemberAssignmentValue = Decoded<typeof streamsGroupCurrentMemberAssignmentValue>;

export const streamsGroupTopologyKey = storedRecord(23, 'StreamsGroupTopologyKey', '0', 'none', {
  groupId: string('0'),
});

export const streamsGroupTopologyValue = storedRecord(23, 'StreamsGroupTopologyValue', '0', '0+', {
  epoch: int32('0+'),
  subtopologies: array('0+', {
    subtopologyId: string('0+'),
    sourceTopics: array('0+', string('0+')),
    sourceTopicRegex: array('0+', string('0+')),
    stateChangelogTopics: array('0+', internalTopic),
    repartitionSinkTopics: array('0+', string('0+')),
    repartitionSourceTopics: array('0+', internalTopic),
    copartitionGroups: array('0+', {
      sourceTopics: array('0+', int16('0+')),
      sourceTopicRegex: array('0+', int16('0+')),
      repartitionSourceTopics: array('0+', int16('0+')),
    }),
  }),
});
export type StreamsGroupTopologyValue = Decoded<typeof streamsGroupTopologyValue>;
