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
import { lastRebalance } from './last-rebalance.ts';

const request = message('StreamsGroupDescribeRequest', '0-1', '0+', {
  groupIds: array('0+', string('0+')),
  includeAuthorizedOperations: bool('0+'),
  includeTopologyDescription: bool('1+', { default: false }),
});

const response = message('StreamsGroupDescribeResponse', '0-1', '0+', {
  throttleTimeMs: int32('0+'),
  groups: array('0+', {
    errorCode: int16('0+'),
    errorMessage: string('0+', { nullable: '0+', default: null }),
    groupId: string('0+'),
    groupState: string('0+'),
    groupEpoch: int32('0+'),
    assignmentEpoch: int32('0+'),
    topology: struct(
      '0+',
      {
        epoch: int32('0+'),
        subtopologies: array(
          '0+',
          {
            subtopologyId: string('0+'),
            sourceTopics: array('0+', string('0+')),
            repartitionSinkTopics: array('0+', string('0+')),
            stateChangelogTopics: array('0+', {
              name: string('0+'),
              partitions: int32('0+'),
              replicationFactor: int16('0+'),
              topicConfigs: array('0+', {
                key: string('0+'),
                value: string('0+'),
              }),
            }),
            repartitionSourceTopics: array('0+', {
              name: string('0+'),
              partitions: int32('0+'),
              replicationFactor: int16('0+'),
              topicConfigs: array('0+', {
                key: string('0+'),
                value: string('0+'),
              }),
            }),
          },
          { nullable: '0+', default: null },
        ),
      },
      { nullable: '0+', default: null },
    ),
    members: array('0+', {
      memberId: string('0+'),
      memberEpoch: int32('0+'),
      instanceId: string('0+', { nullable: '0+', default: null }),
      rackId: string('0+', { nullable: '0+', default: null }),
      clientId: string('0+'),
      clientHost: string('0+'),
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
      taskOffsets: array('0+', {
        subtopologyId: string('0+'),
        partition: int32('0+'),
        offset: int64('0+'),
      }),
      taskEndOffsets: array('0+', {
        subtopologyId: string('0+'),
        partition: int32('0+'),
        offset: int64('0+'),
      }),
      assignment: struct('0+', {
        activeTasks: array('0+', {
          subtopologyId: string('0+'),
          partitions: array('0+', int32('0+')),
        }),
        standbyTasks: array('0+', {
          subtopologyId: string('0+'),
          partitions: array('0+', int32('0+')),
        }),
        warmupTasks: array('0+', {
          subtopologyId: string('0+'),
          partitions: array('0+', int32('0+')),
        }),
      }),
      targetAssignment: struct('0+', {
        activeTasks: array('0+', {
          subtopologyId: string('0+'),
          partitions: array('0+', int32('0+')),
        }),
        standbyTasks: array('0+', {
          subtopologyId: string('0+'),
          partitions: array('0+', int32('0+')),
        }),
        warmupTasks: array('0+', {
          subtopologyId: string('0+'),
          partitions: array('0+', int32('0+')),
        }),
      }),
      isClassic: bool('0+'),
    }),
    authorizedOperations: int32('0+', { default: -2147483648 }),
    topologyDescription: struct(
      '1+',
      {
        subtopologies: array('1+', {
          subtopologyId: string('1+'),
          nodes: array('1+', {
            name: string('1+'),
            nodeType: int8('1+'),
            sourceTopics: array('1+', string('1+')),
            sinkTopic: string('1+', { nullable: '1+', default: null }),
            stores: array('1+', string('1+')),
            successors: array('1+', string('1+')),
          }),
        }),
        globalStores: array('1+', {
          source: struct('1+', {
            name: string('1+'),
            nodeType: int8('1+'),
            sourceTopics: array('1+', string('1+')),
            sinkTopic: string('1+', { nullable: '1+', default: null }),
            stores: array('1+', string('1+')),
            successors: array('1+', string('1+')),
          }),
          processor: struct('1+', {
            name: string('1+'),
            nodeType: int8('1+'),
            sourceTopics: array('1+', string('1+')),
            sinkTopic: string('1+', { nullable: '1+', default: null }),
            stores: array('1+', string('1+')),
            successors: array('1+', string('1+')),
          }),
        }),
      },
      { nullable: '1+', default: null },
    ),
    topologyDescriptionStatus: int8('1+', { default: 0 }),
    assignorName: string('1+', { nullable: '1+', default: null, ignorable: true }),
    lastRebalance: lastRebalance('0+'),
  }),
});

export const streamsGroupDescribe = api({ key: 89, name: 'StreamsGroupDescribe', request, response });

export type StreamsGroupDescribeRequest = Decoded<typeof request>;
export type StreamsGroupDescribeResponse = Encodable<typeof response>;
