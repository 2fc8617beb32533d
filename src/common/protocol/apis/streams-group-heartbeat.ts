import {
  api,
  array,
  bool,
  type Decoded,
  type Encodable,
  int8,
  int16,
  int32,
  int64,
  message,
  string,
  struct,
  uint16,
} from '../schema.ts';

const request = message('StreamsGroupHeartbeatRequest', '0-1', '0+', {
  groupId: string('0+'),
  memberId: string('0+'),
  memberEpoch: int32('0+'),
  endpointInformationEpoch: int32('0+'),
  instanceId: string('0+', { nullable: '0+', default: null }),
  rackId: string('0+', { nullable: '0+', default: null }),
  rebalanceTimeoutMs: int32('0+', { default: -1 }),
  topology: struct(
    '0+',
    {
      epoch: int32('0+'),
      subtopologies: array('0+', {
        subtopologyId: string('0+'),
        sourceTopics: array('0+', string('0+')),
        sourceTopicRegex: array('0+', string('0+')),
        stateChangelogTopics: array('0+', {
          name: string('0+'),
          partitions: int32('0+'),
          replicationFactor: int16('0+'),
          topicConfigs: array('0+', {
            key: string('0+'),
            value: string('0+'),
          }),
        }),
        repartitionSinkTopics: array('0+', string('0+')),
        repartitionSourceTopics: array('0+', {
          name: string('0+'),
          partitions: int32('0+'),
          replicationFactor: int16('0+'),
          topicConfigs: array('0+', {
            key: string('0+'),
            value: string('0+'),
          }),
        }),
        copartitionGroups: array('0+', {
          sourceTopics: array('0+', int16('0+')),
          sourceTopicRegex: array('0+', int16('0+')),
          repartitionSourceTopics: array('0+', int16('0+')),
        }),
      }),
    },
    { nullable: '0+', default: null },
  ),
  activeTasks: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partitions: array('0+', int32('0+')),
    },
    { nullable: '0+', default: null },
  ),
  standbyTasks: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partitions: array('0+', int32('0+')),
    },
    { nullable: '0+', default: null },
  ),
  warmupTasks: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partitions: array('0+', int32('0+')),
    },
    { nullable: '0+', default: null },
  ),
  processId: string('0+', { nullable: '0+', default: null }),
  userEndpoint: struct(
    '0+',
    {
      host: string('0+'),
      port: uint16('0+'),
    },
    { nullable: '0+', default: null },
  ),
  clientTags: array(
    '0+',
    {
      key: string('0+'),
      value: string('0+'),
    },
    { nullable: '0+', default: null },
  ),
  taskOffsets: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partition: int32('0+'),
      offset: int64('0+'),
    },
    { nullable: '0+', default: null },
  ),
  taskEndOffsets: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partition: int32('0+'),
      offset: int64('0+'),
    },
    { nullable: '0+', default: null },
  ),
  shutdownApplication: bool('0+', { default: false }),
});

const response = message('StreamsGroupHeartbeatResponse', '0-1', '0+', {
  throttleTimeMs: int32('0+'),
  errorCode: int16('0+'),
  errorMessage: string('0+', { nullable: '0+', default: null }),
  memberId: string('0+'),
  memberEpoch: int32('0+'),
  heartbeatIntervalMs: int32('0+'),
  acceptableRecoveryLagLegacy: int32('0'),
  taskOffsetIntervalMs: int32('0+'),
  acceptableRecoveryLag: int64('1+', { default: -1, ignorable: true }),
  status: array(
    '0+',
    {
      statusCode: int8('0+'),
      statusDetail: string('0+'),
    },
    { nullable: '0+' },
  ),
  activeTasks: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partitions: array('0+', int32('0+')),
    },
    { nullable: '0+', default: null },
  ),
  standbyTasks: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partitions: array('0+', int32('0+')),
    },
    { nullable: '0+', default: null },
  ),
  warmupTasks: array(
    '0+',
    {
      subtopologyId: string('0+'),
      partitions: array('0+', int32('0+')),
    },
    { nullable: '0+', default: null },
  ),
  topologyDescriptionRequired: bool('1+', { default: false }),
  endpointInformationEpoch: int32('0+'),
  partitionsByUserEndpoint: array(
    '0+',
    {
      userEndpoint: struct('0+', {
        host: string('0+'),
        port: uint16('0+'),
      }),
      activePartitions: array('0+', {
        topic: string('0+'),
        partitions: array('0+', int32('0+')),
      }),
      standbyPartitions: array('0+', {
        topic: string('0+'),
        partitions: array('0+', int32('0+')),
      }),
    },
    { nullable: '0+', default: null },
  ),
});

const since = {
  /** Older clients fail on this status. */
  missingClientTags: 1,
};

export const streamsGroupHeartbeat = api({ key: 88, name: 'StreamsGroupHeartbeat', request, response, since });

export type StreamsGroupHeartbeatRequest = Decoded<typeof request>;
export type StreamsGroupHeartbeatResponse = Encodable<typeof response>;
